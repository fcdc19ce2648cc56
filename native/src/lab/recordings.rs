//! Makes a capture from recordings: each is replayed under an observer, as if its server ran now.

use super::capture::{Capture, MAX_BYTES, steps_in};
use super::merge::{LOOK_AHEAD, Merger};
use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::time::Duration;
use zebu_core::effect::Effect;
use zebu_core::id::ServerId;
use zebu_core::input::Input;
use zebu_core::server::{Server, Unshared};
use zebu_core::stream::{ExtendedStep, Item, Step};
use zebu_core::time::{Instant, Now};
use zebu_server::recording::player;
use zebu_server::recording::replay::{self, ReplayError, Watcher};
use zebu_server::stream::{Filter, Observer};

/// The share of a capture that may follow the wanted moment.
const SHARE_AFTER: f64 = 0.2;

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
struct Lane {
    wanted: Option<Instant>,
    filter: Filter,
    segment_bytes: usize,
    observer: Option<Observer>,
    server: ServerId,
    first: Option<Instant>,
    last: Instant,
    previous: Option<Segment>,
    current: Segment,
    /// The size of the current segment at the wanted moment, once that has passed.
    size_at_wanted: Option<usize>,
}

impl Lane {
    fn new(filter: Filter, wanted: Option<Instant>, segment_bytes: usize) -> Lane {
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

    fn steps(&self) -> impl Iterator<Item = ExtendedStep> {
        let oldest = self.previous.as_ref().unwrap_or(&self.current);
        let segments = self.previous.iter().chain([&self.current]);
        steps_in(&oldest.state).chain(segments.flat_map(|segment| steps_in(&segment.steps)))
    }

    fn end_with(&mut self, item: Item) {
        if self.observer.take().is_some() {
            Step { at: self.last, server: self.server, items: vec![item] }.encode(&mut self.current.steps);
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
        self.end_with(if start_effects.is_some() { Item::Stopped } else { Item::Gap });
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
            self.end_with(Item::Gap);
        }
    }

    fn is_done(&self) -> bool {
        // If the wanted moment is before the recording, the warning needs the time of its end.
        self.is_full() && self.first <= self.wanted
    }
}

/// A warning if `at` is before or after all recordings.
fn outside(lanes: &[Lane], at: Instant) -> Option<String> {
    let first = lanes.iter().filter_map(|lane| lane.first).min()?;
    let last = lanes.iter().map(|lane| lane.last).max()?;
    let ms = |time: Instant| (time.0 / 1000).cast_signed();
    if (ms(first)..=ms(last)).contains(&ms(at)) {
        return None;
    }
    let [at, first, last] = [at, first, last].map(|mono| player::time(Now { mono, wall_ms: ms(mono) }));
    Some(format!("{at} is outside the recording; choose a time from {first} to {last}"))
}

/// Replays the recordings of different servers. If they are too long, the capture has their end, or the part around `at`
/// (microseconds since 1970, by the clock of the first server).
///
/// # Errors
/// A recording can't be replayed at all.
pub fn capture(paths: &[PathBuf], filter: &Filter, at: Option<Instant>) -> Result<Capture, ReplayError> {
    let (mut lanes, mut warnings) = (Vec::<Lane>::new(), BTreeMap::new());
    for path in paths {
        // One segment fills a capture, so the capture would drop the earlier ones too.
        let mut lane = Lane::new(filter.clone(), at, MAX_BYTES);
        let mut problems = replay::watch(path, &mut lane)?;
        lane.end_with(Item::Stopped);
        if lanes.iter().any(|other| other.server == lane.server) {
            problems.push(format!(
                "ignored, because another --recording is also from server {}. To open all recordings of a server, \
                 pass their directory to a single --recording",
                lane.server
            ));
        } else {
            lanes.push(lane);
        }
        if !problems.is_empty() {
            warnings.insert(path.display().to_string(), problems.join("; "));
        }
    }
    if let Some(warning) = at.and_then(|at| outside(&lanes, at)) {
        warnings.insert("--at".into(), warning);
    }
    let offsets = clock_offsets(lanes.iter().flat_map(Lane::steps).map(|extended| extended.step));
    let aligned = |server, at: Instant| at.0.saturating_add_signed(offsets.get(&server).copied().unwrap_or(0));
    let firsts = lanes.iter().filter_map(|lane| lane.steps().next());
    let began = firsts.map(|step| aligned(step.server, step.at)).min().unwrap_or(0);
    let in_capture = |server, at| Instant(aligned(server, at).saturating_sub(began));

    let mut capture = Capture::new((began / 1000).cast_signed());
    capture.open_at = at.zip(lanes.first()).map(|(at, lane)| in_capture(lane.server, at));
    let mut sources: Vec<_> = lanes.iter().map(|lane| (lane.server, lane.steps())).collect();
    let (mut merger, mut share_after) = (Merger::default(), 0.0);
    while share_after < SHARE_AFTER {
        for (server, steps) in &mut sources {
            for step in steps.take(LOOK_AHEAD.saturating_sub(merger.waiting(*server))) {
                let at = in_capture(*server, step.at);
                merger.push(step.moved_to(at));
            }
        }
        let Some(step) = merger.pop(Instant(u64::MAX)) else { break };
        let share = capture.push(&step);
        if capture.open_at.is_some_and(|at| step.at > at) {
            share_after += share;
        }
    }
    if capture.is_shortened() || share_after >= SHARE_AFTER {
        warnings.insert(
            "The recording is long".into(),
            "only a part is shown; to see another part, restart `zebu lab` with --at TIME".into(),
        );
    }
    capture.warnings = warnings;
    Ok(capture)
}

/// The microseconds to add to each server's clock, so that no message arrives before it was sent.
fn clock_offsets(steps: impl Iterator<Item = Step>) -> BTreeMap<ServerId, i64> {
    // If a message occurs several times, its last arrival is still after its first sending.
    let mut times = HashMap::<_, (Option<Instant>, Option<Instant>)>::new();
    for step in steps {
        for item in step.items {
            match item {
                Item::Sent(message) if !message.repeats() && message.epoch.is_some() => {
                    times
                        .entry((step.server, message.peer, message.kind, message.label))
                        .or_default()
                        .0
                        .get_or_insert(step.at);
                }
                Item::Received(message) if !message.repeats() && message.epoch.is_some() => {
                    times.entry((message.peer, step.server, message.kind, message.label)).or_default().1 =
                        Some(step.at);
                }
                _ => {}
            }
        }
    }
    let mut fastest = BTreeMap::new();
    for ((from, to, ..), (sent, received)) in times {
        if let Some((sent, received)) = sent.zip(received) {
            let least = fastest.entry((from, to)).or_insert(i64::MAX);
            *least = (received.0.cast_signed() - sent.0.cast_signed()).min(*least);
        }
    }
    // Each clock is set by a neighbour's, as NTP does it: both directions are taken to be equally fast.
    let mut offsets: BTreeMap<ServerId, i64> = fastest.keys().map(|(from, _)| (*from, 0)).take(1).collect();
    for (from, to) in fastest.keys().flat_map(|(a, b)| [(*a, *b), (*b, *a)]).cycle().take(2 * fastest.len().pow(2)) {
        let Some(known) = offsets.get(&from).copied() else { continue };
        let ahead = match (fastest.get(&(from, to)), fastest.get(&(to, from))) {
            (Some(there), Some(back)) if *there < 0 || *back < 0 => (there - back) / 2,
            (Some(there), None) => *there,
            (None, Some(back)) => -back,
            _ => 0,
        };
        offsets.entry(to).or_insert(known - ahead);
    }
    offsets
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::effect::Effects;
    use zebu_core::id::{Epoch, Zxid};
    use zebu_core::server::Recovered;
    use zebu_core::sim::WorldSpec;
    use zebu_core::stream::Message;
    use zebu_core::wire::peer::PeerMsg;

    #[test]
    fn clocks_that_are_minutes_apart_are_aligned_by_their_messages() {
        let clock = |server: i64| [900_000_000, 600_000_000, 1_020_000_000][server as usize - 1];
        let message = |peer| Message::of_packet(ServerId(peer), &PeerMsg::Ack { zxid: Zxid::new(Epoch(1), 1) });
        let steps = [(3, 1), (1, 3), (3, 2), (2, 3)].into_iter().flat_map(|(from, to)| {
            [(from, 0, Item::Sent(message(to))), (to, 150, Item::Received(message(from)))].map(
                |(server, delay, item)| Step {
                    at: Instant(clock(server) + delay),
                    server: ServerId(server),
                    items: vec![item],
                },
            )
        });
        assert_eq!(clock_offsets(steps).into_values().collect::<Vec<_>>(), [0, 300_000_000, -120_000_000]);
    }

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
