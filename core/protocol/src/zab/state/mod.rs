//! The state that all roles share, and what a step passes between them, the replicated state and the service.

pub(super) mod contact;
pub(super) mod disk_lag;
pub(super) mod peer_info;
mod state_machine;

use crate::collections::{BTreeMap, BTreeSet};
use crate::config::{BrokenRule, Config, Ensemble, Membership};
use crate::disk_integrity::DiskIntegrity;
use crate::effect::{DropReason, Effect, Effects, Record};
use crate::id::{ConnId, Epoch, Lsn, ServerId, SessionId, Zxid};
use crate::lineage::Lineage;
use crate::protocol_event::{NotKept, ProtocolEvent, StandDown};
use crate::time::{Instant, Now};
use crate::wire::notification::Vote;
use crate::wire::peer::{Forwarded, PeerMsg};
use crate::zab::history::{Entry, History};
use crate::zab::state::disk_lag::DiskLag;
use crate::zab::state::peer_info::PeerInfo;
use alloc::boxed::Box;
use alloc::vec::Vec;
use bytes::Bytes;
pub use state_machine::StateMachine;

/// What the service has to know or do. Collected during a step, in order.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub enum PeerEvent {
    /// The initial history is committed and applied. This server leads, and may serve clients.
    Established,
    /// This server is in sync with its leader, and may serve clients as a follower or observer.
    Joined,
    /// The role ended. Stop serving clients.
    Stopped,
    /// A learner forwards a client's write or sync.
    Request { conn: ConnId, request: Forwarded },
    /// A learner asks whether a session is alive. If so, the learner serves it from now on, with this timeout.
    Revalidate { conn: ConnId, session: SessionId, timeout_ms: i32 },
    /// The leader's answer to a `Revalidate` of this server.
    Revalidated { session: SessionId, valid: bool },
    /// The leader's answer to the oldest `sync` request of this server's clients. It has nothing to do with the disk.
    Synced,
    /// A learner has heard from these sessions. Each comes with the timeout of its connection.
    Touched { conn: ConnId, sessions: Vec<(SessionId, i32)> },
    /// The connection to a learner ended, so its sessions have no server now.
    LearnerGone { conn: ConnId },
    /// With `keepClients`, an established role ends with this in place of `Stopped`. It has the last time at which this
    /// server knew of a working leader, or else the reason why clients must not wait for the next one.
    LeaderLost(Result<Instant, NotKept>),
    /// A learner has kept the clients of these sessions through the election. Each comes with its timeout.
    Claim { conn: ConnId, sessions: Vec<(SessionId, i32)> },
    /// The leader's answer to the oldest `Claim` of this server.
    Claimed { refused: Vec<(SessionId, i32)> },
}

/// The largest plausible distance between two epochs that servers know. Each election needs one epoch, and no server
/// misses this many elections.
pub(super) const EPOCHS_AHEAD: i64 = 1 << 24;

