//! The chart of what the clients of a deployment have experienced.

use super::chart::{Chart, ChartTone, Series, TimeAxis, round_step};
use crate::history::timeline::Timeline;
use crate::texts::{Key, Texts};
use std::ops::Range;
use zebu_core::sim::load::{Measurements, Sample};
use zebu_core::time::Instant;

const MAX_COLUMNS: u64 = 240;
const SAMPLE_MS: u64 = Sample::LENGTH.as_millis() as u64;

/// With so many connects in one sample, they get a series of their own.
const MANY_CONNECTS: u64 = 25;

type SampleValue = fn(&Sample) -> u64;

/// The chart of the whole branch, if the run has a deployment.
pub fn chart(t: &Texts, timeline: &Timeline) -> Option<Chart> {
    let deployment = timeline.world().simulation()?.deployment()?;
    let (end, measurements) = timeline.measurements();
    let run = Run { t, measurements, now: timeline.world().now().millis(), end: end.millis() };

    let mut series = vec![run.writes(), run.latency(), run.leader(), run.sessions()];
    if deployment.load.reads_per_second > 0 {
        series.push(run.rate(("reads", Key::ChartReads), ChartTone::Good, |sample| sample.reads.into()));
    }
    if highest(run.samples(), |sample| sample.lost_locks.into()) > 0 {
        series.push(run.locks());
    }
    if highest(run.samples(), |sample| sample.connects.into()) >= MANY_CONNECTS {
        series.push(run.count(("connects", Key::ChartConnects), ChartTone::Neutral, |sample| sample.connects.into()));
    }

    let axis = TimeAxis::new(0..run.end, run.now, &|time| t.fill(Key::TimeS, &[("n", &((time + 500) / 1000))]));
    Some(Chart { name: t.t(Key::ChartName), axis, series })
}

struct Run<'a> {
    t: &'a Texts,
    measurements: Option<&'a Measurements>,
    now: u64,
    end: u64,
}

