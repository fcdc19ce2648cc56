//! An exam's situation in addresses, links and the editor.

use super::State;
use crate::action::{Action, Dialog, TimeAction};
use crate::exam::form::{ExamField, FormEdit};
use crate::history::outcomes::OutcomeKind;
use zebu_core::id::ServerId;
use zebu_core::sim::initial_state::StateField;

const ADDRESS: &str = "#/exam/zookeeper?servers=3&log1=1:2+2:1&log2=1:2&log3=1:3&stopped=1&answer";

fn logs(state: &State) -> Vec<usize> {
    state.view().servers.iter().map(|server| server.log.len()).collect()
}

#[test]
fn the_address_keeps_what_was_typed_even_if_it_is_wrong() {
    let mut state = State::at(ADDRESS);
    assert_eq!((state.dialog, state.location().address().as_str()), (Some(Dialog::Exam), ADDRESS));

    state.act(Action::Exam(FormEdit::Type(
        ServerId(2),
        ExamField::Disk(StateField::Log),
        "1+1 & <纪元> 100%#?".into(),
    )));
    assert!(state.navigation.exam.read().is_err());
    assert_eq!(State::at(&state.location().address()).navigation.exam, state.navigation.exam);
}

#[test]
fn a_damaged_link_opens_with_all_that_can_be_read() {
    let form = State::at(&ADDRESS.replace("log2=", "lo%20g2=").replace("1:3", "1:")).navigation.exam;
    assert_eq!((form.unread.as_deref(), form.typed.len()), (Some("lo g2=1:2"), 2));
    assert!(form.read().is_err());

    for end in 0..ADDRESS.len() {
        assert!(State::at(&ADDRESS[..end]).location().address().starts_with('#'));
    }
}

#[test]
fn free_mode_and_its_link_begin_with_the_disks() {
    let mut state = State::at(ADDRESS);
    state.act(Action::TryExam);
    assert_eq!(logs(&state), [3, 2, 3]);

    state.act(Action::Time(TimeAction::Skip(2)));
    state.act(Action::Pause);
    let reopened = State::at(&state.location().address());
    assert_eq!((logs(&reopened), reopened.notice_text()), (vec![3, 2, 2], String::new()));
    assert_eq!(reopened.playback.leader().unwrap().id, ServerId(2));
}

#[test]
fn its_lesson_keeps_the_disks_in_a_link() {
    let mut state = State::at(ADDRESS);
    let answer = state.navigation.exam.read().unwrap().answer();
    state.act(Action::OpenFile(answer.lesson(&answer.outcomes[0])));

    assert_eq!((logs(&state), logs(&State::at(&state.location().address()))), (vec![3, 2, 3], vec![3, 2, 3]));
}

#[test]
fn an_entry_that_was_never_committed_is_not_called_lost() {
    let mut state = State::at("#/exam/zookeeper?servers=3&log1=1:2+2:1&log2=1:2+2:1&log3=1:3");
    state.act(Action::TryExam);
    state.act(Action::Time(TimeAction::Skip(10)));

    let outcomes = state.timeline().history().outcomes().all().iter();
    let losses = outcomes.filter_map(|outcome| match outcome.kind {
        OutcomeKind::Discarded { is_lost, .. } => Some(is_lost),
        _ => None,
    });
    assert_eq!(losses.collect::<Vec<_>>(), [false]);
}
