//! The caption of a moment. During playback each one stays until it can have been read. A paused run explains its last
//! event.

use crate::history::event_index::Entry;
use crate::history::playback::commentary::Commentary;
use crate::history::playback::player::Told;
use crate::state::State;
use crate::texts::{Caption, Key, Lang, Texts, captions, obstacles, seat};
use std::rc::Rc;
use std::time::Duration;
use zebu_core::stream::Presence;
use zebu_core::time::Instant;

/// If Live catches up with more than this at once, those events get no caption. It would tell them as the present.
const NEWS: Duration = Duration::from_secs(3);

impl State {
    /// The caption of this moment. While writes fail, their obstacle comes before the last event.
    pub fn words(&self) -> Caption {
        if self.live().is_some_and(|live| live.is_stale()) {
            return Caption { text: self.texts.t(Key::LiveStale), why: String::new() };
        }

        if let Some(caption) = self.words_of_reaction() {
            return caption;
        }

        let event = self.words_of_event();
        match self.timeline.world().obstacle() {
            Some(obstacle) => Caption { text: obstacles::sentence(&self.texts, &obstacle), why: event.text },
            None => event,
        }
    }

    fn words_of_event(&self) -> Caption {
        if let Some(caption) = self.coming_fault() {
            return caption;
        }

        if let Some(caption) = self.caption_of_samples() {
            return caption;
        }

        let need = self.view.servers.first().map_or(1, |server| server.quorum);
        let caption = self.caption_entry().and_then(|entry| match self.timed_faults_of(entry) {
            Some(text) => Some(Caption { text, why: String::new() }),
            None => captions::caption(&self.texts, &entry.what, need),
        });

        if caption.is_none() && self.what_if().is_some() {
            return Caption { text: self.texts.t(Key::LiveContinued), why: self.texts.t(Key::LiveContinuedWhy) };
        }

        let text = match self.told() {
            Told::Explained(_) => return caption.unwrap_or_else(|| captions::before_all(&self.texts)),
            Told::Event(_) | Told::Nothing => caption.map(|caption| caption.text).unwrap_or_default(),
            Told::Idle => self.texts.t(Key::CaptionIdle),
        };
        Caption { text, why: String::new() }
    }

    /// Servers without a stream have no events, so their caption says who leads.
    fn caption_of_samples(&self) -> Option<Caption> {
        let (t, mirror) = (&self.texts, self.mirror()?);
        let has = |wanted| mirror.servers.iter().any(|server| mirror.presence(server.id) == wanted);
        if has(Presence::Streamed) || !has(Presence::Sampled) {
            return None;
        }

        let leads = |(id, epoch)| t.fill(Key::LiveCapLeads, &[("id", &id), ("epoch", &epoch)]);
        let text = mirror.known_leader().map_or_else(|| t.t(Key::LiveCapNoLeader), leads);
        Some(Caption { text, why: t.t(Key::LiveCapSampled) })
    }

    /// The event that the caption is about.
    pub fn caption_entry(&self) -> Option<&Entry> {
        let (Told::Event(moment) | Told::Explained(moment)) = self.told() else { return None };
        let history = self.timeline.history();
        let earlier = |entry: &&Entry| history.caption_at(entry.event.checked_sub(1)?);
        std::iter::successors(history.caption_at(moment), earlier).find(|entry| seat::is_told(&self.texts, &entry.what))
    }

    /// Plays a frame. Returns whether the picture or its caption has changed.
    pub(super) fn narrated_frame(&mut self, seconds: f64, limit: usize) -> bool {
        let (told, commentary) = (self.told(), self.current_commentary());
        let before = self.timeline.world().now();
        let has_moved = self.frame(seconds, limit);

        let seconds = seconds * 2f64.powi(self.player.speed().max(0).into());
        let commentary = commentary.filter(|_| self.player.is_playing() && !self.has_passed_old_events(before));
        self.commentary = commentary.map(|commentary| commentary.after(seconds, &self.timeline, &self.texts));
        has_moved || told != self.told()
    }

    /// Whether Live is catching up with the present, from this time.
    fn has_passed_old_events(&self, before: Instant) -> bool {
        let world = self.timeline.world();
        self.live().is_some_and(|live| live.follows)
            && (world.now().since(before) > NEWS || world.next_event_time().is_some())
    }

    /// Playback will go on with the caption of the last event.
    pub(super) fn begin_captions(&mut self) {
        self.player.plan_again(&self.timeline);
        self.commentary = None;
    }

    pub(super) fn change_language(&mut self, lang: Lang) {
        self.texts = self.texts_in(lang);
        self.stale = true;
        self.begin_captions();
    }

    pub(super) fn texts_in(&self, lang: Lang) -> Rc<Texts> {
        if self.live().is_some() {
            return Texts::about_real_servers(lang);
        }
        if self.has_seat() { Texts::about_seat(lang) } else { Texts::about(lang, self.spec().protocol) }
    }

    fn told(&self) -> Told {
        match self.current_commentary() {
            Some(commentary) => commentary.told,
            None if self.player.is_playing() => self.player.told(),
            None => Told::Explained(self.timeline.moment()),
        }
    }

