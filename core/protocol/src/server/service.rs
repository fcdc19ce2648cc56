//! Serves clients: turns their requests into transactions, and answers them when the transactions are committed.
//!
//! Every write takes the same path. The leader prepares a transaction and proposes it. A learner forwards the write to
//! the leader. The server that received the write answers it when it applies the transaction, which carries the session
//! and the client's request number.
//!
//! This file has the state of the service. Most of its methods are in the files next to it, such as `connect.rs`,
//! `requests.rs`, `proposals.rs` and `replies.rs`.

use super::digests::Digests;
use super::hold_state::{Hold, RequestCopy};
use super::local_state::LocalState;
use super::proposal_buffer::ProposalBuffer;
use super::refusals::Refusals;
use super::trigger::SnapshotTrigger;
use crate::collections::{BTreeMap, BTreeSet};
use crate::config::{AccessRules, Config, Ensemble, ServiceRules};
use crate::effect::{CloseReason, Effect, Effects, HaltReason, Serving, ToClient};
use crate::id::{ClientConnId, ConnId, SessionId, Zxid};
use crate::input::SubmittedRead;
use crate::processor::{ContainerScan, OverQuota, Prep, SessionIds, SessionTracker};
use crate::protocol_event::ProtocolEvent;
use crate::rng::Rng;
use crate::status::Deadline;
use crate::time::{Instant, Now};
use crate::tree::{Tree, path};
use crate::wire::client::{ConnectRequest, Outcome, Response};
use crate::zab::Peer;
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;

/// The shortest time between two reports about the same quota.
const QUOTA_REPORT_INTERVAL: Duration = Duration::from_secs(60);

/// The most quotas whose refusals are counted. The limit is needed because a driver may never call
/// `Server::take_quota_refusals`, which empties the map.
const MAX_COUNTED_QUOTAS: usize = 1024;

/// A client's request that waits for its transaction, its SYNC packet, or the requests before it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Waiting {
    pub conn: ClientConnId,
    pub xid: i32,
    /// Whether it is a closeSession.
    pub closes: bool,
    /// Whether it is a sync, which no transaction answers.
    pub sync: bool,
    /// The reply, once it is known. The request then only waits for the requests before it.
    pub ready_reply: Option<Outcome>,
    /// If it is a read: what to read when it is its turn.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub read: Option<Box<SubmittedRead>>,
    /// The positions of its create2 operations: see `create2.rs`.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Vec::is_empty"))]
    pub create2_at: Vec<usize>,
    /// With `keepClients`: what to forward again after an election, if it is a write or a sync.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    pub copy: Option<RequestCopy>,
}

impl Waiting {
    /// A write that its transaction answers.
    pub fn write(conn: ClientConnId, xid: i32) -> Waiting {
        let create2_at = Vec::new();
        Waiting { conn, xid, closes: false, sync: false, ready_reply: None, read: None, create2_at, copy: None }
    }

    /// A request with a known reply that has to wait its turn.
    pub fn with_reply(conn: ClientConnId, xid: i32, outcome: Outcome) -> Waiting {
        Waiting { ready_reply: Some(outcome), ..Waiting::write(conn, xid) }
    }

    /// The closeSession of a local session.
    pub fn closing_local(conn: ClientConnId, xid: i32) -> Waiting {
        Waiting { closes: true, ..Waiting::with_reply(conn, xid, Ok(Response::Empty)) }
    }

    /// Whether this request waits for the transaction with the request number `cxid`.
    pub fn awaits_txn(&self, cxid: i32) -> bool {
        self.xid == cxid && !self.sync && !self.is_ready()
    }

    /// Whether this request is the sync `xid` of `conn`, and the leader has not confirmed it yet.
    pub fn is_open_sync(&self, conn: ClientConnId, xid: i32) -> bool {
        self.sync && self.ready_reply.is_none() && self.conn == conn && self.xid == xid
    }

