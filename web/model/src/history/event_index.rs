//! The index of a run: its events, the phases of each server, and the highlights. It is written when an event is
//! executed for the first time; going back in time only reads it.

use crate::history::faults::{Fault, Faults};
use crate::history::importance::{Importance, importance};
use crate::history::leaders::Leaders;
use crate::history::load::is_routine;
use crate::history::messages::Flow;
use crate::history::outcomes::Outcomes;
use crate::history::story::Story;
use crate::history::waves::Waves;
use std::rc::Rc;
use zebu_core::collections::BTreeMap;
use zebu_core::id::{Epoch, ServerId};
use zebu_core::protocol_event::{PhaseName, ProtocolEvent};
use zebu_core::sim::trace::{TraceEvent, TraceRecord};
use zebu_core::sim::view::protocol::Stage;
use zebu_core::time::Instant;
use zebu_core::wire::notification::ServerState;

#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    /// The moment of the run.
    pub event: u64,
    pub at: Instant,
    pub importance: Importance,
    pub what: Rc<TraceEvent>,
}

/// What a server was doing during a part of the timeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Activity {
    Down,
    Looking,
    /// Agreeing on an epoch: discovery.
    Joining,
    /// Agreeing on the history: synchronisation.
    Syncing,
    Broadcast,
    /// A compared protocol's own stage.
    Model(Stage),
}

/// The start of an activity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Band {
    /// After this many events.
    pub from: u64,
    pub doing: Activity,
    pub leads: bool,
    pub epoch: Epoch,
}

#[derive(Clone, Debug, Default)]
pub struct History {
    entries: Vec<Entry>,
    bands: BTreeMap<ServerId, Vec<Band>>,
    /// See [`History::progress`].
    progress: Vec<f32>,
    faults: Faults,
    flow: Flow,
    pub(super) story: Story,
    pub(super) leaders: Leaders,
    has_load: bool,
}

/// What a quiet event counts for, where others count for 1. It is even less once so many in a row were quiet.
const QUIET_PROGRESS: f32 = 0.06;
const REST_PROGRESS: f32 = 0.01;
const EVENTS_BEFORE_REST: u64 = 15;

/// Under load, progress is linear in time, and so many microseconds count for 1.
const MICROS_PER_PROGRESS: f32 = 10_000.0;

impl History {
    pub fn record_event(&mut self, quiet: bool, records: &[TraceRecord], event: u64) {
        let last = self.progress(event);
        let is_at_rest = last - self.progress(event.saturating_sub(EVENTS_BEFORE_REST + 1)) < 1.0;
        let step = match (quiet, is_at_rest) {
            (false, _) => 1.0,
            (true, false) => QUIET_PROGRESS,
            (true, true) => REST_PROGRESS,
        };
        self.progress.push(last + step);
        self.record(records, event);
    }

    /// Like [`History::record_event`], in a world with a steady load.
    pub fn record_under_load(&mut self, now: Instant, records: &[TraceRecord], event: u64) {
        self.has_load = true;
        self.progress.push(now.0 as f32 / MICROS_PER_PROGRESS);
        self.record(records, event);
    }

    /// The last moment up to an instant, in a world with a steady load.
    pub fn moment_at(&self, at: Instant) -> u64 {
        self.moments_while(|progress| progress <= at.0 as f32 / MICROS_PER_PROGRESS)
    }

    /// Makes a highlight of the last entry, if it is a command of this moment.
    pub(super) fn highlight_command(&mut self, event: u64) {
        let last = self.entries.last_mut().filter(|last| last.event == event);
        if let Some(last) = last.filter(|last| matches!(*last.what, TraceEvent::Command { .. })) {
            last.importance = Importance::Highlight;
        }
    }

    /// Of the sessions of a load that expire together, only the first is listed.
    fn is_left_out(&self, record: &TraceRecord) -> bool {
        let expires =
            |event: &TraceEvent| matches!(event, TraceEvent::Note { what: ProtocolEvent::SessionExpired { .. }, .. });
        let follows_expiry = || self.entries.last().is_some_and(|last| last.at == record.at && expires(&last.what));
        self.has_load && (is_routine(&record.event) || (expires(&record.event) && follows_expiry()))
    }

