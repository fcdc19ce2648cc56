//! How a server reaches the data tree and its watches. The driver provides the store. A real server keeps it behind a
//! lock, so that client connections answer reads themselves, without the thread that orders writes. A driver with one
//! thread can use `Unshared`.

use crate::id::{ClientConnId, Zxid};
use crate::processor::ReadState;
use crate::tree::{Applied, Tree};
use crate::wire::client::WatcherEvent;
use crate::wire::txn::Txn;
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::error::Error;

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

    /// Removes all watches, since the server has closed its connections. Freeing a million takes a quarter of a second,
    /// and the election waits meanwhile. So a driver with threads should free them on another one.
    fn clear_watches(&mut self) {
        self.apply(|state, _| state.watches = Default::default());
    }

    /// For drivers that receive a large SNAP into a file, and pass a reference to it in place of the body: reads the
    /// tree at `zxid` from that file. `None` for a real body. The present tree may be dropped first to make room, so an
    /// error stops the server.
    fn load_received(&mut self, zxid: Zxid, body: &[u8]) -> Option<Result<Tree, Box<dyn Error>>> {
        let _ = (zxid, body);
        None
    }

    /// Applies a committed transaction, with the same rules for its events. A store that delivers them itself can use
    /// [`ReadState::apply_notifying`], and needs no list of all events for all watchers.
    fn apply_txn(&mut self, txn: &Txn) -> (Applied, Vec<Fired>) {
        self.apply(|state, fired| state.apply_watched(txn, fired))
    }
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
