use super::*;
use crate::wire::client::EventKind::{ChildrenChanged, Created, DataChanged, Deleted};
use crate::wire::record::Acl;
use Watch::{Child, Data, Persistent, Recursive};
use alloc::string::{String, ToString};
use alloc::vec;

const ALL: [Watch; 4] = [Data, Child, Persistent, Recursive];
const TYPES: [WatchType; 5] =
    [WatchType::Children, WatchType::Data, WatchType::Any, WatchType::Persistent, WatchType::PersistentRecursive];

fn change(kind: EventKind, path: &str) -> Change {
    Change { kind, path: path.into(), acl: Acl::open().into() }
}

fn fire(watches: &mut WatchRegistry, change: &Change) -> Vec<(u64, EventKind, String)> {
    let mut fired = Vec::new();
    watches.fire(&AccessRules::default(), change, &mut fired);
    fired.into_iter().map(|(conn, event)| (conn.0, event.kind, event.path.to_string())).collect()
}

/// Connections 1 to 4 each have one kind of watch on `/`, `/a` and `/a/b`. Lists who is notified of the first change, and
/// of the second one.
#[test]
fn a_change_triggers_only_the_watches_of_its_kind() {
    for (kind, path, sent, again) in [
        (Created, "/a/b", vec![1, 3, 4], vec![3, 4]),
        (DataChanged, "/a/b", vec![1, 3, 4], vec![3, 4]),
        (Deleted, "/a/b", vec![1, 2, 3, 4], vec![3, 4]),
        (ChildrenChanged, "/a/b", vec![2, 3], vec![3]),
        (ChildrenChanged, "/a", vec![2, 3], vec![3]),
        (Created, "/a/b/c/d", vec![4], vec![4]),
        (DataChanged, "/a/b/c/d", vec![4], vec![4]),
        (Deleted, "/a/b/c/d", vec![4], vec![4]),
        (ChildrenChanged, "/a/b/c", vec![], vec![]),
        (Created, "/x", vec![4], vec![4]),
        (DataChanged, "/", vec![1, 3, 4], vec![3, 4]),
        (ChildrenChanged, "/", vec![2, 3], vec![3]),
    ] {
        let mut watches = WatchRegistry::new();
        for path in ["/", "/a", "/a/b"] {
            for (conn, watch) in (1..).zip(ALL) {
                watches.add(ClientConnId(conn), path, watch);
            }
        }
        let change = change(kind, path);
        for sent in [sent, again.clone(), again] {
            let expected: Vec<_> = sent.into_iter().map(|conn| (conn, kind, path.to_string())).collect();
            assert_eq!(fire(&mut watches, &change), expected, "{kind:?} {path}");
        }
    }
}

/// Every set of kinds that one connection may have on one path, by each change: at most one event.
#[test]
fn a_connection_gets_one_event_per_change() {
    for set in 0..16 {
        let kinds: Vec<_> = ALL.into_iter().filter(|watch| set & (1 << *watch as u8) != 0).collect();
        for (kind, by, stays) in [
            (Created, &[Data, Persistent, Recursive][..], &[Child, Persistent, Recursive][..]),
            (DataChanged, &[Data, Persistent, Recursive], &[Child, Persistent, Recursive]),
            (Deleted, &ALL, &[Persistent, Recursive]),
            (ChildrenChanged, &[Child, Persistent], &[Data, Persistent, Recursive]),
        ] {
            let mut watches = WatchRegistry::new();
            kinds.iter().for_each(|watch| watches.add(ClientConnId(1), "/a", *watch));
            let sent = usize::from(kinds.iter().any(|watch| by.contains(watch)));
            assert_eq!(fire(&mut watches, &change(kind, "/a")).len(), sent, "{kind:?} {kinds:?}");
            let left = kinds.iter().filter(|watch| stays.contains(watch)).count();
            assert_eq!(watches.count("/a"), left, "{kind:?} {kinds:?}");
        }
    }
}

