//! Rules 3 to 6: how looking servers come to agree on one vote.

use super::{Ballot, Election, Voting};
use crate::collections::BTreeSet;
use crate::id::ServerId;
use crate::protocol_event::{ProtocolEvent, VoteCriterion};
use crate::time::Instant;
use crate::wire::notification::{Notification, ServerState, Vote};
use crate::zab::{Peer, PeerState, Role, StepContext};

impl Peer {
    /// Records the vote in a notification that rule 2 has admitted.
    pub(super) fn on_vote(&mut self, from: ServerId, notification: &Notification, cx: &mut StepContext<'_>) {
        let Notification { vote, round, state, version, .. } = *notification;
        debug_assert!(self.state.members.is_voter(from), "only voters have ballots");
        debug_assert!(self.state.members.may_lead(vote.leader), "the candidate must be allowed to lead");

        let is_new_round = state == ServerState::Looking && round > self.round;
        if is_new_round {
            self.join_later_round(from, round, cx);
        }

        let Some(voting) = self.role.voting() else { return };
        let me = self.state.config.id;

        // Suppose that this server voted for itself, crashed, and has come back without its data. The others still pass
        // that vote on. It must not count, and they have to learn that.
        if vote.leader == me && voting.own.leader != me {
            if is_new_round {
                self.announce_proposal(cx);
            } else if self.next_round_for_apache(from, cx.now.mono).is_some() {
                self.send_vote(from, cx);
            }
            return;
        }

        let ballot = Ballot { vote, round, state, version };
        match state {
            ServerState::Looking => self.on_looking_vote(from, ballot, is_new_round, cx),
            ServerState::Following | ServerState::Leading => self.on_leader_notification(from, ballot, cx),
            ServerState::Observing => {}
        }
    }

    /// Rule 3: joins a later round, and starts again from the own vote.
    fn join_later_round(&mut self, from: ServerId, round: i64, cx: &mut StepContext<'_>) {
        debug_assert!(round > self.round, "round {round} is not later");
        let first_hand = self.first_hand_vote(cx.now.mono);
        let Some(voting) = self.role.voting() else { return };

        // Suppose that the old round has elected a server that has failed since. Its vote is still the best one. If any
        // server kept it, all would elect that server again.
        self.round = round;
        voting.ballots.clear();
        voting.adopt(first_hand.unwrap_or(voting.own));
        cx.fx.report(|| ProtocolEvent::RoundJoined { from, round });
    }

    /// Rule 4: adopts a better vote, records the ballot, and tells everybody if vote or round have changed.
    ///
    /// A new ballot replaces the sender's last one, so no voter counts twice.
    fn on_looking_vote(&mut self, from: ServerId, ballot: Ballot, is_new_round: bool, cx: &mut StepContext<'_>) {
        debug_assert_eq!(ballot.round, self.round, "only ballots of one round may add up");
        let is_adopted = self.adopt_if_better(from, ballot.vote, cx);

        let Some(voting) = self.role.voting() else { return };
        let previous = voting.ballots.insert(from, ballot);

        // Suppose that a server hears nobody, and repeats its vote every tick. The final wait would never end.
        if previous == Some(ballot) && voting.finalize_at.is_some() {
            return;
        }
        // Its own ballot follows its proposal. A voter that has lost its vote never gets here: rule 2 has stopped it.
        if self.state.is_voter() {
            voting.ballots.insert(self.state.config.id, Ballot::looking(voting.proposal, self.round));
        }

        if is_new_round || is_adopted {
            self.announce_proposal(cx);
        }
        self.count_votes(cx);
    }

