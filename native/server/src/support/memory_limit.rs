//! How much memory this process may use. In a container, that is less than the machine has.

use crate::platform::{cgroup, usage};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

/// The allocator keeps free memory for a second.
pub const RETURN_DELAY: Duration = Duration::from_millis(1100);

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

/// Lets the allocator give back memory that has been free for a second. It only does that when it frees a whole page,
/// which a quiet server may not do for hours. A block of this size has a page of its own.
pub fn return_free_memory() {
    drop(std::hint::black_box(Vec::<u8>::with_capacity(1 << 20)));
}

/// Waits until the memory that was just freed is given back, unless there is room for as much again. Blocks of another
/// size can't always use it.
pub fn await_return_of_free_memory() {
    if usage::own_memory().is_ok_and(|memory| memory.resident > usable_memory() as u64 / 2) {
        collect_freed_blocks();
        std::thread::sleep(RETURN_DELAY);
        return_free_memory();
    }
}

/// Pauses work that frees memory faster than the allocator returns it, but only near the limit.
#[derive(Debug, Default)]
pub struct MemoryBrake {
    /// The bytes since the last look at the resident memory.
    unchecked: usize,
    /// The resident memory after the last pause.
    settled: u64,
}

impl MemoryBrake {
    const CHECK_EVERY: usize = 2 << 20;

    /// The share of the limit above which it pauses, and the growth between two pauses, in percent.
    const FROM: u64 = 80;
    const STEP: u64 = 4;

    /// To be called after work on so many bytes. Before a pause, `free` gets the resident memory, and may free some.
    pub fn after(&mut self, bytes: usize, free: impl FnOnce(u64)) {
        self.unchecked += bytes;
        if self.unchecked < Self::CHECK_EVERY {
            return;
        }
        self.unchecked = 0;

        let (resident, percent) =
            (|| usage::own_memory().map_or(0, |memory| memory.resident), usable_memory() as u64 / 100);
        if resident() > (Self::FROM * percent).max(self.settled + Self::STEP * percent) {
            free(resident());
            await_return_of_free_memory();
            self.settled = resident();
        }
    }
}

/// Lets the allocator notice which of this thread's blocks other threads have freed. Each such block keeps a whole page in
/// use until then. The allocator only looks after this many allocations that are not tiny.
pub fn collect_freed_blocks() {
    for _ in 0..10_000 {
        drop(std::hint::black_box(Vec::<u8>::with_capacity(2 << 10)));
    }
}
