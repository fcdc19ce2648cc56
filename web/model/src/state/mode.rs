//! The data of the present mode.

use crate::state::lesson::OpenLesson;
use crate::state::live::{Live, WhatIf};
use crate::state::welcome::Welcome;
use crate::state::{Mode, State};
use zebu_core::scenario::Run;

impl Mode {
    pub(super) fn welcome_mut(&mut self) -> Option<&mut Welcome> {
        if let Mode::Welcome(welcome) = self { Some(welcome) } else { None }
    }

    pub(super) fn lesson_mut(&mut self) -> Option<&mut OpenLesson> {
        if let Mode::Lesson(lesson) = self { Some(lesson) } else { None }
    }

    pub(super) fn live_mut(&mut self) -> Option<&mut Live> {
        if let Mode::Live(live) = self { Some(live) } else { None }
    }
}

impl State {
    pub fn mode(&self) -> &Mode {
        &self.mode
    }

    pub fn welcome(&self) -> Option<&Welcome> {
        if let Mode::Welcome(welcome) = &self.mode { Some(welcome) } else { None }
    }

    pub(super) fn open_lesson(&self) -> Option<&OpenLesson> {
        if let Mode::Lesson(lesson) = &self.mode { Some(lesson) } else { None }
    }

    pub fn scenario(&self) -> Option<&Run> {
        self.open_lesson().map(|open| &open.lesson.run)
    }

    pub fn live(&self) -> Option<&Live> {
        if let Mode::Live(live) = &self.mode { Some(live) } else { None }
    }

    pub fn live_mut(&mut self) -> Option<&mut Live> {
        self.mode.live_mut()
    }

    pub fn what_if(&self) -> Option<&WhatIf> {
        if let Mode::WhatIf(what_if) = &self.mode { Some(what_if) } else { None }
    }

    /// Whether the run can't be repeated from a seed.
    pub fn has_real_data(&self) -> bool {
        matches!(self.mode, Mode::Live(_) | Mode::WhatIf(_))
    }
}
