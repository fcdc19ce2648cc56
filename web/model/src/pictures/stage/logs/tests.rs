//! The logs, beside the servers and enlarged.

use super::table::REMARKS;
use crate::action::{Action, Highlight, TimeAction, View};
use crate::drawing::{Drawing, Group, ShapeKind, check, text};
use crate::history::outcomes::OutcomeKind;
use crate::lessons::scenarios;
use crate::pictures::Scene;
use crate::pictures::colours::epoch_class;
use crate::pictures::log_entries::find;
use crate::pictures::stage::part_tests::{with_class, words_of};
use crate::pictures::stage::placement::LayoutCache;
use crate::pictures::stage::tests::{ask, elected, step_until};
use crate::pictures::stage::{Marks, Stage};
use crate::state::State;
use crate::texts::{Key, Lang, Texts};
use std::rc::Rc;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::command::{ClientId, Command};

const BOTH_SCALES: [View; 2] = [View::Stage, View::Logs];
const LAPTOP: (f64, f64) = (1280.0, 520.0);

fn after(lesson: &str, passage: usize) -> State {
    let mut state = State::at_start_of(lesson, Lang::En);
    (0..passage).for_each(|_| assert!(state.finish_passage()));
    state
}

fn drawn(state: &State, view: View) -> Rc<Group> {
    Scene { size: LAPTOP, ..state.scene() }.draw(view).root
}

fn words(root: &Rc<Group>) -> String {
    check::words(&Drawing { size: LAPTOP, root: root.clone() })
}

fn entry(root: &Rc<Group>, key: &str) -> Option<Rc<Group>> {
    with_class(root, "entry").into_iter().find(|entry| entry.key == key)
}

fn remark(root: &Rc<Group>, server: i64) -> String {
    with_class(root, "log-remark").iter().filter(|remark| remark.key == server.to_string()).map(words).collect()
}

/// The keys of the entries that lie on the yellow mark.
fn marked(root: &Rc<Group>) -> Vec<String> {
    let patches = with_class(root, "attention");
    let is_marked = |entry: &Rc<Group>| {
        let mut shapes = patches.iter().flat_map(|patch| &patch.shapes);
        shapes.any(|shape| matches!(shape.kind, ShapeKind::Rect { area, .. } if area.holds(entry.at)))
    };
    with_class(root, "entry")
        .into_iter()
        .filter(|entry| entry.opacity > 0.0)
        .filter(is_marked)
        .map(|entry| entry.key.clone())
        .collect()
}

fn pass(state: &mut State, seconds: u32) {
    (0..seconds).for_each(|_| state.act(Action::Time(TimeAction::Skip(1))));
}

/// Servers 4 and 5 are cut off with a write that waits. Returns its zxid too.
fn minority_with_write() -> (State, Zxid) {
    let mut state = elected("servers=5");
    ask(&mut state, 0, 4, "create /price 10");
    pass(&mut state, 1);
    state.act(Action::Partition("4,5 | 1,2,3".into()));
    ask(&mut state, 0, 4, "set /price 20");
    step_until(&mut state, |state| {
        state.scene().outcomes.iter().any(|outcome| matches!(outcome.kind, OutcomeKind::Waits { .. }))
    });
    let zxid = state.view().servers[4].logged;
    (state, zxid)
}

fn elect_majority(state: &mut State) {
    step_until(state, |state| state.view().servers[..3].iter().all(|server| server.serving && server.epoch.0 == 2));
}

/// Steps until all serve, and beyond. At each event, exactly those of `holders` that lack the write have it struck out.
fn assert_struck_from_leaving(state: &mut State, zxid: Zxid, holders: &[usize]) {
    let mut events_at_rest = 0;
    step_until(state, |state| holders.iter().all(|id| state.view().servers[id - 1].phase.is_some()));
    while events_at_rest < 40 {
        state.act(Action::Step);
        for view in BOTH_SCALES {
            let picture = drawn(state, view);
            for id in holders {
                let key = format!("removed-{id}-{zxid}");
                let has_left = find(&state.view().servers[id - 1], zxid).is_none();
                assert_eq!(entry(&picture, &key).is_some(), has_left, "{view:?}: {}", words(&picture));
                assert!(!has_left || (marked(&picture).contains(&key) && words(&picture).contains("discarded")));
            }
        }
        events_at_rest += usize::from(
            holders.iter().all(|id| state.view().servers[id - 1].serving && state.view().servers[id - 1].epoch.0 == 2),
        );
    }
}

