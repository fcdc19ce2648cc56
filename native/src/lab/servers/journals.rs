//! The incidents of one server: its own journals, and what the lab has seen of it from outside.

use super::seen::{Asked, PERIOD, Seen, seen};
use std::collections::VecDeque;
use zebu_core::id::{ServerId, Zxid};
use zebu_live::incidents::{Event, Journal, Load};
use zebu_server::support::clock::wall_millis;

/// The most processes of one server whose journals are kept.
const MAX_PROCESSES: usize = 20;

/// A smaller difference between two clocks may be the delay of the answer.
const SAME_CLOCK_MS: i64 = 1000;

/// All journals of a server.
pub(super) struct Journals {
    /// Oldest first, by the server's clock. Each has the milliseconds that the lab's clock is ahead.
    own: VecDeque<(Journal, i64)>,
    sampled: Journal,
    /// The last sample, with the zxid if it served.
    last: (Seen, Option<Zxid>),
    /// The last zxid with which it led.
    led: Option<Zxid>,
}

impl Journals {
    pub fn new(server: ServerId) -> Journals {
        Journals {
            own: VecDeque::new(),
            sampled: Journal::new(server, wall_millis(), true),
            last: (Seen::Nothing, None),
            led: None,
        }
    }

    /// All journals, by the lab's clock.
    pub fn all(&self) -> Vec<Journal> {
        let shifted = self.own.iter().cloned().map(|(mut journal, ahead_ms)| {
            journal.shift(ahead_ms);
            journal
        });
        shifted.chain([self.sampled.clone()]).collect()
    }

    /// The load after this time has to be fetched. The last period may have been incomplete.
    pub fn load_known_until_ms(&self) -> i64 {
        self.own.back().map_or(0, |(own, _)| own.witness.to_ms.saturating_sub(Load::PERIOD_MS))
    }

    pub fn add_own(&mut self, mut journal: Journal, now_ms: i64) {
        let is_same_process = |(known, _): &&mut (Journal, i64)| known.witness.from_ms == journal.witness.from_ms;
        if let Some((known, _)) = self.own.back_mut().filter(is_same_process) {
            journal.load.merge(&known.load);
            *known = journal;
            return;
        }

        let ahead_ms = now_ms.saturating_sub(journal.witness.to_ms);
        self.own.push_back((journal, if ahead_ms.saturating_abs() < SAME_CLOCK_MS { 0 } else { ahead_ms }));
        if self.own.len() > MAX_PROCESSES {
            self.own.pop_front();
        }
    }

    /// A server's own journal tells everything, except that it has died.
    pub fn add_sample(&mut self, asked: &Asked, at_ms: i64, has_own: bool) {
        let status = asked.as_ref().and_then(|asked| asked.as_ref().ok()).filter(|_| seen(asked) == Seen::Serving);
        let (zxid, leading) =
            (status.map(|status| status.zxid), status.filter(|status| status.role.leads()).map(|status| status.zxid));
        let (before, zxid_before) = std::mem::replace(&mut self.last, (seen(asked), zxid));
        let led = std::mem::replace(&mut self.led, leading);

        let (server, stalled_ms) = (self.sampled.witness.server, PERIOD.as_millis() as u32);
        let is_elected = leading.is_some() && leading.map(Zxid::epoch) != led.map(Zxid::epoch);
        let event = match (before, seen(asked)) {
            (Seen::Serving | Seen::NoQuorum, Seen::Down | Seen::Silent) => Some(Event::Unreachable { stalled_ms }),
            (Seen::Down | Seen::Silent, Seen::Serving) if has_own => Some(Event::Serving { leader: None }),
            _ if has_own => None,
            (Seen::Serving, Seen::NoQuorum) => Some(Event::StoppedServing { leader: None, why: None, stalled_ms }),
            (before, Seen::Serving) if before != Seen::Serving || is_elected => {
                Some(Event::Serving { leader: leading.map(|zxid| (server, zxid.epoch())) })
            }
            _ => None,
        };
        event.into_iter().for_each(|event| self.sampled.add(at_ms, event));

        if let Some((before, zxid)) = zxid_before.zip(zxid).filter(|_| !has_own) {
            let written = if before.epoch() == zxid.epoch() {
                zxid.counter().saturating_sub(before.counter())
            } else {
                zxid.counter()
            };
            self.sampled.load.add_writes(at_ms, written);
            self.sampled.witness.to_ms = at_ms;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_journal_is_replaced_until_its_server_restarts_and_is_moved_to_the_labs_clock() {
        let (mut journals, late_by) = (Journals::new(ServerId(1)), 300_000);
        for (started_ms, now_ms) in [(1000, 5000), (1000, 6000), (7000, 8000)] {
            let mut journal = Journal::new(ServerId(1), started_ms, false);
            journal.add(started_ms, Event::Started);
            journal.witness.to_ms = now_ms;
            journals.add_own(journal, now_ms + late_by);
        }

        let starts: Vec<i64> =
            journals.all().iter().flat_map(|journal| &journal.entries).map(|entry| entry.at_ms).collect();
        assert_eq!(starts, [301_000, 307_000]);
    }
}
