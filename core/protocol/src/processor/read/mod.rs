//! Answers reads from the data tree of this server, and sets the watches that they ask for. A driver calls `ReadState`
//! for each `ClientConnEffect::Read`. The server applies committed transactions through it, which fires the watches.

pub use crate::wire::client::MultiReadPart;

use super::count::Count;
use super::watch::{Audience, Watch, WatchRegistry};
use crate::auth::{self, AclCache};
use crate::collections::Names;
use crate::error::ZkError;
use crate::id::{ClientConnId, SessionId, Zxid};
use crate::input::SubmittedRead;
use crate::tree::{Applied, Node, Tree, path};
use crate::wire::client::{EventKind, OpResult, Outcome, Request, Response, WatchLists, WatcherEvent};
use crate::wire::record::{Id, Stat, perms};
use crate::wire::txn::Txn;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Bound;

/// The largest reply to a multiRead, in bytes of data and children's names. Its operations may all ask for the same
/// large znode, so the size of the request doesn't limit the reply. This is far more than any client accepts with its
/// `jute.maxbuffer`.
pub const MAX_MULTI_READ: usize = 64 << 20;

/// The least memory that a child's name uses in addition to its text.
const NAME_OVERHEAD_BYTES: usize = 40;

/// The client that sent a read.
#[derive(Clone, Copy, Debug)]
pub struct Requester<'a> {
    /// The connection, which owns the watches.
    pub conn: ClientConnId,
    /// Its session.
    pub session: SessionId,
    /// The client's identities.
    pub auth: &'a [Id],
}

/// The answer to a read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// Events to send before the reply (only setWatches has any).
    pub events: Vec<WatcherEvent>,
    /// The reply.
    pub outcome: Outcome,
}

impl From<Outcome> for Answer {
    fn from(outcome: Outcome) -> Answer {
        Answer { events: Vec::new(), outcome }
    }
}

/// The result of a read, before it is copied into a reply. Taking it from the tree is fast, however large it is. So a
/// driver with many connections can take it under a lock, and make the reply after releasing the lock.
#[derive(Clone, Debug)]
pub enum Found {
    /// A complete reply.
    Outcome(Outcome),
    /// The children of a znode. For getChildren2, also the Stat.
    Children(Arc<Names>, Option<Stat>),
    /// The results of a multiRead.
    Members(Vec<MultiReadPart>),
    /// The paths of ephemeral znodes.
    Paths(Vec<Arc<str>>),
}

impl Found {
    /// The error, if the read failed.
    pub fn error(&self) -> Option<ZkError> {
        if let Found::Outcome(Err(error)) = self { Some(*error) } else { None }
    }

    /// Makes the reply.
    pub fn outcome(self) -> Outcome {
        Ok(match self {
            Found::Outcome(outcome) => return outcome,
            Found::Children(names, None) => Response::Children(listed(&names)),
            Found::Children(names, Some(stat)) => Response::Children2(listed(&names), stat),
            Found::Paths(paths) => Response::Children(paths.iter().map(|path| path.to_string()).collect()),
            Found::Members(members) => Response::Multi(members.into_iter().map(result_of).collect()),
        })
    }
}

fn result_of(member: MultiReadPart) -> OpResult {
    match member {
        MultiReadPart::Result(result) => result,
        MultiReadPart::Children(names) => OpResult::Children(listed(&names)),
    }
}

fn listed(names: &Names) -> Vec<String> {
    names.iter().map(ToString::to_string).collect()
}

/// What a server answers reads from: the data tree and its watches, which change together.
///
/// A driver with many connections may keep it behind a lock. [`ReadState::apply`] and [`ReadState::find`] need
/// exclusive access, [`ReadState::find_shared`] doesn't. The events that `apply` fires must be in the connections'
/// queues before the next read, so that a client never sees new data before the event for it.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct ReadState {
    /// The data tree.
    pub tree: Tree,
    /// The watches.
    #[cfg_attr(feature = "checkpoint", serde(skip))]
    pub watches: WatchRegistry,
}

impl ReadState {
    /// A state with this tree and no watches.
    pub fn new(tree: Tree) -> ReadState {
        ReadState { tree, watches: WatchRegistry::new() }
    }

    /// Applies a committed transaction, and appends the watch events that it fires to `fired`, in order.
    pub fn apply(&mut self, txn: &Txn, fired: &mut Vec<(ClientConnId, WatcherEvent)>) -> Applied {
        let applied = self.tree.apply(txn);
        self.fire(applied, fired)
    }

    /// Like [`ReadState::apply`], but the returned list of changes may leave out those that nobody watches.
    pub(crate) fn apply_watched(&mut self, txn: &Txn, fired: &mut Vec<(ClientConnId, WatcherEvent)>) -> Applied {
        let applied = self.tree.apply_for(txn, &|path| self.watches.may_fire(path));
        self.fire(applied, fired)
    }

