use super::{ACCEPTED, EPOCH, LOG, PROMISED, form};
use crate::exam::form::{ExamField, Form, PROTOCOLS, paxos};
use crate::texts::{Lang, Texts};
use zebu_core::id::ServerId;
use zebu_core::rng::Rng;
use zebu_core::sim::initial_state::{InitialServer, MAX_ENTRIES};
use zebu_core::sim::spec::Protocol;

fn disks(form: &Form) -> Vec<InitialServer> {
    form.read().unwrap().given.servers().map(|(_, disk)| disk.clone()).collect()
}

fn first_log(protocol: Protocol, text: &str) -> Vec<u32> {
    disks(&form(protocol, &[text, text, text])).remove(0).log
}

#[test]
fn logs_are_read_as_books_and_servers_write_them() {
    for text in [
        "1 1 2",
        "[1, 1, 2]",
        "1:1 1:2 2:1",
        "1:1–1:2, 2:1",
        "1:2 2:1",
        "(1, 2), <2,1>",
        "\u{feff}0x100000002\r\n0x200000001",
        "4294967298 8589934593",
        "１：２，２：１",
        "1:2 2:1 ⊥",
    ] {
        assert_eq!(first_log(Protocol::ZooKeeper, text), [1, 1, 2], "{text}");
    }
    for text in ["1 1 2", "(1, 1, 2)", "1|1|2", "1:2 2:3", "(1,1) (1,2) (2,3)", "⟨1,1⟩ ⟨2,1⟩ ⟨3,2⟩", "1、1、2"]
    {
        assert_eq!(first_log(Protocol::RAFT, text), [1, 1, 2], "{text}");
    }
    for (protocol, text) in ["", " – ", "0", "0x0", "0:0", "[]", "空"]
        .iter()
        .flat_map(|text| [(Protocol::ZooKeeper, text), (Protocol::RAFT, text)])
    {
        assert!(first_log(protocol, text).is_empty(), "{text}");
    }
}

#[test]
fn bare_numbers_of_zookeeper_are_zxids_unless_they_repeat() {
    let zxids = form(Protocol::ZooKeeper, &["101 102 103", "102", "0x65"]);
    assert_eq!(disks(&zxids).iter().map(|disk| disk.log.len()).collect::<Vec<_>>(), [103, 102, 101]);
    assert!(zxids.remarks().contains("read as zxids"));

    let epochs = form(Protocol::ZooKeeper, &["1 1 2", "1 1", "1"]);
    assert_eq!(disks(&epochs)[2].log, [1]);
    assert!(epochs.remarks().contains("epoch of one entry"));

    let later = form(Protocol::ZooKeeper, &["8", "9", "7"]).with(1, EPOCH, 2).with(3, EPOCH, 2);
    assert!(later.remarks().contains("the log of server 1 is 1:7 2:1."));
    assert_eq!(form(Protocol::ZooKeeper, &["0", "0", "0"]).remarks(), "");
}

#[test]
fn a_last_zxid_gets_the_entries_before_it_if_the_state_needs_them() {
    let form = form(Protocol::ZooKeeper, &["2:3", "1:5", "1:5"]);
    assert_eq!(form.answer().table()[0], "Committed: 1:1–1:5");
    assert!(form.remarks().contains("1:5 2:3"));
}

#[test]
fn a_loss_that_rests_on_a_reading_says_so() {
    let lost = |logs: &[&str]| {
        let answer = form(Protocol::ZooKeeper, logs).answer();
        answer.fate_words(&answer.texts(), &answer.fates().pop().unwrap().0).0
    };

    assert_eq!(lost(&["0x200000001", "0x100000009", "0x200000001"]), "Discarded if these are whole logs.");
    assert_eq!(lost(&["1:8 2:1", "1:9", "1:8 2:1"]), "Discarded, and not carried out.");
}

#[test]
fn the_first_zxid_of_an_epoch_stands_for_the_history_of_that_epoch() {
    for (logs, winners) in [(["0x200000000", "0x200000000", "0x100000005"], [1, 2]), (["2:0", "1:5", "1:5"], [1, 3])] {
        let form = form(Protocol::ZooKeeper, &logs);
        assert_eq!(form.answer().table(), ["Committed: 1:1–1:5"]);
        assert_eq!(form.answer().winners(), winners);
        assert!(form.remarks().contains("The zxid of server 1 is read as its last one"));
    }
}

