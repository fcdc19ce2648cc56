//! Rule 10: what a server does when relayed votes bring no result.
//!
//! Take five servers, of which server 3 has the best log, but a working link only to server 2. Server 2 adopts the vote
//! for 3, and *relays* it to the others, who adopt it too (rule 4). Nobody takes a vote back. So all vote for a server
//! that only server 2 could follow, and the election *stalls*.
//!
//! After a moment without a result, a server therefore goes by what it knows *at first hand*, from the
//! [contacts](super::contact) in the notifications:
//!
//! * It *hears* a server whose notification has come lately. Two servers that hear each other are *in contact*.
//! * It *backs* a server that it could follow: one that it hears, and whose log is at least as good as its own.
//!
//! It joins a leader that it is in contact with. If there is none, it votes for the best server that it is in contact with,
//! and that a quorum backs. In the example no quorum backs server 3, so the others elect the best of themselves. This is
//! the election of Omni-Paxos.
//!
//! The best of all servers with a quorum is also the best for each of its backers, so it gets their votes. A server
//! still never votes for a shorter history than its own.

use super::contact::Told;
use crate::collections::BTreeMap;
use crate::id::ServerId;
use crate::protocol_event::{ProtocolEvent, VoteCriterion};
use crate::time::Instant;
use crate::wire::notification::{ServerState, Vote};
use crate::zab::election::{Ballot, Election, Voting};
use crate::zab::state::peer_info::PeerInfo;
use crate::zab::{Peer, Role, StepContext};
use alloc::vec::Vec;

/// What has gone wrong since this server was last in sync with a leader, or was one.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(in crate::zab) struct Doubts {
    /// It has waited long enough to know whether a quorum backs it.
    pub(in crate::zab) has_waited: bool,
    /// A relayed vote has turned out useless, so it doesn't return to those.
    is_first_hand: bool,
    /// The leader that it has left because of its silence.
    pub(in crate::zab) silent_leader: Option<ServerId>,
    /// When it gave up its last role, unless it has told the others since.
    pub(in crate::zab) stood_down_at: Option<Instant>,
    /// The version of the open change that it only knows from a candidate.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(in crate::zab) borrowed_change: Option<i64>,
    /// When it began to wait for silent members, having lost its data.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    pub(in crate::zab) awaits_members_since: Option<Instant>,
    /// What each server was told last.
    pub(in crate::zab) told: BTreeMap<ServerId, Told>,
}

/// How far another server is in the election.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::zab) enum Progress {
    /// It is silent, or has had a leader for a while.
    Absent,
    /// It looks for a leader, and still relies on relayed votes.
    Voting,
    /// It has looked for a while without a result.
    Stalled,
    /// It has ended the election a moment ago.
    JustElected,
}

impl Peer {
    /// Acts on the contacts. To be called whenever they may have changed.
    pub(in crate::zab) fn review_election(&mut self, cx: &mut StepContext<'_>) {
        let now = cx.now.mono;
        let has_quorum = self.quorum_for_proposal(now).is_some();
        let Role::Looking(Election::Voting(voting)) = &mut self.role else { return };

        let is_undecided = voting.finalize_at.is_none() || !has_quorum;
        if is_undecided && voting.stalls_at.is_some_and(|at| at <= now) {
            voting.stalls_at = None;
            self.doubts.has_waited = true;
        }
        let is_stalled = is_undecided && voting.stalls_at.is_none();

        let has_other_members = self.review_open_change(cx);
        if has_other_members || self.is_election_outdated(now) {
            self.restart_election(cx);
            return;
        }

        // Relayed votes have brought no result, now or in an earlier round. Their candidate may be out of reach.
        if is_stalled || self.doubts.is_first_hand {
            let has_joined = self.join_heard_leader(cx);
            if has_joined {
                return;
            }
            self.vote_at_first_hand(cx);
        }

        self.recount_votes(cx);
    }

    /// How far `server` is in its election, by its last notification.
    pub(in crate::zab) fn progress_of(&self, server: ServerId, now: Instant) -> Progress {
        let Some(info) = self.state.heard(server, now) else { return Progress::Absent };

        if info.state != ServerState::Looking {
            let has_just_voted = info.looking_until > Some(now);
            return if has_just_voted { Progress::JustElected } else { Progress::Absent };
        }
        // A server only speaks about its quorum when it has waited.
        if info.has_quorum().is_some() { Progress::Stalled } else { Progress::Voting }
    }

