//! The learner's side of the protocol, for followers and observers: discovery, synchronisation, broadcast.

use crate::config::{BrokenRule, MemberKind};
use crate::effect::{DropReason, Effect};
use crate::error::Violation;
use crate::id::{ConnId, Epoch, Lsn, ServerId, Zxid};
use crate::protocol_event::{PhaseName, ProtocolEvent, StandDown, SyncKind};
use crate::status::{Deadline, Timer, TimerKind};
use crate::time::Instant;
use crate::wire::peer::{LearnerInfo, PROTOCOL_VERSION, PeerMsg};
use crate::zab::state::{PeerEvent, PeerState, RoleOutcome, StepContext, change_in};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;

/// How often a learner tries to connect to the leader. If the learner ended its election early, it tries for longer: a
/// leader that runs Apache's server waits for the end of the election before it opens its port.
const TRIES: u32 = 5;
/// The pause between two attempts.
const RETRY: Duration = Duration::from_millis(100);
/// The most attempts, if the leader keeps saying that it is about to end its election.
const MOST_TRIES: u32 = 30;

/// The role of a follower or observer.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Learner {
    leader: ServerId,
    votes: bool,
    step: Step,
    tries: u32,
    /// When the last attempt began.
    dialled_at: Instant,
    /// The limit for `tries`.
    max_tries: u32,
    /// When the current step times out.
    deadline: Instant,
    /// The log could not be truncated where this leader wanted it. The learner then claims to have an empty log, so
    /// that the leader sends its whole state. Other leaders must not get this claim.
    needs_snapshot: bool,
    /// The epoch in which the leader says it is established. Set if this server has lost data and must not help to
    /// establish a leader: see `zab/data_loss.rs`.
    required_epoch: Option<Epoch>,
    /// The version of the leader's newest configuration, from NEWLEADER.
    announced_config: Option<i64>,
    /// The version of the configuration in force when the learner started.
    joined_under: i64,
    /// The leader to follow next, without an election, after a reconfiguration.
    next: Option<ServerId>,
    /// Whether a reconfiguration has named the leader, not an election.
    is_designated: bool,
    /// The leader is not asked whether it leads before this attempt.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    ask_from: u32,
}

#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
enum Step {
    /// Waiting for `Connected` or `DialFailed`.
    Dialling,
    /// Waiting for the next attempt.
    Pausing { until: Instant },
    /// FOLLOWERINFO is sent.
    AwaitEpoch { conn: ConnId },
    /// The promised epoch is being written to disk. `answer` is sent once it is durable.
    Promising { conn: ConnId, epoch: Epoch, lsn: Lsn, answer: PeerMsg },
    /// ACKEPOCH is sent.
    AwaitSync { conn: ConnId, epoch: Epoch },
    /// Receiving the history. Everything up to `commit_point` is committed once the leader sends UPTODATE.
    Receiving { conn: ConnId, epoch: Epoch, commit_point: Zxid },
    /// The history is complete and is being written to disk, followed by its epoch. The acknowledgement of NEWLEADER
    /// covers it up to `acked`. Later transactions are acknowledged one by one.
    PersistingSync { conn: ConnId, epoch: Epoch, commit_point: Zxid, acked: Zxid, lsn: Lsn },
    /// NEWLEADER is acknowledged, with everything up to `acked`.
    AwaitUpToDate { conn: ConnId, epoch: Epoch, commit_point: Zxid, acked: Zxid },
    /// In sync. Clients are served.
    Serving { conn: ConnId, epoch: Epoch, acked: Zxid },
}

