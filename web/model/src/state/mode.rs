//! The parts of which only one is active at a time.

use crate::action::View;
use crate::course::exercise::Exercise;
use crate::history::driver::Driver;
use crate::history::playback::headline::HeadlineDetail;
use crate::lessons::storyboard::Lesson;
use crate::state::lesson::{Guide, OpenLesson};
use crate::state::live::Live;
use crate::state::playback::Playback;
use crate::state::puzzle::PuzzleAttempt;
use crate::state::welcome::Welcome;
use crate::state::what_if::WhatIf;
use crate::texts::{Lang, Texts};
use std::rc::Rc;
use zebu_core::scenario::{Run, Setup};

/// What the lab is doing, with the data that only this needs.
pub enum Mode {
    Welcome(Welcome),
    /// Only events and commands move the simulation.
    Free,
    /// A lesson, a puzzle or a scenario file.
    Lesson(Box<OpenLesson>),
    /// Real servers, or their recordings.
    Live(Box<Live>),
    /// A simulation that has started from real servers.
    WhatIf(WhatIf),
}

impl Mode {
    pub fn welcome(&self) -> Option<&Welcome> {
        if let Mode::Welcome(welcome) = self { Some(welcome) } else { None }
    }

    pub(super) fn lesson(&self) -> Option<&OpenLesson> {
        if let Mode::Lesson(lesson) = self { Some(lesson) } else { None }
    }

    pub fn scenario(&self) -> Option<&Run> {
        self.lesson().map(|open| &open.lesson.run)
    }

    pub fn live(&self) -> Option<&Live> {
        if let Mode::Live(live) = self { Some(live) } else { None }
    }

    pub fn what_if(&self) -> Option<&WhatIf> {
        if let Mode::WhatIf(what_if) = self { Some(what_if) } else { None }
    }

    pub(super) fn welcome_mut(&mut self) -> Option<&mut Welcome> {
        if let Mode::Welcome(welcome) = self { Some(welcome) } else { None }
    }

    pub(super) fn lesson_mut(&mut self) -> Option<&mut OpenLesson> {
        if let Mode::Lesson(lesson) = self { Some(lesson) } else { None }
    }

    pub fn live_mut(&mut self) -> Option<&mut Live> {
        if let Mode::Live(live) = self { Some(live) } else { None }
    }

    pub(super) fn attempt_mut(&mut self) -> Option<&mut PuzzleAttempt> {
        self.lesson_mut().map(|open| &mut open.attempt)
    }

    pub fn attempt(&self) -> PuzzleAttempt {
        self.lesson().map_or_default(|open| open.attempt)
    }

    /// The name of the open lesson, unless it came from a file.
    pub fn course_lesson(&self) -> Option<&str> {
        self.lesson()?.course_name()
    }

    pub(super) fn exercise(&self) -> Option<Exercise> {
        self.lesson()?.exercise()
    }

    /// The open lesson, to begin it again.
    pub(super) fn lesson_to_repeat(&self) -> Option<Lesson> {
        self.lesson().map(|open| open.lesson.clone())
    }

    pub(super) fn guide(&self) -> Guide {
        self.lesson().map_or(Guide::Off, |open| open.guide)
    }

    pub(super) fn set_guide(&mut self, guide: Guide) {
        if let Mode::Lesson(open) = self {
            open.guide = guide;
        }
    }

    /// Notes the moment at which the answer to a lesson's last question was read.
    pub(super) fn set_read(&mut self, moment: Option<u64>) {
        if let Mode::Lesson(open) = self {
            open.read = moment;
        }
    }

    pub(super) fn has_challenge(&self) -> bool {
        self.scenario().is_some_and(|scenario| scenario.challenge().is_some())
    }

    /// Whether the lesson shows the sale of a seat.
    fn has_seat(&self) -> bool {
        self.lesson().is_some_and(|open| open.uses(View::Seat))
    }

    /// Whether the lesson itself turns following on.
    pub(super) fn lesson_follows(&self) -> bool {
        self.lesson().is_some_and(OpenLesson::follows)
    }

    /// Whether the run can't be repeated from a seed.
    pub(super) fn has_real_data(&self) -> bool {
        matches!(self, Mode::Live(_) | Mode::WhatIf(_))
    }

    /// Whether the servers take commands. Real ones may only be watched.
    pub fn takes_commands(&self) -> bool {
        self.live().is_none_or(Live::has_controls)
    }

    /// Real servers, other protocols and puzzles don't. The first screen keeps its menus short.
    pub fn takes_timed_faults(&self, playback: &Playback) -> bool {
        let driver = playback.timeline.driver();
        driver.world().simulation().is_some() && driver.referee().is_none() && self.welcome().is_none()
    }

    /// Real servers don't wait, and a puzzle has its own steps.
    pub fn can_follow(&self, playback: &Playback) -> bool {
        self.live().is_none() && self.welcome().is_none() && playback.timeline.driver().referee().is_none()
    }

    /// How much playback tells.
    pub(super) fn detail(&self) -> HeadlineDetail {
        match self {
            Mode::Welcome(_) => HeadlineDetail::Outcomes,
            Mode::Lesson(open) if open.place_in_course().is_some() => HeadlineDetail::Steps,
            Mode::Live(_) => HeadlineDetail::Steps,
            Mode::Lesson(_) | Mode::Free | Mode::WhatIf(_) => HeadlineDetail::Actions,
        }
    }

    /// The run at its beginning.
    pub(super) fn driver(&self, setup: &Setup) -> Driver {
        match self.lesson() {
            Some(open) => open.driver(setup),
            None => Driver::of(setup),
        }
    }

    /// The texts in the terms of this mode and protocol.
    pub(super) fn texts(&self, setup: &Setup, lang: Lang) -> Rc<Texts> {
        if self.live().is_some() {
            return Texts::about_real_servers(lang);
        }
        if self.has_seat() { Texts::about_seat(lang) } else { Texts::about(lang, setup.spec().protocol) }
    }
}
