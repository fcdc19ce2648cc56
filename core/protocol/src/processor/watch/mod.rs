//! Watches: which client is notified of which change.
//!
//! A watch belongs to a connection, a path and a kind ([`Watch`]). As since ZooKeeper 3.9, a client can have several
//! kinds on one path. Apache's server keeps two tables, *data* and *child*, with modes in them. Here every kind has its
//! own table, so that a change only looks at watches that it fires. [`Watch::in_data`] and [`Watch::in_child`] tell
//! what Apache's tables would contain, and watches are counted in those terms.

mod table;

use crate::auth::{self, Grants};
use crate::collections::{BTreeMap, BTreeSet, order};
use crate::config::AccessRules;
use crate::id::ClientConnId;
use crate::tree::{Change, path};
use crate::wire::client::{AddWatchMode, EventKind, WatchType, WatcherEvent};
use crate::wire::record::{Acl, Id, perms};
use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Bound;
use table::Table;

/// The kinds of watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Watch {
    /// One-shot, set by getData and exists. Fires when the znode is created, changed or deleted.
    Data,
    /// One-shot, set by getChildren. Fires when the set of children changes or the znode is deleted.
    Child,
    /// Stays until removed. Fires for all events of both kinds above.
    Persistent,
    /// Stays until removed. Fires when the znode or any znode below it is created, changed or deleted.
    Recursive,
}

impl Watch {
    /// All kinds.
    const ALL: [Watch; 4] = [Watch::Data, Watch::Child, Watch::Persistent, Watch::Recursive];

    /// Whether Apache's table of data watches would contain it.
    pub const fn in_data(self) -> bool {
        !matches!(self, Watch::Child)
    }

    /// Whether Apache's table of child watches would contain it.
    pub const fn in_child(self) -> bool {
        matches!(self, Watch::Child | Watch::Persistent)
    }

    /// The kinds that a type in removeWatches or checkWatches stands for.
    pub const fn of_type(kind: WatchType) -> &'static [Watch] {
        match kind {
            WatchType::Children => &[Watch::Child],
            WatchType::Data => &[Watch::Data],
            WatchType::Any => &Watch::ALL,
            WatchType::Persistent => &[Watch::Persistent],
            WatchType::PersistentRecursive => &[Watch::Recursive],
        }
    }
}

impl From<AddWatchMode> for Watch {
    fn from(mode: AddWatchMode) -> Watch {
        match mode {
            AddWatchMode::Persistent => Watch::Persistent,
            AddWatchMode::PersistentRecursive => Watch::Recursive,
        }
    }
}

/// The kinds of watches that one connection has on one path, as a bit set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Kinds(u8);

impl Kinds {
    const fn has(self, watch: Watch) -> bool {
        self.0 & (1 << watch as u8) != 0
    }

    const fn with(self, watch: Watch) -> Kinds {
        Kinds(self.0 | 1 << watch as u8)
    }

    const fn without(self, watch: Watch) -> Kinds {
        Kinds(self.0 & !(1 << watch as u8))
    }

    const fn is_empty(self) -> bool {
        self.0 == 0
    }

    fn iter(self) -> impl Iterator<Item = Watch> {
        Watch::ALL.into_iter().filter(move |watch| self.has(*watch))
    }

    fn in_data(self) -> bool {
        self.iter().any(Watch::in_data)
    }

    fn in_child(self) -> bool {
        self.iter().any(Watch::in_child)
    }
}

/// A connection that has watches.
#[derive(Clone, Debug, Default)]
struct Watcher {
    /// The kinds of watches that the connection has on each path. Never contains an empty set.
    paths: BTreeMap<Arc<str>, Kinds>,
    /// How many of these paths Apache's table of data watches would contain.
    in_data: usize,
    /// The number of its watches. Each kind on a path counts.
    len: usize,
    /// The identities of the client.
    auth: Box<[Id]>,
}

/// The number of watches in Apache's terms. All kinds on one path count once in each table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Counts {
    data: usize,
    child: usize,
    /// The connections and the paths in the table of data watches.
    data_conns: usize,
    data_paths: usize,
}

impl Counts {
    /// The watches of `watcher` on one path have changed.
    fn update(&mut self, watcher: &mut Watcher, before: Kinds, after: Kinds) {
        match (before.in_data(), after.in_data()) {
            (false, true) => {
                self.data += 1;
                watcher.in_data += 1;
                if watcher.in_data == 1 {
                    self.data_conns += 1;
                }
            }
            (true, false) => {
                self.data -= 1;
                watcher.in_data -= 1;
                if watcher.in_data == 0 {
                    self.data_conns -= 1;
                }
            }
            _ => {}
        }

        match (before.in_child(), after.in_child()) {
            (false, true) => self.child += 1,
            (true, false) => self.child -= 1,
            _ => {}
        }
    }
}