impl Learner {
    /// `vote_epoch`: the epoch in the vote for the leader.
    pub(super) fn new(state: &PeerState, leader: ServerId, vote_epoch: Epoch, cx: &mut StepContext<'_>) -> Learner {
        cx.fx.push(Effect::Dial { to: leader });
        let more = if state.config.skip_finalize_wait { state.config.finalize_wait } else { Duration::ZERO };
        let more = u32::try_from(more.as_millis() / RETRY.as_millis()).unwrap_or(0);
        Learner {
            leader,
            votes: state.joins_as() == MemberKind::Participant,
            step: Step::Dialling,
            tries: 1,
            dialled_at: cx.now.mono,
            max_tries: TRIES.saturating_add(more),
            deadline: cx.now.mono + state.config.init_time(),
            needs_snapshot: false,
            required_epoch: state.integrity.is_lost().then_some(vote_epoch),
            announced_config: None,
            joined_under: state.members.committed.version(),
            next: None,
            is_designated: false,
            ask_from: 0,
        }
    }

    /// Whether this server follows, as opposed to observes.
    pub(super) fn follows(&self) -> bool {
        self.votes
    }

    /// The leader to follow next, if a reconfiguration has named one.
    pub(super) fn next_leader(&self) -> Option<ServerId> {
        self.next
    }

    /// The leader.
    pub fn leader(&self) -> ServerId {
        self.leader
    }

    /// Whether the leader was elected and has not answered yet. It may turn out not to lead. A leader that a
    /// reconfiguration has named needs a moment until it knows that.
    pub(super) fn awaits_answer(&self) -> bool {
        !self.is_designated && matches!(self.step, Step::Dialling | Step::Pausing { .. } | Step::AwaitEpoch { .. })
    }

    /// A reconfiguration has named this leader.
    pub(super) fn set_designated(&mut self) {
        self.is_designated = true;
    }

    /// Whether an attempt to connect to the leader has failed, or has been without an answer for `patience`.
    pub(super) fn has_failed(&self, now: Instant, patience: Duration) -> bool {
        let is_silent = matches!(self.step, Step::Dialling) && self.dialled_at + patience <= now;
        self.tries > 1 || is_silent || matches!(self.step, Step::Pausing { .. })
    }

    /// Whether to ask the leader if it leads: an attempt to connect has failed just now, and another will follow.
    pub(super) fn is_time_to_ask(&self, now: Instant) -> bool {
        self.tries >= self.ask_from && matches!(self.step, Step::Pausing { until } if until == now + RETRY)
    }

    /// The leader still waits for a better vote. Apache's server restarts that wait with every notification, so it would
    /// never lead if it were asked after each attempt.
    pub(super) fn let_leader_finish(&mut self) {
        if self.tries > self.max_tries {
            return;
        }
        // The pauses grow, because the questions of several learners add up.
        self.ask_from = self.tries.saturating_mul(2).saturating_add(TRIES - 1);
        self.max_tries = self.max_tries.max(MOST_TRIES.min(self.ask_from.saturating_add(2 * TRIES)));
    }

    /// The connection to the leader.
    pub fn connection(&self) -> Option<ConnId> {
        match self.step {
            Step::Dialling | Step::Pausing { .. } => None,
            Step::AwaitEpoch { conn }
            | Step::Promising { conn, .. }
            | Step::AwaitSync { conn, .. }
            | Step::Receiving { conn, .. }
            | Step::PersistingSync { conn, .. }
            | Step::AwaitUpToDate { conn, .. }
            | Step::Serving { conn, .. } => Some(conn),
        }
    }

    /// The epoch, once this server is in sync.
    pub fn established(&self) -> Option<Epoch> {
        match self.step {
            Step::Serving { epoch, .. } => Some(epoch),
            _ => None,
        }
    }

    pub(super) fn phase(&self) -> PhaseName {
        match self.step {
            Step::Dialling
            | Step::Pausing { .. }
            | Step::AwaitEpoch { .. }
            | Step::Promising { .. }
            | Step::AwaitSync { .. } => PhaseName::Discovery,
            Step::Receiving { .. } | Step::PersistingSync { .. } | Step::AwaitUpToDate { .. } => {
                PhaseName::Synchronization
            }
            Step::Serving { .. } => PhaseName::Broadcast,
        }
    }

