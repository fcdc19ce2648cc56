//! Rule 7: how a server joins a leader that the others already have.

use super::{Ballot, Voting};
use crate::collections::{BTreeMap, BTreeSet};
use crate::id::ServerId;
use crate::protocol_event::ProtocolEvent;
use crate::wire::notification::{ServerState, Vote};
use crate::zab::{Peer, PeerState, StepContext};

impl Peer {
    /// Handles the vote of a server that already has a leader. Joins that leader if a quorum names it and it says
    /// itself that it leads. Its followers alone prove nothing: they may not have noticed that it has failed.
    ///
    /// A quorum of the committed configuration is enough, even while a reconfiguration is open, because joining a
    /// leader elects nobody. The proposed configuration could not always show a quorum: new voters are still observers
    /// and don't report that they follow, and the looking server doesn't count itself. Yet the change may need that
    /// server's acknowledgement.
    pub(super) fn on_leader_notification(&mut self, from: ServerId, ballot: Ballot, cx: &mut StepContext<'_>) {
        debug_assert!(
            matches!(ballot.state, ServerState::Following | ServerState::Leading),
            "the sender has no leader"
        );
        let Some(voting) = self.role.voting() else { return };
        let (me, leader) = (self.state.config.id, ballot.vote.leader);

        let same_round = ballot.round == self.round;
        if same_round {
            voting.ballots.insert(from, ballot);
        }
        voting.established_votes.insert(from, ballot);

        // The quorum either comes from this round, or consists of servers that have all finished their elections.
        let is_reachable = !self.unreachable.contains(leader, cx.now.mono);
        let enough = |supporters: &BTreeSet<ServerId>| self.state.may_join(&ballot.vote, supporters, is_reachable);
        let quorum_in = |ballots| {
            let supporters = Voting::supporters(ballots, &ballot);
            (enough(&supporters) && is_leader_confirmed(ballots, leader, me, same_round)).then_some(supporters)
        };
        let in_this_round = if same_round { quorum_in(&voting.ballots) } else { None };
        let joined = in_this_round.or_else(|| quorum_in(&voting.established_votes));

        let lacks_leader = enough(&Voting::supporters(&voting.ballots, &ballot));
        match joined {
            Some(supporters) => drop(self.join(ballot, supporters, cx)),
            None if lacks_leader && !self.state.edition.has_contacts() => self.ask_missing_leader(cx),
            None => {}
        }
    }

    /// Ends the election with the leader that `supporters` have. Returns false if it has to be asked again first.
    pub(super) fn join(&mut self, ballot: Ballot, supporters: BTreeSet<ServerId>, cx: &mut StepContext<'_>) -> bool {
        let leader = ballot.vote.leader;
        if !self.is_confirmed(leader, Some(&supporters).filter(|_| leader == self.state.config.id), cx) {
            return false;
        }

        self.round = ballot.round;
        self.final_vote = ballot.vote;
        cx.fx.report(|| ProtocolEvent::JoinsLeader { leader, voters: supporters.into_iter().collect() });
        self.start_role(leader, cx);
        true
    }
}

impl PeerState {
    /// Whether `supporters` are enough to join the leader of `vote`.
    fn may_join(&self, vote: &Vote, supporters: &BTreeSet<ServerId>, is_reachable: bool) -> bool {
        // `zab/data_loss.rs` explains why the leader itself has to confirm this epoch.
        if self.integrity.is_lost() && !supporters.contains(&vote.leader) {
            return false;
        }
        (is_reachable && self.completes_quorum(vote, supporters)) || self.shows_leader(vote.leader, supporters)
    }

    /// Whether `supporters` are a quorum for this leader by themselves.
    fn shows_leader(&self, leader: ServerId, supporters: &BTreeSet<ServerId>) -> bool {
        let with_me = supporters.iter().copied().chain([self.config.id]).collect();
        let is_quorum = self.members.committed.has_quorum(supporters) && self.covers_shorter_lists(&with_me);
        is_quorum || self.is_quorum_of_leader(leader, supporters)
    }
}

/// Whether `leader` may be joined: it says itself that it leads, or it is this server and the vote is of this
/// round.
fn is_leader_confirmed(of: &BTreeMap<ServerId, Ballot>, leader: ServerId, me: ServerId, same_round: bool) -> bool {
    if leader == me {
        return same_round;
    }
    of.get(&leader).is_some_and(|b| b.state == ServerState::Leading && b.vote.leader == leader)
}
