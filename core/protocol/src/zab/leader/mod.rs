//! The leader's side of the protocol: discovery, synchronisation, broadcast.
//!
//! ```text
//!                  learner                       leader
//! discovery        FOLLOWERINFO ───────────────► a quorum: chooses a higher epoch, stores it
//!                  stores the promise ◄───────── LEADERINFO
//!                  ACKEPOCH ───────────────────► a quorum: the epoch belongs to this leader
//! synchronisation  stores history and epoch ◄─── DIFF, TRUNC or SNAP, transactions, NEWLEADER
//!                  ACK ────────────────────────► a quorum: the history is committed
//!                  serves clients ◄───────────── UPTODATE
//!                  ACK ────────────────────────► its answers to pings count from now on
//! broadcast        stores the transaction ◄───── PROPOSAL
//!                  ACK ────────────────────────► a quorum: the transaction is committed
//!                  applies it ◄───────────────── COMMIT
//! ```
//!
//! Each phase has its own file: `discovery.rs`, `synchronization.rs` and `broadcast.rs`. A learner that joins later
//! exchanges the same packets, without waiting for a quorum (steps l.3.3 and l.3.4).
//!
//! The leader is also one of its voters. It sends itself no packets, but counts for a quorum only with what is on its
//! disk, like any other.
//!
//! `learners.rs` records how far each learner is, and `timeouts.rs` decides when the leader gives up. A first reading
//! can skip `from_disk.rs` and `pings.rs`.

mod broadcast;
mod discovery;
mod from_disk;
mod learners;
mod pings;
mod synchronization;
mod timeouts;

use crate::collections::{BTreeMap, BTreeSet};
use crate::effect::DropReason;
use crate::id::{ConnId, Epoch, Lsn, ServerId, Zxid};
use crate::protocol_event::{PhaseName, StandDown};
use crate::time::Instant;
use crate::wire::peer::PeerMsg;
use crate::zab::state::{PeerEvent, PeerState, RoleOutcome, StepContext};
use discovery::Greeting;
pub(super) use learners::Presence;
use learners::{LearnerConn, LearnerProgress};
use pings::Pings;

/// The role of a leader.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Leader {
    /// How far it has come.
    #[cfg_attr(feature = "checkpoint", serde(rename = "stage"))]
    step: LeaderStep,
    learners: BTreeMap<ConnId, LearnerConn>,
    /// When the current step times out (before broadcast).
    deadline: Instant,
    /// When the learners are pinged next (in broadcast).
    ping_at: Instant,
    /// Learners are pinged every half tick. The quorum is checked every full tick.
    half_tick: bool,
    /// How far the learners have answered the pings.
    pings: Pings,
    /// Proposals that are not committed yet, with the servers that have acknowledged them.
    outstanding: BTreeMap<Zxid, BTreeSet<ServerId>>,
    /// The last zxid proposed in this epoch, or the start of the epoch.
    last_proposed: Zxid,
    /// The next leader after a reconfiguration. Once it is set, this leader commits nothing more, and only waits until
    /// its learners know about it.
    designated_leader: Option<ServerId>,
    /// The oldest open proposal removes a voter and has its quorum. Its commit waits for this write of the new members.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    storing_members: Option<Lsn>,
    /// A reconfiguration that is not on this leader's disk yet. No learner hears of it or of later proposals.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    first_unsent: Option<Zxid>,
    /// What `followed_at` was when the next leader was named. The learners leave as soon as they hear of that.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    followed_before_transfer: Option<Instant>,
}

/// What the leader waits for. The first three steps are the discovery.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
enum LeaderStep {
    /// Collecting the epochs that the other servers have accepted.
    Discovery { heard: BTreeMap<ServerId, Epoch> },
    /// The leader's own promise is being written to disk.
    Promising { epoch: Epoch, lsn: Lsn },
    /// LEADERINFO is sent. Collecting the promises.
    Agreeing { epoch: Epoch, promised: BTreeSet<ServerId> },
    /// A quorum has promised the epoch. The learners are copying the history. `lsn` stores the leader's own epoch.
    Synchronization { epoch: Epoch, lsn: Lsn, synced_voters: BTreeSet<ServerId> },
    /// The leader is established.
    Broadcast { epoch: Epoch },
}

impl Leader {
    pub(super) fn new(state: &PeerState, now: Instant) -> Leader {
        Leader {
            step: LeaderStep::Discovery { heard: BTreeMap::from([(state.config.id, state.accepted)]) },
            learners: BTreeMap::new(),
            deadline: now + state.discovery_time(),
            ping_at: now,
            half_tick: false,
            pings: Pings::new(now),
            outstanding: BTreeMap::new(),
            last_proposed: Zxid::ZERO,
            designated_leader: None,
            storing_members: None,
            first_unsent: None,
            followed_before_transfer: None,
        }
    }

