//! Deployments in the address of the page Explore: `#/explore/FIRST/SECOND`.
//!
//! Each is the name of a preset, or its JSON in base64url.

use crate::route::{base64url, from_base64url};
use zebu_core::sim::deployment::{Deployment, DeploymentError, Preset};

/// The address of the page without a deployment.
pub const ADDRESS: &str = "#/explore";

/// The most deployments on the page.
pub const MOST_DEPLOYMENTS: usize = 2;

/// More than the largest valid deployment needs.
const LONGEST_PART: usize = 100_000;

/// Why an address has no deployments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkError {
    /// It is cut short or was changed.
    Damaged,
    /// It describes a deployment that can't be simulated.
    Deployment(DeploymentError),
}

/// The address that opens one deployment, or compares two.
pub fn link(deployments: &[Deployment]) -> String {
    deployments.iter().fold(ADDRESS.into(), |address, deployment| address + "/" + &write(deployment))
}

/// Whether an address belongs to the page.
pub fn is_asked(hash: &str) -> bool {
    parts(hash).next() == Some("explore")
}

/// The valid deployments of an address. There may be none.
///
/// # Errors
/// The first one that can't be used.
pub fn parse(hash: &str) -> Result<Vec<Deployment>, LinkError> {
    if parts(hash).skip(1).count() > MOST_DEPLOYMENTS {
        return Err(LinkError::Damaged);
    }
    parts(hash).skip(1).map(read).collect()
}

fn parts(hash: &str) -> impl Iterator<Item = &str> {
    let path = hash.split_once('?').map_or(hash, |(path, _)| path);
    path.trim_start_matches('#').split('/').filter(|part| !part.is_empty())
}

fn write(deployment: &Deployment) -> String {
    match Preset::named(&deployment.name) {
        Some(preset) if preset.deployment() == *deployment => preset.name().into(),
        Some(_) | None => base64url(serde_json::to_string(deployment).expect("it has no maps").as_bytes()),
    }
}

fn read(part: &str) -> Result<Deployment, LinkError> {
    if let Some(preset) = Preset::named(part) {
        return Ok(preset.deployment());
    }
    if part.len() > LONGEST_PART {
        return Err(LinkError::Damaged);
    }

    let json = from_base64url(part).and_then(|bytes| String::from_utf8(bytes).ok()).ok_or(LinkError::Damaged)?;
    let deployment: Deployment = serde_json::from_str(&json).map_err(|_| LinkError::Damaged)?;
    deployment.validate().map_err(LinkError::Deployment)?;
    Ok(deployment)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deployments_survive_their_address() {
        let mut own = Preset::ThreeRegions.deployment();
        own.name = "北京 / <b>?".into();
        let both = vec![Preset::TwoSites.deployment(), own];

        assert!(link(&both).starts_with("#/explore/two-sites/"));
        assert_eq!(parse(&link(&both)), Ok(both));
        assert_eq!(parse("#/explore/?from=mail"), Ok(Vec::new()));
        assert!(is_asked(ADDRESS) && !is_asked("#/explored") && !is_asked("#/s/explore"));
    }

    #[test]
    fn damaged_addresses_and_invalid_deployments_are_refused() {
        let mut observers = Preset::OneSite.deployment();
        observers.servers.iter_mut().for_each(|server| server.observer = true);
        let address = link(&[observers]);

        assert_eq!(parse(&address), Err(LinkError::Deployment(DeploymentError::NoQuorum)));
        for damaged in [&address[..80], "#/explore/四", "#/explore/one-site/one-site/one-site"] {
            assert_eq!(parse(damaged), Err(LinkError::Damaged), "{damaged}");
        }
    }
}
