use super::*;
use crate::action::Action;
use crate::drawing::check::{faults, words};
use crate::state::State;
use crate::texts::Lang;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::WorldView;

/// The stage of a hand-made view.
pub(crate) fn stage_of(view: &WorldView) -> Stage {
    Stage::still(&Scene { view, size: (1280.0, 610.0), ..State::new(Lang::En).scene() })
}

pub(super) fn stage(state: &State) -> Stage {
    Stage::new(&state.scene(), Marks { has_controls: true, ..Marks::default() }, &mut LayoutCache::default())
}

pub(super) fn shown(state: &State) -> String {
    words(&stage(state).drawing)
}

pub(super) fn step_until(state: &mut State, holds: impl Fn(&State) -> bool) {
    for _ in 0..5_000 {
        if holds(state) {
            return;
        }
        state.reduce(Action::Step);
    }
    panic!("it never happens: {}", shown(state));
}

pub(super) fn elected(settings: &str) -> State {
    let mut state = State::new(Lang::En);
    state.reduce(Action::Route(format!("#/?paused&{settings}")));
    state.reduce(Action::Resize(1280.0, 520.0));
    step_until(&mut state, |state| state.view().servers.iter().all(|server| server.serving));
    state
}

pub(super) fn ask(state: &mut State, client: u32, server: i64, line: &str) {
    state.reduce(Action::Ask { client: ClientId(client), via: Some(ServerId(server)), line: line.into() });
}

fn islands(state: &State) -> Vec<Vec<i64>> {
    islands::of(state.view()).iter().map(|island| island.iter().map(|id| id.0).collect()).collect()
}

#[test]
fn a_minority_gets_too_few_acks_and_the_majority_begins_an_epoch() {
    let mut state = elected("servers=5");
    ask(&mut state, 0, 4, "create /seat free");
    step_until(&mut state, |state| {
        shown(state).contains("/|seat|free") && !shown(state).contains("no /seat") && shown(state).contains("done")
    });
    assert!(shown(&state).contains("committed"), "{}", shown(&state));

    state.reduce(Action::Partition("4,5 | 1,2,3".into()));
    ask(&mut state, 0, 4, "set /seat A");
    step_until(&mut state, |state| shown(state).contains("2 of 3 needed ACKs"));
    for expected in ["2 of 5", "no majority", "3 of 5", "set /seat A", "waiting"] {
        assert!(shown(&state).contains(expected), "{expected} in {}", shown(&state));
    }

    step_until(&mut state, |state| shown(state).contains("new epoch 2"));
    assert!(shown(&state).contains("elected") && !shown(&state).contains("|seat|A"), "{}", shown(&state));

    step_until(&mut state, |state| !state.view().servers[3].serving && state.view().clients[0].waiting.is_none());
    ask(&mut state, 0, 1, "set /seat B");
    step_until(&mut state, |state| state.view().clients[0].transcript.last().unwrap().response().is_some());
    assert!(shown(&state).contains("then done"), "{}", shown(&state));
}

#[test]
fn a_multi_that_is_rolled_back_is_not_shown_as_done() {
    for (line, is_done) in
        [("multi create /a 1 ; delete /b ; create /c", false), ("multi create /a 1 ; delete /a", true)]
    {
        let mut state = elected("servers=3");
        ask(&mut state, 0, 1, line);
        step_until(&mut state, |state| state.view().clients[0].transcript[0].response().is_some());

        assert_eq!(shown(&state).contains("done"), is_done, "{}", shown(&state));
    }
}

#[test]
fn no_picture_shows_the_writes_of_a_failed_multi() {
    use crate::action::View;

    let mut state = elected("servers=3");
    for line in ["create /taken", "multi create /a 50 ; create /taken"] {
        ask(&mut state, 0, 1, line);
        step_until(&mut state, |state| state.view().clients[0].waiting.is_none());
    }

    for view in [View::Stage, View::Logs] {
        let words = crate::drawing::check::words(&state.scene().draw(view));
        assert!(words.contains("refusal") && !words.contains("/a=50"), "{words}");
    }

    let wording = crate::follow::wording::Wording { texts: &state.texts, view: state.view() };
    assert_eq!(wording.write(state.view().servers[0].logged), "refusal");

    let scene = crate::pictures::Scene { recent: state.scene().events, ..state.scene() };
    let znodes = crate::drawing::check::words(&scene.draw(View::Tree));
    assert!(znodes.contains("refused") && !znodes.contains("doesn't exist"), "{znodes}");
}

