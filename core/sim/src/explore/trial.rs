//! Runs one experiment, and sums up what its clients experienced.

use super::timing::Timing;
use crate::sim::World;
use crate::sim::check::Rule;
use crate::sim::deployment::MAX_SITES;
use crate::sim::load::{Measurements, Obstacle, Sample, SiteOutcome};
use core::fmt;
use core::time::Duration;
use serde::{Deserialize, Serialize};
use zebu_protocol::time::Instant;

const SAMPLE_MS: u64 = Sample::LENGTH.as_millis() as u64;

/// What the clients experienced in one run, from its first fault on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TrialOutcome {
    /// Why there are no writes in the end, if so.
    pub stop: Option<Stop>,
    /// The longest time without a confirmed write. If writes have stopped, it lasts until the end of the run.
    pub outage_us: u64,
    /// The sessions that the ensemble has expired.
    pub sessions_lost: u32,
    /// The mean latency of the writes in the last seconds, if there were any.
    pub latency_us: Option<u64>,
    /// The leaders that began to serve.
    pub elections: u32,
    /// The first violated invariant.
    pub violation: Option<Rule>,
    /// The longest time from the start of a server with an empty disk until it served. `None` if one never did.
    pub catch_up_us: Option<u64>,
    /// The same run with `keepClients`. `None` if that can't matter, because no client was disconnected by an election.
    pub if_kept: Option<KeptOutcome>,
    sites: [SiteOutcome; MAX_SITES as usize],
    site_count: usize,
}

/// What `keepClients` changes in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeptOutcome {
    /// The clients that lost a connection.
    pub disconnected: u64,
    /// The longest wait of one client for a write.
    pub write_wait_us: u64,
}

/// Why writes have stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stop {
    /// No server reaches a quorum.
    NoQuorum,
    /// A quorum is possible, but it has no lasting leader.
    NoLeader,
    /// Each quorum needs a disk or link that is too slow.
    TooSlow,
    /// The ensemble works, but no client gets through to it.
    NoClients,
}

impl TrialOutcome {
    /// What the clients of each site experienced, in the order of the deployment's sites.
    pub fn sites(&self) -> &[SiteOutcome] {
        self.sites.get(..self.site_count).unwrap_or_default()
    }

    /// Whether writes are confirmed in the end, perhaps after an outage.
    pub fn keeps_taking_writes(&self) -> bool {
        self.stop.is_none()
    }
}

/// The length of a wait that has not ended.
pub(super) const ENDLESS: u64 = u64::MAX;

/// A count of the clients of these sites together.
pub(super) fn sum_of(sites: &[SiteOutcome], count: fn(&SiteOutcome) -> u32) -> u64 {
    sites.iter().map(|site| u64::from(count(site))).sum()
}

/// The longest wait at any of these sites.
pub(super) fn longest_of(sites: &[SiteOutcome], wait: fn(&SiteOutcome) -> Option<u64>) -> u64 {
    sites.iter().map(|site| wait(site).unwrap_or(ENDLESS)).max().unwrap_or(0)
}

/// An experiment in progress. It runs with Apache's behaviour, and then with `keepClients` if that can matter.
pub(super) struct Trial {
    world: World,
    /// The world of the second run, until that begins.
    keeping_world: Option<World>,
    /// The outcome of the first run, during the second.
    first: Option<TrialOutcome>,
    timing: Timing,
    /// All events up to this time have run. It grows by whole samples, so budgets don't influence the outcome.
    reached_ms: u64,
}

impl Trial {
    pub fn new(world: World, keeping_world: World, timing: Timing) -> Trial {
        Trial { world, keeping_world: Some(keeping_world), first: None, timing, reached_ms: 0 }
    }

    pub fn run_to_end(mut self) -> TrialOutcome {
        loop {
            self.reached_ms = self.timing.end();
            self.world.run_until(instant(self.reached_ms));
            if let Some(outcome) = self.end_run() {
                return outcome;
            }
        }
    }

    /// Takes events from `budget` until the outcome is known. It is known early if the run has become steady.
    pub fn advance(&mut self, budget: &mut u64, may_end_early: bool) -> Option<TrialOutcome> {
        let end = self.timing.end();
        loop {
            *budget = budget.checked_sub(1)?;
            let next = end.min(self.reached_ms + SAMPLE_MS);
            if self.world.step_within(Some(instant(next))).is_some() {
                continue;
            }

            self.reached_ms = next;
            let is_over = next == end || (may_end_early && self.is_steady());
            if is_over && let Some(outcome) = self.end_run() {
                return Some(outcome);
            }
        }
    }

