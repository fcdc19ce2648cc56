//! What the tree says in the lessons, and with data that has no room.

use super::*;
use crate::action::Action;
use crate::action::TreeAction;
use crate::action::view_options::ViewAction;
use crate::drawing::{Drawing, check};
use crate::pictures::{CLASS_TYPE, SMALL_TYPE};
use crate::state::State;
use crate::texts::Lang;
use std::time::Duration;
use zebu_core::compare::AnyWorld;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::WorldView;
use zebu_core::sim::{World, WorldSpec};

fn after(lesson: &str, passages: usize) -> State {
    let mut state = State::at_start_of(lesson, Lang::En);
    state.reduce(Action::Resize(1280.0, 500.0));
    (0..passages).for_each(|_| assert!(state.finish_passage()));
    state
}

fn on_a_phone(lesson: &str, passages: usize) -> Drawing {
    Scene { size: (390.0, 440.0), smallest_type: SMALL_TYPE, ..after(lesson, passages).scene() }.draw(View::Tree)
}

fn groups(group: &Group) -> Vec<&Group> {
    [group].into_iter().chain(group.groups.iter().flat_map(|inner| groups(inner))).collect()
}

/// The keys of the marks at `/config`.
fn marks(state: &State) -> Vec<String> {
    let drawing = state.scene().draw(View::Tree);
    let beside = groups(&drawing.root).into_iter().filter(|one| one.has_class("znode-marks") && one.key == "/config");
    beside.flat_map(|beside| &beside.groups).map(|mark| mark.key.clone()).collect()
}

/// For each znode: its name, its value, and what stands beside it.
fn rows(drawing: &Drawing) -> Vec<String> {
    let words = |group: &Group| check::words(&Drawing { size: drawing.size, root: group.clone().into() });
    let mut rows = Vec::new();
    for tree in groups(&drawing.root).into_iter().filter(|group| group.key == "tree") {
        let all = groups(tree);
        for znode in all.iter().filter(|group| group.has_class("tree-znode")) {
            let is_own =
                |key: &str| key == znode.key || key.rsplit_once('-').is_some_and(|(path, _)| path == znode.key);
            let value = all.iter().find(|group| group.has_class("znode-token") && is_own(&group.key));
            let beside = all.iter().find(|group| group.has_class("znode-marks") && group.key == znode.key);

            let mut row = vec![words(znode)];
            row.extend(value.map(|value| format!("= {}", words(value))));
            row.extend(beside.map(|beside| words(beside)));
            rows.push(row.join(" ").replace('|', " "));
        }
    }
    rows
}

#[track_caller]
fn assert_says(drawing: &Drawing, expected: &[&str]) {
    let words = format!("{} / {}", check::words(drawing).replace('|', " "), rows(drawing).join(" / "));
    assert!(expected.iter().all(|part| words.contains(part)), "not all of {expected:?} are in {words}");
}

/// A world without a page, and the choices of a viewer.
struct Run {
    world: AnyWorld,
    view: WorldView,
    state: State,
}

impl Run {
    /// The clients take turns to send the requests.
    fn new(spec: WorldSpec, clients: u32, lines: &[String]) -> Run {
        let mut world = World::new(spec);
        while !world.is_agreed() {
            assert!(world.step().is_some());
        }
        let connects = (0..clients).map(|id| Command::Connect { client: ClientId(id), server: ServerId(1) });
        let asks = lines.iter().zip((0..clients).cycle()).map(|(line, id)| Command::Ask {
            client: ClientId(id),
            line: line.clone(),
            via: None,
        });
        for command in connects.chain(asks) {
            world.command(&command).unwrap();
            world.run_until(world.now() + Duration::from_millis(150));
        }
        let world = AnyWorld::ZooKeeper(Box::new(world));
        Run { view: crate::world::World::view(&world), world, state: State::new(Lang::En) }
    }

    fn small(lines: &[&str]) -> Run {
        Run::new(WorldSpec::default(), 1, &lines.iter().map(|line| String::from(*line)).collect::<Vec<_>>())
    }

    fn scene(&self) -> Scene<'_> {
        Scene { world: &self.world, view: &self.view, before: None, ..self.state.scene() }
    }

    /// The picture after an action. It must also be legible in the smallest rooms.
    #[track_caller]
    fn draw(&mut self, action: TreeAction) -> Drawing {
        self.state.reduce(action.into());
        for (size, smallest_type) in
            [((1024.0, 450.0), CLASS_TYPE), ((390.0, 400.0), SMALL_TYPE), ((320.0, 240.0), SMALL_TYPE)]
        {
            let drawing = Scene { size, smallest_type, ..self.scene() }.draw(View::Tree);
            assert_eq!(check::faults(&drawing, smallest_type), [""; 0], "{size:?}");
        }
        self.scene().draw(View::Tree)
    }
}

