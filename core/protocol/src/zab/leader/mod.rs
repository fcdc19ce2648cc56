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
//! broadcast        stores the transaction ◄───── PROPOSAL
//!                  ACK ────────────────────────► a quorum: the transaction is committed
//!                  applies it ◄───────────────── COMMIT
//! ```
//!
//! `establish.rs` has the first two phases, and `broadcast.rs` the third. A learner that joins later exchanges the same
//! packets, without waiting for a quorum.

mod broadcast;
mod earlier;
mod establish;
mod learners;
mod pings;

use crate::collections::{BTreeMap, BTreeSet, order};
use crate::config::BrokenRule;
use crate::effect::DropReason;
use crate::id::{ConnId, Epoch, Lsn, ServerId, Zxid};
use crate::protocol_event::{PhaseName, StandDown};
use crate::status::{Deadline, Timer, TimerKind};
use crate::time::Instant;
use crate::wire::peer::PeerMsg;
use crate::zab::state::{PeerEvent, PeerState, RoleOutcome, StepContext};
use alloc::vec::Vec;
use earlier::Supporters;
pub(super) use learners::Presence;
use learners::{LearnerConn, LearnerStep};
use pings::Pings;

/// The role of a leader.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Leader {
    /// Checkpoints and the simulator's digests contain the name of this field, so it has to stay.
    stage: LeaderStep,
    learners: BTreeMap<ConnId, LearnerConn>,
    /// When the current step times out (before broadcast).
    deadline: Instant,
    /// The voters that elected this leader (in discovery), in an earlier edition.
    supporters: Option<Supporters>,
    /// When the learners are pinged next (in broadcast).
    ping_at: Instant,
    /// Learners are pinged every half tick. The quorum is checked every full tick.
    half_tick: bool,
    /// How far the learners have answered the pings.
    pings: Pings,
    /// Proposals that are not committed yet, with the servers that have acknowledged them.
    outstanding: BTreeMap<Zxid, BTreeSet<ServerId>>,
    last_proposed: Zxid,
    /// The next leader after a reconfiguration. Once it is set, this leader commits nothing more, and only waits until
    /// its learners know about it.
    designated_leader: Option<ServerId>,
    /// The first proposal removes a voter and has its quorum. Its commit waits for this write of the new members.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    storing_members: Option<Lsn>,
    /// A reconfiguration that is not on this leader's disk yet. No learner hears of it or of later proposals.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    first_unsent: Option<Zxid>,
}

#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
enum LeaderStep {
    /// Collecting the epochs that the other servers have accepted.
    Discovery { heard: BTreeMap<ServerId, Epoch> },
    /// The leader's own promise is being written to disk.
    Promising { epoch: Epoch, lsn: Lsn },
    /// LEADERINFO is sent.
    Agreeing { epoch: Epoch, promised: BTreeSet<ServerId> },
    /// A quorum has promised the epoch. The learners are copying the history.
    Synchronization { epoch: Epoch, lsn: Lsn, synced_voters: BTreeSet<ServerId> },
    /// The leader is established.
    Broadcast { epoch: Epoch },
}

impl Leader {
    pub(super) fn new(state: &PeerState, now: Instant) -> Leader {
        Leader {
            stage: LeaderStep::Discovery { heard: BTreeMap::from([(state.config.id, state.accepted)]) },
            learners: BTreeMap::new(),
            deadline: now + state.discovery_time(),
            supporters: Supporters::as_earlier(state, now),
            ping_at: now,
            half_tick: false,
            pings: Pings::new(now),
            outstanding: BTreeMap::new(),
            last_proposed: Zxid::ZERO,
            designated_leader: None,
            storing_members: None,
            first_unsent: None,
        }
    }

    /// A leader that is established in the current epoch. Only for simulations.
    pub(super) fn resumed(state: &PeerState, learners: &[(ConnId, ServerId, Instant)], now: Instant) -> Leader {
        let (epoch, history) = (state.current, &state.history);
        let mut leader = Leader::new(state, now);
        leader.stage = LeaderStep::Broadcast { epoch };
        leader.last_proposed = history.last().max(epoch.start());
        leader.outstanding.extend(history.after(history.committed()).map(|entry| (entry.zxid, BTreeSet::new())));

        for &(conn, server, heard) in learners {
            let (votes, step) = (state.members.is_voter(server), LearnerStep::Serving);
            let learner = LearnerConn::new(server, votes, step, heard);
            leader.learners.insert(conn, learner);
            leader.pings.join(conn, server, votes, now);
            leader.pings.joined(conn);
        }
        leader
    }

