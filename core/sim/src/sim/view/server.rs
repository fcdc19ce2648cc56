//! The view of one server.

use crate::sim::spec::ElectionTimeout;
use crate::sim::view::protocol::{Fact, Role, Stage};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;
use serde::{Deserialize, Serialize};
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::config::MemberKind;
use zebu_protocol::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_protocol::protocol_event::PhaseName;
use zebu_protocol::status::{Deadline, Timer};
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::Vote;
use zebu_stream::message::Transaction;

/// One server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerView {
    /// Its id.
    pub id: ServerId,
    /// Whether it votes.
    pub kind: MemberKind,
    /// Its state.
    pub state: DisplayState,
    /// Frozen by command.
    pub paused: bool,
    /// Its phase, while it runs.
    pub phase: Option<PhaseName>,
    /// The epoch that it is in or tries to enter; while looking, its current epoch.
    pub epoch: Epoch,
    /// The `acceptedEpoch` file.
    pub accepted: Epoch,
    /// The `currentEpoch` file.
    pub current: Epoch,
    /// The leader that it follows.
    pub leader: Option<ServerId>,
    /// Whether it serves clients.
    pub serving: bool,
    /// Its election round.
    pub round: i64,
    /// Its vote while looking; afterwards, the vote that won.
    pub vote: Option<Vote>,
    /// The votes it has received in this round, by voter.
    pub ballots: Vec<(ServerId, Vote)>,
    /// The last transaction in its log.
    pub logged: Zxid,
    /// The last transaction known to be durable.
    pub synced: Zxid,
    /// The last transaction committed and applied. Of a server that is down: the last one of which it knew, as far as it
    /// still has it.
    pub committed: Zxid,
    /// The zxid of its snapshot.
    pub snapshot: Zxid,
    /// The log in memory, oldest first.
    pub log: Vec<LogCell>,
    /// While leading: the uncommitted proposals, each with the servers that have acknowledged it.
    pub outstanding: Vec<(Zxid, Vec<ServerId>)>,
    /// The number of acknowledgements that commit a proposal.
    pub quorum: usize,
    /// The digest of its tree.
    pub tree_digest: i64,
    /// Its znodes in path order.
    pub tree: Vec<ZnodeView>,
    /// The sessions it knows.
    pub sessions: Vec<SessionView>,
    /// Its next deadline and what it is for.
    pub deadline: Option<(Instant, Deadline)>,
    /// The state of a compared protocol; `None` for ZooKeeper.
    pub protocol: Option<ProtocolView>,
    /// What the pictures of a compared protocol calculate with.
    pub figures: ProtocolFigures,
    /// Details for the inspector.
    pub details: ServerDetails,
}

impl ServerView {
    /// A server that is down, and of which nothing else is known.
    pub fn blank(id: ServerId, kind: MemberKind) -> ServerView {
        ServerView {
            id,
            kind,
            state: DisplayState::Down,
            paused: false,
            phase: None,
            epoch: Epoch(0),
            accepted: Epoch(0),
            current: Epoch(0),
            leader: None,
            serving: false,
            round: 0,
            vote: None,
            ballots: Vec::new(),
            logged: Zxid::ZERO,
            synced: Zxid::ZERO,
            committed: Zxid::ZERO,
            snapshot: Zxid::ZERO,
            log: Vec::new(),
            outstanding: Vec::new(),
            quorum: 0,
            tree_digest: 0,
            tree: Vec::new(),
            sessions: Vec::new(),
            deadline: None,
            protocol: None,
            figures: ProtocolFigures::default(),
            details: ServerDetails::default(),
        }
    }

    /// The last transaction that the server's process knows to be committed. For a stopped ZooKeeper server this is the
    /// zxid of its snapshot, while the field `committed` keeps what it knew before it stopped.
    pub fn committed_by_process(&self) -> Zxid {
        let stopped = self.state == DisplayState::Down && self.protocol.is_none();
        if stopped { self.snapshot } else { self.committed }
    }
}

/// The state of a server as the lab shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DisplayState {
    /// Looking for a leader.
    Looking,
    /// Following a leader.
    Following,
    /// Leading, or trying to.
    Leading,
    /// Following without a vote.
    Observing,
    /// Not running.
    Down,
}

/// Details of a server: timers, disk, learners.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerDetails {
    /// Its running timers in the world's time, the most important one first.
    pub timers: Vec<Timer>,
    /// While leading: the learners that are synchronised and get every proposal.
    pub learners: Vec<ServerId>,
    /// Its disk.
    pub disk: DiskView,
    /// The configuration as far as it knows, if that can change.
    pub members: Option<MembersView>,
}

/// The configuration as one server knows it. While a change is proposed, a quorum of both configurations is needed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MembersView {
    /// The configuration in force.
    pub committed: ConfigView,
    /// A proposed configuration that isn't committed as far as this server knows.
    pub proposed: Option<ConfigView>,
}

/// One configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigView {
    /// The zxid of the change that made it.
    pub version: Zxid,
    /// The voters.
    pub voters: Vec<ServerId>,
    /// The observers.
    pub observers: Vec<ServerId>,
    /// The number of votes that are a quorum.
    pub quorum: usize,
}

