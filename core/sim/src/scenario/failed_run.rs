//! A [`FailurePoint`] as JSON that the lab opens. It is kept for programs that use it, and gets no new fields.
//!
//! Zebu itself writes all links and files with the crate `zebu-scenario-file`.

#![allow(deprecated)]

pub use crate::scenario::failure_point::LAST_MOMENT;

use crate::scenario::{FailurePoint, Player, Scenario};
use crate::sim::WorldSpec;
use crate::sim::sweep::Sweep;
use alloc::format;
use alloc::string::String;
use base64ct::{Base64UrlUnpadded, Encoding};
use serde::Serialize;

/// A run that fails in its next step. Its JSON is what the lab reads as a saved run.
#[deprecated(note = "its JSON lacks deployments, bugs and timed faults; use `FailurePoint` and `zebu-scenario-file`")]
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
    #[serde(rename = "d")]
    digest: String,
    edition: u64,
    #[serde(skip)]
    point: FailurePoint,
}

#[derive(Clone, Debug, Serialize)]
struct Branch {
    #[serde(rename = "e")]
    end: u64,
}

impl FailedRun {
    fn new(point: FailurePoint) -> FailedRun {
        FailedRun {
            version: 1,
            name: None,
            file: None,
            spec: point.setup().spec().clone(),
            branches: [Branch { end: point.moment() }],
            moment: point.moment(),
            digest: format!("{:017x}", point.digest()),
            edition: point.setup().edition().number(),
            point,
        }
    }

    /// Like [`FailurePoint::of_seed`].
    pub fn of_seed(sweep: &Sweep, seed: u64, steps: &mut u64) -> Option<FailedRun> {
        FailurePoint::of_seed(sweep, seed, steps).map(FailedRun::new)
    }

    /// Like [`FailurePoint::of_step`].
    pub fn of_step(sweep: &Sweep, seed: u64, step: u64) -> FailedRun {
        FailedRun::new(FailurePoint::of_step(sweep, seed, step))
    }

    /// The run of a scenario up to its first failed step or unexpected violation; `None` if it passes. The lab knows a
    /// bundled scenario by its name.
    pub fn of_scenario(scenario: &Scenario, is_bundled: bool) -> Option<FailedRun> {
        FailedRun::of_player(&Player::new(scenario.clone()), is_bundled)
    }

    /// Like [`FailedRun::of_scenario`], for a player at its beginning. The JSON lacks the player's extras.
    pub fn of_player(start: &Player, is_bundled: bool) -> Option<FailedRun> {
        let mut run = FailedRun::new(FailurePoint::of_player(start)?);

        let scenario = start.scenario();
        run.name = Some(scenario.name.clone());
        run.spec = scenario.world.clone();
        if !is_bundled {
            run.file = Some(scenario.clone());
        }
        Some(run)
    }

    /// The options of its world. For a seed of a sweep, [`draw`](crate::sim::sweep::draw) adds the others.
    pub fn spec(&self) -> &WorldSpec {
        &self.spec
    }

    /// The moment at which the lab opens it, and the digest of the view there.
    pub fn moment_and_digest(&self) -> (u64, u64) {
        (self.moment, self.point.digest())
    }

    /// The number of steps from where the lab opens to the failure: 1, unless that is after [`LAST_MOMENT`].
    pub fn steps_left(&self) -> u64 {
        self.point.steps_left()
    }
}

/// The end of the lab's address, from `#` on, for the JSON of a [`FailedRun`].
pub fn fragment(json: &str) -> String {
    format!("#/r/{}", Base64UrlUnpadded::encode_string(json.as_bytes()))
}
