//! Decides whether the memory allows more data. This file has no I/O.
//!
//! The system ends a process by its resident memory. That doesn't fall when scattered znodes are deleted, so the server
//! closes large gaps by defragmenting the tree. New znodes fit into the small ones that are left. So the data may grow back
//! to the largest size that it had below the mark. A server that begins above the mark takes data until its resident memory
//! grows.

use super::shortage::Restriction;

/// The share of the limit, in percent, at which the data stops growing.
const MARK: u64 = 80;

/// Above this share, the data doesn't grow even if it was larger before.
const LAST_MARK: u64 = 90;

/// Above this share, large updates are refused too. Even a shorter value needs a new block, and the old one leaves a gap.
const UPDATE_MARK: u64 = 94;

/// A follower that is so many bytes behind has long been dropped by its leader.
const PLENTY: u64 = 256 << 20;

/// Client connections may use the memory up to the last mark, and always this share.
const LEAST_FOR_CLIENTS: u64 = 4;

/// A server above the last mark takes so many more watches and connections, and one percent.
pub(super) const SPARE_WATCHES: usize = 1000;
pub(super) const SPARE_CONNECTIONS: usize = 200;

/// About how often a write is copied on its way into the tree and the log.
const COPIES: u64 = 3;

/// The share of the limit that new gaps must have before they are closed.
const LEAST_GAPS: u64 = 3;

/// The bytes of writes per second whose copies fit, with the gaps that they leave until the next defragmentation. `None`
/// if there is plenty of room.
pub(super) fn memory_pace(resident: u64, limit: u64) -> Option<u64> {
    let rate = limit.saturating_sub(resident) / COPIES;
    (resident > limit / 2 && rate < PLENTY).then_some(rate)
}

/// How many bytes all client connections may use. `before` is the last result.
///
/// `clients` is what they count now. That includes memory which they are about to need, so any part of it may be missing
/// from `resident`. The room therefore only grows when the resident memory falls, and not because the clients count more.
pub(super) fn room_for_clients(before: u64, resident: u64, clients: u64, limit: u64) -> u64 {
    let room_beside = |rest: u64| (limit / 100 * LAST_MARK).saturating_sub(rest);
    let room = before.clamp(room_beside(resident), room_beside(resident.saturating_sub(clients)));
    room.max(limit / 100 * LEAST_FOR_CLIENTS)
}

/// How many watches or connections the server takes. `before` is the last result. Above the last mark, those that end can
/// be replaced, but hardly any more are taken.
pub(super) fn room_for(count: usize, spare: usize, before: usize, resident: u64, limit: u64) -> usize {
    if resident < limit / 100 * LAST_MARK { usize::MAX } else { before.min(count + count / 100 + spare) }
}

/// The memory of a server over time.
#[derive(Debug, Default)]
pub(super) struct MemoryWatch {
    /// The largest size of the data up to the moment when the resident memory reached the mark.
    largest_data: u64,
    /// Whether the resident memory is above the mark, and the tree has been complete since it got there.
    is_above_mark: bool,
    /// The least resident memory with a complete tree.
    least_resident: Option<u64>,
    /// Whether the memory that the start has freed is given back.
    is_settled: bool,
}

/// Notices when gaps have come into the memory.
#[derive(Debug, Default)]
pub(super) struct GapWatch {
    /// The least difference between the resident memory and the data since the last defragmentation.
    least_excess: i128,
    /// The size of the data at the last measurement.
    data: u64,
    /// By how much it has grown and shrunk so far.
    resized: u64,
    /// That and the bytes of all writes, at the last defragmentation.
    turnover: u64,
}

/// What the memory allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Outlook {
    pub is_short: bool,
    /// Whether it has no room for large updates either.
    pub is_full: bool,
    /// How many bytes may be written before this has to be checked again.
    pub headroom: u64,
    /// How many bytes of new data fit at most. `None` if that is plenty, or not known yet.
    pub growth: Option<u64>,
}

impl Outlook {
    /// The writes that are refused.
    pub fn restriction(&self) -> Option<Restriction> {
        if self.is_full { Some(Restriction::LargeUpdates) } else { self.is_short.then_some(Restriction::Growth) }
    }
}

