//! The journals that a server has told.

use std::collections::BTreeMap;
use zebu_live::incidents::{self, Journal, Load};

/// A smaller difference between two clocks may be the delay of the answer.
const SAME_CLOCK_MS: i64 = 1000;

/// The journal of each process by its start, with the milliseconds that the lab's clock is ahead.
#[derive(Default)]
pub(super) struct Journals {
    processes: BTreeMap<i64, (Journal, i64)>,
    /// The start of the process that has answered last, and of the last one that has told its earlier ones.
    present: Option<i64>,
    complete: Option<i64>,
}

impl Journals {
    /// All journals, by the lab's clock.
    pub fn all(&self) -> Vec<Journal> {
        let shifted = |(mut journal, ahead_ms): (Journal, i64)| {
            journal.shift(ahead_ms);
            journal
        };
        self.processes.values().cloned().map(shifted).collect()
    }

    /// The parameters that ask for what is missing. The last period of the load may have been incomplete.
    pub fn query(&self) -> String {
        let present = self.present.and_then(|start| self.processes.get(&start)).filter(|_| !self.wants_earlier());
        match present {
            Some((own, _)) => format!("load_since_ms={}", own.witness.to_ms.saturating_sub(Load::PERIOD_MS)),
            None => "earlier".into(),
        }
    }

    fn wants_earlier(&self) -> bool {
        self.present.is_none() || self.complete != self.present
    }

    /// Takes the answer to [`Journals::query`].
    pub fn add(&mut self, incidents::Journals { present, earlier }: incidents::Journals, now_ms: i64) {
        let (start, ahead_ms) = (present.witness.from_ms, now_ms.saturating_sub(present.witness.to_ms));
        let ahead_ms = if ahead_ms.saturating_abs() < SAME_CLOCK_MS { 0 } else { ahead_ms };
        self.complete = if self.wants_earlier() { Some(start) } else { self.complete };
        self.present = Some(start);

        for mut journal in earlier.into_iter().chain([present]) {
            let (known, _) = self.processes.entry(journal.witness.from_ms).or_insert((journal.clone(), ahead_ms));
            // The lab may have read more of a process than that has stored.
            if journal.witness.to_ms > known.witness.to_ms || journal.witness.from_ms == start {
                journal.load.merge(&known.load);
                *known = journal;
            }
        }
        while self.processes.len() > Journal::MAX_PROCESSES {
            self.processes.pop_first();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_live::incidents::Event;
    use zebu_protocol::id::ServerId;

    fn process(started_ms: i64, now_ms: i64) -> Journal {
        let mut journal = Journal::new(ServerId(1), started_ms, false);
        journal.add(started_ms, Event::Started);
        journal.witness.to_ms = now_ms;
        journal
    }

    #[test]
    fn each_process_counts_once_and_is_moved_to_the_labs_clock() {
        let (mut journals, late_by) = (Journals::default(), 300_000);
        let stored = vec![process(1000, 5500), process(6100, 6200)];
        for (present, earlier, next) in [
            (process(1000, 5000), vec![], "load_since_ms=-5000"),
            (process(1000, 6000), vec![], "load_since_ms=-4000"),
            (process(7000, 8000), vec![], "earlier"),
            (process(7000, 9000), stored, "load_since_ms=-1000"),
        ] {
            let now_ms = present.witness.to_ms + late_by;
            journals.add(incidents::Journals { present, earlier }, now_ms);
            assert_eq!(journals.query(), next);
        }

        let times: Vec<_> = journals.all().iter().map(|one| (one.entries[0].at_ms, one.witness.to_ms)).collect();
        assert_eq!(times, [(301_000, 306_000), (306_100, 306_200), (307_000, 309_000)]);
    }
}
