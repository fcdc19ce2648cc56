//! The chart of a real ensemble's past: its load, and a row for each kind of incident.

use crate::charts::{Chart, ChartTone, Series, TimeAxis};
use crate::texts::{Key, Texts};
use std::ops::Range;
use zebu_live::incidents::{Chronicle, Event, Incident, Kind, Load, RoleChange, Witness, Writes};

const MAX_COLUMNS: i64 = 240;

/// A part of the past, with a marked moment. Times are milliseconds since 1970.
pub struct Past<'a> {
    pub t: &'a Texts,
    pub chronicle: &'a Chronicle,
    pub span: Range<i64>,
    pub cursor: i64,
    /// The end of what is known.
    pub now_ms: i64,
}

type ChartPeriod = (Option<u32>, Option<u32>);

impl Past<'_> {
    /// `clock` words a time of day.
    pub fn chart(&self, clock: &dyn Fn(u64) -> String) -> Chart {
        let led = self.outside(self.chronicle.terms.iter().map(|(from, to)| unsigned(*from..*to)).collect());
        let has = |one: &Incident, is_wanted: fn(&Event) -> bool| {
            one.parts.iter().chain([&one.first]).filter(|entry| is_wanted(&entry.event)).count()
        };
        let series = vec![
            self.writes(),
            self.syncs(),
            self.role_changes(),
            self.incidents(("elections", Key::PastElections), ChartTone::Bad, self.unjournaled(), &|one| {
                matches!(one.kind, Kind::Election { .. }).into()
            }),
            self.incidents(("lost", Key::PastLost), ChartTone::Bad, self.unjournaled(), &|one| {
                let is_loss = |event: &Event| {
                    matches!(event, Event::LearnerLost(_) | Event::Unreachable { .. } | Event::StoppedServing { .. })
                };
                usize::from(matches!(one.kind, Kind::Lost(_)))
                    + one.parts.iter().filter(|part| is_loss(&part.event)).count()
            }),
            self.incidents(("expired", Key::PastExpired), ChartTone::Bad, led, &|one| one.expired),
            self.incidents(("slow", Key::PastSlow), ChartTone::Bad, self.unjournaled(), &|one| {
                has(one, |event| matches!(event, Event::SlowSync { .. }))
            }),
            self.incidents(("changes", Key::PastChanges), ChartTone::Neutral, self.unjournaled(), &|one| {
                has(one, |event| matches!(event, Event::Started | Event::Reconfigured { .. }))
            }),
        ];
        let axis = TimeAxis::new(unsigned(self.span.clone()), self.cursor.max(0).unsigned_abs(), clock);
        Chart { name: self.t.t(Key::PastChart), axis, series }
    }

    /// The time of an incident, as far as it is known.
    pub fn time_of(&self, incident: &Incident) -> Range<i64> {
        incident.from_ms..incident.to_ms.or_else(|| self.chronicle.lost_track_ms(incident)).unwrap_or(self.now_ms)
    }

    /// The incidents in the span, the newest first.
    pub fn shown(&self) -> impl Iterator<Item = &Incident> {
        let overlaps = |time: Range<i64>| time.start <= self.span.end && time.end >= self.span.start;
        self.chronicle.incidents.iter().filter(move |incident| overlaps(self.time_of(incident)))
    }

    /// The changes of role in the span, the newest first.
    pub fn shown_changes(&self) -> impl Iterator<Item = &RoleChange> {
        let overlaps = |change: &&RoleChange| change.since_ms <= self.span.end && change.at_ms >= self.span.start;
        self.chronicle.role_changes.iter().filter(overlaps)
    }

    fn role_changes(&self) -> Series {
        let times: Vec<Range<i64>> = self.shown_changes().map(|change| change.since_ms..change.at_ms).collect();
        let count = times.len();
        let unsampled = self.unwitnessed(self.chronicle.witnesses.iter().filter(|witness| witness.is_sampled));
        self.marks(("roles", Key::PastRoles), ChartTone::Neutral, unsampled, times, count)
    }

    fn writes(&self) -> Series {
        let rate = |time: Range<i64>, (writes, _): ChartPeriod| {
            Some(f64::from(writes?) * 1000.0 / (time.end - time.start).max(1000) as f64)
        };
        let outages = self.shown().filter(|incident| {
            incident.least_ms.is_some()
                || matches!(incident.writes, Writes::Failed | Writes::Refused)
                || incident.kind == Kind::NoLeader && incident.writes != Writes::Unknown
        });
        let alarms = outages.map(|incident| unsigned(self.time_of(incident))).collect();
        Series { alarms, ..self.load(("writes", Key::PastWrites), ChartTone::Good, &rate, &rate_in_words) }
    }

    fn syncs(&self) -> Series {
        let mut series = self.load(
            ("syncs", Key::PastSyncs),
            ChartTone::Neutral,
            &|_, (_, sync_us)| sync_us.map(f64::from),
            &|us| self.t.duration(us as u64),
        );
        // Without writes there is no sync to measure.
        series.unknown = self.unjournaled();
        series
    }

    /// A column has the highest figure of its periods.
    fn load(
        &self,
        name: (&'static str, Key),
        tone: ChartTone,
        figure: &dyn Fn(Range<i64>, ChartPeriod) -> Option<f64>,
        words: &dyn Fn(f64) -> String,
    ) -> Series {
        let width = ((self.span.end - self.span.start) / Load::PERIOD_MS / MAX_COLUMNS + 1) * Load::PERIOD_MS;
        let began = self.chronicle.witnesses.iter().map(|witness| witness.from_ms).min().unwrap_or(0);

        let mut columns: Vec<(Range<u64>, f64)> = Vec::new();
        for (start, period) in self
            .chronicle
            .load
            .iter()
            .filter(|(start, _)| (self.span.start - Load::PERIOD_MS..self.span.end).contains(start))
        {
            let Some(value) = figure(start.max(began)..(start + Load::PERIOD_MS).min(self.now_ms), period) else {
                continue;
            };
            let from = start - start.rem_euclid(width);
            match (columns.last_mut(), unsigned(from.max(began)..from + width)) {
                (Some((last, highest)), time) if *last == time => *highest = highest.max(value),
                (_, time) => columns.push((time, value)),
            }
        }

        let current =
            columns.iter().find(|(time, _)| (time.start..=time.end).contains(&self.cursor.max(0).unsigned_abs()));
        let highest = columns.iter().map(|(_, value)| *value).reduce(f64::max);
        let total = highest.map(|highest| self.t.fill(Key::PastHighest, &[("n", &words(highest))]));
        Series {
            current: current.map_or_else(|| "?".into(), |(_, value)| words(*value)),
            unknown: self.outside(columns.iter().map(|(time, _)| time.clone()).collect()),
            columns,
            ..self.series(name, tone, total)
        }
    }

    fn incidents(
        &self,
        name: (&'static str, Key),
        tone: ChartTone,
        unknown: Vec<Range<u64>>,
        count: &dyn Fn(&Incident) -> usize,
    ) -> Series {
        let found: Vec<&Incident> = self.shown().filter(|incident| count(incident) > 0).collect();
        let time = |incident: &&Incident| match incident.first_expiry_ms {
            Some(at_ms) if name.1 == Key::PastExpired && incident.kind != Kind::Expiry => at_ms..at_ms,
            _ => self.time_of(incident),
        };
        self.marks(name, tone, unknown, found.iter().map(time).collect(), found.iter().map(|one| count(one)).sum())
    }

    /// A row with a mark at each of these times, in which `count` things have happened.
    fn marks(
        &self,
        name: (&'static str, Key),
        tone: ChartTone,
        unknown: Vec<Range<u64>>,
        times: Vec<Range<i64>>,
        count: usize,
    ) -> Series {
        let least = (self.span.end - self.span.start) / MAX_COLUMNS + 1;
        let column = |time: &Range<i64>| {
            let start = time.start.min(self.span.end - least);
            (unsigned(start..time.end.max(start + least)), 1.0)
        };

        let is_all_unknown = times.is_empty() && unknown.first() == Some(&unsigned(self.span.clone()));
        let total = if is_all_unknown { None } else { Some(self.t.fill(Key::PastSeen, &[("n", &count)])) };
        Series { columns: times.iter().map(column).collect(), unknown, ..self.series(name, tone, total) }
    }

    /// `total` is `None` if nothing is known about the whole span.
    fn series(&self, (key, name): (&'static str, Key), tone: ChartTone, total: Option<String>) -> Series {
        Series {
            key,
            name: self.t.t(name),
            tone,
            columns: Vec::new(),
            alarms: Vec::new(),
            unknown: Vec::new(),
            current: String::new(),
            is_all_unknown: total.is_none(),
            totals: [total.unwrap_or_else(|| self.t.t(Key::PastUnknown)), String::new()],
        }
    }

    /// The times that no journal covers.
    fn unjournaled(&self) -> Vec<Range<u64>> {
        self.unwitnessed(self.chronicle.witnesses.iter().filter(|witness| !witness.is_sampled))
    }

    fn unwitnessed<'a>(&self, witnesses: impl Iterator<Item = &'a Witness>) -> Vec<Range<u64>> {
        self.outside(witnesses.map(|witness| unsigned(witness.from_ms..witness.to_ms)).collect())
    }

    /// The parts of the span that none of these times covers.
    fn outside(&self, mut covered: Vec<Range<u64>>) -> Vec<Range<u64>> {
        zebu_core::collections::order::sort_by_key(&mut covered, |time| time.start);
        let (Range { start: mut from, end }, mut rest) = (unsigned(self.span.clone()), Vec::new());
        for time in covered.into_iter().chain(std::iter::once(end..end)) {
            rest.extend(Some(from..time.start.min(end)).filter(|gap| !gap.is_empty()));
            from = from.max(time.end);
        }
        rest
    }
}

fn unsigned(time: Range<i64>) -> Range<u64> {
    time.start.max(0).unsigned_abs()..time.end.max(0).unsigned_abs()
}

/// A single write in a period must not be rounded to none.
fn rate_in_words(rate: f64) -> String {
    let decimals = usize::from(0.0 < rate && rate < 1.0);
    format!("{rate:.decimals$}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;
    use zebu_core::id::ServerId;

    #[test]
    fn one_write_is_more_than_none() {
        let one_write = 1000.0 / Load::PERIOD_MS as f64;
        assert_eq!([0.0, one_write, 12.4].map(rate_in_words), ["0", "0.1", "12"]);
    }

    #[test]
    fn what_samples_cannot_show_is_unknown_and_not_zero() {
        let witness = Witness { server: ServerId(1), from_ms: 60_000, to_ms: 85_000, is_sampled: true };
        let mut chronicle = Chronicle { witnesses: vec![witness], ..Chronicle::default() };
        [(60_000, 500), (70_000, 0), (80_000, 500)].into_iter().for_each(|(at, n)| chronicle.load.add_writes(at, n));

        let t = Texts::load(Lang::En);
        let chart = Past { t: &t, chronicle: &chronicle, span: 0..85_000, cursor: 65_000, now_ms: 85_000 }
            .chart(&|_| String::new());
        let totals: Vec<&str> = chart.series.iter().map(|series| series.totals[0].as_str()).collect();
        assert_eq!(
            totals,
            ["highest: 100", "unknown", "0 seen", "unknown", "unknown", "unknown", "unknown", "unknown"]
        );
        assert!(chart.series.iter().all(|series| series.is_all_unknown == (series.totals[0] == "unknown")));
        assert_eq!((chart.series[0].current.as_str(), chart.series[0].unknown.first()), ("50", Some(&(0..60_000))));
    }
}