#[test]
fn the_lessons_show_their_subjects() {
    for (lesson, passage, expected) in [
        ("znode-kinds", 3, &["online = x ephemeral", "order-…2 = x persistent sequential"][..]),
        ("znode-kinds", 4, &["online deleted", "session closed"]),
        ("containers-and-ttl", 2, &["tasks container", "deleted time to live ran out"]),
        ("containers-and-ttl", 3, &["tasks deleted empty container"]),
        ("access-lists", 2, &["only alice", "the ACL forbids it", "3 requests refused"]),
        ("majority-in-order", 2, &["c = 3", "3 changes behind", "c not here yet", "stale read"]),
        ("lock-queue", 1, &["holds the lock", "waits for A", "waits for E"]),
        ("lock-herd", 3, &["15 notifications", "lock is free"]),
        ("config-push", 3, &["10 notifications"]),
        ("master-election", 4, &["a database that has seen token 1:14", "would accept", "would refuse"]),
        ("paused-lock-holder", 2, &["would accept", "would refuse"]),
        ("collectors", 3, &["= 9 written"]),
        ("master-election", 3, &["paused, session expired still thinks it is master token", "replaces C's"]),
        ("lock-queue", 1, &["lock-…0 A holds the lock B watch", "lock-…5 F waits for E"]),
        ("exclusive-lock", 1, &["lock ephemeral A holds the lock B C watching, waiting for A"]),
        ("session-expiry", 2, &["workers B child watch", "a = here ephemeral A"]),
        ("session-expiry", 3, &["workers B notified: list changed", "a deleted A session expired"]),
        ("unique-ids", 2, &["order-…5 B got number 5", "order-…4 deleted A delete /"]),
        ("session-moves", 1, &["reconnected to server 2 A ls"]),
        ("lock-queue", 4, &["notified waits for B D", "lock-…8 deleted C session expired /"]),
        ("queue", 1, &["= a taken by B", "= c free"]),
        ("barriers", 1, &["barrier closed"]),
        ("config-push", 2, &["no server uses 10.0.0.1", "uses 10.0.0.2"]),
    ] {
        assert_says(&after(lesson, passage).scene().draw(View::Tree), expected);
    }
}

#[test]
fn the_marks_of_the_herd_add_up_to_the_number_in_its_caption() {
    let words = check::words(&after("lock-herd", 3).scene().draw(View::Tree));
    let mut counts: Vec<_> = words.split('|').filter(|label| label.starts_with("notified")).collect();
    counts.sort_unstable();
    assert_eq!(counts, ["notified 1×", "notified 2×", "notified 3×", "notified 4×", "notified 5×"]);

    let words = check::words(&on_a_phone("lock-herd", 3));
    assert!(["1×", "2×", "3×", "4×", "5×"].iter().all(|count| words.contains(count)), "{words}");
}

#[test]
fn the_tree_leaves_out_what_distracts_or_answers_the_question() {
    for (lesson, passage, unwanted) in
        [("paused-lock-holder", 2, "notified"), ("membership", 4, "notified 1×"), ("znode-kinds", 3, "session")]
    {
        let words = check::words(&after(lesson, passage).scene().draw(View::Tree));
        assert!(!words.contains(unwanted), "{lesson}: {words}");
    }
}

#[test]
fn a_mark_that_would_follow_other_words_hangs_below_its_znode() {
    for (lesson, passage, znode, mark) in
        [("lock-queue", 4, "lock-…6", "watch"), ("one-shot-watch", 2, "config", "set")]
    {
        let texts = check::texts(&after(lesson, passage).scene().draw(View::Tree));
        let [znode, mark] = [znode, mark].map(|text| texts.iter().find(|placed| placed.text == text).unwrap().area);
        assert!(mark.top > znode.bottom && mark.left < znode.right, "{lesson}: {znode:?} {mark:?}");
    }
}

#[test]
fn a_phone_keeps_a_watch_at_its_znode_and_shows_what_was_deleted() {
    assert_says(&on_a_phone("lock-queue", 1), &["lock-…1 C B waits for A"]);
    assert_says(&on_a_phone("membership", 4), &["web-3 deleted C"]);
}

#[test]
fn a_phone_shows_both_fencing_tokens() {
    assert_says(&on_a_phone("master-election", 4), &["token 1:11", "token 1:14", "would refuse"]);
}

#[test]
fn the_claim_to_an_element_of_a_queue_is_not_sequential() {
    let words = check::words(&after("queue", 1).scene().draw(View::Tree));
    assert!(words.contains("ephemeral") && !words.contains("sequential"), "{words}");
}

#[test]
fn only_a_persistent_watch_stays_after_it_has_fired() {
    let (once, persistent) = (format!("{} A", Key::ZnodesWatchData), format!("{} B", Key::ZnodesWatchPersistent));
    assert_eq!(marks(&after("persistent-watch", 1)), [once.as_str(), &persistent]);
    let fired = ["mark-request C", "mark-watch-fired B", "mark-watch-fired A", &persistent];
    assert_eq!(marks(&after("persistent-watch", 2)), fired);
}

