//! Rule 8: what a server does while no vote has a quorum.
//!
//! It may change its proposal here, but never to a vote that is worse than its own. So the winner still has every
//! committed transaction.

use super::{Ballot, Voting};
use crate::id::ServerId;
use crate::protocol_event::{ProtocolEvent, VoteCriterion};
use crate::wire::notification::{ServerState, Vote};
use crate::zab::{Peer, PeerState, StepContext};
use core::time::Duration;

impl Peer {
    /// Sends the vote again, since notifications can be lost. The pause doubles each time, up to a limit.
    pub(super) fn repeat_vote(&mut self, cx: &mut StepContext<'_>) {
        let has_changed = self.stop_avoiding_needed_leader(cx) || self.leave_hopeless_candidate(cx);

        let Some(voting) = self.role.voting() else { return };
        debug_assert!(voting.finalize_at.is_none(), "a repeated vote would prolong the final wait of the others");
        voting.resend_interval = voting.resend_interval.saturating_mul(2).min(self.state.longest_resend_interval());
        self.announce_proposal(cx);

        if has_changed {
            self.count_votes(cx);
        }
    }

    /// Votes for a server that it could not connect to if the voters that take part are no quorum without that server.
    /// It has the better vote, so it votes for nobody else. Returns whether the vote has changed.
    fn stop_avoiding_needed_leader(&mut self, cx: &mut StepContext<'_>) -> bool {
        let now = cx.now.mono;
        let me = self.state.config.id;
        let Some(voting) = self.role.voting() else { return false };
        if voting.is_new(&self.state) || !self.state.has_vote() {
            return false;
        }

        let participants = voting.participants(me);
        let is_needed = |server: &ServerId| {
            let others = participants.iter().copied().filter(|id| id != server).collect();
            participants.contains(server) && !self.state.members.has_quorum(&others)
        };
        let avoided = voting.ballots.iter().filter(|(server, ballot)| {
            ballot.vote.leader == **server
                && self.unreachable.contains(**server, now)
                && is_needed(server)
                && self.state.is_better_vote(&ballot.vote, &voting.proposal)
        });
        let Some((leader, vote)) = avoided.map(|(server, ballot)| (*server, ballot.vote)).max_by_key(|(_, vote)| *vote)
        else {
            return false;
        };

        self.unreachable.remove(leader);
        let over = voting.proposal;
        voting.adopt(vote);
        cx.fx.report(|| ProtocolEvent::VoteAdopted {
            from: leader,
            vote,
            over,
            by: VoteCriterion::between(&vote, &over),
        });
        voting.ballots.insert(me, Ballot::looking(vote, self.round));
        true
    }

    /// Votes for another candidate that needs only this vote to be elected, if the proposal has had no quorum for
    /// a while. The others can't reach the proposed server then, or they would have adopted the better vote. The new
    /// candidate still has to beat the own vote, as always. Returns whether the vote has changed.
    fn leave_hopeless_candidate(&mut self, cx: &mut StepContext<'_>) -> bool {
        let now = cx.now.mono;
        let Some(voting) = self.role.voting() else { return false };
        if voting.is_new(&self.state) || voting.proposal.leader == voting.own.leader || !self.state.has_vote() {
            return false;
        }

        let me = self.state.config.id;
        let is_electable = |vote: &Vote| {
            let like = Ballot::looking(*vote, self.round);
            let mut supporters = Voting::supporters(&voting.ballots, &like);
            supporters.insert(me);
            supporters.retain(|voter| !voting.unreachable_voters.contains(voter));
            let is_allowed = *vote == voting.own || self.state.is_better_vote(vote, &voting.own);
            is_allowed && !self.unreachable.contains(vote.leader, now) && self.state.members.has_quorum(&supporters)
        };
        let votes = voting.ballots.values().filter(|ballot| ballot.state == ServerState::Looking).map(|b| b.vote);
        let electable = votes.filter(|v| *v != voting.proposal).find(is_electable);

        // Or a quorum keeps worse votes than this server's own. It would have adopted that one, but has only been shown
        // the proposal.
        let mut keep_worse = voting.participants(me);
        keep_worse.retain(|voter| {
            *voter == me || voting.ballots.get(voter).is_some_and(|b| self.state.is_better_vote(&voting.own, &b.vote))
        });
        let own = Some(voting.own).filter(|own| own.leader == me && self.state.members.has_quorum(&keep_worse));
        let Some(vote) = electable.or(own) else { return false };

        let over = voting.proposal;
        self.unreachable.add(over.leader, now, self.state.config.sync_time());
        voting.adopt(vote);
        cx.fx.report(|| ProtocolEvent::CandidateGivenUp { over, vote });
        voting.ballots.insert(me, Ballot::looking(vote, self.round));
        true
    }
}

impl PeerState {
    /// No server waits for the vote of one that has lost data, or has other data or members. So none tells it that a
    /// leader has been found. It has to ask every tick.
    fn longest_resend_interval(&self) -> Duration {
        let differs = self.peers.values().any(|info| info.list.is_some() || info.conflict().is_some());
        let most = self.config.max_notification;
        if differs || self.integrity.is_lost() { most.min(self.config.tick) } else { most }
    }
}