#[test]
fn only_a_complete_cut_makes_an_island() {
    let mut state = elected("servers=3");
    let cut = |from, to, both| Action::Command(Command::Cut { from: ServerId(from), to: ServerId(to), both });
    state.reduce(cut(1, 2, true));
    state.reduce(cut(3, 1, false));
    assert_eq!(islands(&state), [[1, 2, 3]]);
    assert!(shown(&state).contains("cut from 3 to 1"), "{}", shown(&state));

    state.reduce(Action::Command(Command::Kill { server: ServerId(3) }));
    assert_eq!(islands(&state), [vec![1, 3], vec![2]], "a stopped server connects nobody");
}

fn assert_legible(state: &State) {
    let sizes = [(390.0, 400.0, 12.0), (760.0, 430.0, 12.0), (1024.0, 450.0, 18.0), (1920.0, 820.0, 18.0)];
    for (width, height, smallest_type) in sizes {
        let stage = Stage::still(&Scene { size: (width, height), smallest_type, ..state.scene() });
        let case = format!("{:?} at {width}×{height}", islands(state));
        assert_eq!(faults(&stage.drawing, smallest_type), [""; 0], "{case}");

        let discs = &stage.layout.servers;
        assert!(discs.iter().all(|(a, one)| discs.iter().all(|(b, other)| a == b || !one.meets(other))), "{case}");
        let hidden = state.view().clients.len() - stage.layout.clients.len();
        assert_eq!(hidden > 0, words(&stage.drawing).contains(&format!("+{hidden} clients")), "{case}");
    }
}

#[test]
fn each_size_of_ensemble_is_legible() {
    for servers in 3..=9 {
        let mut state = elected(&format!("servers={servers}"));
        ask(&mut state, 0, 1, "create /x 1");
        state.look();
        assert_legible(&state);
    }
}

#[test]
fn a_crowded_picture_summarises_and_says_so() {
    let mut state = elected("servers=9&observers=2");
    for client in 0..20 {
        ask(
            &mut state,
            client,
            i64::from(client % 11) + 1,
            &format!("create /{}{client} <b>{}</b>", "很长".repeat(9), "W".repeat(90)),
        );
    }
    step_until(&mut state, |state| state.view().clients.iter().any(|client| client.waiting.is_none()));
    assert_legible(&state);
    for groups in ["1,2,3,10 | 4,5,6,11 | 7,8,9", "1|2|3|4|5|6|7|8|9|10|11"] {
        state.reduce(Action::Partition(groups.into()));
        assert_eq!(islands(&state).len(), groups.split('|').count());
        assert_legible(&state);
    }
}

#[test]
fn a_paused_lock_holder_still_believes_that_it_holds() {
    let mut state = elected("servers=3");
    let lock = |client| Action::RunRecipe { client: ClientId(client), line: "lock /lock".into() };
    state.reduce(lock(0));
    step_until(&mut state, |state| shown(state).contains("current holder"));
    state.reduce(lock(1));
    state.reduce(Action::Command(Command::PauseClient { client: ClientId(0) }));
    assert!(shown(&state).contains("paused|holds the lock"), "{}", shown(&state));

    step_until(&mut state, |state| shown(state).contains("current holder"));
    for view in [View::Stage, View::Tree] {
        let picture = words(&state.scene().draw(view)).replace('|', " ");
        assert!(picture.contains("still thinks it holds the lock"), "{picture}");
    }
}

#[test]
fn only_a_write_that_has_succeeded_is_done_after_a_reconnection() {
    for (line, is_done) in [("create /a 1", true), ("delete /missing", false), ("ls /", false)] {
        let mut state = elected("servers=3");
        ask(&mut state, 0, 1, "create /first 1");
        step_until(&mut state, |state| state.view().clients[0].transcript[0].response().is_some());

        ask(&mut state, 0, 2, line);
        step_until(&mut state, |state| state.view().clients[0].transcript[1].response().is_some());
        assert_eq!(shown(&state).contains("then done"), is_done, "{line}: {}", shown(&state));
    }
}
