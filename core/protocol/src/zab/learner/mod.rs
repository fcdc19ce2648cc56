//! The learner's side of the protocol, for followers and observers. [`leader`](super::leader) shows the packets.
//!
//! This file passes each packet to its phase, and `connection.rs` has the dialling and the timeouts.
//!
//! 1. `discovery.rs`: promise the leader's epoch, and so refuse all earlier leaders.
//! 2. `synchronization.rs`: make the history equal to the leader's.
//! 3. `broadcast.rs`: log, acknowledge and commit transactions, in the leader's order.
//!
//! In each phase, the learner promises and acknowledges only what is on its disk. So a crash takes nothing back.

mod broadcast;
mod connection;
mod discovery;
mod synchronization;

use crate::config::MemberKind;
use crate::effect::{DropReason, Effect};
use crate::error::Violation;
use crate::id::{ConnId, Epoch, Lsn, ServerId, Zxid};
use crate::protocol_event::{PhaseName, StandDown};
use crate::time::Instant;
use crate::wire::peer::PeerMsg;
use crate::zab::state::{PeerState, RoleOutcome, StepContext};
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

/// The pause between two attempts to connect to the leader.
const REDIAL_PAUSE: Duration = Duration::from_millis(100);

/// The role of a follower or observer.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Learner {
    leader: ServerId,
    /// Whether it follows. Otherwise it observes.
    #[cfg_attr(feature = "checkpoint", serde(rename = "votes"))]
    is_follower: bool,
    step: LearnerStep,
    /// How often it has dialled.
    tries: u32,
    /// When the last attempt began.
    dialled_at: Instant,
    /// The limit for `tries`.
    max_tries: u32,
    /// When the current step times out.
    deadline: Instant,
    /// The learner wants the leader's whole state: its log is damaged, its tree can't undo a TRUNC, it has no room for the
    /// missed transactions, or its digest differs. It then claims to have an empty log. Other leaders must not get this
    /// claim.
    needs_snapshot: bool,
    /// The whole state is only wanted because the digests differ: see `zab/extras/foreign_data/leader_copy.rs`.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    is_copying: bool,
    /// This server has room for the leader's state, but perhaps not for the transactions that it has missed.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    prefers_snapshot: bool,
    /// The epoch in which the leader says it is established. Set if this server has lost data and must not help to
    /// establish a leader: see `zab/extras/lost_data/mod.rs`.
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
    /// The leader has said that it stands down for lack of a quorum.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "core::ops::Not::not"))]
    has_leader_lost_quorum: bool,
    /// With `keepClients`: when a packet has last ended a silence of more than a tick.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    silence_ended_at: Option<Instant>,
}

