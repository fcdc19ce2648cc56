//! What Zab contributes to keeping clients through an election. `server/hold.rs` has the rest.
//!
//! When a role ends, it tells the service how recently there was a working leader. And a leader that knows that it will
//! go proposes nothing more, so that it leaves no proposal undecided.

use crate::id::ServerId;
use crate::protocol_event::{NotKept, StandDown};
use crate::time::Instant;
use crate::wire::peer::PeerMsg;
use crate::zab::{Peer, PeerEvent, PeerState, Role, StepContext};
use core::time::Duration;

/// How long a server that stops or steps aside waits for the requests in progress.
pub(in crate::zab) const LAST_REQUESTS_TIME: Duration = Duration::from_secs(1);

impl PeerState {
    /// Whether `server` has said that it takes claims when it leads.
    pub(crate) fn takes_claims(&self, server: ServerId) -> bool {
        self.peers.get(&server).and_then(|info| info.contact).is_some_and(|contact| contact.takes_claims)
    }
}

impl Peer {
    /// The latest time to stop, once the driver has asked for that.
    pub(crate) fn stop_by(&self) -> Option<Instant> {
        self.stop_by
    }

    /// Whether this leader will go as soon as its proposals are committed. It drops all further requests, and their
    /// servers forward them to the next leader.
    pub(crate) fn drops_requests(&self) -> bool {
        let Role::Leading(leader) = &self.role else { return false };
        if self.stop_by.is_some() || self.shortages.handover.is_some() {
            return true;
        }

        let state = &self.state;
        let is_being_removed = state.has_open_change() && !state.members.last_seen().is_voter(state.config.id);
        state.config.service.keep_clients && (is_being_removed || leader.designated_leader().is_some())
    }

    /// The event that tells the service that the present role ends.
    pub(in crate::zab) fn end_of_role(&self, why: StandDown, now: Instant) -> PeerEvent {
        if !self.state.config.service.keep_clients || !self.is_established() {
            return PeerEvent::Stopped;
        }

        PeerEvent::LeaderLost(match why {
            StandDown::LeaderGone | StandDown::Reconfigured | StandDown::CounterUsedUp => self.last_sign_of_leader(now),
            StandDown::LeaderSilent
            | StandDown::LostQuorum
            | StandDown::NoQuorumInTime
            | StandDown::LeaderUnreachable
            | StandDown::LeaderNotEstablished
            | StandDown::NotLeading
            | StandDown::OtherLeader
            | StandDown::StaleLeader => Err(NotKept::Silence),
            // This server won't be back soon, so its clients are better off at another one.
            StandDown::DiskHangs | StandDown::NoRoom | StandDown::LeaderViolation | StandDown::CannotTruncate => {
                Err(NotKept::OwnFault)
            }
        })
    }

    /// When the leader has last sent a packet. For the leader itself: when it has last asked a quorum that answered.
    fn last_sign_of_leader(&self, now: Instant) -> Result<Instant, NotKept> {
        match &self.role {
            Role::Leading(leader) => leader.followed_at(&self.state, now).ok_or(NotKept::Silence),
            Role::Learning(learner) if !self.state.takes_claims(learner.leader()) => Err(NotKept::UnsupportedLeader),
            Role::Learning(learner) => learner.leader_heard_at(&self.state).ok_or(NotKept::Silence),
            Role::Looking(_) => Err(NotKept::Silence),
        }
    }

    /// Suppose that a leader and a follower are the small side of a partition. To the follower, the end of that leader
    /// looks like a crash a moment ago, but the other side may have had a leader of its own for long.
    pub(in crate::zab) fn announce_lost_quorum(&self, cx: &mut StepContext<'_>) {
        let Role::Leading(leader) = &self.role else { return };
        for (conn, server) in leader.learner_connections() {
            if self.state.takes_claims(server) {
                cx.send(conn, PeerMsg::QuorumLost);
            }
        }
    }
}
