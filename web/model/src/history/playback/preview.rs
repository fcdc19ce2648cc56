//! A look at what is about to be played, which decides what the headline will tell.
//!
//! A copy of the run goes ahead, to the end of a lesson's passage or until the servers rest. If there are too many
//! waves, the least important ones pass in fast forward.

use crate::history::ahead::Ahead;
use crate::history::driver::Driver;
use crate::history::importance::importance;
use crate::history::outcomes::OutcomeKind;
use crate::history::playback::countdown::Awaited;
use crate::history::playback::headline::{self, HeadlineDetail, HeadlineSubject};
use crate::history::playback::pace::{self, reading};
use crate::history::playback::schedule::{Schedule, Transition, seconds_of};
use crate::history::playback::scheduler::{self, HeadlineSpan, LONG_WAIT, Scheduler, SpanEnd};
use crate::history::playback::sim_time::SimTime;
use crate::history::playback::situation_captions;
use crate::history::playback::topic_counts::TopicCounts;
use crate::history::situation::{Situation, Standing};
use crate::history::timeline::Timeline;
use crate::history::waves::{FailoverStep, Wave, WaveKind};
use crate::texts::{Texts, recipes, seat};
use std::cmp::Reverse;
use std::mem::{Discriminant, discriminant};
use zebu_core::collections::order;
use zebu_core::error::ZkError;
use zebu_core::scenario::RunAction;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::trace::{SessionChange, TraceEvent};
use zebu_core::sim::view::TransactionCache;
use zebu_core::time::Instant;

/// Outside of a passage, the most seconds up to the last wave of one look ahead. That is enough for a failover
/// with its timeouts.
const MAX_FREE_SECONDS: f64 = 60.0;

/// Outside of a passage: the fewest moves of one look ahead, those after which it ends with the next wave, and the most.
const MIN_FREE_MOVES: usize = 64;
const ENOUGH_FREE_MOVES: usize = 1_000;
const MAX_FREE_MOVES: usize = 6_000;

/// The most seconds for which a passage plays without a headline.
const MAX_BLANK_SECONDS: f64 = 0.5;

/// The most moves of a look at a passage.
const MAX_MOVES: usize = 20_000;

/// What the headline says at the playhead.
#[derive(Clone, Copy)]
pub(super) struct PreviewStart {
    pub playhead: SimTime,
    pub subject: HeadlineSubject,
    /// Seconds for which it has said so.
    pub shown_seconds: f64,
    pub detail: HeadlineDetail,
}

/// A wave that lies ahead.
struct WaveAhead {
    /// The index of its first transition.
    start: usize,
    wave: Wave,
    /// It gets no sentence of its own.
    is_minor: bool,
    /// It is what a person did, or what became of it. So it never passes in fast forward.
    is_personal: bool,
    /// What the servers are busy with during a minor wave, and the seconds to read that.
    standing: Option<(Discriminant<Standing>, f64)>,
}

impl WaveAhead {
    /// Whether it needs neither a sentence nor a countdown, if something else follows.
    fn is_aside(&self) -> bool {
        self.is_minor && is_about_connection(&self.wave)
    }
}

pub(super) struct Preview {
    ahead: Ahead,
    from: u64,
    start: PreviewStart,
    /// The most seconds for the passage; `None` outside of one.
    passage_seconds: Option<f64>,
    /// The headline that is shown already.
    first: HeadlineSpan,
    /// The seconds to read the situation, if a passage has to begin with that.
    opening_seconds: f64,
    /// Up to this time it looks for what a fault leads to.
    aftermath_end: Instant,
    /// The last fault or repair was one of links.
    is_about_links: bool,
    /// The last request was one of a recipe.
    is_about_recipe: bool,
    /// The client of the last command, if that was a request. Even if it runs a recipe, this request is a person's.
    asker: Option<ClientId>,
    transitions: Vec<Transition>,
    waves: Vec<WaveAhead>,
}

