//! The one narrator of the lab. It tells the current wave with its outcomes, and at rest it states the situation. A run
//! that stands still also gives the reason, or says how far the wave has come.

use crate::follow::wording::Wording;
use crate::history::event_index::Entry;
use crate::history::outcomes::{Outcome, OutcomeKind};
use crate::history::playback::countdown::Countdown;
use crate::history::playback::headline::{self, HeadlineDetail, HeadlineSubject, told_waves};
use crate::history::playback::player::plays_in_real_time;
use crate::history::playback::topic_counts::TopicCounts;
use crate::history::playback::{outcome_captions, situation_captions};
use crate::history::situation::{Situation, Standing};
use crate::history::waves::{FailoverStep, Wave, WaveKind, WriteStep};
use crate::state::following::Following;
use crate::state::mode::Mode;
use crate::state::playback::Playback;
use crate::state::scene::events_up_to;
use crate::state::timed_faults;
use crate::texts::{Caption, Key, Texts, capital, captions, obstacles, seat};
use zebu_core::id::{ServerId, Zxid};
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::stream::Presence;

/// From this speed on, as a power of two, a wave is over before anybody can read of it.
const HIGH_SPEED: i8 = 2;

/// The least weight of a wave that is told at such a speed, where there is no situation to state.
const WEIGHT_AT_HIGH_SPEED: u8 = 4;

/// What the headline is about.
enum HeadlineTopic<'a> {
    Wave(&'a Wave),
    Situation(Situation),
    FastForward(TopicCounts),
    Nothing,
}

/// The parts that a caption is made from.
#[derive(Clone, Copy)]
pub struct Narrator<'a> {
    pub(super) playback: &'a Playback,
    pub(super) mode: &'a Mode,
    pub(super) following: &'a Following,
    pub(super) texts: &'a Texts,
    /// The outcomes of this passage, or since somebody has last acted.
    pub(super) recent: &'a [Outcome],
    /// The viewer has asked for zxids and the names of packets.
    pub(super) details: bool,
}

impl<'a> Narrator<'a> {
    /// The caption of this moment. While writes fail, their obstacle comes before the last event.
    pub fn caption(self) -> Caption {
        if self.mode.live().is_some_and(|live| live.is_stale()) {
            return Caption { text: self.texts.t(Key::LiveStale), why: String::new() };
        }

        if let Some(caption) = self.following.caption(&self.wording()) {
            return caption;
        }

        let event = self.caption_of_run();
        match self.playback.timeline.world().obstacle() {
            Some(obstacle) => Caption { text: obstacles::sentence(self.texts, &obstacle), why: event.text },
            None => event,
        }
    }

    /// The wait that is being played.
    pub fn countdown(self) -> Option<Countdown> {
        if self.is_at_high_speed() { None } else { self.playback.player.countdown(self.texts) }
    }

    fn caption_of_run(self) -> Caption {
        if let Some(caption) = timed_faults::coming(self.playback, self.texts, self.caption_entry()) {
            return caption;
        }

        if let Some(caption) = self.caption_of_samples() {
            return caption;
        }

        match self.topic() {
            HeadlineTopic::Wave(wave) => self.caption_of_wave(wave),
            HeadlineTopic::Situation(situation) => self.caption_of_situation(&situation),
            HeadlineTopic::FastForward(summary) => {
                Caption { text: summary.fast_forward(self.texts), why: String::new() }
            }
            HeadlineTopic::Nothing if self.mode.what_if().is_some() => {
                Caption { text: self.texts.t(Key::LiveContinued), why: self.texts.t(Key::LiveContinuedWhy) }
            }
            HeadlineTopic::Nothing if self.is_playing() => Caption::default(),
            HeadlineTopic::Nothing => captions::before_all(self.texts),
        }
    }

    fn caption_of_situation(self, situation: &Situation) -> Caption {
        let Caption { text, why } = situation_captions::caption(self.texts, situation);
        if self.is_at_high_speed() {
            return Caption { text, why: self.summary() };
        }

        let timeline = &self.playback.timeline;
        let outcomes = timeline.history().outcomes().upto(timeline.moment());
        let open = situation_captions::open_question(self.texts, &self.playback.view, outcomes);
        if let Some(open) = open {
            return Caption { text, why: open };
        }

        let lock = situation_captions::lock(self.texts, &self.playback.view);
        let mut lines: Vec<String> = self.reminder(lock.is_some()).into_iter().chain(lock).collect();
        if lines.len() < 2 && self.has_new_leader(situation) {
            lines.extend(situation_captions::nothing_is_lost(self.texts, timeline.world(), outcomes));
        }
        Caption { text, why: if lines.is_empty() { why } else { lines.join(" ") } }
    }

    /// The first screen goes on writing, so there an election stays news until all servers are back.
    fn has_new_leader(self, situation: &Situation) -> bool {
        let Standing::Working { voters, .. } = &situation.standing else { return false };
        match self.playback.player.detail() {
            HeadlineDetail::Outcomes => voters.len() < self.playback.view.servers.len(),
            HeadlineDetail::Steps | HeadlineDetail::Actions => {
                self.recent.iter().any(|outcome| matches!(outcome.kind, OutcomeKind::Elected { .. }))
            }
        }
    }