    /// Makes `vote` the proposal if it is better, unless rule 10 or 11 excludes it. Returns whether it does.
    ///
    /// The proposal began as the own vote. So this server never supports a history that is older than its own.
    fn adopt_if_better(&mut self, from: ServerId, vote: Vote, cx: &mut StepContext<'_>) -> bool {
        let has_left_relayed_votes = self.first_hand_vote(cx.now.mono).is_some();
        let is_unreachable = self.unreachable.contains(vote.leader, cx.now.mono);
        let Some(voting) = self.role.voting() else { return false };

        let over = voting.proposal;
        if has_left_relayed_votes || is_unreachable || !self.state.is_better_vote(&vote, &over) {
            voting.consider_runner_up(vote);
            return false;
        }

        voting.adopt(vote);
        cx.fx.report(|| ProtocolEvent::VoteAdopted { from, vote, over, by: VoteCriterion::between(&vote, &over) });
        true
    }

    /// Sends the proposal to all voters, and postpones its repetition.
    ///
    /// As in Apache's server, receiving a vote postpones nothing. Otherwise two servers that keep sending a worse vote
    /// would keep this server from ever sending the better one.
    pub(in crate::zab) fn announce_proposal(&mut self, cx: &mut StepContext<'_>) {
        let Some(voting) = self.role.voting() else { return };
        voting.resend_at = cx.now.mono + voting.resend_interval;
        voting.answered.clear();
        self.broadcast_vote(cx);
    }

    /// Rule 5: if a quorum supports the proposal, begins the final wait for a better vote. Each new vote restarts it.
    pub(super) fn count_votes(&mut self, cx: &mut StepContext<'_>) {
        let quorum = self.quorum_for_proposal(cx.now.mono);
        let Some(voting) = self.role.voting() else { return };
        let Some(supporters) = quorum else {
            voting.finalize_at = None;
            return;
        };

        if voting.finalize_at.is_none() {
            let vote = voting.proposal;
            cx.fx.report(|| ProtocolEvent::QuorumOfVotes { vote, voters: supporters.into_iter().collect() });
        }

        // Suppose that a better vote from outside this quorum is on its way. Without the wait, some servers would adopt it
        // while others already follow, and neither candidate might keep a quorum.
        voting.finalize_at = Some(cx.now.mono + self.state.config.finalize_wait);
        self.end_wait_early(cx);
    }

    /// Counts again after other news than a vote. That doesn't prolong the final wait.
    pub(in crate::zab) fn recount_votes(&mut self, cx: &mut StepContext<'_>) {
        let is_waiting = self.role.voting().is_some_and(|voting| voting.finalize_at.is_some());
        if is_waiting && self.quorum_for_proposal(cx.now.mono).is_some() {
            self.end_wait_early(cx);
        } else {
            self.count_votes(cx);
        }
    }

    /// The voters of the proposal, if they are enough to elect its candidate.
    pub(in crate::zab) fn quorum_for_proposal(&self, now: Instant) -> Option<BTreeSet<ServerId>> {
        let Role::Looking(Election::Voting(voting)) = &self.role else { return None };
        let supporters = Voting::supporters(&voting.ballots, &Ballot::looking(voting.proposal, self.round));
        if !self.state.elects(&voting.proposal, &supporters) || !self.may_elect(voting.proposal.leader, now) {
            return None;
        }
        Some(supporters)
    }

    /// A voter's host refused the connection, so the voter is not running.
    pub(in crate::zab) fn on_refused(&mut self, by: ServerId, cx: &mut StepContext<'_>) {
        if let Some(info) = self.state.peers.get_mut(&by) {
            info.heard_at = None;
        }
        let Role::Looking(Election::Voting(voting)) = &mut self.role else { return };

        // Its vote is no longer worth waiting for.
        voting.unreachable_voters.insert(by);
        self.end_wait_early(cx);

        // Nor does its member list limit who may lead, which can change this server's own vote.
        if let Some(info) = self.state.peers.get_mut(&by) {
            info.looking_until = None;
        }
        self.restart_outdated_election(cx);
        self.review_election(cx);
    }

