//! Whose reactions are followed, and from when on.

use crate::action::view_options::ViewOptions;
use crate::follow::reaction::{Consequence, Reaction};
use crate::follow::wording::Wording;
use crate::state::mode::Mode;
use crate::state::playback::Playback;
use crate::texts::Texts;
use zebu_core::id::ServerId;
use zebu_core::sim::view::Place;

/// The lesson and the user's choices, as far as they decide what is followed.
#[derive(Clone, Copy)]
pub struct Viewpoint<'a> {
    pub(super) mode: &'a Mode,
    pub(super) options: &'a ViewOptions,
    texts: &'a Texts,
}

impl<'a> Viewpoint<'a> {
    pub(in crate::state) fn new(mode: &'a Mode, options: &'a ViewOptions, texts: &'a Texts) -> Viewpoint<'a> {
        Viewpoint { mode, options, texts }
    }

    pub(in crate::state) fn is_following(self) -> bool {
        self.options.is_following()
    }

    pub(super) fn wording(self, playback: &'a Playback) -> Wording<'a> {
        Wording { texts: self.texts, view: &playback.view }
    }

    /// Whether a student can take a server's place. With a broken rule or with weights, the listed rules don't hold.
    fn offers_your_turn(self, playback: &Playback) -> bool {
        let world = playback.timeline.world();
        let is_plain = world.simulation().is_some_and(|world| world.bug().is_none()) && !self.texts.is_weighted;
        self.mode.can_follow(playback) && is_plain && world.spec().broken.is_none()
    }

    /// The server whose place the student has taken, or has been given by an exercise.
    pub fn you(self) -> Option<ServerId> {
        self.mode.lesson().and_then(|open| open.exercise).map(|(_, you)| you).or(self.options.you)
    }

    /// Whether the student makes the decisions at this place. A round of an exercise has only one.
    pub(super) fn decides_at(self, playback: &Playback, place: Place) -> bool {
        let is_before = playback.timeline.moment() < self.end_of_lead_in(playback);
        let is_outside =
            self.mode.exercise().is_some() && (is_before || playback.timeline.driver().outcome().is_some());
        self.you().map(Place::Server) == Some(place) && self.offers_your_turn(playback) && !is_outside
    }

    /// The servers whose place a student can take.
    pub fn places_to_take(self, playback: &Playback) -> Vec<ServerId> {
        if self.offers_your_turn(playback) && self.mode.exercise().is_none() { playback.servers() } else { Vec::new() }
    }

    /// In a server's place, the student sees what happens to that server, to clients, and to all.
    pub(super) fn reaction_at(self, playback: &Playback, moment: u64) -> Option<Reaction> {
        let concerns = |reaction: &Reaction, you: ServerId| {
            reaction.is_at(you)
                || matches!(reaction.place, Place::Client(_))
                || matches!(reaction.change, Consequence::Other(_))
        };
        let reaction = Reaction::at(&playback.timeline, moment)?;
        self.you().is_none_or(|you| concerns(&reaction, you)).then_some(reaction)
    }

    /// What has prepared a lesson is not followed.
    pub(super) fn start_of_story(self, playback: &Playback) -> u64 {
        if self.mode.lesson_follows() { self.end_of_lead_in(playback) } else { 0 }
    }

    /// The last moment of the steps before a lesson's first passage.
    pub(in crate::state) fn end_of_lead_in(self, playback: &Playback) -> u64 {
        let has_lead_in =
            self.mode.scenario().and_then(|run| run.steps().first()).is_some_and(|step| step.note.is_none());
        let first_passage = playback.timeline.scenario_steps().iter().copied().find(|start| *start > 0);
        if has_lead_in { first_passage.unwrap_or(playback.timeline.moment()) } else { 0 }
    }
}