    /// A voter that has entered the election may bring a result. Relayed votes get another moment for that.
    pub(in crate::zab) fn wait_for_newcomer(&mut self, server: ServerId, before: Progress, now: Instant) {
        let is_newcomer = match (before, self.progress_of(server, now)) {
            (Progress::Absent | Progress::JustElected, Progress::Voting | Progress::Stalled) => true,
            // It has begun again.
            (Progress::Stalled, Progress::Voting) => true,
            _ => false,
        };
        if !is_newcomer || !self.state.members.is_voter(server) {
            return;
        }
        let Role::Looking(Election::Voting(voting)) = &mut self.role else { return };

        // Suppose that it only returns from a failed attempt, and fails again and again. That must not prolong the wait.
        if before == Progress::JustElected && voting.stalls_at.is_some() {
            return;
        }
        voting.stalls_at = Some(now + self.state.config.min_notification);
    }

    /// The vote with which a round begins.
    pub(in crate::zab) fn opening_vote(&self, now: Instant) -> Vote {
        let own = self.state.own_vote();

        // Apache's server can't read that this one has no quorum, and would keep its vote for ever.
        if self.state.is_mixed() && self.claimed_quorum(now) == Some(false) {
            return Vote { leader: ServerId::NONE, ..own };
        }
        own
    }

    /// Whether this round began with another vote than it would now, and that still matters.
    pub(in crate::zab) fn has_outdated_vote(&self, voting: &Voting, now: Instant) -> bool {
        // Apache's server gives up this one's vote for a better one by itself. If it is in its final wait, it would miss
        // a new round, and follow a leader that no longer counts it.
        let own = self.state.own_vote();
        let has_same_history = (voting.own.epoch, voting.own.zxid) == (own.epoch, own.zxid);
        let is_outvoted = own.leader == self.state.config.id && self.state.is_better_vote(&voting.proposal, &own);
        if self.state.is_mixed() && has_same_history && is_outvoted {
            return false;
        }
        voting.own != self.opening_vote(now)
    }

    /// The vote that replaces all relayed ones, once they have failed. It changes with the contacts.
    pub(in crate::zab) fn first_hand_vote(&self, now: Instant) -> Option<Vote> {
        if !self.doubts.is_first_hand {
            return None;
        }
        self.best_backed_candidate(now)
    }

    fn vote_at_first_hand(&mut self, cx: &mut StepContext<'_>) {
        let Some(vote) = self.best_backed_candidate(cx.now.mono) else { return };
        let Some(voting) = self.role.voting() else { return };
        let over = voting.proposal;
        if vote == over {
            return;
        }

        self.doubts.is_first_hand = true;
        voting.adopt(vote);
        if self.state.is_voter() {
            voting.ballots.insert(self.state.config.id, Ballot::looking(vote, self.round));
        }

        if self.state.is_better_vote(&vote, &over) && vote.leader != self.state.config.id {
            let by = VoteCriterion::between(&vote, &over);
            cx.fx.report(|| ProtocolEvent::VoteAdopted { from: vote.leader, vote, over, by });
        } else {
            cx.fx.report(|| ProtocolEvent::CandidateGivenUp { over, vote });
        }
        self.announce_proposal(cx);
    }

    /// The best candidate that a quorum backs.
    fn best_backed_candidate(&self, now: Instant) -> Option<Vote> {
        let mut candidates = Vec::new();
        for (server, info) in self.state.all_in_contact(now) {
            if let Some(vote) = self.backed_candidacy(server, info)
                && !self.is_put_off(server, now)
            {
                candidates.push(vote);
            }
        }
        if self.state.is_backed_by_quorum(now) {
            candidates.push(self.state.own_vote());
        }

        candidates.into_iter().reduce(|best, vote| if self.prefers(&vote, &best, now) { vote } else { best })
    }

    /// The vote for `server`, if it looks for a leader, a quorum backs it, and this server could follow it.
    fn backed_candidacy(&self, server: ServerId, info: &PeerInfo) -> Option<Vote> {
        let vote = info.candidacy(server)?;
        if info.state != ServerState::Looking || !self.could_follow(&vote) {
            return None;
        }

        let is_backed = match info.contact {
            Some(contact) => contact.has_quorum == Some(true),
            None => self.lacks_only_my_vote(vote),
        };
        is_backed.then_some(vote)
    }