#[test]
fn a_discarded_write_is_struck_out_as_it_leaves_each_log_and_never_comes_back() {
    for majority_writes in [false, true] {
        let (mut state, zxid) = minority_with_write();
        elect_majority(&mut state);
        if majority_writes {
            ask(&mut state, 1, 1, "set /price 30");
            pass(&mut state, 1);
        }
        state.act(Action::Command(Command::HealAll));
        assert_struck_from_leaving(&mut state, zxid, &[4, 5]);

        pass(&mut state, 20);
        assert_eq!(remark(&drawn(&state, View::Stage), 4), "discarded 20");
        for command in [Command::Kill { server: ServerId(4) }, Command::Restart { server: ServerId(4) }] {
            state.act(Action::Command(command));
            pass(&mut state, 3);
            for picture in BOTH_SCALES.map(|view| drawn(&state, view)) {
                assert!(with_class(&picture, "entry").iter().all(|entry| !entry.has_class("is-discarded")));
                assert!(!words_of(&picture, "log-remark").concat().contains("discarded"));
            }
        }
    }
}

#[test]
fn a_server_that_was_stopped_strikes_the_write_out_when_it_returns() {
    let (mut state, zxid) = minority_with_write();
    elect_majority(&mut state);
    state.act(Action::Command(Command::Kill { server: ServerId(4) }));
    state.act(Action::Command(Command::HealAll));
    assert_struck_from_leaving(&mut state, zxid, &[5]);

    state.act(Action::Command(Command::Restart { server: ServerId(4) }));
    assert_struck_from_leaving(&mut state, zxid, &[4]);
    assert!(entry(&drawn(&state, View::Stage), &format!("removed-5-{zxid}")).is_none());
}

/// The words of the entries in a row, at the size of a laptop, a projector and a phone.
fn rows_on_screens(state: &State, server: i64) -> [Vec<String>; 3] {
    [LAPTOP, (1920.0, 850.0), (390.0, 640.0)].map(|size| {
        let entries = with_class(&Scene { size, ..state.scene() }.draw(View::Stage).root, "entry");
        let is_own = |entry: &&Rc<Group>| entry.key.split('-').find_map(|part| part.parse().ok()) == Some(server);
        entries.iter().filter(|entry| entry.key.contains(':')).filter(is_own).map(words).collect()
    })
}

#[test]
fn the_last_entry_that_all_share_stays_in_sight_of_lost_writes() {
    let mut state = State::at("#/free");
    let [laptop, projector, _] = rows_on_screens(&state, 1);
    assert_eq!(laptop, ["/orders=42", "/workers", "/price=10"]);
    assert_eq!(projector, laptop);

    state.act(Action::Partition("5 | 1,2,3,4".into()));
    for value in [20, 30] {
        state.act(Action::Ask { client: ClientId(0), via: None, line: format!("set /price {value}") });
    }
    for action in [Action::Step, Action::Command(Command::HealAll)] {
        state.act(action);
        pass(&mut state, 20);
        for row in rows_on_screens(&state, 1) {
            assert!(row.contains(&"10".into()), "{row:?}");
        }
        for row in rows_on_screens(&state, 5) {
            assert!(["10", "20", "30"].iter().all(|value| row.contains(&value.to_string())), "{row:?}");
        }
    }
    assert_eq!(remark(&drawn(&state, View::Stage), 5), "discarded 30");
}

