//! Following one thing through its consequences.

use crate::action::{Action, TimeAction, View};
use crate::follow::Thread;
use crate::state::State;
use crate::state::wave_tests::{ask, settled, stop_leader, with_client};
use zebu_core::id::ServerId;
use zebu_core::sim::command::ClientId;

fn said(state: &mut State) -> String {
    state.skip_travel();
    let caption = state.narrator().caption();
    format!("{} {}", caption.text, caption.why)
}

/// All that is said until the ordinary stage is back.
fn follow(state: &mut State, thread: Thread) -> Vec<String> {
    let mut story = Vec::new();
    state.act(Action::Follow(thread));
    while state.is_following() {
        story.push(said(state));
        state.act(Action::NextWave);
        assert!(story.len() < 40, "{story:#?}");
    }

    println!("{story:#?}");
    assert!(state.notice.is_some() && !state.player().is_playing());
    story
}

fn count(story: &[String], words: &str) -> usize {
    story.iter().filter(|sentence| sentence.contains(words)).count()
}

fn wait(state: &mut State) {
    state.act(Action::Time(TimeAction::Skip(1)));
}

fn last_entry(state: &State) -> Thread {
    Thread::Entry(state.view().servers[1].log.last().unwrap().zxid)
}

fn last_message(state: &State) -> Thread {
    Thread::Message(state.view().flights.last().unwrap().id)
}

#[test]
fn an_old_entry_is_followed_from_its_request_to_answer_and_watch_without_other_writes() {
    let mut state = with_client("servers=3");
    let ask_b = |line: &str| Action::Ask { client: ClientId(1), via: Some(ServerId(3)), line: line.into() };
    state.act(ask_b("get -w /x"));
    wait(&mut state);
    ask(&mut state, "set /x 27");
    state.act(ask_b("create /other"));
    wait(&mut state);

    let entry = last_entry(&state);
    let story = follow(&mut state, entry);
    assert!(story[0].starts_with("Client A sends “set /x 27”"));
    let counts =
        ["The leader commits", "Client A knows", "Client B is notified", "/other"].map(|words| count(&story, words));
    assert_eq!(counts, [1, 1, 1, 0]);
}

#[test]
fn a_request_and_its_entry_are_followed_to_the_answer_in_every_protocol() {
    for protocol in ["zookeeper", "raft", "paper-zab", "paxos", "two-phase-commit", "three-phase-commit"] {
        let options = format!("servers=3&protocol={protocol}");
        let mut state = if protocol == "zookeeper" { with_client(&options) } else { settled(&options) };
        ask(&mut state, "set /x 2");

        // Paxos has no log.
        let threads: &[fn(&State) -> Thread] =
            if protocol == "paxos" { &[last_message] } else { &[last_message, last_entry] };
        for thread_in in threads {
            let thread = thread_in(&state);
            let story = follow(&mut state, thread);
            assert_eq!((count(&story, "Client A sends"), count(&story, "answers client A")), (1, 1), "{protocol}");
        }
    }
}

#[test]
fn a_vote_is_followed_to_the_end_of_the_election_whether_it_wins_or_not() {
    for (seed, voter) in (1..=4).flat_map(|seed| [(seed, 1), (seed, 4)]) {
        let mut state = settled(&format!("seed={seed}"));
        stop_leader(&mut state);
        state.act(Action::NextWave);
        state.skip_travel();

        let story = follow(&mut state, Thread::Vote(ServerId(voter)));
        assert!(count(&story, "adopts that vote") > 0 && story.len() <= 12);
        assert!(story.last().unwrap().contains("elected"));
    }
}

#[test]
fn back_stays_on_the_thread_and_a_command_leaves_it() {
    let mut state = with_client("servers=3");
    state.act(Action::Follow(last_entry(&state)));
    let first = said(&mut state);
    state.act(Action::NextWave);
    assert_ne!(said(&mut state), first);

    for _ in 0..2 {
        state.act(Action::PreviousWave);
        assert_eq!(said(&mut state), first);
    }
    stop_leader(&mut state);
    assert!(state.is_following() && !state.following.has_thread());
}

