//! The tree and its watches behind a lock that all connections share. Each connection's task reads the tree itself; only
//! the owner thread changes it.

use crate::audit::EphemeralAudit;
use crate::clients::client_conns::{ClientConns, ConnHandle};
use crate::clients::events::RunBuilder;
use crate::clients::message_queue::MessageQueue;
use crate::metrics::Metrics;
use crate::metrics::groups::ApplyMetrics;
use crate::store::batch_watch::BatchWatch;
use crate::store::charset_digest::CharsetDigest;
use crate::store::snapshots::received;
use crate::store::snapshots::{SnapshotFile, Unusable};
use crate::support::allocator;
use crate::support::files::ReadAhead;
use parking_lot::RwLock;
use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::Instant;
use tracing::debug;
use zebu_protocol::disk::names::Compression;
use zebu_protocol::effect::{CloseReason, ToClient};
use zebu_protocol::id::{ClientConnId, Zxid};
use zebu_protocol::processor::ReadState;
use zebu_protocol::processor::read::{Found, Requester, changes_watches};
use zebu_protocol::server::ReadStore;
use zebu_protocol::server::read_store::Fired;
use zebu_protocol::tree::{Applied, Tree};
use zebu_protocol::wire::client::{EventKind, Request};
use zebu_protocol::wire::record::Id;
use zebu_protocol::wire::txn::{Txn, TxnBody};

/// The shared tree. Clones refer to the same tree.
#[derive(Clone, Debug)]
pub struct SharedTree {
    state: Arc<RwLock<ReadState>>,
    links: Arc<ClientConns>,
    metrics: Arc<Metrics>,
    pub(crate) batches: Arc<BatchWatch>,
    pub(crate) audit: Option<EphemeralAudit>,
    pub(crate) charset_digest: Option<CharsetDigest>,
}

impl SharedTree {
    /// Creates an empty tree whose watch events go to `links`.
    pub fn new(links: Arc<ClientConns>, metrics: Arc<Metrics>) -> SharedTree {
        SharedTree { state: Arc::default(), links, metrics, batches: Arc::default(), audit: None, charset_digest: None }
    }

    /// Changes the tree in a way that fires no watches.
    pub fn change<T>(&self, f: impl FnOnce(&mut Tree) -> T) -> T {
        f(&mut self.state.write().tree)
    }

    /// Executes a read. Returns the tree's zxid and the result. The caller encodes the response without holding the lock.
    ///
    /// Messages that wait in the client's outbox are moved to `messages`. They include the events of all changes that the
    /// response shows, and have to be sent before it. Later events are not included: an event for a watch that this read
    /// sets must be sent after the response. Those that a setWatches has missed are added.
    pub fn find(
        &self,
        requester: Requester<'_>,
        request: &Request,
        outbox: &ConnHandle,
        messages: &mut MessageQueue,
    ) -> (Zxid, Found) {
        // A read that needs the exclusive lock does not take the shared lock first.
        if !changes_watches(request) {
            let state = self.state.read();
            if let Some(found) = state.find_shared(requester, request) {
                outbox.drain_into(messages);
                return (state.tree.applied(), found);
            }
        }
        let mut state = self.state.write();
        let (events, found) = state.find(requester, request);
        outbox.drain_into(messages);
        events.into_iter().for_each(|missed| messages.push_back(ToClient::Event(missed).into()));
        (state.tree.applied(), found)
    }

    /// Removes a connection's watches on at most `most` paths. Returns the number of these paths.
    pub fn remove_watches(&self, link: ClientConnId, most: usize) -> usize {
        self.state.write().watches.remove_some(link, most)
    }

    /// Updates a connection's identities, which decide which watch events it may receive.
    pub fn identified(&self, link: ClientConnId, auth: &[Id]) {
        self.state.write().watches.set_auth(link, auth);
    }

    /// Reads the tree of a received file. Empties this tree first, so that the two are never in memory together.
    fn load(&self, path: &Path, compression: Compression, zxid: Zxid) -> Result<Tree, Unusable> {
        let file = SnapshotFile::open(path, compression, ReadAhead::On)?;
        drop(self.change(|tree| {
            let old = std::mem::take(tree);
            tree.succeed(&old);
            old
        }));
        allocator::collect();

        Ok(file.tree(Some(zxid))?.0)
    }

