//! Lets a leader look for the voters that are not connected to it.
//!
//! A server calls the others when it looks for a leader. But one that was restored to a time when it was the only voter
//! calls nobody, and leads beside the ensemble until the ensemble reaches it.

use crate::peers::election::Election;
use std::time::Duration;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::ServerState;
use zebu_protocol::zab::Peer;

/// The time between two attempts, and the limit for each.
const INTERVAL: Duration = Duration::from_secs(2);

/// When the next attempt is due.
#[derive(Debug, Default)]
pub struct AbsentVoters {
    next_at: Instant,
}

impl AbsentVoters {
    /// To be called whenever the server has done something. A leader does so at each ping.
    pub fn check(&mut self, peer: &Peer, election: Option<&Election>, now: Instant) {
        let Some(election) = election else { return };
        if now < self.next_at {
            return;
        }
        self.next_at = now + INTERVAL;
        if peer.server_state() == ServerState::Leading {
            peer.members().committed.voters().for_each(|voter| election.call_if_listening(voter, INTERVAL));
        }
    }
}
