//! Chooses the view, and passes actions to the part that follows messages.

use crate::action::view_options::ViewAction;
use crate::action::{Action, Target, View};
use crate::course::exercise::Exercise;
use crate::follow::Thread;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::following::Following;
use crate::state::following::viewpoint::Viewpoint;
use crate::state::notice::Notice;
use crate::state::playback::Playback;
use crate::state::reading::Reading;
use crate::texts::Key;
use zebu_core::id::ServerId;

impl State {
    pub(super) fn choose_view(&mut self, choice: ViewAction) {
        let answers = matches!(choice, ViewAction::Answer(..));
        if matches!(choice, ViewAction::Show(_) | ViewAction::Following(_) | ViewAction::Tree(_)) {
            self.menu = None;
        }
        self.view_options.choose(choice);
        self.following.refresh(&self.playback, Viewpoint::new(&self.mode, &self.view_options, &self.texts));

        if answers && let Some((step, _)) = self.question() {
            self.start_passage(Some(step));
        }
    }

    pub(super) fn show_view(&mut self, view: View) {
        self.choose_view(ViewAction::Show(view));
    }

    /// A passage plays by itself, unless its messages are followed one by one. `answered` is its step, if an answer starts it.
    pub(super) fn start_passage(&mut self, answered: Option<usize>) {
        if let Some(open) = self.mode.lesson_mut() {
            open.answered = answered;
        }
        if self.is_following() { self.next_reaction() } else { self.playback.play() }
    }

    /// Opens the view as an address asks.
    pub(super) fn follow_as(&mut self, you: Option<ServerId>) {
        let known = you.filter(|id| self.playback.servers().contains(id));
        if self.mode.can_follow(&self.playback) {
            self.pause();
            self.choose_view(ViewAction::Following(true));
            self.choose_view(ViewAction::TakePlace(known));
        }
        if known != you {
            self.notify(Notice::new(Key::ErrorNoSuchServer));
        }
    }

    pub(super) fn follow_thread(&mut self, thread: Thread) {
        if self.timeline().driver().referee().is_some() {
            return self.show_in_puzzle(thread);
        }

        let mut moments = thread.moments(self.timeline());
        let missing = if moments.is_empty() { Key::FollowNoThread } else { Key::FollowBeforeLesson };
        let start = self.viewpoint().end_of_lead_in(&self.playback);
        moments.retain(|moment| *moment > start);
        let Some(&first) = moments.first() else {
            // Playback would outrun the notice before it has been read.
            self.stand_still();
            return self.notify(Notice::new(missing));
        };
        self.leave_welcome();
        self.stand_still();

        if self.mode.can_follow(&self.playback) {
            self.choose_view(ViewAction::Following(true));
            self.move_following(|following, playback, viewpoint| {
                Some(following.begin_thread(playback, viewpoint, moments))
            });
        } else {
            // Real servers report too little for reactions, but their waves can be played from there.
            self.seek(first.saturating_sub(1));
            self.next_wave();
        }
    }

    /// In a puzzle, time is the student's to move.
    fn show_in_puzzle(&mut self, thread: Thread) {
        match thread {
            Thread::Message(id) => self.set_menu(Some(Target::Message(id))),
            Thread::Entry(_) => self.show_view(View::Logs),
            Thread::Vote(_) if View::Votes.suits(self.spec().protocol) => self.show_view(View::Votes),
            Thread::Vote(server) => self.set_menu(Some(Target::Server(server))),
        }
    }

    /// Takes the actions that have another meaning in this view. Returns whether it has.
    pub(super) fn reduce_following(&mut self, action: &Action) -> bool {
        // Only this view asks the question of an exercise.
        let goes_on = matches!(action, Action::NextScenarioStep | Action::NextWave | Action::Play | Action::Toggle);
        if goes_on && self.mode.exercise().is_some() && !self.is_following() {
            self.choose_view(ViewAction::Following(true));
        }

        let is_free = self.scenario().is_none() || self.following.has_thread();
        let has_next_round = self.mode.exercise().and_then(Exercise::next_round).is_some();
        match action {
            Action::NextMessage if self.mode.can_follow(&self.playback) => {
                self.choose_view(ViewAction::Following(true));
                self.pause();
                self.next_reaction();
            }
            _ if !self.is_following() => return false,
            Action::NextScenarioStep if has_next_round && self.following.is_settled() => self.go_onward(),
            Action::NextScenarioStep if is_free || self.reading().is_some_and(Reading::is_within_passage) => {
                self.pause();
                self.next_reaction();
            }
            Action::NextWave => {
                self.pause();
                self.next_reaction();
            }
            Action::PreviousWave => _ = self.move_following(Following::previous_reaction),
            // The reaction that has ended the last passage has been read.
            Action::Play | Action::Toggle if self.passage().is_some_and(|passage| passage.next.is_some()) => {
                self.playback.play();
                self.next_reaction();
            }
            Action::PreviousScenarioStep => return self.move_following(Following::previous_reaction) || is_free,
            Action::Decide(choice) => {
                self.move_following(|following, playback, viewpoint| {
                    following.decide(playback, viewpoint, Some(*choice))
                });
            }
            _ => return false,
        }
        true
    }

    fn next_reaction(&mut self) {
        self.move_following(|following, playback, viewpoint| Some(following.next_reaction(playback, viewpoint)));
    }

    /// With reduced motion, a message arrives without travelling. Returns whether the run has moved.
    pub fn skip_travel(&mut self) -> bool {
        if self.waits_for_menu() {
            return false;
        }

        let before = self.timeline().moment();
        let has_stopped = self.complete_step();
        self.move_following(|following, playback, viewpoint| Some(following.skip_travel(playback, viewpoint)));
        has_stopped || self.timeline().moment() != before
    }

    /// Lends the run to the part that follows messages, and does what it asks for. Returns whether it has acted.
    pub(super) fn move_following(
        &mut self,
        act: impl FnOnce(&mut Following, &mut Playback, Viewpoint<'_>) -> Option<Vec<Effect>>,
    ) -> bool {
        let viewpoint = Viewpoint::new(&self.mode, &self.view_options, &self.texts);
        let Some(effects) = act(&mut self.following, &mut self.playback, viewpoint) else { return false };
        self.apply(effects);
        true
    }
}