    /// The epoch, once the leader is established.
    pub fn established(&self) -> Option<Epoch> {
        match self.stage {
            LeaderStep::Broadcast { epoch } => Some(epoch),
            _ => None,
        }
    }

    pub(super) fn phase(&self) -> PhaseName {
        match self.stage {
            LeaderStep::Discovery { .. } | LeaderStep::Promising { .. } | LeaderStep::Agreeing { .. } => {
                PhaseName::Discovery
            }
            LeaderStep::Synchronization { .. } => PhaseName::Synchronization,
            LeaderStep::Broadcast { .. } => PhaseName::Broadcast,
        }
    }

    pub(super) fn epoch(&self, state: &PeerState) -> Epoch {
        match self.stage {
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

    pub(super) fn has(&self, conn: ConnId) -> bool {
        self.learners.contains_key(&conn)
    }

    /// The connections of its learners.
    pub fn learner_connections(&self) -> impl Iterator<Item = (ConnId, ServerId)> + '_ {
        self.learners.iter().map(|(conn, learner)| (*conn, learner.server))
    }

    /// Proposals that are not committed yet, with the servers that have acknowledged them.
    pub fn outstanding(&self) -> impl DoubleEndedIterator<Item = (Zxid, &BTreeSet<ServerId>)> {
        self.outstanding.iter().map(|(z, s)| (*z, s))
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
        let holds = |step| matches!(step, LearnerStep::NewLeaderAcked | LearnerStep::Serving);
        self.learners.values().filter(|l| l.votes && holds(l.step)).map(|l| l.server).collect()
    }

    /// Learners that have the history and get every proposal.
    pub fn synced_learners(&self) -> impl Iterator<Item = ServerId> + '_ {
        self.learners.values().filter(|l| matches!(l.step, LearnerStep::Serving)).map(|l| l.server)
    }

    pub(super) fn timers(&self, state: &PeerState) -> Vec<Timer> {
        let config = &state.config;
        if !matches!(self.stage, LeaderStep::Broadcast { .. }) {
            let whole = if self.phase() == PhaseName::Discovery { state.discovery_time() } else { config.init_time() };
            return alloc::vec![Timer { what: TimerKind::Join, at: self.deadline, whole }];
        }
        let whole = config.sync_time();
        let tick = Timer { what: TimerKind::Tick, at: self.ping_at, whole: config.tick / 2 };
        // The leader stands down when silent voters leave it without a quorum.
        let mut silent: Vec<Instant> = self
            .learners
            .values()
            .filter(|l| l.votes && l.step.gets_proposals() && state.members.is_voter(l.server))
            .map(|l| l.oldest_unacked.map_or(l.heard, |(_, since)| since.min(l.heard)) + whole)
            .collect();
        order::sort_by(&mut silent, |a, b| b.cmp(a));
        let others = state.members.quorum_size().saturating_sub(1);
        let quorum = others.checked_sub(1).map(|last| {
            let at = silent.get(last).copied().unwrap_or(self.ping_at);
            Timer { what: TimerKind::QuorumSilent, at, whole }
        });
        quorum.into_iter().chain([tick]).collect()
    }

    pub(super) fn next_deadline(&self) -> (Instant, Deadline) {
        match (&self.stage, self.supporters.as_ref().map(Supporters::next_question)) {
            (LeaderStep::Broadcast { .. }, _) => (self.ping_at, Deadline::Tick),
            (LeaderStep::Discovery { .. }, Some(at)) if at < self.deadline => (at, Deadline::Notifications),
            _ => (self.deadline, Deadline::Join),
        }
    }

    /// `None` unless in broadcast. `Some(None)` if the counter is used up.
    pub(super) fn next_zxid(&self) -> Option<Option<Zxid>> {
        match self.stage {
            // Nothing that this leader proposes now could be committed.
            _ if self.designated_leader.is_some() => None,
            // The last counter value is never proposed.
            LeaderStep::Broadcast { .. } => Some(self.last_proposed.next().filter(|z| z.counter() != u32::MAX)),
            _ => None,
        }
    }

