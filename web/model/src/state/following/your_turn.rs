//! The student in a server's place: questions, answers, and the way back from a wrong one.

use super::{Shown, State};
use crate::course::exercise::{Exercise, Subject};
use crate::follow::decision::{Choice, rule_behind};
use crate::follow::harm::Harm;
use crate::follow::reaction::Reaction;
use crate::follow::{Followed, Progress};
use crate::lessons::storyboard::Lesson;
use crate::texts::Key;
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::typed::view::Place;

/// Whether the first answer was right, by the moment of its reaction.
pub(super) type Score = BTreeMap<u64, bool>;

pub(super) struct Answer {
    question: String,
    chosen: Choice,
    right: Choice,
    detour: Option<Detour>,
}

/// A branch on which the run goes on with a wrong choice.
struct Detour {
    harm: Harm,
    /// The branch that has the right one, and its reaction.
    branch: u32,
    followed: Followed,
}

/// A decision as the page shows it.
#[derive(Clone, Debug, PartialEq)]
pub struct Turn {
    /// Tells it from the other decisions of the run.
    pub moment: u64,
    pub question: String,
    pub state: TurnState,
}

#[derive(Clone, Debug, PartialEq)]
pub enum TurnState {
    Open(Vec<(Choice, String)>),
    /// With the text of the choice.
    Right(String),
    /// With the reason.
    Wrong(String),
    /// The run goes on with the wrong choice. When all has been shown, Next leads back to the question.
    Harmful {
        why_not: String,
        is_over: bool,
    },
}

impl Shown {
    pub(super) fn harm(&self) -> Option<&Harm> {
        Some(&self.answer.as_ref()?.detour.as_ref()?.harm)
    }

    /// Whether the run has moved on from the reaction.
    pub(super) fn shows_consequences(&self) -> bool {
        self.harm().is_some_and(|harm| !matches!(harm, Harm::Chosen(_)))
    }
}

impl State {
    /// Whether a student can take a server's place. With a broken rule or with weights, the listed rules don't hold.
    pub fn offers_your_turn(&self) -> bool {
        let world = self.timeline.world();
        let is_plain = world.simulation().is_some_and(|world| world.bug().is_none()) && !self.texts.is_weighted;
        self.can_follow() && is_plain && world.spec().broken.is_none()
    }

    /// The server whose place the student has taken. An exercise gives one for each passage.
    pub fn you(&self) -> Option<ServerId> {
        let Some((_, places)) = self.open_lesson().and_then(|open| open.exercise.as_ref()) else {
            return self.view_options.you;
        };
        let (step, _) = self.timeline.driver().current_step()?;
        let earlier = self.scenario()?.steps()[..step].iter().filter(|step| step.note.is_some());
        places.get(earlier.count()).copied()
    }

    pub fn exercise(&self) -> Option<Exercise> {
        Some(self.open_lesson()?.exercise.as_ref()?.0)
    }

    /// The exercise to go on with at the end of a lesson or of an exercise.
    pub fn next_exercise(&self) -> Option<Exercise> {
        self.exercise().map(Exercise::next).or_else(|| Subject::of_lesson(self.course_lesson()?).map(Exercise::first))
    }

    pub(in crate::state) fn begin_exercise(&mut self, exercise: Exercise) {
        let lesson = exercise.script().and_then(|(run, places)| Some((Lesson::new(run).ok()?, places)));
        let Some((lesson, places)) = lesson else {
            return self.notify(Key::ErrorScenario, vec![("name", exercise.subject.lesson().into())]);
        };

        self.begin(lesson.run.setup().clone(), Some(lesson));
        self.mode.lesson_mut().into_iter().for_each(|open| open.exercise = Some((exercise, places.clone())));
    }

    /// The servers whose place a student can take.
    pub fn places_to_take(&self) -> Vec<ServerId> {
        if self.offers_your_turn() && self.exercise().is_none() { self.servers() } else { Vec::new() }
    }

    /// What the core does with the message that is shown, if that is the student's decision.
    pub(super) fn right_choice(&self) -> Option<Choice> {
        let reaction = &self.time.following.shown.as_ref()?.followed.reaction;
        let is_own = self.you().map(Place::Server) == Some(reaction.place) && self.offers_your_turn();
        reaction.change.choice().filter(|_| is_own)
    }

