//! All that is printed about one deployment.

use zebu_core::explore::{ExperimentSpec, Report};
use zebu_scenario_file::import::Remark;

pub struct Assessment {
    pub report: Report,
    pub remarks: Vec<Remark>,
    pub unmet: Vec<Unmet>,
}

/// A requirement that is not met.
pub struct Unmet {
    pub reason: String,
    /// The run that shows it.
    pub run: Option<ExperimentSpec>,
}

impl Assessment {
    pub fn has_passed(&self) -> bool {
        self.unmet.is_empty()
    }
}

/// The address that opens a run in the lab at `lab`.
pub fn link(lab: &str, run: &ExperimentSpec) -> String {
    let page = lab.split_once('#').map_or(lab, |(page, _)| page);
    format!("{page}{}", zebu_scenario_file::experiment::link(run))
}
