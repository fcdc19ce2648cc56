//! How much memory this process may use. In a container, that is less than the machine has.

use crate::platform::{cgroup, usage};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use zebu_protocol::tree::Tree;

/// About the memory that a znode needs in addition to its size in a snapshot.
const ZNODE_OVERHEAD: u64 = 128;

/// The lowest `memoryLimitInKb` of the servers in this process, in bytes.
static CONFIGURED: AtomicUsize = AtomicUsize::new(usize::MAX);

/// Sets a limit for the whole process, unless it has a lower one.
pub fn lower_to(bytes: usize) {
    CONFIGURED.fetch_min(bytes, Relaxed);
}

/// The least of the machine's memory, the limits of this process's cgroups, and the configured limit, in bytes. The
/// system is asked once. `usize::MAX` if none is known.
pub fn usable_memory() -> usize {
    static BYTES: LazyLock<usize> = LazyLock::new(|| {
        let limits = usage::total_memory().into_iter().chain(cgroup::memory_limit());
        limits.min().and_then(|bytes| bytes.try_into().ok()).unwrap_or(usize::MAX)
    });
    CONFIGURED.load(Relaxed).min(*BYTES)
}

/// The bytes that may wait in one of the server's queues. Several can be full at once, beside a tree at its limit.
pub fn queue_limit() -> usize {
    (usable_memory() / 64).clamp(2 << 20, 64 << 20)
}

/// Whether the resident memory is so high that the server has to use it sparingly.
pub fn is_high(resident: u64) -> bool {
    resident > usable_memory() as u64 / 2
}

/// About the memory that a tree needs without gaps.
pub fn memory_of(tree: &Tree) -> u64 {
    memory_of_snapshot(tree.snapshot_size(), tree.len() as u64)
}

/// The same for the tree in an uncompressed snapshot.
pub fn memory_of_snapshot(bytes: u64, znodes: u64) -> u64 {
    bytes + znodes * ZNODE_OVERHEAD
}