    fn summary(self) -> String {
        TopicCounts::of(self.recent.iter().map(|outcome| &outcome.kind)).line(self.texts)
    }

    /// The weightiest of the recent outcomes that the situation doesn't show. Those that only make up a lock go
    /// without saying.
    fn reminder(self, has_lock: bool) -> Option<String> {
        let is_routine = |kind: &OutcomeKind| match self.playback.player.detail() {
            // The first screen goes on writing. It only waits for a discarded write to be seen.
            HeadlineDetail::Outcomes => !matches!(kind, OutcomeKind::Discarded { .. }),
            HeadlineDetail::Steps | HeadlineDetail::Actions => match kind {
                OutcomeKind::Committed { .. } => has_lock || self.playback.own_commands().is_empty(),
                OutcomeKind::WatchFired { .. } => has_lock,
                _ => false,
            },
        };

        let kinds = self.recent.iter().map(|outcome| &outcome.kind).filter(|kind| !is_routine(kind));
        let reminders = kinds.filter_map(|kind| Some((kind.weight(), outcome_captions::reminder(self.texts, kind)?)));
        reminders.max_by_key(|(weight, _)| *weight).map(|(_, line)| line)
    }

    fn caption_of_wave(self, wave: &Wave) -> Caption {
        let need = self.playback.quorum();
        if let Some(text) = timed_faults::beginning_with(self.playback, self.texts, wave) {
            return Caption { text, why: headline::sentences(self.texts, wave, &wave.outcomes, need) };
        }

        let Caption { text, why } = headline::caption(self.texts, wave, need);
        if self.is_at_high_speed() {
            return Caption { text, why: self.summary() };
        }
        if self.is_playing() && !self.gives_reason(wave) {
            return Caption { text, why: String::new() };
        }
        if self.playback.player.is_playing() || self.texts.is_about_seat || headline::needs_second_line(wave) {
            return Caption { text, why };
        }

        // A puzzle goes from event to event, because the right moment can lie within a wave.
        if self.playback.referee().is_some()
            && let Some(caption) = self.caption_of_event()
        {
            return caption;
        }

        let progress = match wave.kind {
            _ if self.details => self.last_event(&text),
            WaveKind::Write(WriteStep::Acks, zxid, _) => self.count_of_acks(zxid),
            WaveKind::Failover(FailoverStep::BetterVotes) => self.last_adoption(wave),
            WaveKind::Other => self.likewise(wave).map(|others| format!("{others} {why}")),
            WaveKind::Write(..) | WaveKind::Failover(_) | WaveKind::Intervention => None,
        };
        Caption { text, why: progress.unwrap_or(why) }
    }

    /// Whether playback shows the second line of a wave. A passage has time for it only at its decisive event.
    fn gives_reason(self, wave: &Wave) -> bool {
        let is_free = self.playback.timeline.driver().scenario().is_none();
        self.playback.player.subject() == HeadlineSubject::Explained
            || headline::needs_second_line(wave)
            || (is_free && wave.has_turning_point())
    }

    fn caption_of_event(self) -> Option<Caption> {
        captions::caption(self.texts, &self.caption_entry()?.what, self.playback.quorum())
    }

    /// In the protocol's own terms, unless that is the headline already.
    fn last_event(self, headline: &str) -> Option<String> {
        let Caption { text, why } = self.caption_of_event()?;
        (text != headline).then(|| format!("{text} {why}"))
    }

    fn count_of_acks(self, zxid: Zxid) -> Option<String> {
        let servers = &self.playback.view.servers;
        let (_, acks) = servers.iter().flat_map(|server| &server.outstanding).find(|(open, _)| *open == zxid)?;
        let on_disk = servers.iter().filter(|server| server.log.iter().any(|cell| cell.zxid == zxid && cell.synced));
        let ids: Vec<ServerId> = on_disk.map(|server| server.id).collect();
        if ids.is_empty() || self.texts.is_weighted {
            return None;
        }

        let t = self.texts;
        let need = self.playback.quorum();
        Some(capital(&t.fill(
            Key::WaveAcksNow,
            &[("servers", &t.servers(&ids)), ("n", &ids.len()), ("have", &acks.len()), ("need", &need)],
        )))
    }

    fn last_adoption(self, wave: &Wave) -> Option<String> {
        self.events_since(wave).find_map(|event| {
            let TraceEvent::Note { server, what: ProtocolEvent::VoteAdopted { vote, over, .. } } = event else {
                return None;
            };
            let holds = self.playback.server(*server)?.vote == Some(*vote) && over.leader != ServerId::NONE;
            let why = self.wording().better(*vote, *over);
            holds.then(|| {
                self.texts.fill(Key::WaveBetterVotesNow, &[("s", server), ("leader", &vote.leader), ("why", &why)])
            })
        })
    }

