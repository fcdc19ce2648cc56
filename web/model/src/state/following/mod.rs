//! The view "One message". While a message travels, and while the student decides, the run stands just before the
//! event. So nothing on the page gives the result away.

#[cfg(test)]
mod tests;
pub mod your_turn;

use super::State;
use crate::action::view_options::ViewAction;
use crate::action::{Action, View};
use crate::course::exercise::Subject;
use crate::follow::reaction::{Change, Reaction};
use crate::follow::rules::Topic;
use crate::follow::wording::Wording;
use crate::follow::{Focus, Followed, Progress};
use crate::history::playback::pace::reading;
use crate::texts::{Caption, Key};
use your_turn::{Answer, Score};
use zebu_core::id::ServerId;
use zebu_core::typed::view::Place;

/// Seconds that a message travels, and that anything else takes before its change is shown.
const FLIGHT: f64 = 1.3;
const MOMENT: f64 = 0.6;

/// The most moves to the next reaction.
const MAX_MOVES: u64 = 2_000;

/// The most steps of a scenario after which a reaction is still shown.
const MAX_STEPS: usize = 6;

#[derive(Default)]
pub(super) struct Following {
    shown: Option<Shown>,
    /// Where the run stood when `shown` was chosen. Anywhere else, it is chosen again.
    position: Option<Position>,
    /// The reaction at this moment has ended a passage, so playback stops when it has been read.
    pauses_at: Option<u64>,
    score: Score,
}

/// Branch, moment and number of commands.
type Position = (u32, u64, usize);

struct Shown {
    followed: Followed,
    progress: Progress,
    /// Seconds since it is done.
    seconds: f64,
    answer: Option<Answer>,
}

impl State {
    pub fn is_following(&self) -> bool {
        self.view_options.view == View::OneMessage
    }

    /// Real servers don't wait, and a puzzle has its own steps.
    pub fn can_follow(&self) -> bool {
        self.live().is_none() && self.welcome().is_none() && self.timeline.driver().referee().is_none()
    }

    /// Opens the view as an address asks.
    pub(super) fn follow_as(&mut self, you: Option<ServerId>) {
        let known = you.filter(|id| self.servers().contains(id));
        if self.can_follow() {
            self.pause();
            self.choose_view(ViewAction::Show(View::OneMessage));
            self.choose_view(ViewAction::TakePlace(known));
        }
        if known != you {
            self.notify(Key::ErrorNoSuchServer, Vec::new());
        }
    }

    pub(super) fn focus(&self) -> Focus<'_> {
        let shown = self.time.following.shown.as_ref().filter(|shown| !shown.shows_consequences());
        let is_recovery = self.exercise().is_some_and(|exercise| exercise.subject == Subject::Recovery);

