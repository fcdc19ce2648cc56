//! The student in a server's place: questions and answers.

use super::{Answer, Detour, Following, Shown};
use crate::follow::decision::{Choice, rule_behind};
use crate::follow::harm::Harm;
use crate::follow::reaction::Reaction;
use crate::follow::{Followed, Presentation};
use crate::state::effect::Effect;
use crate::state::following::viewpoint::Viewpoint;
use crate::state::playback::Playback;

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

impl Following {
    pub(in crate::state) fn turn(&self, playback: &Playback, viewpoint: Viewpoint<'_>) -> Option<Turn> {
        let shown = self.shown.as_ref()?;
        let wording = viewpoint.wording(playback);
        let reaction = &shown.followed.reaction;

        let (question, state) = match &shown.answer {
            None if shown.progress != Presentation::Asking => return None,
            None => {
                let choices = self.right_choice(playback, viewpoint)?.all_like();
                let choices = choices.iter().map(|choice| (*choice, wording.choice(*choice))).collect();
                (wording.question(reaction), TurnState::Open(choices))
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

    /// Takes the student's answer. `None` if nothing was asked.
    pub(in crate::state) fn decide(
        &mut self,
        playback: &mut Playback,
        viewpoint: Viewpoint<'_>,
        chosen: Choice,
    ) -> Option<Vec<Effect>> {
        let followed = self.shown.as_ref().filter(|shown| shown.progress == Presentation::Asking)?.followed.clone();
        let right = self.right_choice(playback, viewpoint)?;
        self.score.entry(followed.reaction.moment).or_insert(chosen == right);

        let answer =
            Answer { question: viewpoint.wording(playback).question(&followed.reaction), chosen, right, detour: None };
        let rule =
            if chosen == right { None } else { rule_behind(chosen, &followed.reaction, playback.timeline.driver()) };
        let Some(rule) = rule else { return Some(self.react(playback, Some(answer))) };

        let branch = playback.timeline.branch();
        let harm = match Harm::begin(rule, &followed.reaction, &mut playback.timeline) {
            Ok(harm) => harm,
            Err(error) => return Some(vec![Effect::Notify(error.into())]),
        };

        let wrong = Reaction::at(&playback.timeline, followed.reaction.moment);
        let shown = Followed { reaction: wrong.unwrap_or_else(|| followed.reaction.clone()) };
        let answer = Answer { detour: Some(Detour { harm, branch, followed }), ..answer };
        Some(self.present(&playback.timeline, Shown { answer: Some(answer), ..Shown::new(shown, Presentation::Done) }))
    }
}