    pub(super) fn epoch(&self, state: &PeerState) -> Epoch {
        match self.step {
            Step::Dialling | Step::Pausing { .. } | Step::AwaitEpoch { .. } => state.current,
            Step::Promising { epoch, .. }
            | Step::AwaitSync { epoch, .. }
            | Step::Receiving { epoch, .. }
            | Step::PersistingSync { epoch, .. }
            | Step::AwaitUpToDate { epoch, .. }
            | Step::Serving { epoch, .. } => epoch,
        }
    }

    pub(super) fn timers(&self, state: &PeerState) -> Vec<Timer> {
        let config = &state.config;
        let main = match self.step {
            Step::Serving { .. } => {
                Timer { what: TimerKind::LeaderSilent, at: self.deadline, whole: config.sync_time() }
            }
            _ => Timer { what: TimerKind::Join, at: self.deadline, whole: config.init_time() },
        };
        let redial = match self.step {
            Step::Pausing { until } => Some(Timer { what: TimerKind::Redial, at: until, whole: RETRY }),
            _ => None,
        };
        [main].into_iter().chain(redial).collect()
    }

    pub(super) fn next_deadline(&self) -> (Instant, Deadline) {
        match self.step {
            Step::Pausing { until } if until < self.deadline => (until, Deadline::Redial),
            Step::Serving { .. } | Step::AwaitUpToDate { .. } => (self.deadline, Deadline::LeaderSilent),
            _ => (self.deadline, Deadline::Join),
        }
    }

    pub(super) fn on_connected(&mut self, state: &mut PeerState, to: ServerId, conn: ConnId, cx: &mut StepContext<'_>) {
        if to != self.leader || !matches!(self.step, Step::Dialling) {
            cx.drop_conn(conn, DropReason::RoleChanged);
            return;
        }
        let info = LearnerInfo {
            server: state.config.id,
            protocol: PROTOCOL_VERSION,
            config_version: state.members.committed.version(),
        };
        let accepted = state.accepted;
        let greeting = if self.votes {
            PeerMsg::FollowerInfo { accepted, info }
        } else {
            PeerMsg::ObserverInfo { accepted, info }
        };
        cx.send(conn, greeting);
        self.step = Step::AwaitEpoch { conn };
    }

    pub(super) fn on_dial_failed(&mut self, to: ServerId, cx: &mut StepContext<'_>) -> RoleOutcome {
        if to != self.leader || !matches!(self.step, Step::Dialling) { Ok(()) } else { self.try_again(cx) }
    }

    fn try_again(&mut self, cx: &mut StepContext<'_>) -> RoleOutcome {
        if self.tries >= self.max_tries {
            return Err(StandDown::LeaderUnreachable);
        }
        self.step = Step::Pausing { until: cx.now.mono + RETRY };
        Ok(())
    }

    pub(super) fn on_closed(&mut self, conn: ConnId, cx: &mut StepContext<'_>) -> RoleOutcome {
        if self.connection() != Some(conn) {
            return Ok(());
        }
        match self.step {
            // The other server may not know yet that it was elected.
            Step::AwaitEpoch { .. } => self.try_again(cx),
            _ => Err(StandDown::LeaderGone),
        }
    }

    pub(super) fn on_tick(&mut self, cx: &mut StepContext<'_>) -> RoleOutcome {
        let now = cx.now.mono;
        if now >= self.deadline {
            return Err(match self.step {
                Step::Serving { .. } | Step::AwaitUpToDate { .. } => StandDown::LeaderSilent,
                Step::Dialling | Step::Pausing { .. } => StandDown::LeaderUnreachable,
                _ => StandDown::NoQuorumInTime,
            });
        }
        if let Step::Pausing { until } = self.step
            && now >= until
        {
            if self.tries > self.max_tries {
                return Err(StandDown::LeaderNotEstablished);
            }
            self.tries += 1;
            self.dialled_at = now;
            self.step = Step::Dialling;
            cx.fx.push(Effect::Dial { to: self.leader });
        }
        Ok(())
    }