    pub fn turn(&self) -> Option<Turn> {
        let (shown, wording) = (self.time.following.shown.as_ref()?, self.wording());
        let reaction = &shown.followed.reaction;
        let (question, state) = match &shown.answer {
            None => {
                let choices = self.right_choice().filter(|_| shown.progress == Progress::Asking)?.all_like();
                (
                    wording.question(reaction),
                    TurnState::Open(choices.iter().map(|choice| (*choice, wording.choice(*choice))).collect()),
                )
            }
            Some(Answer { question, chosen, right, detour }) => {
                let why_not = wording.why_not(*chosen, *right);
                let state = match detour {
                    Some(detour) => TurnState::Harmful { why_not, is_over: detour.harm.is_over() },
                    None if chosen == right => TurnState::Right(wording.choice(*right)),
                    None => TurnState::Wrong(why_not),
                };
                (question.clone(), state)
            }
        };
        Some(Turn { moment: reaction.moment, question, state })
    }

    /// How many first answers were right, and how many there were.
    pub fn score(&self) -> (usize, usize) {
        let score = &self.time.following.score;
        (score.values().filter(|is_right| **is_right).count(), score.len())
    }

    pub(super) fn decide(&mut self, chosen: Choice) {
        let asking = self.time.following.shown.as_ref().filter(|shown| shown.progress == Progress::Asking);
        let Some((right, followed)) = self.right_choice().zip(asking.map(|shown| shown.followed.clone())) else {
            return;
        };
        self.time.following.score.entry(followed.reaction.moment).or_insert(chosen == right);

        let answer = Answer { question: self.wording().question(&followed.reaction), chosen, right, detour: None };
        let rule = (chosen != right).then(|| rule_behind(chosen, &followed.reaction, self.timeline.driver())).flatten();
        let Some(rule) = rule else { return self.react(Some(answer)) };

        let branch = self.timeline.branch();
        match Harm::begin(rule, &followed.reaction, &mut self.timeline) {
            Ok(harm) => {
                let wrong = Reaction::at(&self.timeline, followed.reaction.moment);
                let shown =
                    Followed { reaction: wrong.unwrap_or_else(|| followed.reaction.clone()), ..followed.clone() };
                let answer = Answer { detour: Some(Detour { harm, branch, followed }), ..answer };
                self.present(Shown { followed: shown, progress: Progress::Done, seconds: 0.0, answer: Some(answer) });
            }
            Err(error) => self.refuse(&error),
        }
    }

    /// Shows what a wrong choice leads to next, and at last the question again. Returns whether there was such a choice.
    pub(super) fn show_more_harm(&mut self) -> bool {
        let Some(harm) = self.time.following.shown.as_ref().and_then(Shown::harm).cloned() else { return false };
        match harm.next(&mut self.timeline) {
            Ok(Some(next)) => {
                let Some(mut shown) = self.time.following.shown.take() else { return false };
                shown
                    .answer
                    .iter_mut()
                    .flat_map(|answer| &mut answer.detour)
                    .for_each(|detour| detour.harm = next.clone());
                self.present(Shown { seconds: 0.0, ..shown });
            }
            Ok(None) => return self.return_to_decision(),
            Err(error) => {
                self.return_to_decision();
                self.refuse(&error);
            }
        }
        true
    }

    /// Leaves the branch of a wrong choice, and asks again. Returns whether the run was on one.
    pub(super) fn return_to_decision(&mut self) -> bool {
        let answer = self.time.following.shown.as_mut().and_then(|shown| shown.answer.as_mut());
        let Some(Detour { branch, followed, .. }) = answer.and_then(|answer| answer.detour.take()) else {
            return false;
        };

        self.pause();
        self.timeline.abandon_for(branch);
        self.show_before(followed, Progress::Asking);
        true
    }

    /// Whether the run shows what a wrong choice leads to.
    pub fn shows_harm(&self) -> bool {
        self.time.following.shown.as_ref().is_some_and(|shown| shown.harm().is_some())
    }
}