    /// Handles a learner's packet. A learner that violates the protocol is dropped, and the leader carries on.
    pub(super) fn on_packet(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        msg: PeerMsg,
        cx: &mut StepContext<'_>,
    ) -> RoleOutcome {
        // A learner that returns loses what is not committed, but the stored members rely on its acknowledgement.
        if self.storing_members.is_some() && !self.has(conn) {
            self.commit_first(state, cx);
        }

        let promised = match &msg {
            _ if self.has(conn) => None,
            PeerMsg::FollowerInfo { accepted, info } if state.members.member(info.server).is_some() => Some(*accepted),
            PeerMsg::ObserverInfo { accepted, info } if state.members.member(info.server).is_some() => Some(*accepted),
            _ => None,
        };
        let outcome = match msg {
            PeerMsg::FollowerInfo { accepted, info } => self.on_learner_info(state, conn, accepted, &info, true, cx),
            PeerMsg::ObserverInfo { accepted, info } => self.on_learner_info(state, conn, accepted, &info, false, cx),
            PeerMsg::Unknown { .. } => Ok(()),
            msg => self.on_learner_packet(state, conn, msg, cx),
        };

        match outcome {
            Ok(()) if promised.is_some_and(|promised| self.is_superseded_by(promised)) => {
                // The next leader must know this epoch, even if it hears of it too late from the member itself.
                state.promised_elsewhere = state.promised_elsewhere.max(promised.unwrap_or(Epoch(0)));
                if !state.breaks(BrokenRule::IgnoreEpoch) {
                    return Err(StandDown::StaleLeader);
                }
            }
            Ok(()) => {}
            Err(why) => {
                cx.drop_conn(conn, why);
                self.remove_learner(conn, cx);
            }
        }

        self.advance(state, cx)
    }

    /// Whether a member has promised a later epoch than this leader's, to a leader that was never established. That
    /// member can't follow this leader. A new election gives all servers an epoch above that promise. (With Apache's
    /// server, the member can't join until the leader changes for another reason.)
    fn is_superseded_by(&self, promised: Epoch) -> bool {
        match &self.stage {
            LeaderStep::Discovery { .. } | LeaderStep::Promising { .. } => false,
            LeaderStep::Agreeing { epoch, .. }
            | LeaderStep::Synchronization { epoch, .. }
            | LeaderStep::Broadcast { epoch } => promised > *epoch,
        }
    }

    fn on_learner_packet(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        msg: PeerMsg,
        cx: &mut StepContext<'_>,
    ) -> Result<(), DropReason> {
        let Some(learner) = self.learners.get_mut(&conn) else { return Ok(()) };

        // A follower that no longer hears this leader still forwards its clients' requests.
        let is_forwarded = matches!(msg, PeerMsg::Request(_) | PeerMsg::Revalidate { .. });
        if !(is_forwarded && learner.votes) || state.trusts_connections_as_earlier() {
            learner.heard = cx.now.mono;
        }

        match (learner.step, msg) {
            (LearnerStep::EpochSent, PeerMsg::AckEpoch { last, current }) => {
                self.on_epoch_ack(state, conn, last, current, cx)
            }
            (LearnerStep::Syncing, PeerMsg::Ack { zxid }) => {
                self.on_new_leader_ack(state, conn, zxid, cx);
                Ok(())
            }
            (LearnerStep::NewLeaderAcked | LearnerStep::Serving, PeerMsg::Ack { zxid }) => {
                self.on_ack(state, conn, zxid, cx);
                Ok(())
            }
            (
                LearnerStep::Syncing | LearnerStep::NewLeaderAcked | LearnerStep::Serving,
                PeerMsg::Pong { touched, .. },
            ) => {
                if !touched.is_empty() {
                    cx.events.push(PeerEvent::Touched { conn, sessions: touched });
                }
                let next = self.pings.answer(conn, &state.members, state.config.id, cx.now.mono);
                self.ping(cx.fx, next);
                Ok(())
            }
            (LearnerStep::Serving, PeerMsg::Request(request)) => {
                cx.events.push(PeerEvent::Request { conn, request });
                Ok(())
            }
            (LearnerStep::Serving, PeerMsg::Revalidate { session, timeout_ms }) => {
                cx.events.push(PeerEvent::Revalidate { conn, session, timeout_ms });
                Ok(())
            }
            (step, msg) => step.on_stray_packet(msg.name()),
        }
    }

    /// The leader counts for a quorum like a follower: only with what is on its disk.
    pub(super) fn on_synced(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) -> RoleOutcome {
        self.send_stored_change(state, cx);

        let durable = state.durable();
        let me = state.config.id;
        let ready: Vec<_> =
            self.outstanding.range(..=durable).filter(|(_, acks)| !acks.contains(&me)).map(|(z, _)| *z).collect();
        for zxid in ready {
            self.acknowledge(state, me, zxid, cx);
        }

        // This includes commits that were held back because the disk was lagging.
        self.commit_acknowledged(state, cx);
        self.advance(state, cx)
    }

