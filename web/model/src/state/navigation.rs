//! The address of what is on screen, and the way through the course.

use crate::action::{Action, Dialog};
use crate::course::outline::{self, Path};
use crate::course::page::Page;
use crate::exam::form::Form;
use crate::history::driver::ScenarioOutcome;
use crate::lessons::scenarios;
use crate::route::{Route, RunAddress, Settings, Source};
use crate::sharing::links;
use crate::state::State;
use zebu_core::id::ServerId;
use zebu_core::sim::WorldSpec;
use zebu_scenario_file::saved_run::{Places, SavedRun};

/// Where the student is in the course, and what was typed in the dialogs that have an address.
#[derive(Default)]
pub struct Navigation {
    pub(super) path: Option<&'static Path>,
    pub query: String,
    pub exam: Form,
}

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
pub struct Position {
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

/// Where the end of a lesson leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Onward {
    Lesson(&'static str),
    /// The first lesson of the next chapter, or of the next part of a path.
    Chapter(&'static str),
    Course(Page),
}

impl State {
    /// Whether a dialog with an address of its own covers the run.
    pub fn is_covered(&self) -> bool {
        matches!(self.dialog, Some(Dialog::Course(_) | Dialog::Exam))
    }

    pub fn screen(&self) -> Screen {
        match self.dialog {
            Some(Dialog::Course(page)) => Screen::Course(page),
            Some(Dialog::Exam) => Screen::Exam,
            _ if self.welcome().is_some() => Screen::Welcome,
            _ if self.has_real_data() => Screen::Live,
            _ => {
                let lesson = self.scenario().map(|scenario| scenario.name().into());
                Screen::Run { lesson, spec: Box::new(self.spec().clone()) }
            }
        }
    }

    /// `None` on the way to another moment.
    pub fn position(&self) -> Option<Position> {
        (self.goal().is_none() && !self.is_dragging()).then(|| Position {
            branch: self.timeline.branch(),
            commands: self.timeline.commands().len(),
            bookmarks: self.time.bookmarks.len(),
            places: self.view_options.places(),
            paused_at: (!self.player.is_playing()).then(|| self.timeline.moment()),
            asks: self.question().is_some(),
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
        // After a reload, the known solution would pass for the student's own.
        if let Some(name) = self.course_lesson().filter(|_| self.attempt().is_demonstration) {
            let settings = Settings { run_to_end: true, ..Settings::default() };
            return Some(RunAddress::new(Source::Lesson(name.into(), settings)));
        }

        if let Some(exercise) = self.exercise() {
            let is_start = self.passage().is_some_and(|passage| passage.next.is_some() && passage.seen.is_none());
            let step = (!is_start && self.timeline.commands().is_empty()).then(|| self.timeline.moment());
            let path = self.path().map(|path| path.name.into());
            return Some(RunAddress { step, path, ..RunAddress::new(Source::Exercise(exercise)) });
        }

        let run = self.run();
        let address = self.address_of_start(&run).or_else(|| links::short(&run)).or_else(|| {
            let link = run.to_link();
            SavedRun::from_link(&link).is_ok().then(|| RunAddress::new(Source::Saved { link, scenario: None }))
        })?;
        Some(RunAddress {
            question: self.has_read(run.moment),
            path: self.path().map(|path| path.name.into()),
            ..self.with_following(address)
        })
    }

    /// Adds what a saved run doesn't have: the view "One message", unless the lesson chooses it, and the student's place.
    fn with_following(&self, address: RunAddress) -> RunAddress {
        let you = self.view_options.you.filter(|_| self.is_following());
        RunAddress { follows: self.is_following() && you.is_none() && !self.lesson_follows(), you, ..address }
    }

    /// The address for other people, and a shorter one if there is one. An exercise begins at its start for them.
    pub fn addresses_to_share(&self, run: &SavedRun) -> (String, Option<String>) {
        if let Some(exercise) = self.exercise() {
            return (RunAddress::new(Source::Exercise(exercise)).to_string(), None);
        }

        let saved = RunAddress::new(Source::Saved { link: run.to_link(), scenario: None });
        (self.with_following(saved).to_string(), links::short(run).map(|short| self.with_following(short).to_string()))
    }

    /// An address with a moment opens paused. So a lesson's start has none, and neither has free mode while it plays.
    fn address_of_start(&self, run: &SavedRun) -> Option<RunAddress> {
        let is_start = match self.passage() {
            Some(passage) => passage.number <= 1 && (passage.next.is_some() || self.goal().is_some()),
            None => self.player.is_playing(),
        };
        let mut start = is_start.then(|| run.clone())?;
        start.moment = 0;
        links::short(&start).filter(|address| address.step.is_none())
    }

    /// The name of the lesson on the stage, unless it came from a file.
    pub fn course_lesson(&self) -> Option<&str> {
        self.open_lesson().filter(|open| open.is_built_in).map(|open| open.lesson.run.name())
    }

    /// The same, once it has been played to its end.
    pub fn finished_lesson(&self) -> Option<&str> {
        self.course_lesson().filter(|_| matches!(self.timeline.driver().outcome(), Some(ScenarioOutcome::Met { .. })))
    }

    /// An exercise has the place of its lesson.
    fn place_in_course(&self) -> Option<&str> {
        self.course_lesson().or(self.exercise().map(|exercise| exercise.subject.lesson()))
    }

    /// The chosen path, while the lesson on the stage is on it.
    pub fn path(&self) -> Option<&'static Path> {
        let lesson = self.place_in_course()?;
        self.navigation.path.filter(|path| path.lessons().any(|name| name == lesson))
    }

    /// So a presenter's remote goes through a whole path. An embedded lesson stays, and so does an open challenge.
    pub(super) fn go_onward(&mut self) {
        let is_open = self.scenario().is_some_and(|lesson| lesson.challenge().is_some()) && !self.is_solved();
        match self.onward().filter(|_| !self.is_embedded && !is_open) {
            Some(Onward::Lesson(name) | Onward::Chapter(name)) => _ = self.reduce(Action::Scenario(name.into())),
            Some(Onward::Course(page)) => _ = self.reduce(Action::Open(Some(Dialog::Course(page)))),
            None => {}
        }
    }

    /// What comes after the lesson on the stage.
    pub fn onward(&self) -> Option<Onward> {
        let (lesson, path) = (self.place_in_course()?, self.path());
        match outline::after(lesson, path) {
            Some(_) if !scenarios::are_complete() => None,
            Some(next) if outline::begins_section(next, path) => Some(Onward::Chapter(next)),
            Some(next) => Some(Onward::Lesson(next)),
            None => path
                .map(Page::Path)
                .or(outline::chapter_of(lesson).map(Page::Chapter))
                .or(Some(Page::Overview))
                .map(Onward::Course),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::{Action, LiveAction};
    use crate::course::outline::{CHAPTERS, PATHS};
    use zebu_core::sim::spec::Protocol;

    fn reload(state: &State) -> State {
        let again = State::at(&state.address());
        assert_eq!((again.screen(), &again.notice), (state.screen(), &None), "{}", state.address());
        again
    }

    fn assert_survives_reload(state: &State) {
        let seen = |state: &State| (state.position(), state.view.digest(), state.view_options.view, state.onward());
        assert_eq!(seen(&reload(state)), seen(state), "{}", state.address());
    }

    #[test]
    fn every_page_of_a_path_survives_a_reload() {
        let path = &PATHS[0];
        let mut state = State::at(&Route::lesson(scenarios::FIRST, Some(path)).to_string());
        for lesson in path.lessons() {
            assert_eq!(state.address(), Route::lesson(lesson, Some(path)).to_string());
            while state.timeline.driver().outcome().is_none() {
                state.act(Action::NextScenarioStep);
                state.skip_travel();
                if !state.player.is_playing() {
                    assert_survives_reload(&state);
                }
            }
            state.act(Action::NextScenarioStep);
        }
        assert_eq!(state.screen(), Screen::Course(Page::Path(path)));
    }

    #[test]
    fn setups_commands_and_files_survive_a_reload() {
        let protocol = Protocol::ZooKeeper;
        let setup =
            |reconfig| Action::Setup { servers: 7, observers: 1, seed: 9, broken: None, bug: None, protocol, reconfig };
        let file = include_str!("../../../../static/scenarios/leader-crash.json").replace("The leader", "My leader");

        let mut state = State::at("");
        let lesson = Action::Scenario("quorum-lost".into());
        for start in [Action::Leave, setup(false), setup(true), lesson, Action::OpenFile(file)] {
            state.act(start);
            assert_eq!(reload(&state).scenario(), state.scenario());
            for action in [Action::Step, Action::KillSelected] {
                state.act(action);
                assert_survives_reload(&state);
            }
        }
        assert_eq!(state.onward(), None, "a file is not a part of the course");
    }

    #[test]
    fn the_other_screens_survive_a_reload() {
        let mut state = reload(&State::at(""));
        state.act(Action::Live(LiveAction::Open));
        reload(&state);

        let parts = CHAPTERS.iter().map(Page::Chapter).chain(PATHS.iter().map(Page::Path));
        for page in parts.chain([Page::Overview, Page::Search]) {
            state.act(Action::Open(Some(Dialog::Course(page))));
            state.act(Action::SearchLessons("锁 & 100%41?".into()));
            assert_eq!(reload(&state).navigation.query, state.navigation.query);
        }
    }

    #[test]
    fn addresses_that_lead_nowhere_say_so() {
        for hash in ["#/course/nothing", "#/courses", "#/s/leader-crash?path=nothing", "#/unsaved"] {
            assert!(State::at(hash).notice.is_some(), "{hash}");
        }
    }
}