/// The watches at one server.
#[derive(Clone)]
pub struct WatchRegistry {
    /// The watching connections by path, in one table for each kind of [`Watch`]. Never contains an empty set.
    tables: [Table; 4],
    /// The same watches, by connection. Never contains a connection without watches.
    watchers: BTreeMap<ClientConnId, Watcher>,
    counts: Counts,
}

impl Default for WatchRegistry {
    fn default() -> WatchRegistry {
        WatchRegistry::new()
    }
}

impl core::fmt::Debug for WatchRegistry {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("WatchRegistry").field("watchers", &self.watchers).finish_non_exhaustive()
    }
}

impl WatchRegistry {
    /// No watches.
    pub fn new() -> WatchRegistry {
        WatchRegistry { tables: Default::default(), watchers: BTreeMap::new(), counts: Counts::default() }
    }

    fn table(&self, watch: Watch) -> &Table {
        &self.tables[watch as usize]
    }

    /// False if no change of `path` can fire a watch.
    pub(super) fn may_fire(&self, path: &str) -> bool {
        !self.table(Watch::Recursive).is_empty() || self.tables.iter().any(|table| table.get(path).is_some())
    }

    /// Sets a watch of `conn` on `path`. The znode doesn't have to exist, and the path doesn't have to be valid.
    /// Setting the same watch again has no effect.
    pub fn add(&mut self, conn: ClientConnId, path: &str, watch: Watch) {
        let key = match self.tables[watch as usize].get_mut(path) {
            Some((key, conns)) => {
                let is_new = conns.insert(conn);
                if !is_new {
                    return;
                }
                key.clone()
            }
            None => {
                let key: Arc<str> = path.into();
                self.tables[watch as usize].insert((key.clone(), BTreeSet::from([conn])));
                if self.is_only_data_kind(watch, path) {
                    self.counts.data_paths += 1;
                }
                key
            }
        };

        let watcher = self.watchers.entry(conn).or_default();
        let kinds = watcher.paths.entry(key).or_default();
        let before = *kinds;
        let after = before.with(watch);
        *kinds = after;
        watcher.len += 1;
        self.counts.update(watcher, before, after);
    }

    /// Whether `watch` belongs in Apache's table of data watches, and no other kind that belongs there is set on
    /// `path`. Then the first and the last watch of this kind on `path` change `Counts::data_paths`.
    fn is_only_data_kind(&self, watch: Watch, path: &str) -> bool {
        let mut others = Watch::ALL.into_iter().filter(|other| other.in_data() && *other != watch);
        watch.in_data() && others.all(|other| self.table(other).get(path).is_none())
    }

    /// Sets the identities of a connection that has watches. The client only gets events for znodes that it may read.
    /// To be called with the first watch, and when the client has authenticated with another identity.
    pub fn set_auth(&mut self, conn: ClientConnId, auth: &[Id]) {
        if let Some(watcher) = self.watchers.get_mut(&conn)
            && *watcher.auth != *auth
        {
            watcher.auth = auth.into();
        }
    }

    /// Whether `conn` has a watch of this type on exactly this path (checkWatches).
    pub fn has(&self, conn: ClientConnId, path: &str, kind: WatchType) -> bool {
        let kinds = self.watchers.get(&conn).and_then(|watcher| watcher.paths.get(path));
        kinds.is_some_and(|kinds| Watch::of_type(kind).iter().any(|watch| kinds.has(*watch)))
    }

    /// Removes the watches of this type that `conn` has on exactly this path. Returns whether there were any
    /// (removeWatches).
    pub fn remove(&mut self, conn: ClientConnId, path: &str, kind: WatchType) -> bool {
        let mut removed = false;
        for watch in Watch::of_type(kind) {
            let was_there = self.leave_table(conn, path, *watch);
            if was_there {
                removed = true;
                self.forget(conn, path, *watch);
            }
        }
        removed
    }

    /// Removes a watch from its table. Returns whether it was there.
    fn leave_table(&mut self, conn: ClientConnId, path: &str, watch: Watch) -> bool {
        let Some((_, conns)) = self.tables[watch as usize].get_mut(path) else { return false };
        let was_there = conns.remove(&conn);
        if conns.is_empty() {
            self.take_path(watch, path);
        }
        was_there
    }

