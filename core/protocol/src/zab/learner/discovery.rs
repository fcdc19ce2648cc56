//! Discovery: the learner promises the leader's epoch.

use super::{Learner, LearnerPhase, RETRY, Refusal};
use crate::config::BrokenRule;
use crate::effect::DropReason;
use crate::error::Violation;
use crate::id::{ConnId, Epoch, Zxid};
use crate::protocol_event::StandDown;
use crate::wire::peer::PeerMsg;
use crate::zab::state::{PeerState, StepContext};
use alloc::format;

impl Learner {
    /// LEADERINFO: promises the epoch, unless a later one is promised already.
    ///
    /// Once a quorum has promised it, no earlier leader can get a quorum of acknowledgements.
    pub(super) fn promise(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        epoch: Epoch,
        cx: &mut StepContext<'_>,
    ) -> Result<(), Refusal> {
        debug_assert!(matches!(self.step, LearnerPhase::AwaitEpoch { .. }), "a connection has only one promise");

        if state.has_left_alone(self.leader, epoch) {
            state.refused_leader = Some((self.leader, state.history.last()));
            return Err(Refusal::StandDown(StandDown::StaleLeader));
        }

        if epoch < state.accepted && !state.breaks(BrokenRule::IgnoreEpoch) {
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
            self.step = LearnerPhase::Pausing { until: cx.now.mono + RETRY };
            self.tries = self.max_tries.saturating_add(1);
            return Ok(());
        }

        state.record_company();
        cx.state_machine.leader_changed(epoch, state.shows_no_identity(self.leader));
        if epoch <= state.accepted {
            return self.repeat_promise(state, conn, epoch, cx);
        }

        // This answer counts towards a leader's quorum, so it must contain the true end of the log. Otherwise the
        // leader could be established without transactions that only this server has.
        self.needs_snapshot = false;
        self.is_copying = false;
        let answer = PeerMsg::AckEpoch { last: state.claimed_last(), current: Some(state.claimed_epoch()) };
        let lsn = state.accept_epoch(epoch, cx.fx);
        self.begin_step(state, cx);
        self.step = LearnerPhase::Promising { conn, epoch, lsn, answer };
        Ok(())
    }

    /// Answers without the current epoch, which tells the leader not to count this promise.
    ///
    /// The first promise may have gone to another leader. If both counted, one epoch could have two leaders.
    fn repeat_promise(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        epoch: Epoch,
        cx: &mut StepContext<'_>,
    ) -> Result<(), Refusal> {
        debug_assert!(epoch <= state.accepted, "a new promise must be stored");

        let last = if self.needs_snapshot { Zxid::ZERO } else { state.claimed_last() };
        let current = state.breaks(BrokenRule::IgnoreEpoch).then_some(state.current);
        let answer = PeerMsg::AckEpoch { last, current };

        // The epoch was promised before, but it may not be durable yet. The answer waits for the disk in any case.
        self.step = LearnerPhase::Promising { conn, epoch, lsn: state.last_lsn, answer };
        if state.is_all_synced() {
            self.on_synced(state, cx).map_err(Refusal::StandDown)?;
        }
        Ok(())
    }
}
