//! The watches of a client that have neither fired nor been removed. The client sets them again on a new server.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use zebu_protocol::collections::{BTreeMap, BTreeSet};
use zebu_protocol::id::Zxid;
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::{AddWatchMode, EventKind, Request, Response, WatchLists, WatchType, WatcherEvent};

/// The size of one setWatches request: it ends with the path that reaches this number of bytes, as in Java's client. A
/// single request with all watches could exceed the server's `jute.maxbuffer`.
const BATCH: usize = 128 * 1024;

/// The kind of a watch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WatchKind {
    /// Set by reading a znode. Fires when it changes or is deleted.
    Data,
    /// Set by `exists` for a missing znode. Fires when it is created.
    Exist,
    /// Set by listing children. Fires when the list changes or the parent is deleted.
    Child,
    /// Set by addWatch. Fires for all of these until it is removed.
    Persistent,
    /// Set by addWatch. Fires for the znode and all znodes below it until it is removed.
    Recursive,
}

impl WatchKind {
    /// All kinds, in the order of setWatches.
    const ALL: [WatchKind; 5] =
        [WatchKind::Data, WatchKind::Exist, WatchKind::Child, WatchKind::Persistent, WatchKind::Recursive];
}

/// The watches of a session.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Watches {
    armed: BTreeMap<WatchKind, BTreeSet<String>>,
}

impl Watches {
    /// A response has come, `Ok` or "no such znode": adds or removes the watches of the request.
    pub fn answered(&mut self, request: &Request, answer: Option<&Response>) {
        match (request, answer) {
            (Request::GetData { path, watch: true } | Request::Exists { path, watch: true }, Some(_)) => {
                self.arm(WatchKind::Data, path);
            }
            (Request::Exists { path, watch: true }, None) => self.arm(WatchKind::Exist, path),
            (Request::GetChildren { path, watch: true } | Request::GetChildren2 { path, watch: true }, Some(_)) => {
                self.arm(WatchKind::Child, path);
            }
            (Request::AddWatch { path, mode }, Some(_)) => {
                let kind = match mode {
                    AddWatchMode::Persistent => WatchKind::Persistent,
                    AddWatchMode::PersistentRecursive => WatchKind::Recursive,
                };
                self.arm(kind, path);
            }
            (Request::RemoveWatches { path, kind }, Some(_)) => {
                let kinds: &[WatchKind] = match kind {
                    WatchType::Children => &[WatchKind::Child],
                    WatchType::Data => &[WatchKind::Data, WatchKind::Exist],
                    WatchType::Any => &WatchKind::ALL,
                    WatchType::Persistent => &[WatchKind::Persistent],
                    WatchType::PersistentRecursive => &[WatchKind::Recursive],
                };
                kinds.iter().for_each(|kind| {
                    self.disarm(*kind, path);
                });
            }
            _ => {}
        }
    }

    fn arm(&mut self, kind: WatchKind, path: &str) {
        self.armed.entry(kind).or_default().insert(path.into());
    }

    fn disarm(&mut self, kind: WatchKind, path: &str) -> bool {
        self.armed.get_mut(&kind).is_some_and(|paths| paths.remove(path))
    }

    fn has(&self, kind: WatchKind, path: &str) -> bool {
        self.armed.get(&kind).is_some_and(|paths| paths.contains(path))
    }

    /// An event has come. Returns the kinds of watches that it belongs to, and removes one-shot watches.
    pub fn fired(&mut self, event: &WatcherEvent) -> Vec<WatchKind> {
        let once: &[WatchKind] = match event.kind {
            EventKind::Created | EventKind::DataChanged => &[WatchKind::Data, WatchKind::Exist],
            EventKind::Deleted => &[WatchKind::Data, WatchKind::Exist, WatchKind::Child],
            EventKind::ChildrenChanged => &[WatchKind::Child],
        };
        let mut kinds: Vec<_> = once.iter().copied().filter(|kind| self.disarm(*kind, &event.path)).collect();
        if self.has(WatchKind::Persistent, &event.path) {
            kinds.push(WatchKind::Persistent);
        }
        // Servers before 3.9 may send this event to a connection with both kinds. It doesn't belong to the recursive
        // watch.
        if event.kind != EventKind::ChildrenChanged
            && path::with_ancestors(&event.path).any(|path| self.has(WatchKind::Recursive, path))
        {
            kinds.push(WatchKind::Recursive);
        }
        kinds
    }

