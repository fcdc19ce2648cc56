//! Asks "what if" about real servers.

use crate::history::driver::Driver;
use crate::history::timeline::Timeline;
use crate::state::live::Live;
use zebu_core::sim::origin::{Assumption, Moment, MomentError};
use zebu_core::sim::{World, WorldSpec};

/// More moves than an election takes.
const ELECTION_MOVES: usize = 2000;

/// A simulation that has started from the state of real servers.
pub struct WhatIf {
    /// What isn't known about the real servers.
    pub assumptions: Vec<Assumption>,
    /// The live mode and its moment, to return to.
    pub before: Option<Box<(Live, Timeline)>>,
}

impl WhatIf {
    /// Begins a simulation at a moment of real servers.
    pub(super) fn begin(moment: Moment) -> Result<(WhatIf, World), MomentError> {
        let world = World::from_moment(&moment, WorldSpec::default().seed)?;
        Ok((WhatIf { assumptions: moment.assumptions(), before: None }, world))
    }

    /// Keeps the live mode to return to, if it has shown anything.
    pub(super) fn keep(&mut self, mut live: Live, real: Timeline) {
        if real.moment() > 0 {
            // Their responses would find no live mode.
            live.lookups.abandon();
            self.before = Some(Box::new((live, real)));
        }
    }

    pub(super) fn timeline(&self, world: World) -> Timeline {
        // The election of servers that start from data directories is no part of the question.
        let mut timeline = Timeline::new(Driver::simulating(world));
        let skipped = if self.assumptions.contains(&Assumption::Election) { ELECTION_MOVES } else { 0 };
        for _ in 0..skipped {
            if timeline.world().simulation().is_some_and(World::is_agreed) || timeline.step().is_none() {
                break;
            }
        }
        timeline
    }
}
