//! Step goes from wave to wave.

use crate::action::{Action, Target, TimeAction};
use crate::follow::wording::Wording;
use crate::state::State;
use crate::texts::Lang;
use crate::texts::protocols::PROTOCOLS;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::stream::message::MessageKind;

const FRAME: f64 = 0.05;

pub(super) fn settled(options: &str) -> State {
    let mut state = State::at(&format!("#/?{options}&paused"));
    state.act(Action::Time(TimeAction::Skip(3)));
    state
}

pub(super) fn ask(state: &mut State, line: &str) {
    state.act(Action::Ask { client: ClientId(0), via: Some(ServerId(1)), line: line.into() });
}

/// Client A has a session at server 1, and has created `/x`.
pub(super) fn with_client(options: &str) -> State {
    let mut state = settled(options);
    ask(&mut state, "create /x 1");
    state.act(Action::Time(TimeAction::Skip(1)));
    state
}

pub(super) fn stop_leader(state: &mut State) -> ServerId {
    let server = state.timeline().world().leader().unwrap();
    state.act(Action::Command(Command::Kill { server }));
    state.look();
    server
}

fn step(state: &mut State) -> String {
    state.act(Action::NextWave);
    state.skip_travel();
    state.narrator().caption().text
}

/// The headlines until Step says that nothing is coming.
fn steps(state: &mut State) -> Vec<String> {
    let mut headlines = Vec::new();
    loop {
        let headline = step(state);
        if state.notice.is_some() {
            println!("{headlines:?}");
            return headlines;
        }
        headlines.push(headline);
        assert!(headlines.len() < 40, "{headlines:#?}");
    }
}

fn seconds_until(state: &mut State, holds: impl Fn(&State) -> bool) -> f64 {
    let frames = (1..2000).find(|_| {
        state.reduce(Action::Frame(FRAME, 60));
        state.look();
        holds(state)
    });
    f64::from(frames.unwrap()) * FRAME
}

fn serving(state: &State) -> usize {
    state.view().servers.iter().filter(|server| server.serving).count()
}

#[test]
fn a_failover_takes_about_ten_steps_and_the_return_of_the_leader_fewer() {
    for (servers, seed) in [3, 5, 9].into_iter().flat_map(|servers| (1..=4).map(move |seed| (servers, seed))) {
        let mut state = settled(&format!("servers={servers}&seed={seed}"));
        let server = stop_leader(&mut state);
        assert!((8..=12).contains(&steps(&mut state).len()));
        assert_eq!(serving(&state), servers - 1);

        state.act(Action::Command(Command::Restart { server }));
        assert!((4..=7).contains(&steps(&mut state).len()));
        assert_eq!(serving(&state), servers);
    }
}

#[test]
fn a_server_that_returns_at_the_end_of_a_recovery_has_its_own_steps() {
    let mut state = settled("servers=5");
    let server = stop_leader(&mut state);
    assert!((0..12).any(|_| step(&mut state).contains("accepts writes")));

    state.act(Action::Command(Command::Restart { server }));
    let headlines = steps(&mut state);
    assert_eq!(headlines.last(), Some(&format!("Server {server} has caught up.")));
}

#[test]
fn each_step_of_a_write_stops_with_its_messages_in_flight() {
    for servers in [3, 5, 9] {
        let mut state = with_client(&format!("servers={servers}"));
        ask(&mut state, "set /x 27");

        for (headline, kind) in [
            ("The leader proposes /x=27.", MessageKind::Proposal),
            ("Followers store /x=27, and confirm (ACK).", MessageKind::Ack),
            ("A majority confirms: /x=27 is committed.", MessageKind::Commit),
        ] {
            assert_eq!(step(&mut state), headline);
            let flight = state.view().flights.iter().find(|flight| flight.message.kind == kind).unwrap();
            let share =
                (state.player().playhead().micros() - flight.sent.0 as f64) / (flight.due.0 - flight.sent.0) as f64;
            assert!((0.3..0.8).contains(&share), "{headline} {share}");
        }
        assert_eq!(steps(&mut state), ["Followers apply /x=27.", "Client A is told that “set /x 27” is done."]);
    }
}

#[test]
fn the_timeouts_of_a_partition_pass_within_a_step() {
    for seed in 1..=4 {
        let mut state = settled(&format!("seed={seed}"));
        state.act(Action::Partition("1,2,3 | 4,5".into()));
        assert!((8..=16).contains(&steps(&mut state).len()));
        assert_eq!(serving(&state), 3);
    }
}

#[test]
fn the_other_protocols_write_and_fail_over_in_a_few_steps() {
    for protocol in
        ["raft", "paper-zab", "paxos", "paxos-duel", "paxos-leader", "two-phase-commit", "three-phase-commit"]
    {
        let mut state = settled(&format!("protocol={protocol}"));
        ask(&mut state, "set /x 1");
        assert!((3..=9).contains(&steps(&mut state).len()), "{protocol}");
        assert_eq!(state.view().clients[0].waiting, None, "{protocol}");

        if matches!(protocol, "raft" | "paper-zab") {
            stop_leader(&mut state);
            assert!((3..=12).contains(&steps(&mut state).len()), "{protocol}");
            assert!(state.timeline().world().leader().is_some());
        }
    }
}

