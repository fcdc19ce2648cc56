//! A model of Apache ZooKeeper's election, for tests of mixed ensembles.
//!
//! It takes the election port of a server: it gets all notifications, and sends its own. They say nothing about lineage
//! or contacts. When it has found a leader, the server leads or follows with Zebu's code. The members must not change.

use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::effect::{Effect, Effects};
use zebu_protocol::id::ServerId;
use zebu_protocol::input::Input;
use zebu_protocol::server::Unshared;
use zebu_protocol::time::{Instant, Now};
use zebu_protocol::wire::notification::{Notification, ServerState, VERSION, Vote};
use zebu_protocol::zab::election::Election;
use zebu_protocol::zab::{Peer, Role};

type Server = zebu_protocol::server::Server<Unshared>;

/// The wait for a better vote, and the first pause before a vote is repeated.
const FINAL_WAIT: Duration = Duration::from_millis(200);

/// The election of one server.
#[derive(Clone, Debug, Default)]
pub(crate) struct ApacheElection {
    round: i64,
    /// `None` while the server has a leader.
    search: Option<LeaderSearch>,
}

#[derive(Clone, Debug)]
struct LeaderSearch {
    own: Vote,
    proposal: Vote,
    /// The votes of this round, with the state of each sender.
    of_round: Ballots,
    /// The votes of servers that have a leader, of any round.
    established: Ballots,
    /// How long it waits for any notification before it repeats its vote.
    pause: Duration,
    /// The end of that pause, or of the final wait.
    deadline: Instant,
    has_quorum: bool,
}

type Ballots = BTreeMap<ServerId, (Vote, ServerState)>;

impl ApacheElection {
    /// The election of a server that has just started with the effects `fx`.
    pub fn start(server: &Server, now: Now, fx: &mut Effects) -> ApacheElection {
        let mut election = ApacheElection::default();
        drop_notifications(fx);
        election.begin_if_looking(server.peer(), now.mono, fx);
        election
    }

    pub fn next_deadline(&self) -> Option<Instant> {
        self.search.as_ref().map(|search| search.deadline)
    }

    /// Takes the place of the server's `step`.
    pub fn step(&mut self, server: &mut Server, now: Now, input: Input, fx: &mut Effects) {
        let mut own_fx = Effects::new();
        let elected = match input {
            Input::Notification { from, notification } => {
                self.on_notification(server.peer(), from, &notification, now.mono, &mut own_fx)
            }
            Input::ElectionConnected { with } => {
                self.send(server.peer(), with, &mut own_fx);
                None
            }
            Input::Refused { .. } => None,
            other => {
                server.step(now, other, fx);
                self.on_deadline(server.peer(), now.mono, &mut own_fx)
            }
        };

        if let Some(vote) = elected {
            self.search = None;
            server.end_election(vote, now, fx);
        }
        drop_notifications(fx);
        for effect in own_fx.drain() {
            fx.push(effect);
        }
        self.begin_if_looking(server.peer(), now.mono, fx);
    }

    fn begin_if_looking(&mut self, peer: &Peer, now: Instant, fx: &mut Effects) {
        if self.search.is_some() || !matches!(peer.role(), Role::Looking(Election::Voting(_))) {
            return;
        }

        let state = peer.state();
        let own = Vote { leader: state.config.id, epoch: state.current, zxid: state.history.last() };
        self.round += 1;
        self.search = Some(LeaderSearch {
            own,
            proposal: own,
            of_round: Ballots::new(),
            established: Ballots::new(),
            pause: FINAL_WAIT,
            deadline: now + FINAL_WAIT,
            has_quorum: false,
        });
        self.broadcast(peer, fx);
    }

