//! Makes a capture from recordings: each is replayed under an observer, as if its server ran now.

use super::capture::{Capture, steps_in};
use super::merge::{LOOK_AHEAD, Merger};
use crate::recording::replay::{self, ReplayError, Watcher};
use crate::stream::{Filter, Observer};
use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::time::Duration;
use zebu_core::effect::Effect;
use zebu_core::id::ServerId;
use zebu_core::input::Input;
use zebu_core::server::{Server, Unshared};
use zebu_core::stream::{Item, Step};
use zebu_core::time::{Instant, Now};

/// The share of a capture that may follow the wanted moment.
const SHARE_AFTER: f64 = 0.2;

/// For this time before and after the wanted moment, single writes are shown at any load.
const IN_DETAIL: Duration = Duration::from_millis(250);

/// The steps of one server, encoded.
struct Lane {
    wanted: Option<Instant>,
    filter: Filter,
    observer: Option<Observer>,
    server: ServerId,
    last: Instant,
    steps: Vec<u8>,
}

impl Lane {
    fn end_with(&mut self, item: Item) {
        if self.observer.take().is_some() {
            Step { at: self.last, server: self.server, items: vec![item] }.encode(&mut self.steps);
        }
    }
}

impl Watcher for Lane {
    fn begin(&mut self, server: &Server<Unshared>, now: Now, start_effects: Option<&[Effect]>) {
        self.end_with(if start_effects.is_some() { Item::Stopped } else { Item::Gap });
        (self.server, self.last) = (server.peer().state().config.id, now.mono);
        self.observer = Some(Observer::begin(self.filter.clone(), server, now.mono, start_effects, &mut self.steps));
    }

    fn input(&mut self, _: Now, input: &Input) {
        if let Some(observer) = &mut self.observer {
            observer.input(input);
        }
    }

    fn stepped(&mut self, server: &Server<Unshared>, now: Now, effects: &[Effect]) {
        let is_near =
            |at: Instant| self.wanted.is_some_and(|wanted| (wanted - IN_DETAIL..wanted + IN_DETAIL).contains(&at));
        let (was_near, is_near) = (is_near(self.last), is_near(now.mono));
        self.last = now.mono;
        if let Some(observer) = &mut self.observer {
            if was_near != is_near {
                observer.set_filter(if is_near { self.filter.at_full_rate() } else { self.filter.clone() });
            }
            observer.stepped(server, now.mono, effects, &mut self.steps);
            observer.report(server, now.mono, &mut self.steps);
        }
    }
}

/// Replays the recordings of different servers. If they are too long, the capture has their end, or the part around `at`
/// (microseconds since 1970, by the clock of the first server).
///
/// # Errors
/// A recording can't be replayed at all.
pub fn capture(paths: &[PathBuf], filter: &Filter, at: Option<Instant>) -> Result<Capture, ReplayError> {
    let (mut lanes, mut warnings) = (Vec::<Lane>::new(), BTreeMap::new());
    for path in paths {
        let mut lane = Lane {
            filter: filter.clone(),
            wanted: at,
            observer: None,
            server: ServerId::NONE,
            last: Instant::ZERO,
            steps: Vec::new(),
        };
        let mut problems = replay::watch(path, &mut lane)?;
        lane.end_with(Item::Stopped);
        if lanes.iter().any(|other| other.server == lane.server) {
            problems.push(format!(
                "ignored, because server {} is given twice; specify the directory with all its recordings instead",
                lane.server
            ));
        } else {
            lanes.push(lane);
        }
        if !problems.is_empty() {
            warnings.insert(path.display().to_string(), problems.join("; "));
        }
    }
    let offsets = clock_offsets(lanes.iter().flat_map(|lane| steps_in(&lane.steps)));
    let aligned = |server, at: Instant| at.0.saturating_add_signed(offsets.get(&server).copied().unwrap_or(0));
    let firsts = lanes.iter().filter_map(|lane| steps_in(&lane.steps).next());
    let began = firsts.map(|step| aligned(step.server, step.at)).min().unwrap_or(0);
    let in_capture = |server, at| Instant(aligned(server, at).saturating_sub(began));

    let mut capture = Capture::new((began / 1000).cast_signed());
    capture.open_at = at.zip(lanes.first()).map(|(at, lane)| in_capture(lane.server, at));
    let mut sources: Vec<_> = lanes.iter().map(|lane| (lane.server, steps_in(&lane.steps))).collect();
    let (mut merger, mut share_after) = (Merger::default(), 0.0);
    while share_after < SHARE_AFTER {
        for (server, steps) in &mut sources {
            for step in steps.take(LOOK_AHEAD.saturating_sub(merger.waiting(*server))) {
                merger.push(Step { at: in_capture(*server, step.at), ..step });
            }
        }
        let Some(step) = merger.pop(Instant(u64::MAX)) else { break };
        let share = capture.push(&step);
        if capture.open_at.is_some_and(|at| step.at > at) {
            share_after += share;
        }
    }
    if capture.is_shortened() || share_after >= SHARE_AFTER {
        warnings
            .insert("The recording is long".into(), "only a part is shown; choose another part with --at TIME".into());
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
    use zebu_core::id::{Epoch, Zxid};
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
}