    pub(super) fn on_synced(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) -> RoleOutcome {
        match &self.step {
            Step::Promising { conn, epoch, lsn, answer } if state.synced >= *lsn => {
                cx.fx.report(|| ProtocolEvent::EpochAccepted { epoch: *epoch });
                let (conn, epoch) = (*conn, *epoch);
                cx.send(conn, answer.clone());
                self.step = Step::AwaitSync { conn, epoch };
            }
            Step::PersistingSync { conn, epoch, commit_point, acked, lsn } if state.synced >= *lsn => {
                let (conn, epoch, commit_point, acked) = (*conn, *epoch, *commit_point, *acked);
                cx.send(conn, PeerMsg::Ack { zxid: epoch.start() });
                self.step = Step::AwaitUpToDate { conn, epoch, commit_point, acked };
                // The leader may still be waiting for other servers. It doesn't ping before it is established.
                self.deadline = cx.now.mono + state.config.init_time();
            }
            _ => {}
        }
        self.acknowledge(state, cx);
        Ok(())
    }

    /// Acknowledges all transactions that are durable now, one by one and in order.
    fn acknowledge(&mut self, state: &PeerState, cx: &mut StepContext<'_>) {
        if !self.votes {
            return;
        }
        let early = state.breaks(BrokenRule::AckBeforeSync);
        let durable = if early { state.history.last() } else { state.durable() };
        if let Step::AwaitUpToDate { conn, acked, .. } | Step::Serving { conn, acked, .. } = &mut self.step {
            let conn = *conn;
            for entry in state.history.after(*acked).take_while(|e| e.zxid <= durable) {
                cx.send(conn, PeerMsg::Ack { zxid: entry.zxid });
                *acked = entry.zxid;
            }
        }
    }

    pub(super) fn on_packet(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        msg: PeerMsg,
        cx: &mut StepContext<'_>,
    ) -> RoleOutcome {
        if self.connection() != Some(conn) {
            return Ok(());
        }
        let outcome = self.handle(state, conn, msg, cx);
        match outcome {
            Ok(()) => Ok(()),
            Err(Refusal::StandDown(why)) => Err(why),
            Err(Refusal::Violation(violation)) => {
                cx.drop_conn(conn, DropReason::Violation(violation));
                Err(StandDown::LeaderViolation)
            }
        }
    }

