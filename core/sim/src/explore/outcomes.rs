//! Sums up the runs of one line of a report.

use super::trial::{ENDLESS, Stop, TrialOutcome, longest_of, sum_of};
use crate::sim::check::Rule;
use crate::sim::load::SiteOutcome;
use alloc::vec::Vec;
use zebu_protocol::collections::order;

/// The outcomes of some runs.
#[derive(Clone, Copy, Debug)]
pub struct Outcomes<'a>(pub(super) &'a [TrialOutcome]);

/// What is measured in each run. Times are microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Measure {
    /// The longest time without any confirmed write.
    Outage,
    /// The longest wait of one client for a write.
    WriteWait,
    /// The longest wait of one client for a read.
    ReadWait,
    /// The clients that lost a connection.
    Disconnected,
    /// The sessions that the ensemble has expired, or that Apache's Java client would have ended by itself.
    SessionsLost,
    /// The clients that would have given up their locks with Curator.
    LocksLost,
    /// The mean latency of writes in the end.
    Latency,
    /// The leaders that began to serve.
    Elections,
    /// From the start of a server with an empty disk until it serves.
    CatchUp,
    /// Those of the lost sessions that only Apache's Java client ends, since 3.9.3.
    SessionsAbandoned,
    /// From the expiry of a session until Curator reports `LOST`.
    Overlap,
    /// [`Measure::Disconnected`] with `keepClients`. All measures before this one are without that.
    DisconnectedIfKept,
    /// [`Measure::WriteWait`] with `keepClients`.
    WriteWaitIfKept,
}

/// One quantity over the runs of a row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Figure {
    /// The median; of two middle values, the higher one.
    pub median: u64,
    /// A run with the median value.
    pub median_run: usize,
    /// The highest value.
    pub worst: u64,
    /// A run with the highest value, if possible [`Outcomes::worst_run`].
    pub worst_run: usize,
}

impl Figure {
    /// The value of a time that doesn't end.
    pub const ENDLESS: u64 = ENDLESS;
}

impl Outcomes<'_> {
    /// Why writes stop, in the worst run in which they do.
    pub fn stop(self) -> Option<Stop> {
        self.0.get(self.worst_run()).into_iter().chain(self.0).find_map(|outcome| outcome.stop)
    }

    /// The invariant that the worst run violates.
    pub fn violation(self) -> Option<Rule> {
        self.0.get(self.worst_run())?.violation
    }

    /// A quantity of all clients.
    pub fn figure(self, measure: Measure) -> Figure {
        self.figure_of(&|outcome| measure.of(outcome, outcome.sites()))
    }

    /// The worst value of a quantity with `keepClients`. `None` unless that changes how many clients are disconnected,
    /// or saves a quarter of their wait.
    pub fn worst_if_kept(self, measure: Measure) -> Option<u64> {
        let worst = |measure| self.figure(measure).worst;
        let is_faster = worst(Measure::WriteWaitIfKept) < worst(Measure::WriteWait) / 4 * 3;
        let matters = is_faster || worst(Measure::DisconnectedIfKept) != worst(Measure::Disconnected);
        measure.if_kept().filter(|_| matters).map(worst)
    }

    /// A quantity of the clients of the site with this index.
    pub fn figure_in(self, measure: Measure, site: usize) -> Figure {
        self.figure_of(&|outcome| measure.of(outcome, outcome.sites().get(site..=site).unwrap_or_default()))
    }

    /// The run with the most [harm](Outcomes::harm).
    pub fn worst_run(self) -> usize {
        self.worst_run_of(&|_| true)
    }

    /// Orders runs: a violated invariant is worst, then a stop, then a long outage, and then what single clients feel.
    pub fn harm(self) -> [u64; 7] {
        self.0.iter().map(harm).max().unwrap_or_default()
    }

    fn worst_run_of(self, is_wanted: &dyn Fn(&TrialOutcome) -> bool) -> usize {
        let wanted = self.0.iter().enumerate().filter(|(_, run)| is_wanted(run));
        wanted.max_by_key(|(_, run)| harm(run)).map_or(0, |(index, _)| index)
    }

    fn figure_of(self, value: &dyn Fn(&TrialOutcome) -> u64) -> Figure {
        let mut values: Vec<u64> = self.0.iter().map(value).collect();
        order::sort(&mut values);
        let Some(&worst) = values.last() else { return Figure::default() };
        let median = values[values.len() / 2];

        let run_with = |wanted| self.worst_run_of(&|run| value(run) == wanted);
        Figure { median, median_run: run_with(median), worst, worst_run: run_with(worst) }
    }
}

