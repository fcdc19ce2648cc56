//! Shows one message at a time. While a message travels, and while the student decides, the run stands just before the
//! event. So nothing on the page gives the result away.

#[cfg(test)]
mod exercise_tests;
#[cfg(test)]
mod question_tests;
#[cfg(test)]
mod tests;
mod thread;
#[cfg(test)]
mod thread_tests;
pub mod viewpoint;
pub mod your_turn;

use crate::course::exercise::ExerciseSubject;
use crate::follow::decision::{Choice, Decision};
use crate::follow::harm::Harm;
use crate::follow::reaction::Reaction;
use crate::follow::rules::RulesTopic;
use crate::follow::wording::Wording;
use crate::follow::{Focus, Followed, Presentation};
use crate::history::playback::pace;
use crate::history::timeline::Timeline;
use crate::state::effect::Effect;
use crate::state::mode::Mode;
use crate::state::notice::Notice;
use crate::state::playback::Playback;
use crate::state::reading::Reading;
use crate::texts::{Caption, Key};
use thread::OpenThread;
use viewpoint::Viewpoint;
use your_turn::Score;

/// Seconds that a message travels, and that anything else takes before its change is shown.
const FLIGHT: f64 = 1.3;
const MOMENT: f64 = 0.6;

/// The most moves to the next reaction.
const MAX_MOVES: u64 = 2_000;

/// The most steps of a scenario after which a reaction is still shown.
const MAX_STEPS: usize = 6;

/// A frame counts for at most so many seconds, so that no message arrives unseen.
const LONGEST_FRAME: f64 = 0.1;

#[derive(Default)]
pub struct Following {
    shown: Option<Shown>,
    /// Where the run stood when `shown` was chosen. Anywhere else, it is chosen again.
    position: Option<RunPosition>,
    /// The reaction at this moment has ended a passage, so playback stops when it has been read.
    pauses_at: Option<u64>,
    pub score: Score,
    /// Without one, all messages are followed in the order of time.
    thread: Option<OpenThread>,
}

/// Branch, moment and number of commands.
type RunPosition = (u32, u64, usize);

fn position_in(timeline: &Timeline) -> RunPosition {
    (timeline.branch(), timeline.moment(), timeline.commands().len())
}

struct Shown {
    followed: Followed,
    progress: Presentation,
    /// Seconds since it is done.
    seconds: f64,
    answer: Option<GivenAnswer>,
}

struct GivenAnswer {
    decision: Decision,
    /// `None` if the student has gone on without an answer.
    chosen: Option<Choice>,
    detour: Option<Detour>,
}

/// A branch on which the run goes on with a wrong choice.
struct Detour {
    harm: Harm,
    /// The branch that has the right one, and its reaction.
    branch: u32,
    followed: Followed,
}

impl Shown {
    fn new(followed: Followed, progress: Presentation) -> Shown {
        Shown { followed, progress, seconds: 0.0, answer: None }
    }

    fn harm(&self) -> Option<&Harm> {
        Some(&self.answer.as_ref()?.detour.as_ref()?.harm)
    }

    /// Whether the run has moved on from the reaction.
    fn shows_consequences(&self) -> bool {
        self.harm().is_some_and(|harm| !matches!(harm, Harm::Chosen(_)))
    }
}