/// What the learner waits for, in the order of the steps. `Receiving` is the first one of the synchronisation.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
enum LearnerStep {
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
        Learner::dialling(state, leader, vote_epoch, cx.now.mono)
    }

    /// A learner that serves in the current epoch. Only for simulations.
    pub(super) fn resumed(state: &PeerState, (conn, leader, heard): (ConnId, ServerId, Instant)) -> Learner {
        Learner {
            step: LearnerStep::Serving { conn, epoch: state.current, acked: state.history.committed() },
            deadline: heard + state.config.sync_time(),
            ..Learner::dialling(state, leader, state.current, heard)
        }
    }

    /// A learner that has just left its leader, and will ask it for its whole state.
    pub(super) fn for_copy(state: &PeerState, leader: ServerId, now: Instant) -> Learner {
        Learner {
            step: LearnerStep::Pausing { until: now + REDIAL_PAUSE },
            needs_snapshot: true,
            is_copying: true,
            ..Learner::dialling(state, leader, state.current, now)
        }
    }

    fn dialling(state: &PeerState, leader: ServerId, vote_epoch: Epoch, now: Instant) -> Learner {
        Learner {
            leader,
            is_follower: state.joins_as() == MemberKind::Participant,
            step: LearnerStep::Dialling,
            tries: 1,
            dialled_at: now,
            max_tries: connection::initial_max_tries(&state.config),
            deadline: now + state.config.init_time(),
            needs_snapshot: false,
            is_copying: false,
            prefers_snapshot: false,
            required_epoch: state.integrity.is_lost().then_some(vote_epoch),
            announced_config: None,
            joined_under: state.members.committed.version(),
            next: None,
            is_designated: false,
            ask_from: 0,
            has_leader_lost_quorum: false,
            silence_ended_at: None,
        }
    }

    /// Whether this server follows, as opposed to observes.
    pub(super) fn follows(&self) -> bool {
        self.is_follower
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
        !self.is_designated && self.awaits_epoch()
    }

    /// Whether the leader has sent nothing yet.
    pub(super) fn awaits_epoch(&self) -> bool {
        matches!(self.step, LearnerStep::Dialling | LearnerStep::Pausing { .. } | LearnerStep::AwaitEpoch { .. })
    }

    /// Whether the epoch is promised, and the leader has not begun to send its history.
    pub(super) fn awaits_history(&self) -> bool {
        matches!(self.step, LearnerStep::AwaitSync { .. })
    }

    /// Whether it gets transactions during its sync, and waits for the leader to end that.
    pub(super) fn is_receiving(&self) -> bool {
        matches!(self.step, LearnerStep::Receiving { .. } | LearnerStep::AwaitUpToDate { .. })
    }

    /// Asks for the leader's state instead of missed transactions.
    pub(super) fn prefer_snapshot(&mut self) {
        self.prefers_snapshot = true;
    }

    /// A reconfiguration has named this leader.
    pub(super) fn set_designated(&mut self) {
        self.is_designated = true;
    }

    /// The connection to the leader.
    pub fn connection(&self) -> Option<ConnId> {
        match self.step {
            LearnerStep::Dialling | LearnerStep::Pausing { .. } => None,
            LearnerStep::AwaitEpoch { conn }
            | LearnerStep::Promising { conn, .. }
            | LearnerStep::AwaitSync { conn, .. }
            | LearnerStep::Receiving { conn, .. }
            | LearnerStep::PersistingSync { conn, .. }
            | LearnerStep::AwaitUpToDate { conn, .. }
            | LearnerStep::Serving { conn, .. } => Some(conn),
        }
    }

    /// The epoch, once this server is in sync.
    pub fn established(&self) -> Option<Epoch> {
        match self.step {
            LearnerStep::Serving { epoch, .. } => Some(epoch),
            _ => None,
        }
    }

    pub(super) fn phase(&self) -> PhaseName {
        match self.step {
            LearnerStep::Dialling
            | LearnerStep::Pausing { .. }
            | LearnerStep::AwaitEpoch { .. }
            | LearnerStep::Promising { .. }
            | LearnerStep::AwaitSync { .. } => PhaseName::Discovery,
            LearnerStep::Receiving { .. } | LearnerStep::PersistingSync { .. } | LearnerStep::AwaitUpToDate { .. } => {
                PhaseName::Synchronization
            }
            LearnerStep::Serving { .. } => PhaseName::Broadcast,
        }
    }

    pub(super) fn epoch(&self, state: &PeerState) -> Epoch {
        match self.step {
            LearnerStep::Dialling | LearnerStep::Pausing { .. } | LearnerStep::AwaitEpoch { .. } => state.current,
            LearnerStep::Promising { epoch, .. }
            | LearnerStep::AwaitSync { epoch, .. }
            | LearnerStep::Receiving { epoch, .. }
            | LearnerStep::PersistingSync { epoch, .. }
            | LearnerStep::AwaitUpToDate { epoch, .. }
            | LearnerStep::Serving { epoch, .. } => epoch,
        }
    }

    /// Sends the answers that have waited for the disk.
    pub(super) fn on_synced(&mut self, state: &PeerState, cx: &mut StepContext<'_>) {
        self.try_acknowledge_epoch(state, cx);
        self.try_acknowledge_new_leader(state, cx);
        self.acknowledge_proposals(state, cx);
    }

    pub(super) fn on_packet(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        msg: PeerMsg,
        cx: &mut StepContext<'_>,
    ) -> RoleOutcome {
        // The packet is left from an earlier connection.
        if self.connection() != Some(conn) {
            return Ok(());
        }

        match self.handle(state, conn, msg, cx) {
            Ok(()) => Ok(()),
            Err(PacketRefusal::StandDown(why)) => Err(why),
            Err(PacketRefusal::Violation(violation)) => {
                cx.drop_conn(conn, DropReason::Violation(violation));
                Err(StandDown::LeaderViolation)
            }
        }
    }

    /// Passes a packet to the step that waits for it. A packet out of order ends the role.
    fn handle(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        msg: PeerMsg,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        debug_assert_eq!(self.connection(), Some(conn), "only the leader's packets count");

        match (&self.step, msg) {
            // A later version may know more packets.
            (_, PeerMsg::Unknown { .. }) => return Ok(()),
            (_, PeerMsg::QuorumLost) => {
                self.has_leader_lost_quorum = true;
                return Ok(());
            }
            (_, PeerMsg::Ping { zxid }) => self.on_ping(state, conn, zxid, cx),

            (LearnerStep::AwaitEpoch { .. }, PeerMsg::LeaderInfo { epoch, .. }) => {
                self.on_leader_info(state, conn, epoch, cx)
            }

            (&LearnerStep::AwaitSync { epoch, .. }, PeerMsg::Diff { target }) => {
                self.on_diff(state, Promise { conn, epoch }, target, cx)
            }
            (&LearnerStep::AwaitSync { epoch, .. }, PeerMsg::Trunc { to }) => {
                self.on_trunc(state, Promise { conn, epoch }, to, cx)
            }
            (&LearnerStep::AwaitSync { epoch, .. }, PeerMsg::Snap { zxid, body }) => {
                self.on_snap(state, Promise { conn, epoch }, zxid, body, cx)
            }
            (LearnerStep::Receiving { .. }, PeerMsg::NewLeader { epoch, config }) => {
                self.on_new_leader(state, epoch, &config, cx)
            }
            (LearnerStep::AwaitUpToDate { .. }, PeerMsg::UpToDate) => self.on_up_to_date(state, cx),

            (&LearnerStep::Serving { epoch, .. }, msg) => self.on_broadcast_packet(state, epoch, msg, cx),
            (_, msg) => self.on_history_packet(state, msg, cx),
        }?;

        self.restart_timeout(state, cx);
        Ok(())
    }

    /// Ends the role if a reconfiguration since version `before` has changed it, or has changed the leader.
    fn members_changed(
        &mut self,
        state: &PeerState,
        before: i64,
        designated: Option<ServerId>,
    ) -> Result<(), PacketRefusal> {
        if state.members.committed.version() == before {
            return Ok(());
        }

        let next_leader = match designated {
            Some(leader) => Some(leader),
            None if state.members.committed.is_voter(self.leader) => Some(self.leader),
            // An election has to find one.
            None => None,
        };
        if next_leader == Some(self.leader) && !self.has_wrong_role(state) {
            return Ok(());
        }

        self.next = next_leader;
        Err(PacketRefusal::StandDown(StandDown::Reconfigured))
    }

    /// Whether it follows although the members have it as an observer, or the other way round.
    fn has_wrong_role(&self, state: &PeerState) -> bool {
        let should_vote = state.joins_as() == MemberKind::Participant;
        self.is_follower != should_vote
    }

    /// Answers a ping with the sessions that were heard from here, so that the leader doesn't expire them.
    fn on_ping(
        &self,
        state: &mut PeerState,
        conn: ConnId,
        zxid: Zxid,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        match self.step {
            // An established leader that runs Apache's server pings right after NEWLEADER, but drops a learner whose
            // next packet is not the acknowledgement of NEWLEADER. So don't answer.
            LearnerStep::Receiving { .. } | LearnerStep::PersistingSync { .. } => Ok(()),
            // The leader drops a follower that acknowledges nothing, but can't know about the disk of an observer.
            LearnerStep::Serving { .. } if !self.is_follower && state.is_disk_hung(cx.now.mono) => {
                Err(PacketRefusal::StandDown(StandDown::DiskHangs))
            }
            _ => {
                let touched: Vec<_> = core::mem::take(&mut state.touched).into_iter().collect();
                cx.send(conn, PeerMsg::Pong { zxid, touched });
                Ok(())
            }
        }
    }
}