    fn handle(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        msg: PeerMsg,
        cx: &mut StepContext<'_>,
    ) -> Result<(), Refusal> {
        if matches!(msg, PeerMsg::Unknown { .. }) {
            return Ok(());
        }
        match (&mut self.step, msg) {
            (Step::AwaitEpoch { .. }, PeerMsg::LeaderInfo { epoch, .. }) => self.promise(state, conn, epoch, cx),
            (Step::AwaitSync { epoch, .. }, PeerMsg::Diff { target }) => {
                let epoch = *epoch;
                if state.recovering && !self.needs_snapshot {
                    return self.request_snapshot(conn, cx);
                }
                if core::mem::take(&mut self.needs_snapshot) {
                    // The leader believes that this log is empty, and still has nothing to send. So the ensemble's
                    // state is empty.
                    let empty = cx.state_machine.empty();
                    self.install(state, Zxid::ZERO, empty, cx)?;
                }
                cx.fx.report(|| ProtocolEvent::Syncing { kind: SyncKind::Diff, zxid: target });
                self.step = Step::Receiving { conn, epoch, commit_point: state.history.last() };
                Ok(())
            }
            (Step::AwaitSync { epoch, .. }, PeerMsg::Trunc { to }) => {
                let epoch = *epoch;
                self.keep_commits(state, to)?;
                if state.recovering || !state.history.can_end_at(to) {
                    return self.request_snapshot(conn, cx);
                }
                cx.fx.report(|| ProtocolEvent::Syncing { kind: SyncKind::Trunc, zxid: to });
                let dropped = state.history.truncate(to);
                state.change_lineage(|lineage| lineage.truncate(to));
                state.store(crate::effect::Record::Truncate { to }, cx.fx);
                state.on_history_changed(cx);
                cx.fx.report(|| ProtocolEvent::Truncated { to, dropped });
                self.step = Step::Receiving { conn, epoch, commit_point: to };
                Ok(())
            }
            (Step::AwaitSync { epoch, .. }, PeerMsg::Snap { zxid, body }) => {
                let epoch = *epoch;
                check_epoch(zxid, epoch)?;
                cx.fx.report(|| ProtocolEvent::Syncing { kind: SyncKind::Snap, zxid });
                self.install(state, zxid, body, cx)?;
                self.needs_snapshot = false;
                self.step = Step::Receiving { conn, epoch, commit_point: zxid };
                Ok(())
            }
            (Step::Receiving { .. }, PeerMsg::NewLeader { epoch: of, config }) => {
                self.announced_config = state.learn_config(&config, cx);
                if self.votes != (state.joins_as() == MemberKind::Participant) {
                    // An open reconfiguration may need this server in its other role. Rejoin the same leader at once.
                    self.next = Some(self.leader);
                    return Err(Refusal::StandDown(StandDown::Reconfigured));
                }
                self.persist_sync(state, of, cx)
            }
            (
                Step::Receiving { epoch, .. }
                | Step::PersistingSync { epoch, .. }
                | Step::AwaitUpToDate { epoch, .. }
                | Step::Serving { epoch, .. },
                PeerMsg::Proposal { zxid, txn },
            ) => {
                append(state, *epoch, zxid, txn, cx)?;
                if state.breaks(BrokenRule::AckBeforeSync) {
                    self.acknowledge(state, cx);
                }
                Ok(())
            }
            (
                Step::Receiving { commit_point, .. }
                | Step::PersistingSync { commit_point, .. }
                | Step::AwaitUpToDate { commit_point, .. },
                PeerMsg::Commit { zxid } | PeerMsg::CommitAndActivate { zxid, .. },
            ) => advance_commit_point(state, commit_point, zxid),
            (
                Step::Receiving { epoch, commit_point, .. }
                | Step::PersistingSync { epoch, commit_point, .. }
                | Step::AwaitUpToDate { epoch, commit_point, .. },
                PeerMsg::Inform { zxid, txn } | PeerMsg::InformAndActivate { zxid, txn, .. },
            ) => {
                append(state, *epoch, zxid, txn, cx)?;
                advance_commit_point(state, commit_point, zxid)
            }
            (Step::AwaitUpToDate { epoch, commit_point, acked, .. }, PeerMsg::UpToDate) => {
                let (epoch, commit_point, acked) = (*epoch, *commit_point, *acked);
                let before = self.joined_under;
                state.commit_upto(commit_point, cx);
                state.commit_config(commit_point, self.announced_config, cx);
                self.members_changed(state, before, None)?;
                cx.send(conn, PeerMsg::Ack { zxid: epoch.start() });
                self.step = Step::Serving { conn, epoch, acked };
                self.deadline = cx.now.mono + state.config.sync_time();
                cx.events.push(PeerEvent::Joined);
                Ok(())
            }
            (Step::Serving { .. }, PeerMsg::Commit { zxid }) => self.commit(state, zxid, None, cx),
            (Step::Serving { .. }, PeerMsg::CommitAndActivate { zxid, designated }) => {
                self.commit(state, zxid, Some(designated), cx)
            }
            (Step::Serving { epoch, .. }, PeerMsg::Inform { zxid, txn }) => {
                append(state, *epoch, zxid, txn, cx)?;
                self.commit(state, zxid, None, cx)
            }
            (Step::Serving { epoch, .. }, PeerMsg::InformAndActivate { zxid, designated, txn }) => {
                append(state, *epoch, zxid, txn, cx)?;
                self.commit(state, zxid, Some(designated), cx)
            }
            // An established leader that runs Apache's server pings right after NEWLEADER, but drops a learner whose
            // next packet is not the acknowledgement of NEWLEADER. So don't answer.
            (Step::Receiving { .. } | Step::PersistingSync { .. }, PeerMsg::Ping { .. }) => Ok(()),
            // The leader drops a follower that acknowledges nothing, but can't know about the disk of an observer.
            (Step::Serving { .. }, PeerMsg::Ping { .. }) if !self.votes && state.is_disk_hung(cx.now.mono) => {
                Err(Refusal::StandDown(StandDown::DiskHangs))
            }
            (_, PeerMsg::Ping { zxid }) => {
                let touched: Vec<_> = core::mem::take(&mut state.touched).into_iter().collect();
                cx.send(conn, PeerMsg::Pong { zxid, touched });
                self.restart_timeout(state, cx);
                Ok(())
            }
            (Step::Serving { .. }, PeerMsg::Revalidated { session, valid }) => {
                cx.events.push(PeerEvent::Revalidated { session, valid });
                Ok(())
            }
            (Step::Serving { .. }, PeerMsg::Sync) => {
                cx.events.push(PeerEvent::Synced);
                Ok(())
            }
            (step, msg) => Err(Refusal::Violation(Violation::Unexpected {
                got: String::from(msg.name()),
                expected: step.expects().into(),
            })),
        }?;
        self.restart_timeout(state, cx);
        Ok(())
    }