impl Preview {
    pub fn new(timeline: &Timeline, texts: &Texts, start: PreviewStart) -> Preview {
        let driver = timeline.driver();
        let world = timeline.world();
        let patience = pace::patience(world);
        let recent = || headline::told_waves(timeline, texts).take_while(|wave| wave.at + patience > world.now());

        let upheaval = recent().find(|wave| is_upheaval(wave)).map(|wave| wave.at);
        let last_change = upheaval.max(pace::last_timed_change(world));
        let intervention = recent().find(|wave| wave.kind == WaveKind::Intervention);
        let asker = match timeline.commands().last() {
            Some((_, RunAction::Give(Command::Ask { client, .. }))) => Some(*client),
            _ => None,
        };

        Preview {
            ahead: timeline.ahead(),
            from: timeline.moment(),
            start,
            passage_seconds: if driver.outcome().is_none() {
                driver.scenario().map(pace::passage_seconds)
            } else {
                None
            },
            first: first_span(timeline, texts, start),
            opening_seconds: if start.subject == HeadlineSubject::Nothing {
                seconds_for_situation(timeline, texts)
            } else {
                0.0
            },
            aftermath_end: last_change.map_or(Instant::ZERO, |at| at + patience),
            is_about_links: intervention.is_some_and(changes_sides),
            is_about_recipe: recent()
                .find_map(client_of)
                .is_some_and(|client| asker != Some(client) && runs_recipe(driver, client)),
            asker,
            transitions: Vec::new(),
            waves: Vec::new(),
        }
    }

    /// Looks so many moves further. Returns the schedule once it has seen enough.
    pub fn advance(&mut self, texts: &Texts, moves: usize) -> Option<Schedule> {
        if (0..moves).all(|_| self.look_at_move(texts)) {
            return None;
        }

        self.transitions.push(Transition::to(self.ahead.driver().world(), self.time(), false));
        Some(Schedule::new(self.from, self.transitions_without_blank(texts)))
    }

    /// A passage has no headline before its first wave. If that has to be waited for, it states the situation meanwhile.
    /// Otherwise it gets there quickly.
    fn transitions_without_blank(&mut self, texts: &Texts) -> Vec<Transition> {
        let mut transitions = self.best_transitions(texts);
        let count = transitions.partition_point(|transition| transition.subject == HeadlineSubject::Nothing);
        let blank = &mut transitions[..count];
        let seconds = seconds_of(blank);
        if seconds <= MAX_BLANK_SECONDS {
            return transitions;
        }

        if self.waves.is_empty() || blank.iter().any(|transition| transition.wait.is_some()) {
            self.first =
                HeadlineSpan { subject: HeadlineSubject::Situation, hold_seconds: self.opening_seconds, ..self.first };
            return self.best_transitions(texts);
        }
        for transition in blank {
            transition.still_seconds *= MAX_BLANK_SECONDS / seconds;
            transition.moving_seconds *= MAX_BLANK_SECONDS / seconds;
        }
        transitions
    }

    /// The picture has stood still for so many seconds, because the look ahead takes more than a frame.
    pub fn note_delay(&mut self, seconds: f64) {
        self.first.hold_seconds = (self.first.hold_seconds - seconds).max(0.0);
    }

    /// The time of the last move.
    fn time(&self) -> SimTime {
        self.transitions.last().map_or(self.start.playhead, |transition| transition.at)
    }

    /// Returns whether there is more to look at.
    fn look_at_move(&mut self, texts: &Texts) -> bool {
        let is_busy = self.ahead.is_busy();
        let Some((moved, _)) = self.ahead.step() else { return false };
        self.transitions.push(Transition::to(self.ahead.driver().world(), self.time(), is_busy));

        let wave = self.ahead.new_waves().find(|wave| seat::is_told(texts, &wave.event)).cloned();
        let has_wave = wave.is_some();
        if let Some(wave) = wave {
            self.add(wave, texts);
        }

        let moves = self.transitions.len();
        if self.passage_seconds.is_some() {
            return !moved.starts_step && self.ahead.driver().outcome().is_none() && moves < MAX_MOVES;
        }
        if has_wave {
            return moves < ENOUGH_FREE_MOVES;
        }

        let last_wave_at = self.waves.last().map_or(self.first.last_wave_at, |last| SimTime::from(last.wave.at));
        let rests = self.time() - last_wave_at > LONG_WAIT && self.ahead.driver().world().now() > self.aftermath_end;
        moves < if rests { MIN_FREE_MOVES } else { MAX_FREE_MOVES }
    }

