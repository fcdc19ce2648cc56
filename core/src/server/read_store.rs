//! Access to the data tree and its watches. Reads are answered from here and never pass through the thread that orders
//! writes.

use crate::id::ClientConnId;
use crate::processor::ReadState;
use crate::wire::client::WatcherEvent;
use alloc::vec::Vec;

/// A watch that fired: the connection to notify, and the event.
pub type Fired = (ClientConnId, WatcherEvent);

/// Access to the tree and the watches.
pub trait ReadStore {
    /// Gives read access.
    fn read<T>(&self, f: impl FnOnce(&ReadState) -> T) -> T;

    /// Changes the tree or the watches. Every event that `f` adds to the list must reach its connection before a read
    /// on that connection can see the change. An implementation either puts the events into the connections' outboxes
    /// before it admits the next reader, and returns an empty list. Or it returns the list, and the server sends the
    /// events before anything else.
    fn apply<T>(&mut self, f: impl FnOnce(&mut ReadState, &mut Vec<Fired>) -> T) -> (T, Vec<Fired>);
}

/// A store that is not shared between threads.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Unshared(pub ReadState);

impl ReadStore for Unshared {
    fn read<T>(&self, f: impl FnOnce(&ReadState) -> T) -> T {
        f(&self.0)
    }

    fn apply<T>(&mut self, f: impl FnOnce(&mut ReadState, &mut Vec<Fired>) -> T) -> (T, Vec<Fired>) {
        let mut fired = Vec::new();
        let result = f(&mut self.0, &mut fired);
        (result, fired)
    }
}