impl Following {
    pub(super) fn focus(&self, viewpoint: Viewpoint<'_>) -> Focus<'_> {
        let shown = self.shown.as_ref().filter(|shown| !shown.shows_consequences());
        let is_recovery =
            viewpoint.mode.exercise().is_some_and(|exercise| exercise.subject == ExerciseSubject::Recovery);

        let shown = shown.map(|shown| (&shown.followed, shown.progress));
        Focus { shown, you: viewpoint.you(), first_topic: is_recovery.then_some(RulesTopic::Recovery) }
    }

    fn progress(&self) -> Option<Presentation> {
        self.shown.as_ref().map(|shown| shown.progress)
    }

    /// Whether a message is on its way, or waits for the student.
    pub(super) fn awaits_reaction(&self) -> bool {
        self.progress().is_some_and(|progress| progress != Presentation::Done)
    }

    /// Whether a verdict is shown, and nothing follows from it.
    pub(super) fn is_settled(&self) -> bool {
        self.shown.as_ref().is_some_and(|shown| shown.answer.is_some() && shown.harm().is_none())
    }

    /// Whether the run shows what a wrong choice leads to.
    pub(super) fn shows_harm(&self) -> bool {
        self.shown.as_ref().is_some_and(|shown| shown.harm().is_some())
    }

    /// The open lesson, which is silent while a message is on its way.
    pub(super) fn reading<'a>(&self, mode: &'a Mode, playback: &'a Playback) -> Option<Reading<'a>> {
        Some(Reading { lesson: mode.lesson()?, playback, awaits_reaction: self.awaits_reaction() })
    }

    /// The caption of the reaction that is shown. Its second sentence comes when the message has arrived.
    pub(super) fn caption(&self, wording: &Wording<'_>) -> Option<Caption> {
        let shown = self.shown.as_ref()?;
        let harm = shown.harm().and_then(|harm| wording.harm(harm));
        let caption = harm.unwrap_or_else(|| wording.caption(&shown.followed.reaction));
        Some(if self.awaits_reaction() { Caption { why: String::new(), ..caption } } else { caption })
    }

    /// What the student has to decide about the reaction that is still to come.
    fn decision(&self, playback: &Playback, viewpoint: Viewpoint<'_>) -> Option<Decision> {
        let reaction = &self.shown.as_ref()?.followed.reaction;
        if viewpoint.decides_at(playback, reaction.place) { Decision::of(reaction, &playback.view) } else { None }
    }

    /// Lets the message arrive, or sends the next one.
    pub(super) fn next_reaction(&mut self, playback: &mut Playback, viewpoint: Viewpoint<'_>) -> Vec<Effect> {
        match self.progress() {
            Some(Presentation::Travelling(_)) => self.arrive_at_receiver(playback, viewpoint),
            Some(Presentation::Asking) => {
                self.decide(playback, viewpoint, None).unwrap_or_else(|| self.react(playback, None))
            }
            Some(Presentation::Done) | None => match self.show_more_harm(&mut playback.timeline) {
                Some(effects) => effects,
                None if self.has_thread() => self.next_of_thread(playback, viewpoint),
                None => self.look_for_reaction(playback, viewpoint),
            },
        }
    }

    fn look_for_reaction(&mut self, playback: &mut Playback, viewpoint: Viewpoint<'_>) -> Vec<Effect> {
        for _ in 0..MAX_MOVES {
            let was_over = playback.timeline.driver().outcome().is_some();
            if let Err(notice) = playback.check_memory(None) {
                return vec![Effect::Stop, Effect::Notify(notice)];
            }
            let Some(happened) = playback.timeline.step() else { break };

            let moment = playback.timeline.moment();
            if let Some(reaction) = viewpoint.reaction_at(playback, moment) {
                let followed = Followed::new(reaction, &playback.timeline);
                return self.show_before(&mut playback.timeline, followed, Presentation::Travelling(0.0));
            }
            if happened.moved.starts_step || playback.timeline.driver().outcome().is_some() != was_over {
                return stop(&playback.timeline);
            }
        }

        let mut effects = stop(&playback.timeline);
        effects.push(Effect::Notify(Notice::new(Key::FollowNothing)));
        effects
    }

    /// Goes back to before the arrival of this message, if it is shown as arrived. Then it can still be dropped.
    pub(super) fn take_back(&mut self, timeline: &mut Timeline, message: u64) -> Option<Vec<Effect>> {
        let shown = self.shown.take_if(|shown| {
            let has_arrived = shown.progress == Presentation::Done && shown.harm().is_none();
            has_arrived && shown.followed.reaction.message().is_some_and(|sent| sent.id == message)
        })?;
        Some(self.show_before(timeline, shown.followed, Presentation::Travelling(1.0)))
    }

    fn show_before(&mut self, timeline: &mut Timeline, followed: Followed, progress: Presentation) -> Vec<Effect> {
        timeline.seek(followed.reaction.moment.saturating_sub(1));
        self.present(timeline, Shown::new(followed, progress))
    }

    /// Shows a reaction where the run stands.
    fn present(&mut self, timeline: &Timeline, shown: Shown) -> Vec<Effect> {
        self.shown = Some(shown);
        self.position = Some(position_in(timeline));
        vec![Effect::Glide(timeline.moment())]
    }

    fn arrive_at_receiver(&mut self, playback: &mut Playback, viewpoint: Viewpoint<'_>) -> Vec<Effect> {
        let has_decision = self.decision(playback, viewpoint).is_some();
        match &mut self.shown {
            Some(shown) if has_decision => {
                shown.progress = Presentation::Asking;
                vec![Effect::Pause]
            }
            _ => self.react(playback, None),
        }
    }

    /// Lets the event happen.
    fn react(&mut self, playback: &mut Playback, answer: Option<GivenAnswer>) -> Vec<Effect> {
        let Some(shown) = self.shown.take() else { return Vec::new() };
        let ends_passage = playback.timeline.step().is_some_and(|happened| happened.moved.starts_step);
        self.pauses_at = (ends_passage && playback.player.is_playing()).then(|| playback.timeline.moment());
        self.present(&playback.timeline, Shown { progress: Presentation::Done, answer, ..shown })
    }

    /// Goes to the reaction before, within this passage. `None` if there is none.
    pub(super) fn previous_reaction(
        &mut self,
        playback: &mut Playback,
        viewpoint: Viewpoint<'_>,
    ) -> Option<Vec<Effect>> {
        if let Some(effects) = self.return_to_decision(&mut playback.timeline) {
            return Some(effects);
        }

        if self.has_thread() {
            return Some(self.previous_of_thread(playback));
        }

        let shows_note = self.reading(viewpoint.mode, playback).is_some_and(|reading| reading.passage().seen.is_some());
        let end = match &self.shown {
            Some(shown) if !shows_note => shown.followed.reaction.moment,
            // The note stands in place of this moment's reaction, so going there would change nothing.
            Some(_) => playback.timeline.moment(),
            None => playback.timeline.moment() + 1,
        };
        let passage =
            playback.timeline.scenario_steps().iter().copied().rfind(|start| *start < playback.timeline.moment());
        let first = passage.unwrap_or(0).max(viewpoint.start_of_story(playback)).max(end.saturating_sub(MAX_MOVES)) + 1;
        let moment = (first..end).rev().find(|moment| viewpoint.reaction_at(playback, *moment).is_some())?;

        self.position = None;
        Some(vec![Effect::Pause, Effect::Glide(moment)])
    }

    /// Shows what a wrong choice leads to next, and at last the question again. `None` without such a choice.
    fn show_more_harm(&mut self, timeline: &mut Timeline) -> Option<Vec<Effect>> {
        let detour = self.shown.as_mut()?.answer.as_mut()?.detour.as_mut()?;
        match detour.harm.next(timeline) {
            Ok(Some(next)) => {
                detour.harm = next;
                let shown = self.shown.take()?;
                Some(self.present(timeline, Shown { seconds: 0.0, ..shown }))
            }
            Ok(None) => self.return_to_decision(timeline),
            Err(error) => {
                let mut effects = self.return_to_decision(timeline)?;
                effects.push(Effect::Notify(error.into()));
                Some(effects)
            }
        }
    }

    /// Leaves the branch of a wrong choice, and asks again. `None` if the run is on no such branch.
    fn return_to_decision(&mut self, timeline: &mut Timeline) -> Option<Vec<Effect>> {
        let Detour { branch, followed, .. } = self.shown.as_mut()?.answer.as_mut()?.detour.take()?;
        timeline.abandon_for(branch);

        let mut effects = vec![Effect::Pause];
        effects.extend(self.show_before(timeline, followed, Presentation::Asking));
        Some(effects)
    }

    /// Plays a frame. Playback goes on by itself when the caption can have been read.
    /// `None` if the picture stays as it is.
    pub(super) fn frame(
        &mut self,
        playback: &mut Playback,
        viewpoint: Viewpoint<'_>,
        seconds: f64,
    ) -> Option<Vec<Effect>> {
        let seconds = seconds.min(LONGEST_FRAME) * 2f64.powi(playback.player.speed().into());
        let is_playing = playback.player.is_playing();
        let caption = if is_playing { self.caption(&viewpoint.wording(playback)) } else { None };
        let hold = caption.map_or(0.0, |caption| pace::reading([caption.text.as_str(), &caption.why]));

        let is_read = match &mut self.shown {
            Some(Shown { progress: Presentation::Travelling(share), followed, .. }) => {
                *share += seconds / if followed.reaction.message().is_some() { FLIGHT } else { MOMENT };
                return Some(if *share >= 1.0 { self.arrive_at_receiver(playback, viewpoint) } else { Vec::new() });
            }
            Some(shown) => {
                shown.seconds += seconds;
                shown.seconds >= hold
            }
            None => true,
        };
        if !is_read || !is_playing {
            return None;
        }

        let ends_passage = self.pauses_at.take() == Some(playback.timeline.moment());
        Some(if ends_passage { stop(&playback.timeline) } else { self.next_reaction(playback, viewpoint) })
    }

    /// Lets a travelling message arrive at once.
    pub(super) fn skip_travel(&mut self, playback: &mut Playback, viewpoint: Viewpoint<'_>) -> Vec<Effect> {
        if matches!(self.progress(), Some(Presentation::Travelling(_))) {
            self.arrive_at_receiver(playback, viewpoint)
        } else {
            Vec::new()
        }
    }

    /// After any other move of the run, shows the reaction that has just happened.
    pub(super) fn refresh(&mut self, playback: &Playback, viewpoint: Viewpoint<'_>) {
        if let Some(exercise) = viewpoint.mode.exercise() {
            self.score.note_seen(exercise.round, playback.timeline.moment());
        }
        if !viewpoint.options.follows {
            self.thread = None;
        }

        let position = viewpoint.is_following().then(|| position_in(&playback.timeline));
        if self.position == position {
            return;
        }

        self.thread.take_if(|thread| !thread.holds_in(&playback.timeline));
        let reaction = if viewpoint.is_following() { last_reaction(playback, viewpoint) } else { None };
        self.shown =
            reaction.map(|reaction| Shown::new(Followed::new(reaction, &playback.timeline), Presentation::Done));
        self.position = position;
    }
}

/// The reaction that has just happened. The steps of a scenario are quiet moves, and may have followed it.
fn last_reaction(playback: &Playback, viewpoint: Viewpoint<'_>) -> Option<Reaction> {
    let given = playback.timeline.commands().last().map_or(0, |(at, _)| *at).max(viewpoint.start_of_story(playback));
    let now = playback.timeline.moment();
    let history = playback.timeline.history();

    let mut recent =
        (given + 1..=now).rev().take(MAX_STEPS).take_while(|moment| *moment == now || history.is_quiet(moment + 1));
    recent.find_map(|moment| viewpoint.reaction_at(playback, moment))
}

/// Pauses where the run stands.
fn stop(timeline: &Timeline) -> Vec<Effect> {
    vec![Effect::Pause, Effect::Glide(timeline.moment())]
}
