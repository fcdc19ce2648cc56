//! Rule 8: a server repeats its vote until the election is over.

use crate::zab::{Peer, StepContext};

impl Peer {
    /// Sends the vote again, since notifications can be lost. The pause doubles each time, up to a limit.
    pub(super) fn repeat_vote(&mut self, cx: &mut StepContext<'_>) {
        let Some(voting) = self.role.voting() else { return };
        debug_assert!(voting.finalize_at.is_none(), "a repeated vote would prolong the final wait of the others");

        let longest = self.state.config.heartbeat().min(self.state.config.max_notification);
        voting.resend_interval = voting.resend_interval.saturating_mul(2).min(longest);
        self.announce_proposal(cx);
    }
}
