//! The simulated moment that the stage shows, and how it gets to the next move.

use crate::history::playback::countdown::Wait;
use crate::history::playback::schedule::Transition;
use crate::history::playback::sim_time::SimTime;

/// The seconds in which the picture catches up after a single move.
const GLIDE_SECONDS: f64 = 0.28;

#[derive(Default)]
pub(super) struct Playhead {
    pub time: SimTime,
    pub running: Option<RunningTransition>,
    glide: Option<Glide>,
}

/// The transition that is being played.
#[derive(Clone, Copy)]
pub(super) struct RunningTransition {
    from: SimTime,
    transition: Transition,
    elapsed_seconds: f64,
}

/// After a single move the playhead is there at once, and the picture follows it.
#[derive(Clone, Copy)]
struct Glide {
    from: SimTime,
    elapsed_seconds: f64,
}

impl Playhead {
    pub fn at(time: SimTime) -> Playhead {
        Playhead { time, running: None, glide: None }
    }

    /// The moment to draw.
    pub fn drawn(&self) -> SimTime {
        let Some(glide) = self.glide else { return self.time };
        let left = 1.0 - (glide.elapsed_seconds / GLIDE_SECONDS).clamp(0.0, 1.0);
        glide.from.towards(self.time, 1.0 - left * left)
    }

    pub fn glide_from(&mut self, from: SimTime) {
        self.glide = Some(Glide { from, elapsed_seconds: 0.0 });
    }

    pub fn advance_glide(&mut self, seconds: f64) {
        let Some(glide) = &mut self.glide else { return };
        glide.elapsed_seconds += seconds;
        if glide.elapsed_seconds >= GLIDE_SECONDS {
            self.glide = None;
        }
    }

    /// The wait that the running transition is a part of.
    pub fn wait(&self) -> Option<Wait> {
        self.running?.transition.wait
    }

    /// The seconds until the next move, if a transition runs.
    pub fn seconds_left(&self) -> Option<f64> {
        let RunningTransition { transition, elapsed_seconds, .. } = self.running?;
        Some(transition.still_seconds + transition.moving_seconds - elapsed_seconds)
    }

    /// Plays the running transition for at most these seconds, and ends it if they are enough.
    pub fn advance(&mut self, seconds: f64) {
        let (Some(left), Some(running)) = (self.seconds_left(), &mut self.running) else { return };
        let Transition { at, still_seconds, moving_seconds, .. } = running.transition;
        if seconds >= left {
            self.time = at;
            self.running = None;
            return;
        }

        running.elapsed_seconds += seconds;
        let moved_seconds = running.elapsed_seconds - still_seconds;
        let share = if moved_seconds > 0.0 { moved_seconds / moving_seconds } else { 0.0 };
        self.time = running.from.towards(at, share);
    }
}

impl RunningTransition {
    pub fn new(from: SimTime, transition: Transition) -> RunningTransition {
        let transition = Transition { at: transition.at.max(from), ..transition };
        RunningTransition { from, transition, elapsed_seconds: 0.0 }
    }
}
