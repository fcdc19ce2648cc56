//! The table of failures and their effects.

use super::line::{self, Line};
use super::options::ReportOptions;
use super::plan::FirstLeader;
use crate::sim::deployment::Deployment;
use alloc::vec::Vec;

/// What each failure does to a deployment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// What was tried.
    pub deployment: Deployment,
    /// How it was tried.
    pub options: ReportOptions,
    pub(super) lines: Vec<Line>,
    by_role: Vec<Line>,
    /// They lead at the beginning of a line's runs, in turn. It is not empty.
    pub(super) leaders: Vec<FirstLeader>,
}

impl Report {
    pub(super) fn new(
        deployment: Deployment,
        options: ReportOptions,
        leaders: Vec<FirstLeader>,
        lines: Vec<Line>,
    ) -> Report {
        let by_role = line::by_role(&deployment, &lines);
        Report { deployment, options, lines, by_role, leaders }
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