    /// Whether it only waits for the requests before it.
    pub fn is_ready(&self) -> bool {
        self.ready_reply.is_some() || self.read.is_some()
    }
}

/// A sync of one of this server's own clients.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct OwnSync {
    pub session: SessionId,
    pub conn: ClientConnId,
    pub xid: i32,
    pub path: String,
}

/// The sender of a sync.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) enum SyncFor {
    /// One of this server's own clients.
    Own(OwnSync),
    /// A learner, for one of its clients.
    Learner(ConnId),
}

/// A sync that waits at the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct PendingSync {
    pub(super) by: SyncFor,
    /// The last proposal before the sync, which has to be committed first. `Zxid::ZERO` if all proposals were
    /// committed.
    pub(super) after: Zxid,
    /// The round of pings that confirms that this server still led when the sync arrived.
    pub(super) round: u64,
}

/// What the service keeps only while it leads.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct LeaderService {
    pub(super) prep: Prep,
    pub tracker: SessionTracker,
    pub(super) containers: ContainerScan,
    /// When each exceeded quota was last reported.
    pub(super) quota_reported: BTreeMap<String, Instant>,
    /// How many writes each quota has refused since the driver last asked.
    #[cfg_attr(feature = "checkpoint", serde(skip))]
    pub(super) quota_refusals: BTreeMap<String, u64>,
    /// Syncs that are not answered yet, in order.
    pub(super) syncs: VecDeque<PendingSync>,
    #[cfg_attr(feature = "checkpoint", serde(skip))]
    pub(super) proposals: ProposalBuffer,
}

impl LeaderService {
    /// Reports an exceeded quota, unless it was reported recently.
    pub(super) fn report_quota(&mut self, now: Now, fx: &mut Effects) {
        let Some(OverQuota { path, excess, refused }) = self.prep.take_over_quota() else { return };
        if refused {
            self.count_refusal(&path);
        }

        let is_old = |reported: &Instant| *reported + QUOTA_REPORT_INTERVAL <= now.mono;
        if self.quota_reported.get(&path).is_none_or(is_old) {
            self.quota_reported.retain(|_, reported| !is_old(reported));
            self.quota_reported.insert(path.clone(), now.mono);
            fx.report(|| ProtocolEvent::QuotaExceeded { path, excess, refused });
        }
    }

    fn count_refusal(&mut self, path: &str) {
        if let Some(count) = self.quota_refusals.get_mut(path) {
            *count += 1;
        } else if self.quota_refusals.len() < MAX_COUNTED_QUOTAS {
            self.quota_refusals.insert(path.into(), 1);
        }
    }
}

