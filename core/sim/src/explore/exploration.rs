//! Makes a report in small steps, or from runs that other threads execute.

use super::experiment::{ExperimentError, ExperimentSpec};
use super::line::Line;
use super::options::ReportOptions;
use super::outcomes::Outcomes;
use super::plan::{self, FirstLeader, PlannedRun};
use super::report::Report;
use super::situation::Situation;
use super::timing::Timing;
use super::trial::{Trial, TrialOutcome};
use crate::sim::deployment::Deployment;
use crate::sim::timed_fault::{FaultSpec, MAX_LOSS_PERCENT};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::ops::RangeInclusive;
use serde::{Deserialize, Serialize};

/// The longest time that the timeouts may demand for one failure.
const MAX_RUN_SECONDS: u64 = 1800;

/// The most writes in that time. The checks keep them all in memory.
const MAX_WRITES: u64 = 200_000;

/// A report in progress.
pub struct Exploration {
    deployment: Deployment,
    options: ReportOptions,
    leaders: Vec<FirstLeader>,
    runs: Vec<PlannedRun>,
    /// Those of the first runs.
    outcomes: Vec<TrialOutcome>,
    trial: Option<Trial>,
    report: Option<Report>,
}

/// One run of a report, which another thread can execute.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Task {
    experiment: ExperimentSpec,
    may_end_early: bool,
}

impl Task {
    /// Executes it.
    ///
    /// # Errors
    /// The simulator refuses it.
    pub fn run(&self) -> Result<TrialOutcome, ExperimentError> {
        let (mut trial, mut budget) = (self.experiment.trial()?, u64::MAX);
        Ok(trial.advance(&mut budget, self.may_end_early).unwrap_or_else(|| trial.run_to_end()))
    }
}

/// How far a report is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReportProgress {
    /// The finished runs.
    pub done: usize,
    /// All runs.
    pub total: usize,
}

/// Why there is no report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExploreError {
    /// The deployment or a given fault is invalid.
    Experiment(ExperimentError),
    /// A field of [`ReportOptions`] is outside of its range.
    OutOfRange { option: &'static str, allowed: RangeInclusive<u32> },
    /// The timeouts demand longer runs than the limit for this load.
    TooLong { seconds: u64, limit: u64 },
}

impl Exploration {
    /// Plans a report. Unless the deployment names its leader, each failure is tried under each possible one.
    ///
    /// # Errors
    /// The deployment or an option is invalid, or the runs would be too long.
    pub fn new(deployment: &Deployment, options: ReportOptions) -> Result<Exploration, ExploreError> {
        let ensemble = deployment.validate().map_err(ExperimentError::Deployment)?;
        check_options(options)?;
        check_length(deployment, Timing::new(deployment, &[]).end() + deployment.transfer_time().as_millis() as u64)?;

        let ids = deployment.servers.iter().map(|server| server.id);
        let leaders =
            Vec::from_iter(ids.filter(|id| deployment.leader.map_or(ensemble.may_lead(*id), |one| one == *id)));
        let leaders = plan::starts(deployment, &leaders);
        let runs = plan::all(deployment, &ensemble, &leaders, options);
        let deployment = deployment.clone();
        Ok(Exploration { deployment, options, leaders, runs, outcomes: Vec::new(), trial: None, report: None })
    }

    /// Plans a report with one line for each list of faults, instead of all failures.
    ///
    /// # Errors
    /// Like [`Exploration::new`], or a fault is invalid.
    pub fn of_given(
        deployment: &Deployment,
        options: ReportOptions,
        lines: Vec<Vec<FaultSpec>>,
    ) -> Result<Exploration, ExploreError> {
        let mut exploration =
            Exploration::new(deployment, ReportOptions { pairs: false, maintenance: false, ..options })?;
        exploration.runs.truncate(exploration.healthy_runs());
        for situation in lines.into_iter().map(Situation::Given) {
            let experiment = situation.experiment(deployment, exploration.leaders[0].0, 1);
            experiment.world()?;
            check_length(deployment, Timing::new(deployment, &experiment.faults).end())?;
            exploration.runs.extend(plan::runs(situation, &exploration.leaders, options));
        }
        Ok(exploration)
    }

