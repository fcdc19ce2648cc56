//! A part of rule 12: elections that not all voters have ended with the same leader.
//!
//! An election can end early ([`crate::zab::election`]). A voter may then vote for another server a moment later, and
//! servers wait for each other without need: a learner for a server that follows another one, or an elected server for
//! voters that follow another one. They look for a leader again as soon as a notification shows that.

use crate::protocol_event::StandDown;
use crate::time::Instant;
use crate::wire::notification::{Notification, ServerState};
use crate::zab::election::ReceivedNotification;
use crate::zab::{Peer, Role, RoleOutcome, StepContext};

impl Peer {
    /// After a failed attempt to connect to the leader: asks it whether it leads.
    pub(in crate::zab) fn ask_whether_it_leads(&self, cx: &mut StepContext<'_>) {
        if let Role::Learning(learner) = &self.role
            && learner.is_time_to_ask(cx.now.mono)
        {
            self.request_notification(learner.leader(), cx);
        }
    }

    /// Gives up the current role if a notification shows that the other servers have chosen another leader. Returns
    /// whether it does.
    pub(in crate::zab) fn leave_split_election(
        &mut self,
        received: &ReceivedNotification,
        cx: &mut StepContext<'_>,
    ) -> bool {
        let ReceivedNotification { from, notification, is_fresh } = received;
        if !is_fresh || notification.is_inquiry() {
            return false;
        }

        let outcome = match &self.role {
            Role::Leading(_) => self.check_voters(cx.now.mono),
            Role::Learning(learner) if *from == learner.leader() => {
                self.check_vote_of_leader(notification, cx.now.mono)
            }
            Role::Learning(_) | Role::Looking(_) => Ok(()),
        };

        let Err(why) = outcome else { return false };
        self.stand_down(why, cx);
        true
    }

    /// A learner has a notification from its leader. An error says why that server won't lead.
    fn check_vote_of_leader(&mut self, notification: &Notification, now: Instant) -> RoleOutcome {
        let Role::Learning(learner) = &mut self.role else { return Ok(()) };
        let leader = learner.leader();
        let is_looking = notification.state == ServerState::Looking;

        if !learner.awaits_answer() {
            // Suppose that the leader has stood down or restarted during the sync, and the end of the connection was lost.
            let has_moved_on = match notification.state {
                ServerState::Looking => notification.round > self.round,
                ServerState::Following | ServerState::Observing => notification.vote.epoch > self.state.accepted,
                ServerState::Leading => false,
            };
            if self.patience.is_some() && has_moved_on {
                return Err(StandDown::NotLeading);
            }
            return Ok(());
        }

        let has_failed = learner.has_failed(now, self.state.config.min_notification);
        if !is_looking {
            // Without a failed attempt, nobody has asked, and the notification may be older than the election.
            if notification.state != ServerState::Leading && has_failed {
                return Err(StandDown::NotLeading);
            }
            return Ok(());
        }

        if self.patience.is_some_and(|patience| patience.is_without_quorum(&self.state, leader, now)) {
            return Err(StandDown::NotLeading);
        }

        // It still votes for itself in this round, so it only doesn't know yet that it is elected.
        if notification.round == self.round && notification.vote.leader == leader {
            if has_failed && self.state.config.skip_finalize_wait {
                learner.let_leader_finish();
            }
            return Ok(());
        }

        // It has moved on. If its quorum port has failed, this server must remember that, or would elect it again.
        Err(if has_failed { StandDown::LeaderUnreachable } else { StandDown::NotLeading })
    }
}
