//! Rule 2: which notifications count as votes.
//!
//! It is always safe not to count one, since the network could have lost it too.

use super::{Election, ReceivedNotification};
use crate::id::ServerId;
use crate::wire::notification::{Notification, ServerState};
use crate::zab::{Peer, Role, StepContext};
use core::ops::ControlFlow::{self, Break, Continue};

impl Peer {
    /// Decides whether a notification counts. A step returns `Break` if nothing more is to be done with it.
    ///
    /// An ordinary election only needs `require_voter` and `settle_older_round`: a vote counts if it is a voter's, and not of
    /// an older round. The other steps are for the extras. Some of them restart the election or change the members.
    pub(super) fn admit(&mut self, received: &ReceivedNotification, cx: &mut StepContext<'_>) -> ControlFlow<()> {
        let from = received.from;
        let notification = &received.notification;

        self.require_fresh(received, cx)?;
        self.answer_inquiry(from, notification, cx)?;
        self.adopt_newer_config(received, cx)?;
        let has_regained_vote = self.review_lost_vote(cx.now.mono);
        if has_regained_vote {
            return self.restart_with(received, cx);
        }

        self.mark_reachable(from, notification.state);
        self.require_voter(from, cx)?;

        if notification.state == ServerState::Looking {
            self.forget_former_leader_of(from);
            self.settle_older_round(from, notification, cx)?;
            self.restart_if_candidate_withdrew(received, cx)?;
            self.bring_candidate_to_apache(from, notification, cx);
            self.require_room_for(notification.vote.leader)?;
        }

        self.require_electable(notification)
    }

    /// A server that may have lost data asks again if a notification may be older than its own start.
    fn require_fresh(&mut self, received: &ReceivedNotification, cx: &mut StepContext<'_>) -> ControlFlow<()> {
        if received.is_fresh || !self.needs_fresh_notifications() {
            return Continue(());
        }
        self.request_notification(received.from, cx);

        // Suppose that the sender wrote "I lead" long ago. A later leader may have been established since, with a promise
        // that this server has lost. It must not give the old leader a quorum again.
        if self.state.integrity.is_lost() {
            return Break(());
        }

        // An old configuration may list only servers that are gone, so that there is nobody left to ask.
        let may_set_members = self.state.config.reconfig.is_enabled();
        if may_set_members && !received.notification.is_inquiry() {
            return Break(());
        }

        // At the first start, all disks are empty. The vote counts, and is confirmed before the election ends.
        Continue(())
    }

    /// An inquiry only asks for this server's vote. It contains none itself.
    fn answer_inquiry(
        &mut self,
        from: ServerId,
        notification: &Notification,
        cx: &mut StepContext<'_>,
    ) -> ControlFlow<()> {
        if notification.is_inquiry() {
            self.send_vote(from, cx);
            return Break(());
        }
        Continue(())
    }

    /// Takes over a newer configuration. That is safe because notifications only carry committed ones.
    ///
    /// If the members differ, the election restarts: a quorum of the old ones need not overlap with one of the new.
    fn adopt_newer_config(&mut self, received: &ReceivedNotification, cx: &mut StepContext<'_>) -> ControlFlow<()> {
        let Some(newer) = self.state.newer_config(received.from, &received.notification.config, cx.fx) else {
            return Continue(());
        };

        let has_same_members = newer.is_like(&self.state.members.committed);
        self.state.activate(newer, cx);
        if has_same_members { Continue(()) } else { self.restart_with(received, cx) }
    }

    /// The sender is running, so its vote is worth waiting for. If it follows, it is no longer avoided as a leader.
    fn mark_reachable(&mut self, from: ServerId, state: ServerState) {
        let Some(voting) = self.role.voting() else { return };
        voting.unreachable_voters.remove(&from);
        if state == ServerState::Following {
            self.unreachable.remove(from);
        }
    }

    /// Only voters count for a quorum. Other servers get an answer, so that they can find the leader.
    fn require_voter(&mut self, from: ServerId, cx: &mut StepContext<'_>) -> ControlFlow<()> {
        if self.state.members.is_voter(from) {
            return Continue(());
        }

        // It gets each announcement once. It may reply to every answer: because it has a leader, or because the answer
        // has changed its vote. The two would then never stop.
        let Some(voting) = self.role.voting() else { return Break(()) };
        let is_first_answer = voting.answered.insert(from);
        if !is_first_answer {
            return Break(());
        }
        self.answer_as_voter(from, cx);
        Break(())
    }

    /// The sender is looking now, so it no longer proves that its former leader has a quorum.
    fn forget_former_leader_of(&mut self, from: ServerId) {
        let Some(voting) = self.role.voting() else { return };
        voting.established_votes.remove(&from);
        voting.ballots.retain(|server, ballot| *server != from || ballot.state == ServerState::Looking);
    }

