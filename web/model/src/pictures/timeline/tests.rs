use super::*;
use crate::action::{Action, TimeAction};
use crate::forms::client_menu::LockOffer;
use crate::state::State;
use crate::texts::Lang;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};

/// The width of the timeline in windows of 1280 and 390 pixels, and its type size.
const LAPTOP: f64 = 800.0;
const PHONE: f64 = 340.0;
const TYPE: f64 = 12.0;

const STORY: [&str; 6] =
    ["network split", "/price=20 waits", "3 leads", "/price=30 committed", "repaired", "/price=20 not carried out"];

fn wait(state: &mut State, seconds: u32) {
    state.act(Action::Time(TimeAction::Skip(seconds)));
}

fn write(state: &mut State, client: u32, value: u32) {
    state.act(Action::Ask { client: ClientId(client), via: None, line: format!("set /price {value}") });
}

/// Splits the network 2|3, writes on both sides, and repairs it.
fn play_until_repair(state: &mut State) {
    state.act(Action::Partition("4,5 | 1,2,3".into()));
    write(state, 0, 20);
    wait(state, 4);
    write(state, 1, 30);
    wait(state, 1);
    state.act(Action::Command(Command::HealAll));
}

fn play_story(state: &mut State) {
    play_until_repair(state);
    wait(state, 5);
}

fn after_story() -> State {
    let mut state = State::at("#/free");
    play_story(&mut state);
    state
}

fn names(state: &State, room: f64) -> Vec<String> {
    state.overview().labels(room, TYPE).into_iter().map(|label| label.text).collect()
}

fn assert_names_story(state: &State) {
    let shown = names(state, LAPTOP);
    let mut rest = shown.iter();
    assert!(STORY.iter().all(|wanted| rest.any(|name| name == wanted)), "{shown:?}");
}

#[test]
fn a_laptop_names_the_whole_story_of_a_partition_and_a_phone_its_end() {
    let mut state = after_story();
    assert_names_story(&state);
    assert!(names(&state, PHONE).contains(&"/price=20 not carried out".into()));
    assert_eq!(names(&state, 180.0), ["/price=20 not carried out"]);

    let tone = |name: &str| state.overview().moments.iter().find(|named| named.name == name).unwrap().tone;
    assert_eq!(
        ["/price=30 committed", "/price=20 not carried out", "repaired"].map(tone),
        [MomentTone::Good, MomentTone::Bad, MomentTone::Plain]
    );

    state.act(Action::Language(Lang::Zh));
    let shown = names(&state, LAPTOP).join("|");
    for name in ["网络分区", "20 等待", "3 号领导", "30 已提交", "链路恢复", "20 未执行"] {
        assert!(shown.contains(name), "{shown}");
    }
}

#[test]
fn the_story_is_named_at_the_very_moment_of_its_end() {
    let mut state = State::at("#/free");
    play_until_repair(&mut state);
    while !state.overview().moments.iter().any(|named| named.name == "/price=20 not carried out") {
        state.act(Action::Step);
    }
    assert_names_story(&state);
}

/// All names after the first so many, with or without room.
fn all_names(state: &State, skipped: usize) -> Vec<(String, MomentTone)> {
    state.overview().moments.into_iter().skip(skipped).map(|named| (named.name, named.tone)).collect()
}

#[test]
fn a_minority_is_named_and_only_red_if_writes_stop() {
    for (sides, name, tone) in [
        ("2 | 1,3,4,5", "2: no majority", MomentTone::Plain),
        ("4,5 | 1,2,3", "4+5: no majority", MomentTone::Bad),
        ("1,2 | 3,4 | 5", "no majority", MomentTone::Bad),
    ] {
        let mut state = State::at("#/free");
        let opening = all_names(&state, 0).len();
        state.act(Action::Partition(sides.into()));
        assert_eq!(all_names(&state, opening), [("network split".into(), MomentTone::Plain), (name.into(), tone)]);
    }
}

