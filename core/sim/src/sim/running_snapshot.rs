//! The state of a snapshot that a simulated server has not finished yet.

use alloc::vec::Vec;
use bytes::Bytes;
use zebu_protocol::id::ConnId;
use zebu_protocol::tree::{SnapshotStream, SnapshotStreamError, Tree};

/// Where a snapshot goes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Destination {
    Disk,
    Learner(ConnId),
}

/// A snapshot that is being written.
#[derive(Clone)]
pub(crate) struct RunningSnapshot {
    pub(super) to: Destination,
    pub(super) stream: SnapshotStream,
    pub(super) body: Result<Vec<u8>, SnapshotStreamError>,
    pub(super) expected: Bytes,
}

impl RunningSnapshot {
    pub(super) fn write(&mut self, tree: &mut Tree, size: usize) {
        let Ok(body) = &mut self.body else { return };
        match self.stream.next_piece(tree, size) {
            Ok(piece) => body.extend_from_slice(&piece.unwrap_or_default()),
            Err(error) => self.body = Err(error),
        }
        self.stream.release(tree);
    }
}
