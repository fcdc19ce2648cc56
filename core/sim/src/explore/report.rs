//! The table of failures and their effects.

use super::case::Case;
use super::experiment::Experiment;
use super::options::Options;
use super::trial::{Stop, TrialOutcome};
use crate::sim::check::Rule;
use crate::sim::deployment::Deployment;
use alloc::vec::Vec;
use zebu_protocol::collections::order;
use zebu_protocol::id::ServerId;

/// What each failure does to a deployment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// What was tried.
    pub deployment: Deployment,
    /// How it was tried.
    pub options: Options,
    /// The first row is [`Case::Healthy`]. If even that takes no writes, it is the only one.
    pub rows: Vec<Row>,
    /// They lead at the beginning of a row's runs, in turn. It is not empty.
    pub(super) leaders: Vec<ServerId>,
}

/// The runs of one case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// What fails.
    pub case: Case,
    /// One for each run.
    pub outcomes: Vec<TrialOutcome>,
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
    /// A run with the highest value, for [`Report::experiment`]. If possible, it is [`Row::worst_run`].
    pub worst_run: usize,
}

impl Report {
    /// The number of runs in each row.
    pub fn runs_per_row(&self) -> usize {
        (self.options.seeds as usize).next_multiple_of(self.leaders.len())
    }

    /// One of the runs of a case.
    pub fn experiment(&self, case: &Case, run: usize) -> Experiment {
        case.experiment(&self.deployment, self.leaders[run % self.leaders.len()], run as u64 + 1)
    }

    /// The [worst run](Row::worst_run) of a row.
    pub fn worst_experiment(&self, row: &Row) -> Experiment {
        self.experiment(&row.case, row.worst_run())
    }
}

impl Row {
    /// Whether writes are confirmed in the end of every run.
    pub fn keeps_taking_writes(&self) -> bool {
        self.stop().is_none()
    }

    /// Why writes stop, in the worst run in which they do.
    pub fn stop(&self) -> Option<Stop> {
        let worst = self.outcomes.get(self.worst_run());
        worst.into_iter().chain(&self.outcomes).find_map(|outcome| outcome.stop)
    }

    /// The invariant that the worst run violates.
    pub fn violation(&self) -> Option<Rule> {
        self.outcomes.get(self.worst_run())?.violation
    }

    /// The longest time without writes. It is `None` if they stop, because it would only tell the length of the run.
    pub fn outage_us(&self) -> Option<Figure> {
        self.keeps_taking_writes().then(|| self.figure(|outcome| outcome.outage_us))
    }

    /// The mean latency of writes in the end. It is `None` if they stop.
    pub fn latency_us(&self) -> Option<Figure> {
        self.keeps_taking_writes().then(|| self.figure(|outcome| outcome.latency_us.unwrap_or(0)))
    }

    /// The expired sessions.
    pub fn sessions_lost(&self) -> Figure {
        self.figure(|outcome| outcome.sessions_lost.into())
    }

    /// The leaders that began to serve.
    pub fn elections(&self) -> Figure {
        self.figure(|outcome| outcome.elections.into())
    }

    /// The run that violates an invariant, or else stops, has the longest outage, loses most sessions or is slowest.
    pub fn worst_run(&self) -> usize {
        self.worst_run_of(&|_| true)
    }

    fn worst_run_of(&self, is_wanted: &dyn Fn(&TrialOutcome) -> bool) -> usize {
        let harm = |run: &TrialOutcome| {
            (run.violation.is_some(), run.stop.is_some(), run.outage_us, run.sessions_lost, run.latency_us)
        };
        let wanted = self.outcomes.iter().enumerate().filter(|(_, run)| is_wanted(run));
        wanted.max_by_key(|(_, run)| harm(run)).map_or(0, |(index, _)| index)
    }

    fn figure(&self, value: fn(&TrialOutcome) -> u64) -> Figure {
        let mut values: Vec<u64> = self.outcomes.iter().map(value).collect();
        order::sort(&mut values);
        let Some(&worst) = values.last() else { return Figure::default() };
        let median = values[values.len() / 2];

        let run_with = |wanted| self.worst_run_of(&|run| value(run) == wanted);
        Figure { median, median_run: run_with(median), worst, worst_run: run_with(worst) }
    }
}
