//! The tree and its watches behind a lock that all connections share. Each connection's task reads the tree itself; only
//! the owner thread changes it.

use crate::metrics::Metrics;
use crate::metrics::groups::ApplyMetrics;
use crate::net::client_conns::{ClientConns, ConnHandle};
use crate::store::received;
use parking_lot::{RwLock, RwLockReadGuard};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;
use zebu_core::client_conn::Message;
use zebu_core::id::{ClientConnId, Zxid};
use zebu_core::processor::ReadState;
use zebu_core::processor::read::{Found, Requester, changes_watches};
use zebu_core::server::ReadStore;
use zebu_core::server::read_store::Fired;
use zebu_core::tree::Tree;
use zebu_core::wire::client::{EventKind, Request, WatcherEvent, event_frame};
use zebu_core::wire::record::Id;

/// The shared tree. Clones refer to the same tree.
#[derive(Clone, Debug)]
pub struct SharedTree {
    state: Arc<RwLock<ReadState>>,
    links: Arc<ClientConns>,
    metrics: Arc<Metrics>,
}

impl SharedTree {
    /// Creates an empty tree whose watch events go to `links`.
    pub fn new(links: Arc<ClientConns>, metrics: Arc<Metrics>) -> SharedTree {
        SharedTree { state: Arc::default(), links, metrics }
    }

    /// Changes the tree in a way that fires no watches.
    pub fn change<T>(&self, f: impl FnOnce(&mut Tree) -> T) -> T {
        f(&mut self.state.write().tree)
    }

    /// Executes a read. Returns the tree's zxid, the events that the read itself triggers, and the result. The caller
    /// encodes the response without holding the lock.
    ///
    /// Messages that wait in the client's outbox are moved to `messages`. They include the events of all changes that the
    /// response shows, and have to be sent before it. Later events are not included: an event for a watch that this read
    /// sets must be sent after the response.
    pub fn find(
        &self,
        requester: Requester<'_>,
        request: &Request,
        outbox: &ConnHandle,
        messages: &mut VecDeque<Message>,
    ) -> (Zxid, Vec<WatcherEvent>, Found) {
        if let Request::GetAllChildrenNumber { path } = request {
            return self.count(requester, path, outbox, messages);
        }
        // A read that needs the exclusive lock does not take the shared lock first.
        if !changes_watches(request) {
            let state = self.state.read();
            if let Some(found) = state.find_shared(requester, request) {
                outbox.drain_into(messages);
                return (state.tree.applied(), Vec::new(), found);
            }
        }
        let mut state = self.state.write();
        let (events, found) = state.find(requester, request);
        outbox.drain_into(messages);
        (state.tree.applied(), events, found)
    }

    /// Counts the descendants of a znode. There may be millions, so the lock is released now and then to apply
    /// transactions.
    fn count(
        &self,
        requester: Requester<'_>,
        path: &str,
        outbox: &ConnHandle,
        messages: &mut VecDeque<Message>,
    ) -> (Zxid, Vec<WatcherEvent>, Found) {
        let mut state = self.state.read();
        let mut count = state.count(requester, path);
        let outcome = loop {
            match count.as_mut().map(|count| count.step(&state.tree)) {
                Ok(None) => RwLockReadGuard::bump(&mut state),
                Ok(Some(response)) => break Ok(response),
                Err(error) => break Err(*error),
            }
        };
        outbox.drain_into(messages);
        (state.tree.applied(), Vec::new(), Found::Outcome(outcome))
    }

    /// Removes a connection's watches on at most `most` paths. Returns the number of these paths.
    pub fn remove_watches(&self, link: ClientConnId, most: usize) -> usize {
        self.state.write().watches.remove_some(link, most)
    }

    /// Updates a connection's identities, which decide which watch events it may receive.
    pub fn identified(&self, link: ClientConnId, auth: &[Id]) {
        self.state.write().watches.set_auth(link, auth);
    }
}

impl ReadStore for SharedTree {
    fn load_received(&mut self, zxid: Zxid, body: &[u8]) -> Option<Result<Tree, Box<dyn std::error::Error>>> {
        let (path, compression) = received::file_of(body)?;
        Some(received::load(path, compression, zxid, self).map_err(Into::into))
    }

    fn read<T>(&self, f: impl FnOnce(&ReadState) -> T) -> T {
        f(&self.state.read())
    }

    fn apply<T>(&mut self, f: impl FnOnce(&mut ReadState, &mut Vec<Fired>) -> T) -> (T, Vec<Fired>) {
        let mut fired = Vec::new();
        let begun = Instant::now();
        let mut state = self.state.write();
        let result = f(&mut state, &mut fired);
        count_fired(begun, &fired, &mut self.metrics.applied.lock());
        let zxid = state.tree.applied();
        for watchers in fired.chunk_by(|(_, one), (_, next)| one == next) {
            let Some((_, event)) = watchers.first() else { continue };
            let frame = event_frame(zxid, event);
            for (link, event) in watchers {
                // If the connection is closed, its watches are about to be removed.
                let _ = self.links.queue(*link, Message::event(event.clone(), zxid, frame.clone()));
            }
        }
        drop(state);
        fired.clear();
        (result, fired)
    }
}

/// Counts the fired watches of each event. The events of one change are adjacent.
fn count_fired(begun: Instant, fired: &[Fired], group: &mut ApplyMetrics) {
    group.commit_process_time.took(begun.elapsed());
    for same in fired.chunk_by(|(_, one), (_, next)| one == next) {
        let Some((_, event)) = same.first() else { continue };
        let summary = match event.kind {
            EventKind::Created => &mut group.node_created_watch_count,
            EventKind::Deleted => &mut group.node_deleted_watch_count,
            EventKind::DataChanged => &mut group.node_changed_watch_count,
            EventKind::ChildrenChanged => &mut group.node_children_watch_count,
        };
        summary.add(same.len() as u64);
    }
}
