mod generated;
mod notations;
mod questions;
mod reference;
mod small_states;

use super::answer::ExamAnswer;
use super::fate::ranges;
use super::form::{ExamField, Form, FormEdit, PROTOCOLS, paxos};
use crate::route::Route;
use crate::texts::{Lang, Texts};
use std::rc::Rc;
use zebu_core::id::ServerId;
use zebu_core::scenario::Player;
use zebu_core::sim::initial_state::StateField;
use zebu_core::sim::spec::Protocol;

const LOG: ExamField = ExamField::Disk(StateField::Log);
const EPOCH: ExamField = ExamField::Disk(StateField::Epoch);
const PROMISED: ExamField = ExamField::Disk(StateField::Promised);
const ACCEPTED: ExamField = ExamField::Disk(StateField::Accepted);

fn example(protocol: Protocol) -> Form {
    let mut form = Form { protocol, ..Form::default() };
    form.change(FormEdit::Example);
    form
}

/// The logs of all servers, or the proposals of the acceptors that follow two proposers.
fn form(protocol: Protocol, texts: &[impl ToString]) -> Form {
    let (field, proposers) = if protocol == paxos(2) { (ACCEPTED, 2) } else { (LOG, 0) };
    let mut form = Form { protocol, servers: (proposers + texts.len()) as u32, ..Form::default() };

    form.typed.extend(form.ids().skip(proposers).map(|id| (id, field)).zip(texts.iter().map(ToString::to_string)));
    form
}

impl Form {
    fn with(mut self, server: i64, field: ExamField, text: impl ToString) -> Form {
        self.change(FormEdit::Type(ServerId(server), field, text.to_string()));
        self
    }

    fn down(mut self, servers: &[i64]) -> Form {
        self.stopped = servers.iter().copied().map(ServerId).collect();
        self
    }

    fn texts(&self) -> Rc<Texts> {
        Texts::about(Lang::En, self.protocol)
    }

    /// The answer about a state that the protocol can reach.
    fn answer(&self) -> ExamAnswer {
        assert_eq!(self.warning(), None, "{}", self.address());
        self.read().unwrap().answer()
    }

    fn warning(&self) -> Option<String> {
        self.read().unwrap_or_else(|mistakes| panic!("{}: {mistakes:?}", self.address())).warning(&self.texts())
    }

    fn remarks(&self) -> String {
        self.read().unwrap().remarks(&self.texts()).join(" ")
    }

    fn mistake(&self, server: i64, field: ExamField) -> String {
        self.read().unwrap_err().message(&self.texts(), ServerId(server), field).unwrap()
    }

    fn address(&self) -> String {
        Route::Exam(self.clone()).to_string()
    }
}

impl ExamAnswer {
    fn texts(&self) -> Rc<Texts> {
        Texts::about(Lang::En, self.situation.spec.protocol)
    }

    fn title(&self) -> String {
        self.headline(&self.texts())
    }

    fn winners(&self) -> Vec<i64> {
        self.outcomes.iter().map(|outcome| outcome.winner.0).collect()
    }

    /// Each fate, with its entries.
    fn table(&self) -> Vec<String> {
        let row = |(fate, entries): (_, Vec<_>)| {
            let entries: Vec<String> = ranges(&entries, 2).into_iter().map(|(_, range)| range).collect();
            format!("{fate:?}: {}", entries.join(" ")).replace("ServerId", "").replace(['(', ')'], "")
        };
        self.fates().into_iter().map(row).collect()
    }

    /// Plays the lesson of each outcome as `zebu scenario run` does. Returns the last words of each.
    fn watch(&self) -> Vec<String> {
        let play = |outcome| {
            let file = zebu_scenario_file::read(&self.lesson(outcome)).unwrap();
            assert_eq!(file.warnings, []);

            let mut player = Player::of(file.run.clone());
            player.run_to_end().unwrap();
            assert_eq!(player.world().violated().is_some(), file.run.breaks_a_rule());
            file.run.steps().iter().rev().find_map(|step| step.note.clone()).unwrap().en
        };
        self.all_outcomes().map(play).collect()
    }
}

#[test]
fn in_zookeeper_the_majority_that_meets_decides() {
    let answer = example(Protocol::ZooKeeper).answer();
    let sentences: Vec<_> = answer.all_outcomes().map(|outcome| answer.sentence(&answer.texts(), outcome)).collect();

    assert_eq!(
        sentences,
        [
            "Server 2 wins if all running servers take part.",
            "Server 3 wins if only servers 1, 3 and 4 take part.",
            "Server 5 wins if all running servers take part."
        ]
    );
    assert_eq!(answer.table(), ["Committed: 1:1–1:2 2:1–2:2", "LostWith[3]: 2:3", "Lost: 1:3"]);
    assert!(answer.watch()[1].contains("1:3, 2:3"));
}

#[test]
fn in_paxos_only_a_chosen_value_is_certain() {
    let form = example(paxos(2));
    let answer = form.answer();
    assert_eq!(answer.title(), "It depends. These values can be chosen: X, A, B.");
    assert!(answer.past(&form.texts()).unwrap().starts_with("No value is chosen yet"));
    assert!(answer.sentence(&form.texts(), &answer.outcomes[0]).ends_with("X is chosen, with number 5."));
    assert_eq!(answer.watch().len(), 4);

    let mut form = form.with(4, ACCEPTED, "(3, X)");
    form.change(FormEdit::Protocol(paxos(3)));
    assert_eq!(form.answer().title(), "X is chosen.");
}

