//! What a viewer is told of a run: its outcomes, and the waves that lead to them.

use crate::history::driver::Driver;
use crate::history::load::has_load;
use crate::history::outcomes::Outcomes;
use crate::history::waves::{Circumstances, Waves};
use zebu_core::sim::trace::TraceRecord;
use zebu_core::time::Instant;

#[derive(Clone, Debug, Default)]
pub(super) struct Story {
    pub outcomes: Outcomes,
    pub waves: Waves,
}

impl Story {
    /// Takes the records of the move or command that the driver has just made.
    pub fn record(&mut self, driver: &Driver, records: &[TraceRecord], moment: u64) {
        let disconnected = self.outcomes.disconnected().to_vec();
        let outcomes = self.outcomes.record(driver, records, moment).to_vec();

        // At first, the servers start one after the other. The early ones are no minority.
        let is_starting = driver.world().now() == Instant::ZERO && outcomes.is_empty();
        let circumstances = Circumstances {
            moment,
            sides: if is_starting { &[] } else { self.outcomes.sides() },
            disconnected: &disconnected,
            has_load: has_load(driver.world()),
        };
        self.waves.record(records, outcomes, circumstances);
    }

    /// As much as is needed to go on from a moment.
    pub fn recent(&self, moment: u64) -> Story {
        Story { outcomes: self.outcomes.recent(moment), waves: self.waves.recent(moment) }
    }

    pub fn forget_after(&mut self, moment: u64) {
        self.outcomes.forget_after(moment);
        self.waves.forget_after(moment);
    }

    pub fn bytes(&self) -> usize {
        self.outcomes.bytes() + self.waves.bytes()
    }
}