    /// Applies a transaction, and calls `notify` once for each change. The list that `notify` gets has the event of
    /// that change for each connection that is to receive it. The result may lack changes that nobody watches.
    ///
    /// If the transaction sets a new quota on a large subtree, the server counts that subtree at its next ticks.
    pub fn apply_notifying(&mut self, txn: &Txn, mut notify: impl FnMut(&[(ClientConnId, WatcherEvent)])) -> Applied {
        let applied = self.tree.apply_for(txn, &|path| self.watches.may_fire(path));

        let mut fired = Vec::new();
        let mut audience = Audience::default();
        for change in &applied.changes {
            self.watches.fire_next(self.tree.rules(), change, &mut audience, &mut fired);
            notify(&fired);
            fired.clear();
        }
        applied
    }

    fn fire(&mut self, applied: Applied, fired: &mut Vec<(ClientConnId, WatcherEvent)>) -> Applied {
        if !self.watches.is_empty() {
            let mut audience = Audience::default();
            for change in &applied.changes {
                self.watches.fire_next(self.tree.rules(), change, &mut audience, fired);
            }
        }
        applied
    }

    /// Answers a read that doesn't change watches. `None` if the request needs [`ReadState::answer`].
    pub fn answer_shared(&self, requester: Requester<'_>, request: &Request) -> Option<Outcome> {
        self.find_shared(requester, request).map(Found::outcome)
    }

    /// Answers a read that was submitted to the server.
    pub(crate) fn answer_submitted(&self, conn: ClientConnId, session: SessionId, read: SubmittedRead) -> Outcome {
        let SubmittedRead { path, with_data, auth } = read;
        let watch = false;
        let request = if with_data { Request::GetData { path, watch } } else { Request::Exists { path, watch } };
        self.read(Requester { conn, session, auth: &auth }, &request)
    }

    /// Like [`ReadState::answer_shared`], but returns the result before it is copied into a reply.
    pub fn find_shared(&self, requester: Requester<'_>, request: &Request) -> Option<Found> {
        if changes_watches(request) { None } else { Some(self.look(requester, request)) }
    }

    /// Answers a read and changes the watches as requested. An exists sets its watch even if the znode doesn't exist.
    /// Other reads only set one if they succeed. Requests other than reads get [`ZkError::Unimplemented`].
    pub fn answer(&mut self, requester: Requester<'_>, request: &Request) -> Answer {
        let (events, found) = self.find(requester, request);
        Answer { events, outcome: found.outcome() }
    }

    /// Like [`ReadState::answer`], but returns the result before it is copied into a reply.
    pub fn find(&mut self, requester: Requester<'_>, request: &Request) -> (Vec<WatcherEvent>, Found) {
        let mut events = Vec::new();
        let found = match request {
            Request::SetWatches { relative, data, exist, child } => {
                events = self.set_watches(requester, *relative, OneShotWatches { data, exist, child });
                Found::Outcome(Ok(Response::Empty))
            }
            Request::SetWatches2(lists) => {
                let WatchLists { relative, data, exist, child, persistent, recursive } = &**lists;
                events = self.set_watches(requester, *relative, OneShotWatches { data, exist, child });
                for path in persistent {
                    self.watches.set(requester, path, Watch::Persistent);
                }
                for path in recursive {
                    self.watches.set(requester, path, Watch::Recursive);
                }
                Found::Outcome(Ok(Response::Empty))
            }
            Request::AddWatch { path, mode } => {
                self.watches.set(requester, path, Watch::from(*mode));
                Found::Outcome(Ok(Response::Code(0)))
            }
            Request::RemoveWatches { path, kind } => {
                let removed = self.watches.remove(requester.conn, path, *kind);
                Found::Outcome(if removed { Ok(Response::Empty) } else { Err(ZkError::NoWatcher) })
            }
            _ => {
                let found = self.look(requester, request);
                self.watch_after_read(requester, request, found.error());
                found
            }
        };
        (events, found)
    }

    /// Sets the watch that a read asks for, unless its `error` prevents that.
    fn watch_after_read(&mut self, requester: Requester<'_>, request: &Request, error: Option<ZkError>) {
        match request {
            Request::Exists { path, watch: true } if matches!(error, None | Some(ZkError::NoNode)) => {
                self.watches.set(requester, path, Watch::Data);
            }
            Request::GetData { path, watch: true } if error.is_none() => self.watches.set(requester, path, Watch::Data),
            Request::GetChildren { path, watch: true } | Request::GetChildren2 { path, watch: true }
                if error.is_none() =>
            {
                self.watches.set(requester, path, Watch::Child);
            }
            _ => {}
        }
    }