    /// Refuses to set the history back to `to` if that would remove a committed transaction.
    fn keep_commits(&self, state: &mut PeerState, to: Zxid) -> Result<(), Refusal> {
        let Some(kept) = state.protected_after(to, self.leader, self.epoch(state)) else { return Ok(()) };
        state.refused_leader = Some((self.leader, kept));
        Err(Refusal::Violation(Violation::Unexpected {
            got: format!("a history that ends at {to}"),
            expected: format!("one with transaction {kept}"),
        }))
    }

    /// Replaces the history by the leader's state.
    fn install(&self, state: &mut PeerState, zxid: Zxid, body: Bytes, cx: &mut StepContext<'_>) -> Result<(), Refusal> {
        self.keep_commits(state, zxid)?;
        cx.state_machine.install(zxid, &body).map_err(|why| Refusal::Violation(Violation::Malformed(why)))?;
        state.history.reset(zxid);
        state.record_snapshot(self.leader);
        state.store(crate::effect::Record::Install { zxid, body }, cx.fx);
        state.on_history_changed(cx);
        Ok(())
    }

    /// Reconnects to the same leader to get its whole state.
    fn request_snapshot(&mut self, conn: ConnId, cx: &mut StepContext<'_>) -> Result<(), Refusal> {
        self.needs_snapshot = true;
        cx.drop_conn(conn, DropReason::RoleChanged);
        self.try_again(cx).map_err(|_| Refusal::StandDown(StandDown::CannotTruncate))
    }

    /// The leader has committed `zxid`, the next transaction of the history. `designated` is the leader from now on, if
    /// given.
    fn commit(
        &mut self,
        state: &mut PeerState,
        zxid: Zxid,
        designated: Option<ServerId>,
        cx: &mut StepContext<'_>,
    ) -> Result<(), Refusal> {
        if zxid <= state.history.committed() {
            return Ok(());
        }
        if state.history.next_uncommitted().is_none_or(|next| next.zxid != zxid) {
            return Err(Refusal::Violation(Violation::UnknownCommit(zxid)));
        }
        let before = state.members.committed.version();
        state.commit_upto(zxid, cx);
        self.members_changed(state, before, designated)
    }

