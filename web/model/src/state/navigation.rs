//! From an address to what is on screen, and back.

use crate::action::Dialog;
use crate::action::view_options::Places;
use crate::course::outline::{self, Path};
use crate::course::page::Page;
use crate::history::driver::Outcome;
use crate::history::run_until::Goal;
use crate::lessons::scenarios;
use crate::lessons::storyboard::Lesson;
use crate::route::{percent_encoded, take_option, with_option};
use crate::sharing::links;
use crate::sharing::run_text::Run;
use crate::state::State;
use crate::texts::Key;
use zebu_core::sim::WorldSpec;

/// The address of a run or file that is too large for a link.
const UNSAVED: &str = "#/unsaved";

/// Where the student is in the course.
#[derive(Default)]
pub struct Navigation {
    path: Option<&'static Path>,
    /// A file may have the name of a built-in lesson.
    is_built_in: bool,
    /// The text in the search field.
    pub query: String,
}

impl Navigation {
    pub(super) fn begin(&mut self, lesson: Option<&Lesson>) {
        self.is_built_in = lesson
            .is_some_and(|own| scenarios::lesson_in(&own.scenario.name, own.extras.edition).as_ref() == Some(own));
    }
}

/// What gets its own entry in the browser's history.
#[derive(Debug, PartialEq)]
pub enum Screen {
    Welcome,
    Course(Page),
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
    query: String,
}

/// Where the end of a lesson leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Onward {
    Lesson(&'static str),
    Course(Page),
}

impl State {
    /// Shows what an address asks for. The course covers the current run, and leaves it as it is.
    pub(super) fn navigate(&mut self, hash: &str) {
        if let Some(page) = Page::at(hash) {
            self.navigation.query = take_option(hash, "q").1.map(links::readable).unwrap_or_default();
            (self.dialog, self.notice) = (Some(Dialog::Course(page)), None);
            return;
        }
        if hash == UNSAVED {
            self.open_welcome();
            self.dialog = None;
            return self.notify(Key::CourseUnsaved, Vec::new());
        }

        let (hash, path) = take_option(hash, "path");
        let (hash, question) = take_option(&hash, "question");
        self.dialog = None;
        self.route(&hash);

        self.navigation.path = path.and_then(Path::named);
        if let Some(unknown) = path.filter(|_| self.navigation.path.is_none()) {
            self.notify(Key::CourseUnknownPath, vec![("name", unknown.chars().take(40).collect())]);
        }
        if question.is_some() {
            self.read = Some(self.destination());
        }
    }

    /// The moment that an address has asked for. The run may still be on its way there.
    fn destination(&self) -> u64 {
        match self.goal() {
            Some(Goal::Moment(moment)) => *moment,
            _ => self.timeline.moment(),
        }
    }

    pub fn shows_course(&self) -> bool {
        matches!(self.dialog, Some(Dialog::Course(_)))
    }

    pub fn screen(&self) -> Screen {
        match self.dialog {
            Some(Dialog::Course(page)) => Screen::Course(page),
            _ if self.welcome.is_some() => Screen::Welcome,
            _ if self.has_real_data() => Screen::Live,
            _ => {
                let lesson = self.scenario().map(|scenario| scenario.name.clone());
                Screen::Run { lesson, spec: Box::new(self.spec.clone()) }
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
            query: self.navigation.query.clone(),
        })
    }

    /// The text after `#` that leads to what is on screen.
    pub fn address(&self) -> String {
        let query = &self.navigation.query;
        match self.screen() {
            Screen::Welcome => "#/".into(),
            Screen::Live => crate::live::ADDRESS.into(),
            Screen::Course(page) if query.is_empty() => page.address(),
            Screen::Course(page) => with_option(&page.address(), &format!("q={}", percent_encoded(query))),
            Screen::Run { .. } => self.address_of_run().unwrap_or_else(|| UNSAVED.into()),
        }
    }

    fn address_of_run(&self) -> Option<String> {
        // After a reload, the known solution would pass for the student's own.
        if let Some(name) = self.course_lesson().filter(|_| self.attempt.is_demonstration) {
            return Some(format!("#/s/{name}?run=end"));
        }

        let run = self.run();
        let mut address = self.address_of_start(&run).or_else(|| links::short(&run)).or_else(|| {
            let link = run.to_link();
            Run::from_link(&link).is_ok().then(|| format!("#/r/{link}"))
        })?;

        if self.read == Some(run.moment) {
            address = with_option(&address, "question");
        }
        if let Some(path) = self.path() {
            address = with_option(&address, &format!("path={}", path.name));
        }
        Some(address)
    }