    fn add(&mut self, wave: Wave, texts: &Texts) {
        let driver = self.ahead.driver();
        if is_upheaval(&wave) {
            self.aftermath_end = self.aftermath_end.max(wave.at + pace::patience(driver.world()));
        }
        if wave.kind == WaveKind::Intervention {
            self.is_about_links = changes_sides(&wave);
        }
        if let Some(client) = client_of(&wave) {
            self.is_about_recipe = self.asker != Some(client) && runs_recipe(driver, client);
        }

        // A recipe has dozens of commits and notifications for what is one action to its user.
        let is_result = wave.has_turning_point() || (!self.is_about_recipe && !wave.outcomes.is_empty());
        let is_personal = self.start.detail == HeadlineDetail::Actions && (wave.is_action || is_result);
        let is_minor = self.is_minor(&wave);
        let standing = if is_minor { self.standing_after(&wave, texts) } else { None };
        self.waves.push(WaveAhead { start: self.transitions.len(), wave, is_minor, is_personal, standing });
    }

    fn is_minor(&self, wave: &Wave) -> bool {
        if self.start.detail.leaves_out(wave) {
            return true;
        }
        if self.passage_seconds.is_some() {
            return false;
        }

        // A recipe sends several requests for what is one action to its user.
        let is_part_of_request = matches!(wave.kind, WaveKind::Write(..))
            || matches!(*wave.event, TraceEvent::Asked { .. } | TraceEvent::Answered { .. });
        if self.is_about_recipe && is_part_of_request && wave.outcomes.is_empty() {
            return true;
        }

        // A partition has two stories at once. Only their outcomes can be followed, so Step has to show the rest.
        if self.is_about_links || !wave.side.is_empty() {
            return headline::is_step(wave) || is_about_connection(wave);
        }
        // That a server without a majority loses its leader adds nothing to the news that there is no majority.
        wave.kind == WaveKind::Other && headline::is_step(wave)
    }

    /// What the servers are busy with when this wave begins, and the seconds to read that.
    fn standing_after(&self, wave: &Wave, texts: &Texts) -> Option<(Discriminant<Standing>, f64)> {
        if !matches!(wave.kind, WaveKind::Failover(step) if step < FailoverStep::Established) {
            return None;
        }

        let driver = self.ahead.driver();
        let view = driver.world().view_with(Vec::new(), &mut TransactionCache::default());
        let situation = Situation::of(driver.world(), &view, driver.mirror())?;
        if matches!(situation.standing, Standing::Working { .. }) {
            return None;
        }

        let seconds = reading([situation_captions::caption(texts, &situation).text.as_str()]);
        Some((discriminant(&situation.standing), seconds))
    }

    /// With as many sentences as there is time for.
    fn best_transitions(&self, texts: &Texts) -> Vec<Transition> {
        let scheduler = Scheduler {
            playhead: self.start.playhead,
            latency: pace::latency(self.ahead.driver().world()),
            is_passage: self.passage_seconds.is_some(),
        };
        let ranking = self.ranking();
        let transitions = |count: usize| scheduler.apply(&self.transitions, &self.spans(&ranking[..count], texts));
        let is_short_enough = |transitions: &[Transition]| match self.passage_seconds {
            Some(limit) => seconds_of(transitions) <= limit,
            None => seconds_of(&transitions[..self.waves.last().map_or(0, |last| last.start)]) <= MAX_FREE_SECONDS,
        };

        let mut fits = ranking
            .iter()
            .rposition(|index| self.waves[*index].is_personal)
            .map_or(ranking.len().min(1), |last| last + 1);
        let mut too_many = ranking.len() + 1;
        while fits + 1 < too_many {
            let middle = usize::midpoint(fits, too_many);
            if is_short_enough(&transitions(middle)) {
                fits = middle;
            } else {
                too_many = middle;
            }
        }
        transitions(fits)
    }