    /// Rule 13: ends the final wait at once if no other voter could still send a better vote.
    ///
    /// Safety doesn't depend on the wait: the leader compares the histories again ([`crate::zab::leader`]). The wait only
    /// makes it likely that one round is enough.
    fn end_wait_early(&mut self, cx: &StepContext<'_>) {
        if !self.state.config.skip_finalize_wait || self.needs_final_wait(cx.now.mono) {
            return;
        }
        let Role::Looking(Election::Voting(voting)) = &mut self.role else { return };
        if voting.finalize_at.is_none() {
            return;
        }

        for voter in self.state.members.voters() {
            let ballot = voting.ballots.get(&voter);
            let agrees =
                ballot.is_some_and(|ballot| ballot.vote == voting.proposal && ballot.state == ServerState::Looking);
            // A stopped voter that starts now would have missed the end of the wait anyway.
            let is_stopped = voting.unreachable_voters.contains(&voter);
            if !agrees && !is_stopped {
                return;
            }
        }
        voting.finalize_at = Some(cx.now.mono);
    }

    /// Whether the final wait has another purpose than a better vote.
    fn needs_final_wait(&self, now: Instant) -> bool {
        // Apache's server waits in any case. Learners that ask it too early make it begin the wait again.
        let candidate = self.state.peers.get(&self.vote().leader);
        candidate.is_some_and(|info| info.contact.is_none()) || self.awaits_answers(now)
    }

    /// Whether the election is decided, and only waits for the answers that an empty server has asked for.
    fn awaits_answers(&self, now: Instant) -> bool {
        if !self.freshness.has_asked_in(self.round) {
            return false;
        }
        let Some(voters) = self.quorum_for_proposal(now) else { return false };
        !self.unconfirmed(self.vote().leader, Some(&voters)).is_empty()
    }

    /// Rule 6: no better vote has come, so this server leads or follows.
    ///
    /// The others may decide differently. That is safe, since a leader can do nothing without a quorum's promises.
    pub(super) fn finish_election(&mut self, cx: &mut StepContext<'_>) {
        let Some(voting) = self.role.voting() else { return };
        debug_assert!(voting.finalize_at.is_some_and(|at| at <= cx.now.mono), "the final wait is not over");

        let vote = voting.proposal;
        let voters = Voting::supporters(&voting.ballots, &Ballot::looking(vote, self.round));
        let runner_up = voting.runner_up.filter(|other| other.leader != vote.leader);

        // Only a server with an empty disk has to ask again.
        let unconfirmed = self.unconfirmed(vote.leader, Some(&voters));
        if !unconfirmed.is_empty() {
            self.ask_again(&unconfirmed, cx);
            self.wait_for_answers(cx);
            return;
        }

        if let Some(resource) = self.lacks_room_to_follow(vote.leader, &voters, cx.now.mono) {
            // The next round finds that leader established, and waits there until this server has room.
            self.shortages.aside = Some(resource);
            self.role = Role::Looking(Election::waiting(Some(cx.now.mono + self.state.config.tick)));
            return;
        }

        let voters = voters.into_iter().collect();
        self.final_vote = vote;
        cx.fx.report(|| ProtocolEvent::Elected {
            leader: vote.leader,
            vote,
            voters,
            runner_up: runner_up.map(|other| (other, VoteCriterion::between(&vote, &other))),
        });
        self.start_role(vote.leader, cx);
    }
}

impl PeerState {
    /// Whether the votes of `supporters` are enough to elect a candidate.
    pub(in crate::zab) fn elects(&self, vote: &Vote, supporters: &BTreeSet<ServerId>) -> bool {
        if vote.leader == ServerId::NONE {
            return false;
        }

        let mut voters = self.without_rolled_back(supporters);
        voters.retain(|voter| !self.still_observes(*voter));
        if !self.members.has_quorum(&voters)
            || !self.covers_shorter_lists(&voters)
            || self.witness_of_growth().is_some()
        {
            return false;
        }

        // Suppose that an operator has put an old copy of the data on one server of this quorum. The quorum may then lack
        // a commit. If another voter has shown that commit, the candidate must have it.
        self.voter_with_commits_after(vote.zxid).is_none()
    }
}