    /// A vote of an older round doesn't count. The answer makes its sender join this round.
    fn settle_older_round(
        &mut self,
        from: ServerId,
        notification: &Notification,
        cx: &mut StepContext<'_>,
    ) -> ControlFlow<()> {
        debug_assert_eq!(notification.state, ServerState::Looking, "a leader may be joined in any round");
        let Some(voting) = self.role.voting() else { return Break(()) };
        if notification.round >= self.round {
            return Continue(());
        }

        // With reconfiguration, this server may be a voter in the configuration of the others without knowing it.
        let votes = self.state.has_vote() || (!self.state.is_voter() && self.state.config.reconfig.is_enabled());
        let needs_candidate = votes && voting.proposal.leader == ServerId::NONE;
        let candidate = notification.vote.leader;

        // Rule 15. Suppose that this server can't stand, and is in a higher round than the others. They ignore its vote
        // for nobody, so they would never join that round. It joins theirs, and forgets the ballots of its own.
        if needs_candidate && candidate != self.state.config.id && self.state.members.may_lead(candidate) {
            self.round = notification.round;
            voting.ballots.clear();
            return Continue(());
        }

        self.answer_as_voter(from, cx);
        Break(())
    }

    /// Apache's server joins no lower round, even without a candidate. So this one takes its proposal to that round.
    fn bring_candidate_to_apache(&mut self, from: ServerId, notification: &Notification, cx: &mut StepContext<'_>) {
        let Some(voting) = self.role.voting() else { return };
        let is_apache = self.state.peers.get(&from).is_some_and(|info| info.apache_round.is_some());
        let waits_ahead = notification.vote.leader == ServerId::NONE && notification.round > self.round;
        let needs_votes = voting.proposal.leader != ServerId::NONE && voting.finalize_at.is_none();

        if is_apache && waits_ahead && needs_votes {
            self.round = notification.round;
            voting.ballots.clear();
            self.announce_proposal(cx);
        }
    }

    /// Rule 15: restarts the election if the proposed leader itself shows a worse vote.
    fn restart_if_candidate_withdrew(
        &mut self,
        received: &ReceivedNotification,
        cx: &mut StepContext<'_>,
    ) -> ControlFlow<()> {
        let Some(voting) = self.role.voting() else { return Break(()) };
        let Notification { vote, round, .. } = received.notification;

        if round != self.round || received.from != voting.proposal.leader {
            return Continue(());
        }

        // Suppose that the candidate has restarted with less data. Nobody takes a better vote back within a round, so all
        // would keep voting for what it no longer has.
        let has_withdrawn = vote.leader == ServerId::NONE || self.state.is_better_vote(&voting.proposal, &vote);
        if has_withdrawn {
            return self.restart_with(received, cx);
        }
        Continue(())
    }

    /// This server votes for no candidate that it could not follow.
    ///
    /// Suppose that it elects one of two others, and stays out. The third server then finds no established leader, gets
    /// this server's vote too, and the two never look for a leader at the same time.
    fn require_room_for(&mut self, candidate: ServerId) -> ControlFlow<()> {
        let Some(resource) = self.lacks_room_for_data_of(candidate) else { return Continue(()) };
        self.shortages.aside = Some(resource);
        Break(())
    }

    /// The candidate must be allowed to lead, and have the data of this ensemble.
    fn require_electable(&self, notification: &Notification) -> ControlFlow<()> {
        // Suppose that servers 1 and 2 have committed a write, and 2 has lost its disk. With its vote, 3 could be elected
        // without that write. So such a voter elects nobody, and waits for a leader that the others have elected.
        let has_lost_vote = self.state.is_voter() && !self.state.has_vote();
        if has_lost_vote && notification.state == ServerState::Looking {
            return Break(());
        }

        let candidate = notification.vote.leader;
        if !self.state.members.may_lead(candidate) || self.state.is_foreign(candidate) {
            return Break(());
        }
        Continue(())
    }

    /// Voters always answer an observer. So an observer must not answer back, or the two would never stop.
    fn answer_as_voter(&mut self, to: ServerId, cx: &mut StepContext<'_>) {
        if self.state.is_voter() {
            self.send_vote(to, cx);
        }
    }

    /// Begins a new round, and leaves the notification to that round.
    fn restart_with(&mut self, received: &ReceivedNotification, cx: &mut StepContext<'_>) -> ControlFlow<()> {
        self.role = Role::Looking(Election::Waiting { until: None, early: alloc::vec![received.clone()] });
        self.begin_election(cx);
        Break(())
    }
}