    /// Names the other servers that have done just what the headline says of the first.
    fn likewise(self, wave: &Wave) -> Option<String> {
        let TraceEvent::ProtocolStep { server: first, what: step } = &*wave.event else { return None };
        let has_done = |id: &ServerId| {
            let same = TraceEvent::ProtocolStep { server: *id, what: step.clone() };
            id != first && self.events_since(wave).any(|event| *event == same)
        };

        let others: Vec<ServerId> = self.playback.servers().into_iter().filter(has_done).collect();
        (!others.is_empty()).then(|| self.texts.fill(Key::WaveLikewise, &[("servers", &self.texts.servers(&others))]))
    }

    /// Newest first.
    fn events_since(self, wave: &Wave) -> impl Iterator<Item = &'a TraceEvent> {
        let timeline = &self.playback.timeline;
        let past = events_up_to(timeline, timeline.moment()).iter().rev();
        past.take_while(|entry| entry.event >= wave.moment).map(|entry| &*entry.what)
    }

    fn wording(self) -> Wording<'a> {
        Wording { texts: self.texts, view: &self.playback.view }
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

    /// The last event that has a caption of its own.
    pub(super) fn caption_entry(self) -> Option<&'a Entry> {
        let history = self.playback.timeline.history();
        let last = history.caption_at(self.playback.timeline.moment());
        let earlier = |entry: &&Entry| history.caption_at(entry.event.checked_sub(1)?);
        std::iter::successors(last, earlier).find(|entry| seat::is_told(self.texts, &entry.what))
    }

    /// The server that the headline is about, if it is about one.
    pub fn subject(self) -> Option<ServerId> {
        use FailoverStep::{Elected, Established, Majority, NewEpoch};

        let wave = self.wave()?;
        match wave.outcomes.first() {
            Some(OutcomeKind::CaughtUp { server, .. } | OutcomeKind::GaveUp { leader: server, .. }) => {
                return Some(*server);
            }
            Some(OutcomeKind::Elected { .. }) | None => {}
            Some(_) => return None,
        }

        match wave.kind {
            WaveKind::Intervention
            | WaveKind::Other
            | WaveKind::Failover(Majority | Elected | NewEpoch | Established) => captions::subject(&wave.event),
            WaveKind::Write(..) | WaveKind::Failover(_) => None,
        }
    }

    /// A server of the side that the headline is about.
    pub(super) fn side(self) -> Option<ServerId> {
        match self.topic() {
            HeadlineTopic::Wave(wave) => wave.server(),
            HeadlineTopic::Situation(situation) => situation.server(),
            HeadlineTopic::FastForward(_) | HeadlineTopic::Nothing => None,
        }
    }

    /// The wave that the headline is about.
    pub(super) fn wave(self) -> Option<&'a Wave> {
        if let HeadlineTopic::Wave(wave) = self.topic() { Some(wave) } else { None }
    }

    fn topic(self) -> HeadlineTopic<'a> {
        let timeline = &self.playback.timeline;
        let mut waves = told_waves(timeline, self.texts).peekable();
        let told = self.playback.player.subject();
        if waves.peek().is_none() || (told == HeadlineSubject::Nothing && self.is_playing()) {
            return HeadlineTopic::Nothing;
        }

        let wave = match told {
            _ if self.is_playing() && plays_in_real_time(timeline) => waves.find(|wave| self.lasts(wave)),
            _ if self.is_at_high_speed() => match self.situation() {
                Some(situation) => return HeadlineTopic::Situation(situation),
                None => waves.find(|wave| wave.weight() >= WEIGHT_AT_HIGH_SPEED),
            },
            HeadlineSubject::FastForward(summary) => return HeadlineTopic::FastForward(summary),
            HeadlineSubject::Situation => match self.situation() {
                Some(situation) => return HeadlineTopic::Situation(situation),
                None => waves.next(),
            },
            HeadlineSubject::Held(_) => told.wave(timeline, self.texts),
            HeadlineSubject::Wave | HeadlineSubject::Explained | HeadlineSubject::Nothing => waves.next(),
        };
        wave.map_or(HeadlineTopic::Nothing, HeadlineTopic::Wave)
    }

    /// The sale of a seat is told without any term.
    fn situation(self) -> Option<Situation> {
        if self.texts.is_about_seat { None } else { self.playback.situation() }
    }

    /// In real time, a wave is over before anybody can read of it. Only a fault or a leader stays.
    fn lasts(self, wave: &Wave) -> bool {
        match wave.kind {
            WaveKind::Intervention => true,
            WaveKind::Failover(FailoverStep::Established) => {
                captions::subject(&wave.event) == self.playback.timeline.world().leader()
            }
            WaveKind::Write(..) | WaveKind::Failover(_) | WaveKind::Other => false,
        }
    }

    /// Whether the run goes on by itself, and not for one press of Step.
    fn is_playing(self) -> bool {
        self.playback.player.is_playing() && !self.playback.player.is_stepping()
    }

    fn is_at_high_speed(self) -> bool {
        self.is_playing() && self.playback.player.speed() >= HIGH_SPEED
    }
}
