//! How a lesson goes. Before each passage it waits, with a question if there is one. Then the passage is played. At its end
//! stands what it has shown, and the answer.

use crate::action::{Action, Filming, TimeAction};
use crate::course::exercise::Exercise;
use crate::history::playback::pace::reading;
use crate::history::run_until::Goal;
use crate::lessons::scenario_file::{self, FileError};
use crate::lessons::scenarios;
use crate::lessons::storyboard::Lesson;
use crate::state::State;
use crate::state::puzzle::Attempt;
use crate::texts::{Key, Lang};
use zebu_core::id::ServerId;
use zebu_core::scenario::{Question, RunAction, RunStep, Text};
use zebu_core::time::Instant;

/// Seconds for the words that the lab adds to those of a lesson, such as the hint.
const LABELS: f64 = 3.0;

/// The lesson of an embed without options. Other people's pages rely on it.
pub(super) const EMBEDDED: &str = "one-after-the-other";

/// A lesson, and how far the student is with it.
pub struct OpenLesson {
    pub(super) lesson: Lesson,
    /// A file may have the name of a built-in lesson.
    pub(super) is_built_in: bool,
    pub(super) attempt: Attempt,
    /// The exercise that it was made from, and the student's server in each passage.
    pub(super) exercise: Option<(Exercise, Vec<ServerId>)>,
    guide: Guide,
    /// The answer to the last question was read at this moment, and the next question is shown.
    read: Option<u64>,
}

impl OpenLesson {
    pub(super) fn new(lesson: Lesson) -> OpenLesson {
        let is_built_in =
            scenarios::lesson_in(lesson.run.name(), lesson.run.setup().edition()).as_ref() == Some(&lesson);
        OpenLesson { lesson, is_built_in, attempt: Attempt::default(), exercise: None, guide: Guide::Off, read: None }
    }
}

/// Which passages of a lesson start by themselves if nobody does anything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Guide {
    Off,
    /// The first one, so that a newcomer sees what a lesson is.
    First,
    All,
}

/// Whether the lesson goes on by itself after this action. Any other action pauses it.
pub(super) fn leaves_guide(action: &Action) -> bool {
    match action {
        Action::Frame(..) | Action::Resize(..) | Action::Route(_) | Action::View(_) => true,
        Action::Language(_) | Action::Faster(_) | Action::Dismiss | Action::Continue => true,
        Action::Time(action) => matches!(action, TimeAction::Hover(_)),
        Action::Film(what) => matches!(what, Filming::Saved(..)),
        _ => false,
    }
}

/// A pause between two passages that ends by itself.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Pause {
    moment: u64,
    asks: bool,
    pub seconds: f64,
}

/// The passage at which a lesson stands. A passage is a step with an explanation and the steps after it that have none.
#[derive(Clone, Copy, Debug)]
pub struct Passage<'a> {
    /// Its number, from 1.
    pub number: usize,
    pub count: usize,
    /// The lesson waits, and this is the step that comes next.
    pub next: Option<&'a RunStep>,
    /// The step that was just seen to its end, and its index in the scenario.
    pub seen: Option<(usize, &'a RunStep)>,
}

impl<'a> Passage<'a> {
    /// What the passage that was just seen has shown.
    pub fn note(&self) -> Option<&'a Text> {
        self.seen.and_then(|(_, step)| step.note.as_ref())
    }

    /// The question that was asked before that passage, and the index of its step.
    pub fn answered(&self) -> Option<(usize, &'a Question)> {
        self.seen.and_then(|(index, step)| Some((index, step.predict.as_ref()?)))
    }
}

impl State {
    /// A lesson before its first passage, for those who go through it with [`State::finish_passage`].
    pub(crate) fn at_start_of(name: &str, lang: Lang) -> State {
        let mut state = State::new(lang);
        state.reduce(Action::Scenario(name.into()));
        state.arrive();
        state
    }

    /// Goes to the end of the next passage at once. False if there is none.
    pub(crate) fn finish_passage(&mut self) -> bool {
        let start = self.timeline.moment();
        if self.scenario().is_some() && self.timeline.driver().outcome().is_none() {
            self.until(Goal::ScenarioStep);
            self.arrive();
        }
        self.timeline.moment() > start
    }

    pub(super) fn lesson(&self) -> Option<Lesson> {
        self.open_lesson().map(|open| open.lesson.clone())
    }

    pub(super) fn guide(&self) -> Guide {
        self.open_lesson().map_or(Guide::Off, |open| open.guide)
    }

    pub(super) fn set_guide(&mut self, guide: Guide) {
        self.mode.lesson_mut().into_iter().for_each(|open| open.guide = guide);
    }

