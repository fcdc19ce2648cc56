//! Copies a running server, so that another thread can write its state.

use super::{ReadStore, Server, Unshared};
use crate::processor::ReadState;

impl<R: ReadStore> Server<R> {
    /// A copy without watches, which reacts to inputs as this server does. The time for it grows with the number of
    /// znodes. Their data is shared.
    pub fn checkpoint(&self) -> Server<Unshared> {
        Server {
            peer: self.peer.clone(),
            service: self.service.clone(),
            store: Unshared(ReadState::new(self.store.read(|state| state.tree.clone()))),
            last_step: self.last_step,
            halted: self.halted,
        }
    }
}
