//! The memory limit of a run. A run grows while it is played. Before it takes too much memory, it stops with a notice.

use crate::state::notice::Notice;
use crate::texts::Key;
use zebu_core::sim::view::{ServerView, WorldView};

const MEGABYTE: usize = 1_000_000;
const DEFAULT_MEGABYTES: usize = 150;

// Estimated sizes in a clone of a world.
const SERVER_BYTES: usize = 10_000;
const LOG_ENTRY_BYTES: usize = 56;
const DISK_ENTRY_BYTES: usize = 40;
const ZNODE_BYTES: usize = 220;
const CLIENT_BYTES: usize = 4_000;
const MESSAGE_BYTES: usize = 200;

pub(super) struct MemoryLimit {
    pub(super) megabytes: usize,
}

impl Default for MemoryLimit {
    fn default() -> MemoryLimit {
        MemoryLimit { megabytes: DEFAULT_MEGABYTES }
    }
}

impl MemoryLimit {
    /// Whether a run of this size may go on.
    pub(super) fn check(&self, bytes: usize, moves: u64) -> Result<(), Notice> {
        if bytes < self.megabytes * MEGABYTE {
            return Ok(());
        }
        Err(Notice::new(Key::RoomFull).with("mb", self.megabytes).with("n", moves))
    }
}

/// About how many bytes a clone of this world takes: logs in memory and on disk, znodes, and what every server has.
pub(super) fn clone_bytes(view: &WorldView) -> usize {
    let server = |s: &ServerView| {
        let on_disk: usize = s.details.disk.logs.iter().map(|(_, _, n)| n).sum();
        SERVER_BYTES + s.log.len() * LOG_ENTRY_BYTES + on_disk * DISK_ENTRY_BYTES + s.tree.len() * ZNODE_BYTES
    };
    view.servers.iter().map(server).sum::<usize>()
        + view.clients.len() * CLIENT_BYTES
        + view.flights.len() * MESSAGE_BYTES
}
