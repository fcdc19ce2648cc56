//! The table of failures and their effects.

use super::conclusion::Conclusion;
use super::line::{self, Line};
use super::options::Options;
use super::outcomes::Outcomes;
use super::plan::{self, Start};
use super::released::{Case, Experiment, Row};
use crate::sim::deployment::Deployment;
use alloc::vec::Vec;

/// What each failure does to a deployment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// What was tried.
    pub deployment: Deployment,
    /// How it was tried.
    pub options: Options,
    /// Those of its [lines](Report::lines) that the released types can express.
    pub rows: Vec<Row>,
    pub(super) lines: Vec<Line>,
    by_role: Vec<Line>,
    /// They lead at the beginning of a line's runs, in turn. It is not empty.
    pub(super) leaders: Vec<Start>,
}

impl Report {
    pub(super) fn new(deployment: Deployment, options: Options, leaders: Vec<Start>, lines: Vec<Line>) -> Report {
        let (rows, by_role) = (lines.iter().filter_map(Row::of).collect(), line::by_role(&deployment, &lines));
        Report { deployment, options, rows, lines, by_role, leaders }
    }

    /// One line for each failure of each server. In the first one nothing fails; if even that takes no writes, it is
    /// the only one.
    pub fn lines(&self) -> &[Line] {
        &self.lines
    }

    /// The same runs by role, the most harmful first. Equal servers share a line.
    pub fn lines_by_role(&self) -> &[Line] {
        &self.by_role
    }

    /// The number of runs of each failure of each server.
    pub fn runs_per_row(&self) -> usize {
        (self.options.seeds as usize).next_multiple_of(self.leaders.len())
    }
}

// The released methods.
impl Report {
    /// One of the runs of a case.
    pub fn experiment(&self, case: &Case, run: usize) -> Experiment {
        let (leader, seed) = plan::start_of(&self.leaders, run);
        case.experiment(&self.deployment, leader, seed)
    }

    /// The [worst run](Row::worst_run) of a row.
    pub fn worst_experiment(&self, row: &Row) -> Experiment {
        self.experiment(&row.case, row.worst_run())
    }

    /// What the rows show, the most important first. New code uses [`Report::findings`].
    pub fn conclusions(&self) -> Vec<Conclusion> {
        let violation = |row: &Row| Some(Conclusion::Violates { rule: row.violation()?, case: row.case.clone() });
        let mut all = Vec::from_iter(self.rows.iter().find_map(violation));

        let situations = Vec::from_iter(self.rows.iter().map(|row| row.case.situation()));
        let tried = Vec::from_iter(situations.iter().zip(self.rows.iter().map(|row| Outcomes(&row.outcomes))));
        all.extend(Conclusion::of(&self.deployment, &tried, &tried));

        let longest = self.worst_single(|row| row.outage_us().unwrap_or_default().worst);
        all.extend(longest.map(|(case, us)| Conclusion::LongestOutage { case, us }));
        let most = self.worst_single(|row| row.sessions_lost().worst);
        all.extend(most.map(|(case, sessions)| Conclusion::MostSessionsLost { case, sessions }));
        all
    }

    /// The first single failure with the highest value, unless that is 0.
    fn worst_single(&self, value: fn(&Row) -> u64) -> Option<(Case, u64)> {
        let singles = self.rows.iter().filter(|row| matches!(row.case, Case::Single(_)));
        let worst = singles.rev().max_by_key(|row| value(row))?;
        (value(worst) > 0).then(|| (worst.case.clone(), value(worst)))
    }
}
