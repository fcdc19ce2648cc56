//! The digest that shows whether a replay does what the real server did.

use crate::stored_form;
use serde::{Deserialize, Serialize};
use std::fmt;
use zebu_protocol::effect::Effect;
use zebu_protocol::server::{ReadStore, Server};
use zebu_protocol::state_hash::StateHash;

/// A hash of all recorded effects of a process, and of its state after each batch of inputs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest(u64);

impl Digest {
    /// Adds effects. It makes no difference whether they are added together or one by one.
    // The owner thread calls this, so it is compiled with the server's optimisation.
    #[inline]
    pub fn add_effects(&mut self, effects: &[Effect]) {
        for effect in effects {
            self.add(&stored_form::of_effect(effect));
        }
    }

    /// Adds a summary of the state. The time for this doesn't depend on the size of the tree.
    pub fn add_state<R: ReadStore>(&mut self, server: &Server<R>) {
        let (peer, state) = (server.peer(), server.peer().state());
        let deadline = server.next_deadline().map(|(at, why)| (at, stored_form::of_deadline(why)));
        let role = (peer.server_state(), peer.phase(), peer.round(), peer.vote(), deadline);
        let log = (state.accepted, state.current, state.history.last(), state.history.committed());
        let tree = server.store().read(|read| (read.tree.digest(), read.tree.len(), read.tree.sessions().len()));
        self.add(&(role, log, tree));
    }

    fn add(&mut self, value: &impl Serialize) {
        let mut hash = StateHash::new();
        hash.word(self.0);
        hash.value(value);
        self.0 = hash.finish();
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}