    /// Removes a path from a table, and returns its connections.
    fn take_path(&mut self, watch: Watch, path: &str) -> Option<BTreeSet<ClientConnId>> {
        let conns = self.tables[watch as usize].remove(path)?;
        if self.is_only_data_kind(watch, path) {
            self.counts.data_paths -= 1;
        }
        Some(conns)
    }

    /// Removes a watch from the index by connection, after it was removed from its table.
    fn forget(&mut self, conn: ClientConnId, path: &str, watch: Watch) {
        let Some(watcher) = self.watchers.get_mut(&conn) else { return };
        // The connection usually has no other kind of watch on this path. So remove the entry with one search, and put
        // it back if kinds remain.
        let Some((path, before)) = watcher.paths.remove_entry(path) else { return };
        let after = before.without(watch);
        watcher.len -= 1;
        self.counts.update(watcher, before, after);

        if !after.is_empty() {
            watcher.paths.insert(path, after);
        } else if watcher.paths.is_empty() {
            self.watchers.remove(&conn);
        }
    }

    /// Removes all watches of a connection that ended.
    pub fn remove_conn(&mut self, conn: ClientConnId) {
        self.remove_some(conn, usize::MAX);
    }

    /// Removes the watches of a connection on at most `most` paths. Returns the number of these paths.
    pub fn remove_some(&mut self, conn: ClientConnId, most: usize) -> usize {
        let Some(mut watcher) = self.watchers.remove(&conn) else { return 0 };

        let mut removed = 0;
        while removed < most
            && let Some((path, kinds)) = watcher.paths.pop_last()
        {
            self.counts.update(&mut watcher, kinds, Kinds::default());
            for watch in kinds.iter() {
                self.leave_table(conn, &path, watch);
                watcher.len -= 1;
            }
            removed += 1;
        }

        if !watcher.paths.is_empty() {
            self.watchers.insert(conn, watcher);
        }
        removed
    }

    /// Fires the watches for a change, and appends the events to `fired`, in order of the connections. One-shot watches
    /// are removed. A connection gets one event per change, whatever watches it has. A client that may not read the
    /// znode gets no event, as since ZooKeeper 3.8.4, but still loses its one-shot watch.
    ///
    /// `rules` contains the rules of access. The changes of a transaction must be passed in order, as
    /// [`crate::tree::Applied`] lists them.
    pub fn fire(&mut self, rules: &AccessRules, change: &Change, fired: &mut Vec<(ClientConnId, WatcherEvent)>) {
        self.fire_next(rules, change, &mut Audience::default(), fired);
    }

    /// Like [`WatchRegistry::fire`], for one of several changes of a transaction. The caller passes the same `audience`
    /// for all of them, so that an ACL isn't checked again for the same watchers.
    pub(super) fn fire_next(
        &mut self,
        rules: &AccessRules,
        change: &Change,
        audience: &mut Audience,
        fired: &mut Vec<(ClientConnId, WatcherEvent)>,
    ) {
        let path = &*change.path;
        let conns = self.watchers_of(path, change.kind);
        // If a client without any identity may read the znode, all watchers may.
        let is_open = conns.is_empty() || auth::permits(rules, &change.acl, perms::READ, &[]);
        let readers = if is_open { &conns[..] } else { self.readers(rules, &change.acl, conns, audience) };
        fired.extend(readers.iter().map(|conn| (*conn, WatcherEvent { kind: change.kind, path: change.path.clone() })));

        if fires_data_watches(change.kind) {
            self.remove_fired(Watch::Data, path);
        }
        if fires_child_watches(change.kind) {
            self.remove_fired(Watch::Child, path);
        }
    }

    /// The connections with a watch that this event fires, each once and in order.
    fn watchers_of(&self, path: &str, event: EventKind) -> Vec<ClientConnId> {
        let mut recipients = Recipients::default();
        if fires_data_watches(event) {
            recipients.add(self.table(Watch::Data), path);
            let recursive = self.table(Watch::Recursive);
            if !recursive.is_empty() {
                for watched in path::with_ancestors(path) {
                    recipients.add(recursive, watched);
                }
            }
        }
        if fires_child_watches(event) {
            recipients.add(self.table(Watch::Child), path);
        }
        recipients.add(self.table(Watch::Persistent), path);
        recipients.conns()
    }

