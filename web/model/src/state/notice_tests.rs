//! A notice stays while it is true, and ends with that.

use crate::action::{Action, Dialog, LiveAction, PuzzleAction, TimeAction};
use crate::follow::Thread;
use crate::history::run_until::Goal;
use crate::state::State;
use crate::state::notice::{Notice, NoticeSubject, SUBJECTS};
use crate::texts::Key;
use crate::texts::protocols::PROTOCOLS;
use zebu_core::config::MemberKind;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::timed_fault::FaultChange;

const ELECTED: &str = "#/free?step=300";
const SERVER: ServerId = ServerId(1);
const CLIENT: ClientId = ClientId(7);

fn shown(state: &State) -> Option<Key> {
    state.notice.as_ref().map(Notice::key)
}

fn give(state: &mut State, command: Command) {
    state.act(Action::Command(command));
}

fn pass(state: &mut State, moves: u64) {
    state.act(Action::Time(TimeAction::Until(Goal::Moves(moves))));
}

fn play(state: &mut State, frames: usize) {
    for _ in 0..frames {
        state.reduce(Action::Frame(0.1, 60));
        state.look();
    }
}

/// Shows a notice, and does what changes nothing about it.
fn raise(state: &mut State, key: Key) {
    state.notice = Some(Notice::new(key));
    for action in [Action::Tools, Action::Escape, Action::Faster(1), Action::Resize(800.0, 600.0)] {
        state.act(action);
    }
    assert_eq!(shown(state), Some(key));
}

fn keys_about(subject: &NoticeSubject) -> &'static [Key] {
    SUBJECTS.iter().find(|(_, listed)| listed == subject).unwrap().0
}

#[test]
fn a_notice_about_a_moment_ends_with_every_way_to_leave_it() {
    let ways = [
        Action::Step,
        Action::StepBack,
        Action::Seek(100),
        Action::SeekPlace(0.2),
        Action::NextWave,
        Action::Play,
        Action::Time(TimeAction::Skip(1)),
        Action::Time(TimeAction::Branch(1)),
        Action::KillSelected,
        Action::Reset,
        Action::Scenario("leader-crash".into()),
    ];
    for way in ways {
        for key in keys_about(&NoticeSubject::Moment) {
            let mut state = State::at(ELECTED);
            state.act(Action::Seek(250));
            give(&mut state, Command::Kill { server: ServerId(5) });
            let other = state.timeline().branches().iter().find(|branch| !branch.current).unwrap().id;

            raise(&mut state, *key);
            let is_switch = matches!(way, Action::Time(TimeAction::Branch(_)));
            state.act(if is_switch { Action::Time(TimeAction::Branch(other)) } else { way.clone() });
            play(&mut state, if way == Action::Play { 50 } else { 1 });
            assert_eq!(shown(&state), None, "{key:?} after {way:?}");
        }
    }
}

#[test]
fn step_says_that_nothing_is_coming_until_the_run_goes_back() {
    let mut state = State::at(ELECTED);
    for _ in 0..20 {
        state.act(Action::NextWave);
        play(&mut state, 60);
    }
    assert_eq!(shown(&state), Some(Key::WaveNothing));

    state.act(Action::Seek(20));
    assert_eq!(shown(&state), None);
}

#[test]
fn a_run_waits_while_it_says_that_there_is_nothing_to_follow() {
    let mut state = State::at("#/free");
    state.act(Action::Follow(Thread::Message(u64::MAX)));
    play(&mut state, 20);
    assert_eq!(shown(&state), Some(Key::FollowNoThread));
}

#[test]
fn a_refusal_stays_while_its_reason_does() {
    let connect = Command::Connect { client: CLIENT, server: SERVER };
    let repeated = [
        Command::Kill { server: SERVER },
        Command::Pause { server: SERVER },
        Command::Connect { client: ClientId(8), server: SERVER },
        Command::PauseClient { client: CLIENT },
        Command::CutClient { client: CLIENT },
        Command::KillClient { client: CLIENT },
        Command::RunRecipe { client: CLIENT, line: "lock /lock".into() },
    ];
    for command in repeated {
        let mut state = State::at(ELECTED);
        give(&mut state, connect.clone());
        pass(&mut state, 100);
        let before = state.timeline().moment() - 1;

        give(&mut state, command.clone());
        give(&mut state, command.clone());
        let refusal = shown(&state);
        pass(&mut state, 10);
        assert!(refusal.is_some() && shown(&state) == refusal, "{command}");

        state.act(Action::Seek(before));
        assert_eq!(shown(&state), None, "{command}");
    }
}

#[test]
fn a_refusal_ends_when_playback_removes_its_reason() {
    let mut state = State::at(ELECTED);
    give(&mut state, Command::Kill { server: SERVER });
    pass(&mut state, 3);
    give(&mut state, Command::Restart { server: SERVER });
    pass(&mut state, 3);

    state.act(Action::Seek(301));
    give(&mut state, Command::Pause { server: SERVER });
    assert_eq!(shown(&state), Some(Key::ErrorServerDown));
    state.act(Action::Play);
    play(&mut state, 200);
    assert_eq!(shown(&state), None);
}

