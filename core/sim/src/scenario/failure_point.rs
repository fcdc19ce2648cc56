//! Finds the step in which a run fails, so that the lab can open the run just before it.

use crate::scenario::player::{Player, Progress};
use crate::scenario::setup::Setup;
use crate::sim::sweep::{self, Sweep};
use crate::sim::{World, WorldSpec};

/// The last moment that the lab opens.
pub const LAST_MOMENT: u64 = 200_000;

/// Where a run fails. Its steps are those of the lab: an event, or the end of a step of a scenario.
#[derive(Clone, Debug)]
pub struct FailurePoint {
    setup: Setup,
    /// The step that fails, counted from 1.
    step: u64,
    digest: u64,
}

impl FailurePoint {
    /// That of a seed; `None` if it violates nothing. `steps` counts the steps that have begun, so that a caller who
    /// catches a panic can use [`FailurePoint::of_step`].
    pub fn of_seed(sweep: &Sweep, seed: u64, steps: &mut u64) -> Option<FailurePoint> {
        let mut world = world_of(sweep, seed);
        *steps = 0;
        while world.is_sweeping() {
            *steps += 1;
            world.step()?;
        }
        let (rule, why) = world.checks().first()?;

        // The lab has no model to find this violation again, so the options carry it.
        let mut spec = sweep.spec(seed);
        if let Some(options) = &mut spec.sweep
            && options.model
        {
            options.found_at = *steps;
            options.found_rule = rule.name().into();
            options.found_why = why.into();
        }
        Some(FailurePoint { setup: Setup::new(spec), ..FailurePoint::of_step(sweep, seed, *steps) })
    }

    /// That of a seed that fails in this step, counted from 1.
    pub fn of_step(sweep: &Sweep, seed: u64, step: u64) -> FailurePoint {
        let mut world = world_of(sweep, seed);
        for _ in 0..moment_before(step) {
            world.step();
        }

        FailurePoint { setup: Setup::new(sweep.spec(seed)), step, digest: world.view().digest() }
    }

    /// The first failed step or unexpected violation of a player at its beginning; `None` if its run passes.
    pub fn of_player(start: &Player) -> Option<FailurePoint> {
        let step = failing_step(start.clone())?;

        let mut player = start.clone();
        for _ in 0..moment_before(step) {
            player.advance().expect("the same run has passed this step before");
            player.trace();
        }

        Some(FailurePoint { setup: start.run().setup().clone(), step, digest: player.world().view().digest() })
    }

    /// What the run begins with. For a seed of a sweep, [`sweep::draw`] adds the other options.
    pub fn setup(&self) -> &Setup {
        &self.setup
    }

    /// The moment at which the lab opens the run.
    pub fn moment(&self) -> u64 {
        moment_before(self.step)
    }

    /// The digest of the view at that moment. With it, a lab of another build notices that its run differs.
    pub fn digest(&self) -> u64 {
        self.digest
    }

    /// The number of steps from that moment to the failure: 1, unless the failure is after [`LAST_MOMENT`].
    pub fn steps_left(&self) -> u64 {
        self.step - self.moment()
    }
}

fn moment_before(step: u64) -> u64 {
    step.saturating_sub(1).min(LAST_MOMENT)
}

fn world_of(sweep: &Sweep, seed: u64) -> World {
    World::new(WorldSpec { trace: false, ..sweep::draw(sweep.spec(seed)) })
}

fn failing_step(mut player: Player) -> Option<u64> {
    let may_violate = player.run().breaks_a_rule();

    let mut step = 0;
    while may_violate || player.world().violated().is_none() {
        step += 1;
        match player.advance() {
            // The records of a long run would fill the memory.
            Ok(Progress::Event(_) | Progress::StepDone(_)) => drop(player.trace()),
            Ok(Progress::Finished) => return None,
            Err(_) => break,
        }
    }
    Some(step)
}
