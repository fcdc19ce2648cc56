//! A run up to the step before its failure, in the format of the lab's links and files.

#![allow(deprecated)]

use crate::scenario::{Player, Progress, Scenario};
use crate::sim::sweep::{self, Sweep};
use crate::sim::{World, WorldSpec};
use alloc::format;
use alloc::string::String;
use base64ct::{Base64UrlUnpadded, Encoding};
use serde::Serialize;
use zebu_protocol::edition::Edition;

/// The last moment that the lab opens.
pub const LAST_MOMENT: u64 = 200_000;

/// A run that fails in its next step. Its JSON is what the lab reads as a saved run.
#[derive(Clone, Debug, Serialize)]
pub struct FailedRun {
    #[serde(rename = "v")]
    version: u32,
    #[serde(rename = "s", skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    #[serde(rename = "f", skip_serializing_if = "Option::is_none")]
    file: Option<Scenario>,
    #[serde(rename = "w")]
    spec: WorldSpec,
    #[serde(rename = "l")]
    branches: [Branch; 1],
    #[serde(rename = "m")]
    moment: u64,
    /// With it, a lab of another build notices that its run differs.
    #[serde(rename = "d")]
    digest: String,
    edition: u64,
    #[serde(skip)]
    step: u64,
    #[serde(skip)]
    view_digest: u64,
}

#[derive(Clone, Debug, Serialize)]
struct Branch {
    #[serde(rename = "e")]
    end: u64,
}

impl FailedRun {
    fn new(spec: WorldSpec, step: u64, digest_at: impl FnOnce(u64) -> u64) -> FailedRun {
        let moment = step.saturating_sub(1).min(LAST_MOMENT);
        let view_digest = digest_at(moment);
        let digest = format!("{view_digest:017x}");
        let (branches, edition) = ([Branch { end: moment }], Edition::CURRENT.number());
        FailedRun { version: 1, name: None, file: None, spec, branches, moment, digest, edition, step, view_digest }
    }

    /// The run of a seed; `None` if it violates nothing. `steps` counts the steps that have begun, so that a caller
    /// who catches a panic can use [`FailedRun::of_step`].
    pub fn of_seed(sweep: &Sweep, seed: u64, steps: &mut u64) -> Option<FailedRun> {
        let mut world = World::new(WorldSpec { trace: false, ..sweep::draw(sweep.spec(seed)) });
        *steps = 0;
        while world.is_sweeping() {
            *steps += 1;
            world.step()?;
        }
        let (rule, why) = world.checks().first()?;
        let mut run = FailedRun::of_step(sweep, seed, *steps);
        if let Some(spec) = run.spec.sweep.as_mut().filter(|spec| spec.model) {
            (spec.found_at, spec.found_rule, spec.found_why) = (*steps, rule.name().into(), why.into());
        }
        Some(run)
    }

    /// The run of a seed that fails in this step, counted from 1.
    pub fn of_step(sweep: &Sweep, seed: u64, step: u64) -> FailedRun {
        FailedRun::new(sweep.spec(seed), step, |moment| {
            let mut world = World::new(WorldSpec { trace: false, ..sweep::draw(sweep.spec(seed)) });
            for _ in 0..moment {
                world.step();
            }
            world.view().digest()
        })
    }

    /// The run of a scenario up to its first failed step or unexpected violation; `None` if it passes. The lab knows a
    /// bundled scenario by its name.
    pub fn of_scenario(scenario: &Scenario, is_bundled: bool) -> Option<FailedRun> {
        FailedRun::of_player(&Player::new(scenario.clone()), is_bundled)
    }

    /// Like [`FailedRun::of_scenario`], for a player at its beginning. The JSON lacks the player's extras.
    pub fn of_player(start: &Player, is_bundled: bool) -> Option<FailedRun> {
        let (scenario, mut player, mut step) = (start.scenario(), start.clone(), 0);
        let may_violate = scenario.breaks_a_rule();
        while may_violate || player.world().violated().is_none() {
            step += 1;
            match player.advance() {
                Ok(Progress::Event(_) | Progress::StepDone(_)) => drop(player.trace()),
                Ok(Progress::Finished) => return None,
                Err(_) => break,
            }
        }
        let run = FailedRun::new(scenario.world.clone(), step, |mut moment| {
            let mut player = start.clone();
            while moment > 0 && player.advance().is_ok() {
                player.trace();
                moment -= 1;
            }
            player.world().view().digest()
        });
        let (name, file) = (Some(scenario.name.clone()), (!is_bundled).then(|| scenario.clone()));
        Some(FailedRun { name, file, edition: start.extras().edition.number(), ..run })
    }

    /// The options of its world. For a seed of a sweep, [`sweep::draw`] adds the others.
    pub fn spec(&self) -> &WorldSpec {
        &self.spec
    }

    /// The moment at which the lab opens it, and the digest of the view there.
    pub fn moment_and_digest(&self) -> (u64, u64) {
        (self.moment, self.view_digest)
    }

    /// The number of steps from where the lab opens to the failure: 1, unless that is after [`LAST_MOMENT`].
    pub fn steps_left(&self) -> u64 {
        self.step - self.moment
    }
}

/// The end of the lab's address, from `#` on, for the JSON of a [`FailedRun`].
pub fn fragment(json: &str) -> String {
    format!("#/r/{}", Base64UrlUnpadded::encode_string(json.as_bytes()))
}
