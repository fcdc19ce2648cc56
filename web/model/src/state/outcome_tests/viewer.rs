//! Plays a run frame by frame, with random actions, and notes what the screen shows.

use super::person::{self, Person};
use super::run;
use crate::action::Action;
use crate::history::outcomes::OutcomeKind;
use crate::history::playback::countdown::Countdown;
use crate::history::waves::Wave;
use crate::state::State;
use crate::texts::{Caption, Lang};
use std::time::Duration;
use zebu_core::sim::WorldSpec;

pub(super) const FRAMES_PER_SECOND: usize = 10;

const ACTIONS: usize = 8;

/// The page allows 60 moves in each of its 60 frames a second.
const MOVES_PER_FRAME: usize = 60 * 60 / FRAMES_PER_SECOND;

/// A message has moved visibly when it has made such a part of its way.
const STEPS_OF_A_WAY: f64 = 20.0;

/// Longer than the timeout of a session.
const REST: Duration = Duration::from_secs(8);

/// Five minutes.
const MAX_FRAMES_TO_REST: usize = 300 * FRAMES_PER_SECOND;

/// What one frame shows.
pub(super) struct Shown {
    pub moment: u64,
    pub caption: Caption,
    pub countdown: Option<Countdown>,
    /// The messages other than heartbeats, each with the step of its way.
    pub messages: Vec<(u64, u8)>,
    /// Those that no frame before has shown.
    pub outcomes: Vec<OutcomeKind>,
    pub has_new_wave: bool,
    /// Somebody has acted just before it.
    pub follows_action: bool,
}

pub(super) struct Viewer {
    pub state: State,
    pub frames: Vec<Shown>,
    person: Person,
    seen_outcomes: usize,
    seen_waves: usize,
    has_acted: bool,
}

impl Viewer {
    /// `speed` is a power of two.
    pub fn watch(seed: u64, lang: Lang, speed: i8) -> Viewer {
        let mut viewer = Viewer::new(seed, lang, speed);
        for _ in 0..ACTIONS {
            let command = viewer.person.command(viewer.state.view());
            viewer.act(Action::Command(command));
            viewer.hesitate();
        }

        for command in person::repairs(viewer.state.view()) {
            viewer.act(Action::Command(command));
        }
        viewer.play_to_rest();
        viewer
    }

    pub fn new(seed: u64, lang: Lang, speed: i8) -> Viewer {
        let WorldSpec { servers, observers, protocol, .. } = *run::setup(seed).spec();
        let mut state = State::new(lang);
        state.act(Action::Setup {
            servers,
            observers,
            seed,
            broken: None,
            bug: None,
            protocol,
            reconfig: false,
            keep_clients: false,
        });
        state.act(Action::Faster(speed));

        let seen_outcomes = state.timeline().history().outcomes().all().len();
        let seen_waves = waves(&state).len();
        Viewer { state, frames: Vec::new(), person: Person::new(seed), seen_outcomes, seen_waves, has_acted: false }
    }

    pub fn act(&mut self, action: Action) {
        self.state.act(action);
        self.has_acted = true;
        self.play_frame();
    }

    /// Lets the next action come within a wave, within a story, or after its end.
    pub fn hesitate(&mut self) {
        let dice = &mut self.person.dice;
        let frames = match dice.below(4) {
            0 | 1 => dice.between(0, 30),
            2 => dice.between(30, 150),
            _ => return self.play_to_rest(),
        };
        for _ in 0..frames {
            self.play_frame();
        }
    }

    /// Plays all waves of the next simulated seconds.
    pub fn play_to_rest(&mut self) {
        let mut ahead = self.state.timeline().ahead();
        let end = ahead.driver().world().now() + REST;
        let mut last_wave = 0;
        while ahead.driver().world().now() < end && ahead.step().is_some() {
            if ahead.new_waves().next().is_some() {
                last_wave = ahead.moment();
            }
        }

        let limit = self.frames.len() + MAX_FRAMES_TO_REST;
        while self.state.timeline().moment() < last_wave {
            assert!(self.frames.len() < limit, "seed {}: the run doesn't come to rest", self.state.spec().seed);
            self.play_frame();
        }
    }

    fn play_frame(&mut self) {
        self.state.reduce(Action::Frame(1.0 / FRAMES_PER_SECOND as f64, MOVES_PER_FRAME));
        self.state.look();

        let state = &self.state;
        let moment = state.timeline().moment();
        let outcomes = state.timeline().history().outcomes().upto(moment);
        self.frames.push(Shown {
            moment,
            caption: state.narrator().caption(),
            countdown: state.narrator().countdown(),
            messages: messages(state),
            outcomes: outcomes[self.seen_outcomes..].iter().map(|outcome| outcome.kind.clone()).collect(),
            has_new_wave: waves(state).len() > self.seen_waves,
            follows_action: self.has_acted,
        });

        self.seen_outcomes = outcomes.len();
        self.seen_waves = waves(state).len();
        self.has_acted = false;
    }
}

fn waves(state: &State) -> &[Wave] {
    state.timeline().history().waves().upto(state.timeline().moment())
}

fn messages(state: &State) -> Vec<(u64, u8)> {
    let mut messages = Vec::new();
    for flight in state.view().flights.iter().filter(|flight| !flight.message.is_heartbeat && !flight.lost) {
        let length = (flight.due.0 - flight.sent.0).max(1) as f64;
        let share = (state.player().playhead().micros() - flight.sent.0 as f64) / length;
        messages.push((flight.id, (share.clamp(0.0, 1.0) * STEPS_OF_A_WAY) as u8));
    }
    messages
}