    /// The indices of the waves: first the one that decides a passage or ends a free stretch, then the personal ones,
    /// then the others by weight.
    fn ranking(&self) -> Vec<usize> {
        let weight = |index: &usize| self.waves[*index].wave.weight();
        let all = (0..self.waves.len()).filter(|index| !self.waves[*index].is_minor);
        let rank = |index: &usize| {
            let wave = &self.waves[*index].wave;
            (wave.weight(), wave.outcomes.first().map(OutcomeKind::weight), importance(&wave.event))
        };
        let decisive =
            if self.passage_seconds.is_some() { all.clone().max_by_key(rank) } else { all.clone().next_back() };

        let mut ranking: Vec<usize> = all.collect();
        order::sort_by_key(&mut ranking, |index| {
            (Some(*index) != decisive, !self.waves[*index].is_personal, Reverse(weight(index)))
        });
        ranking
    }

    /// The headlines if the `chosen` waves get their sentences.
    fn spans(&self, chosen: &[usize], texts: &Texts) -> Vec<HeadlineSpan> {
        let mut spans = vec![self.first];
        let mut told_standing = None;
        // Between a person's actions, the steps that there is no time for pass under the sentence of their cause.
        let has_actions = self.waves.iter().any(|ahead| ahead.is_personal && ahead.wave.is_action);
        let is_quiet = |index: usize| {
            let WaveAhead { wave, is_minor, .. } = &self.waves[index];
            *is_minor || (has_actions && wave.outcomes.is_empty() && !chosen.contains(&index))
        };
        let is_hurried = |index: usize| !is_quiet(index) && !chosen.contains(&index);
        let waves: Vec<(usize, &WaveAhead)> = self.waves.iter().enumerate().collect();

        for together in waves.chunk_by(|(a, _), (b, _)| is_hurried(*a) && is_hurried(*b)) {
            let (index, first) = together[0];
            let Some(before) = spans.last_mut() else { break };
            // Suppose that a client connects again while servers still wait after a repair. That is one wait, not two.
            if first.is_aside() && !self.waves[index..].iter().all(WaveAhead::is_aside) {
                self.keep_headline(before);
                continue;
            }

            let follows_wait = SimTime::from(first.wave.at) - before.last_wave_at >= LONG_WAIT;
            let news = first.standing.filter(|(standing, _)| told_standing != Some(*standing));

            let mut span = if together.len() > 1 {
                let counts =
                    together.iter().fold(TopicCounts::default(), |counts, (_, ahead)| counts.with(&ahead.wave));
                HeadlineSpan::new(HeadlineSubject::FastForward(counts), reading([counts.fast_forward(texts).as_str()]))
            } else if !is_quiet(index) {
                let is_decisive = self.passage_seconds.is_some() && chosen.first() == Some(&index);
                span_of_wave(
                    texts,
                    &first.wave,
                    if is_decisive { HeadlineSubject::Explained } else { HeadlineSubject::Wave },
                )
            } else if let Some((standing, seconds)) = news {
                told_standing = Some(standing);
                HeadlineSpan::new(HeadlineSubject::Situation, seconds)
            } else if follows_wait {
                HeadlineSpan::new(HeadlineSubject::Situation, scheduler::MAX_HOLD_SECONDS)
            } else {
                self.keep_headline(before);
                before.last_wave_at = SimTime::from(first.wave.at);
                continue;
            };

            let has_messages = self.transitions[before.start..first.start].iter().all(|transition| transition.is_busy);
            before.ending = SpanEnd::Wave(Awaited::before(&first.wave, has_messages));
            span.start = first.start;
            span.last_wave_at = SimTime::from(together[together.len() - 1].1.wave.at);
            spans.push(span);
        }
        spans
    }

