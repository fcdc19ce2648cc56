//! The address of what is on screen.

use crate::action::Dialog;
use crate::action::view_options::ViewOptions;
use crate::course::page::Page;
use crate::exam::form::Form;
use crate::route::{Route, RunAddress, Settings, Source};
use crate::sharing::links;
use crate::state::mode::Mode;
use crate::state::navigation::Navigation;
use crate::state::playback::Playback;
use crate::state::reading::Reading;
use crate::state::saving;
use crate::state::time_travel::TimeTravel;
use zebu_core::id::ServerId;
use zebu_core::sim::WorldSpec;
use zebu_scenario_file::saved_run::{Places, SavedRun};

/// What gets its own entry in the browser's history.
#[derive(Debug, PartialEq)]
pub enum Screen {
    Welcome,
    Course(Page),
    Exam,
    Live,
    Run { lesson: Option<String>, spec: Box<WorldSpec> },
}

/// Changes when the address of a screen has to. Unlike the address, it is cheap enough for every frame.
#[derive(Debug, PartialEq)]
pub struct ScreenPosition {
    branch: u32,
    commands: usize,
    bookmarks: usize,
    places: Places,
    paused_at: Option<u64>,
    asks: bool,
    following: (bool, Option<ServerId>),
    query: String,
    exam: Option<Form>,
}

/// The parts that an address is made from.
pub struct Location<'a> {
    pub(super) playback: &'a Playback,
    pub(super) time: &'a TimeTravel,
    pub(super) mode: &'a Mode,
    pub(super) reading: Option<Reading<'a>>,
    pub(super) navigation: &'a Navigation,
    pub(super) view_options: &'a ViewOptions,
    pub(super) dialog: Option<Dialog>,
}

impl Location<'_> {
    /// Whether a dialog with an address of its own covers the run.
    pub fn is_covered(&self) -> bool {
        matches!(self.dialog, Some(Dialog::Course(_) | Dialog::Exam))
    }

    pub fn screen(&self) -> Screen {
        match self.dialog {
            Some(Dialog::Course(page)) => Screen::Course(page),
            Some(Dialog::Exam) => Screen::Exam,
            _ if self.mode.welcome().is_some() => Screen::Welcome,
            _ if self.mode.has_real_data() => Screen::Live,
            _ => {
                let lesson = self.mode.scenario().map(|scenario| scenario.name().into());
                Screen::Run { lesson, spec: Box::new(self.playback.setup.spec().clone()) }
            }
        }
    }

    /// `None` on the way to another moment.
    pub fn position(&self) -> Option<ScreenPosition> {
        (self.time.goal().is_none() && !self.playback.is_dragging()).then(|| ScreenPosition {
            branch: self.playback.timeline.branch(),
            commands: self.playback.timeline.commands().len(),
            bookmarks: self.time.bookmarks.len(),
            places: self.view_options.places(),
            paused_at: (!self.playback.player.is_playing()).then(|| self.playback.timeline.moment()),
            asks: self.reading.and_then(Reading::question).is_some(),
            following: (self.is_following(), self.view_options.you),
            query: self.navigation.query.clone(),
            exam: (self.dialog == Some(Dialog::Exam)).then(|| self.navigation.exam.clone()),
        })
    }

    /// The text after `#` that leads to what is on screen.
    pub fn address(&self) -> String {
        let route = match self.screen() {
            Screen::Welcome => Route::Welcome,
            Screen::Live => Route::Live,
            Screen::Exam => Route::Exam(self.navigation.exam.clone()),
            Screen::Course(page) => Route::Course(page, self.navigation.query.clone()),
            Screen::Run { .. } => self.address_of_run().map_or(Route::Unsaved, Route::from),
        };
        route.to_string()
    }

    fn address_of_run(&self) -> Option<RunAddress> {
        let path = self.navigation.path(self.mode).map(|path| path.name.into());

        // After a reload, the known solution would pass for the student's own.
        if let Some(name) = self.mode.course_lesson()
            && self.mode.attempt().is_demonstration
        {
            let settings = Settings { run_to_end: true, ..Settings::default() };
            return Some(RunAddress { path, ..RunAddress::new(Source::Lesson(name.into(), settings)) });
        }

        if let Some(exercise) = self.mode.exercise() {
            return Some(RunAddress { path, ..RunAddress::new(Source::Exercise(exercise)) });
        }

        let run = saving::saved_run(self.playback, self.mode, self.time, self.view_options);
        let address = self.address_of_start(&run).or_else(|| links::short(&run)).or_else(|| {
            let link = run.to_link();
            SavedRun::from_link(&link).is_ok().then(|| RunAddress::new(Source::Saved { link, scenario: None }))
        })?;
        Some(RunAddress {
            question: self.mode.lesson().is_some_and(|open| open.read == Some(run.moment)),
            path,
            ..self.with_following(address)
        })
    }

    /// Adds what a saved run doesn't have: following, unless the lesson chooses it, and the student's place.
    fn with_following(&self, address: RunAddress) -> RunAddress {
        let you = if self.is_following() { self.view_options.you } else { None };
        RunAddress { follows: self.is_following() && you.is_none() && !self.mode.lesson_follows(), you, ..address }
    }

    /// The address for other people, and a shorter one if there is one. An exercise begins at its start for them.
    pub fn addresses_to_share(&self, run: &SavedRun) -> (String, Option<String>) {
        if let Some(exercise) = self.mode.exercise() {
            return (RunAddress::new(Source::Exercise(exercise.start())).to_string(), None);
        }

        let saved = RunAddress::new(Source::Saved { link: run.to_link(), scenario: None });
        (self.with_following(saved).to_string(), links::short(run).map(|short| self.with_following(short).to_string()))
    }

    /// An address with a moment opens paused. So a lesson's start has none, and neither has free mode while it plays.
    fn address_of_start(&self, run: &SavedRun) -> Option<RunAddress> {
        let is_start = match self.reading.map(Reading::passage) {
            Some(passage) => passage.number <= 1 && (passage.next.is_some() || self.time.goal().is_some()),
            None => self.playback.player.is_playing(),
        };
        if !is_start {
            return None;
        }

        let mut start = run.clone();
        start.moment = 0;
        let address = links::short(&start)?;
        if matches!(&address.source, Source::Free(settings) if settings.is_ready) {
            return Some(RunAddress { step: None, ..address });
        }
        address.step.is_none().then_some(address)
    }

    fn is_following(&self) -> bool {
        self.view_options.is_following()
    }
}
