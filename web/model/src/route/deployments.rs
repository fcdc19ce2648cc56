//! Deployments in the address of the page Explore: `#/explore/FIRST/SECOND`.
//!
//! Each is the name of a preset, or its JSON in base64url.

use zebu_core::sim::deployment::{Deployment, DeploymentError, Preset};
use zebu_scenario_file::{base64url, from_base64url};

pub const MAX_DEPLOYMENTS: usize = 2;

/// More than the largest valid deployment needs.
const MAX_PART_LENGTH: usize = 100_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkError {
    /// It is cut short or was changed.
    Damaged,
    /// It describes a deployment that can't be simulated.
    Deployment(DeploymentError),
}

/// The valid deployments in the parts of an address. There may be none.
pub(super) fn read_all(parts: &str) -> Result<Vec<Deployment>, LinkError> {
    let parts = parts.split('/').filter(|part| !part.is_empty());
    if parts.clone().count() > MAX_DEPLOYMENTS {
        return Err(LinkError::Damaged);
    }
    parts.map(read).collect()
}

pub(super) fn write(deployment: &Deployment) -> String {
    match Preset::named(&deployment.name) {
        Some(preset) if preset.deployment() == *deployment => preset.name().into(),
        Some(_) | None => base64url(serde_json::to_string(deployment).expect("it has no maps").as_bytes()),
    }
}

fn read(part: &str) -> Result<Deployment, LinkError> {
    if let Some(preset) = Preset::named(part) {
        return Ok(preset.deployment());
    }
    if part.len() > MAX_PART_LENGTH {
        return Err(LinkError::Damaged);
    }

    let json = from_base64url(part).and_then(|bytes| String::from_utf8(bytes).ok()).ok_or(LinkError::Damaged)?;
    let deployment: Deployment = serde_json::from_str(&json).map_err(|_| LinkError::Damaged)?;
    deployment.validate().map_err(LinkError::Deployment)?;
    Ok(deployment)
}