    /// Those of the `watchers` that may read a znode with this ACL. `last` caches the result of the previous call.
    fn readers<'a>(
        &self,
        rules: &AccessRules,
        acl: &Arc<[Acl]>,
        watchers: Vec<ClientConnId>,
        last: &'a mut Audience,
    ) -> &'a [ClientConnId] {
        let has_same_acl = last.acl.as_ref().is_some_and(|last_acl| Arc::ptr_eq(last_acl, acl));
        if !has_same_acl || last.watchers != watchers {
            let grants = Grants::new(rules, acl, perms::READ);
            let mut readers = watchers.clone();
            readers.retain(|conn| self.watchers.get(conn).is_some_and(|watcher| grants.permit(&watcher.auth)));
            *last = Audience { acl: Some(acl.clone()), watchers, readers };
        }
        &last.readers
    }

    /// Removes all one-shot watches of this kind on the path.
    fn remove_fired(&mut self, watch: Watch, path: &str) {
        let Some(conns) = self.take_path(watch, path) else { return };
        for conn in conns {
            self.forget(conn, path, watch);
        }
    }

    /// The number of connections with watches.
    pub fn conns(&self) -> usize {
        self.watchers.len()
    }

    /// The watches that Apache's table of data watches would contain, in order of connection and path. Apache's `wchs`,
    /// `wchc` and `wchp` only show these.
    pub fn data_watches(&self) -> impl Iterator<Item = (ClientConnId, &str)> {
        self.watchers.iter().flat_map(|(conn, watcher)| {
            let paths = watcher.paths.iter().filter(|(_, kinds)| kinds.in_data());
            paths.map(move |(path, _)| (*conn, &**path))
        })
    }

    /// The paths that `conn` watches after the path `after` (`None`: all), in order. The flag tells whether Apache's
    /// table of data watches would contain the watch.
    pub fn paths_of(&self, conn: ClientConnId, after: Option<&str>) -> impl Iterator<Item = (&Arc<str>, bool)> {
        let range = (after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded);
        let paths = self.watchers.get(&conn).map(|watcher| watcher.paths.range::<str, _>(range));
        paths.into_iter().flatten().map(|(path, kinds)| (path, kinds.in_data()))
    }

    /// The number of watches of `conn`, in constant time. Each kind on a path counts once.
    pub fn len_of(&self, conn: ClientConnId) -> usize {
        self.watchers.get(&conn).map_or(0, |watcher| watcher.len)
    }

    /// The number of connections in Apache's table of data watches, as shown by `wchs`.
    pub fn data_conns(&self) -> usize {
        self.counts.data_conns
    }

    /// The number of paths in Apache's table of data watches, as shown by `wchs`.
    pub fn data_paths(&self) -> usize {
        self.counts.data_paths
    }

    /// The number of watches in Apache's table of data watches, as shown by `wchs`.
    pub fn data_len(&self) -> usize {
        self.counts.data
    }

    /// The number of watches of all kinds on a path.
    pub fn count(&self, path: &str) -> usize {
        self.tables.iter().filter_map(|table| table.get(path)).map(BTreeSet::len).sum()
    }

    /// The number of watches as Apache counts them (`watch_count`). All kinds that a connection has on a path are one
    /// watch in each of the two tables. So a persistent watch counts twice.
    pub fn len(&self) -> usize {
        self.counts.data + self.counts.child
    }

    /// Whether there are no watches.
    pub fn is_empty(&self) -> bool {
        self.watchers.is_empty()
    }
}

fn fires_data_watches(event: EventKind) -> bool {
    matches!(event, EventKind::Created | EventKind::DataChanged | EventKind::Deleted)
}

fn fires_child_watches(event: EventKind) -> bool {
    matches!(event, EventKind::ChildrenChanged | EventKind::Deleted)
}

/// A cache of ACL checks during one transaction. It has the ACL and the watchers of the last changed znode that not
/// everybody may read, and in `readers` the watchers that may read it. The next znode usually has the same ACL and the
/// same watchers.
#[derive(Default)]
pub(super) struct Audience {
    acl: Option<Arc<[Acl]>>,
    watchers: Vec<ClientConnId>,
    readers: Vec<ClientConnId>,
}

/// The connections that a change concerns, collected from several tables.
#[derive(Default)]
struct Recipients {
    conns: Vec<ClientConnId>,
    /// How many sets of connections were added. A single set is already sorted and has no duplicates.
    sources: usize,
}

impl Recipients {
    fn add(&mut self, table: &Table, path: &str) {
        if let Some(conns) = table.get(path) {
            self.conns.extend(conns);
            self.sources += 1;
        }
    }

    /// Each connection once, in order.
    fn conns(mut self) -> Vec<ClientConnId> {
        if self.sources > 1 {
            order::sort(&mut self.conns);
            self.conns.dedup();
        }
        self.conns
    }
}

#[cfg(test)]
mod tests;
