//! Runs of deployments whose faults are all planned at the beginning. They have a readable address.

pub use zebu_scenario_file::experiment::{PREFIX, link, link_in, parse, parse_with_edition};

use crate::history::intervention::Intervention;
use crate::sharing::run_text::Run;
use zebu_core::explore::Experiment;
use zebu_core::scenario::Extras;
use zebu_core::sim::timed_fault::{FaultCommand, TimedFault};

/// The faults that are injected before the first event.
pub fn planned_faults(commands: &[(u64, Intervention)]) -> Vec<TimedFault> {
    let planned = commands.iter().map_while(|command| match command {
        (0, Intervention::Timed(FaultCommand::Inject(fault))) => Some(fault.clone()),
        _ => None,
    });
    planned.collect()
}

/// The experiment that a run with these commands is, if it is nothing more.
pub(super) fn of_run(run: &Run, commands: &[(u64, Intervention)]) -> Option<Experiment> {
    let (deployment, faults) = (run.extras.deployment()?.clone(), planned_faults(commands));
    let plain = Extras::deployed(deployment.clone()).ok()?.in_edition(run.extras.edition);
    let is_plain = run.spec.broken.is_none() && plain == run.extras;
    (is_plain && faults.len() == commands.len()).then_some(Experiment { deployment, seed: run.spec.seed, faults })
}