impl MemoryWatch {
    /// `data` is any number that grows with the memory of the tree; `None` while the tree may be incomplete.
    pub fn outlook(&mut self, resident: u64, limit: u64, data: Option<u64>) -> Outlook {
        if data.is_some() {
            self.least_resident = Some(self.least_resident.map_or(resident, |least| least.min(resident)));
        }
        let above_start = self.least_resident.map_or(0, |least| least + limit / 100);
        let (mark, last_mark) = ((limit / 100 * MARK).max(above_start), limit / 100 * LAST_MARK);

        if !self.is_above_mark {
            self.largest_data = self.largest_data.max(data.unwrap_or(0));
        }
        self.is_above_mark = resident >= mark && (self.is_above_mark || data.is_some());

        let are_gaps_full = self.is_above_mark && data.is_some_and(|data| data >= self.largest_data);
        let is_at_last_mark = resident >= last_mark && (self.is_settled || self.is_above_mark);
        let headroom = last_mark.saturating_sub(resident);

        // New znodes first fill the gaps that deleted ones have left.
        let gaps = self.largest_data.saturating_sub(data.unwrap_or(0));
        let growth = (self.is_settled && headroom < PLENTY).then_some(headroom + gaps);
        let is_full = is_at_last_mark && resident >= limit / 100 * UPDATE_MARK;
        Outlook { is_short: are_gaps_full || is_at_last_mark, is_full, headroom, growth }
    }

    /// Until this call, a high resident memory only counts if it grows.
    pub fn settle(&mut self) {
        self.is_settled = true;
    }
}

impl GapWatch {
    /// Whether the tree is to be defragmented now. `written` is the bytes of all writes so far.
    pub fn is_due(&mut self, resident: u64, limit: u64, data: u64, written: u64) -> bool {
        self.resized += std::mem::replace(&mut self.data, data).abs_diff(data);
        let (excess, turnover) = (i128::from(resident) - i128::from(data), self.resized + written);
        self.least_excess = self.least_excess.min(excess);

        // Reads and watches take memory too, but leave no gaps between znodes.
        let least = limit / 100 * LEAST_GAPS;
        let has_gaps = excess - self.least_excess >= i128::from(least) && turnover - self.turnover >= least;
        let is_due = has_gaps && resident > limit / 2;
        if is_due {
            self.least_excess = excess;
            self.turnover = turnover;
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_are_closed_when_writes_have_left_them_and_the_memory_is_high() {
        let mut watch = GapWatch::default();
        for (resident, data, written, is_due, what) in [
            (500, 100, 900, false, "half of the memory is free"),
            (700, 300, 1100, true, "no longer"),
            (400, 300, 1100, false, "the gaps are closed"),
            (700, 600, 1400, false, "the data has grown"),
            (700, 580, 1400, false, "little is deleted"),
            (700, 500, 1400, true, "much is deleted"),
            (600, 500, 1400, false, "the gaps are closed again"),
            (800, 500, 1400, false, "watches take memory"),
            (650, 500, 1500, true, "updates have left gaps"),
        ] {
            assert_eq!(watch.is_due(resident, 1000, data, written), is_due, "{what}");
        }
    }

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
            assert_eq!(watch.outlook(resident, 1000, data).is_short, is_short, "{what}");
        }
    }

    #[test]
    fn new_data_fits_into_the_gaps_and_up_to_the_last_mark() {
        let mut watch = MemoryWatch::default();
        assert_eq!(watch.outlook(700, 1000, Some(600)).growth, None, "the start may still hold memory");

        watch.settle();
        assert_eq!(watch.outlook(700, 1000, Some(600)).growth, Some(200));
        assert_eq!(watch.outlook(700, 1000, Some(250)).growth, Some(550));
        assert_eq!(watch.outlook(700, 1 << 30, Some(250)).growth, None);
    }

    #[test]
    fn large_updates_are_refused_before_they_reach_the_limit() {
        let mut watch = MemoryWatch::default();
        for (resident, data, expected) in [
            (790, 600, None),
            (930, 600, Some(Restriction::Growth)),
            (940, 550, Some(Restriction::LargeUpdates)),
            (780, 300, None),
        ] {
            assert_eq!(watch.outlook(resident, 1000, Some(data)).restriction(), expected, "{resident}, {data}");
        }
    }

    #[test]
    fn the_peak_of_a_start_is_no_shortage() {
        let mut watch = MemoryWatch::default();
        assert!(!watch.outlook(950, 1000, None).is_short && !watch.outlook(950, 1000, Some(300)).is_short);

        watch.settle();
        assert!(watch.outlook(950, 1000, Some(300)).is_short);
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
            assert_eq!(watch.outlook(resident, 1000, Some(data)).is_short, is_short, "{what}");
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
            assert_eq!(watch.outlook(resident, 1000, Some(data)).is_short, is_short, "{what}");
        }
    }

    #[test]
    fn memory_that_clients_only_expect_to_need_makes_no_room() {
        let room = |before, resident, clients| room_for_clients(before, resident, clients, 1000);
        assert_eq!(room(u64::MAX, 800, 0), 100);

        for resident in [800, 840, 880] {
            assert_eq!(room(100, resident, 80), 100, "{resident}");
        }
        assert_eq!(room(100, 910, 80), 70, "the data has grown");
        assert_eq!(room(100, 600, 80), 300, "the data has shrunk");
        assert_eq!(room(100, 990, 0), 40, "there is always some");
    }
}