    pub(super) fn has_read(&self, moment: u64) -> bool {
        self.open_lesson().is_some_and(|open| open.read == Some(moment))
    }

    pub(super) fn set_read(&mut self, moment: Option<u64>) {
        self.mode.lesson_mut().into_iter().for_each(|open| open.read = moment);
    }

    pub(super) fn open_file(&mut self, text: &str) {
        match scenario_file::open(text) {
            Ok((lesson, file)) => {
                self.dialog = None;
                self.begin_lesson(lesson);
                if let Some(what) = scenario_file::warnings(&file, &self.texts) {
                    self.notify(Key::FileWarning, vec![("what", what)]);
                }
            }
            Err(FileError::Show(error)) => self.notify(error.key, error.values),
            Err(error) => self.notify(Key::FileRefused, vec![("what", error.describe(&self.texts))]),
        }
    }

    /// The passage at which the lesson stands.
    pub fn passage(&self) -> Option<Passage<'_>> {
        let steps = self.scenario()?.steps();
        let driver = self.timeline.driver();
        let here = driver.current_step().map(|(index, _)| index);
        let count = |upto: usize| steps.iter().take(upto).filter(|s| s.note.is_some()).count();
        let speaks = self.script_holds() && !self.player.is_playing() && !self.awaits_reaction();
        let over = speaks && driver.outcome().is_some();
        let waits = speaks && driver.begins_passage();
        let seen = match here {
            Some(here) if over => steps.get(here).map(|step| (here, step)),
            Some(here) if waits => steps.iter().enumerate().take(here).rfind(|(_, s)| s.note.is_some()),
            _ => None,
        };
        let next = here.filter(|_| waits).and_then(|here| steps.get(here));
        Some(Passage { number: here.map_or(0, |here| count(here + 1)), count: count(steps.len()), next, seen })
    }

    /// The question of the next passage, once the answer to the last one has been read.
    pub fn question(&self) -> Option<(usize, &Question)> {
        let passage = self.passage()?;
        let question = passage.next?.predict.as_ref()?;
        let (step, _) = self.timeline.driver().current_step()?;
        let read = passage.answered().is_none() || self.has_read(self.timeline.moment());
        read.then_some((step, question))
    }

    /// Whether the next question comes before the next passage.
    pub(super) fn has_another_page(&self) -> bool {
        let asks = self.passage().and_then(|passage| passage.next).is_some_and(|next| next.predict.is_some());
        asks && self.question().is_none()
    }

    /// The pause that ends by itself now, if there is one.
    pub fn pause_to_read(&self) -> Option<Pause> {
        let passage = self.passage()?;
        let next = passage.next?;
        let goes_on = match self.guide() {
            Guide::Off => false,
            Guide::First => passage.seen.is_none() && next.predict.is_none() && !self.stage_mode,
            Guide::All => true,
        };
        if !goes_on || self.goal().is_some() || self.dialog.is_some() {
            return None;
        }
        let question = self.question().map(|(_, question)| question);
        let asked = question.into_iter().flat_map(|q| std::iter::once(&q.question).chain(&q.choices));
        let answered = passage.answered().filter(|_| question.is_none());
        let answer = answered.into_iter().flat_map(|(_, q)| q.choices.get(q.answer).into_iter().chain([&q.because]));
        let about = self.scenario().map(|scenario| scenario.about());
        let said = if passage.seen.is_some() { passage.note() } else { about };
        let texts: Vec<String> = said.into_iter().chain(answer).chain(asked).map(|text| self.texts.own(text)).collect();
        let seconds = reading(texts.iter().map(String::as_str)) + LABELS;
        Some(Pause { moment: self.timeline.moment(), asks: question.is_some(), seconds })
    }

    /// What the passage that plays or comes next will have shown at its end.
    pub fn next_note(&self) -> Option<String> {
        let driver = self.timeline.driver();
        let step = driver.current_step().filter(|_| driver.outcome().is_none() && self.script_holds());
        step.and_then(|(_, step)| step.note.as_ref()).map(|note| self.texts.own(note))
    }

    /// Starts the lesson that an embed without options plays by itself.
    pub(super) fn open(&mut self) {
        let Some(lesson) = scenarios::lesson(EMBEDDED) else { return self.begin_free() };
        self.begin_lesson(lesson);
        self.set_guide(Guide::All);
    }

    /// Plays what comes before the first passage at once, so that a lesson starts close to what it is about, with servers
    /// that run.
    pub(super) fn lead_in(&mut self) {
        let Some(scenario) = self.timeline.driver().scenario() else { return };
        let first = scenario.steps().iter().position(|step| step.note.is_some());
        let waits = matches!(
            scenario.steps().first().map(|step| &step.what),
            Some(RunAction::Until { .. } | RunAction::Run { .. } | RunAction::Events(_))
        );
        match first {
            Some(0) if waits => {
                while self.timeline.world().next_event_time() == Some(Instant(0)) && self.timeline.step().is_some() {}
                self.seek(self.timeline.moment());
            }
            // Without an explanation there is no place to stop at.
            Some(0) | None => {}
            Some(_) => self.until(Goal::ScenarioStep),
        }
    }

    /// Whether an answer starts the next passage.
    pub(super) fn asks(&self) -> bool {
        self.question().is_some()
    }

    /// One page further: to the next question, into the passage, or to its end. Nobody has to wait for an animation.
    pub(super) fn next_scenario_step(&mut self) {
        let Some(passage) = self.passage() else { return };
        if self.player.is_ending() {
            self.pause();
        } else if self.timeline.driver().outcome().is_some() {
            // The steps are over, but what the user did may still have effects.
            if self.is_interrupted() {
                self.play();
            } else if self.finished_lesson().is_some() || self.exercise().is_some() {
                self.go_onward();
            }
        } else if self.player.is_playing() {
            self.until(Goal::ScenarioStep);
        } else if passage.next.is_some() && self.has_another_page() {
            self.set_read(Some(self.timeline.moment()));
        } else {
            self.start_passage();
        }
    }

    /// A passage plays by itself, unless its messages are followed one by one.
    pub(super) fn start_passage(&mut self) {
        if self.is_following() { self.next_reaction() } else { self.play() }
    }

    /// To the start of this passage; from there, to the one before.
    pub(super) fn previous_scenario_step(&mut self) {
        if self.is_interrupted() {
            return self.back_to_lesson();
        }

        self.pause();
        self.set_read(None);
        let now = self.timeline.moment();
        match self.timeline.scenario_steps().iter().copied().rfind(|start| *start < now) {
            Some(start) => self.seek(start),
            None => {
                self.seek(0);
                self.lead_in();
            }
        }
    }

    pub(super) fn run_to_end(&mut self) {
        if self.timeline.driver().scenario().is_some() {
            self.until(Goal::End);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::view_options::ViewAction;

    const FRAME: f64 = 0.05;

    /// A lesson as it opens.
    fn open(name: &str) -> State {
        let mut state = State::new(Lang::En);
        state.reduce(Action::Scenario(name.into()));
        while state.goal().is_some() {
            state.reduce(Action::Frame(FRAME, 60));
        }
        state
    }

    #[test]
    fn a_lesson_asks_shows_and_sums_up() {
        let mut state = State::new(Lang::En);
        state.reduce(Action::Scenario(EMBEDDED.into()));
        let mut asked = 0;
        for number in 1.. {
            let passage = state.passage().unwrap();
            assert_eq!((passage.number, passage.next.is_some()), (number, true));
            assert_eq!(passage.seen.is_some(), number > 1);
            if state.has_another_page() {
                state.reduce(Action::NextScenarioStep);
            }
            match state.question().map(|(step, _)| step) {
                Some(step) => {
                    asked += 1;
                    state.reduce(Action::View(ViewAction::Answer(EMBEDDED.into(), step, 0)));
                }
                None => {
                    state.reduce(Action::NextScenarioStep);
                }
            }
            assert!(state.player().is_playing(), "an answer or Next starts the passage");
            assert!(state.passage().is_some_and(|p| p.next.is_none() && p.seen.is_none()), "now only captions");
            state.reduce(Action::Frame(0.05, 60));
            state.reduce(Action::NextScenarioStep);
            assert!(!state.player().is_playing(), "Next completes it at once");
            if state.timeline().driver().outcome().is_some() {
                break;
            }
        }
        assert!(asked > 0);
        assert!(state.passage().is_some_and(|p| p.seen.is_some() && p.number == p.count));
        state.reduce(Action::PreviousScenarioStep);
        assert!(state.passage().is_some_and(|p| p.next.is_some() && p.number == p.count));
    }

    #[test]
    fn every_lesson_begins_with_servers_that_run_or_says_what_to_do() {
        for scenario in scenarios::all() {
            let state = open(scenario.name());
            let up = state.view.servers.iter().any(|s| s.state != zebu_core::typed::view::DisplayState::Down);
            assert!(up || state.pause_to_read().is_some(), "{}", scenario.name());
            assert!(state.passage().is_some_and(|p| p.next.is_some() && p.number == 1), "{}", scenario.name());
        }
    }
}