    /// Returns the vote that has won, if the election ends.
    fn on_notification(
        &mut self,
        peer: &Peer,
        from: ServerId,
        notification: &Notification,
        now: Instant,
        fx: &mut Effects,
    ) -> Option<Vote> {
        let Notification { state, vote, round, .. } = *notification;
        let is_looking = state == ServerState::Looking;
        let is_voter = peer.members().is_voter(from);
        if !is_voter || (is_looking && (self.search.is_none() || round < self.round)) {
            self.send(peer, from, fx);
        }

        // Any notification postpones the repetition, and prolongs the final wait.
        let search = self.search.as_mut()?;
        search.deadline = now + if search.has_quorum { FINAL_WAIT } else { search.pause };
        if !is_voter || !peer.members().is_voter(vote.leader) {
            return None;
        }
        // The final wait only looks for a better vote.
        if search.has_quorum && vote <= search.proposal {
            return None;
        }
        search.has_quorum = false;

        if is_looking {
            self.on_looking_vote(peer, from, notification, now, fx);
            return None;
        }
        self.on_vote_with_leader(peer, from, notification)
    }

    fn on_looking_vote(&mut self, peer: &Peer, from: ServerId, theirs: &Notification, now: Instant, fx: &mut Effects) {
        let Some(search) = &mut self.search else { return };
        // It never joins an earlier round.
        if theirs.round < self.round {
            return;
        }

        let before = (self.round, search.proposal);
        if theirs.round > self.round {
            self.round = theirs.round;
            search.of_round.clear();
            search.proposal = search.own;
        }
        search.proposal = search.proposal.max(theirs.vote);
        search.of_round.insert(from, (theirs.vote, theirs.state));
        search.of_round.insert(search.own.leader, (search.proposal, ServerState::Looking));

        search.has_quorum = is_quorum(peer, &search.of_round, |vote| vote == search.proposal);
        if search.has_quorum {
            search.deadline = now + FINAL_WAIT;
        }
        if (self.round, search.proposal) != before {
            self.broadcast(peer, fx);
        }
    }

    fn on_vote_with_leader(&mut self, peer: &Peer, from: ServerId, theirs: &Notification) -> Option<Vote> {
        let search = self.search.as_mut()?;
        let Notification { state, vote, round, .. } = *theirs;
        let is_same_round = round == self.round;
        if is_same_round {
            search.of_round.insert(from, (vote, state));
        }
        search.established.insert(from, (vote, state));

        let me = search.own.leader;
        let has_elected = |ballots: &Ballots| {
            let says_so = ballots.get(&vote.leader).is_some_and(|(_, state)| *state == ServerState::Leading);
            let is_confirmed = if vote.leader == me { is_same_round } else { says_so };
            is_confirmed && is_quorum(peer, ballots, |other| (other.leader, other.epoch) == (vote.leader, vote.epoch))
        };
        let has_leader = (is_same_round && has_elected(&search.of_round)) || has_elected(&search.established);
        if !has_leader {
            return None;
        }

        self.round = round;
        Some(vote)
    }

    fn on_deadline(&mut self, peer: &Peer, now: Instant, fx: &mut Effects) -> Option<Vote> {
        let search = self.search.as_mut()?;
        if now < search.deadline {
            return None;
        }
        if search.has_quorum {
            return Some(search.proposal);
        }

        search.pause = (search.pause * 2).min(peer.state().config.max_notification);
        search.deadline = now + search.pause;
        self.broadcast(peer, fx);
        None
    }

    fn broadcast(&self, peer: &Peer, fx: &mut Effects) {
        for voter in peer.members().voters() {
            if voter != peer.state().config.id {
                self.send(peer, voter, fx);
            }
        }
    }

    fn send(&self, peer: &Peer, to: ServerId, fx: &mut Effects) {
        let state = peer.server_state();
        let vote = match &self.search {
            Some(search) => search.proposal,
            // The election begins when the log is on the disk.
            None if state == ServerState::Looking => return,
            None => peer.vote(),
        };

        let config = peer.members().committed.text();
        let notification = Notification { state, vote, round: self.round, version: VERSION, config };
        fx.push(Effect::Notify { to, notification });
    }
}

fn is_quorum(peer: &Peer, ballots: &Ballots, agrees: impl Fn(Vote) -> bool) -> bool {
    let voters = ballots.iter().filter(|(_, (vote, _))| agrees(*vote)).map(|(voter, _)| *voter).collect();
    peer.members().has_quorum(&voters)
}

/// Removes what the server's own election sends.
fn drop_notifications(fx: &mut Effects) {
    let others: Vec<Effect> = fx.drain().filter(|effect| !matches!(effect, Effect::Notify { .. })).collect();
    for effect in others {
        fx.push(effect);
    }
}