    /// Lets a minor wave pass under the headline before it.
    fn keep_headline(&self, span: &mut HeadlineSpan) {
        if span.subject == HeadlineSubject::Wave {
            span.subject = HeadlineSubject::Held(self.from + span.start as u64);
        }
    }
}

/// The headline that is shown already, with the seconds that it still needs.
fn first_span(timeline: &Timeline, texts: &Texts, start: PreviewStart) -> HeadlineSpan {
    let mut span = match (start.subject, start.subject.wave(timeline, texts)) {
        (HeadlineSubject::Situation, _) => HeadlineSpan::new(HeadlineSubject::Situation, scheduler::MAX_HOLD_SECONDS),
        (_, Some(wave)) => span_of_wave(texts, wave, start.subject),
        (_, None) => HeadlineSpan::new(start.subject, 0.0),
    };
    span.hold_seconds = (span.hold_seconds - start.shown_seconds).max(0.0);

    // Messages can still be on their way when a passage begins, or when playback goes on after a pause.
    let last_wave = headline::told_waves(timeline, texts).next().filter(|_| start.subject != HeadlineSubject::Nothing);
    span.last_wave_at = last_wave.map_or(start.playhead, |wave| SimTime::from(wave.at));
    span
}

fn seconds_for_situation(timeline: &Timeline, texts: &Texts) -> f64 {
    let (world, mirror) = (timeline.world(), timeline.driver().mirror());
    let view = world.view_with(Vec::new(), &mut TransactionCache::default());
    let caption = Situation::of(world, &view, mirror).map(|situation| situation_captions::caption(texts, &situation));
    caption.map_or(scheduler::MAX_HOLD_SECONDS, |caption| reading([caption.text.as_str()]))
}

fn span_of_wave(texts: &Texts, wave: &Wave, subject: HeadlineSubject) -> HeadlineSpan {
    // The size of a quorum is one word, whatever it is.
    let caption = headline::caption(texts, wave, 2);
    let has_two_lines = subject == HeadlineSubject::Explained || headline::needs_second_line(wave);
    let hold = reading([caption.text.as_str(), if has_two_lines { &caption.why } else { "" }]);
    HeadlineSpan { is_passing: headline::is_step(wave), ..HeadlineSpan::new(subject, hold) }
}

/// Whether a client only loses its connection, finds a new one, or learns of an expiry that has been told. Its label shows that.
fn is_about_connection(wave: &Wave) -> bool {
    wave.outcomes.is_empty()
        && matches!(
            *wave.event,
            TraceEvent::Session {
                what: SessionChange::Disconnected | SessionChange::Resumed { .. } | SessionChange::Expired,
                ..
            } | TraceEvent::Answered { error: Some(ZkError::ConnectionLoss), .. }
        )
}

/// The client whose request or recipe it is about.
fn client_of(wave: &Wave) -> Option<ClientId> {
    match *wave.event {
        TraceEvent::Asked { client, .. }
        | TraceEvent::Answered { client, .. }
        | TraceEvent::Recipe { client, .. }
        | TraceEvent::Command { command: Command::RunRecipe { client, .. } | Command::ControlRecipe { client, .. } } => {
            Some(client)
        }
        _ => None,
    }
}

fn runs_recipe(driver: &Driver, client: ClientId) -> bool {
    // Real clients don't report their recipes.
    if driver.mirror().is_some() {
        return false;
    }
    let view = driver.world().view_with(Vec::new(), &mut TransactionCache::default());
    view.clients.iter().any(|known| known.id == client && known.recipe.as_ref().is_some_and(recipes::is_running))
}

/// Whether timeouts may follow it.
fn is_upheaval(wave: &Wave) -> bool {
    matches!(wave.kind, WaveKind::Intervention | WaveKind::Failover(_))
}

fn changes_sides(wave: &Wave) -> bool {
    matches!(*wave.event, TraceEvent::Command { command: Command::Partition { .. } | Command::HealAll })
}