#[test]
fn the_refusal_of_a_timed_fault_ends_where_it_would_be_accepted() {
    let mut state = State::at("#/run/one-site?seed=1&pause=server:3,after:3000,for:100&paused");
    let before = state.timeline().moment();
    state.act(Action::Time(TimeAction::Skip(3)));
    state.act(Action::Fault(FaultChange::EndFault(0)));
    pass(&mut state, 10);
    assert_eq!(shown(&state), Some(Key::TimedRefused));

    state.act(Action::Seek(before));
    assert_eq!(shown(&state), None);
}

#[test]
fn the_refusal_of_a_move_ends_with_the_known_solution() {
    let mut state = State::at("#/s/puzzle-no-majority?run=end");
    state.act(Action::Puzzle(PuzzleAction::ShowSolution));
    state.act(Action::KillSelected);
    assert_eq!(shown(&state), Some(Key::PuzzleForbiddenWatching));

    state.act(Action::Puzzle(PuzzleAction::TryAgain));
    assert_eq!(shown(&state), None);
}

#[test]
fn a_notice_about_the_computed_part_ends_when_that_grows() {
    for key in keys_about(&NoticeSubject::Frontier) {
        let mut state = State::at(ELECTED);
        raise(&mut state, *key);
        state.act(Action::Seek(100));
        assert_eq!(shown(&state), Some(*key));

        pass(&mut state, 201);
        assert_eq!(shown(&state), None);
    }
}

#[test]
fn a_notice_about_members_ends_when_they_change() {
    let mut state = State::after(setup(3));
    pass(&mut state, 300);
    let before = state.timeline().moment();
    state.act(Action::Members { join: vec![(ServerId(3), MemberKind::Observer)], leave: Vec::new() });
    pass(&mut state, 300);

    for key in keys_about(&NoticeSubject::Members) {
        state.act(Action::Seek(before - 1));
        raise(&mut state, *key);
        pass(&mut state, 1);
        assert_eq!(shown(&state), Some(*key));

        pass(&mut state, 300);
        assert_eq!(shown(&state), None, "{key:?}");
    }
}

fn setup(servers: u32) -> Action {
    let protocol = Protocol::ZooKeeper;
    Action::Setup {
        servers,
        observers: 0,
        seed: 22,
        broken: None,
        bug: None,
        protocol,
        reconfig: true,
        keep_clients: false,
    }
}

#[test]
fn a_notice_about_bookmarks_ends_when_one_is_deleted() {
    for (marks, key) in [(1, Key::TimeTravelMarked), (51, Key::TimeTravelMarksFull)] {
        let mut state = State::at(ELECTED);
        for _ in 0..marks {
            state.act(Action::Time(TimeAction::Mark));
        }
        assert_eq!(shown(&state), Some(key));

        state.act(Action::Time(TimeAction::Unmark(0)));
        assert_eq!(shown(&state), None);
    }
}

#[test]
fn a_mistake_in_a_form_ends_with_its_dialog() {
    let mut state = State::after(Action::Open(Some(Dialog::Setup)));
    state.act(setup(99));
    assert_eq!(shown(&state), Some(Key::ErrorNumber));

    state.act(Action::Open(None));
    assert_eq!(shown(&state), None);
}

#[test]
fn a_notice_about_the_past_of_real_servers_ends_in_their_present() {
    for key in keys_about(&NoticeSubject::RealControls) {
        let mut state = State::at("#/live");
        state.act(Action::Pause);
        raise(&mut state, *key);

        state.act(Action::Live(LiveAction::Follow));
        assert_eq!(shown(&state), None, "{key:?}");
    }
}

#[test]
fn a_mistake_in_a_link_stays_in_its_run() {
    let mut state = State::at("#/nowhere");
    play(&mut state, 20);
    state.act(Action::Seek(3));
    assert_eq!(shown(&state), Some(Key::ErrorLink));

    state.act(Action::Reset);
    assert_eq!(shown(&state), None);
}

#[test]
fn the_suggestion_can_be_carried_out_after_every_jump() {
    for (name, _) in PROTOCOLS {
        let mut state = State::at(&format!("#/free?protocol={name}"));
        for _ in 0..4 {
            pass(&mut state, 300);
            state.suggestion().unwrap().actions().into_iter().for_each(|action| state.act(action));
        }

        for moment in (10..state.timeline().frontier()).step_by(37) {
            state.act(Action::Seek(moment));
            for action in state.suggestion().unwrap().actions() {
                let Action::Command(command) = action else { panic!("{action:?}") };
                assert!(state.timeline().driver().clone().command(&command).is_ok(), "{name} at {moment}: {command}");
            }
        }
    }
}