/// The part of a server that serves clients. See [`crate::server`].
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Service {
    #[cfg_attr(feature = "checkpoint", serde(with = "crate::checkpoint"))]
    pub(super) config: Config,
    pub(super) rng: Rng,
    pub(super) ids: SessionIds,
    /// `None` while the server serves no clients.
    pub(super) serving: Option<Serving>,
    /// `None` unless the server keeps its clients while it has no leader.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    pub(super) hold: Option<Hold>,
    /// Connections whose sessions have moved to another server, as the history shows.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "BTreeSet::is_empty"))]
    pub(super) abandoned: BTreeSet<ClientConnId>,
    /// `None` unless this server is the established leader.
    pub(super) lead: Option<LeaderService>,
    pub(super) local: LocalState,
    /// The session of each connection.
    pub(super) sessions: BTreeMap<ClientConnId, SessionId>,
    /// The connection of each session: the reverse of `sessions`.
    pub(super) connections: BTreeMap<SessionId, ClientConnId>,
    /// The timeout granted to the latest connection of each session. Kept after the connection has ended, because the
    /// leader may still have to be told about the session.
    pub(super) granted_timeouts: BTreeMap<SessionId, i32>,
    /// New sessions whose transaction is not applied yet.
    pub(super) opening: BTreeMap<SessionId, (ClientConnId, ConnectRequest)>,
    /// Learner: handshakes that want to continue a session and wait for the leader's answer, oldest first. Each has its
    /// connection (`None` if that has ended), the request, and the granted timeout in milliseconds.
    pub(super) revalidating: BTreeMap<SessionId, VecDeque<(Option<ClientConnId>, ConnectRequest, i32)>>,
    /// Unanswered requests of each session, in order.
    pub(super) waiting: BTreeMap<SessionId, VecDeque<Waiting>>,
    /// Syncs forwarded to the leader, in order.
    pub(super) forwarded_syncs: VecDeque<OwnSync>,
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) refusals: Refusals,
    /// The last transaction that was applied to the tree.
    pub(super) applied: Zxid,
    pub(super) trigger: SnapshotTrigger,
    /// Whether a snapshot was requested with `Effect::Compact`, and is not finished yet.
    pub(super) compacting: bool,
    /// The last transaction of the latest snapshot that was requested. `None` before the first request.
    pub(super) compacted: Option<Zxid>,
    /// Why the server has to halt at the end of this step, if it has to.
    pub(super) fault: Option<HaltReason>,
    /// The digests of transactions up to this zxid are not compared. The tree may come from a *fuzzy* snapshot:
    /// Apache's server writes snapshots while the tree changes, so they may already contain parts of later
    /// transactions.
    ///
    /// This is the end of the history when the server first led or joined a leader with this tree. Until then it is
    /// `None`, and no digest is compared.
    pub(super) fuzzy_upto: Option<Zxid>,
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) digests: Digests,
}

impl Service {
    pub(super) fn new(config: &Config, seed: u64, now: Now) -> Service {
        let mut rng = Rng::new(seed).fork(config.id.0 as u64);
        let trigger = SnapshotTrigger::new(config, &mut rng);
        Service {
            rng,
            ids: SessionIds::new(config.id, now.wall_ms),
            local: LocalState::new(config.tick),
            config: config.clone(),
            serving: None,
            hold: None,
            abandoned: BTreeSet::new(),
            lead: None,
            sessions: BTreeMap::new(),
            connections: BTreeMap::new(),
            granted_timeouts: BTreeMap::new(),
            opening: BTreeMap::new(),
            revalidating: BTreeMap::new(),
            waiting: BTreeMap::new(),
            forwarded_syncs: VecDeque::new(),
            refusals: Refusals::default(),
            applied: Zxid::ZERO,
            trigger,
            compacting: false,
            compacted: None,
            fault: None,
            fuzzy_upto: None,
            digests: Digests::default(),
        }
    }

    /// The role in which the server serves clients. `None` if it doesn't serve.
    pub fn serving(&self) -> Option<Serving> {
        self.serving
    }

