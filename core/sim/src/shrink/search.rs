//! Decides which run is tried next, and when the search ends.

use super::finding::HarmfulRun;
use super::plan::Plan;
use super::reduction::Reduction;
use super::rounds::try_rounds;
use super::trial::{Goal, ShrinkTrial};
use crate::sim::command::ClientId;
use crate::sim::spec::FirstVote;
use crate::sim::sweep::Sweep;
use crate::sim::{PublishedBug, WorldSpec};
use alloc::vec::Vec;
use zebu_protocol::config::BrokenRule;
use zebu_protocol::rng::Rng;

/// After this many runs, no further random run begins.
const MAX_RUNS: u32 = 5000;

/// The first lost write is often not the simplest, so at least this many runs are tried.
const FEWEST_RUNS: u32 = 300;

/// A lost write with at most this many faults then ends the search.
const FEW_FAULTS: usize = 5;

/// A seed's commands are repeated without its driver, so the timing differs. This many timings are tried.
const SEED_TIMINGS: u64 = 20;

/// A search under way. The same arguments always give the same result.
pub struct Search {
    /// The plans that random runs continue.
    starts: Vec<Plan>,
    rng: Rng,
    reduction: Option<Reduction>,
    best: Option<HarmfulRun>,
    tried: u32,
}

impl Search {
    /// Searches with three servers, or with five if the broken rule needs a reconfiguration.
    pub fn new(seed: u64, broken: Option<BrokenRule>, bug: Option<PublishedBug>) -> Search {
        let reconfig = broken == Some(BrokenRule::OldQuorumOnly);
        let spec = WorldSpec {
            servers: if reconfig { 5 } else { 3 },
            seed,
            broken,
            reconfig,
            settles_early: true,
            first_vote: FirstVote::Present,
            history_from_disk: true,
            ..WorldSpec::default()
        };

        let start = Plan { spec, bug, writer: ClientId(0), moves: Vec::new() };
        Search { starts: Vec::from([start]), rng: Rng::new(seed), reduction: None, best: None, tried: 0 }
    }

    /// Reduces a failed seed to its violation first, if its commands alone cause that. Half of the random runs then
    /// continue from there.
    pub fn after_seed(sweep: &Sweep, seed: u64) -> Search {
        let reduction = Plan::of_seed(sweep, seed).and_then(|(mut plan, rule)| {
            let goal = Goal::Violation(rule);
            let finding = (0..SEED_TIMINGS).find_map(|timing| {
                plan.spec.seed = seed.wrapping_add(timing);
                ShrinkTrial::of(plan.clone(), goal).finding()
            })?;
            Some(Reduction::new(finding, goal))
        });
        Search { reduction, ..Search::new(seed, sweep.options.broken, None) }
    }

    /// The number of runs so far.
    pub fn tried(&self) -> u32 {
        self.tried
    }

    /// The best reduced run so far: one with harm if there is any, and then the one with the fewest faults.
    pub fn best(&self) -> Option<&HarmfulRun> {
        self.best.as_ref()
    }

    /// Tries at most one run, so that a page can stay responsive. Returns false when the search is over.
    pub fn advance(&mut self) -> bool {
        if let Some(mut reduction) = self.reduction.take() {
            if reduction.advance() {
                self.tried += 1;
                self.reduction = Some(reduction);
            } else {
                self.keep(reduction.smallest);
            }
            return true;
        }

        let is_short = self.best().is_some_and(|best| best.harm.is_some() && best.faults() <= FEW_FAULTS);
        if self.tried >= if is_short { FEWEST_RUNS } else { MAX_RUNS } {
            return false;
        }

        let start = self.starts[self.tried as usize % self.starts.len()].clone();
        self.reduction = try_rounds(start, &mut self.rng).map(|finding| Reduction::new(finding, Goal::LostWrite));
        self.tried += 1;
        true
    }

    fn keep(&mut self, finding: HarmfulRun) {
        if finding.harm.is_none() {
            self.starts.push(finding.plan.clone());
        }

        let rank = |finding: &HarmfulRun| (finding.harm.is_none(), finding.faults(), finding.commands.len());
        if self.best().is_none_or(|best| rank(&finding) < rank(best)) {
            self.best = Some(finding);
        }
    }
}