/// Outages count in whole seconds, so that the chance of a few milliseconds doesn't outweigh a lost session.
fn harm(run: &TrialOutcome) -> [u64; 7] {
    let of = |measure: Measure| measure.of(run, run.sites());
    [
        run.violation.is_some().into(),
        of(Measure::Outage) / 1_000_000,
        of(Measure::LocksLost) + of(Measure::SessionsLost),
        of(Measure::WriteWait) / 1_000_000,
        of(Measure::Disconnected),
        of(Measure::Outage),
        of(Measure::Latency),
    ]
}

impl Measure {
    /// A stable name.
    pub const fn name(self) -> &'static str {
        match self {
            Measure::Outage => "outage_us",
            Measure::WriteWait => "write_wait_us",
            Measure::ReadWait => "read_wait_us",
            Measure::Disconnected => "disconnected",
            Measure::SessionsLost => "sessions_lost",
            Measure::LocksLost => "locks_lost",
            Measure::Latency => "latency_us",
            Measure::Elections => "elections",
            Measure::CatchUp => "catch_up_us",
            Measure::SessionsAbandoned => "sessions_abandoned",
            Measure::Overlap => "overlap_us",
            Measure::DisconnectedIfKept => "kept_disconnected",
            Measure::WriteWaitIfKept => "kept_write_wait_us",
        }
    }

    /// Whether its values are microseconds.
    pub fn is_time(self) -> bool {
        self.name().ends_with("_us")
    }

    /// The same quantity with `keepClients`, if a report has that.
    pub const fn if_kept(self) -> Option<Measure> {
        match self {
            Measure::Disconnected => Some(Measure::DisconnectedIfKept),
            Measure::WriteWait => Some(Measure::WriteWaitIfKept),
            _ => None,
        }
    }

    pub(super) fn of(self, outcome: &TrialOutcome, sites: &[SiteOutcome]) -> u64 {
        match self {
            Measure::Outage if outcome.stop.is_some() => Figure::ENDLESS,
            Measure::Outage => outcome.outage_us,
            Measure::WriteWait => longest_of(sites, |site| site.write_wait_us),
            Measure::ReadWait => longest_of(sites, |site| site.read_wait_us),
            Measure::Disconnected => sum_of(sites, |site| site.disconnected),
            Measure::SessionsLost => sum_of(sites, |site| site.sessions_lost + site.sessions_abandoned),
            Measure::SessionsAbandoned => sum_of(sites, |site| site.sessions_abandoned),
            Measure::Overlap => longest_of(sites, |site| Some(site.overlap_us)),
            Measure::LocksLost => sum_of(sites, |site| site.locks_lost),
            Measure::Latency => outcome.latency_us.unwrap_or(Figure::ENDLESS),
            Measure::Elections => outcome.elections.into(),
            Measure::CatchUp => outcome.catch_up_us.unwrap_or(Figure::ENDLESS),
            Measure::DisconnectedIfKept => match outcome.if_kept {
                Some(kept) => kept.disconnected,
                None => Measure::Disconnected.of(outcome, sites),
            },
            Measure::WriteWaitIfKept => match outcome.if_kept {
                Some(kept) => kept.write_wait_us,
                None => Measure::WriteWait.of(outcome, sites),
            },
        }
    }
}