/// The state that a server keeps when its role changes: what is on disk, and its copy in memory.
///
/// Zab itself needs only these fields. The private ones are for broken links, lost data and changes of the members.
///
/// * `config` and `members`: who this server is, and who may vote.
/// * `accepted`, `current` and `history`: what the paper keeps on disk.
/// * `last_lsn` and `synced`: how much of that has reached the disk.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct PeerState {
    /// The configuration from the start of the process.
    #[cfg_attr(feature = "checkpoint", serde(with = "crate::checkpoint"))]
    pub config: Config,
    /// The committed and the proposed members of the ensemble.
    pub members: Membership,
    /// The highest epoch that this server has promised: the paper's `f.p`, and the file `acceptedEpoch`. It may still be on
    /// its way to the disk.
    pub accepted: Epoch,
    /// The highest epoch that another member is known to have promised to another leader. Epochs proposed here must be
    /// higher.
    pub(super) promised_elsewhere: Epoch,
    /// The epoch of the last leader whose history this server has taken over: the paper's `f.a`, and the file
    /// `currentEpoch`. It may still be on its way to the disk.
    pub current: Epoch,
    /// The end of the log, in memory: the paper's `h`.
    pub history: History,
    /// Whether the disk still has everything that was promised and acknowledged.
    pub integrity: DiskIntegrity,
    /// The disk is marked as having lost data, until the recovery from a leader is complete.
    pub(super) recovering: bool,
    /// It started without any data, and its driver says that there should be some.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "core::ops::Not::not"))]
    pub(super) misses_its_disk: bool,
    /// The recovery is complete when this storage effect is durable.
    pub(super) recovered_at: Option<Lsn>,
    /// The last storage effect that was requested.
    pub last_lsn: Lsn,
    /// The last storage effect that is durable.
    pub synced: Lsn,
    /// How much the disk still has to write.
    pub(super) lag: DiskLag,
    /// Sessions heard from since the last ping, to be reported to the leader.
    pub touched: BTreeMap<SessionId, i32>,
    /// Which history the data belongs to.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) lineage: Lineage,
    /// Counts the changes of the lineage that should be stored soon.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) lineage_version: u64,
    /// What the other servers have said about themselves.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) peers: BTreeMap<ServerId, PeerInfo>,
    /// The last leader or learner that this server has refused for its history, and the transaction that one of the two
    /// would have lost.
    #[cfg_attr(feature = "checkpoint", serde(default, rename = "refused_leader"))]
    pub(super) refused_server: Option<(ServerId, Zxid)>,
    /// The end of the only copy of the data, if this server is new and votes for that copy.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) only_copy: Option<Zxid>,
    /// The epoch and the end of a history that has every commit that this server has lost. See `extras/lost_data/needed_voter.rs`.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    pub(super) lost_history: Option<(Epoch, Zxid)>,
    /// How often in a row the disks of a quorum have not stored this server's epoch in time.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) slow_discoveries: u32,
    /// The newest members in the history at the start, if the configuration files had others.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) overruled_members: Option<Ensemble>,
    /// The copy of an Apache leader's state after a digest mismatch.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) leader_copy: LeaderCopy,
    /// The tree may contain transactions that are never committed. See `extras/whole_log.rs`.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) is_tree_tentative: bool,
    /// While leading: the servers that are short of disk or memory, if the others are a quorum.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) short_voters: BTreeSet<ServerId>,
    /// The leader's state that was installed last, if it is known to contain the history that it has replaced.
    #[cfg_attr(feature = "checkpoint", serde(skip))]
    pub(super) contained_in: Option<Zxid>,
    /// The zxid of the last TRUNC or SNAP, and how far the leader is known to have the history that it has changed.
    #[cfg_attr(feature = "checkpoint", serde(skip))]
    pub(super) shared_before: Option<(Zxid, Zxid)>,
}

/// How far the copy of an Apache leader's state has come. See `extras/foreign_data/leader_copy.rs`.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct LeaderCopy {
    /// When the other voters were last asked whom they follow.
    pub(super) asked_at: Option<Instant>,
    /// Whether this server has asked for the state. It doesn't matter whether that has succeeded.
    pub(super) is_requested: bool,
    /// The zxid of the state that it has got.
    pub(super) installed: Option<Zxid>,
}

/// What a step needs besides the role itself.
pub struct StepContext<'a> {
    /// The time.
    pub now: Now,
    /// The effects of the step.
    pub fx: &'a mut Effects,
    /// The replicated state.
    pub state_machine: &'a mut dyn StateMachine,
    /// Events for the service.
    pub events: &'a mut Vec<PeerEvent>,
}

impl StepContext<'_> {
    pub(super) fn send(&mut self, conn: ConnId, msg: PeerMsg) {
        self.fx.push_with(|| Effect::Send { conn, msg });
    }

    pub(super) fn drop_conn(&mut self, conn: ConnId, why: DropReason) {
        self.fx.push(Effect::Drop { conn, why });
    }
}

impl PeerState {
    pub(super) fn new(
        config: Config,
        (accepted, current): (Epoch, Epoch),
        history: History,
        integrity: DiskIntegrity,
    ) -> PeerState {
        // After a crash between writing an epoch's history and writing the epoch, the log is ahead of both epoch files.
        let accepted = accepted.max(current).max(history.last().epoch());
        let proposed = if config.reconfig.is_enabled() { config.proposed.clone() } else { None };
        let misses_its_disk = integrity.is_lost() && history.last() == Zxid::ZERO;

        PeerState {
            members: Membership { committed: config.ensemble.clone(), proposed },
            config,
            accepted,
            promised_elsewhere: Epoch(0),
            current,
            history,
            integrity,
            recovering: integrity.is_incomplete(),
            misses_its_disk,
            recovered_at: None,
            last_lsn: Lsn(0),
            synced: Lsn(0),
            lag: DiskLag::default(),
            touched: BTreeMap::new(),
            lineage: Lineage::default(),
            lineage_version: 0,
            peers: BTreeMap::new(),
            refused_server: None,
            only_copy: None,
            lost_history: None,
            slow_discoveries: 0,
            overruled_members: None,
            short_voters: BTreeSet::new(),
            leader_copy: LeaderCopy::default(),
            is_tree_tentative: false,
            contained_in: None,
            shared_before: None,
        }
    }

