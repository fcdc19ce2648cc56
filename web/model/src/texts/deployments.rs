//! The names of deployments, and why one is refused.

use crate::texts::{Key, Texts};
use std::ops::RangeInclusive;
use zebu_core::sim::deployment::{Deployment, DeploymentError, Location, Preset};

/// The name of a deployment. That of a preset is translated.
pub fn name(texts: &Texts, deployment: &Deployment) -> String {
    match Preset::named(&deployment.name) {
        Some(preset) => texts.named(&format!("deployment.preset.{}", preset.name())),
        None if deployment.name.is_empty() => texts.t(Key::DeploymentUnnamed),
        None => deployment.name.clone(),
    }
}

/// Why a deployment can't be simulated, and what to do.
pub fn refusal(texts: &Texts, error: &DeploymentError) -> String {
    let of_location = |key: &str, location: &Location| match location {
        Location::Server(id) => texts.fill_named(&format!("{key}-server"), &[("id", id)]),
        Location::Site(name) => texts.fill_named(&format!("{key}-site"), &[("name", name)]),
    };
    match error {
        DeploymentError::OutOfRange { setting, allowed, .. } => out_of_range(texts, setting, allowed),
        DeploymentError::InvalidName => texts.t(Key::DeploymentInvalidName),
        DeploymentError::InvalidHost(id) => texts.fill(Key::DeploymentInvalidHost, &[("id", id)]),
        DeploymentError::Duplicate(location) => of_location("deployment.duplicate", location),
        DeploymentError::Unknown(location) => of_location("deployment.unknown", location),
        DeploymentError::MixedRoundTrip => texts.t(Key::DeploymentMixedRoundTrip),
        DeploymentError::Members(reason) => texts.fill(Key::DeploymentMembers, &[("reason", reason)]),
        DeploymentError::NoQuorum => texts.t(Key::DeploymentNoQuorum),
        DeploymentError::CannotLead(id) => texts.fill(Key::DeploymentCannotLead, &[("id", id)]),
    }
}

/// The name of a field of a deployment. A key of `zoo.cfg` stays as it is.
pub fn setting(texts: &Texts, field: &str) -> String {
    let key = format!("deployment.setting.{field}");
    if texts.has(&key) { texts.named(&key) } else { field.into() }
}

/// Microseconds as milliseconds, with as many decimals as they need.
pub fn milliseconds(us: u32) -> String {
    format!("{}.{:03}", us / 1000, us % 1000).trim_end_matches('0').trim_end_matches('.').into()
}

fn out_of_range(texts: &Texts, field: &str, allowed: &RangeInclusive<u32>) -> String {
    let shown = |value: u32| if field.ends_with("us") { milliseconds(value) } else { value.to_string() };
    let (low, high) = (shown(*allowed.start()), shown(*allowed.end()));
    texts.fill(Key::DeploymentOutOfRange, &[("setting", &setting(texts, field)), ("low", &low), ("high", &high)])
}
