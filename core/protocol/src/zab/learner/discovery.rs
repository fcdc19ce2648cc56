//! Discovery, the paper's phase 1: the learner promises the leader's epoch, and so refuses all earlier leaders.

use super::{Learner, LearnerStep, PacketRefusal};
use crate::config::BrokenRule;
use crate::effect::DropReason;
use crate::error::Violation;
use crate::id::{ConnId, Epoch, ServerId, Zxid};
use crate::protocol_event::{ProtocolEvent, StandDown};
use crate::wire::peer::{LearnerInfo, PROTOCOL_VERSION, PeerMsg};
use crate::zab::state::{PeerState, StepContext};
use alloc::format;

impl Learner {
    /// Step f.1.1: tells the leader the highest epoch promised here, so that it can choose a higher one.
    pub(in crate::zab) fn on_connected(
        &mut self,
        state: &PeerState,
        to: ServerId,
        conn: ConnId,
        cx: &mut StepContext<'_>,
    ) {
        if !self.is_dialling(to) {
            cx.drop_conn(conn, DropReason::RoleChanged);
            return;
        }

        let info = LearnerInfo {
            server: state.config.id,
            protocol: PROTOCOL_VERSION,
            config_version: state.members.committed.version(),
        };
        let accepted = state.accepted;
        let greeting = if self.is_follower {
            PeerMsg::FollowerInfo { accepted, info }
        } else {
            PeerMsg::ObserverInfo { accepted, info }
        };
        cx.send(conn, greeting);
        self.step = LearnerStep::AwaitEpoch { conn };
    }

    /// Step f.1.2, LEADERINFO: promises the leader's epoch, unless a later one is promised already.
    pub(super) fn on_leader_info(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        epoch: Epoch,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        debug_assert!(matches!(self.step, LearnerStep::AwaitEpoch { .. }), "a connection has only one promise");
        self.check_offered_epoch(state, conn, epoch, cx)?;

        // Suppose that this server has lost data, and the leader that it meant to join has begun a new epoch since.
        // This server can't say what it has acknowledged before, so it must not help to establish that epoch.
        if self.required_epoch.is_some_and(|required| required != epoch) {
            cx.drop_conn(conn, DropReason::RoleChanged);
            self.give_up_after_pause(cx.now.mono);
            return Ok(());
        }

        state.record_other_voters();
        cx.state_machine.leader_changed(epoch, state.runs_apache(self.leader));

        if epoch > state.accepted {
            self.promise(state, conn, epoch, cx);
        } else {
            self.repeat_promise(state, conn, epoch, cx);
        }
        Ok(())
    }

    /// Refuses an epoch that this server must not promise.
    fn check_offered_epoch(
        &self,
        state: &mut PeerState,
        conn: ConnId,
        epoch: Epoch,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        // Suppose that this server was run alone, and has used this epoch for other transactions than the leader's.
        if state.has_left_alone(self.leader, epoch) {
            state.refused_server = Some((self.leader, state.history.last()));
            return Err(PacketRefusal::StandDown(StandDown::StaleLeader));
        }

        // Suppose that this leader was cut off, and a later one has got this server's promise. That one relies on knowing
        // all that can be committed in earlier epochs. So this server must not help to commit more in them.
        if epoch < state.accepted && !state.breaks(BrokenRule::IgnoreEpoch) {
            cx.drop_conn(conn, DropReason::Violation(Violation::StaleEpoch { got: epoch, promised: state.accepted }));
            return Err(PacketRefusal::StandDown(StandDown::StaleLeader));
        }

        // After a promise of a wrong, huge epoch this server could never follow another leader.
        let limit = state.epoch_limit();
        if epoch > limit {
            return Err(PacketRefusal::Violation(Violation::Unexpected {
                got: format!("LEADERINFO of epoch {epoch}"),
                expected: format!("epoch {limit} or earlier"),
            }));
        }
        Ok(())
    }

    /// Stores a new promise. The answer tells the leader how good this server's history is.
    fn promise(&mut self, state: &mut PeerState, conn: ConnId, epoch: Epoch, cx: &mut StepContext<'_>) {
        // A learner that wants a snapshot claims an empty log. But this answer counts for the leader's quorum. With that
        // claim, the leader could be established without commits that only this server has.
        self.needs_snapshot = false;
        self.is_copying = false;
        let answer = PeerMsg::AckEpoch { last: state.claimed_last(), current: Some(state.claimed_epoch()) };

        let lsn = state.accept_epoch(epoch, cx.fx);
        self.begin_step(state, cx);
        self.step = LearnerStep::Promising { conn, epoch, lsn, answer };
    }

    /// This server has promised the epoch before, usually because it has only lost its connection to this leader.
    fn repeat_promise(&mut self, state: &PeerState, conn: ConnId, epoch: Epoch, cx: &mut StepContext<'_>) {
        let last = if self.needs_snapshot { Zxid::ZERO } else { state.claimed_last() };

        // Suppose that the first promise went to another leader, which had chosen the same epoch. If both counted it, the
        // epoch could have two leaders. An answer without `current` tells the leader not to count it.
        let current = if state.breaks(BrokenRule::IgnoreEpoch) { Some(state.current) } else { None };
        let answer = PeerMsg::AckEpoch { last, current };

        // The first promise may still be on its way to the disk.
        self.step = LearnerStep::Promising { conn, epoch, lsn: state.last_lsn, answer };
        self.try_acknowledge_epoch(state, cx);
    }

    /// The rest of step f.1.2: when the promise is durable, sends ACKEPOCH.
    pub(super) fn try_acknowledge_epoch(&mut self, state: &PeerState, cx: &mut StepContext<'_>) {
        let LearnerStep::Promising { conn, epoch, lsn, ref answer } = self.step else { return };

        // Suppose that this server answered at once, and then lost power. It would have forgotten the promise, and could
        // follow the old leader again.
        if state.synced < lsn {
            return;
        }

        cx.fx.report(|| ProtocolEvent::EpochAccepted { epoch });
        cx.send(conn, answer.clone());
        self.step = LearnerStep::AwaitSync { conn, epoch };
        self.begin_step(state, cx);
    }
}