    /// A leader that is established in the current epoch. Only for simulations.
    pub(super) fn resumed(state: &PeerState, learners: &[(ConnId, ServerId, Instant)], now: Instant) -> Leader {
        let epoch = state.current;
        let history = &state.history;
        let mut leader = Leader::new(state, now);
        leader.step = LeaderStep::Broadcast { epoch };
        leader.last_proposed = history.last().max(epoch.start());
        leader.outstanding.extend(history.after(history.committed()).map(|entry| (entry.zxid, BTreeSet::new())));

        for &(conn, server, heard) in learners {
            let is_follower = state.members.is_voter(server);
            leader.learners.insert(conn, LearnerConn::new(server, is_follower, LearnerProgress::Serving, heard));
            leader.pings.join(conn, server, is_follower, now);
            leader.pings.joined(conn);
        }
        leader
    }

    /// The epoch, once the leader is established.
    pub fn established(&self) -> Option<Epoch> {
        match self.step {
            LeaderStep::Broadcast { epoch } => Some(epoch),
            _ => None,
        }
    }

    pub(super) fn phase(&self) -> PhaseName {
        match self.step {
            LeaderStep::Discovery { .. } | LeaderStep::Promising { .. } | LeaderStep::Agreeing { .. } => {
                PhaseName::Discovery
            }
            LeaderStep::Synchronization { .. } => PhaseName::Synchronization,
            LeaderStep::Broadcast { .. } => PhaseName::Broadcast,
        }
    }

    pub(super) fn epoch(&self, state: &PeerState) -> Epoch {
        match self.step {
            LeaderStep::Discovery { .. } => state.current,
            LeaderStep::Promising { epoch, .. }
            | LeaderStep::Agreeing { epoch, .. }
            | LeaderStep::Synchronization { epoch, .. }
            | LeaderStep::Broadcast { epoch } => epoch,
        }
    }