    /// The requests that set all watches on another server, in batches. They use setWatches2 only if necessary, because
    /// servers before 3.6 don't have it.
    pub fn set_again(&self, seen: Zxid) -> Vec<Request> {
        let kinds = WatchKind::ALL.into_iter();
        let mut all = kinds.flat_map(|kind| self.armed.get(&kind).into_iter().flatten().map(move |path| (kind, path)));
        let mut requests = Vec::new();
        let mut next = all.next();
        while next.is_some() {
            let mut lists = WatchLists { relative: seen, ..WatchLists::default() };
            let mut length = 0;
            while length < BATCH
                && let Some((kind, path)) = next
            {
                let list = match kind {
                    WatchKind::Data => &mut lists.data,
                    WatchKind::Exist => &mut lists.exist,
                    WatchKind::Child => &mut lists.child,
                    WatchKind::Persistent => &mut lists.persistent,
                    WatchKind::Recursive => &mut lists.recursive,
                };
                list.push(path.clone());
                length += path.len();
                next = all.next();
            }
            requests.push(if lists.persistent.is_empty() && lists.recursive.is_empty() {
                let WatchLists { relative, data, exist, child, .. } = lists;
                Request::SetWatches { relative, data, exist, child }
            } else {
                Request::SetWatches2(Box::new(lists))
            });
        }
        requests
    }

    /// Removes all watches, because the session has ended.
    pub fn clear(&mut self) {
        self.armed.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::{format, vec};

    fn event(kind: EventKind, path: &str) -> WatcherEvent {
        WatcherEvent { kind, path: path.into() }
    }

    #[test]
    fn which_watches_an_event_is_for() {
        use EventKind::{ChildrenChanged, Created, DataChanged, Deleted};
        use WatchKind::{Child, Data, Exist, Persistent, Recursive};
        for (kind, path, first, again) in [
            (Created, "/a", vec![Exist], vec![]),
            (DataChanged, "/b", vec![Data, Persistent], vec![Persistent]),
            (Deleted, "/b", vec![Data, Child, Persistent], vec![Persistent]),
            (ChildrenChanged, "/b", vec![Child, Persistent], vec![Persistent]),
            (Created, "/r/x/y", vec![Recursive], vec![Recursive]),
            (Deleted, "/r/b", vec![Data, Recursive], vec![Recursive]),
            (ChildrenChanged, "/r", vec![], vec![]),
            (DataChanged, "/r", vec![Recursive], vec![Recursive]),
            (Created, "/rr", vec![], vec![]),
            (Created, "/b/c", vec![], vec![]),
        ] {
            let mut watches = Watches::default();
            for (kind, path) in
                [(Exist, "/a"), (Data, "/b"), (Child, "/b"), (Persistent, "/b"), (Data, "/r/b"), (Recursive, "/r")]
            {
                watches.arm(kind, path);
            }
            assert_eq!(watches.fired(&event(kind, path)), first, "{kind:?} {path}");
            assert_eq!(watches.fired(&event(kind, path)), again, "{kind:?} {path} again");
        }
    }

    #[test]
    fn only_watches_of_the_requested_type_are_removed() {
        use WatchKind::{Child, Data, Exist, Persistent, Recursive};
        for (kind, left) in [
            (WatchType::Children, vec![Data, Exist, Persistent, Recursive]),
            (WatchType::Data, vec![Child, Persistent, Recursive]),
            (WatchType::Any, vec![]),
            (WatchType::Persistent, vec![Data, Exist, Child, Recursive]),
            (WatchType::PersistentRecursive, vec![Data, Exist, Child, Persistent]),
        ] {
            let mut watches = Watches::default();
            WatchKind::ALL.into_iter().for_each(|kind| watches.arm(kind, "/a"));
            let request = Request::RemoveWatches { path: "/a".into(), kind };
            watches.answered(&request, None);
            assert!(WatchKind::ALL.into_iter().all(|kind| watches.has(kind, "/a")), "{kind:?} refused");
            watches.answered(&request, Some(&Response::Empty));
            let found: Vec<_> = WatchKind::ALL.into_iter().filter(|kind| watches.has(*kind, "/a")).collect();
            assert_eq!(found, left, "{kind:?}");
        }
    }

    #[test]
    fn watches_are_set_again_in_batches() {
        let mut watches = Watches::default();
        assert_eq!(watches.set_again(Zxid(3)), []);
        let long = |n: usize| format!("/{n:0>999}");
        (0..200).for_each(|n| watches.arm(WatchKind::Data, &long(n)));
        watches.arm(WatchKind::Exist, "/none");
        watches.arm(WatchKind::Child, "/c");
        watches.arm(WatchKind::Recursive, "/");
        let requests = watches.set_again(Zxid(3));
        let [Request::SetWatches { relative: Zxid(3), data, exist, child }, Request::SetWatches2(rest)] = &requests[..]
        else {
            panic!("{requests:?}")
        };
        // 132 paths of 1000 bytes are the first to reach 131072.
        assert_eq!((data.len(), exist.len(), child.len()), (132, 0, 0));
        assert_eq!((rest.data.len(), rest.relative), (68, Zxid(3)));
        assert_eq!((&rest.exist[..], &rest.child[..]), (&["/none".into()][..], &["/c".into()][..]));
        assert_eq!((rest.persistent.len(), &rest.recursive[..]), (0, &["/".into()][..]));
        assert_eq!(data.iter().chain(&rest.data).cloned().collect::<Vec<_>>(), (0..200).map(long).collect::<Vec<_>>());
    }
}
