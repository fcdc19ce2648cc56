//! One line of a report: a situation and its runs.

use super::experiment::ExperimentSpec;
use super::outcomes::Outcomes;
use super::plan::PlannedRun;
use super::role::{self, Mention};
use super::situation::Situation;
use super::trial::TrialOutcome;
use crate::sim::deployment::{Deployment, Location};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use zebu_protocol::collections::{BTreeMap, order};
use zebu_protocol::id::ServerId;

/// The runs of one situation, or of several that differ only in equal servers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// It is not empty.
    runs: Vec<PlannedRun>,
    /// One for each run.
    outcomes: Vec<TrialOutcome>,
    mentions: Vec<Mention>,
}

impl Line {
    /// A line that names its servers by their ids. `runs` is not empty.
    pub(super) fn new(runs: Vec<PlannedRun>, outcomes: Vec<TrialOutcome>) -> Line {
        let mentions = runs[0].situation.locations().cloned().map(Mention::Named).collect();
        Line { runs, outcomes, mentions }
    }

    /// What fails in its first run.
    pub fn situation(&self) -> &Situation {
        &self.runs[0].situation
    }

    /// The names of the [locations](Situation::locations) of its situation.
    pub fn mentions(&self) -> &[Mention] {
        &self.mentions
    }

    /// What the clients experienced.
    pub fn outcomes(&self) -> Outcomes<'_> {
        Outcomes(&self.outcomes)
    }

    /// The outcome of each run.
    pub fn runs(&self) -> &[TrialOutcome] {
        &self.outcomes
    }

    pub(super) fn plans(&self) -> &[PlannedRun] {
        &self.runs
    }

    /// One of its runs, of the deployment of its report.
    pub fn experiment(&self, deployment: &Deployment, run: usize) -> ExperimentSpec {
        let PlannedRun { situation, leader, seed } = &self.runs[run % self.runs.len()];
        situation.experiment(deployment, *leader, *seed)
    }
}

/// The same runs by the roles of their servers, the most harmful first. The user's own faults keep their names.
pub(super) fn by_role(deployment: &Deployment, lines: &[Line]) -> Vec<Line> {
    let (mut all, mut positions): (Vec<Line>, BTreeMap<String, usize>) = (Vec::new(), BTreeMap::new());
    for line in lines {
        if matches!(line.situation(), Situation::Given(_)) {
            all.push(line.clone());
            continue;
        }
        for (run, outcome) in line.runs.iter().zip(&line.outcomes) {
            let own = of_one_run(deployment, run, *outcome);
            let position = *positions.entry(own.to_string()).or_insert(all.len());
            match all.get_mut(position) {
                Some(Line { runs, outcomes, .. }) => {
                    runs.push(run.clone());
                    outcomes.push(*outcome);
                }
                None => all.push(own),
            }
        }
    }

    let mut harms = Vec::from_iter(all.into_iter().map(|line| (line.outcomes().harm(), line)));
    order::sort_by(&mut harms, |a, b| b.0.cmp(&a.0));
    harms.into_iter().map(|(_, line)| line).collect()
}

fn of_one_run(deployment: &Deployment, run: &PlannedRun, outcome: TrialOutcome) -> Line {
    let mentions = mentions_by_role(deployment, run.leader, &run.situation);
    Line { runs: Vec::from([run.clone()]), outcomes: Vec::from([outcome]), mentions }
}

pub(super) fn mentions_by_role(deployment: &Deployment, leader: ServerId, situation: &Situation) -> Vec<Mention> {
    // The two ends of a link have no order, so the leader comes first.
    let alone = |location: &&Location| role::mentions(deployment, leader, [*location].into_iter());
    let mut locations = Vec::new();
    for fault in situation.faults() {
        let mut ends = Vec::from_iter(fault.what.locations());
        order::sort_by_key(&mut ends, alone);
        locations.extend(ends);
    }

    role::mentions(deployment, leader, locations.into_iter())
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.situation().describe(&Vec::from_iter(self.mentions.iter().map(ToString::to_string))))
    }
}
