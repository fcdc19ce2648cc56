//! Rule 7: how a server joins a leader that the others already have.

use super::{Ballot, Election, Voting};
use crate::collections::{BTreeMap, BTreeSet};
use crate::id::ServerId;
use crate::protocol_event::ProtocolEvent;
use crate::wire::notification::ServerState;
use crate::zab::{Peer, PeerState, Role, StepContext};

impl Peer {
    /// Handles the vote of a server that already has a leader. Joins that leader if a quorum names it.
    pub(super) fn on_leader_notification(&mut self, from: ServerId, ballot: Ballot, cx: &mut StepContext<'_>) {
        debug_assert!(
            matches!(ballot.state, ServerState::Following | ServerState::Leading),
            "the sender has no leader"
        );
        let Some(voting) = self.role.voting() else { return };
        if ballot.round == self.round {
            voting.ballots.insert(from, ballot);
        }
        voting.established_votes.insert(from, ballot);

        if let Some(supporters) = self.followers_to_join(&ballot) {
            self.join(ballot, supporters, cx);
        }
    }

    /// The servers that agree with `ballot`, if they are enough and their leader confirms it.
    fn followers_to_join(&self, ballot: &Ballot) -> Option<BTreeSet<ServerId>> {
        let Role::Looking(Election::Voting(voting)) = &self.role else { return None };

        // The others may have ended this very round a moment ago. Then the votes of those that still look count too.
        if ballot.round == self.round {
            let supporters = Voting::supporters(&voting.ballots, ballot);
            // An older version of Zebu doesn't know that it was rolled back, and may have counted its own vote.
            let counted = self.state.without_rolled_back(&supporters);
            if self.is_leader_confirmed(&voting.ballots, ballot) && self.state.may_join(ballot.vote.leader, &counted) {
                return Some(supporters);
            }
        }

        // Or they have had their leader for long, and this server comes late.
        let supporters = Voting::supporters(&voting.established_votes, ballot);
        if self.is_leader_confirmed(&voting.established_votes, ballot)
            && self.state.may_join(ballot.vote.leader, &supporters)
        {
            return Some(supporters);
        }
        None
    }

    /// Whether the leader that `ballot` names really leads, as far as `ballots` show.
    fn is_leader_confirmed(&self, ballots: &BTreeMap<ServerId, Ballot>, ballot: &Ballot) -> bool {
        let leader = ballot.vote.leader;

        // Suppose that this server has led, and has restarted. Its followers may still name it, but that role is gone.
        // Only in this round can they have elected it a moment before it noticed.
        if leader == self.state.config.id {
            return ballot.round == self.round;
        }

        // Suppose that the leader has just failed. Its followers name it until they notice, so it must say so itself.
        ballots.get(&leader).is_some_and(|own| own.state == ServerState::Leading && own.vote.leader == leader)
    }

    /// Ends the election with the leader that `supporters` have. Returns false if it has to be asked again first, or if
    /// this server has no room to follow it.
    pub(in crate::zab) fn join(
        &mut self,
        ballot: Ballot,
        supporters: BTreeSet<ServerId>,
        cx: &mut StepContext<'_>,
    ) -> bool {
        let leader = ballot.vote.leader;
        if let Some(resource) = self.lacks_room_to_follow(leader, &supporters, cx.now.mono) {
            self.shortages.aside = Some(resource);
            return false;
        }

        // A server with an empty disk needs a new word from its leader, or from a quorum if it is to lead itself.
        let voters = if leader == self.state.config.id { Some(&supporters) } else { None };
        let unconfirmed = self.unconfirmed(leader, voters);
        if !unconfirmed.is_empty() {
            self.ask_again(&unconfirmed, cx);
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
    /// Whether `supporters` are a quorum for this leader by themselves.
    fn may_join(&self, leader: ServerId, supporters: &BTreeSet<ServerId>) -> bool {
        // A server without its promises has to know that this leader is established now. `extras/lost_data/mod.rs` has the
        // proof, which needs the leader in this quorum.
        if self.integrity.is_lost() && !supporters.contains(&leader) {
            return false;
        }

        // The committed members are enough, since joining elects nobody. An open change could not always show a quorum:
        // its new voters are still observers, and don't report that they follow. Yet it may need this server's ACK.
        let with_me = supporters.iter().copied().chain([self.config.id]).collect();
        let is_quorum = self.members.committed.has_quorum(supporters) && self.covers_shorter_lists(&with_me);
        is_quorum || self.is_quorum_of_leader(leader, supporters)
    }
}
