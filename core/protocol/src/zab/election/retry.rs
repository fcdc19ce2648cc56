//! Rule 8: a server repeats its vote until the election is over.

use crate::zab::{Peer, StepContext};

impl Peer {
    /// Sends the vote again, since notifications can be lost. The pause doubles each time, up to a limit.
    pub(super) fn repeat_vote(&mut self, cx: &mut StepContext<'_>) {
        let has_contacts = self.state.edition.has_contacts();
        let has_changed = !has_contacts && self.reconsider_vote(cx);
        let limit = if has_contacts { self.state.config.heartbeat() } else { self.state.earlier_resend_limit() };

        let Some(voting) = self.role.voting() else { return };
        debug_assert!(voting.finalize_at.is_none(), "a repeated vote would prolong the final wait of the others");
        voting.resend_interval =
            voting.resend_interval.saturating_mul(2).min(limit).min(self.state.config.max_notification);
        self.announce_proposal(cx);

        if has_changed {
            self.count_votes(cx);
        }
    }
}
