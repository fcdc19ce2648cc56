//! Inline syncs: the owner thread writes and syncs a few small transactions itself.
//!
//! Otherwise it wakes the storage thread, which wakes it again after the sync. On a machine with few cores, both threads
//! then also wait for a core. If an inline sync hangs, the [standby thread](crate::standby) takes over.

use std::time::Duration;
use zebu_core::effect::Record;
use zebu_core::id::Lsn;

/// With more bytes of transactions per sync, the owner thread has enough other work to do during a sync.
const MOST_BYTES: usize = 4096;

/// If syncs take longer on average, blocking the owner thread costs more than it saves.
const QUICK_SYNC: Duration = Duration::from_millis(1);

/// About how many syncs the averages cover.
const AVERAGED_SYNCS: u32 = 16;

/// The moving averages of the recent syncs, on any thread.
#[derive(Debug)]
pub(super) struct RecentSyncs {
    time: Duration,
    bytes: usize,
}

impl RecentSyncs {
    /// The disk counts as slow until it has shown that it is not.
    pub fn new() -> RecentSyncs {
        RecentSyncs { time: 4 * QUICK_SYNC, bytes: 0 }
    }

    /// Records how long it took to write and sync transactions of this size.
    pub fn add(&mut self, time: Duration, bytes: usize) {
        self.time = (self.time * (AVERAGED_SYNCS - 1) + time) / AVERAGED_SYNCS;
        self.bytes = (self.bytes * (AVERAGED_SYNCS as usize - 1) + bytes) / AVERAGED_SYNCS as usize;
    }

    /// Whether the owner thread should store these records itself.
    pub fn allow_inline(&self, records: &[(Lsn, Record)]) -> bool {
        self.time <= QUICK_SYNC && self.bytes <= MOST_BYTES && fits(records)
    }
}

/// Whether the records are one or more transactions, and small enough for an inline sync.
pub fn fits(records: &[(Lsn, Record)]) -> bool {
    let left = records.iter().try_fold(MOST_BYTES, |left, (_, record)| left.checked_sub(txn_bytes(record)?));
    !records.is_empty() && left.is_some()
}

/// The size of a transaction; `None` for other records.
pub(super) fn txn_bytes(record: &Record) -> Option<usize> {
    if let Record::Txn { txn, .. } = record { Some(txn.len()) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::id::{Epoch, Zxid};

    fn txn(bytes: usize) -> (Lsn, Record) {
        (Lsn(1), Record::Txn { zxid: Zxid(1), txn: vec![0; bytes].into() })
    }

    fn add_quick_syncs(recent: &mut RecentSyncs) {
        (0..100).for_each(|_| recent.add(QUICK_SYNC / 2, 100));
    }

    #[test]
    fn only_small_batches_of_transactions_are_inline() {
        let mut recent = RecentSyncs::new();
        assert!(!recent.allow_inline(&[txn(1)]), "the disk's speed is unknown");
        add_quick_syncs(&mut recent);
        assert!(recent.allow_inline(&[txn(1), txn(MOST_BYTES - 1)]));
        assert!(!recent.allow_inline(&[txn(1), txn(MOST_BYTES)]));
        assert!(!recent.allow_inline(&[txn(1), (Lsn(2), Record::CurrentEpoch(Epoch(1)))]));
    }

    #[test]
    fn a_slow_or_large_sync_ends_inline_syncs_for_a_while() {
        let mut recent = RecentSyncs::new();
        for (time, bytes) in [(20 * QUICK_SYNC, 1), (Duration::ZERO, 20 * MOST_BYTES)] {
            add_quick_syncs(&mut recent);
            assert!(recent.allow_inline(&[txn(1)]));
            recent.add(time, bytes);
            assert!(!recent.allow_inline(&[txn(1)]), "{time:?}, {bytes} bytes");
        }
    }
}