#[test]
fn a_fault_stands_after_the_outcome_at_which_the_run_was_paused() {
    let mut state = State::at("#/free");
    state.act(Action::Partition("5 | 1,2,3,4".into()));
    write(&mut state, 0, 20);
    while all_names(&state, 0).last().unwrap().0 != "/price=20 waits" {
        state.act(Action::Step);
    }

    state.act(Action::Command(Command::Kill { server: ServerId(5) }));
    assert_eq!(all_names(&state, 0).last().unwrap().0, "server 5 stopped");
}

#[test]
fn a_lock_is_named_by_its_holders() {
    let mut state = State::at("#/free");
    let opening = all_names(&state, 0).len();
    for client in [0, 1].map(ClientId) {
        let LockOffer::Take(line) = LockOffer::of(state.view(), None).unwrap() else { panic!("no offer") };
        state.act(Action::Command(Command::RunRecipe { client, line }));
        wait(&mut state, 1);
    }
    state.act(Action::Command(Command::CloseSession { client: ClientId(0) }));
    wait(&mut state, 1);

    let names: Vec<String> = all_names(&state, opening).into_iter().map(|(name, _)| name).collect();
    assert_eq!(names, ["A has the lock", "B notified", "B has the lock"]);
}

#[test]
fn a_name_leads_to_its_outcome() {
    let mut state = after_story();
    let moment =
        state.overview().moments.iter().find(|named| named.name == "/price=20 not carried out").unwrap().moment;
    state.act(Action::Seek(moment));
    assert_eq!(state.scene().outcomes.last().unwrap().moment, state.timeline().moment());
}

#[test]
fn neither_a_long_rest_nor_many_writes_squeeze_the_story() {
    let mut state = after_story();
    wait(&mut state, 300);
    assert_names_story(&state);

    for value in 100..200 {
        write(&mut state, 1, value);
        wait(&mut state, 1);
    }
    assert_names_story(&state);
}

#[test]
fn the_latest_story_has_room_after_many_others() {
    let mut state = State::at("#/free");
    for _ in 0..20 {
        for command in [Command::Kill { server: ServerId(1) }, Command::Restart { server: ServerId(1) }] {
            state.act(Action::Command(command));
            wait(&mut state, 1);
        }
    }
    play_story(&mut state);
    assert_names_story(&state);
}

#[test]
fn a_healthy_minute_is_mostly_led() {
    for protocol in ["zookeeper", "raft", "paper-zab"] {
        let mut state = State::at(&format!("#/free?protocol={protocol}&seed=3&paused"));
        wait(&mut state, 60);

        let periods = state.overview().periods;
        let leaderless = periods.iter().filter(|period| period.leadership == Leadership::NoLeader);
        let share: f64 = leaderless.map(|period| period.to - period.from).sum();
        assert!(share < 0.25, "{protocol}: {share}");
        assert!(names(&state, LAPTOP).iter().any(|name| name.ends_with("leads")), "{protocol}");
    }
}

#[test]
fn dragging_reaches_every_moment_and_both_ends() {
    let state = after_story();
    let axis = Axis::of(state.timeline().history());
    let end = state.timeline().frontier();

    for moment in 0..=end {
        assert_eq!(axis.moment_at(axis.share(moment)), moment);
    }
    assert_eq!((axis.moment_at(0.0), axis.moment_at(1.0)), (0, end));
}

#[test]
fn under_load_the_timeline_is_linear_in_time() {
    let mut state = State::at("#/run/two-sites?seed=1&crash=site:A,after:500&paused");
    state.act(Action::Time(TimeAction::Skip(2)));
    let history = state.timeline().history();
    let (axis, end) = (Axis::of(history), state.timeline().measurements().0.0 as f64);

    assert!(names(&state, LAPTOP).iter().any(|name| name.ends_with("stopped")));
    for entry in history.entries() {
        assert!((entry.at.0 as f64 / end - f64::from(axis.share(entry.event))).abs() < 0.001, "{entry:?}");
    }
}