#[test]
fn a_write_without_a_majority_is_marked_as_waiting() {
    let (mut state, zxid) = minority_with_write();
    for view in BOTH_SCALES {
        let picture = drawn(&state, view);
        assert_eq!(marked(&picture), [4, 5].map(|id| format!("{id}-{zxid}")));
        assert!(remark(&picture, 4).contains("20 waits"), "{}", words(&picture));
    }

    state.act(Action::Command(Command::HealAll));
    pass(&mut state, 10);
    assert!(!words(&drawn(&state, View::Stage)).contains("waits"));
}

#[test]
fn a_write_that_has_survived_its_leader_is_marked() {
    let picture = drawn(&after("only-one-had-it", 2), View::Logs);
    assert!(remark(&picture, 1).contains("committed"), "{}", words(&picture));
    assert!(marked(&picture).contains(&"1-1:2".into()));
}

#[test]
fn all_writes_that_have_survived_together_are_marked_and_named() {
    let picture = drawn(&after("zab-and-paxos", 3), View::Logs);
    assert_eq!(remark(&picture, 1), "2 writes committed|/job, /job/part");
    assert!(["1-1:5", "1-1:6"].iter().all(|key| marked(&picture).contains(&(*key).into())));
}

#[test]
fn the_mark_is_on_different_writes_that_were_applied_at_one_index() {
    assert_eq!(marked(&drawn(&after("raft-counts-earlier-term", 7), View::Logs)), ["1-1:1", "5-2:1"]);
}

#[test]
fn a_snapshot_has_one_frame_and_nothing_before_it() {
    for (lesson, passage, server) in
        [("old-leader-snapshot", 2, 3), ("away-and-back", 2, 1), ("diff-or-snapshot", 3, 2)]
    {
        let picture = drawn(&after(lesson, passage), View::Logs);
        let child = |group: &Rc<Group>, key: &str| group.groups.iter().find(|inner| inner.key == key).unwrap().clone();
        assert_eq!(child(&child(&picture, "remarks"), &format!("frame-{server}")).shapes.len(), 1, "{lesson}");
        assert_eq!(words(&child(&child(&picture, "omissions"), &server.to_string())), "", "{lesson}");
    }
}

#[test]
fn a_passage_keeps_what_is_true_of_it() {
    for (lesson, passage, expected) in [
        ("raft-leader-in-minority", 4, "was the leader"),
        ("raft-leader-in-minority", 4, "together again"),
        ("raft-leader-in-minority", 4, "/x=B is committed"),
        ("crash-paper-zab", 2, "Server 2 leads: a majority has its history"),
        ("raft-earlier-term", 6, "the leader knows of 1 copy"),
    ] {
        let shown = words(&drawn(&after(lesson, passage), View::Stage));
        assert!(shown.contains(expected), "{lesson} {passage}: {shown}");
    }
}

#[test]
fn the_mark_moves_to_the_commit_on_the_other_side() {
    let (mut state, _) = minority_with_write();
    elect_majority(&mut state);
    ask(&mut state, 1, 1, "set /price 30");
    step_until(&mut state, |state| {
        let last = state.scene().recent_outcomes.last();
        last.is_some_and(|outcome| matches!(outcome.kind, OutcomeKind::Committed { .. }))
    });

    let zxid = state.view().servers[2].logged;
    assert_eq!(marked(&drawn(&state, View::Stage)), [1, 2, 3].map(|id| format!("{id}-{zxid}")));
}

#[test]
fn the_mark_ignores_an_election_that_decides_nothing() {
    let (mut state, zxid) = minority_with_write();
    elect_majority(&mut state);
    ask(&mut state, 1, 1, "set /price 30");
    step_until(&mut state, |state| state.view().servers[0].logged.epoch().0 == 2);
    pass(&mut state, 5);
    state.act(Action::Command(Command::HealAll));

    while state.view().servers.iter().any(|server| find(server, zxid).is_some()) {
        let picture = drawn(&state, View::Stage);
        assert!(with_class(&picture, "attention").iter().all(|patch| patch.key != "compared"));
        assert!(!words(&picture).contains("same log"));
        state.act(Action::Step);
    }
}

