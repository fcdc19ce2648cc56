//! Makes a report in small steps, so that a page can stay responsive.

use super::case::Case;
use super::experiment::ExperimentError;
use super::options::Options;
use super::report::{Report, Row};
use super::timing::Timing;
use super::trial::{Trial, TrialOutcome};
use crate::sim::deployment::Deployment;
use crate::sim::timed_fault::TimedFault;
use alloc::vec::Vec;
use core::fmt;
use core::ops::RangeInclusive;

/// The longest time that the timeouts may demand for one failure.
const MAX_RUN_SECONDS: u64 = 1800;

/// The most writes in that time. The checks keep them all in memory.
const MAX_WRITES: u64 = 200_000;

/// A report in progress.
pub struct Exploration {
    report: Report,
    cases: Vec<Case>,
    /// The finished runs of the next row.
    outcomes: Vec<TrialOutcome>,
    trial: Option<Trial>,
}

/// How far a report is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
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
    /// A field of [`Options`] is outside of its range.
    OutOfRange { option: &'static str, allowed: RangeInclusive<u32> },
    /// The timeouts demand longer runs than the limit for this load.
    TooLong { seconds: u64, limit: u64 },
}

impl Exploration {
    /// Plans a report. Unless the deployment names its leader, each failure is tried under each possible one.
    ///
    /// # Errors
    /// The deployment or an option is invalid, or the runs would be too long.
    pub fn new(deployment: &Deployment, options: Options) -> Result<Exploration, ExploreError> {
        let ensemble = deployment.validate().map_err(ExperimentError::Deployment)?;
        check_options(options)?;
        check_length(deployment, &[])?;

        let ids = deployment.servers.iter().map(|server| server.id);
        let leaders = ids.filter(|id| deployment.leader.map_or(ensemble.may_lead(*id), |one| one == *id)).collect();
        let report = Report { deployment: deployment.clone(), options, rows: Vec::new(), leaders };
        Ok(Exploration { report, cases: Case::all(deployment, options), outcomes: Vec::new(), trial: None })
    }

    /// Plans a report with one row for each list of faults, instead of all failures.
    ///
    /// # Errors
    /// Like [`Exploration::new`], or a fault is invalid.
    pub fn of_faults(
        deployment: &Deployment,
        options: Options,
        rows: Vec<Vec<TimedFault>>,
    ) -> Result<Exploration, ExploreError> {
        let mut exploration = Exploration::new(deployment, Options { pairs: false, ..options })?;
        exploration.cases.truncate(1);
        for case in rows.into_iter().map(Case::Given) {
            let experiment = exploration.report.experiment(&case, 0);
            experiment.world()?;
            check_length(deployment, &experiment.faults)?;
            exploration.cases.push(case);
        }
        Ok(exploration)
    }

    /// Executes at most this many events. The report doesn't depend on how the work is divided.
    ///
    /// # Errors
    /// The simulator refuses a run.
    pub fn advance(&mut self, mut events: u64) -> Result<(), ExploreError> {
        while let Some(case) = self.cases.get(self.report.rows.len()) {
            let trial = match &mut self.trial {
                Some(trial) => trial,
                None => self.trial.insert(self.report.experiment(case, self.outcomes.len()).trial()?),
            };
            // A given fault, such as a flapping link, may disturb a run that looks steady.
            let may_end_early = !matches!(case, Case::Given(_));
            let Some(outcome) = trial.advance(&mut events, may_end_early) else { break };

            self.trial = None;
            self.outcomes.push(outcome);
            if self.outcomes.len() == self.report.runs_per_row() {
                self.end_row(case.clone());
            }
        }
        Ok(())
    }

    fn end_row(&mut self, case: Case) {
        let row = Row { case, outcomes: core::mem::take(&mut self.outcomes) };
        if row.case == Case::Healthy && !row.keeps_taking_writes() {
            // The other rows would blame their failures for it.
            self.cases.truncate(1);
        }
        self.report.rows.push(row);
    }

    /// How far it is.
    pub fn progress(&self) -> Progress {
        let runs = self.report.runs_per_row();
        Progress { done: self.report.rows.len() * runs + self.outcomes.len(), total: self.cases.len() * runs }
    }

    /// The report, once it is complete.
    pub fn report(&self) -> Option<&Report> {
        (self.report.rows.len() == self.cases.len()).then_some(&self.report)
    }

    /// Executes all remaining runs.
    ///
    /// # Errors
    /// Like [`Exploration::advance`].
    pub fn finish(mut self) -> Result<Report, ExploreError> {
        self.advance(u64::MAX)?;
        Ok(self.report)
    }
}

fn check_options(options: Options) -> Result<(), ExploreError> {
    let check = |option, value, allowed: RangeInclusive<u32>| {
        if allowed.contains(&value) { Ok(()) } else { Err(ExploreError::OutOfRange { option, allowed }) }
    };
    check("seeds", options.seeds, Options::SEEDS)?;
    check("slow_disk_ms", options.slow_disk_ms, Options::DELAYS_MS)?;
    check("slow_network_ms", options.slow_network_ms, Options::DELAYS_MS)
}

fn check_length(deployment: &Deployment, faults: &[TimedFault]) -> Result<(), ExploreError> {
    let seconds = Timing::new(deployment, faults).end().div_ceil(1000);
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
                 lower syncLimit, the session timeout or the writes per second"
            ),
        }
    }
}
impl core::error::Error for ExploreError {}
