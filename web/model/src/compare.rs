//! The comparison of six protocols: the same crash in six runs with one clock.

use crate::history::driver::Driver;
use crate::history::event_index::Entry;
use crate::history::importance::Importance;
use crate::history::timeline::Timeline;
use crate::lessons::scenarios;
use crate::texts::{Key, Texts, capital};
use zebu_core::compare::{RequestOutcome, SAME_CRASH, WriteCost};
use zebu_core::id::ServerId;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::protocol::Stage;
use zebu_core::stream::message::ClientResponse;
use zebu_core::time::Instant;

/// Simulated microseconds in a second of playback time, while messages fly and while nothing but heartbeats does.
const PACE: (f64, f64) = (14_000.0, 900_000.0);

/// What the clock shows first: everybody has started, and client A is about to write.
const BEGIN: u64 = 3_450_000;

/// The client that asks after the crash.
const SECOND: ClientId = ClientId(1);

/// What both clients write.
const PATH: &str = "/x";

/// One protocol's run.
pub struct Pane {
    /// Its scenario.
    pub name: &'static str,
    pub protocol: Protocol,
    /// What a write costs in the same world without faults.
    pub cost: Option<WriteCost>,
    timeline: Timeline,
    /// The simulated time after each move.
    times: Vec<Instant>,
}

/// How a run stands at a moment.
#[derive(Clone, Debug, PartialEq)]
pub struct RunStatus {
    /// What the picture says.
    pub outcome: RequestOutcome,
    /// When the leading server crashed, if it has.
    pub crashed: Option<Instant>,
    /// When the second client got its answer.
    pub answered: Option<Instant>,
    /// The value in that answer, with Paxos. It may be another client's.
    pub chosen: Option<String>,
    /// The servers whose last decision is to abort.
    aborted: Vec<ServerId>,
}

/// What a server has of the write.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Holding<'a> {
    Value(&'a str),
    /// It has decided against the write, so it will never have it.
    Aborted,
    Nothing,
}

impl RunStatus {
    /// The running servers. Those that have the same stand together.
    fn holdings(&self) -> Vec<(Holding<'_>, Vec<ServerId>)> {
        let mut groups: Vec<(Holding<'_>, Vec<ServerId>)> = Vec::new();
        for (server, value) in &self.outcome.values {
            let holding = match value {
                Some(value) => Holding::Value(value),
                None if self.aborted.contains(server) => Holding::Aborted,
                None => Holding::Nothing,
            };
            match groups.iter_mut().find(|(known, _)| *known == holding) {
                Some((_, servers)) => servers.push(*server),
                None => groups.push((holding, vec![*server])),
            }
        }
        groups
    }

    /// "Servers 2 and 3 have “B”. Server 5 has no value."
    pub fn data(&self, t: &Texts) -> String {
        let sentence = |(holding, servers): (Holding<'_>, Vec<ServerId>)| {
            let (key, value) = match holding {
                Holding::Value(value) => (Key::CompareHolders, value),
                Holding::Aborted => (Key::CompareAborted, ""),
                Holding::Nothing => (Key::CompareNoValue, ""),
            };
            capital(&t.fill(key, &[("servers", &t.servers(&servers)), ("n", &servers.len()), ("value", &value)]))
        };
        self.holdings().into_iter().map(sentence).collect::<Vec<_>>().join(" ")
    }

    /// Whether the servers agree, and why although their data differs.
    pub fn consistency(&self, t: &Texts) -> String {
        if self.outcome.broken.is_some() {
            return format!("✗ {}", t.t(Key::CompareAgreeNo));
        }
        let values = &self.outcome.values;
        let is_behind = values.windows(2).any(|pair| pair[0].1 != pair[1].1);
        let key = if is_behind { Key::CompareAgreeBehind } else { Key::CompareAgreeYes };
        format!("✓ {}", t.t(key))
    }
}

impl Pane {
    /// The whole run of a scenario, played ahead so that every moment of it can be shown.
    fn new(name: &'static str) -> Option<Pane> {
        let scenario = scenarios::find(name)?;
        let (protocol, cost) = (scenario.setup().spec().protocol, WriteCost::measure(scenario.setup().spec()));
        let mut timeline = Timeline::new(Driver::playing(scenario));
        let mut times = vec![timeline.world().now()];
        while timeline.driver().outcome().is_none() && timeline.step().is_some() {
            times.push(timeline.world().now());
        }
        Some(Pane { name, protocol, cost, timeline, times })
    }

