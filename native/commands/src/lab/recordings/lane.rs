//! Replays one server's recording under an observer, and keeps the steps around the wanted moment.

use crate::lab::capture::steps_in;
use std::time::Duration;
use zebu_protocol::effect::Effect;
use zebu_protocol::id::ServerId;
use zebu_protocol::input::Input;
use zebu_protocol::server::{Server, Unshared};
use zebu_protocol::time::{Instant, Now};
use zebu_server::recording::player;
use zebu_server::recording::replay::Watcher;
use zebu_server::stream::{Filter, Observer};
use zebu_stream::{Annex, ExtendedStep, Item, Observation, ServerStep, Unread};

/// For this time before and after the wanted moment, single writes are shown at any load.
const IN_DETAIL: Duration = Duration::from_millis(250);

/// Encoded steps that can be shown without earlier ones.
#[derive(Default)]
struct Segment {
    /// The step that replaces all earlier segments. Empty if `steps` begins with a checkpoint.
    state: Vec<u8>,
    steps: Vec<u8>,
}

/// The steps of one server: the last two segments up to the wanted moment, and the size of one more after it.
pub(super) struct Lane {
    wanted: Option<Instant>,
    filter: Filter,
    segment_bytes: usize,
    observer: Option<Observer>,
    pub server: ServerId,
    first: Option<Instant>,
    last: Instant,
    previous: Option<Segment>,
    current: Segment,
    /// The size of the current segment at the wanted moment, once that has passed.
    size_at_wanted: Option<usize>,
}

impl Lane {
    pub fn new(filter: Filter, wanted: Option<Instant>, segment_bytes: usize) -> Lane {
        Lane {
            wanted,
            filter,
            segment_bytes,
            observer: None,
            server: ServerId::NONE,
            first: None,
            last: Instant::ZERO,
            previous: None,
            current: Segment::default(),
            size_at_wanted: None,
        }
    }

    pub fn steps(&self) -> impl Iterator<Item = ExtendedStep> {
        let oldest = self.previous.as_ref().unwrap_or(&self.current);
        let segments = self.previous.iter().chain([&self.current]);
        steps_in(&oldest.state).chain(segments.flat_map(|segment| steps_in(&segment.steps)))
    }

    /// The recording ends here. Its server may well have gone on.
    pub fn finish(&mut self) {
        self.end_with(Item::Stopped, Some(Annex::Observation(Observation::Unread(Unread::NotRecorded))));
    }

    fn end_with(&mut self, item: Item, annex: Option<Annex>) {
        if self.observer.take().is_some() {
            let step = ServerStep { at: self.last, server: self.server, items: vec![item] };
            step.with(None).annexed(annex).encode(&mut self.current.steps);
        }
    }

    fn advance(&mut self, now: Instant) {
        self.first.get_or_insert(now);
        self.last = now;
        if self.wanted.is_some_and(|wanted| now > wanted) {
            self.size_at_wanted.get_or_insert(self.current.steps.len());
        }
    }

    fn needs_segment(&self) -> bool {
        self.size_at_wanted.is_none() && self.current.steps.len() >= self.segment_bytes
    }

    fn is_full(&self) -> bool {
        self.size_at_wanted.is_some_and(|size| self.current.steps.len() - size >= self.segment_bytes)
    }

    fn is_near(&self) -> bool {
        self.wanted.is_some_and(|wanted| (wanted - IN_DETAIL..wanted + IN_DETAIL).contains(&self.last))
    }
}

impl Watcher for Lane {
    fn begin(&mut self, server: &Server<Unshared>, now: Now, start_effects: Option<&[Effect]>) {
        self.end_with(if start_effects.is_some() { Item::Stopped } else { Item::Gap }, None);
        self.server = server.peer().state().config.id;
        self.advance(now.mono);
        if self.needs_segment() {
            self.previous = Some(std::mem::take(&mut self.current));
        }
        if !self.is_full() {
            let out = &mut self.current.steps;
            self.observer = Some(Observer::begin(self.filter.clone(), server, now.mono, start_effects, out));
        }
    }