    /// Checks whether a reconfiguration since version `before` changes this server's role or leader.
    fn members_changed(&mut self, state: &PeerState, before: i64, designated: Option<ServerId>) -> Result<(), Refusal> {
        if state.members.committed.version() == before {
            return Ok(());
        }
        let same_role = self.votes == (state.joins_as() == MemberKind::Participant);
        let leader = match designated {
            Some(leader) => Some(leader),
            None => Some(self.leader).filter(|leader| state.members.committed.is_voter(*leader)),
        };
        if same_role && leader == Some(self.leader) {
            return Ok(());
        }
        self.next = leader;
        Err(Refusal::StandDown(StandDown::Reconfigured))
    }

    /// The leader was heard from, so its timeout of `sync_limit` ticks restarts. Joining as a whole has its own limit.
    fn restart_timeout(&mut self, state: &PeerState, cx: &StepContext<'_>) {
        if matches!(self.step, Step::AwaitUpToDate { .. } | Step::Serving { .. }) {
            self.deadline = cx.now.mono + state.config.sync_time();
        } else if let Some(conn) = self.connection() {
            self.on_progress(state, conn, cx);
        }
    }

    /// More of the leader's history has arrived. A long history may take as long as it needs.
    pub(super) fn on_progress(&mut self, state: &PeerState, conn: ConnId, cx: &StepContext<'_>) {
        if self.connection() == Some(conn) && matches!(self.step, Step::AwaitSync { .. } | Step::Receiving { .. }) {
            self.deadline = self.deadline.max(cx.now.mono + state.config.init_time());
        }
    }

    fn promise(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        epoch: Epoch,
        cx: &mut StepContext<'_>,
    ) -> Result<(), Refusal> {
        let ignore = state.breaks(BrokenRule::IgnoreEpoch);
        if epoch < state.accepted && !ignore {
            cx.drop_conn(conn, DropReason::Violation(Violation::StaleEpoch { got: epoch, promised: state.accepted }));
            return Err(Refusal::StandDown(StandDown::StaleLeader));
        }
        let end = state.epoch_limit();
        if epoch > end {
            // After such a promise this server could never follow another leader.
            return Err(Refusal::Violation(Violation::Unexpected {
                got: format!("LEADERINFO of epoch {epoch}"),
                expected: format!("epoch {end} or earlier"),
            }));
        }
        if self.required_epoch.is_some_and(|required| required != epoch) {
            // This leader is not established yet, and this server must not help to establish it. Wait, then look again
            // who leads.
            cx.drop_conn(conn, DropReason::RoleChanged);
            self.step = Step::Pausing { until: cx.now.mono + RETRY };
            self.tries = self.max_tries.saturating_add(1);
            return Ok(());
        }
        if epoch > state.accepted {
            // This answer counts towards a leader's quorum, so it must contain the true end of the log. Otherwise the
            // leader could be established without transactions that only this server has.
            self.needs_snapshot = false;
            let answer = PeerMsg::AckEpoch { last: state.claimed_last(), current: Some(state.claimed_epoch()) };
            let lsn = state.accept_epoch(epoch, cx.fx);
            self.step = Step::Promising { conn, epoch, lsn, answer };
        } else {
            // The epoch was promised before, but it may not be durable yet. The answer waits for the disk in any case.
            let last = if self.needs_snapshot { Zxid::ZERO } else { state.claimed_last() };
            let current = if ignore { Some(state.current) } else { None };
            let answer = PeerMsg::AckEpoch { last, current };
            self.step = Step::Promising { conn, epoch, lsn: state.last_lsn, answer };
            if state.is_all_synced()
                && let Err(why) = self.on_synced(state, cx)
            {
                return Err(Refusal::StandDown(why));
            }
        }
        Ok(())
    }