    pub(super) fn on_closed(&mut self, conn: ConnId, cx: &mut StepContext<'_>) -> RoleOutcome {
        let server = self.learners.get(&conn).map(|l| l.server);
        self.remove_learner(conn, cx);
        // The designated leader knows its role, so the others can join it.
        if self.designated_leader.is_some() && server == self.designated_leader {
            Err(StandDown::Reconfigured)
        } else {
            Ok(())
        }
    }

    /// Removes a learner whose connection ended. Its acknowledgements of uncommitted transactions no longer count,
    /// because its log may be truncated when it comes back.
    fn remove_learner(&mut self, conn: ConnId, cx: &mut StepContext<'_>) {
        let Some(learner) = self.learners.remove(&conn) else { return };
        self.pings.leave(conn);
        for acks in self.outstanding.values_mut() {
            acks.remove(&learner.server);
        }
        cx.events.push(PeerEvent::LearnerGone { conn });
    }

    /// Stands down if this leader can't make progress, so that the others can elect one that can. Otherwise it pings.
    pub(super) fn on_tick(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) -> RoleOutcome {
        let now = cx.now.mono;
        if !matches!(self.stage, LeaderStep::Broadcast { .. }) {
            if now < self.deadline {
                return Ok(());
            }
            if matches!(self.stage, LeaderStep::Promising { .. } | LeaderStep::Agreeing { .. }) {
                state.slow_discoveries = state.slow_discoveries.saturating_add(1);
            }
            return Err(StandDown::NoQuorumInTime);
        }
        if now < self.ping_at {
            return Ok(());
        }
        if self.designated_leader.is_some() {
            return Err(StandDown::Reconfigured);
        }

        // Another server can lead instead, even if the others could still commit without this disk: all that they
        // commit would stay in memory here. The followers need not be a quorum for that: a server that can't connect
        // to this leader may help to elect the next one. A server with a hung disk takes no part in the election.
        if state.is_disk_hung(now) && state.can_be_replaced() {
            return Err(StandDown::DiskHangs);
        }

        self.ping_at = now + state.config.tick / 2;
        self.half_tick = !self.half_tick;
        self.send_awaited_snapshots(state, cx);
        self.update_history_hold(state);

        self.drop_silent_learners(state, cx);
        if !self.half_tick && !self.has_live_quorum(state, now) {
            return Err(StandDown::LostQuorum);
        }

        self.pings.ask_all(now);
        // Learners that are still joining take the ping as a sign of life.
        let all = self.learners.iter().filter(|(_, l)| l.step.gets_proposals()).map(|(conn, _)| *conn).collect();
        self.ping(cx.fx, all);
        Ok(())
    }

    /// Drops learners that are silent or acknowledge nothing. Their packets would pile up in memory.
    fn drop_silent_learners(&mut self, state: &PeerState, cx: &mut StepContext<'_>) {
        let now = cx.now.mono;
        let patience = state.config.sync_time();
        let silent: Vec<_> = self
            .learners
            .iter()
            .filter(|(_, l)| {
                let is_busy = l.step != LearnerStep::Serving || l.is_applying_history;
                let limit = if is_busy { state.config.init_time() } else { patience };
                l.heard + limit < now || l.oldest_unacked.is_some_and(|(_, since)| since + limit < now)
            })
            .map(|(c, _)| *c)
            .collect();

        for conn in silent {
            cx.drop_conn(conn, DropReason::Silent);
            self.remove_learner(conn, cx);
        }
    }

    /// Whether the connected learners can still commit. Safety doesn't depend on this: each commit needs a quorum.
    fn has_live_quorum(&self, state: &PeerState, now: Instant) -> bool {
        // One that joins may keep its connection for `initLimit`, but only data explains so long a silence.
        let is_silent = |l: &LearnerConn| {
            !l.is_loading() && l.heard + state.config.sync_time() < now && !state.trusts_connections_as_earlier()
        };
        // A new voter that has joined as an observer acknowledges nothing.
        let counts = |l: &&LearnerConn| l.step.gets_proposals() && (l.votes || !state.knows_peers()) && !is_silent(l);
        let mut alive: BTreeSet<_> = self.learners.values().filter(counts).map(|l| l.server).collect();
        alive.insert(state.config.id);
        state.members.has_quorum(&alive) && state.excludes_other_leaders(&alive)
    }
}