    /// Returns the outcome of the experiment, or begins its second run.
    fn end_run(&mut self) -> Option<TrialOutcome> {
        let outcome = self.outcome();
        let disconnected = sum_of(outcome.sites(), |site| site.disconnected);
        if let Some(first) = self.first {
            let write_wait_us = longest_of(outcome.sites(), |site| site.write_wait_us);
            let kept = KeptOutcome { disconnected, write_wait_us };
            let violation = first.violation.or(outcome.violation);
            return Some(TrialOutcome { if_kept: Some(kept), violation, ..first });
        }

        let can_matter = outcome.elections > 0 && disconnected > 0;
        let Some(world) = self.keeping_world.take().filter(|_| can_matter) else { return Some(outcome) };
        self.world = world;
        self.first = Some(outcome);
        self.reached_ms = 0;
        None
    }

    fn is_steady(&self) -> bool {
        let since = self.reached_ms.saturating_sub(self.timing.steady_part());
        let is_calm = |sample: &Sample| sample.failed_writes + sample.connects + sample.elections == 0;

        since >= self.timing.last_change() + SAMPLE_MS
            && self.timing.is_far_from_timeouts()
            && self.samples_since(since).iter().all(is_calm)
            && self.longest_outage_us(since) == 0
            && self.world.is_everyone_connected()
            && self
                .world
                .site_outcomes(instant(since))
                .iter()
                .all(|site| site.write_wait_us.and(site.read_wait_us).is_some())
    }

    fn outcome(&self) -> TrialOutcome {
        let first_change = self.timing.first_change();
        let total = |field: fn(&Sample) -> u32| self.samples_since(first_change).iter().map(field).sum();
        let latency_us = self.latency_us(self.timing.steady_part()).or(self.latency_us(self.timing.last_part()));
        let found = self.world.site_outcomes(instant(self.reached_ms.saturating_sub(self.timing.last_part())));
        let catch_up = self.world.measurements().map_or(Some(Duration::ZERO), Measurements::catch_up);

        TrialOutcome {
            catch_up_us: catch_up.map(|time| time.as_micros() as u64),
            sites: core::array::from_fn(|index| found.get(index).copied().unwrap_or(SiteOutcome::UNHARMED)),
            site_count: found.len(),
            if_kept: None,
            stop: latency_us.is_none().then(|| self.stop()),
            outage_us: self.longest_outage_us(first_change),
            sessions_lost: total(|sample| sample.expired_sessions),
            latency_us,
            elections: total(|sample| sample.elections),
            violation: self.world.checks().first().map(|(rule, _)| rule),
        }
    }

    fn stop(&self) -> Stop {
        match self.world.obstacle() {
            Some(Obstacle::NoQuorum { .. }) => Stop::NoQuorum,
            Some(Obstacle::SlowDisks { .. } | Obstacle::SlowLinks { .. }) => Stop::TooSlow,
            _ if self.world.working_leader().is_none() => Stop::NoLeader,
            _ => Stop::NoClients,
        }
    }

    fn longest_outage_us(&self, since_ms: u64) -> u64 {
        let Some(measurements) = self.world.measurements().filter(|all| all.last_write().is_some()) else {
            return (self.reached_ms - since_ms) * 1000;
        };
        let outages = measurements.outages().filter(|(_, to)| *to > instant(since_ms));
        outages.map(|(from, to)| to.0 - from.0).max().unwrap_or(0)
    }

    fn latency_us(&self, last_ms: u64) -> Option<u64> {
        let samples = self.samples_since(self.reached_ms.saturating_sub(last_ms));
        let writes = samples.iter().map(|sample| u64::from(sample.writes)).sum();
        samples.iter().map(|sample| sample.total_latency_us).sum::<u64>().checked_div(writes)
    }

    fn samples_since(&self, ms: u64) -> &[Sample] {
        let all = self.world.measurements().map_or_default(Measurements::samples);
        all.get((ms / SAMPLE_MS) as usize..).unwrap_or_default()
    }
}

fn instant(ms: u64) -> Instant {
    Instant(ms * 1000)
}

impl Stop {
    /// A stable name.
    pub const fn name(self) -> &'static str {
        match self {
            Stop::NoQuorum => "no-quorum",
            Stop::NoLeader => "no-leader",
            Stop::TooSlow => "too-slow",
            Stop::NoClients => "no-clients",
        }
    }
}

impl fmt::Display for Stop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Stop::NoQuorum => "no quorum",
            Stop::NoLeader => "no lasting leader",
            Stop::TooSlow => "too slow for the timeouts",
            Stop::NoClients => "no client gets through",
        })
    }
}