#[test]
fn the_enlarged_logs_show_what_was_sent_cut_replaced_or_erased() {
    for (lesson, passage, server, expected) in [
        ("diff-or-snapshot", 1, 5, "memory|holds the last 5"),
        ("diff-or-snapshot", 2, 1, "DIFF"),
        ("diff-or-snapshot", 3, 2, "SNAP"),
        ("old-leader-truncated", 3, 3, "TRUNC|cut after 1:2"),
        ("raft-log-repair", 2, 1, "replaced|from index 2"),
        ("paper-zab-discovery", 2, 1, "copied"),
        ("zookeeper-4646", 4, 1, "erased"),
        ("zookeeper-4882", 3, 1, "erased"),
    ] {
        let picture = drawn(&after(lesson, passage), View::Logs);
        assert!(remark(&picture, server).contains(expected), "{lesson} {passage}: {}", words(&picture));
    }

    for (lesson, passage, expected) in [
        ("diff-or-snapshot", 3, "snapshot up to 1:9"),
        ("old-leader-truncated", 1, "cut off"),
        ("committed-survives", 1, "ends earlier, at 1:1"),
        ("committed-survives", 1, "committed, not applied here yet"),
        ("raft-earlier-term", 5, "1:1 has a majority, but an earlier term"),
        ("raft-counts-earlier-term", 6, "1:1 was committed, but"),
    ] {
        let shown = words(&drawn(&after(lesson, passage), View::Logs));
        assert!(shown.contains(expected), "{lesson} {passage}: {shown}");
    }
}

#[test]
fn the_lines_of_a_partition_lie_on_the_mark() {
    let picture = drawn(&after("raft-earlier-term", 1), View::Logs);
    let layer = |key: &str| picture.groups.iter().position(|group| group.key.starts_with(key)).unwrap();
    assert!(layer("partition") > layer("marker"));
}

#[test]
fn an_entry_is_only_struck_out_once_it_is_removed() {
    for (lesson, passage, key, class) in [
        ("old-leader-truncated", 2, "3-1:3", "is-proposed"),
        ("old-leader-truncated", 3, "removed-3-1:3", "is-discarded"),
        ("old-leader-snapshot", 2, "removed-3-1:3", "is-discarded"),
        ("zookeeper-4643", 4, "removed-3-1:2", "is-discarded"),
        ("raft-earlier-term", 5, "5-2:1", "is-proposed"),
        ("raft-earlier-term", 6, "removed-2-1:1", "is-discarded"),
        ("raft-counts-earlier-term", 5, "5-2:1", "is-proposed"),
        ("raft-counts-earlier-term", 7, "1-1:1", "is-committed"),
    ] {
        let picture = drawn(&after(lesson, passage), View::Logs);
        assert!(
            entry(&picture, key).is_some_and(|entry| entry.has_class(class)),
            "{lesson} {passage}: {}",
            words(&picture)
        );
    }
}

/// The entries whose look says something else than their server's log.
fn wrong_looks(scene: &Scene<'_>, picture: &Rc<Group>) -> Vec<String> {
    let mut wrong = Vec::new();
    let is_highlighting = *scene.highlight != Highlight::default();
    if !is_highlighting && !with_class(picture, "is-faded").is_empty() {
        wrong.push("something is pale without a highlight".into());
    }

    for server in &scene.view.servers {
        for cell in &server.log {
            let Some(entry) = entry(picture, &format!("{}-{}", server.id, cell.zxid)) else { continue };
            let is_unimportant = scene.highlight.fades_server(server.id) || scene.highlight.fades_zxid(cell.zxid);
            let is_open = entry.has_class("is-proposed") || entry.has_class("is-discarded");
            if entry.has_class("is-faded") != is_unimportant
                || is_open == cell.committed
                || !entry.has_class(epoch_class(cell.zxid.epoch()))
            {
                wrong.push(format!("{} is {}", entry.key, entry.class));
            }
        }
    }

    let snapshots = with_class(picture, "is-in-snapshot");
    if !scene.world.spec().protocol.is_zookeeper() && !snapshots.is_empty() {
        wrong.push("something looks like a snapshot".into());
    }
    wrong
}