    /// Rule 11: whether the quorum port of `server` has failed, and this round may still find another candidate.
    ///
    /// Its followers give it up one after the other. If each voted for it again at once, they would never be free for
    /// each other at the same time.
    fn is_put_off(&self, server: ServerId, now: Instant) -> bool {
        let is_stalled = matches!(&self.role, Role::Looking(Election::Voting(voting)) if voting.stalls_at.is_none());
        self.unreachable.contains(server, now) && !is_stalled
    }

    /// Rule 11: a candidate whose quorum port has failed comes after all others.
    fn prefers(&self, vote: &Vote, over: &Vote, now: Instant) -> bool {
        let is_reachable = !self.unreachable.contains(vote.leader, now);
        let is_other_reachable = !self.unreachable.contains(over.leader, now);
        if is_reachable != is_other_reachable {
            return is_reachable;
        }
        self.state.is_better_vote(vote, over)
    }

    /// Whether the ballots of this round show a quorum for a candidate that sends no contact.
    fn lacks_only_my_vote(&self, vote: Vote) -> bool {
        let Role::Looking(Election::Voting(voting)) = &self.role else { return false };
        let mut supporters = Voting::supporters(&voting.ballots, &Ballot::looking(vote, self.round));
        supporters.insert(self.state.config.id);
        supporters.contains(&vote.leader) && self.state.members.has_quorum(&supporters)
    }

    /// Whether this looking server is free to follow `server`.
    pub(in crate::zab) fn backs(&self, server: ServerId, now: Instant) -> bool {
        let candidacy = self.state.heard(server, now).and_then(|info| info.candidacy(server));
        candidacy.is_some_and(|vote| self.could_follow(&vote)) && !self.has_better_than_unreachable(server, now)
    }

    fn could_follow(&self, vote: &Vote) -> bool {
        self.state.could_follow(vote) && self.lacks_room_for_data_of(vote.leader).is_none()
    }

    /// Whether the quorum port of `server` has failed, and another candidate can be elected instead.
    fn has_better_than_unreachable(&self, server: ServerId, now: Instant) -> bool {
        let is_unreachable = |server| self.unreachable.contains(server, now);
        is_unreachable(server) && self.best_backed_candidate(now).is_some_and(|best| !is_unreachable(best.leader))
    }

    /// Whether the election may end with this leader: it is heard, and hasn't said that it has no quorum.
    pub(in crate::zab) fn may_elect(&self, leader: ServerId, now: Instant) -> bool {
        if leader == self.state.config.id {
            return self.claimed_quorum(now) != Some(false);
        }
        self.state.heard(leader, now).is_some_and(|info| info.has_quorum() != Some(false))
    }

    /// Joins a server that says that it leads, without hearing its other voters. Returns whether there is one.
    ///
    /// That is no more than a vote for it. A leader without a quorum stands down soon.
    fn join_heard_leader(&mut self, cx: &mut StepContext<'_>) -> bool {
        let Role::Looking(Election::Voting(voting)) = &self.role else { return false };

        let leaders = voting.established_votes.iter();
        let leaders = leaders.filter(|(server, ballot)| self.is_heard_leader(voting, **server, ballot, cx.now.mono));
        let Some(ballot) = leaders.map(|(_, ballot)| *ballot).max_by_key(|ballot| ballot.vote) else { return false };

        let supporters = Voting::supporters(&voting.established_votes, &ballot);
        self.join(ballot, supporters, cx)
    }

    /// Whether `server` says that it leads, the two hear each other, and this server may follow it.
    fn is_heard_leader(&self, voting: &Voting, server: ServerId, ballot: &Ballot, now: Instant) -> bool {
        if ballot.state != ServerState::Leading || ballot.vote.leader != server || self.state.is_rolled_back(server) {
            return false;
        }
        if !self.state.heard(server, now).is_some_and(PeerInfo::hears_me) || !self.backs(server, now) {
            return false;
        }

        let mut supporters = Voting::supporters(&voting.established_votes, ballot);
        supporters.insert(self.state.config.id);
        self.state.covers_shorter_lists(&supporters)
    }
}