impl LearnerStep {
    fn unexpected(&self, msg: &PeerMsg) -> PacketRefusal {
        PacketRefusal::Violation(Violation::Unexpected { got: msg.name().into(), expected: self.expects().into() })
    }

    fn expects(&self) -> &'static str {
        match self {
            LearnerStep::Dialling | LearnerStep::Pausing { .. } => "no packet",
            LearnerStep::AwaitEpoch { .. } => "LEADERINFO",
            LearnerStep::Promising { .. } => "no packet before ACKEPOCH",
            LearnerStep::AwaitSync { .. } => "DIFF, TRUNC or SNAP",
            LearnerStep::Receiving { .. } => "PROPOSAL, COMMIT, INFORM or NEWLEADER",
            LearnerStep::PersistingSync { .. } => "PROPOSAL, COMMIT or INFORM",
            LearnerStep::AwaitUpToDate { .. } => "PROPOSAL, COMMIT, INFORM or UPTODATE",
            LearnerStep::Serving { .. } => "PROPOSAL, COMMIT, INFORM, PING, REVALIDATE or SYNC",
        }
    }
}

/// The epoch that this learner has promised, and the connection to its leader.
#[derive(Clone, Copy)]
struct Promise {
    conn: ConnId,
    epoch: Epoch,
}

/// Why a packet ends the role.
enum PacketRefusal {
    StandDown(StandDown),
    Violation(Violation),
}

/// Rejects a transaction of an epoch after the leader's. In the log, it would come after everything that later leaders
/// propose.
fn check_epoch(zxid: Zxid, epoch: Epoch) -> Result<(), PacketRefusal> {
    if (Epoch(0)..=epoch).contains(&zxid.epoch()) {
        return Ok(());
    }
    Err(PacketRefusal::Violation(Violation::Unexpected {
        got: format!("transaction {zxid}"),
        expected: format!("a transaction of epoch {epoch} or earlier"),
    }))
}
