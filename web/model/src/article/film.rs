//! Shows a move that has been simulated already. Time passes slowly while a message travels, and quickly while nothing
//! can be seen.

use super::facts::FigureFacts;
use super::figure::FigureTopic;
use super::simulation::Shot;
use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::rc::Rc;
use zebu_core::sim::view::Flight;
use zebu_core::time::Instant;

/// Seconds on the screen for each simulated microsecond of a message. Its way takes about two thirds of a second.
const SLOW_MOTION: f64 = 0.000_065;

/// Seconds for which a picture without messages stays, and one after which a timeout ends.
const SHORT_HOLD: f64 = 0.3;
const LONG_HOLD: f64 = 0.9;

/// Simulated microseconds without a change from which on the servers wait for a timer.
const WAIT: u64 = 150_000;

/// Seconds. A longer film is played faster.
pub(super) const MAX_LENGTH: f64 = 5.0;

/// Seconds in addition for the moments that a figure points out, so that its remark can be read.
pub(super) const REMARK_LENGTH: f64 = 3.5;

/// Seconds for what is left of a film when the reader makes the next move.
const MAX_REST: f64 = 0.8;

#[derive(Default)]
pub(super) struct Film {
    /// The first one is shown.
    scenes: VecDeque<FilmScene>,
    /// Seconds since it began.
    elapsed: f64,
}

pub(super) struct FilmScene {
    pub facts: Rc<FigureFacts>,
    pub flights: Vec<Flight>,
    from: Instant,
    /// When the last of its messages arrives.
    until: Instant,
    /// Seconds in which its messages move, and for which it then stands still.
    motion: f64,
    hold: f64,
    /// Whether it ends only with a timeout.
    is_wait: bool,
}

impl Film {
    /// Each of the `shots` looks different from the one before.
    pub fn new(shots: Vec<Shot>, topic: FigureTopic, is_pointed_out: &dyn Fn(&FigureFacts) -> bool) -> Film {
        let ends: Vec<Option<Instant>> = (1..=shots.len()).map(|next| shots.get(next).map(|shot| shot.at)).collect();
        let mut scenes: VecDeque<FilmScene> =
            shots.into_iter().zip(ends).map(|(shot, end)| FilmScene::new(shot, end)).collect();
        scenes.retain(|scene| scene.length() > 0.0);

        // There the caption names each step of a write.
        if topic == FigureTopic::Commit {
            scenes.iter_mut().for_each(|scene| scene.motion *= 2.0);
        }

        let (mut pointed_out, mut others): (Vec<_>, Vec<_>) =
            scenes.iter_mut().partition(|scene| is_pointed_out(&scene.facts));
        stretch(&mut pointed_out, REMARK_LENGTH..=REMARK_LENGTH);
        stretch(&mut others, 0.0..=MAX_LENGTH);
        Film { scenes, elapsed: 0.0 }
    }

    /// The same film after the rest of an earlier one, which is played quickly.
    pub fn after(self, mut earlier: Film) -> Film {
        // Its first scene goes on from where it is.
        if let Some(playhead) = earlier.playhead()
            && let Some(scene) = earlier.scenes.front_mut()
        {
            scene.from = Instant(playhead as u64);
        }

        stretch(&mut earlier.scenes.iter_mut().collect::<Vec<_>>(), 0.0..=MAX_REST);
        earlier.scenes.extend(self.scenes);
        Film { elapsed: 0.0, ..earlier }
    }

    /// `None` when the film is over.
    pub fn scene(&self) -> Option<&FilmScene> {
        self.scenes.front()
    }

    /// Returns whether another scene has begun.
    pub fn advance(&mut self, seconds: f64) -> bool {
        let count = self.scenes.len();
        self.elapsed += seconds;
        while let Some(length) = self.scene().map(FilmScene::length)
            && self.elapsed >= length
        {
            self.elapsed -= length;
            self.scenes.pop_front();
        }
        self.scenes.len() < count
    }

    /// The simulated microseconds at which the messages are drawn.
    pub fn playhead(&self) -> Option<f64> {
        let scene = self.scene()?;
        let share = if self.elapsed < scene.motion { self.elapsed / scene.motion } else { 1.0 };
        Some(scene.from.0 as f64 + (scene.until.0 - scene.from.0) as f64 * share)
    }

    /// Whether the servers only wait for a timer.
    pub fn is_waiting(&self) -> bool {
        self.scene().is_some_and(|scene| self.elapsed >= scene.motion && scene.is_wait)
    }
}

impl FilmScene {
    /// The last scene has no `end`, and lasts until its messages have arrived.
    fn new(Shot { at, facts, flights }: Shot, end: Option<Instant>) -> FilmScene {
        let arrival = flights.iter().map(|flight| flight.due).fold(at, Instant::max);
        let end = end.unwrap_or(arrival);
        let until = arrival.min(end);

        let is_wait = end.0 - until.0 >= WAIT;
        let hold = match (is_wait, until == at && end > at) {
            (true, _) => LONG_HOLD,
            (false, true) => SHORT_HOLD,
            (false, false) => 0.0,
        };
        FilmScene { facts, flights, from: at, until, motion: (until.0 - at.0) as f64 * SLOW_MOTION, hold, is_wait }
    }

    fn length(&self) -> f64 {
        self.motion + self.hold
    }
}

/// Lets these scenes together take so many seconds.
fn stretch(scenes: &mut [&mut FilmScene], seconds: RangeInclusive<f64>) {
    let length: f64 = scenes.iter().map(|scene| scene.length()).sum();
    for scene in scenes {
        let factor = length.clamp(*seconds.start(), *seconds.end()) / length;
        scene.motion *= factor;
        scene.hold *= factor;
    }
}