    /// Carries out a read without changing watches. A result that may be large, such as a list of children, is not
    /// copied here. [`Found::outcome`] makes the reply from it.
    fn look(&self, requester: Requester<'_>, request: &Request) -> Found {
        let ids = requester.auth;
        let found = match request {
            Request::GetChildren { path, .. } => {
                self.readable(path, perms::READ, ids).map(|node| Found::Children(node.children_now(), None))
            }
            Request::GetChildren2 { path, .. } => {
                let node = self.readable(path, perms::READ, ids);
                node.map(|node| Found::Children(node.children_now(), Some(node.stat())))
            }
            Request::GetEphemerals { prefix } => {
                Ok(Found::Paths(self.ephemerals(requester.session, prefix.as_deref())))
            }
            Request::MultiRead { ops } => self.multi_read(requester, ops).map(Found::Members),
            request => return Found::Outcome(self.read(requester, request)),
        };
        found.unwrap_or_else(|error| Found::Outcome(Err(error)))
    }

    fn read(&self, requester: Requester<'_>, request: &Request) -> Outcome {
        let ids = requester.auth;
        match request {
            Request::Exists { path, .. } => {
                if path.contains('\0') {
                    return Err(ZkError::BadArguments);
                }
                Ok(Response::Stat(self.readable(path, perms::READ, ids)?.stat()))
            }
            Request::GetData { path, .. } => {
                let node = self.readable(path, perms::READ, ids)?;
                Ok(Response::Data(node.data_now(), node.stat()))
            }
            Request::GetAcl { path } => {
                let node = self.readable(path, perms::READ | perms::ADMIN, ids)?;
                let list = self.tree.acls().list(node.acl_key());
                let is_admin = auth::permits(self.tree.rules(), &list, perms::ADMIN, ids);
                let shown = if is_admin { list.to_vec() } else { auth::masked(&list) };
                Ok(Response::Acl(shown, node.stat()))
            }
            Request::GetAllChildrenNumber { path } => {
                let mut count = self.count(requester, path)?;
                loop {
                    if let Some(response) = count.step(&self.tree) {
                        return Ok(response);
                    }
                }
            }
            Request::CheckWatches { path, kind } => {
                let found = self.watches.has(requester.conn, path, *kind);
                if found { Ok(Response::Empty) } else { Err(ZkError::NoWatcher) }
            }
            Request::WhoAmI => Ok(Response::Identities(auth::who(ids))),
            _ => Err(ZkError::Unimplemented),
        }
    }

    /// Starts to count the znodes below one, for a getAllChildrenNumber.
    ///
    /// # Errors
    /// If the znode doesn't exist, or the client may not read it.
    pub fn count(&self, requester: Requester<'_>, path: &str) -> Result<Count, ZkError> {
        Ok(Count::below(&self.tree, path, self.readable(path, perms::READ, requester.auth)?))
    }

    fn readable(&self, path: &str, perms: i32, ids: &[Id]) -> Result<&Node, ZkError> {
        let node = self.tree.get(path).ok_or(ZkError::NoNode)?;
        if self.tree.permits(node, perms, ids) { Ok(node) } else { Err(ZkError::NoAuth) }
    }

    /// The session's ephemeral znodes whose paths start with `prefix`. The prefix is compared as text, so `/a` matches
    /// `/ab`. If it is missing, blank or `/`, all match.
    fn ephemerals(&self, session: SessionId, prefix: Option<&str>) -> Vec<Arc<str>> {
        let prefix = match prefix {
            // What Java's `trim` removes.
            Some(text) if !matches!(text.trim_matches(|c| c <= ' '), "" | path::ROOT) => text,
            _ => "",
        };
        let Some(all) = self.tree.ephemerals().get(&session) else { return Vec::new() };
        let from_prefix = all.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
        from_prefix.take_while(|path| path.starts_with(prefix)).cloned().collect()
    }

    /// Answers all operations from the same state. One that fails doesn't stop the others.
    fn multi_read(&self, requester: Requester<'_>, ops: &[Request]) -> Result<Vec<MultiReadPart>, ZkError> {
        let mut acl_cache = AclCache::new(self.tree.rules(), requester.auth);
        let mut size = 0;
        let mut results = Vec::with_capacity(ops.len());
        for op in ops {
            let (Request::GetData { path, .. } | Request::GetChildren { path, .. }) = op else {
                return Err(ZkError::MarshallingError);
            };
            let member = match self.tree.get(path) {
                None => MultiReadPart::Result(OpResult::Error(ZkError::NoNode.code())),
                Some(node) if !may_read(&self.tree, &mut acl_cache, node) => {
                    MultiReadPart::Result(OpResult::Error(ZkError::NoAuth.code()))
                }
                Some(node) if matches!(op, Request::GetData { .. }) => {
                    let data = node.data_now();
                    size += data.as_ref().map_or(0, |data| data.len());
                    MultiReadPart::Result(OpResult::Data(data, node.stat()))
                }
                Some(node) => {
                    size += node.children().len() * NAME_OVERHEAD_BYTES + node.children().bytes();
                    MultiReadPart::Children(node.children_now())
                }
            };
            results.push(member);

            if size > MAX_MULTI_READ {
                return Err(ZkError::MarshallingError);
            }
        }
        Ok(results)
    }

