//! Decides whether the memory allows more data. `planner.rs` calls it with each measurement.
//!
//! The operating system kills a process whose resident memory exceeds the limit. Deleting scattered znodes doesn't
//! lower the resident memory: it only leaves gaps in it. The server closes large gaps by defragmenting the tree, and
//! new znodes fill the small gaps. So the resident memory alone doesn't show whether more data fits.
//!
//! The *mark* is the resident memory at which the data stops growing, usually 80 % of the limit. Suppose that a server
//! reaches the mark with 700 MB of data, and 200 MB are then deleted. Even if the resident memory stays above the mark,
//! the data may grow back to 700 MB. Only at the *last mark*, 90 %, is growth refused whatever the size of the data.
//!
//! All sizes are in bytes.

use crate::wire::shortage::Restriction;

/// The share of the limit, in percent, at which the data stops growing.
const MARK_PERCENT: u64 = 80;

/// Above this share, the data doesn't grow even if it was larger before.
const LAST_MARK_PERCENT: u64 = 90;

/// Above this share, a server is full. It steps aside, which means that it stops serving, if the others are a quorum
/// without it. It needs the remaining memory to join them again.
const FULL_PERCENT: u64 = 92;

/// Above this share, large updates are refused too. Even a shorter value needs a new block, and the old one leaves a gap.
const NO_LARGE_UPDATES_PERCENT: u64 = 94;

/// Above this share, there is no reserve for small writes.
const NO_RESERVE_PERCENT: u64 = 97;

/// The mark is at least this share of the limit above `MemoryWatch::least_resident`.
const MIN_GROWTH_PERCENT: u64 = 1;

/// The memory of a server over time.
#[derive(Clone, Debug, Default)]
pub(super) struct MemoryWatch {
    /// The largest size of the data up to the moment when the resident memory reached the mark.
    largest_data: u64,
    /// Whether the resident memory is above the mark, and the tree has been complete since it got there.
    is_above_mark: bool,
    /// The least resident memory that was measured with a complete tree. `None` before the first such measurement.
    least_resident: Option<u64>,
    /// Whether the server has had time to return the memory that it needed only for its start: see `settle`.
    is_settled: bool,
}

/// What the memory allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct MemoryOutlook {
    pub restriction: Option<Restriction>,
    /// Whether the system may soon end the process.
    pub is_full: bool,
    /// How many bytes may be written before this has to be checked again.
    pub headroom: u64,
}

/// By how many bytes the data can grow until the memory is full.
pub(super) fn free_for_data(resident: u64, limit: u64) -> u64 {
    share(limit, FULL_PERCENT).saturating_sub(resident)
}

fn share(limit: u64, percent: u64) -> u64 {
    limit / 100 * percent
}

impl MemoryWatch {
    /// Records a measurement, and returns what the memory allows. `data` is any number that grows with the memory of
    /// the tree, or `None` while the tree may be incomplete.
    pub fn outlook(&mut self, resident: u64, limit: u64, data: Option<u64>) -> MemoryOutlook {
        self.record(resident, limit, data);

        // New znodes fill the gaps that deletes have left. So the data may grow back to the largest size that it had
        // below the mark.
        let are_gaps_full = self.is_above_mark && data.is_some_and(|data| data >= self.largest_data);
        let last_mark = share(limit, LAST_MARK_PERCENT);
        // A start needs extra memory for a short time. Until that is returned, the last mark only counts if the
        // resident memory is also above `mark`, which means that it has grown.
        let is_at_last_mark = resident >= last_mark && (self.is_settled || self.is_above_mark);
        let is_full = is_at_last_mark && resident >= share(limit, FULL_PERCENT);

        let restriction = if is_full && resident >= share(limit, NO_RESERVE_PERCENT) {
            Some(Restriction::AllButDeletes)
        } else if is_full && resident >= share(limit, NO_LARGE_UPDATES_PERCENT) {
            Some(Restriction::LargeUpdates)
        } else if are_gaps_full || is_at_last_mark {
            Some(Restriction::Growth)
        } else {
            None
        };
        MemoryOutlook { restriction, is_full, headroom: last_mark.saturating_sub(resident) }
    }

