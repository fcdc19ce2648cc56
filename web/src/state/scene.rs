//! What the pictures get to see of the state.

use crate::pictures::{CLASS_TYPE, SMALL_TYPE, Scene};
use crate::state::State;

/// Simulated microseconds for which an event outside of a lesson counts as recent.
const RECENT: u64 = 3_000_000;

/// The most recent events that a picture looks at.
const MOST_RECENT: usize = 2_000;

/// The smallest picture that is laid out. A smaller one is scaled down.
const SMALLEST: (f64, f64) = (320.0, 240.0);

impl State {
    /// This moment, for a picture.
    pub fn scene(&self) -> Scene<'_> {
        let now = self.timeline.moment();
        let events = self.timeline.history().entries();
        let events = &events[..events.partition_point(|entry| entry.event <= now)];
        let older = match self.timeline.scenario_steps().iter().rfind(|start| **start < now) {
            Some(start) => events.partition_point(|entry| entry.event <= *start),
            None => events.partition_point(|entry| entry.at.0 + RECENT < self.view.at.0),
        };

        Scene {
            world: self.timeline.world(),
            view: &self.view,
            mirror: self.mirror(),
            events,
            recent: &events[older.max(events.len().saturating_sub(MOST_RECENT))..],
            before: None,
            highlight: &self.view_options.highlight,
            options: &self.view_options,
            selected: self.selected,
            texts: &self.texts,
            size: (self.size.0.max(SMALLEST.0), self.size.1.max(SMALLEST.1)),
            smallest_type: if self.stage_mode && self.size.0 >= 680.0 { CLASS_TYPE } else { SMALL_TYPE },
        }
    }
}