    /// A reconnected client sets its one-shot watches again, in the order data, exist, child. `relative` is the last
    /// zxid that the client has seen. If a znode has changed since then, the client gets the event instead of the
    /// watch. If the client may not read that znode, it gets neither, just as if the watch had fired
    /// ([`WatchRegistry::fire`]).
    fn set_watches(
        &mut self,
        requester: Requester<'_>,
        relative: Zxid,
        paths: OneShotWatches<'_>,
    ) -> Vec<WatcherEvent> {
        let ReadState { tree, watches } = self;
        let mut acl_cache = AclCache::new(tree.rules(), requester.auth);
        let mut events = Vec::new();

        let lists = [(OneShot::Data, paths.data), (OneShot::Exist, paths.exist), (OneShot::Child, paths.child)];
        for (one_shot, list) in lists {
            for path in list {
                let node = tree.get(path);
                let Some(kind) = one_shot.missed_event(tree, node, relative) else {
                    watches.set(requester, path, one_shot.watch());
                    continue;
                };
                if node.is_none_or(|node| may_read(tree, &mut acl_cache, node)) {
                    events.push(WatcherEvent { kind, path: path.as_str().into() });
                }
            }
        }
        events
    }
}

/// The paths of the one-shot watches in a setWatches.
struct OneShotWatches<'a> {
    data: &'a [String],
    exist: &'a [String],
    child: &'a [String],
}

/// The kinds of one-shot watches, as a client keeps them.
#[derive(Clone, Copy)]
enum OneShot {
    Data,
    /// Set by an exists on a znode that didn't exist.
    Exist,
    Child,
}

impl OneShot {
    fn watch(self) -> Watch {
        match self {
            OneShot::Data | OneShot::Exist => Watch::Data,
            OneShot::Child => Watch::Child,
        }
    }

    /// The event that a watch of this kind would have fired after the zxid `relative`, or `None` if it would not have
    /// fired. `node` is the watched znode as it is now, and `None` if it doesn't exist.
    fn missed_event(self, tree: &Tree, node: Option<&Node>, relative: Zxid) -> Option<EventKind> {
        match (self, node) {
            (OneShot::Data | OneShot::Child, None) => Some(EventKind::Deleted),
            (OneShot::Data, Some(node)) if node.stored_stat().mzxid > relative => Some(EventKind::DataChanged),
            (OneShot::Child, Some(node)) if last_child_change(tree, node) > relative => {
                Some(EventKind::ChildrenChanged)
            }
            (OneShot::Exist, Some(_)) => Some(EventKind::Created),
            (OneShot::Data | OneShot::Child, Some(_)) | (OneShot::Exist, None) => None,
        }
    }
}

impl WatchRegistry {
    /// Sets a watch for a client. Its identities decide later which events it gets.
    fn set(&mut self, requester: Requester<'_>, path: &str, watch: Watch) {
        self.add(requester.conn, path, watch);
        self.set_auth(requester.conn, requester.auth);
    }
}

/// The last transaction that may have changed the children of `node`. That is usually its `pzxid`. But a create doesn't
/// move `pzxid` once `cversion` is at its limit, so then it may be any transaction up to the last applied one.
fn last_child_change(tree: &Tree, node: &Node) -> Zxid {
    let stat = node.stored_stat();
    if stat.cversion == i32::MAX { tree.applied() } else { stat.pzxid }
}

/// Whether the client of `acl_cache` may read `node`. An ACL that the tree doesn't know permits nothing.
fn may_read(tree: &Tree, acl_cache: &mut AclCache<'_>, node: &Node) -> bool {
    tree.acls().get(node.acl_key()).is_some_and(|list| acl_cache.permits(list, perms::READ))
}

/// Whether a request changes watches if it succeeds. Only [`ReadState::answer`] can answer it.
pub const fn changes_watches(request: &Request) -> bool {
    matches!(
        request,
        Request::Exists { watch: true, .. }
            | Request::GetData { watch: true, .. }
            | Request::GetChildren { watch: true, .. }
            | Request::GetChildren2 { watch: true, .. }
            | Request::SetWatches { .. }
            | Request::SetWatches2(_)
            | Request::AddWatch { .. }
            | Request::RemoveWatches { .. }
    )
}

#[cfg(test)]
mod tests;