#[test]
fn the_first_screen_hands_over_to_free_mode_and_a_puzzle_keeps_its_time() {
    let mut state = State::at("#/");
    state.act(Action::Follow(last_entry(&state)));
    assert!(state.is_following() && state.mode.welcome().is_none());

    let puzzle = crate::lessons::scenarios::all().into_iter().find(|lesson| lesson.challenge().is_some()).unwrap();
    let mut state = State::at(&format!("#/s/{}?run=end", puzzle.name()));
    let moment = state.timeline().moment();
    state.act(Action::Follow(Thread::Entry(state.view().servers[0].logged)));
    assert_eq!((state.timeline().moment(), state.view_options.view), (moment, View::Logs));
}

#[test]
fn what_has_no_consequences_gets_a_notice() {
    assert_eq!(follow(&mut settled("servers=3"), Thread::Message(u64::MAX)), [""; 0]);
}

#[test]
fn a_refused_write_is_never_said_to_count_or_to_be_applied() {
    let mut state = with_client("servers=3");
    ask(&mut state, "set /missing 1");

    let request = last_message(&state);
    let story = follow(&mut state, request);
    let counts = ["the write counts", "applies it", "refusal is final", "changes no znode", "has failed"]
        .map(|words| count(&story, words));
    assert_eq!(counts, [0, 0, 1, 2, 1]);
}

#[test]
fn an_entry_of_every_protocol_can_be_followed() {
    for (protocol, _) in crate::texts::protocols::PROTOCOLS {
        let mut state = State::at(&format!("#/?servers=5&protocol={protocol}&paused"));
        state.act(Action::Time(TimeAction::Skip(3)));
        ask(&mut state, if protocol == "zookeeper" { "create /x 1" } else { "set /x 1" });
        wait(&mut state);

        let entry = Thread::Entry(state.view().servers[3].log.last().unwrap().zxid);
        assert!(follow(&mut state, entry).len() >= 5, "{protocol}");
    }
}

#[test]
fn a_followed_ack_says_what_its_leader_really_needs() {
    for (lesson, expected, wrong) in [
        ("members-change", "of the old voters", "something earlier"),
        ("two-copies", "enough for this leader", "1 disk is a majority"),
    ] {
        let mut state = State::at(&format!("#/s/{lesson}?paused&follow"));
        let mut story = Vec::new();
        while state.timeline().driver().outcome().is_none() {
            state.act(Action::NextMessage);
            story.push(said(&mut state));
        }
        assert!(count(&story, expected) > 0 && count(&story, wrong) == 0, "{story:#?}");
    }
}

#[test]
fn an_entry_of_the_preparation_does_not_lead_out_of_the_lesson() {
    let mut state = State::at("#/turn/one-write?seed=7");
    let moment = state.timeline().moment();
    state.act(Action::Follow(last_entry(&state)));

    assert!(state.notice.is_some() && state.timeline().moment() == moment);
}

#[test]
fn following_does_not_run_past_an_open_question() {
    let mut state = State::at_start_of("leader-in-minority", crate::texts::Lang::En);
    (0..5).for_each(|_| assert!(state.finish_passage()));

    let moments = last_entry(&state).moments(state.timeline());
    assert!(moments.last().is_some_and(|last| *last <= state.timeline().moment()), "{moments:?}");
}

#[test]
fn a_vote_in_a_minority_is_followed_to_its_arrival() {
    let mut state = State::at_start_of("leader-in-minority", crate::texts::Lang::En);
    (0..5).for_each(|_| assert!(state.finish_passage()));

    let story = follow(&mut state, Thread::Vote(ServerId(4)));
    assert_eq!(count(&story, "Server 4 tells server 5"), 1);
}