    fn record(&mut self, resident: u64, limit: u64, data: Option<u64>) {
        if let Some(data) = data {
            self.least_resident = Some(self.least_resident.map_or(resident, |least| least.min(resident)));
            if !self.is_above_mark {
                self.largest_data = self.largest_data.max(data);
            }
        }

        if resident < self.mark(limit) {
            self.is_above_mark = false;
        } else if data.is_some() {
            self.is_above_mark = true;
        }
    }

    /// The resident memory at which the data stops growing.
    fn mark(&self, limit: u64) -> u64 {
        let usual = share(limit, MARK_PERCENT);
        let Some(least) = self.least_resident else { return usual };
        // Suppose that a server begins above the usual mark, because its start has left gaps. It takes data until its
        // resident memory grows.
        usual.max(least + share(limit, MIN_GROWTH_PERCENT))
    }

    /// Says that the server has returned the memory that it needed only for its start. Until this call, a high resident
    /// memory only causes a restriction if it grows.
    pub fn settle(&mut self) {
        self.is_settled = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_that_starts_above_the_mark_fills_its_gaps() {
        let mut watch = MemoryWatch::default();
        for (resident, data, is_short, what) in [
            (100, None, false, "loading"),
            (880, Some(300), false, "the start has left gaps"),
            (850, Some(300), false, "some memory was returned"),
            (855, Some(500), false, "new znodes fit into the gaps"),
            (860, Some(510), true, "the gaps are full"),
        ] {
            assert_eq!(watch.outlook(resident, 1000, data).restriction.is_some(), is_short, "{what}");
        }
    }

    #[test]
    fn large_updates_are_refused_before_they_reach_the_limit() {
        let mut watch = MemoryWatch::default();
        for (resident, data, expected) in [
            (790, 600, None),
            (930, 600, Some(Restriction::Growth)),
            (940, 550, Some(Restriction::LargeUpdates)),
            (970, 550, Some(Restriction::AllButDeletes)),
            (780, 300, None),
        ] {
            assert_eq!(watch.outlook(resident, 1000, Some(data)).restriction, expected, "{resident}, {data}");
        }
    }

    #[test]
    fn the_peak_of_a_start_is_no_shortage() {
        let mut watch = MemoryWatch::default();
        assert_eq!(watch.outlook(950, 1000, None).restriction, None);
        assert_eq!(watch.outlook(950, 1000, Some(300)).restriction, None);

        watch.settle();
        assert!(watch.outlook(950, 1000, Some(300)).restriction.is_some());
    }

    #[test]
    fn deletes_count_if_the_mark_is_only_reached_after_them() {
        let mut watch = MemoryWatch::default();
        for (resident, data, is_short, what) in [
            (780, 600, false, "below the mark"),
            (795, 300, false, "half is deleted"),
            (805, 300, false, "a snapshot has taken a little memory"),
            (810, 599, false, "new znodes fit into the gaps"),
            (810, 600, true, "as much as before"),
        ] {
            assert_eq!(watch.outlook(resident, 1000, Some(data)).restriction.is_some(), is_short, "{what}");
        }
    }

    #[test]
    fn deletes_make_room_even_if_the_resident_memory_stays() {
        let mut watch = MemoryWatch::default();
        for (resident, data, is_short, what) in [
            (790, 600, false, "below the mark"),
            (800, 610, true, "at the mark"),
            (805, 300, false, "half is deleted"),
            (820, 609, false, "new znodes take their place"),
            (820, 610, true, "as much as before"),
            (900, 400, true, "new znodes don't fit into the gaps"),
            (500, 400, false, "the memory was returned"),
            (790, 700, false, "more than before"),
        ] {
            assert_eq!(watch.outlook(resident, 1000, Some(data)).restriction.is_some(), is_short, "{what}");
        }
    }
}
