//! What the lab says and shows must not contradict the run, or itself.

use super::Onward;
use crate::action::{Action, TimeAction, View};
use crate::drawing::{Group, check, glide};
use crate::pictures::Scene;
use crate::pictures::stage::placement::LayoutCache;
use crate::pictures::stage::{Marks, Stage};
use crate::state::State;
use crate::texts::Lang;
use zebu_core::config::BrokenRule;
use zebu_core::id::ServerId;
use zebu_core::rng::Rng;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::{DisplayState, Place};

fn text_in(state: &State, view: View) -> String {
    check::words(&Scene { size: (1920.0, 760.0), ..state.scene() }.draw(view))
}

#[test]
fn the_timeout_of_a_leader_without_a_majority_only_shrinks() {
    let (mut state, mut shares) = (State::at_start_of("leader-in-minority", Lang::En), Vec::new());
    while state.timeline().driver().outcome().is_none() {
        state.act(Action::Step);
        let leader = Some(&state.view().servers[4]).filter(|server| server.serving);
        shares.extend(
            leader
                .and_then(|leader| crate::pictures::timer_arc::running(leader, state.view().at))
                .map(|(_, left)| left),
        );
    }
    assert!(shares.len() > 3 && shares.is_sorted_by(|earlier, later| earlier >= later), "{shares:?}");
}

#[test]
fn the_meter_forgets_an_election_when_the_leader_loses_links() {
    let mut state = State::at("#/?step=300");
    assert!(text_in(&state, View::Stage).contains("Server 5 is elected"));

    (2..=4).for_each(|to| state.act(Action::Command(Command::Cut { from: ServerId(5), to: ServerId(to), both: true })));
    assert!(!text_in(&state, View::Stage).contains("Server 5 is elected"));
}

#[test]
fn a_commit_without_a_quorum_is_shown_as_a_fault() {
    let mut state = State::at("#/?step=300");
    state.act(Action::Command(Command::Break { rule: Some(BrokenRule::CommitWithoutQuorum) }));
    state.act(Action::Ask { client: ClientId(0), via: None, line: "create /x 1".into() });
    state.act(Action::Time(TimeAction::Skip(1)));
    assert!(text_in(&state, View::Stage).contains("committed with only 1 of 3 needed ACKs"));
}

/// The numbers after `before` in a text, up to the end of its sentence.
fn numbers_after(text: &str, before: &str) -> Option<Vec<usize>> {
    let rest = text.split_once(before)?.1.split(['.', ':', '|']).next()?;
    Some(rest.split([' ', ',']).filter_map(|word| word.parse().ok()).collect())
}

#[test]
fn headline_counts_and_picture_agree_at_every_event_of_runs_with_faults() {
    let mut compared = 0;
    for seed in 1..=10 {
        let (mut state, mut dice) = (State::at(&format!("#/?seed={seed}&paused")), Rng::new(seed));
        for step in 1..=700 {
            let [server, to] = [(); 2].map(|()| ServerId(dice.between(1, 5).cast_signed()));
            let leader = state.playback.leader().map_or(server, |leader| leader.id);
            state.act(match (step % 70, dice.below(5)) {
                (0, 0) => Action::Command(Command::Kill { server: leader }),
                (0, 1) => Action::Command(Command::Cut { from: leader, to, both: true }),
                (0, 2) => Action::Command(Command::Restart { server }),
                (0, _) => Action::Ask { client: ClientId(0), via: None, line: format!("create /n{step}") },
                _ => Action::Step,
            });

            let (headline, picture) = (state.narrator().caption(), text_in(&state, View::Stage));
            let place = format!("seed {seed}, step {step}: {headline:?} {picture}");
            let server = |id: usize| &state.view().servers[id - 1];
            for id in (1..=5).filter(|id| picture.contains(&format!("Server {id} is elected"))) {
                assert_eq!(server(id).state, DisplayState::Leading, "{place}");
                if let Some(voters) = numbers_after(&headline.why, "has the votes of")
                    .filter(|_| headline.text.contains(&format!("{id} wins")))
                {
                    assert_eq!(
                        numbers_after(&picture, &format!("Server {id} is elected")),
                        Some(vec![voters.len()]),
                        "{place}"
                    );
                    compared += 1;
                }
            }
            if headline.text.contains("as its leader") {
                assert!(!headline.why.contains("has the votes of"), "{place}");
            }
            for id in (1..=5).filter(|id| picture.contains(&format!("Server {id} has received"))) {
                assert!(picture.contains(&format!("voting for {id}")), "{place}");
            }
            if let Some(acks) = numbers_after(&picture, " is committed, with") {
                assert!(acks[0] >= 3 && state.playback.leader().is_some(), "{place}");
            }
        }
    }
    assert!(compared >= 10, "{compared}");
}

#[test]
fn a_coordinator_has_no_crown() {
    let state = State::at("#/s/2pc-blocks?run=end");
    assert!(!format!("{:?}", state.scene().draw(View::Participants)).contains("crown"));
}

