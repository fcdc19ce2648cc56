//! The phases of each server along the timeline.

use crate::history::axis::Axis;
use crate::history::event_index::{Activity, Band, History};
use crate::pictures::colours::epoch_class;
use crate::texts::{Key, protocols};
use zebu_core::id::ServerId;
use zebu_core::sim::view::protocol::Stage;

/// One stretch of a band, in thousandths of the timeline.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Stretch {
    pub from: f32,
    pub to: f32,
    pub class: &'static str,
    pub colour: &'static str,
    /// The key of the phase's name, where there is a chance that it fits.
    pub word: Option<Key>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Model {
    pub bands: Vec<(ServerId, Vec<Stretch>)>,
    pub head: f32,
}

/// Thousandths of the whole.
pub const WHOLE: f32 = 1000.0;

/// A shorter stretch has no word on any screen. The styles hide a word for which theirs is too narrow.
pub const WORDED: f32 = 35.0;

/// The timeline of a history at a moment.
pub fn model(history: &History, servers: &[ServerId], zookeeper: bool, (now, frontier): (u64, u64)) -> Model {
    let axis = Axis::of(history);
    // Rounded to half a thousandth, so that a timeline that hardly grew is not drawn anew.
    let place = |event: u64| (axis.share(event) * WHOLE * 2.0).round() / 2.0;
    let bands = servers
        .iter()
        .map(|id| {
            let bands = history.bands().get(id).map_or(&[][..], Vec::as_slice);
            let stretches = bands
                .iter()
                .enumerate()
                .map(|(i, band)| {
                    let from = place(band.from);
                    let to = bands.get(i + 1).map_or_else(|| place(frontier), |next| place(next.from));
                    let (class, word) = dress(band, zookeeper);
                    let word = word.filter(|_| to - from >= WORDED);
                    Stretch { from, to, class, colour: epoch_class(band.epoch), word }
                })
                .filter(|s| s.to > s.from)
                .collect();
            (*id, stretches)
        })
        .collect();
    Model { bands, head: place(now) }
}

/// A stretch's look, and the key of its name.
pub fn dress(band: &Band, zookeeper: bool) -> (&'static str, Option<Key>) {
    match band.doing {
        Activity::Down => ("gone", None),
        Activity::Looking => ("looking", zookeeper.then_some(Key::TimelineBandLooking)),
        Activity::Joining => ("joining", Some(Key::TimelineBandJoining)),
        Activity::Syncing => ("syncing", Some(Key::TimelineBandSyncing)),
        Activity::Broadcast => (if band.leads { "leads" } else { "follows" }, Some(Key::TimelineBandBroadcast)),
        Activity::Model(stage) => {
            let class = match stage {
                Stage::Idle | Stage::Electing | Stage::BackingOff | Stage::Aborted => "looking",
                Stage::Blocked => "blocked",
                Stage::Collecting | Stage::Prepared | Stage::Preparing | Stage::Promised => "joining",
                Stage::HandedOver | Stage::Discovery => "joining",
                Stage::PreCommitting | Stage::PreCommitted | Stage::Proposing | Stage::Accepted => "syncing",
                Stage::Synchronising => "syncing",
                Stage::Committed | Stage::Chosen | Stage::Broadcast => "follows",
            };
            (class, Some(protocols::stage_key(stage)))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::id::Epoch;
    use zebu_core::protocol_event::ProtocolEvent;
    use zebu_core::sim::trace::{TraceEvent, TraceRecord};
    use zebu_core::time::Instant;

    #[test]
    fn bands_fill_the_line_and_take_the_epochs_colour() {
        let mut history = History::default();
        let record = |event| TraceRecord::new(Instant(0), 0, event);
        let lead = ProtocolEvent::Established { epoch: Epoch(2), by: Vec::new() };
        history.record_event(false, &[record(TraceEvent::Started { server: ServerId(1) })], 1);
        history.record_event(false, &[], 2);
        history.record_event(false, &[record(TraceEvent::Note { server: ServerId(1), what: lead })], 3);
        history.record_event(false, &[], 4);
        let m = model(&history, &[ServerId(1), ServerId(2)], true, (2, 4));
        let classes: Vec<(&str, &str)> = m.bands[0].1.iter().map(|s| (s.class, s.colour)).collect();
        assert_eq!(classes, [("looking", "e0"), ("leads", "e2")]);
        assert_eq!((m.bands[0].1[0].to, m.bands[0].1[1].from, m.bands[0].1[1].to), (750.0, 750.0, 1000.0));
        assert!(m.bands[1].1.is_empty());
        assert_eq!(m.head, 500.0);
        let words: Vec<_> = m.bands[0].1.iter().map(|s| s.word).collect();
        assert_eq!(words, [Some(Key::TimelineBandLooking), Some(Key::TimelineBandBroadcast)]);
    }
}