    fn persist_sync(&mut self, state: &mut PeerState, of: Epoch, cx: &mut StepContext<'_>) -> Result<(), Refusal> {
        let Step::Receiving { conn, epoch, commit_point } = self.step else { return Ok(()) };
        if of != epoch {
            return Err(Refusal::Violation(Violation::Unexpected {
                got: format!("NEWLEADER of epoch {of}"),
                expected: format!("NEWLEADER of epoch {epoch}"),
            }));
        }
        // Storage effects are carried out in order. When the epoch is durable, the history before it is durable too.
        state.begin_epoch(epoch, cx.fx);
        state.store_recovery(cx.fx);
        let lsn = state.last_lsn;
        // A COMMIT that arrives before this is durable advances `commit_point`, but not `acked`: the leader sent that
        // proposal here too, and expects an acknowledgement.
        self.step = Step::PersistingSync { conn, epoch, commit_point, acked: commit_point, lsn };
        Ok(())
    }
}

impl Step {
    fn expects(&self) -> &'static str {
        match self {
            Step::Dialling | Step::Pausing { .. } => "no packet",
            Step::AwaitEpoch { .. } => "LEADERINFO",
            Step::Promising { .. } => "no packet before ACKEPOCH",
            Step::AwaitSync { .. } => "DIFF, TRUNC or SNAP",
            Step::Receiving { .. } => "PROPOSAL, COMMIT, INFORM or NEWLEADER",
            Step::PersistingSync { .. } => "PROPOSAL, COMMIT or INFORM",
            Step::AwaitUpToDate { .. } => "PROPOSAL, COMMIT, INFORM or UPTODATE",
            Step::Serving { .. } => "PROPOSAL, COMMIT, INFORM, PING, REVALIDATE or SYNC",
        }
    }
}

enum Refusal {
    StandDown(StandDown),
    Violation(Violation),
}

/// Rejects a transaction of an epoch after the leader's. In the log, it would come after everything that later leaders
/// propose.
fn check_epoch(zxid: Zxid, epoch: Epoch) -> Result<(), Refusal> {
    if (Epoch(0)..=epoch).contains(&zxid.epoch()) {
        return Ok(());
    }
    Err(Refusal::Violation(Violation::Unexpected {
        got: format!("transaction {zxid}"),
        expected: format!("a transaction of epoch {epoch} or earlier"),
    }))
}

/// Appends a transaction that continues the history. Ignores one that is already there: a learner may get the same
/// transaction as history and as a proposal.
fn append(
    state: &mut PeerState,
    epoch: Epoch,
    zxid: Zxid,
    txn: Bytes,
    cx: &mut StepContext<'_>,
) -> Result<(), Refusal> {
    check_epoch(zxid, epoch)?;
    let last = state.history.last();
    if zxid <= last {
        return if zxid <= state.history.committed() || state.history.get(zxid).is_some() {
            Ok(())
        } else {
            Err(Refusal::Violation(Violation::Gap { got: zxid, after: last }))
        };
    }
    // After a snapshot that ends in the middle of an epoch, the first transaction of any later epoch may follow.
    if !zxid.follows(last) {
        return Err(Refusal::Violation(Violation::Gap { got: zxid, after: last }));
    }
    cx.state_machine.check(zxid, &txn).map_err(|why| Refusal::Violation(Violation::Malformed(why)))?;
    let change = change_in(state, cx.state_machine, zxid, &txn);
    let change = change.map_err(|why| Refusal::Violation(Violation::Malformed(why)))?;
    state.append(zxid, txn, change, cx);
    Ok(())
}

/// Records that the leader has committed `zxid`. It is applied when UPTODATE arrives.
fn advance_commit_point(state: &PeerState, commit_point: &mut Zxid, zxid: Zxid) -> Result<(), Refusal> {
    if zxid <= *commit_point {
        return Ok(());
    }
    if state.history.get(zxid).is_none() {
        return Err(Refusal::Violation(Violation::UnknownCommit(zxid)));
    }
    *commit_point = zxid;
    Ok(())
}