    /// The connections of all learners.
    pub fn connections(&self) -> impl Iterator<Item = ConnId> + '_ {
        self.learners.keys().copied()
    }

    pub(super) fn has_learner_on(&self, conn: ConnId) -> bool {
        self.learners.contains_key(&conn)
    }

    /// The connections of its learners.
    pub fn learner_connections(&self) -> impl Iterator<Item = (ConnId, ServerId)> + '_ {
        self.learners.iter().map(|(conn, learner)| (*conn, learner.server))
    }

    /// Proposals that are not committed yet, with the servers that have acknowledged them.
    pub fn outstanding(&self) -> impl DoubleEndedIterator<Item = (Zxid, &BTreeSet<ServerId>)> {
        self.outstanding.iter().map(|(zxid, acks)| (*zxid, acks))
    }

    /// The last zxid proposed in this epoch, or the start of the epoch.
    pub fn last_proposed(&self) -> Zxid {
        self.last_proposed
    }

    /// The next leader, if a reconfiguration has named one.
    pub(super) fn designated_leader(&self) -> Option<ServerId> {
        self.designated_leader
    }

    /// Followers that have the initial history on their disks.
    pub(super) fn followers_in_sync(&self) -> BTreeSet<ServerId> {
        let in_sync = self.learners.values().filter(|learner| learner.is_follower && learner.step.has_history());
        in_sync.map(|learner| learner.server).collect()
    }

    /// Learners that have the history and get every proposal.
    pub fn synced_learners(&self) -> impl Iterator<Item = ServerId> + '_ {
        self.learners.values().filter(|learner| learner.step == LearnerProgress::Serving).map(|learner| learner.server)
    }

    /// When the last packet of this learner has arrived. `None` if it is not connected.
    pub fn last_heard(&self, server: ServerId) -> Option<Instant> {
        self.learners.values().filter(|learner| learner.server == server).map(|learner| learner.heard).max()
    }

    /// Moves through the steps as far as possible. Each one waits for a quorum or for the disk.
    pub(super) fn advance(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) -> RoleOutcome {
        // Most calls come during the broadcast, which has no further step.
        if self.established().is_some() {
            return Ok(());
        }

        self.try_choose_epoch(state, cx)?;
        self.try_announce_epoch(state, cx);
        self.try_begin_synchronization(state, cx);
        self.try_count_own_history(state, cx);
        self.try_establish(state, cx);
        Ok(())
    }

    /// Handles a learner's packet. A learner that violates the protocol is dropped, and the leader carries on.
    pub(super) fn on_packet(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        msg: PeerMsg,
        cx: &mut StepContext<'_>,
    ) -> RoleOutcome {
        // Suppose that a reconfiguration has its quorum, and this leader is already storing the new members as committed.
        // A learner that returns now would be truncated to the last commit, and so lose a copy that this quorum has
        // counted. So commit the change first.
        if self.storing_members.is_some() && !self.has_learner_on(conn) {
            self.commit_first(state, cx);
        }

        match msg {
            PeerMsg::FollowerInfo { accepted, info } => {
                self.on_greeting(state, conn, &Greeting { accepted, info, is_follower: true }, cx)?;
            }
            PeerMsg::ObserverInfo { accepted, info } => {
                self.on_greeting(state, conn, &Greeting { accepted, info, is_follower: false }, cx)?;
            }
            // A later version may know more packets.
            // `intercept_for_room` has taken a shortage already.
            PeerMsg::Shortage(_) | PeerMsg::Unknown { .. } => {}
            msg => {
                if let Err(why) = self.on_learner_packet(state, conn, msg, cx) {
                    self.drop_learner(conn, why, cx);
                }
            }
        }

        self.advance(state, cx)
    }

    /// Passes a packet to the step of its learner. An error says why that learner must be dropped.
    fn on_learner_packet(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        msg: PeerMsg,
        cx: &mut StepContext<'_>,
    ) -> Result<(), DropReason> {
        let Some(learner) = self.learners.get_mut(&conn) else { return Ok(()) };

        // Suppose that the link fails only from this leader to a follower. That follower still forwards its clients'
        // requests, but acknowledges nothing. So those packets don't show that it can help with a commit.
        let is_forwarded = matches!(msg, PeerMsg::Request(_) | PeerMsg::Revalidate { .. });
        let is_sign_of_life = !is_forwarded || !learner.is_follower;
        if is_sign_of_life {
            learner.heard = cx.now.mono;
        }

        match (learner.step, msg) {
            (LearnerProgress::EpochSent, PeerMsg::AckEpoch { last, current }) => {
                self.on_epoch_ack(state, conn, last, current, cx)
            }
            (LearnerProgress::Syncing, PeerMsg::Ack { zxid }) => {
                self.on_new_leader_ack(state, conn, zxid, cx);
                Ok(())
            }
            (LearnerProgress::NewLeaderAcked | LearnerProgress::Serving, PeerMsg::Ack { zxid }) => {
                self.on_ack(state, conn, zxid, cx);
                Ok(())
            }
            (
                LearnerProgress::Syncing | LearnerProgress::NewLeaderAcked | LearnerProgress::Serving,
                PeerMsg::Pong { touched, .. },
            ) => {
                self.on_pong(state, conn, touched, cx);
                Ok(())
            }
            (LearnerProgress::Serving, PeerMsg::Request(request)) => {
                cx.events.push(PeerEvent::Request { conn, request });
                Ok(())
            }
            (LearnerProgress::Serving, PeerMsg::Revalidate { session, timeout_ms }) => {
                cx.events.push(PeerEvent::Revalidate { conn, session, timeout_ms });
                Ok(())
            }
            (LearnerProgress::Serving, PeerMsg::Claim { sessions }) => {
                cx.events.push(PeerEvent::Claim { conn, sessions });
                Ok(())
            }
            (step, msg) => step.on_stray_packet(msg.name()),
        }
    }

    /// More is on this server's disk, so the leader may count itself for more quorums.
    pub(super) fn on_synced(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) -> RoleOutcome {
        self.send_stored_change(state, cx);
        self.acknowledge_own_log(state, cx);

        // This includes commits that were held back because the disk was lagging.
        self.commit_acknowledged(state, cx);
        self.advance(state, cx)
    }

    /// The connection to a learner has ended. `timeouts.rs` notices if too few are left.
    pub(super) fn on_closed(&mut self, conn: ConnId, cx: &mut StepContext<'_>) -> RoleOutcome {
        let server = self.learners.get(&conn).map(|learner| learner.server);
        self.remove_learner(conn, cx);

        // The next leader has left to begin its role, so the others can join it.
        if server.is_some() && server == self.designated_leader {
            return Err(StandDown::Reconfigured);
        }
        Ok(())
    }

    fn drop_learner(&mut self, conn: ConnId, why: DropReason, cx: &mut StepContext<'_>) {
        cx.drop_conn(conn, why);
        self.remove_learner(conn, cx);
    }

    /// Forgets a learner whose connection has ended.
    fn remove_learner(&mut self, conn: ConnId, cx: &mut StepContext<'_>) {
        let Some(learner) = self.learners.remove(&conn) else { return };
        self.pings.leave(conn);

        // Suppose that it has acknowledged a proposal that still waits for its quorum. When it comes back, its log is
        // truncated to the last commit. A commit that counted the old ACK would then be on too few disks.
        for acks in self.outstanding.values_mut() {
            acks.remove(&learner.server);
        }
        cx.events.push(PeerEvent::LearnerGone { conn });
    }
}