impl Run<'_> {
    fn writes(&self) -> Series {
        let outages: Vec<_> = self.measurements.into_iter().flat_map(Measurements::outages).collect();
        let mut series = self.rate(("writes", Key::ChartWrites), ChartTone::Good, |sample| sample.writes.into());
        series.alarms = outages.iter().map(milliseconds).collect();
        series.totals = [
            self.t.fill(Key::ChartWritesOutage, &[("time", &self.length(&outages))]),
            match outages.iter().map(|(from, to)| to.0 - from.0).max().filter(|_| outages.len() > 1) {
                Some(longest) => self.t.fill(Key::ChartWritesLongest, &[("time", &self.t.duration(longest))]),
                None => self.total(Key::ChartWritesFailed, |sample| sample.failed_writes.into()),
            },
        ];

        // A column is the mean of a second or more, but an outage has exact ends.
        for (time, _) in &mut series.columns {
            if let Some(outage) = series.alarms.iter().find(|outage| outage.contains(&time.start)) {
                time.start = outage.end.min(time.end);
            }
            if let Some(outage) = series.alarms.iter().find(|outage| outage.contains(&time.end)) {
                time.end = outage.start.max(time.start);
            }
        }
        if series.alarms.iter().any(|outage| outage.contains(&self.now)) {
            series.current = self.t.fill(Key::ChartRate, &[("n", &0)]);
        }
        series
    }

    fn latency(&self) -> Series {
        let worst = |samples: &[Sample]| Some(highest(samples, |sample| sample.worst_wait_us)).filter(|us| *us > 0);
        // A wait that hasn't ended is in no sample.
        let outages = self.measurements.into_iter().flat_map(Measurements::outages);
        let longest = worst(self.samples()).max(outages.map(|(from, to)| to.0 - from.0).max());
        let writes = sum(self.samples(), |sample| sample.writes.into());
        let mean = sum(self.samples(), |sample| sample.total_latency_us).checked_div(writes);
        let totals = [(Key::ChartLatencyWorst, longest), (Key::ChartLatencyMean, mean)]
            .map(|(key, us)| us.map_or_default(|us| self.t.fill(key, &[("time", &self.t.duration(us))])));

        let value = |samples: &[Sample], _| Some(worst(samples)? as f64);
        Series {
            totals,
            ..self.series(("latency", Key::ChartLatency), ChartTone::Neutral, &value, &|us| self.t.duration(us))
        }
    }

    fn leader(&self) -> Series {
        let times: Vec<_> = self.measurements.into_iter().flat_map(Measurements::leaderless).collect();
        let since = times.iter().map(milliseconds).find(|time| time.start <= self.now && self.now <= time.end);
        Series {
            key: "leaderless",
            name: self.t.t(Key::ChartLeaderless),
            tone: ChartTone::Bad,
            columns: times.iter().map(|time| (milliseconds(time), 1.0)).collect(),
            alarms: Vec::new(),
            current: since.map_or_else(|| "–".into(), |time| self.t.duration((self.now - time.start) * 1000)),
            unknown: Vec::new(),
            is_all_unknown: false,
            totals: [
                self.t.fill(Key::ChartTotal, &[("n", &self.length(&times))]),
                self.total(Key::ChartElections, |sample| sample.elections.into()),
            ],
        }
    }

    fn sessions(&self) -> Series {
        let mut series =
            self.count(("expired", Key::ChartExpired), ChartTone::Bad, |sample| sample.expired_sessions.into());
        series.totals[1] = match sum(self.samples(), |sample| sample.abandoned_sessions.into()) {
            0 => self.total(Key::ChartConnectsTotal, |sample| sample.connects.into()),
            abandoned => self.t.fill(Key::ChartAbandoned, &[("n", &abandoned)]),
        };
        series
    }

    fn locks(&self) -> Series {
        let mut series = self.count(("locks", Key::ChartLocks), ChartTone::Bad, |sample| sample.lost_locks.into());
        let overlap = highest(self.samples(), |sample| sample.worst_overlap_us);
        if overlap > 0 {
            series.totals[1] = self.t.fill(Key::ChartLocksOverlap, &[("time", &self.t.duration(overlap))]);
        }
        series
    }

    fn count(&self, name: (&'static str, Key), tone: ChartTone, field: SampleValue) -> Series {
        let series = self.series(name, tone, &|samples, _| Some(sum(samples, field) as f64), &|n| n.to_string());
        Series { totals: [self.total(Key::ChartTotal, field), String::new()], ..series }
    }

    fn rate(&self, name: (&'static str, Key), tone: ChartTone, field: SampleValue) -> Series {
        // The rate of a few milliseconds would be chance.
        let value = |samples: &[Sample], ms| (ms >= SAMPLE_MS).then(|| sum(samples, field) as f64 * 1000.0 / ms as f64);
        let series = self.series(name, tone, &value, &|n| self.t.fill(Key::ChartRate, &[("n", &n)]));
        Series { totals: [self.total(Key::ChartTotal, field), String::new()], ..series }
    }

    /// A series without totals. `value` gets the samples of a column, and the milliseconds that they cover.
    fn series(
        &self,
        (key, name): (&'static str, Key),
        tone: ChartTone,
        value: &dyn Fn(&[Sample], u64) -> Option<f64>,
        words: &dyn Fn(u64) -> String,
    ) -> Series {
        let width = round_step(self.end, MAX_COLUMNS);
        let began = self.measurements.map_or(0, |measurements| measurements.began().millis());
        let mut columns = Vec::new();
        for (index, samples) in (0..).zip(self.samples().chunks((width / SAMPLE_MS) as usize)) {
            let time = began.max(index * width)..self.end.min((index + 1) * width);
            let value = time.end.checked_sub(time.start).and_then(|length| value(samples, length));
            columns.extend(value.map(|value| (time, value)));
        }

        // The newest column may have no value yet.
        let current = columns.iter().rfind(|(time, _)| time.start <= self.now && self.now < time.end + SAMPLE_MS);
        let current = current.map_or_else(|| "–".into(), |(_, value)| words(value.round() as u64));
        let name = self.t.t(name);
        Series {
            key,
            name,
            tone,
            columns,
            alarms: Vec::new(),
            unknown: Vec::new(),
            current,
            totals: Default::default(),
            is_all_unknown: false,
        }
    }

    fn samples(&self) -> &[Sample] {
        self.measurements.map_or(&[], Measurements::samples)
    }

    fn total(&self, key: Key, field: SampleValue) -> String {
        self.t.fill(key, &[("n", &sum(self.samples(), field))])
    }

    fn length(&self, times: &[(Instant, Instant)]) -> String {
        match times.iter().map(|(from, to)| to.0 - from.0).sum() {
            0 => self.t.fill(Key::TimeS, &[("n", &0)]),
            us => self.t.duration(us),
        }
    }
}

fn milliseconds((from, to): &(Instant, Instant)) -> Range<u64> {
    from.millis()..to.millis()
}

fn sum(samples: &[Sample], field: SampleValue) -> u64 {
    samples.iter().map(field).sum()
}

fn highest(samples: &[Sample], field: SampleValue) -> u64 {
    samples.iter().map(field).max().unwrap_or(0)
}