    /// Records what happened at the moment after `event` events.
    pub fn record(&mut self, records: &[TraceRecord], event: u64) {
        for record in records {
            if let Some((server, band)) = band(&record.event, event) {
                let bands = self.bands.entry(server).or_default();
                let next = following(bands.last(), band);
                bands.extend(next);
            }
            let importance = importance(&record.event);
            if importance > Importance::Quiet && !self.is_left_out(record) {
                self.entries.push(Entry { event, at: record.at, importance, what: Rc::new(record.event.clone()) });
            }
            self.faults.record(&record.event, event, self.story.outcomes.all().len());
            self.flow.take(record, event);
        }
    }

    pub fn waves(&self) -> &Waves {
        &self.story.waves
    }

    pub fn outcomes(&self) -> &Outcomes {
        &self.story.outcomes
    }

    /// Messages, and what can be counted.
    pub fn flow(&self) -> &Flow {
        &self.flow
    }

    pub fn bytes(&self) -> usize {
        let entry = size_of::<Entry>() + size_of::<TraceEvent>() + 40;
        self.entries.len() * entry + self.progress.len() * size_of::<f32>() + self.flow.bytes() + self.story.bytes()
    }

    pub fn forget_after(&mut self, event: u64) {
        self.faults.forget_after(event);
        self.flow.forget_after(event);
        self.story.forget_after(event);
        self.leaders.forget_after(event);
        self.entries.truncate(self.entries.partition_point(|e| e.event <= event));
        self.progress.truncate(usize::try_from(event).unwrap_or(usize::MAX));
        for bands in self.bands.values_mut() {
            bands.truncate(bands.partition_point(|b| b.from <= event));
        }
    }

    /// All listed events, oldest first.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// The listed events of one moment.
    pub fn entries_at(&self, event: u64) -> &[Entry] {
        let past = &self.entries[..self.entries.partition_point(|entry| entry.event <= event)];
        &past[past.partition_point(|entry| entry.event < event)..]
    }

    /// What a server is doing after this moment.
    pub fn band_at(&self, server: ServerId, event: u64) -> Option<&Band> {
        let bands = self.bands.get(&server)?;
        bands[..bands.partition_point(|band| band.from <= event)].last()
    }

    /// Whether this move was a heartbeat or the like, or a step of a scenario.
    pub fn is_quiet(&self, event: u64) -> bool {
        self.progress(event) - self.progress(event.saturating_sub(1)) < 0.5
    }

    /// The last event up to `event` that deserves a caption.
    pub fn caption_at(&self, event: u64) -> Option<&Entry> {
        let upto = self.entries.partition_point(|e| e.event <= event);
        let past = self.entries.get(..upto)?;
        let last = past.iter().rev().find(|e| e.importance >= Importance::Step)?;
        // Of several records of the same event, the most important one is shown, and of those the last.
        past.iter()
            .rev()
            .take_while(|e| e.event >= last.event)
            .reduce(|best, e| if e.importance > best.importance { e } else { best })
    }

    /// Highlights, oldest first.
    pub fn highlights(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.entries.iter().filter(|e| e.importance == Importance::Highlight)
    }

    pub fn leaders(&self) -> &Leaders {
        &self.leaders
    }

    pub fn bands(&self) -> &BTreeMap<ServerId, Vec<Band>> {
        &self.bands
    }

    pub(super) fn faults(&self) -> &[Fault] {
        self.faults.all()
    }

    pub(super) fn has_load(&self) -> bool {
        self.has_load
    }

    /// How much has happened after `event` events: their number, in which quiet ones count for little.
    pub(super) fn progress(&self, event: u64) -> f32 {
        // In a browser, `usize` has 32 bits.
        let events = usize::try_from(event).unwrap_or(usize::MAX).min(self.progress.len());
        self.progress[..events].last().copied().unwrap_or(0.0)
    }

