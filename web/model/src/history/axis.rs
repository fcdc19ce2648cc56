//! Where each moment stands on the timeline. Each landmark gets room for its name, however many events or seconds lie
//! before the next one. Room is measured in the width of a usual name. Under load, the timeline is linear in time.

use crate::history::event_index::History;
use crate::history::faults::FaultKind;
use crate::history::landmarks::{self, Landmark, News, Weight};
use crate::history::leaders::Leadership;
use crate::history::outcomes::OutcomeKind;

/// The room of all routine outcomes together.
const MAX_ROUTINE_ROOM: f32 = 0.8;

/// The newest landmarks fill so much room. All older ones share what is left, so the latest story stays legible.
const NEWEST_ROOM: f32 = 11.0;
const MAX_OLDER_ROOM: f32 = 2.0;

/// What comes before the first landmark, which is usually the first election.
const OPENING_ROOM: f32 = 0.2;

/// The time after the last landmark grows towards this much room, and has half of it after so many events.
const MAX_REST_ROOM: f32 = 0.6;
const HALF_REST_EVENTS: f32 = 3.0;

/// Work without outcomes, such as reads, gets up to this much room, and half of it for so many events.
const MAX_WORK_ROOM: f32 = 1.0;
const HALF_WORK_EVENTS: f32 = 300.0;

pub struct Axis<'a> {
    history: &'a History,
    /// The beginning, the landmarks and the end. Between two of them, places follow [`History::progress`].
    knots: Vec<Knot>,
}

#[derive(Clone, Copy, Default)]
struct Knot {
    progress: f32,
    place: f32,
}

/// A part of the timeline that ends at a landmark, or at the end of the run.
struct AxisStretch {
    /// The progress at its end.
    until: f32,
    room: f32,
}

impl<'a> Axis<'a> {
    pub fn of(history: &'a History) -> Axis<'a> {
        let mut knots = vec![Knot::default()];
        let mut place = 0.0;
        for stretch in stretches(history) {
            place += stretch.room;
            knots.push(Knot { progress: stretch.until, place });
        }
        Axis { history, knots }
    }

    /// Where a moment stands, from 0 to [`Axis::length`].
    pub fn place(&self, moment: u64) -> f32 {
        self.place_of(self.history.progress(moment))
    }

    pub fn length(&self) -> f32 {
        self.knots.last().map_or(0.0, |end| end.place)
    }

    /// Where a moment stands, from 0 to 1.
    pub fn share(&self, moment: u64) -> f32 {
        self.share_of(self.history.progress(moment))
    }

    /// The last moment up to a share of the timeline.
    pub fn moment_at(&self, share: f32) -> u64 {
        self.history.moments_while(|progress| self.share_of(progress) <= share)
    }

    fn share_of(&self, progress: f32) -> f32 {
        if self.length() > 0.0 { self.place_of(progress) / self.length() } else { 0.0 }
    }

    fn place_of(&self, progress: f32) -> f32 {
        let passed = self.knots.partition_point(|knot| knot.progress <= progress);
        let Some([from, to]) = self.knots.get(passed.saturating_sub(1)..=passed) else { return self.length() };
        from.place + (to.place - from.place) * (progress - from.progress) / (to.progress - from.progress)
    }
}

fn stretches(history: &History) -> Vec<AxisStretch> {
    let end = history.progress(u64::MAX);
    if history.has_load() {
        return vec![AxisStretch { until: end, room: end }];
    }

    let landmarks = landmarks::of(history);
    let routines = landmarks.iter().filter(|landmark| landmark.weight == Weight::Routine).count();

    let mut stretches: Vec<AxisStretch> = Vec::new();
    let mut from = 0.0;
    // A name stands over its moment, so the stretches on both sides give half of its room.
    let mut owed = 0.0;
    for together in landmarks.chunk_by(|one, next| one.moment == next.moment) {
        let moment = together[0].moment;
        let until = history.progress(moment);
        let half = together.iter().map(|landmark| name_room(landmark, routines)).sum::<f32>() / 2.0;
        if until > from {
            let for_names = if from > 0.0 { owed + half } else { OPENING_ROOM };
            let for_work = match together[0].news {
                News::Fault(_) => work_room(history, moment.saturating_sub(1), until - from),
                // The work has led to this landmark, and is a part of it.
                News::Outcome(_) | News::Leader(_) | News::Minority { .. } | News::Lock(_) => 0.0,
            };
            stretches.push(AxisStretch { until, room: for_names + for_work });
        }
        from = until;
        owed = half;
    }

    // Until the last name has room after its moment, it needs all of it before.
    let rested = saturation(end - from, HALF_REST_EVENTS);
    if let [_, .., last] = &mut stretches[..] {
        last.room += owed * (1.0 - rested);
    }
    if end > from {
        let room = (owed + MAX_REST_ROOM) * rested + work_room(history, u64::MAX, end - from);
        stretches.push(AxisStretch { until: end, room });
    }
    shrink_older(&mut stretches);
    stretches
}

fn name_room(landmark: &Landmark<'_>, routines: usize) -> f32 {
    match (landmark.weight, landmark.news) {
        (Weight::Routine, _) => (MAX_ROUTINE_ROOM / routines as f32).min(0.5),
        (Weight::Consequence, _) => 0.4,
        (_, News::Leader(_) | News::Outcome(OutcomeKind::Elected { .. })) => 0.8,
        // The name of a write has its znode and its value.
        (Weight::Fate, News::Outcome(_)) => 2.4,
        (_, News::Outcome(OutcomeKind::Committed { .. })) => 1.9,
        (_, News::Outcome(OutcomeKind::Waits { .. })) => 1.4,
        (_, News::Fault(fault)) if fault.kind != FaultKind::Split && fault.places.is_empty() => 0.9,
        (_, News::Fault(_) | News::Outcome(_) | News::Minority { .. } | News::Lock(_)) => 1.2,
    }
}

/// For the events of a stretch with this last moment. Those of an election are many, and get nothing.
fn work_room(history: &History, moment: u64, events: f32) -> f32 {
    match history.leaders().at(moment) {
        Leadership::NoLeader => 0.0,
        Leadership::Leader(..) | Leadership::Unknown => MAX_WORK_ROOM * saturation(events, HALF_WORK_EVENTS),
    }
}

fn shrink_older(stretches: &mut [AxisStretch]) {
    let mut older: f32 = stretches.iter().map(|stretch| stretch.room).sum::<f32>() - NEWEST_ROOM;
    if older <= 0.0 {
        return;
    }

    let kept = 1.0 - saturation(older, MAX_OLDER_ROOM);
    for stretch in stretches {
        let part = stretch.room.min(older);
        older -= part;
        stretch.room -= part * (1.0 - kept);
    }
}

/// Grows from 0 towards 1, and is one half at `half`.
fn saturation(amount: f32, half: f32) -> f32 {
    amount / (amount + half)
}