#[test]
fn in_two_phase_commit_a_participant_that_has_not_voted_frees_the_others() {
    let [coordinator, unasked] = [1, 4].map(ServerId);
    let mut state = State::at("#/?protocol=two-phase-commit&servers=4&step=4");
    state.act(Action::Command(Command::Cut { from: coordinator, to: unasked, both: true }));
    state.act(Action::Ask { client: ClientId(0), via: Some(coordinator), line: "set /x 1".into() });
    state.act(Action::Time(TimeAction::Until(crate::history::run_until::Goal::Moves(5))));
    state.act(Action::Command(Command::Kill { server: coordinator }));
    state.act(Action::Time(TimeAction::Skip(2)));

    let picture = text_in(&state, View::Stage);
    assert_eq!(picture.matches("aborted").count(), 3, "{picture}");
}

#[test]
fn a_restarted_participant_shows_what_it_has_committed() {
    for protocol in ["two-phase-commit", "three-phase-commit"] {
        let mut state = State::at(&format!("#/?protocol={protocol}&servers=4&step=4"));
        state.act(Action::Ask { client: ClientId(0), via: Some(ServerId(1)), line: "set /x 1".into() });
        state.act(Action::Time(TimeAction::Skip(2)));
        state.act(Action::Command(Command::Kill { server: ServerId(2) }));
        state.act(Action::Command(Command::Restart { server: ServerId(2) }));

        let picture = text_in(&state, View::Stage);
        assert_eq!(picture.matches("/x = 1").count(), 3, "{picture}");
    }
}

#[test]
fn no_link_runs_behind_a_server() {
    let addresses =
        (3..=9).map(|servers| format!("#/?servers={servers}&step=100")).chain(["#/s/reads-scale?run=end".into()]);
    for (address, size) in
        addresses.flat_map(|address| [(1280.0, 460.0), (1920.0, 760.0)].map(|size| (address.clone(), size)))
    {
        let state = State::at(&address);
        let layout = Stage::still(&Scene { size, ..state.scene() }).layout;

        let ids = state.playback.servers();
        let links = ids
            .iter()
            .flat_map(|from| ids.iter().filter(move |to| from < *to).map(move |to| (Place::Server(*from), *to)));
        let tethers = state.view().clients.iter().filter_map(|client| Some((Place::Client(client.id), client.server?)));
        for (from, to) in links.chain(tethers) {
            let (start, end) = layout.ends(from, Place::Server(to)).unwrap();
            let others = layout.servers.iter().filter(|(id, _)| *id != to && Place::Server(*id) != from);
            let hiding: Vec<_> = others.filter(|(_, card)| card.is_crossed(start, end)).map(|(id, _)| id).collect();
            assert!(hiding.is_empty(), "{address} at {size:?}: {from} to {to} is behind {hiding:?}");
        }
    }
}

#[test]
fn a_phone_shows_the_logs_or_else_the_open_write_at_each_server() {
    let mut state = State::at_start_of("leader-in-minority", Lang::En);
    (0..2).for_each(|_| assert!(state.finish_passage()));

    for (height, words) in [(580.0, "|A waits"), (330.0, "logged /x=A")] {
        let marks = Marks { has_controls: true, is_scripted: true, ..Marks::default() };
        let stage = Stage::new(&Scene { size: (390.0, height), ..state.scene() }, marks, &mut LayoutCache::default());
        let shown = check::words(&stage.drawing);
        assert_eq!(shown.matches(words).count(), 2, "{shown}");
    }
}

#[test]
fn the_epoch_has_one_name_at_a_time_while_islands_change() {
    fn names(group: &Group) -> usize {
        usize::from(group.class.contains("epoch-name")) + group.groups.iter().map(|inner| names(inner)).sum::<usize>()
    }

    let mut state = State::at("#/?step=300");
    state.act(Action::Partition("1,2,3 | 4,5".into()));
    let before = state.scene().draw(View::Stage).root;
    state.act(Action::Command(Command::HealAll));
    assert_eq!(
        (names(&before), names(&glide::advance(&before, &state.scene().draw(View::Stage).root, 0.02, 0.0))),
        (2, 1)
    );
}

#[test]
fn lessons_leave_out_sessions_and_equal_trees() {
    let mut state = State::at_start_of("majority-in-order", Lang::En);
    state.finish_passage();
    assert!(!text_in(&state, View::Logs).contains("session"));

    let mut state = State::at("#/s/one-shot-watch?run=end");
    assert!(!text_in(&state, View::Tree).contains("same tree"));
    state.act(Action::Tools);
    assert!(text_in(&state, View::Tree).contains("same tree"));
}

#[test]
fn the_majorities_show_that_the_write_has_survived() {
    let picture = text_in(&State::at("#/s/committed-survives?run=end"), View::Majorities);
    assert!(picture.contains("/x=precious") && picture.matches("has it now").count() == 2, "{picture}");
}

#[test]
fn the_end_of_a_chapter_is_named() {
    let onward = |lesson: &str| {
        let state = State::at(&format!("#/s/{lesson}?run=end"));
        state.navigation.onward(&state.mode)
    };
    assert_eq!(
        (onward("two-copies"), onward("a-majority")),
        (Some(Onward::Lesson("a-majority")), Some(Onward::Chapter("one-write")))
    );
}
