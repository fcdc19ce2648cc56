//! A player for programs that have a [`Scenario`]. That type names no edition, so it may be meant for earlier rules.

use super::{Player, ScenarioError};
use crate::scenario::released::{Extras, Scenario};
use crate::scenario::run::Run;
use alloc::boxed::Box;
use alloc::sync::Arc;
use once_cell::race::OnceBox;
use zebu_protocol::edition::Edition;

/// The run in the released types, once a caller has given them or asked for them. Checkpoints share it.
pub(super) type LazyParts = Arc<OnceBox<(Scenario, Extras)>>;

/// A scenario has failed with the rules of today's server, and has passed with earlier ones.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EarlierRules {
    /// The rules with which it has passed.
    pub edition: Edition,
    /// How it fails with the present rules.
    pub error: ScenarioError,
}

impl Player {
    /// Starts at the beginning of a scenario that may have been written for an earlier release.
    ///
    /// If it fails with the present rules but violates no invariant, [`Player::run_to_end`] tries
    /// [earlier rules](Player::earlier_rules). To test today's server, use `Player::of(scenario.into())`.
    pub fn new(scenario: Scenario) -> Player {
        Player { may_change_edition: true, ..Player::of(scenario.into()) }
    }

    /// Starts at the beginning of a scenario with a deployment or timed faults. It keeps to the edition in `extras`.
    pub fn with_extras(scenario: Scenario, extras: Extras) -> Player {
        let run = Run::from_parts(scenario.clone(), &extras);

        // A deployment replaces options of the scenario, but the caller gets back what it gave.
        let parts = OnceBox::with_value(Box::new((scenario, extras)));
        Player { parts: Arc::new(parts), ..Player::of(run) }
    }

    /// `Some` if [`Player::run_to_end`] has passed only with earlier rules. World and trace are then those of that run,
    /// and say nothing about today's server.
    pub fn earlier_rules(&self) -> Option<&EarlierRules> {
        self.earlier_rules.as_ref()
    }

    /// The run as a scenario, without pictures and anchors.
    #[deprecated(note = "may lose parts of the run; use `run`, or `Run::to_parts`, which reports a loss")]
    pub fn scenario(&self) -> &Scenario {
        &self.parts().0
    }

    /// What the scenario has besides. The initial state and whether clients stay are missing. A full or lost disk
    /// appears as a crash, and a lossy network as a slow one.
    #[deprecated(note = "may lose parts of the run; use `run`, or `Run::to_parts`, which reports a loss")]
    pub fn extras(&self) -> &Extras {
        &self.parts().1
    }

    fn parts(&self) -> &(Scenario, Extras) {
        self.parts.get_or_init(|| Box::new(self.run.to_parts_lossy()))
    }

    /// Becomes the player of the newest earlier rules with which the run passes. Returns `error` if there are none.
    pub(super) fn repeat_with_earlier_rules(&mut self, error: ScenarioError) -> Result<(), ScenarioError> {
        for edition in Edition::candidates_for_unnamed() {
            let mut earlier = Player::of(self.run().clone().with_setup(|setup| setup.in_edition(edition)));
            if earlier.run_remaining_steps().is_ok() {
                earlier.earlier_rules = Some(EarlierRules { edition, error });
                *self = earlier;
                return Ok(());
            }
        }
        Err(error)
    }
}