    /// Executes at most this many events. The report doesn't depend on how the work is divided.
    ///
    /// # Errors
    /// The simulator refuses a run.
    pub fn advance(&mut self, mut events: u64) -> Result<(), ExploreError> {
        while let Some(Task { experiment, may_end_early }) = self.task(self.outcomes.len()) {
            let trial = match &mut self.trial {
                Some(trial) => trial,
                None => self.trial.insert(experiment.trial()?),
            };
            let Some(outcome) = trial.advance(&mut events, may_end_early) else { break };
            self.record(outcome);
        }
        Ok(())
    }

    /// The run with this number, from 0 to [`ReportProgress::total`].
    pub fn task(&self, number: usize) -> Option<Task> {
        let PlannedRun { situation, leader, seed } = self.runs.get(number)?;
        let experiment = situation.experiment(&self.deployment, *leader, *seed);
        Some(Task { experiment, may_end_early: situation.may_end_early() })
    }

    /// Takes the outcome of the task with the number [`ReportProgress::done`].
    pub fn record(&mut self, outcome: TrialOutcome) {
        if self.report.is_some() {
            return;
        }
        self.trial = None;
        self.outcomes.push(outcome);

        if self.outcomes.len() == self.healthy_runs() && Outcomes(&self.outcomes).stop().is_some() {
            // The other lines would blame their failures for it.
            self.runs.truncate(self.outcomes.len());
        }
        if self.outcomes.len() == self.runs.len() {
            self.report = Some(self.make_report());
        }
    }

    fn healthy_runs(&self) -> usize {
        self.runs.iter().take_while(|run| *run.situation == Situation::Healthy).count()
    }

    fn make_report(&self) -> Report {
        Report::new(self.deployment.clone(), self.options, self.leaders.clone(), self.finished_lines())
    }

    /// The lines of the report whose runs are all done.
    pub fn finished_lines(&self) -> Vec<Line> {
        let mut outcomes = self.outcomes.as_slice();
        let line = |runs: &[PlannedRun]| Some(Line::new(runs.to_vec(), outcomes.split_off(..runs.len())?.to_vec()));
        self.runs.chunk_by(|a, b| Arc::ptr_eq(&a.situation, &b.situation)).map_while(line).collect()
    }

    /// How far it is.
    pub fn progress(&self) -> ReportProgress {
        ReportProgress { done: self.outcomes.len(), total: self.runs.len() }
    }

    /// The report, once it is complete.
    pub fn report(&self) -> Option<&Report> {
        self.report.as_ref()
    }

    /// Executes all remaining runs.
    ///
    /// # Errors
    /// Like [`Exploration::advance`].
    pub fn finish(mut self) -> Result<Report, ExploreError> {
        self.advance(u64::MAX)?;
        Ok(self.report.take().unwrap_or_else(|| self.make_report()))
    }
}

fn check_options(options: ReportOptions) -> Result<(), ExploreError> {
    let check = |option, value, allowed: RangeInclusive<u32>| {
        if allowed.contains(&value) { Ok(()) } else { Err(ExploreError::OutOfRange { option, allowed }) }
    };
    check("seeds", options.seeds, ReportOptions::SEEDS)?;
    check("slow_disk_ms", options.slow_disk_ms, ReportOptions::DELAYS_MS)?;
    check("pause_ms", options.pause_ms, ReportOptions::DELAYS_MS)?;
    check("loss_percent", options.loss_percent, 1..=MAX_LOSS_PERCENT)?;
    check("slow_network_ms", options.slow_network_ms, ReportOptions::DELAYS_MS)
}

fn check_length(deployment: &Deployment, ms: u64) -> Result<(), ExploreError> {
    let seconds = ms.div_ceil(1000);
    let limit = MAX_RUN_SECONDS.min(MAX_WRITES / u64::from(deployment.load.writes_per_second));
    if seconds > limit { Err(ExploreError::TooLong { seconds, limit }) } else { Ok(()) }
}

impl From<ExperimentError> for ExploreError {
    fn from(error: ExperimentError) -> ExploreError {
        ExploreError::Experiment(error)
    }
}

impl fmt::Display for ExploreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Experiment(error) => error.fmt(f),
            Self::OutOfRange { option, allowed } => {
                write!(f, "{option} must be from {} to {}", allowed.start(), allowed.end())
            }
            Self::TooLong { seconds, limit } => write!(
                f,
                "each failure would have to be observed for {seconds} s, and the limit at this load is {limit} s; \
                 lower syncLimit, the session timeout, the size of the data or the writes per second"
            ),
        }
    }
}
impl core::error::Error for ExploreError {}