#[test]
fn a_step_moves_for_about_a_second_and_quick_presses_reach_the_same_stop() {
    let [mut patient, mut quick] = [(); 2].map(|()| with_client("seed=2"));
    ask(&mut patient, "set /x 2");
    ask(&mut quick, "set /x 2");

    for _ in 0..4 {
        quick.act(Action::NextWave);
        patient.act(Action::NextWave);
        let seconds = seconds_until(&mut patient, |state| !state.player().is_playing());
        assert!((0.5..1.5).contains(&seconds), "{seconds}");
    }
    quick.skip_travel();
    assert_eq!(
        (quick.view().digest(), quick.player().playhead().micros()),
        (patient.view().digest(), patient.player().playhead().micros())
    );
}

#[test]
fn back_visits_the_same_stops_in_reverse() {
    let mut state = settled("seed=3");
    stop_leader(&mut state);
    let stops: Vec<_> = (0..8).map(|_| (step(&mut state), state.timeline().moment())).collect();

    for stop in stops.into_iter().rev() {
        assert_eq!((state.narrator().caption().text, state.timeline().moment()), stop);
        state.act(Action::PreviousWave);
    }
}

#[test]
fn step_stops_at_the_end_of_every_passage() {
    for name in ["a-majority", "leader-crash", "lock-queue"] {
        let mut state = State::at_start_of(name, Lang::En);
        let mut notes = 0;
        while state.timeline().driver().outcome().is_none() {
            step(&mut state);
            notes += usize::from(state.passage().unwrap().note().is_some());
        }
        assert_eq!(notes, state.passage().unwrap().count, "{name}");
    }
}

#[test]
fn a_write_plays_for_about_ten_seconds_and_a_failover_for_about_thirty() {
    let mut state = with_client("seed=1");
    ask(&mut state, "set /x 2");
    state.act(Action::Play);
    let write = seconds_until(&mut state, |state| state.view().clients[0].waiting.is_none());

    stop_leader(&mut state);
    let failover = seconds_until(&mut state, |state| state.playback.leader().is_some());
    assert!((7.0..13.0).contains(&write) && (20.0..35.0).contains(&failover), "{write} {failover}");
}

#[test]
fn the_messages_of_every_protocol_have_short_labels_without_the_names_of_packets() {
    for (protocol, _) in PROTOCOLS {
        let mut state = State::at(&format!("#/?servers=3&protocol={protocol}&paused"));
        for event in 0..240 {
            match event {
                100 => ask(&mut state, "set /x 1"),
                170 => state.act(Action::Command(Command::Kill { server: ServerId(3) })),
                _ => state.act(Action::Step),
            }

            for flight in &state.view().flights {
                let label = Wording { texts: &state.texts, view: state.view() }.label(&flight.message);
                // The course teaches the word ACK.
                let capitals = label.trim_start_matches("ACK ").matches(char::is_uppercase).count();
                assert!(
                    (2..=20).contains(&label.len()) && capitals <= 1 && !label.contains(['{', ':']),
                    "{protocol}: {label}"
                );
            }
        }
    }
}

#[test]
fn playback_reaches_the_timeout_of_a_partition_soon_but_leaves_time_to_write() {
    for (servers, groups) in [(3, "1,2 | 3"), (5, "1,2,3 | 4,5"), (9, "1,2,3,4,5 | 6,7,8,9")] {
        for writes in [false, true] {
            let mut state = with_client(&format!("servers={servers}"));
            state.act(Action::Partition(groups.into()));
            if writes {
                ask(&mut state, "set /x 27");
            }
            state.act(Action::Play);

            let frames = (0..1_000).find(|_| {
                state.act(Action::Frame(0.1, 60));
                state.look();
                state.view().servers.iter().any(|server| !server.serving)
            });
            assert!(frames.is_some_and(|frames| (40..200).contains(&frames)), "{servers} {writes}: {frames:?}");
        }
    }
}

#[test]
fn a_timeout_is_a_countdown_of_three_seconds_that_waits_for_an_open_menu() {
    let mut state = with_client("seed=22");
    state.act(Action::Partition("1,5 | 2,3,4".into()));
    state.act(Action::Play);
    seconds_until(&mut state, |state| state.narrator().countdown().is_some());

    let first = state.narrator().countdown().unwrap();
    assert!(first.words.contains("stops waiting for"), "{first:?}");
    state.act(Action::Menu(Some(Target::Client(ClientId(0)))));
    (0..200).for_each(|_| state.act(Action::Frame(FRAME, 60)));
    assert_eq!(state.narrator().countdown(), Some(first));

    state.act(Action::Menu(None));
    let seconds = seconds_until(&mut state, |state| state.view().servers.iter().any(|server| !server.serving));
    assert!((2.5..3.5).contains(&seconds), "{seconds}");
}

#[test]
fn servers_begin_to_return_within_eight_seconds_of_a_repair() {
    for (seed, seconds_apart) in (1..=4).flat_map(|seed| [(seed, 4), (seed, 12), (seed, 20)]) {
        let mut state = with_client(&format!("seed={seed}"));
        state.act(Action::Partition("1,5 | 2,3,4".into()));
        ask(&mut state, "set /x 27");
        state.act(Action::Time(TimeAction::Skip(seconds_apart)));
        state.arrive();

        state.act(Action::Command(Command::HealAll));
        state.act(Action::Play);
        let seconds = seconds_until(&mut state, |state| state.narrator().caption().text.contains("catch up"));
        assert!(seconds < 8.0, "seed {seed}, after {seconds_apart} s: {seconds}");
    }
}