#[test]
fn a_value_that_only_a_stopped_acceptor_has_can_be_chosen_when_that_returns() {
    let answer = form(paxos(2), &["1 x", "", "2 y"]).down(&[5]).answer();

    assert_eq!(answer.title(), "Only x can be chosen by the servers that run.");
    assert!(answer.after_return.iter().all(|outcome| outcome.value() == Some("y")) && !answer.after_return.is_empty());
}

#[test]
fn without_a_majority_nothing_is_decided_until_servers_return() {
    for protocol in PROTOCOLS {
        let mut form = example(protocol);
        let committed = form.answer().table().into_iter().next();
        form.stopped = form.ids().skip(2).collect();

        let answer = form.answer();
        assert!(answer.outcomes.is_empty() && !answer.after_return.is_empty(), "{protocol:?}");
        assert_eq!(answer.table().into_iter().next(), committed);
    }
}

#[test]
fn a_term_of_raft_gets_no_second_leader() {
    let form = form(Protocol::RAFT, &["1", "1", "1 2"]).with(1, EPOCH, 1).with(2, EPOCH, 2).with(3, EPOCH, 2);
    assert!(form.answer().watch()[0].ends_with("discarded: 2:2."));
}

/// Server 1 can replace 4:3 of server 2 by 2:3, and fail. Server 2 then votes for server 4, which removes 2:2.
#[test]
fn an_entry_of_raft_that_every_next_leader_has_need_not_be_committed() {
    let answer = form(Protocol::RAFT, &["1 2 2 5", "1 2 4", "1 2 4", "1 3", "1"]).answer();
    assert_eq!(answer.table()[..2], ["Committed: 1:1", "Inherited: 2:2"]);
}

#[test]
fn what_a_blank_field_stands_for_is_named_if_it_can_decide() {
    let cases = [
        (form(Protocol::ZooKeeper, &["1:3", "1:2 2:1", "1:2"]), "current epoch of server 3 blank"),
        (form(Protocol::ZooKeeper, &["1:3", "1:2 2:1", ""]).down(&[3]), "server 3 is blank. The lab assumes 1:2"),
        (form(Protocol::RAFT, &["1 1", "1 1", "1 2"]), "terms of servers 1, 2 and 3 blank"),
        (form(Protocol::RAFT, &["1 1", "1", ""]).down(&[3]), "takes the log of server 3 as empty"),
        (form(paxos(2), &["1 x", "2 y", ""]), "promises of servers 3 and 5 blank"),
    ];
    for (form, expected) in cases {
        assert_eq!(form.warning(), None);
        assert!(form.remarks().contains(expected), "{}", form.remarks());
    }
    assert_eq!(example(Protocol::RAFT).remarks(), "");
}

#[test]
fn an_unreachable_state_runs_with_a_warning() {
    let form = form(Protocol::RAFT, &["1 2", "1 1 2", "1"]);
    let answer = form.read().unwrap().answer();

    assert!(form.warning().unwrap().contains("servers 1 and 2"));
    assert!(answer.lesson(&answer.outcomes[0]).contains("can't reach"));
}

#[test]
fn a_list_of_values_says_that_it_leaves_out_the_servers_that_are_down() {
    let answer = form(paxos(2), &["2 X", "", ""]).down(&[3]).answer();

    assert_eq!(answer.title(), "It depends. The servers that run can choose these values: A, B.");
    assert_eq!(answer.after_return[0].value(), Some("X"));
}

/// Server 1 can overwrite the end of server 3's log with 3:3, and fail. Then server 4 can win, and keeps 4:2.
#[test]
fn raft_loses_an_entry_for_good_only_with_the_next_commit() {
    let answer = form(Protocol::RAFT, &["1 2 3 6", "1 2 3 6", "1 2 5", "1 4", "1"]).answer();
    let (fate, entries) = answer.fates().pop().unwrap();

    assert_eq!(entries[0].to_string(), "4:2");
    assert_eq!(fate.words(&answer.texts()).0, "Discarded once the winner commits a write.");
    assert!(form(Protocol::RAFT, &["1 2 3 6", "1 2 3 6", "1 2 3", "1 4", "1"]).answer().winners().contains(&4));
}

#[test]
fn a_blank_acceptor_that_is_down_may_have_completed_a_majority() {
    let past = |accepted: &[&str]| {
        let answer = form(paxos(2), accepted).down(&[3]).answer();
        answer.past(&answer.texts()).unwrap()
    };

    assert!(past(&["", "2 B", ""]).ends_with("That depends on the state of server 3."));
    assert!(form(paxos(2), &["", "2 B", ""]).down(&[3]).remarks().contains("no accepted proposal at server 3"));
    for accepted in [&["⊥", "2 B", ""][..], &["", "", ""], &["", "2 B", "", "", ""]] {
        assert!(past(accepted).starts_with("No value is chosen yet"), "{accepted:?}");
    }
}

#[test]
fn a_blank_epoch_is_that_of_the_log_unless_the_state_needs_a_later_one() {
    let given = form(Protocol::ZooKeeper, &["1:5 2:1", "1:5", "1:5"]).with(2, EPOCH, 2).down(&[1]);
    assert_eq!((given.answer().winners(), given.remarks().contains("assumes")), (vec![2], false));

    let blank = form(Protocol::ZooKeeper, &["1:5 2:1", "1:5", "1:5"]);
    assert!(blank.warning().is_none() && blank.remarks().contains("assumes a later one"));
}