#[test]
fn a_last_term_and_index_get_the_entries_before_them_from_the_other_logs() {
    let form = form(Protocol::RAFT, &["(3,5)", "(2,7)", "(3,4)"]);

    assert_eq!(form.answer().winners(), [1, 3]);
    assert_eq!(form.answer().table()[0], "Committed: 2:1–2:3 3:4");
    assert!(form.remarks().contains("after entries of the other logs: 2:3 3:5."));
}

#[test]
fn the_votes_of_all_servers_are_read_in_one_order() {
    for (votes, order) in [
        (["(1,5,1)", "(1,5,2)", "(1,4,3)"], "(epoch, zxid, id)"),
        (["(1,1,5)", "(1,2,5)", "(1,3,4)"], "(epoch, id, zxid)"),
        (["(1,5,1)", "(2,5,1)", "(3,4,1)"], "(id, zxid, epoch)"),
    ] {
        let form = form(Protocol::ZooKeeper, &votes);
        assert_eq!(disks(&form).iter().map(|disk| disk.log.len()).collect::<Vec<_>>(), [5, 5, 4], "{order}");
        assert!(form.remarks().contains(order) && form.remarks().matches("as a vote").count() == 1, "{order}");
    }
}

#[test]
fn proposals_are_read_as_problem_sets_write_them() {
    for text in ["3 X", "(3, X)", "<3,X>", "3:X", "(X, 3)", "[3, \"X\"]", "（３，Ｘ）"] {
        assert_eq!(disks(&form(paxos(2), &[text, "", ""]))[2].accepted, Some((3, "X".into())), "{text}");
    }
    for text in ["⊥", "(⊥, ⊥)", "(0, null)", "None", "-", "(-, -)", "无"] {
        assert_eq!(disks(&form(paxos(2), &[text, "", ""]))[2].accepted, None, "{text}");
    }

    let dotted = form(paxos(2), &["((5,1), 100)", "4.12 7", ""]).with(5, PROMISED, 6);
    let numbers = disks(&dotted).into_iter().map(|disk| disk.accepted.map(|(number, _)| number).or(disk.promised));
    assert!(numbers.eq([None, None, Some(501), Some(412), Some(600)]));
}

#[test]
fn each_wrong_field_has_a_message_that_names_its_rule() {
    let zookeeper = |log: &str| form(Protocol::ZooKeeper, &[log, "", ""]);
    let raft = |log: &str| form(Protocol::RAFT, &[log, "", ""]);

    let cases = [
        (zookeeper("1 x:1"), 1, LOG, "“x:1” is not an entry"),
        (zookeeper("1:1; 1;2 2:1"), 1, LOG, "“1;2” is not an entry"),
        (zookeeper("1:1 1 2:1"), 1, LOG, "“1” has no colon"),
        (zookeeper("1:2 1:1"), 1, LOG, "each entry once"),
        (zookeeper("2:1 1:1"), 1, LOG, "epochs of a log never fall"),
        (zookeeper("1:4000000000"), 1, LOG, "at most 500 entries"),
        (zookeeper("10086"), 1, LOG, "at most 500 entries"),
        (zookeeper("10000:1"), 1, LOG, "from 1 to 9999"),
        (zookeeper("(2,8,3)"), 1, LOG, "id of this server, 1"),
        (zookeeper("(2,8,1)").with(1, EPOCH, 3), 1, LOG, "names epoch 2"),
        (zookeeper("2:1").with(1, EPOCH, 1), 1, EPOCH, "enters an epoch before it logs"),
        (zookeeper("2:1").with(1, PROMISED, 1), 1, PROMISED, "promises an epoch before it enters"),
        (raft(&"1 ".repeat(MAX_ENTRIES + 1)), 1, LOG, "at most 500 entries"),
        (raft("1 _ 2"), 1, LOG, "no gaps"),
        (raft("1.5"), 1, LOG, "“1.5” is not an entry"),
        (raft("1 3").with(1, EPOCH, 2), 1, EPOCH, "term is never below"),
        (form(paxos(2), &["X", "", ""]), 3, ACCEPTED, "“X” is not a proposal"),
        (form(paxos(2), &["3 X", "", ""]).with(3, PROMISED, 2), 3, PROMISED, "also promises"),
    ];
    for (form, server, field, expected) in cases {
        assert!(form.mistake(server, field).contains(expected), "{}: {}", form.address(), form.mistake(server, field));
    }
}