#[test]
fn overlapping_watches_send_one_event() {
    let mut watches = WatchRegistry::new();
    for (path, watch) in [("/", Recursive), ("/a", Recursive), ("/a", Persistent), ("/a/b", Data), ("/a/b", Child)] {
        watches.add(ClientConnId(1), path, watch);
    }
    assert_eq!(fire(&mut watches, &change(Deleted, "/a/b")), [(1, Deleted, "/a/b".into())]);
    assert_eq!(watches.count("/a/b"), 0, "both are used up by it");
    assert_eq!(fire(&mut watches, &change(ChildrenChanged, "/a")), [(1, ChildrenChanged, "/a".into())]);
}

/// What each type finds and removes, of a connection with all kinds and of one with each alone.
#[test]
fn watches_can_be_removed() {
    for (kind, means) in TYPES.into_iter().zip([&[Child][..], &[Data], &ALL, &[Persistent], &[Recursive]]) {
        let mut watches = WatchRegistry::new();
        for conn in [1, 2] {
            ALL.iter().for_each(|watch| watches.add(ClientConnId(conn), "/a", *watch));
        }
        for (there, left) in [(true, 4 - means.len()), (false, 4 - means.len())] {
            assert_eq!(watches.has(ClientConnId(1), "/a", kind), there, "{kind:?}");
            assert_eq!(watches.remove(ClientConnId(1), "/a", kind), there, "{kind:?}");
            assert_eq!(watches.count("/a"), 4 + left, "{kind:?}: the other connection keeps its own");
        }
        for watch in ALL {
            let mut watches = WatchRegistry::new();
            watches.add(ClientConnId(1), "/a", watch);
            assert!(!watches.has(ClientConnId(1), "/", kind) && !watches.has(ClientConnId(2), "/a", kind));
            assert!(!watches.remove(ClientConnId(1), "/", kind) && !watches.remove(ClientConnId(2), "/a", kind));
            let there = means.contains(&watch);
            assert_eq!(watches.has(ClientConnId(1), "/a", kind), there, "{kind:?} of {watch:?}");
            assert_eq!(watches.remove(ClientConnId(1), "/a", kind), there, "{kind:?} of {watch:?}");
            assert_eq!(watches.is_empty(), there);
            assert_eq!(watches.tables.iter().all(|table| table.is_empty()), there, "nothing is left behind");
        }
    }
}

/// `watch_count` and `wchs` in Apache's terms.
#[test]
fn watches_are_counted_in_apaches_terms() {
    let mut watches = WatchRegistry::new();
    for (conn, path, watch, len, data_paths) in [
        (1, "/a", Data, 1, 1),
        (1, "/a", Data, 1, 1),
        (1, "/a", Child, 2, 1),
        (1, "/a", Persistent, 2, 1),
        (1, "/a", Recursive, 2, 1),
        (2, "/a", Data, 3, 1),
        (2, "/b", Child, 4, 1),
        (2, "/b", Persistent, 5, 2),
        (2, "/c", Recursive, 6, 3),
        (2, "/b", Recursive, 6, 3),
    ] {
        watches.add(ClientConnId(conn), path, watch);
        assert_eq!((watches.len(), watches.data_paths()), (len, data_paths), "{conn} {path} {watch:?}");
    }
    let data = [(ClientConnId(1), "/a"), (ClientConnId(2), "/a"), (ClientConnId(2), "/b"), (ClientConnId(2), "/c")];
    assert!(watches.data_watches().eq(data), "by connection");
    assert_eq!((watches.count("/a"), watches.count("/b"), watches.conns()), (5, 3, 2));
    fire(&mut watches, &change(Deleted, "/a"));
    assert_eq!((watches.len(), watches.data_paths(), watches.conns()), (5, 3, 2));
    watches.remove_conn(ClientConnId(1));
    assert_eq!((watches.len(), watches.data_paths(), watches.conns()), (3, 2, 1));
    watches.remove_conn(ClientConnId(2));
    assert_eq!((watches.len(), watches.data_paths(), watches.conns()), (0, 0, 0));
    assert!(watches.tables.iter().all(|table| table.is_empty()));
}