    pub fn timeline(&self) -> &Timeline {
        &self.timeline
    }

    fn seek(&mut self, at: Instant) -> bool {
        let moment = self.times.partition_point(|t| *t <= at).saturating_sub(1) as u64;
        let moves = moment != self.timeline.moment();
        if moves {
            self.timeline.seek(moment);
        }
        moves
    }

    fn told(&self) -> impl Iterator<Item = &Entry> {
        self.timeline.history().entries().iter()
    }

    pub fn status(&self) -> RunStatus {
        let now = self.timeline.moment();
        let past = |e: &&Entry| e.event <= now;
        let crashed = self.told().filter(past).find(|e| matches!(*e.what, TraceEvent::Stopped { .. })).map(|e| e.at);
        let answer = |e: &&Entry| matches!(&*e.what, TraceEvent::Answered { client, .. } if *client == SECOND);
        let view = self.timeline.world().view();
        let client = view.clients.iter().find(|client| client.id == SECOND);
        let chosen = match client.and_then(|client| client.transcript.last()?.response()) {
            Some(ClientResponse::Chosen(value)) => Some(value.clone()),
            _ => None,
        };

        let aborted =
            view.servers.iter().filter(|s| s.protocol.as_ref().is_some_and(|own| own.stage == Stage::Aborted));
        let aborted = aborted.map(|server| server.id).collect();

        RunStatus {
            aborted,
            outcome: RequestOutcome::of(&view, SECOND, PATH),
            chosen,
            crashed,
            answered: self.told().filter(past).find(answer).map(|e| e.at),
        }
    }
}

/// All panes and their clock.
pub struct Comparison {
    panes: Vec<Pane>,
    now: f64,
    end: f64,
    playing: bool,
    speed: i8,
}

impl Default for Comparison {
    fn default() -> Comparison {
        Comparison::new()
    }
}

impl Comparison {
    /// The comparison, just before the crash.
    pub fn new() -> Comparison {
        let panes: Vec<Pane> = SAME_CRASH.iter().filter_map(|name| Pane::new(name)).collect();
        let end = panes.iter().filter_map(|p| p.times.last()).max().map_or(0.0, |t| t.0 as f64);
        let mut side = Comparison { panes, now: 0.0, end, playing: true, speed: 0 };
        side.seek(BEGIN as f64);
        side
    }

    pub fn panes(&self) -> &[Pane] {
        &self.panes
    }

    /// Simulated microseconds that are shown.
    pub fn now(&self) -> f64 {
        self.now
    }

    /// Where the clock stands between the beginning and the end, 0 to 1.
    pub fn place(&self) -> f64 {
        ((self.now - BEGIN as f64) / (self.end - BEGIN as f64).max(1.0)).clamp(0.0, 1.0)
    }

    pub fn is_playing(&self) -> bool {
        self.playing
    }

    /// Plays or pauses; at the end, from the beginning.
    pub fn toggle(&mut self) {
        self.playing = !self.playing;
        if self.playing && self.now >= self.end {
            self.seek(BEGIN as f64);
        }
    }

    /// The speed as a power of two.
    pub fn speed(&self) -> i8 {
        self.speed
    }

    pub fn faster(&mut self, by: i8) {
        self.speed = self.speed.saturating_add(by).clamp(-2, 4);
    }

    /// All panes to a moment; whether any of them changed.
    pub fn seek(&mut self, now: f64) -> bool {
        self.now = now.clamp(0.0, self.end);
        let at = Instant(self.now as u64);
        self.panes.iter_mut().fold(false, |changed, pane| pane.seek(at) | changed)
    }

    /// To a place between the beginning and the end.
    pub fn seek_place(&mut self, place: f64) -> bool {
        self.playing = false;
        self.seek(BEGIN as f64 + (self.end - BEGIN as f64) * place.clamp(0.0, 1.0))
    }

