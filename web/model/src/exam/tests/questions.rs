//! Questions from exams, quizzes and interviews, entered as their sources write them.

use super::{EPOCH, LOG, example, form};
use crate::exam::form::paxos;
use crate::lessons::scenarios;
use zebu_core::sim::spec::Protocol;

const RAFT: Protocol = Protocol::RAFT;
const ZOOKEEPER: Protocol = Protocol::ZooKeeper;

/// MIT 6.824, notes on Raft.
#[test]
fn a_longer_log_with_an_older_term_cannot_lead() {
    let answer = form(RAFT, &["5 6 7", "5 8", "5 8"]).answer();
    assert_eq!(answer.winners(), [2, 3]);
    assert_eq!(answer.table(), ["Committed: 5:1 8:2", "Lost: 6:2 7:3"]);
}

/// MIT 6.824, the example of a roll-back.
#[test]
fn the_winner_decides_between_two_last_entries() {
    let answer = form(RAFT, &["3", "3 3 4", "3 3 5"]).answer();
    assert_eq!(answer.winners(), [2, 3]);
    assert_eq!(answer.table(), ["Committed: 3:1–3:2", "LostWith[2]: 5:3", "LostWith[3]: 4:3"]);
}

#[test]
fn in_figure_7_of_raft_a_c_and_d_can_be_elected() {
    let answer = example(RAFT).answer();

    assert_eq!(answer.title(), "Only servers 1, 3 and 4 can win this election.");
    assert_eq!(answer.table()[0], "Committed: 1:1–1:3 4:4–4:5 5:6–5:7 6:8–6:9");
    assert_eq!(answer.table().last().unwrap(), "Lost: 2:4–2:6 3:7–3:11 4:6–4:7");
    assert!(answer.watch()[0].contains("2:4–2:6, 3:7–3:11, 4:6–4:7, 6:10–6:11, 7:11–7:12"));
}

#[test]
fn in_figure_8_of_raft_the_entry_of_term_2_is_safe_only_in_e() {
    let c = || form(RAFT, &["1 2 4", "1 2", "1 2", "1", "1 3"]);

    let answer = c().down(&[5]).answer();
    assert_eq!(
        answer.table(),
        ["Committed: 1:1", "LostOnReturn[5]: 2:2", "LostWith[2, 3, 5]: 4:3", "KeptOnReturn[5]: 3:2"]
    );
    assert!(answer.watch().last().unwrap().ends_with("discarded: 2:2, 4:3."));
    assert!(c().down(&[1]).answer().table().contains(&"LostWith[5]: 2:2".into()));

    let e = form(RAFT, &["1 2 4", "1 2 4", "1 2 4", "1", "1 3"]).answer();
    assert_eq!(e.table(), ["Committed: 1:1 2:2 4:3", "Lost: 3:2"]);
}

/// Like the second question of the Raft quiz in Ongaro's dissertation.
#[test]
fn only_entries_that_no_leader_can_lack_may_be_applied() {
    let answer = form(RAFT, &["1 1 2 2 4", "1 1 3", "1 1 2", "1 1 2 2", "1"]).answer();
    assert_eq!(answer.table()[0], "Committed: 1:1–1:2");
    assert!(answer.fates()[0].0.words(&answer.texts()).0.starts_with("Committed"));
}

/// Like its first and third question, which write an entry as its index and its term.
#[test]
fn impossible_logs_are_refused_by_the_rule_that_they_break() {
    for falling in ["1 1 2 3 2", "(1,1) (2,1) (3,2) (4,3) (5,2)"] {
        assert!(form(RAFT, &[falling, "1", "1"]).mistake(1, LOG).contains("terms of a log never fall"));
    }
    assert!(form(RAFT, &["(1,1) (2,1) (4,2)", "", ""]).mistake(1, LOG).contains("no gaps"));

    let two_histories = form(RAFT, &["(1,1) (2,1) (3,3)", "(1,1) (2,2) (3,3)", "(1,1)"]);
    assert!(two_histories.warning().unwrap().contains("Term 3 has one leader"));
    assert!(two_histories.remarks().contains("(index, term)"));
}

/// The second question of its Paxos quiz.
#[test]
fn after_a_choice_another_value_can_be_accepted_only_with_a_lower_number() {
    let chosen = form(paxos(2), &["5.1 X", "5.1 X", "5.1 X", "", ""]);
    let answer = chosen.answer();
    assert_eq!(answer.title(), "X is chosen.");
    assert!(answer.past(&chosen.texts()).unwrap().contains("Servers 6 and 7 may still accept another value"));
    assert!(chosen.remarks().contains("5.1 → 51"));

    let with = |other| form(paxos(2), &["5.1 X", "5.1 X", "5.1 X", other, ""]);
    assert_eq!(with("3.4 Y").answer().title(), "X is chosen.");
    assert!(with("5.2 Y").warning().unwrap().contains("Proposal 51 is chosen"));
}