    /// Connected sessions with their connections.
    pub fn connected(&self) -> impl Iterator<Item = (SessionId, ClientConnId)> + '_ {
        self.connections.iter().map(|(session, conn)| (*session, *conn))
    }

    /// While leading: all sessions with their deadlines.
    pub fn tracker(&self) -> Option<&SessionTracker> {
        self.lead.as_ref().map(|lead| &lead.tracker)
    }

    /// While leading: the number of syncs that are not answered yet.
    pub fn pending_syncs(&self) -> usize {
        self.lead.as_ref().map_or(0, |lead| lead.syncs.len())
    }

    /// While leading: when a session expires unless it is heard from.
    pub fn expires(&self, session: SessionId) -> Option<Instant> {
        self.lead.as_ref().and_then(|lead| lead.tracker.expires(session))
    }

    /// The committed configuration has changed.
    pub(super) fn members_changed(&mut self, members: &Ensemble) {
        self.config.ensemble = members.clone();
    }

    /// Writes the committed configuration into the znode `/zookeeper/config`, unless reconfiguration is enabled and the
    /// znode already has this version or a later one. (A reconfiguration writes the znode through its own transaction.)
    pub(super) fn show_members(&self, tree: &mut Tree, wall_ms: i64) {
        if self.config.standalone {
            return;
        }
        let members = &self.config.ensemble;
        let shown = tree.get(path::CONFIG).map_or(Zxid::ZERO, |node| node.stat().mzxid);
        let is_outdated = shown == Zxid::ZERO || shown.0 < members.version();
        if is_outdated || !self.config.reconfig.is_enabled() {
            tree.install_config(members.text().into(), members.version(), wall_ms);
        }
    }

    /// Like [`Service::show_members`], but also replaces members that an operator has changed in the files.
    pub(super) fn correct_members(&self, tree: &mut Tree, wall_ms: i64) {
        let members = &self.config.ensemble;
        let data = tree.get(path::CONFIG).and_then(|node| node.data_now()).unwrap_or_default();
        if self.config.standalone {
            if !data.is_empty() {
                tree.install_config(Bytes::new(), 0, wall_ms);
            }
            return;
        }

        let shown = core::str::from_utf8(&data).ok().and_then(|text| Ensemble::parse(text).ok());
        if shown.is_some_and(|shown| is_edited(members, &shown)) {
            tree.install_config(members.text().into(), members.version(), wall_ms);
        }
        self.show_members(tree, wall_ms);
    }

    pub(super) fn access(&self) -> Arc<AccessRules> {
        self.config.access.clone()
    }

    /// The tree was replaced by one whose last transaction is `applied`.
    pub(super) fn replaced(&mut self, applied: Zxid) {
        self.applied = applied;
        self.fuzzy_upto = None;
    }

    /// Whether this server has led or joined a leader since its tree was loaded.
    pub(super) fn has_had_leader(&self) -> bool {
        self.fuzzy_upto.is_some()
    }

    pub(super) fn checks_digest_of(&self, zxid: Zxid) -> bool {
        // A snapshot of Apache's server may already contain parts of the next transactions.
        let may_be_ahead = self.fuzzy_upto.is_none_or(|upto| zxid <= upto);
        !may_be_ahead && !self.config.ignore_digests
    }

    pub(super) fn fail(&mut self, why: HaltReason) {
        self.fault.get_or_insert(why);
    }

    pub(super) fn take_fault(&mut self) -> Option<HaltReason> {
        self.fault.take()
    }

    pub(super) fn next_deadline(&self, peer: &Peer) -> Option<(Instant, Deadline)> {
        let lead = self.lead.as_ref();
        // Sessions whose timeout has passed already wait for answers of the learners.
        let asked = peer.learners_asked_at();
        let deadlines = [
            lead.and_then(|lead| lead.tracker.next_deadline_after(asked)).map(|at| (at, Deadline::Session)),
            self.local.sessions.next_deadline().map(|at| (at, Deadline::Session)),
            lead.map(|lead| (lead.containers.next_deadline(), Deadline::Containers)),
            self.read_only_at().map(|at| (at, Deadline::ReadOnly)),
            self.hold_deadline().map(|at| (at, Deadline::Hold)),
            peer.stop_by().map(|at| (at, Deadline::Stop)),
        ];
        deadlines.into_iter().flatten().min_by_key(|(at, _)| *at)
    }

    pub(super) fn rules(&self) -> &ServiceRules {
        &self.config.service
    }
}

pub(super) fn close(fx: &mut Effects, conn: ClientConnId, why: CloseReason) {
    fx.push(Effect::ToClient { conn, msg: ToClient::Close(why) });
}

/// Whether an operator has edited the members in the configuration files. `shown` is what `/zookeeper/config` says. A
/// reconfiguration would have changed the version too, so other members with the same version, or with version 0, are
/// an edit.
fn is_edited(members: &Ensemble, shown: &Ensemble) -> bool {
    let has_other_version = members.version() != 0 && members.version() != shown.version();
    !has_other_version && !shown.is_like(members)
}