    /// `dt` seconds of playback time pass; whether a pane changed.
    pub fn frame(&mut self, dt: f64) -> bool {
        if !self.playing {
            return false;
        }
        let busy = self.panes.iter().any(|p| p.timeline.is_busy());
        let pace = if busy { PACE.0 } else { PACE.1 };
        let mut to = self.now + dt.min(0.1) * pace * 2f64.powi(i32::from(self.speed));
        // Quiet time passes quickly, but not past the next listed event.
        if !busy && let Some(next) = self.next_told() {
            to = to.min(next.max(self.now + 1.0));
        }
        if to >= self.end {
            self.playing = false;
        }
        self.seek(to)
    }

    fn moments(&self) -> impl Iterator<Item = f64> + '_ {
        let told = self.panes.iter().flat_map(Pane::told).filter(|e| e.importance >= Importance::Step);
        told.map(|e| e.at.0 as f64)
    }

    fn next_told(&self) -> Option<f64> {
        self.moments().filter(|t| *t > self.now).reduce(f64::min)
    }

    /// To the next listed event in any pane.
    pub fn step(&mut self) -> bool {
        self.playing = false;
        let next = self.next_told().unwrap_or(self.end);
        self.seek(next)
    }

    pub fn step_back(&mut self) -> bool {
        self.playing = false;
        let before = self.moments().filter(|t| *t < self.now).reduce(f64::max).unwrap_or(0.0);
        self.seek(before.max(BEGIN as f64))
    }

    pub fn run_to_end(&mut self) -> bool {
        self.playing = false;
        self.seek(self.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;

    #[test]
    fn six_runs_have_one_clock_and_go_back_and_forth() {
        let mut side = Comparison::new();
        assert_eq!(side.panes().len(), 6);
        let digests = |side: &Comparison| side.panes.iter().map(|p| p.timeline.world().digest()).collect::<Vec<_>>();
        let begin = digests(&side);
        assert!(side.panes.iter().all(|p| p.status().crashed.is_none()));
        side.run_to_end();
        let end = digests(&side);
        assert!(side.panes.iter().all(|p| p.status().crashed.is_some()));
        side.seek_place(0.0);
        assert_eq!(digests(&side), begin);
        side.seek_place(1.0);
        assert_eq!(digests(&side), end);
    }

    #[test]
    fn the_table_shows_the_results_of_the_runs() {
        let mut side = Comparison::new();
        side.run_to_end();
        let of = |name: &str| side.panes.iter().find(|p| p.name == name).map(Pane::status).unwrap();
        assert!(of("crash-zookeeper").answered > of("crash-zookeeper").crashed);
        assert_eq!(of("crash-2pc").outcome.waiting.len(), 4);
        assert!(of("crash-3pc").outcome.broken.is_some());
        side.seek_place(0.0);
        let status = side.panes.iter().map(Pane::status).collect::<Vec<_>>();
        assert!(status.iter().all(|s| s.answered.is_none() && s.outcome.broken.is_none()));
    }

    #[test]
    fn opposite_verdicts_never_stand_beside_the_same_data() {
        let mut side = Comparison::new();
        let mut opposed = 0;
        while side.place() < 1.0 {
            side.step();
            let all = side.panes.iter().map(Pane::status);
            let (broken, sound): (Vec<_>, Vec<_>) = all.partition(|status| status.outcome.broken.is_some());
            for texts in [Lang::En, Lang::Zh].map(Texts::load) {
                for status in &broken {
                    assert!(sound.iter().all(|other| other.data(&texts) != status.data(&texts)), "at {}", side.now());
                    assert!(status.holdings().iter().any(|(holding, _)| *holding == Holding::Aborted));
                    opposed += 1;
                }
            }
        }
        assert!(opposed > 0);
    }

    #[test]
    fn a_step_goes_to_the_next_listed_event_and_back() {
        let mut side = Comparison::new();
        let begin = side.now();
        side.step();
        let first = side.now();
        side.step();
        assert!(begin < first && first < side.now());
        side.step_back();
        assert_eq!(side.now(), first);
        assert!(!side.is_playing());
        side.toggle();
        for _ in 0..4000 {
            side.frame(0.1);
        }
        assert!(!side.is_playing(), "it stops at the end");
        assert_eq!(side.place(), 1.0);
    }
}