#[test]
fn any_text_gives_a_situation_or_messages_in_both_languages() {
    let signs = ["(", ")", ",", ":", " ", "0", "1", "2", "3", "9999", "4294967295", "0x", ".", "⊥", "-", "x", "纪"];
    let mut dice = Rng::new(1);

    for protocol in PROTOCOLS.into_iter().cycle().take(6000) {
        let mut form = Form { protocol, servers: 5, ..Form::default() }.down(&[5]);
        for _ in 0..=dice.below(4) {
            let text: String = (0..dice.below(8)).map(|_| signs[dice.below(signs.len() as u64) as usize]).collect();
            form = form.with(dice.between(1, 5).cast_signed(), ExamField::ALL[dice.below(6) as usize], text);
        }

        let texts = Texts::about(Lang::Zh, protocol);
        let words: Vec<String> = match form.read() {
            Ok(situation) => {
                assert_eq!(situation.state.validate(&situation.spec), Ok(()), "{}", form.address());
                situation.remarks(&texts)
            }
            Err(mistakes) => {
                let fields = form.ids().flat_map(|id| form.fields(id).into_iter().map(move |field| (id, field)));
                let messages: Vec<_> = fields.filter_map(|(id, field)| mistakes.message(&texts, id, field)).collect();
                assert!(!messages.is_empty(), "{}", form.address());
                messages
            }
        };
        assert!(words.iter().all(|text| !text.contains('{')), "{words:?}");
    }
}

#[test]
fn a_pasted_table_fills_one_row_for_each_line() {
    let rows = |mut form: Form, first: i64, field: ExamField, text: &str| {
        for change in form.spread(ServerId(first), field, text) {
            form.change(change);
        }
        let row = |id| form.fields(id).iter().map(|field| form.text(id, *field)).collect::<Vec<_>>().join("/");
        form.ids().map(row).collect::<Vec<_>>().join("|")
    };
    let blank = |protocol| form(protocol, &["", "", ""]);

    assert_eq!(rows(blank(Protocol::RAFT), 1, LOG, "1\t1\t2\r\n\r\n1 1\r\n1\r\n"), "1 1 2/|/|1 1/|1/");
    assert_eq!(rows(blank(Protocol::RAFT), 1, LOG, "1\t2\n1\t\n1\t1"), "1 2/|1/|1 1/");
    assert_eq!(rows(blank(Protocol::RAFT), 1, LOG, "1 1 2\t3\n1 1\t3\n1\t2"), "1 1 2/3|1 1/3|1/2");
    assert_eq!(rows(blank(Protocol::ZooKeeper), 1, LOG, "1:1\t1:2\n1:1"), "1:1 1:2//|1:1//|//");
    assert_eq!(rows(blank(Protocol::RAFT), 1, LOG, "S1: 1 2\nServer 2:\n服务器3：\t1"), "1 2/|/|1/");
    assert_eq!(rows(blank(Protocol::RAFT), 1, LOG, "S2: 1 2\nS1: 1"), "S2: 1 2/|S1: 1/|/");
    assert_eq!(rows(blank(Protocol::RAFT).with(4, LOG, 9), 1, LOG, "1\n1\n1\n2"), "1/|1/|1/|2/");
    assert_eq!(rows(blank(paxos(2)), 3, PROMISED, "3\t2 X\n4\t"), "/|/|3/2 X|4/|/");
    assert_eq!(rows(form(Protocol::RAFT, &["1", "1", "1"]), 1, LOG, "2\n3"), "2/|3/|1/");

    for text in ["1 1\n", "1\n1\n1", &"1\n".repeat(100)] {
        assert_eq!(form(Protocol::RAFT, &["", "", "1"]).spread(ServerId(1), LOG, text), [], "{text}");
    }
}