#[test]
fn only_clients_with_read_permission_get_events() {
    let owner = Id { scheme: "digest".into(), id: "u:h".into() };
    let acl: Arc<[Acl]> = vec![Acl { perms: perms::ALL, id: owner.clone() }].into();
    let change = Change { acl, ..change(Created, "/a") };
    let mut watches = WatchRegistry::new();
    for (conn, watch) in [(1, Data), (2, Data), (3, Persistent), (4, Recursive)] {
        watches.add(ClientConnId(conn), "/a", watch);
    }
    watches.set_auth(ClientConnId(2), core::slice::from_ref(&owner));
    assert_eq!(fire(&mut watches, &change), [(2, Created, "/a".into())]);
    assert_eq!(watches.count("/a"), 2, "the one-shot watch of the other one is used up too");
    // They show later that they may.
    for conn in [1, 3, 4] {
        watches.set_auth(ClientConnId(conn), core::slice::from_ref(&owner));
    }
    assert_eq!(fire(&mut watches, &change), [(3, Created, "/a".into()), (4, Created, "/a".into())]);
    // Nothing is remembered of a connection without watches.
    watches.add(ClientConnId(1), "/a", Data);
    assert_eq!(fire(&mut watches, &change).len(), 2);
}

#[test]
fn events_share_their_path() {
    let mut watches = WatchRegistry::new();
    (0..1000).for_each(|conn| watches.add(ClientConnId(conn), "/a", Persistent));
    let (change, mut fired) = (change(DataChanged, "/a"), Vec::new());
    watches.fire(&AccessRules::default(), &change, &mut fired);
    assert_eq!(fired.len(), 1000);
    assert!(fired.iter().all(|(_, event)| Arc::ptr_eq(&event.path, &change.path)));
}

#[test]
fn a_change_that_fires_a_watch_is_never_ruled_out() {
    for watch in ALL {
        let mut watches = WatchRegistry::new();
        assert!(!watches.may_fire("/a"));
        watches.add(ClientConnId(1), "/a", watch);
        for path in ["/", "/a", "/a/b", "/ab"] {
            let fires = |kind| !fire(&mut watches.clone(), &change(kind, path)).is_empty();
            let may_fire = watches.may_fire(path);
            assert!(may_fire || ![Created, DataChanged, Deleted, ChildrenChanged].into_iter().any(fires), "{path}");
            assert_eq!(may_fire, path == "/a" || watch == Recursive, "{watch:?} {path}");
        }
    }
}

#[test]
fn the_counters_always_agree_with_the_list_of_watches() {
    let (mut watches, mut rng) = (WatchRegistry::new(), crate::rng::Rng::new(1));
    for _ in 0..5000 {
        let conn = ClientConnId(rng.below(3));
        let (path, kind) = (["/", "/a", "/a/b"][rng.below(3) as usize], rng.below(4) as usize);
        match rng.below(7) {
            0 => _ = watches.remove(conn, path, TYPES[rng.below(5) as usize]),
            1 => _ = fire(&mut watches, &change([Created, DataChanged, Deleted, ChildrenChanged][kind], path)),
            2 => {
                let before = watches.paths_of(conn, None).count();
                assert_eq!(watches.remove_some(conn, 2), before.min(2));
                assert_eq!(watches.paths_of(conn, None).count(), before.saturating_sub(2));
            }
            _ => watches.add(conn, path, ALL[kind]),
        }

        let (conns, paths): (BTreeSet<_>, BTreeSet<_>) = watches.data_watches().unzip();
        let listed = (conns.len(), paths.len(), watches.data_watches().count());
        assert_eq!((watches.data_conns(), watches.data_paths(), watches.data_len()), listed);
    }
}
