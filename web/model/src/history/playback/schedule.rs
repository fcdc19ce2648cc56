//! The seconds that lie between the moves of a run.

use crate::history::playback::countdown::Wait;
use crate::history::playback::headline::HeadlineSubject;
use crate::history::playback::pace::usual_seconds;
use crate::history::playback::sim_time::SimTime;
use crate::world::World;

/// How the playhead gets to the next move.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Transition {
    /// The time of the move.
    pub at: SimTime,
    /// Seconds for which the picture stands still first, and those in which it then moves.
    pub still_seconds: f64,
    pub moving_seconds: f64,
    /// Whether a message other than a heartbeat is in transit.
    pub is_busy: bool,
    pub subject: HeadlineSubject,
    /// The wait that it is a part of.
    pub wait: Option<Wait>,
}

impl Transition {
    /// The transition from the time `from` to where the world is now, if nobody has to read.
    pub(super) fn to(world: &dyn World, from: SimTime, is_busy: bool) -> Transition {
        Transition::between(world, from, SimTime::from(world.now()).max(from), is_busy)
    }

    pub(super) fn between(world: &dyn World, from: SimTime, at: SimTime, is_busy: bool) -> Transition {
        Transition {
            at,
            still_seconds: 0.0,
            moving_seconds: usual_seconds(world, at - from, is_busy),
            is_busy,
            subject: HeadlineSubject::Wave,
            wait: None,
        }
    }
}

/// The transitions that a look ahead has planned.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Schedule {
    /// The number of moves before the first transition.
    from: u64,
    /// The last one leads nowhere: the picture stands still after the last move.
    transitions: Vec<Transition>,
}

impl Schedule {
    pub fn new(from: u64, transitions: Vec<Transition>) -> Schedule {
        Schedule { from, transitions }
    }

    /// The transition from the moment after `moment` moves to the next one.
    pub fn after(&self, moment: u64) -> Option<&Transition> {
        self.transitions.get(usize::try_from(moment.checked_sub(self.from)?).ok()?)
    }

    /// Whether it knows the move after this moment.
    pub fn goes_on_after(&self, moment: u64) -> bool {
        self.after(moment + 1).is_some()
    }
}

/// How long they take.
pub(super) fn seconds_of(transitions: &[Transition]) -> f64 {
    transitions.iter().map(|transition| transition.still_seconds + transition.moving_seconds).sum()
}
