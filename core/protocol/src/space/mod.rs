//! What servers do when disk space or memory gets short. `README.md` in this folder has the thresholds.
//!
//! A server is *short* if it has too little disk or memory for more data. A *refusal* is the time during which the
//! ensemble refuses writes for that reason.
//!
//! 1. A driver measures. The [`Planner`] turns that into this server's [`Room`], and the driver passes it to
//!    [`Server::set_room`](crate::server::Server::set_room).
//! 2. Learners report their [`Shortage`] to the leader. It refuses writes only if the voters that have room are no
//!    quorum. Otherwise a short server is one failed server: see `zab/extras/short_servers.rs`.
//! 3. During a refusal, `admission.rs` decides about each write. Small ones go on from a reserve.

pub(crate) mod admission;
mod cleanup;
mod disk;
mod memory;
mod planner;

pub use crate::wire::shortage::{Resource, Restriction, Shortage};
#[doc(hidden)]
pub use disk::{Disk, MIN_RESERVE, Outlook, SnapshotAdvice};
#[doc(hidden)]
pub use planner::{Measurement, Planner, SpacePlan};

use crate::tree::Tree;
use serde::{Deserialize, Serialize};

/// About the memory that a znode needs in addition to its size in a snapshot.
const ZNODE_OVERHEAD_BYTES: u64 = 128;

/// Like `ZNODE_OVERHEAD_BYTES`, for the smallest znodes, which need no allocation of their own.
const MIN_ZNODE_OVERHEAD_BYTES: u64 = 40;

/// How much data a server has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DataSize {
    /// The size of an uncompressed snapshot.
    pub bytes: u64,
    /// The number of znodes.
    pub znodes: u64,
}

impl DataSize {
    /// The data in an uncompressed snapshot of this size.
    pub fn new(bytes: u64, znodes: u64) -> DataSize {
        DataSize { bytes, znodes }
    }

    /// The data in a tree.
    pub fn of(tree: &Tree) -> DataSize {
        DataSize::new(tree.snapshot_size(), tree.len() as u64)
    }

    /// About the bytes of memory that this data needs, without the gaps that deleted znodes leave.
    pub fn in_memory(self) -> u64 {
        self.bytes.saturating_add(self.znodes.saturating_mul(ZNODE_OVERHEAD_BYTES))
    }

    /// A low estimate of the memory that this data needs. With a higher one, a new server could decide that the
    /// leader's data doesn't fit, although other servers with as much memory hold that data.
    fn least_in_memory(self) -> u64 {
        self.bytes.saturating_add(self.znodes.saturating_mul(MIN_ZNODE_OVERHEAD_BYTES))
    }
}

/// What a server's disk and memory allow. The default allows everything.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Room {
    /// The writes that the disks have no room for. `None` if they have room for all.
    pub disk: Option<Restriction>,
    /// The writes that the memory has no room for. `None` if it has room for all.
    pub memory: Option<Restriction>,
    /// The resource that is nearly used up, so that the server can't store what the leader adds. `None` if there is
    /// none.
    pub full: Option<Resource>,
    /// The data that the server has now.
    pub data: DataSize,
    /// The free bytes on the disk of the log.
    pub free_for_log: u64,
    /// By how many bytes the data can grow and still fit on the disk. `u64::MAX` if that is unknown.
    pub growth_on_disk: u64,
    /// By how many bytes the data can grow until the memory counts as full. `u64::MAX` if that is unknown.
    pub growth_in_memory: u64,
    /// The bytes of memory that the server may still take before it reaches its limit.
    pub free_memory: u64,
    /// The driver asks for a transaction that changes nothing. A purge only removes the log after enough new snapshots,
    /// and two snapshots of one zxid count as one. So an idle server needs new zxids to free its log.
    pub wants_transaction: bool,
}

impl Default for Room {
    fn default() -> Room {
        Room {
            disk: None,
            memory: None,
            full: None,
            data: DataSize::default(),
            free_for_log: u64::MAX,
            growth_on_disk: u64::MAX,
            growth_in_memory: u64::MAX,
            free_memory: u64::MAX,
            wants_transaction: false,
        }
    }
}

impl Room {
    /// The stricter of the restrictions of disk and memory, and which of the two causes it. `None` if there is none.
    pub fn shortage(&self) -> Option<(Restriction, Resource)> {
        let restriction = self.disk.max(self.memory)?;
        let resource = if self.memory > self.disk { Resource::Memory } else { Resource::Disk };
        Some((restriction, resource))
    }

    /// Whether this server would gain room by replacing its data with a copy of `data`, which another server has. The
    /// copy must be more than a quarter smaller, and must fit on the disk if that is full.
    pub(crate) fn gains_by_copy_of(&self, data: DataSize) -> bool {
        let can_receive = self.full != Some(Resource::Disk) || data.bytes <= self.growth_on_disk;
        let is_a_quarter_smaller = data.in_memory() < self.data.in_memory() / 4 * 3;
        can_receive && is_a_quarter_smaller
    }

    /// The resource that this server lacks to hold `data` in place of its own data. `None` if `data` fits.
    pub(crate) fn lacks_for(&self, data: DataSize) -> Option<Resource> {
        // `growth_in_memory` is 0 for a server whose memory is full. Allow a quarter of its free memory, so that it can
        // still take the few writes that it has just missed.
        let in_memory = self.growth_in_memory.max(self.free_memory / 4);
        if data.least_in_memory().saturating_sub(self.data.least_in_memory()) > in_memory {
            return Some(Resource::Memory);
        }
        if data.bytes.saturating_sub(self.data.bytes) > self.growth_on_disk {
            return Some(Resource::Disk);
        }
        None
    }
}