    /// `None` while paused, and in a passage, whose captions are planned.
    fn current_commentary(&self) -> Option<Commentary> {
        let has_steps = self.scenario().is_some() && self.timeline.driver().outcome().is_none();
        if !self.player.is_playing() || has_steps || self.player.is_ending() {
            return None;
        }
        self.commentary.or_else(|| Some(Commentary::at(self.timeline.moment(), &self.timeline, &self.texts)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::Action;
    use crate::history::importance::Importance;
    use crate::lessons::scenarios;
    use crate::state::welcome;
    use crate::texts::glossary::Field;
    use zebu_core::id::ServerId;
    use zebu_core::sim::command::Command;

    const FRAME: f64 = 0.1;

    /// Counted independently of the player.
    fn assert_readable(text: &str, seconds: f64) {
        let characters = text.chars().filter(|letter| ('\u{4e00}'..='\u{9fff}').contains(letter)).count();
        let (count, limit) =
            if characters > 0 { (characters, 300.0) } else { (text.split_whitespace().count(), 200.0) };
        assert!(count as f64 / limit * 60.0 <= seconds, "{seconds:.1} s for: {text}");
    }

    fn shown(state: &State) -> String {
        if state.welcome().is_some() {
            return welcome::sentence(state);
        }
        let words = state.words();
        if state.player.is_playing() { format!("{} {}", words.text, words.why) } else { String::new() }
    }

    #[derive(Default)]
    struct Watched {
        seconds: f64,
        captions: Vec<String>,
        most_important: Option<Importance>,
    }

    /// Plays until the run pauses, for at most so many seconds, and checks each caption that goes away.
    fn watch(state: &mut State, longest: f64) -> Watched {
        let (mut watched, mut text, mut since) = (Watched::default(), shown(state), 0.0);
        while state.player.is_playing() && watched.seconds < longest {
            watched.most_important = watched.most_important.max(state.caption_entry().map(|entry| entry.importance));
            state.reduce(Action::Frame(FRAME, 600));
            if state.welcome().is_some() {
                state.look();
            }
            watched.seconds += FRAME;

            let next = shown(state);
            // A reaction adds its second sentence to the first.
            if state.is_following() && next.starts_with(&text) {
                text = next;
            } else if next != text {
                assert_readable(&text, watched.seconds - since);
                watched.captions.push(text.to_lowercase());
                (text, since) = (next, watched.seconds);
            }
        }
        watched
    }

    /// Words that a protocol has no use for.
    fn foreign_words(field: Field) -> &'static [&'static str] {
        if field == Field::AtomicCommit {
            &["leader", "follow", "elect", "epoch", "quorum"]
        } else if field == Field::Paxos {
            &["follower", "elect", "epoch", "coordinator"]
        } else {
            &[]
        }
    }

    fn watch_passage(state: &mut State, name: &str) -> f64 {
        let start = state.timeline.moment();
        state.reduce(Action::Play);
        // Messages that are followed one by one each get their time. The limit for the whole lesson holds for them too.
        let watched = watch(state, if state.is_following() { 150.0 } else { 25.0 });
        assert!(!state.player.is_playing(), "{name}: a passage takes too long");

        let played = state.timeline.history().entries().iter().filter(|entry| entry.event > start);
        let decisive = played.map(|entry| entry.importance).max().filter(|most| *most >= Importance::Step);
        // A followed message has a caption of its own.
        assert!(
            state.is_following() || watched.most_important >= decisive,
            "{name}: the decisive event has no caption"
        );
        for caption in &watched.captions {
            assert!(!foreign_words(state.texts.field).iter().any(|word| caption.contains(word)), "{name}: {caption}");
        }
        watched.seconds
    }

    fn watch_every_lesson(lang: Lang) {
        for lesson in scenarios::all() {
            let (name, mut seconds) = (lesson.name(), 0.0);
            let mut state = State::at_start_of(name, lang);
            for note in lesson.steps().iter().filter_map(|step| step.note.as_ref()) {
                seconds += watch_passage(&mut state, name);
                assert_eq!(state.passage().unwrap().note(), Some(note), "{name}");
            }
            println!("{name}: {seconds:.0} s");
            assert!(seconds <= 150.0, "{name} plays for {seconds:.0} s");
        }
    }

    #[test]
    fn every_lesson_is_short_and_can_be_read_in_english() {
        watch_every_lesson(Lang::En);
    }

    #[test]
    fn every_lesson_is_short_and_can_be_read_in_chinese() {
        watch_every_lesson(Lang::Zh);
    }

    #[test]
    fn captions_after_a_fault_can_be_read_on_every_screen() {
        let server = ServerId(5);
        for address in ["#/", "#/?", "#/?protocol=raft", "#/s/id-breaks-ties?run=end", "#/s/quorum-lost"] {
            let faults = [Command::Kill { server }, Command::Pause { server }];
            for (lang, fault) in faults.into_iter().flat_map(|fault| [(Lang::En, fault.clone()), (Lang::Zh, fault)]) {
                let mut state = State::new(lang);
                state.reduce(Action::Route(address.into()));
                state.arrive();
                state.reduce(Action::Command(fault));
                state.reduce(Action::Play);
                assert!(!watch(&mut state, 20.0).captions.is_empty(), "{address}");
            }
        }
    }

    #[test]
    fn a_pause_gives_the_reason_and_takes_no_time_from_the_reader() {
        let mut state = State::at_start_of("leader-crash", Lang::En);
        state.reduce(Action::Play);
        watch(&mut state, 0.5);
        state.reduce(Action::Pause);
        assert!(!state.words().why.is_empty());

        state.reduce(Action::Play);
        assert!(watch(&mut state, 25.0).captions.len() > 1);
    }

    #[test]
    fn a_lesson_that_plays_by_itself_waits_for_the_reader() {
        for lang in [Lang::En, Lang::Zh] {
            let mut state = State::new(lang);
            state.open();
            state.arrive();
            while let Some(pause) = state.pause_to_read() {
                let page = crate::state::lesson_text::scenario(&state).unwrap();
                let question = page.question.map(|question| question.for_presenter()).unwrap_or_default();
                assert_readable(&format!("{} {question}", page.note), pause.seconds);
                state.finish_passage();
            }
            assert!(state.trace_digest().is_some());
        }
    }
}