    fn input(&mut self, _: Now, input: &Input) {
        if let Some(observer) = &mut self.observer {
            observer.input(input);
        }
    }

    fn stepped(&mut self, server: &Server<Unshared>, now: Now, effects: &[Effect]) {
        let was_near = self.is_near();
        self.advance(now.mono);
        let (is_near, needs_segment) = (self.is_near(), self.needs_segment());
        let Some(observer) = &mut self.observer else { return };
        // Setting the filter also ends summarising, so that the observer agrees with the state of a new segment.
        if was_near != is_near || needs_segment {
            observer.set_filter(if is_near { self.filter.at_full_rate() } else { self.filter.clone() });
        }
        observer.stepped(server, now.mono, effects, &mut self.current.steps);
        observer.report(server, now.mono, &mut self.current.steps);
        if needs_segment {
            self.previous = Some(std::mem::take(&mut self.current));
            Observer::begin(self.filter.clone(), server, now.mono, None, &mut self.current.state);
        } else if self.is_full() {
            self.end_with(Item::Gap, None);
        }
    }

    fn is_done(&self) -> bool {
        // If the wanted moment is before the recording, the warning needs the time of its end.
        self.is_full() && self.first <= self.wanted
    }
}

/// A warning if `at` is before or after all recordings.
pub(super) fn outside(lanes: &[Lane], at: Instant) -> Option<String> {
    let first = lanes.iter().filter_map(|lane| lane.first).min()?;
    let last = lanes.iter().map(|lane| lane.last).max()?;
    let ms = |time: Instant| (time.0 / 1000).cast_signed();
    if (ms(first)..=ms(last)).contains(&ms(at)) {
        return None;
    }
    let [at, first, last] = [at, first, last].map(|mono| player::time(Now { mono, wall_ms: ms(mono) }));
    Some(format!("{at} is outside the recording; choose a time from {first} to {last}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::sim::WorldSpec;
    use zebu_protocol::effect::Effects;
    use zebu_protocol::server::Recovered;

    const SEGMENT: usize = 8000;

    fn second(number: u64) -> Instant {
        Instant(number * 1_000_000)
    }

    /// A server that reports its traffic in each second from 10 to 3600.
    fn lane(wanted: Option<Instant>) -> Lane {
        let now = |number| Now { mono: second(number), wall_ms: 0 };
        let config = WorldSpec::default().config(ServerId(1));
        let server = Server::start(config, 1, Recovered::empty(), Unshared::default(), now(10), &mut Effects::new());
        let mut lane = Lane::new(Filter::default(), wanted, SEGMENT);
        lane.begin(&server, now(10), None);
        for number in 11..=3600 {
            lane.stepped(&server, now(number), &[]);
        }
        lane
    }

    #[test]
    fn only_the_wanted_part_of_a_long_recording_is_kept() {
        for (wanted, shown, is_done) in [(None, 3600, false), (Some(1800), 1800, true), (Some(1), 10, false)] {
            let lane = lane(wanted.map(second));
            let mut kept = Vec::new();
            lane.steps().for_each(|step| step.encode(&mut kept));
            assert!((SEGMENT..5 * SEGMENT).contains(&kept.len()), "{wanted:?}: {}", kept.len());
            assert!(lane.steps().next().unwrap().items.iter().any(|item| matches!(item, Item::State(_))));
            assert!(lane.steps().any(|step| step.at == second(shown)), "{wanted:?}");
            assert_eq!(lane.is_done(), is_done);
        }
    }

    #[test]
    fn a_time_outside_the_recording_gets_a_warning_with_the_range() {
        let warning = |number| outside(&[lane(Some(second(number)))], second(number));
        assert_eq!(warning(10), None);
        for number in [9, 3601] {
            let text = warning(number).unwrap();
            assert!(text.ends_with("from 1970-01-01T00:00:10.000Z to 1970-01-01T01:00:00.000Z"), "{text}");
        }
    }
}
