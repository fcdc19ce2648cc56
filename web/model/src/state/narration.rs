//! The caption of a moment. During playback each one stays until it can have been read. A paused run explains its last
//! event.

use crate::follow::wording::Wording;
use crate::history::event_index::Entry;
use crate::history::playback::commentary::Commentary;
use crate::history::playback::player::Told;
use crate::state::following::Following;
use crate::state::mode::Mode;
use crate::state::playback::Playback;
use crate::state::timed_faults;
use crate::texts::{Caption, Key, Texts, captions, obstacles, seat};
use std::time::Duration;
use zebu_core::stream::Presence;
use zebu_core::time::Instant;

/// If Live catches up with more than this at once, those events get no caption. It would tell them as the present.
const NEWS: Duration = Duration::from_secs(3);

/// The parts that a caption is made from.
#[derive(Clone, Copy)]
pub struct Narrator<'a> {
    pub(super) playback: &'a Playback,
    pub(super) mode: &'a Mode,
    pub(super) following: &'a Following,
    pub(super) texts: &'a Texts,
}

impl<'a> Narrator<'a> {
    /// The caption of this moment. While writes fail, their obstacle comes before the last event.
    pub fn caption(self) -> Caption {
        if self.mode.live().is_some_and(|live| live.is_stale()) {
            return Caption { text: self.texts.t(Key::LiveStale), why: String::new() };
        }

        if let Some(caption) = self.following.caption(&Wording { texts: self.texts, view: &self.playback.view }) {
            return caption;
        }

        let event = self.caption_of_event();
        match self.playback.timeline.world().obstacle() {
            Some(obstacle) => Caption { text: obstacles::sentence(self.texts, &obstacle), why: event.text },
            None => event,
        }
    }

    fn caption_of_event(self) -> Caption {
        if let Some(caption) = timed_faults::coming(self.playback, self.texts, self.caption_entry()) {
            return caption;
        }

        if let Some(caption) = self.caption_of_samples() {
            return caption;
        }

        let need = self.playback.quorum();
        let caption = self.caption_entry().and_then(|entry| {
            match timed_faults::beginning_with(self.playback, self.texts, entry) {
                Some(text) => Some(Caption { text, why: String::new() }),
                None => captions::caption(self.texts, &entry.what, need),
            }
        });

        if caption.is_none() && self.mode.what_if().is_some() {
            return Caption { text: self.texts.t(Key::LiveContinued), why: self.texts.t(Key::LiveContinuedWhy) };
        }

        let text = match self.told() {
            Told::Explained(_) => return caption.unwrap_or_else(|| captions::before_all(self.texts)),
            Told::Event(_) | Told::Nothing => caption.map(|caption| caption.text).unwrap_or_default(),
            Told::Idle => self.texts.t(Key::CaptionIdle),
        };
        Caption { text, why: String::new() }
    }

    /// Servers without a stream have no events, so their caption says who leads.
    fn caption_of_samples(self) -> Option<Caption> {
        let t = self.texts;
        let mirror = self.playback.mirror()?;
        let has = |wanted| mirror.servers.iter().any(|server| mirror.presence(server.id) == wanted);
        if has(Presence::Streamed) || !has(Presence::Sampled) {
            return None;
        }

        let leads = |(id, epoch)| t.fill(Key::LiveCapLeads, &[("id", &id), ("epoch", &epoch)]);
        let text = mirror.known_leader().map_or_else(|| t.t(Key::LiveCapNoLeader), leads);
        Some(Caption { text, why: t.t(Key::LiveCapSampled) })
    }

    /// The event that the caption is about.
    pub fn caption_entry(self) -> Option<&'a Entry> {
        let (Told::Event(moment) | Told::Explained(moment)) = self.told() else { return None };
        let history = self.playback.timeline.history();
        let earlier = |entry: &&Entry| history.caption_at(entry.event.checked_sub(1)?);
        std::iter::successors(history.caption_at(moment), earlier).find(|entry| seat::is_told(self.texts, &entry.what))
    }

    pub(super) fn told(self) -> Told {
        match self.current_commentary() {
            Some(commentary) => commentary.told,
            None if self.playback.player.is_playing() => self.playback.player.told(),
            None => Told::Explained(self.playback.timeline.moment()),
        }
    }

    /// `None` while paused, and in a passage, whose captions are planned.
    pub(super) fn current_commentary(self) -> Option<Commentary> {
        let has_steps = self.mode.scenario().is_some() && self.playback.timeline.driver().outcome().is_none();
        if !self.playback.player.is_playing() || has_steps || self.playback.player.is_ending() {
            return None;
        }
        self.playback
            .commentary
            .or_else(|| Some(Commentary::at(self.playback.timeline.moment(), &self.playback.timeline, self.texts)))
    }

    /// What is left of a commentary after a frame of so many seconds, which began at the time `before` of the run.
    pub(super) fn after_frame(self, commentary: Commentary, seconds: f64, before: Instant) -> Option<Commentary> {
        if !self.playback.player.is_playing() || self.has_passed_old_events(before) {
            return None;
        }

        let seconds = seconds * 2f64.powi(self.playback.player.speed().max(0).into());
        Some(commentary.after(seconds, &self.playback.timeline, self.texts))
    }

    /// Whether Live is catching up with the present, from this time.
    fn has_passed_old_events(self, before: Instant) -> bool {
        let world = self.playback.timeline.world();
        self.mode.live().is_some_and(|live| live.follows)
            && (world.now().since(before) > NEWS || world.next_event_time().is_some())
    }
}