    /// The number of events up to the first one whose progress fails a test.
    pub(super) fn moments_while(&self, holds: impl Fn(f32) -> bool) -> u64 {
        self.progress.partition_point(|progress| holds(*progress)) as u64
    }
}

/// The band that follows `last`; `None` if that one continues.
fn following(last: Option<&Band>, next: Band) -> Option<Band> {
    let Some(last) = last else { return Some(next) };
    let mut band = next;
    if let Activity::Model(_) = next.doing {
        // A stage without a number keeps the number before.
        if next.epoch == Epoch(0) {
            band.epoch = last.epoch;
        }
        // A server that is bound to one number stays bound to it, whatever happens to others.
        if band.epoch != last.epoch && matches!(last.doing, Activity::Model(stage) if stage.binds()) {
            return None;
        }
    }
    // A learner doesn't report the epoch in which it is synchronised: it is the promised one.
    if next.doing == Activity::Syncing {
        band.epoch = next.epoch.max(last.epoch);
    }
    // A leader also reports that it serves: it is still the leader.
    band.leads |= last.leads && last.epoch == band.epoch;
    (Band { from: last.from, ..band } != *last).then_some(band)
}

/// The activity that starts with `event`, and its server, if there is one.
fn band(event: &TraceEvent, from: u64) -> Option<(ServerId, Band)> {
    let (server, doing, leads, epoch) = match event {
        TraceEvent::Stopped { server, .. } | TraceEvent::Halted { server, .. } => {
            (*server, Activity::Down, false, Epoch(0))
        }
        TraceEvent::Started { server } => (*server, Activity::Looking, false, Epoch(0)),
        TraceEvent::Serving { server, epoch: Some(epoch) } => (*server, Activity::Broadcast, false, *epoch),
        TraceEvent::ProtocolStep { server, what } => {
            (*server, Activity::Model(what.kind.stage()?), false, what.number().unwrap_or_default())
        }
        TraceEvent::Note { server, what } => match what {
            ProtocolEvent::ElectionStarted { .. } | ProtocolEvent::StoodDown { .. } => {
                (*server, Activity::Looking, false, Epoch(0))
            }
            ProtocolEvent::EpochAccepted { epoch } => (*server, Activity::Joining, false, *epoch),
            ProtocolEvent::EpochProposed { epoch, .. } => (*server, Activity::Joining, true, *epoch),
            ProtocolEvent::EpochAgreed { epoch, .. } => (*server, Activity::Syncing, true, *epoch),
            ProtocolEvent::Syncing { .. } => (*server, Activity::Syncing, false, Epoch(0)),
            ProtocolEvent::Established { epoch, .. }
            | ProtocolEvent::Phase { state: ServerState::Leading, phase: PhaseName::Broadcast, epoch } => {
                (*server, Activity::Broadcast, true, *epoch)
            }
            _ => return None,
        },
        _ => return None,
    };
    Some((server, Band { from, doing, leads, epoch }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::sim::trace::step::{ProtocolStep, StepId};
    use zebu_core::sim::view::protocol::StepKind;

    fn record(event: TraceEvent) -> TraceRecord {
        TraceRecord::new(Instant(5), 1, event)
    }

    fn started(id: i64) -> TraceRecord {
        record(TraceEvent::Started { server: ServerId(id) })
    }

    fn note(id: i64, what: ProtocolEvent) -> TraceRecord {
        record(TraceEvent::Note { server: ServerId(id), what })
    }

    #[test]
    fn quiet_events_count_for_little_and_a_long_rest_for_even_less() {
        let mut h = History::default();
        for i in 1..=200 {
            h.record_event(i % 10 != 0 || i > 100, &[], i);
        }
        assert!((10.0..17.0).contains(&h.progress(100)), "{}", h.progress(100));
        assert!(h.progress(200) - h.progress(100) < 2.0);
        for n in [0, 1, 10, 37, 100, 200] {
            assert_eq!(h.moments_while(|progress| progress <= h.progress(n)), n);
        }
        h.forget_after(40);
        assert_eq!(h.progress(100), h.progress(40));
    }

    #[test]
    fn bands_follow_phases_and_are_forgotten_with_their_events() {
        let mut h = History::default();
        h.record_event(false, &[started(1)], 1);
        h.record_event(false, &[note(1, ProtocolEvent::EpochProposed { epoch: Epoch(2), heard: Vec::new() })], 2);
        h.record_event(false, &[note(1, ProtocolEvent::Established { epoch: Epoch(2), by: Vec::new() })], 3);
        let serves = record(TraceEvent::Serving { server: ServerId(1), epoch: Some(Epoch(2)) });
        h.record_event(false, &[serves], 4);
        h.record_event(false, &[record(TraceEvent::Stopped { server: ServerId(1), unsynced: 0, kept: 0 })], 5);
        let doing =
            |h: &History| h.bands()[&ServerId(1)].iter().map(|b| (b.from, b.doing, b.leads)).collect::<Vec<_>>();
        let all = [
            (1, Activity::Looking, false),
            (2, Activity::Joining, true),
            (3, Activity::Broadcast, true),
            (5, Activity::Down, false),
        ];
        assert_eq!(doing(&h), all);
        h.forget_after(3);
        assert_eq!(doing(&h), all[..3]);
    }

    #[test]
    fn compared_protocols_have_bands_of_their_own_stages() {
        let mut h = History::default();
        let first_of = |epoch| StepId::Zxid(zebu_core::id::Zxid::new(Epoch(epoch), 1));
        let turn = |kind, id| {
            let what = ProtocolStep::new(kind, id);
            record(TraceEvent::ProtocolStep { server: ServerId(1), what })
        };
        for (i, r) in [
            turn(StepKind::Begins, first_of(2)),
            turn(StepKind::AsksPeers, StepId::Nothing),
            turn(StepKind::DecidesCommit, StepId::Nothing),
        ]
        .iter()
        .enumerate()
        {
            h.record_event(false, std::slice::from_ref(r), i as u64 + 1);
        }
        h.record_event(false, &[turn(StepKind::VotesYes, first_of(1))], 4);
        h.record_event(false, &[turn(StepKind::Aborts, first_of(2))], 5);
        let seen: Vec<_> = h.bands()[&ServerId(1)].iter().map(|b| (b.from, b.doing, b.epoch)).collect();
        let bound = (4, Activity::Model(Stage::Prepared), Epoch(1));
        let (collecting, committed) = (Activity::Model(Stage::Collecting), Activity::Model(Stage::Committed));
        assert_eq!(seen, [(1, collecting, Epoch(2)), (3, committed, Epoch(2)), bound]);
    }

    #[test]
    fn every_server_of_a_run_goes_through_all_phases() {
        let mut t = crate::history::timeline::Timeline::new(crate::history::driver::Driver::free(
            zebu_core::sim::WorldSpec::default(),
        ));
        for _ in 0..400 {
            t.step().unwrap();
        }
        for (server, bands) in t.history().bands() {
            let mut seen: Vec<Activity> = bands.iter().map(|b| b.doing).collect();
            seen.dedup();
            assert_eq!(
                seen,
                [Activity::Looking, Activity::Joining, Activity::Syncing, Activity::Broadcast],
                "server {server}"
            );
            assert!(bands.iter().skip(1).all(|b| b.epoch == Epoch(1)), "{bands:?}");
        }
    }

    #[test]
    fn the_most_important_record_of_an_event_is_its_caption() {
        let mut h = History::default();
        let lead = record(TraceEvent::Note {
            server: ServerId(3),
            what: ProtocolEvent::Established { epoch: Epoch(1), by: vec![ServerId(1)] },
        });
        let serving = record(TraceEvent::Serving { server: ServerId(3), epoch: None });
        h.record_event(false, &[lead.clone(), serving], 1);
        assert_eq!(*h.caption_at(1).unwrap().what, lead.event);
        assert!(h.caption_at(0).is_none());
    }
}