    /// An address with a moment opens paused. So a lesson's start has none, and neither has free mode while it plays.
    fn address_of_start(&self, run: &Run) -> Option<String> {
        let is_start = match self.passage() {
            Some(passage) => passage.number <= 1 && (passage.next.is_some() || self.goal().is_some()),
            None => self.player.is_playing(),
        };
        let start = is_start.then(|| Run { moment: 0, ..run.clone() })?;
        links::short(&start).filter(|address| take_option(address, "step").1.is_none())
    }

    /// The name of the lesson on the stage, unless it came from a file.
    pub fn course_lesson(&self) -> Option<&str> {
        self.scenario().filter(|_| self.navigation.is_built_in).map(|scenario| scenario.name.as_str())
    }

    /// The same, once it has been played to its end.
    pub fn finished_lesson(&self) -> Option<&str> {
        self.course_lesson().filter(|_| matches!(self.timeline.driver().outcome(), Some(Outcome::Met { .. })))
    }

    /// The chosen path, while the lesson on the stage is on it.
    pub fn path(&self) -> Option<&'static Path> {
        let lesson = self.course_lesson()?;
        self.navigation.path.filter(|path| path.lessons().any(|name| name == lesson))
    }

    /// What comes after the lesson on the stage.
    pub fn onward(&self) -> Option<Onward> {
        let (lesson, path) = (self.course_lesson()?, self.path());
        match outline::after(lesson, path) {
            Some(next) => scenarios::are_complete().then_some(Onward::Lesson(next)),
            None => path.map(Page::Path).or(outline::chapter_of(lesson).map(Page::Chapter)).map(Onward::Course),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::{Action, LiveAction};
    use crate::course::outline::{CHAPTERS, PATHS};
    use crate::course::page::lesson_address;
    use crate::texts::Lang;
    use zebu_core::sim::spec::Protocol;

    fn open(hash: &str) -> State {
        let mut state = State::new(Lang::En);
        act(&mut state, Action::Route(hash.into()));
        state
    }

    fn act(state: &mut State, action: Action) {
        state.reduce(action);
        state.arrive();
    }

    fn reload(state: &State) -> State {
        let again = open(&state.address());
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
        let mut state = open(&lesson_address(scenarios::FIRST, Some(path)));
        for lesson in path.lessons() {
            assert_eq!(state.address(), lesson_address(lesson, Some(path)));
            while state.timeline.driver().outcome().is_none() {
                act(&mut state, Action::NextScenarioStep);
                if !state.player.is_playing() {
                    assert_survives_reload(&state);
                }
            }
            if let Some(Onward::Lesson(next)) = state.onward() {
                act(&mut state, Action::Scenario(next.into()));
            }
        }
        assert_eq!(state.onward(), Some(Onward::Course(Page::Path(path))));
    }

    #[test]
    fn setups_commands_and_files_survive_a_reload() {
        let protocol = Protocol::ZooKeeper;
        let setup =
            |reconfig| Action::Setup { servers: 7, observers: 1, seed: 9, broken: None, bug: None, protocol, reconfig };
        let file = include_str!("../../../../static/scenarios/leader-crash.json").replace("The leader", "My leader");

        let mut state = open("");
        let lesson = Action::Scenario("quorum-lost".into());
        for start in [Action::Leave, setup(false), setup(true), lesson, Action::OpenFile(file)] {
            act(&mut state, start);
            assert_eq!(reload(&state).scenario(), state.scenario());
            for action in [Action::Step, Action::KillSelected] {
                act(&mut state, action);
                assert_survives_reload(&state);
            }
        }
        assert_eq!(state.onward(), None, "a file is not a part of the course");
    }

    #[test]
    fn the_other_screens_survive_a_reload() {
        let mut state = reload(&open(""));
        act(&mut state, Action::Live(LiveAction::Open));
        reload(&state);

        let parts = CHAPTERS.iter().map(Page::Chapter).chain(PATHS.iter().map(Page::Path));
        for page in parts.chain([Page::Overview, Page::Search]) {
            act(&mut state, Action::Open(Some(Dialog::Course(page))));
            act(&mut state, Action::SearchLessons("锁 & 100%41?".into()));
            assert_eq!(reload(&state).navigation.query, state.navigation.query);
        }
    }

    #[test]
    fn addresses_that_lead_nowhere_say_so() {
        for hash in ["#/course/nothing", "#/courses", "#/s/leader-crash?path=nothing", UNSAVED] {
            assert!(open(hash).notice.is_some(), "{hash}");
        }
    }
}