        let shown = shown.map(|shown| (&shown.followed, shown.progress));
        Focus { shown, you: self.you(), first_topic: is_recovery.then_some(Topic::Recovery) }
    }

    fn progress(&self) -> Option<Progress> {
        self.time.following.shown.as_ref().map(|shown| shown.progress)
    }

    /// Whether a message is on its way, or waits for the student.
    pub fn awaits_reaction(&self) -> bool {
        self.progress().is_some_and(|progress| progress != Progress::Done)
    }

    fn wording(&self) -> Wording<'_> {
        Wording { texts: &self.texts, view: &self.view }
    }

    /// The caption of the reaction that is shown. Its second sentence comes when the message has arrived.
    pub(super) fn words_of_reaction(&self) -> Option<Caption> {
        let shown = self.time.following.shown.as_ref()?;
        let harm = shown.harm().and_then(|harm| self.wording().harm(harm));
        let caption = harm.unwrap_or_else(|| self.wording().caption(&shown.followed.reaction));
        Some(if self.awaits_reaction() { Caption { why: String::new(), ..caption } } else { caption })
    }

    /// Takes the actions that have another meaning in this view. Returns whether it has.
    pub(super) fn reduce_following(&mut self, action: &Action) -> bool {
        let is_free = self.scenario().is_none();
        match action {
            Action::NextMessage if self.can_follow() => {
                self.choose_view(ViewAction::Show(View::OneMessage));
                self.pause();
                self.next_reaction();
            }
            _ if !self.is_following() => return false,
            Action::NextScenarioStep if is_free || self.is_within_passage() => {
                self.pause();
                self.next_reaction();
            }
            // The reaction that has ended the last passage has been read.
            Action::Play | Action::Toggle if self.passage().is_some_and(|passage| passage.next.is_some()) => {
                self.play();
                self.next_reaction();
            }
            Action::PreviousScenarioStep => return self.previous_reaction() || is_free,
            Action::Decide(choice) => self.decide(*choice),
            _ => return false,
        }
        true
    }

    /// Whether Next goes on with the run, and not to a question or another lesson.
    fn is_within_passage(&self) -> bool {
        let has_steps = self.timeline.driver().outcome().is_none() && !self.has_another_page();
        has_steps || self.is_interrupted() || self.awaits_reaction()
    }

    /// Lets the message arrive, or sends the next one.
    pub(super) fn next_reaction(&mut self) {
        match self.progress() {
            Some(Progress::Travelling(_)) => self.arrive_at_receiver(),
            Some(Progress::Asking) => self.react(None),
            Some(Progress::Done) if self.show_more_harm() => {}
            Some(Progress::Done) | None => self.look_for_reaction(),
        }
    }

    fn look_for_reaction(&mut self) {
        for _ in 0..MAX_MOVES {
            let was_over = self.timeline.driver().outcome().is_some();
            if self.stops_at_memory_limit() {
                return;
            }
            let Some(happened) = self.timeline.step() else { break };

            let moment = self.timeline.moment();
            if let Some(reaction) = self.reaction_at(moment) {
                let followed = self.followed(reaction);
                return self.show_before(followed, Progress::Travelling(0.0));
            }
            if happened.moved.starts_step || self.timeline.driver().outcome().is_some() != was_over {
                return self.stop_following();
            }
        }

        self.stop_following();
        self.notify(Key::FollowNothing, Vec::new());
    }

    fn stop_following(&mut self) {
        self.pause();
        self.glide_to(self.timeline.moment());
    }

    /// In a server's place, the student sees what happens to that server, to clients, and to all.
    fn reaction_at(&self, moment: u64) -> Option<Reaction> {
        let concerns = |reaction: &Reaction, you: ServerId| {
            reaction.is_at(you)
                || matches!(reaction.place, Place::Client(_))
                || matches!(reaction.change, Change::Other(_))
        };
        let reaction = Reaction::at(&self.timeline, moment)?;
        self.you().is_none_or(|you| concerns(&reaction, you)).then_some(reaction)
    }

    fn followed(&self, reaction: Reaction) -> Followed {
        Followed::new(reaction, &self.timeline, self.start_of_story())
    }

    /// What has prepared a lesson is not followed.
    fn start_of_story(&self) -> u64 {
        let has_lead_in = self.scenario().and_then(|run| run.steps().first()).is_some_and(|step| step.note.is_none());
        let first_passage = self.timeline.scenario_steps().iter().copied().find(|start| *start > 0);
        if has_lead_in && self.lesson_follows() { first_passage.unwrap_or(self.timeline.moment()) } else { 0 }
    }

    fn show_before(&mut self, followed: Followed, progress: Progress) {
        self.timeline.seek(followed.reaction.moment.saturating_sub(1));
        self.present(Shown { followed, progress, seconds: 0.0, answer: None });
    }

    /// Shows a reaction where the run stands.
    fn present(&mut self, shown: Shown) {
        (self.time.following.shown, self.time.following.position) = (Some(shown), Some(self.position_in_run()));
        self.glide_to(self.timeline.moment());
    }

    /// A jump after which the picture moves, instead of changing at once.
    fn glide_to(&mut self, moment: u64) {
        (self.notice, self.menu) = (None, None);
        self.seek(moment);
        self.jumped = false;
    }

    fn position_in_run(&self) -> Position {
        (self.timeline.branch(), self.timeline.moment(), self.timeline.commands().len())
    }

    fn arrive_at_receiver(&mut self) {
        let has_decision = self.right_choice().is_some();
        match &mut self.time.following.shown {
            Some(shown) if has_decision => {
                shown.progress = Progress::Asking;
                self.pause();
            }
            _ => self.react(None),
        }
    }

    /// Lets the event happen.
    fn react(&mut self, answer: Option<Answer>) {
        let Some(shown) = self.time.following.shown.take() else { return };
        let ends_passage = self.timeline.step().is_some_and(|happened| happened.moved.starts_step);
        self.time.following.pauses_at = (ends_passage && self.player.is_playing()).then(|| self.timeline.moment());
        self.present(Shown { progress: Progress::Done, answer, ..shown });
    }

    /// Goes to the reaction before, within this passage. Returns whether there is one.
    fn previous_reaction(&mut self) -> bool {
        if self.return_to_decision() {
            return true;
        }

        let shown =
            self.time.following.shown.as_ref().filter(|_| self.passage().is_none_or(|passage| passage.seen.is_none()));
        let end = shown.map_or(self.timeline.moment() + 1, |shown| shown.followed.reaction.moment);
        let passage = self.timeline.scenario_steps().iter().copied().rfind(|start| *start < self.timeline.moment());
        let first = passage.unwrap_or(0).max(self.start_of_story()).max(end.saturating_sub(MAX_MOVES)) + 1;
        let Some(moment) = (first..end).rev().find(|moment| self.reaction_at(*moment).is_some()) else { return false };

        self.pause();
        self.time.following.position = None;
        self.glide_to(moment);
        true
    }

    /// Plays a frame. Playback goes on by itself when the caption can have been read.
    pub(super) fn follow_frame(&mut self, seconds: f64) -> bool {
        let seconds = seconds.min(0.1) * 2f64.powi(self.player.speed().into());
        let caption = self.player.is_playing().then(|| self.words_of_reaction()).flatten();
        let hold = caption.map_or(0.0, |caption| reading([caption.text.as_str(), &caption.why]));

        let is_read = match &mut self.time.following.shown {
            Some(Shown { progress: Progress::Travelling(share), followed, .. }) => {
                *share += seconds / if followed.reaction.message().is_some() { FLIGHT } else { MOMENT };
                if *share >= 1.0 {
                    self.arrive_at_receiver();
                }
                return true;
            }
            Some(shown) => {
                shown.seconds += seconds;
                shown.seconds >= hold
            }
            None => true,
        };

        let goes_on = is_read && self.player.is_playing();
        if goes_on && self.time.following.pauses_at.take() == Some(self.timeline.moment()) {
            self.stop_following();
        } else if goes_on {
            self.next_reaction();
        }
        goes_on
    }

    /// With reduced motion, a message arrives without travelling.
    pub fn skip_travel(&mut self) {
        if matches!(self.progress(), Some(Progress::Travelling(_))) {
            self.arrive_at_receiver();
        }
    }

    /// After any other move of the run, shows the reaction that has just happened.
    pub(super) fn refresh_following(&mut self) {
        let position = self.is_following().then(|| self.position_in_run());
        if self.time.following.position == position {
            return;
        }

        // The steps of a scenario are quiet moves, and may have followed the event.
        let given = self.timeline.commands().last().map_or(0, |(at, _)| *at).max(self.start_of_story());
        let (now, history) = (self.timeline.moment(), self.timeline.history());
        let mut recent =
            (given + 1..=now).rev().take(MAX_STEPS).take_while(|moment| *moment == now || history.is_quiet(moment + 1));
        let reaction = position.and_then(|_| recent.find_map(|moment| self.reaction_at(moment)));

        let done = |reaction| Shown {
            followed: self.followed(reaction),
            progress: Progress::Done,
            seconds: 0.0,
            answer: None,
        };
        (self.time.following.shown, self.time.following.position) = (reaction.map(done), position);
    }
}
