//! Gives a server a role without its own election. Only the simulator does that.
//!
//! It starts a server in the middle of an epoch, to continue a moment of a real ensemble. A real server must never do
//! this: after a crash it can't know which zxids it has used. It also ends elections by its model of Apache's.

use crate::effect::Effects;
use crate::id::{ConnId, ServerId, Zxid};
use crate::lineage::Lineage;
use crate::time::{Instant, Now};
use crate::wire::notification::{Notification, ServerState, VERSION, Vote};
use crate::zab::election::ReceivedNotification;
use crate::zab::leader::Leader;
use crate::zab::learner::Learner;
use crate::zab::state::peer_info::PeerInfo;
use crate::zab::{Peer, PeerEvent, Role, StateMachine};
use alloc::vec::Vec;

/// What a server that serves in its current epoch has in memory.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Resumption {
    /// The last transaction that it has applied.
    pub committed: Zxid,
    /// Its leader. Without one, it leads.
    pub leader: Option<OpenConnection>,
    /// Its learners, if it leads.
    pub learners: Vec<OpenConnection>,
}

impl Resumption {
    /// A server with these open connections.
    pub fn new(committed: Zxid, leader: Option<OpenConnection>, learners: Vec<OpenConnection>) -> Resumption {
        Resumption { committed, leader, learners }
    }
}

/// An open connection, the server at its other end, and when that was last heard.
pub type OpenConnection = (ConnId, ServerId, Instant);

impl Peer {
    /// Leads or follows as `vote` says, if this server is in an election.
    pub(crate) fn end_election(&mut self, vote: Vote, now: Now, fx: &mut Effects, machine: &mut dyn StateMachine) {
        if !matches!(self.role, Role::Looking(_)) {
            return;
        }
        if vote.leader != self.state.config.id {
            self.assume_leader(vote, now.mono);
        }
        self.final_vote = vote;
        self.with_context(now, fx, machine, |peer, cx| peer.start_role(vote.leader, cx));
        // It will hear no notification, so it would take all other servers for gone.
        self.patience = None;
    }

    /// A learner only follows a leader of which it has had a notification.
    fn assume_leader(&mut self, vote: Vote, now: Instant) {
        let config = self.state.members.committed.text();
        let notification =
            Notification { state: ServerState::Leading, vote, round: self.round, version: VERSION, config };
        let received = ReceivedNotification { from: vote.leader, notification, is_fresh: true };

        // It doesn't count as heard, so that this server's own election never acts on it.
        let info = PeerInfo { heard_at: None, ..self.state.describe_peer(&received, now) };
        self.state.peers.insert(vote.leader, info);
    }

    /// Takes the place of [`Peer::begin`].
    pub(crate) fn resume(&mut self, from: &Resumption, now: Now, fx: &mut Effects, machine: &mut dyn StateMachine) {
        self.state.recover_lineage(Lineage::default(), now.wall_ms.cast_unsigned(), machine);

        // These commits are in the past, so they aren't reported.
        self.with_context(now, &mut Effects::quiet(), machine, |peer, cx| peer.state.commit_upto(from.committed, cx));

        let state = &self.state;
        let (role, event) = match from.leader {
            Some(leader) => (Role::Learning(Learner::resumed(state, leader)), PeerEvent::Joined),
            None => (Role::Leading(Leader::resumed(state, &from.learners, now.mono)), PeerEvent::Established),
        };
        self.role = role;
        self.round = 1;
        self.events.push(event);

        let leader = self.leader().unwrap_or(state.config.id);
        self.final_vote = Vote { leader, zxid: state.history.base(), epoch: state.current };
        self.report_phase(fx);
    }
}