    /// Sends one event, which is given once for each of its watchers. The caller has to queue the last run.
    fn notify(&self, zxid: Zxid, fired: &[Fired], run: &mut RunBuilder) {
        let Some((_, event)) = fired.first() else { return };
        count_fired(event.kind, fired.len(), &mut self.metrics.applied.lock());

        if !run.is_continued_by(fired) {
            self.links.queue_events(zxid, run);
        }
        run.add(zxid, fired);
    }
}

impl ReadStore for SharedTree {
    fn load_received(&mut self, zxid: Zxid, body: &[u8]) -> Option<Result<Tree, Box<dyn std::error::Error>>> {
        // The server can't keep its clients through a snapshot. They must not read the tree while it is replaced.
        if self.links.is_holding() {
            self.links.close_all(&CloseReason::NotServing);
        }

        let (path, compression) = received::file_of(body)?;
        Some(self.load(path, compression, zxid).map_err(Into::into))
    }

    fn read<T>(&self, f: impl FnOnce(&ReadState) -> T) -> T {
        f(&self.state.read())
    }

    fn apply<T>(&mut self, f: impl FnOnce(&mut ReadState, &mut Vec<Fired>) -> T) -> (T, Vec<Fired>) {
        let (mut fired, mut run) = (Vec::new(), RunBuilder::default());
        let mut state = self.state.write();
        let result = f(&mut state, &mut fired);

        let zxid = state.tree.applied();
        fired.chunk_by(|(_, one), (_, next)| one == next).for_each(|fired| self.notify(zxid, fired, &mut run));
        self.links.queue_events(zxid, &mut run);
        (result, Vec::new())
    }

    fn clear_watches(&mut self) {
        let watches = std::mem::take(&mut self.state.write().watches);
        if watches.is_empty() {
            return;
        }

        let freeing = thread::Builder::new().name("zebu-free".into()).spawn(move || drop(watches));
        if let Err(error) = freeing {
            debug!("the watches were freed at once, since no thread could be started: {error}");
        }
    }

    fn apply_txn(&mut self, txn: &Txn) -> (Applied, Vec<Fired>) {
        let (begun, zxid, mut run) = (Instant::now(), txn.header.zxid, RunBuilder::default());
        let audit = self.audit.as_ref().filter(|audit| audit.covers(txn));
        let ephemerals =
            audit.map(|_| self.read(|state| state.tree.ephemerals_of(txn.header.session).cloned().collect()));

        let unchanged = self.charset_digest.as_mut().and_then(|digest| digest.before(&self.state.read().tree, txn));

        if matches!(txn.body, TxnBody::CloseSession { .. }) {
            self.links.session_ends.add_txn(&txn.header);
        }

        let mut state = self.state.write();
        let mut applied = state.apply_notifying(txn, |fired| self.notify(zxid, fired, &mut run));
        self.links.queue_events(zxid, &mut run);
        drop(state);

        if let Some(digest) = &mut self.charset_digest {
            digest.after(&self.state.read().tree, txn, unchanged, &mut applied);
        }

        if let Some((audit, paths)) = audit.zip(ephemerals) {
            audit.deleted(txn.header.session, paths);
        }
        self.metrics.applied.lock().commit_process_time.took(begun.elapsed());
        (applied, Vec::new())
    }
}

fn count_fired(kind: EventKind, watchers: usize, group: &mut ApplyMetrics) {
    let summary = match kind {
        EventKind::Created => &mut group.node_created_watch_count,
        EventKind::Deleted => &mut group.node_deleted_watch_count,
        EventKind::DataChanged => &mut group.node_changed_watch_count,
        EventKind::ChildrenChanged => &mut group.node_children_watch_count,
    };
    summary.add(watchers as u64);
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_protocol::processor::Watch;

    #[test]
    fn cleared_watches_are_gone_at_once() {
        let mut tree = SharedTree::new(Arc::new(ClientConns::new(usize::MAX)), Arc::new(Metrics::new()));
        tree.apply(|state, _| state.watches.add(ClientConnId(1), "/old", Watch::Data));

        tree.clear_watches();
        tree.apply(|state, _| state.watches.add(ClientConnId(2), "/new", Watch::Data));
        assert_eq!(tree.read(|state| ["/old", "/new"].map(|path| state.watches.count(path))), [0, 1]);
    }
}