    /// Whether the simulator has disabled this rule.
    pub(super) fn breaks(&self, rule: BrokenRule) -> bool {
        self.config.broken == Some(rule)
    }

    /// Whether `a` is a better vote than `b`.
    pub(super) fn is_better_vote(&self, a: &Vote, b: &Vote) -> bool {
        if self.breaks(BrokenRule::IgnoreEpoch) {
            return (a.zxid, a.leader) > (b.zxid, b.leader);
        }
        // Votes are ordered by epoch, then by zxid, then by server id.
        a > b
    }

    /// Whether all storage effects are durable.
    pub fn is_all_synced(&self) -> bool {
        self.synced >= self.last_lsn
    }

    /// The end of the durable part of the history.
    pub fn durable(&self) -> Zxid {
        self.history.durable(self.synced)
    }

    /// Asks the driver to store a record. It is durable once `synced` has reached the returned number.
    pub(super) fn store(&mut self, record: Record, fx: &mut Effects) -> Lsn {
        self.last_lsn = Lsn(self.last_lsn.0 + 1);
        fx.push_with(|| Effect::Store { lsn: self.last_lsn, record });
        self.last_lsn
    }

    /// Appends a transaction. `change` is the configuration that it sets, if any.
    pub(super) fn append(&mut self, zxid: Zxid, txn: Bytes, change: Option<Box<Ensemble>>, cx: &mut StepContext<'_>) {
        if let Some(next) = change {
            self.propose_config(*next, cx);
        }
        let is_first_of_epoch = zxid.counter() == 1;
        if is_first_of_epoch {
            self.record_epoch_start(zxid.epoch(), &txn, cx.state_machine);
        }

        let lsn = self.store(Record::Txn { zxid, txn: txn.clone() }, cx.fx);
        self.lag.add(txn.len(), cx.now.mono);
        self.history.push(Entry { zxid, txn, lsn });
    }

    /// The first epoch that can't be genuine, as far as this server knows. Each election uses one epoch, so a server
    /// that names an epoch far ahead would use up all that are left. A server that has promised nothing yet can't tell.
    pub(super) fn epoch_limit(&self) -> Epoch {
        match self.accepted {
            Epoch(0) => Epoch::LAST,
            Epoch(accepted) => Epoch::LAST.min(Epoch(accepted.saturating_add(EPOCHS_AHEAD))),
        }
    }

    /// Stores the promise to follow no leader of an earlier epoch.
    pub(super) fn accept_epoch(&mut self, epoch: Epoch, fx: &mut Effects) -> Lsn {
        self.accepted = epoch;
        self.store(Record::AcceptedEpoch(epoch), fx)
    }

    /// Stores that the history, as it is now, is that of the leader of `epoch`.
    pub(super) fn begin_epoch(&mut self, epoch: Epoch, fx: &mut Effects) -> Lsn {
        self.current = epoch;
        self.record_voters();

        let lsn = self.store(Record::CurrentEpoch(epoch), fx);
        self.recovered_at = Some(lsn);
        lsn
    }

    /// Commits and applies every entry up to `upto`.
    pub(super) fn commit_upto(&mut self, upto: Zxid, cx: &mut StepContext<'_>) {
        while self.history.next_uncommitted().is_some_and(|entry| entry.zxid <= upto) {
            let Some(entry) = self.history.commit_next() else { break };
            cx.state_machine.look_ahead(&self.history);
            cx.fx.report(|| ProtocolEvent::Committed { zxid: entry.zxid });
            cx.state_machine.apply(entry.zxid, &entry.txn, cx.fx);
            if let Ok(Some(next)) = self.change_in(entry.zxid, &entry.txn, cx.state_machine) {
                self.activate(*next, cx);
            }
        }

        self.is_tree_tentative = false;
        self.record_commit(upto, cx.state_machine);
        self.history.trim(self.config.commit_log_count, self.synced);
    }

    /// The disk has completed writes.
    pub(super) fn update_disk_lag(&mut self, now: Instant) {
        let unwritten = self.history.entries().rev().take_while(|entry| entry.lsn > self.synced);
        self.lag.update(unwritten.map(|entry| entry.txn.len()), now);
    }

    /// Whether the disk has to catch up before more is committed.
    pub(super) fn is_disk_lagging(&self) -> bool {
        self.lag.is_over_limit()
    }

    /// Whether the disk has written none of the waiting transactions for as long as a leader waits for a silent follower.
    pub(super) fn is_disk_hung(&self, now: Instant) -> bool {
        self.lag.has_waited_longer_than(self.config.sync_time(), now)
    }
}

/// The result of a role's handler. An error ends the role.
pub type RoleOutcome = Result<(), StandDown>;
