//! The lesson that is open, and whether the run still follows its plan.
//!
//! A lesson's notes hold only for the run that it planned. In any other run it is silent, and offers the way back.
//! All of this is read from the timeline, so it also holds after a jump in time, on a branch, and in a link.

use crate::action::{Action, Filming, TimeAction, View};
use crate::course::exercise::{Exercise, ExerciseSubject};
use crate::history::driver::{Driver, ScenarioOutcome};
use crate::history::run_until::Goal;
use crate::history::timeline::Timeline;
use crate::lessons::scenarios;
use crate::lessons::storyboard::{Lesson, NamedView, Show};
use crate::puzzle::ladder::Puzzle;
use crate::puzzle::referee::Referee;
use crate::state::effect::Effect;
use crate::state::playback::Playback;
use crate::state::puzzle::PuzzleAttempt;
use zebu_core::id::ServerId;
use zebu_core::scenario::{Run, RunAction, Setup};

/// The lesson of an embed without options. Other people's pages rely on it.
pub(super) const EMBEDDED: &str = "one-after-the-other";

/// A lesson, and how far the student is with it.
pub struct OpenLesson {
    pub(super) lesson: Lesson,
    /// A file may have the name of a built-in lesson.
    pub(super) is_built_in: bool,
    pub(super) attempt: PuzzleAttempt,
    /// The exercise that it was made from, and the student's server.
    pub(super) exercise: Option<(Exercise, ServerId)>,
    pub(super) guide: Guide,
    /// The answer to the last question was read at this moment, and the next question is shown.
    pub(super) read: Option<u64>,
    /// The step whose passage the student has started with an answer. Answers of earlier visits give nothing away.
    pub(super) answered: Option<usize>,
}

impl OpenLesson {
    pub(super) fn new(lesson: Lesson) -> OpenLesson {
        let is_built_in = scenarios::lesson(lesson.run.name()).as_ref() == Some(&lesson);
        OpenLesson {
            lesson,
            is_built_in,
            attempt: PuzzleAttempt::default(),
            exercise: None,
            guide: Guide::Off,
            read: None,
            answered: None,
        }
    }

    pub(super) fn run(&self) -> &Run {
        &self.lesson.run
    }

    /// Its name in the course. A file has none.
    pub(super) fn course_name(&self) -> Option<&str> {
        self.is_built_in.then(|| self.run().name())
    }

    pub(super) fn exercise(&self) -> Option<Exercise> {
        self.exercise.map(|(exercise, _)| exercise)
    }

    /// What follows at once: the exercise of a lesson, or the next round of an exercise.
    pub(super) fn next_exercise(&self) -> Option<Exercise> {
        match self.exercise() {
            Some(exercise) => exercise.next_round(),
            None => ExerciseSubject::of_lesson(self.course_name()?).map(Exercise::first),
        }
    }

    /// An exercise has the place of its lesson.
    pub(super) fn place_in_course(&self) -> Option<&str> {
        self.course_name().or(self.exercise().map(|exercise| exercise.subject.lesson()))
    }

    /// The run at its beginning.
    pub(super) fn driver(&self, setup: &Setup) -> Driver {
        let puzzle = self.course_name().and_then(Puzzle::named);
        let referee = self.run().challenge().and_then(|challenge| Referee::new(challenge, puzzle));
        Driver::playing(self.run().clone().with_setup(|_| setup.clone())).judged_by(referee)
    }

    /// The picture of a passage, counted from 1, or the opening for 0.
    pub(super) fn show_of(&self, passage: usize) -> Option<&Show> {
        self.lesson.storyboard.passage(passage)
    }

    /// The pictures of the opening and of all passages.
    pub(super) fn pictures(&self) -> impl Iterator<Item = &Show> {
        (0..).map_while(|number| self.show_of(number))
    }

    pub(super) fn uses(&self, view: View) -> bool {
        self.pictures().any(|show| show.view == NamedView::Plain(view))
    }

    /// Whether it shows one message at a time in any passage.
    pub(super) fn follows(&self) -> bool {
        self.pictures().any(|show| show.view == NamedView::Following)
    }

    /// Whether the run has left the lesson's plan.
    pub(super) fn is_interrupted(&self, playback: &Playback) -> bool {
        // After the steps of a challenge, it is the user's turn.
        let is_changed = self.run().challenge().is_none() && has_command_up_to_next_passage(&playback.timeline);
        is_changed || playback.timeline.driver().is_interrupted() || self.fails_in_another_world(playback)
    }

    /// Whether the lesson's notes and questions are about what is on the screen.
    pub(super) fn script_holds(&self, playback: &Playback) -> bool {
        let has_moved_on = playback.timeline.driver().is_past_end() || !playback.timeline.commands().is_empty();
        !has_moved_on && !has_failed(&playback.timeline) && !self.is_interrupted(playback)
    }

    /// An address can give a lesson another seed.
    pub(super) fn fails_in_another_world(&self, playback: &Playback) -> bool {
        has_failed(&playback.timeline) && self.run().setup().spec().seed != playback.setup.spec().seed
    }
}

/// After a jump back, a command lies ahead. It will be repeated, and may change the answer to the question.
fn has_command_up_to_next_passage(timeline: &Timeline) -> bool {
    let next_passage = timeline.scenario_steps().iter().find(|start| **start > timeline.moment());
    let last = next_passage.map_or(timeline.frontier(), |start| start - 1);
    timeline.first_command_at().is_some_and(|at| at <= last)
}

fn has_failed(timeline: &Timeline) -> bool {
    matches!(timeline.driver().outcome(), Some(ScenarioOutcome::Failed { .. }))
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

/// Plays what comes before the first passage at once, so that a lesson starts close to what it is about, with servers
/// that run.
pub(super) fn lead_in(playback: &mut Playback) -> Option<Effect> {
    let scenario = playback.timeline.driver().scenario()?;
    let first = scenario.steps().iter().position(|step| step.note.is_some());
    let waits = matches!(
        scenario.steps().first().map(|step| &step.what),
        Some(RunAction::Until { .. } | RunAction::Run { .. } | RunAction::Events(_))
    );

    match first {
        Some(0) if waits => {
            playback.start_servers();
            Some(Effect::Seek(playback.timeline.moment()))
        }
        // Without an explanation there is no place to stop at.
        Some(0) | None => None,
        Some(_) => Some(Effect::Until(Goal::ScenarioStep)),
    }
}
