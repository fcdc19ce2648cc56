//! What a server shows of its part in Zab: role, phase, epoch, vote and timers.

use crate::config::Membership;
use crate::id::{Epoch, ServerId};
use crate::protocol_event::PhaseName;
use crate::status::{Deadline, Timer};
use crate::time::Instant;
use crate::wire::notification::{ServerState, Vote};
use crate::zab::{Peer, PeerState, Role};
use alloc::vec::Vec;

impl Peer {
    /// The durable state and its copy in memory.
    pub fn state(&self) -> &PeerState {
        &self.state
    }

    /// The committed and the proposed configuration.
    pub fn members(&self) -> &Membership {
        &self.state.members
    }

    /// The current role.
    pub fn role(&self) -> &Role {
        &self.role
    }

    /// The server's state as shown in notifications.
    pub fn server_state(&self) -> ServerState {
        match &self.role {
            Role::Looking(_) => ServerState::Looking,
            Role::Leading(_) => ServerState::Leading,
            Role::Learning(learner) if learner.follows() => ServerState::Following,
            Role::Learning(_) => ServerState::Observing,
        }
    }

    /// The current phase of the protocol.
    pub fn phase(&self) -> PhaseName {
        match &self.role {
            Role::Looking(_) => PhaseName::Election,
            Role::Leading(leader) => leader.phase(),
            Role::Learning(learner) => learner.phase(),
        }
    }

    /// Whether this server leads a quorum, or is in sync with such a leader.
    pub(super) fn is_established(&self) -> bool {
        self.phase() == PhaseName::Broadcast
    }

    /// The epoch being agreed on or established. While looking: the current epoch.
    pub fn epoch(&self) -> Epoch {
        match &self.role {
            Role::Looking(_) => self.state.current,
            Role::Leading(leader) => leader.epoch(&self.state),
            Role::Learning(learner) => learner.epoch(&self.state),
        }
    }

    /// The leader that this server follows, or this server itself if it leads.
    pub fn leader(&self) -> Option<ServerId> {
        match &self.role {
            Role::Looking(_) => None,
            Role::Leading(_) => Some(self.state.config.id),
            Role::Learning(learner) => Some(learner.leader()),
        }
    }

    /// The election round.
    pub fn round(&self) -> i64 {
        self.round
    }

    /// The current vote. Once the election is over: the vote that decided it.
    pub fn vote(&self) -> Vote {
        match &self.role {
            Role::Looking(election) => election.proposal().unwrap_or(self.final_vote),
            Role::Leading(_) | Role::Learning(_) => self.final_vote,
        }
    }

    /// When `Tick` is due next, and what for.
    pub fn next_deadline(&self) -> Option<(Instant, Deadline)> {
        if self.halted {
            return None;
        }
        let (at, reason) = match &self.role {
            Role::Looking(election) => return election.next_deadline(self.state.next_silence()),
            Role::Leading(leader) => leader.next_deadline(),
            Role::Learning(learner) => learner.next_deadline(),
        };

        if let Some(patience) = &self.patience
            && patience.next_check() < at
        {
            return Some((patience.next_check(), Deadline::Notifications));
        }
        Some((at, reason))
    }

    /// All running timers, for display. See also [`Peer::next_deadline`].
    pub fn timers(&self) -> Vec<Timer> {
        if self.halted {
            return Vec::new();
        }
        match &self.role {
            Role::Looking(election) => election.timers(&self.state),
            Role::Leading(leader) => leader.timers(&self.state),
            Role::Learning(learner) => learner.timers(&self.state),
        }
    }
}