/// A disk: its files, and what waits for a sync.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DiskView {
    /// The zxids of the snapshots, oldest first. They are part of the file names.
    pub snapshots: Vec<Zxid>,
    /// The log files, oldest first: the first zxid (part of the file name), the last one, and the number of
    /// transactions.
    pub logs: Vec<(Zxid, Zxid, usize)>,
    /// The size of the newest log file in bytes, with the space that is reserved in advance.
    pub log_size: u64,
    /// Records that are written, but not synced, so a crash may lose them.
    pub unsynced: Vec<String>,
    /// How many of the `unsynced` records the running sync covers.
    pub syncing: usize,
    /// What the server read from this disk at its last start.
    pub read: Option<ReadView>,
}

/// What a server has read from its disk when it started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadView {
    /// The zxid of the snapshot.
    pub snapshot: Zxid,
    /// The last transaction that was replayed.
    pub last: Zxid,
    /// The number of transactions that were replayed.
    pub replayed: usize,
}

/// The state of a server in a compared protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProtocolView {
    /// Its role.
    pub role: Role,
    /// Its stage.
    pub stage: Stage,
    /// The subject of the stage: a transaction, a number, a value.
    pub about: String,
    /// The most important fact. Without one, epoch and zxids are shown, as for ZooKeeper.
    pub badge: Option<(Fact, String)>,
    /// A second fact to show next to it.
    pub beside: Option<(Fact, String)>,
    /// Whether it leads or coordinates.
    pub crown: bool,
    /// All facts.
    pub facts: Vec<(Fact, String)>,
    /// Log entries that will never be committed.
    pub void: Vec<Zxid>,
    /// For Raft: the options of the run.
    pub raft: Option<RaftOptions>,
}

/// The options of a run of Raft that the lab can change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RaftOptions {
    /// The seed.
    pub seed: u64,
    /// From where the servers draw their election timeouts.
    pub timeout_ms: ElectionTimeout,
}

/// The facts of a [`ProtocolView`] are only for showing. These are those that decide something.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProtocolFigures {
    /// The transaction that the state of a participant is about.
    pub transaction: Option<Zxid>,
    pub locked_rows: Vec<String>,
    /// The transactions that wait for these rows.
    pub waiting: Vec<Zxid>,
    /// The votes of a candidate of Raft.
    pub votes: Option<usize>,
    /// The election timeout of Raft, unless the server leads.
    pub election_timeout: Option<Duration>,
    /// When it ends, while it runs.
    pub election_at: Option<Instant>,
}

/// One transaction in a server's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogCell {
    /// Its zxid.
    pub zxid: Zxid,
    /// What it does.
    pub transaction: Arc<Transaction>,
    /// Whether it is durable on this server.
    pub synced: bool,
    /// Whether this server has acknowledged it.
    pub acked: bool,
    /// Whether this server knows that it is committed.
    pub committed: bool,
}

impl LogCell {
    /// A transaction that is neither durable, acknowledged nor committed.
    pub fn new(zxid: Zxid, transaction: Arc<Transaction>) -> LogCell {
        LogCell { zxid, transaction, synced: false, acked: false, committed: false }
    }
}

/// One znode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZnodeView {
    /// Its path.
    pub path: String,
    /// Its data as text, at most 40 characters.
    pub data: String,
    /// The version of its data.
    pub version: i32,
    /// The session that owns an ephemeral znode.
    pub owner: Option<SessionId>,
    /// The number of clients of this server that watch it.
    pub watches: usize,
    /// The zxid of its last change.
    pub mzxid: Zxid,
}

/// One session as a server knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionView {
    /// Its id.
    pub id: SessionId,
    /// Its timeout, milliseconds.
    pub timeout_ms: i32,
    /// When it expires if nothing is heard from its client; only on the leader.
    pub expires: Option<Instant>,
}

/// Decoding transactions is most of the work of a view, and the logs of all servers hold the same ones.
#[derive(Debug, Default)]
pub struct TransactionCache {
    known: BTreeMap<Zxid, (Bytes, Arc<Transaction>)>,
}

impl TransactionCache {
    /// A full cache is emptied.
    const CAPACITY: usize = 16_384;

    pub(crate) fn decode(&mut self, zxid: Zxid, txn: &Bytes) -> Arc<Transaction> {
        // In another branch of a run, the same zxid may name another transaction.
        if let Some((bytes, decoded)) = self.known.get(&zxid)
            && bytes == txn
        {
            return decoded.clone();
        }

        if self.known.len() >= TransactionCache::CAPACITY {
            self.known.clear();
        }
        let decoded = Arc::new(Transaction::decode(txn));
        self.known.insert(zxid, (txn.clone(), decoded.clone()));
        decoded
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_is_bounded_and_used_only_for_the_same_transaction() {
        let mut cache = TransactionCache::default();
        let (one, other) = (Bytes::from_static(b"damaged"), Bytes::from_static(b"also damaged"));

        let first = cache.decode(Zxid(1), &one);
        assert!(Arc::ptr_eq(&first, &cache.decode(Zxid(1), &one)));
        assert!(!Arc::ptr_eq(&first, &cache.decode(Zxid(1), &other)));

        for zxid in 0..2 * TransactionCache::CAPACITY as i64 {
            cache.decode(Zxid(zxid), &one);
        }
        assert!(cache.known.len() <= TransactionCache::CAPACITY);
    }
}