/// A public problem set, "Paxos Protocol Analysis", questions 1 and 2.
#[test]
fn states_of_paxos_without_promises_are_valid_if_some_promises_lead_to_them() {
    let cases: [(&[&str], _); 3] = [
        (&["(1,x)", "(2,y)", "⊥"], "It depends. These values can be chosen: y, x."),
        (&["(1,x)", "(2,x)", "(3,x)"], "Only x can be chosen."),
        (&["(20,x)", "⊥", "(22,y)", "(20,x)", "(18,x)"], "It depends. These values can be chosen: y, x."),
    ];
    for (accepted, expected) in cases {
        let answer = form(paxos(2), accepted).answer();
        assert_eq!(answer.title(), expected);
        assert!(answer.watch().iter().all(|words| words.starts_with("The value stays")));
    }
    assert!(form(paxos(2), &["(2,x)", "(2,y)", "⊥"]).warning().unwrap().contains("two different values"));
}

/// Its third question.
#[test]
fn a_chosen_value_stays_although_its_proposer_is_down() {
    let answer = form(paxos(2), &["(1,x)", "(1,x)", "⊥"]).down(&[1]).answer();
    assert_eq!(answer.title(), "x is chosen.");
    assert!(answer.all_outcomes().all(|outcome| outcome.value() == Some("x")));
}

/// Chinese course notes, with bare zxids or with votes.
#[test]
fn of_equal_zxids_the_higher_id_wins() {
    for logs in [["8", "8", "8", "7", "7"], ["(1,8,1)", "(1,8,2)", "(1,8,3)", "(1,7,4)", "(1,7,5)"]] {
        let answer = form(ZOOKEEPER, &logs).down(&[3, 5]).answer();
        assert_eq!((answer.winners(), answer.table()), (vec![2], vec!["Committed: 1:1–1:8".into()]));
    }
    assert_eq!(form(ZOOKEEPER, &["(1,8,1)", "(1,8,2)", "", "(1,7,4)", ""]).down(&[3, 5]).answer().winners(), [2]);
}

/// Chinese tutorials and lists of interview questions.
#[test]
fn zxid_123_beats_122_and_nothing_is_lost() {
    for logs in [["123", "123", "122"], ["1:123", "1:123", "1:122"], ["(1, 123)", "(2, 123)", "(3, 122)"]] {
        let answer = form(ZOOKEEPER, &logs).down(&[2]).answer();
        assert_eq!((answer.winners(), answer.table()), (vec![1], vec!["Committed: 1:1–1:123".into()]));
        assert!(answer.watch()[0].ends_with("No entry is discarded."));
    }
    assert!(form(ZOOKEEPER, &["123", "", "122"]).remarks().contains("server 1 is 1:123"));
}

/// Lists of interview questions: the server that needs TRUNC and DIFF.
#[test]
fn an_entry_that_the_next_epoch_lacks_goes() {
    let new = "0x500000002 0x600000002";
    assert_eq!(form(ZOOKEEPER, &["0x500000003", new, new]).answer().table()[1], "Lost: 5:3");

    let only_last = form(ZOOKEEPER, &["0x500000003", "0x600000002", "0x600000002"]);
    assert_eq!(only_last.answer().table()[1], "Lost: 5:1–5:3");
    assert!(only_last.remarks().contains("servers 2 and 3 as having no entry of an earlier epoch"));
}

#[test]
fn a_later_epoch_beats_a_higher_zxid() {
    let answer = form(ZOOKEEPER, &["5", "5", "8"]).with(1, EPOCH, 2).with(2, EPOCH, 2).with(3, EPOCH, 1).answer();
    assert_eq!(answer.winners(), [1, 2]);
    assert_eq!(answer.table(), ["Committed: 1:1–1:5", "Lost: 1:6–1:8"]);
}

/// A quiz on two-phase commit.
#[test]
fn a_participant_that_has_voted_yes_blocks_without_its_coordinator() {
    let lesson = scenarios::find("2pc-blocks").unwrap();
    assert!(zebu_scenario_file::write(&lesson).to_string().contains(r#""stage":"blocked""#));
    zebu_core::scenario::Player::of(lesson).run_to_end().unwrap();
}