/// The remarks that are cut off, or that had no room at all.
fn cut_remarks(picture: &Rc<Group>) -> Vec<String> {
    words_of(picture, "log-remark").into_iter().filter(|words| words.is_empty() || words.ends_with('…')).collect()
}

fn zxids(text: &str) -> Vec<&str> {
    let words =
        text.split(|letter: char| !(letter.is_ascii_digit() || letter == ':')).map(|word| word.trim_matches(':'));
    words.filter(|word| word.contains(':')).collect()
}

#[test]
fn in_all_lessons_each_look_has_one_meaning_and_no_remark_is_cut_off() {
    let chinese = Texts::load(Lang::Zh);
    let mut faults = Vec::new();
    for lesson in scenarios::all() {
        let mut state = State::at_start_of(lesson.name(), Lang::En);
        while state.finish_passage() {
            let scene = Scene { size: LAPTOP, ..state.scene() };
            let mut found = Vec::new();
            for view in [View::Logs, state.view_options.view] {
                let picture = scene.draw(view).root;
                found.extend(wrong_looks(&scene, &picture));
                found.extend(cut_remarks(&picture));
            }
            found.extend(cut_remarks(&Scene { texts: &chinese, ..scene }.draw(View::Logs).root));
            faults.extend(found.iter().map(|fault| format!("{}: {fault}", lesson.name())));
        }
    }
    assert_eq!(faults, [""; 0]);
}

#[test]
fn the_shortest_wording_of_each_remark_has_room_beside_the_servers() {
    let keys = [
        Key::ServerUnknown,
        Key::ServerStopped,
        Key::ServerCaughtUp,
        Key::ServerTruncated,
        Key::ServerGotSnapshot,
        Key::FilesDamaged,
        Key::StageOnItsWay,
        Key::StageWriting,
        Key::StageOnDisk,
        Key::StageWinsEpoch,
        Key::StageWinsLog,
        Key::StageWinsNumber,
        Key::StageLosesEpoch,
        Key::StageLosesLog,
        Key::StageLosesNumber,
        Key::LogsPromised,
        Key::LogsDiscarded,
        Key::LogsErased,
        Key::LogsUncommitted,
        Key::LogsWaitsShort,
        Key::LogsSurvivedShort,
        Key::LogsEmpty,
    ];
    for texts in [Lang::En, Lang::Zh].map(Texts::load) {
        for key in keys {
            let words = texts.fill(key, &[("n", &88), ("id", &8), ("own", &4)]);
            assert!(text::width(&words, 1.0) <= REMARKS - 0.8, "{words}");
        }
    }
}

#[test]
fn a_headline_that_names_a_zxid_has_it_above_a_column() {
    let mut state = elected("servers=5");
    for value in 1..=5 {
        ask(&mut state, 0, 1, &format!("{} /x 1{value}", if value == 1 { "create" } else { "set" }));
        pass(&mut state, 1);
    }
    let with_marks = |state: &State, names_zxid| {
        let marks = Marks { names_zxid, ..Marks::default() };
        Stage::new(&state.scene(), marks, &mut LayoutCache::default()).drawing.root
    };
    assert_eq!(zxids(&words(&with_marks(&state, false))), [""; 0]);
    assert!(zxids(&words(&with_marks(&state, true))).contains(&"1:6"));

    state.act(Action::Command(Command::Kill { server: ServerId(5) }));
    while !state.view().servers[0].serving || state.view().servers[0].epoch.0 < 2 {
        state.act(Action::Step);
        let caption = state.narrator().caption();
        let said = format!("{} {}", caption.text, caption.why);
        let shown = words(&with_marks(&state, state.names_zxid()));
        assert!(zxids(&said).iter().all(|zxid| zxids(&shown).contains(zxid)), "{said}: {shown}");
    }
}