#[test]
fn a_read_before_a_change_is_not_stale() {
    assert_says(&after("one-shot-watch", 2).scene().draw(View::Tree), &["= v3", "get -w /config got \"v1\""]);
}

#[test]
fn a_server_that_is_down_is_replaced_and_not_compared() {
    let mut state = after("majority-in-order", 2);
    let counts = |state: &State| [1, 3, 5].map(|id| differences(&state.scene(), ServerId(id)).map(|(count, _)| count));
    assert_eq!(counts(&state), [Some(0), None, Some(3)]);

    state.reduce(Action::Command(Command::Kill { server: ServerId(5) }));
    state.reduce(Action::Select(ServerId(5)));
    assert_eq!(counts(&state), [Some(0), None, None]);
    assert_says(&state.scene().draw(View::Tree), &["Znodes of server 3", "server 5 is down"]);
}

#[test]
fn sequential_znodes_stand_in_order_and_a_watch_needs_no_znode() {
    let mut run = Run::small(&["create /q", "create -s /q/z-", "create -s /q/a-", "stat -w /later"]);
    let drawing = run.draw(TreeAction::Reset);
    let top = |name: &str| check::texts(&drawing).iter().find(|placed| placed.text == name).unwrap().area.top;
    assert!(top("z-…0") < top("a-…1"));
    assert_says(&drawing, &["later doesn't exist", "watch"]);

    let folded = check::words(&run.draw(TreeAction::Fold("/q".into())));
    assert!(folded.contains("q|+2") && !folded.contains("z-…0"), "{folded}");
    assert_eq!(run.draw(TreeAction::Unfold("/q".into(), 0)), drawing);
}

#[test]
fn the_details_have_the_acl_and_offer_no_binary_value_for_editing() {
    let mut run = Run::small(&["create -e /a x\0y world:anyone:r", "get -w /a"]);
    run.draw(TreeAction::Open(Some((ServerId(2), "/a".into()))));
    let Details { facts, editable, .. } = Details::opened(&run.scene()).unwrap();
    let facts: Vec<_> = facts.iter().map(|(_, fact)| fact).collect();
    assert_eq!(
        facts,
        ["3 bytes, binary", "ephemeral, owned by A", "0", "created 1:2, changed 1:2", "world:anyone:r", "A (watch)"]
    );
    assert_eq!(editable, "");
}

#[test]
fn a_crowd_and_a_deep_tree_with_odd_names_are_summarised() {
    let mut lines: Vec<_> = (1..=30).map(|depth| format!("create {} level{depth}", "/d".repeat(depth))).collect();
    lines.extend((1..30).map(|depth| format!("create {}/sibling", "/d".repeat(depth))));
    let names = ["W".repeat(300), "很长的名字".repeat(20), "<script>".into(), "值0000000007".into()];
    lines.extend((0..20).map(|id| format!("create -e /{id}{0} {0}", names[id % 4])));
    let mut run = Run::new(WorldSpec { servers: 9, observers: 2, ..WorldSpec::default() }, 20, &lines);

    assert_says(&run.draw(TreeAction::Reset), &["of 83 znodes", "of 20 clients"]);
    assert_says(
        &run.draw(TreeAction::Search(Some("LEVEL30".into()))),
        &["1 of 1 matches", "…/d = level29", "= level30"],
    );
    assert_says(&run.draw(TreeAction::Search(Some("nowhere".into()))), &["no znode matches"]);
    assert_says(&run.draw(TreeAction::Unfold("/d".repeat(20), 0)), &["= level21"]);
    assert_ne!(run.draw(TreeAction::Zoom(3.0, point(0.2, 0.1))), run.draw(TreeAction::Pan(point(9.0, -9.0))));
}

#[test]
fn ten_thousand_znodes_can_be_paged_and_searched() {
    let mut lines = vec![format!("multi {}", "create -s /q/n- ; ".repeat(1000)); 10];
    lines.insert(0, "create /q".into());
    let mut run = Run::new(WorldSpec { servers: 3, ..WorldSpec::default() }, 1, &lines);

    let first = run.draw(TreeAction::Reset);
    assert_says(&first, &["of 10005 znodes", "n-…0 n-…1"]);
    assert!(groups(&first.root).len() < 200);

    let shown = check::words(&first).matches("|n-…").count();
    let more = groups(&first.root).into_iter().find(|group| group.key == "more /q").unwrap();
    let Some(Action::View(ViewAction::Tree(next))) = more.action.clone() else { panic!("{more:?}") };
    assert_says(&run.draw(next), &[&format!("n-…{shown} n-…{}", shown + 1)]);
    assert_says(&run.draw(TreeAction::Search(Some("9876".into()))), &["1 of 1 matches", "n-…9876"]);
}
