//! The names of deployments, and why one is refused.

use crate::texts::{Key, Texts};
use std::ops::RangeInclusive;
use zebu_core::sim::deployment::{Assumed, Deployment, DeploymentError, Location, Preset};

/// The name of a deployment. That of a preset is translated.
pub fn name(texts: &Texts, deployment: &Deployment) -> String {
    match Preset::named(&deployment.name) {
        Some(known) => preset(texts, known),
        None if deployment.name.is_empty() => texts.t(Key::DeploymentUnnamed),
        None => deployment.name.clone(),
    }
}

pub fn preset(texts: &Texts, preset: Preset) -> String {
    texts.t(match preset {
        Preset::OneSite => Key::DeploymentPresetOneSite,
        Preset::TwoSites => Key::DeploymentPresetTwoSites,
        Preset::TieBreaker => Key::DeploymentPresetTieBreaker,
        Preset::ThreeRegions => Key::DeploymentPresetThreeRegions,
    })
}

/// The sentence that lists what real servers didn't tell, if there is any.
pub fn assumed(texts: &Texts, deployment: &Deployment) -> Option<String> {
    if deployment.assumed.is_empty() {
        return None;
    }
    let names = Vec::from_iter(deployment.assumed.iter().map(|value| assumed_value(texts, *value)));
    Some(texts.fill(Key::DeploymentAssumed, &[("list", &names.join(&texts.t(Key::ListComma)))]))
}

fn assumed_value(texts: &Texts, value: Assumed) -> String {
    texts.t(match value {
        Assumed::AllServe => Key::DeploymentAssumedAllServe,
        Assumed::Clients => Key::DeploymentAssumedClients,
        Assumed::FewerClients => Key::DeploymentAssumedFewerClients,
        Assumed::Session => Key::DeploymentAssumedSession,
        Assumed::ShortestSession => Key::DeploymentAssumedShortestSession,
        Assumed::Writes => Key::DeploymentAssumedWrites,
        Assumed::Reads => Key::DeploymentAssumedReads,
        Assumed::OneSite => Key::DeploymentAssumedOneSite,
        Assumed::RoundTrips => Key::DeploymentAssumedRoundTrips,
        Assumed::Sync => Key::DeploymentAssumedSync,
        Assumed::Majority => Key::DeploymentAssumedMajority,
        Assumed::ElectionTimeouts => Key::DeploymentAssumedElectionTimeouts,
        Assumed::DataSize => Key::DeploymentAssumedDataSize,
        Assumed::Bandwidth => Key::DeploymentAssumedBandwidth,
        Assumed::ReadOnly => Key::DeploymentAssumedReadOnly,
        // The others are keys of `zoo.cfg`.
        _ => return value.to_string(),
    })
}

/// Why a deployment can't be simulated, and what to do.
pub fn refusal(texts: &Texts, error: &DeploymentError) -> String {
    let of_location = |of_server, of_site, location: &Location| match location {
        Location::Server(id) => texts.fill(of_server, &[("id", id)]),
        Location::Site(name) => texts.fill(of_site, &[("name", name)]),
    };
    match error {
        DeploymentError::OutOfRange { setting, allowed, .. } => out_of_range(texts, setting, allowed),
        DeploymentError::InvalidName => texts.t(Key::DeploymentInvalidName),
        DeploymentError::InvalidHost(id) => texts.fill(Key::DeploymentInvalidHost, &[("id", id)]),
        DeploymentError::Duplicate(location) => {
            of_location(Key::DeploymentDuplicateServer, Key::DeploymentDuplicateSite, location)
        }
        DeploymentError::Unknown(location) => {
            of_location(Key::DeploymentUnknownServer, Key::DeploymentUnknownSite, location)
        }
        DeploymentError::MixedRoundTrip => texts.t(Key::DeploymentMixedRoundTrip),
        DeploymentError::Members(reason) => texts.fill(Key::DeploymentMembers, &[("reason", reason)]),
        DeploymentError::NoQuorum => texts.t(Key::DeploymentNoQuorum),
        DeploymentError::CannotLead(id) => texts.fill(Key::DeploymentCannotLead, &[("id", id)]),
    }
}

/// The name of a number that is out of range. The error names it by its field. A key of `zoo.cfg` stays as it is.
fn setting(texts: &Texts, field: &str) -> String {
    texts.t(match field {
        "servers" => Key::DeploymentSettingServers,
        "sites" => Key::DeploymentSettingSites,
        "clients" => Key::DeploymentSettingClients,
        "local_round_trip_us" => Key::DeploymentSettingLocalRoundTripUs,
        "remote_round_trip_us" => Key::DeploymentSettingRemoteRoundTripUs,
        "round_trips.us" => Key::DeploymentSettingRoundTripsUs,
        "sync_us" => Key::DeploymentSettingSyncUs,
        "tickTime" => Key::DeploymentSettingTickTime,
        "writes_per_second" => Key::DeploymentSettingWritesPerSecond,
        "reads_per_second" => Key::DeploymentSettingReadsPerSecond,
        "session_ms" => Key::DeploymentSettingSessionMs,
        "data_mb" => Key::DeploymentSettingDataMb,
        "bandwidth_mbit" => Key::DeploymentSettingBandwidthMbit,
        _ => return field.into(),
    })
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;

    #[test]
    fn a_number_that_is_out_of_range_is_named_in_the_readers_language() {
        type Change = fn(&mut Deployment);
        let changes: [(Change, Key); 11] = [
            (|all| all.servers.clear(), Key::DeploymentSettingServers),
            (|all| all.sites.clear(), Key::DeploymentSettingSites),
            (|all| all.sites[0].clients = u32::MAX, Key::DeploymentSettingClients),
            (|all| all.local_round_trip_us = u32::MAX, Key::DeploymentSettingLocalRoundTripUs),
            (|all| all.remote_round_trip_us = u32::MAX, Key::DeploymentSettingRemoteRoundTripUs),
            (|all| all.sync_us = u32::MAX, Key::DeploymentSettingSyncUs),
            (|all| all.data_mb = u32::MAX, Key::DeploymentSettingDataMb),
            (|all| all.bandwidth_mbit = 0, Key::DeploymentSettingBandwidthMbit),
            (|all| all.load.writes_per_second = 0, Key::DeploymentSettingWritesPerSecond),
            (|all| all.load.reads_per_second = u32::MAX, Key::DeploymentSettingReadsPerSecond),
            (|all| all.load.session_ms = 0, Key::DeploymentSettingSessionMs),
        ];
        let texts = Texts::load(Lang::Zh);
        for (change, key) in changes {
            let mut deployment = Preset::OneSite.deployment();
            change(&mut deployment);
            let text = refusal(&texts, &deployment.validate().unwrap_err());
            assert!(text.contains(&texts.t(key)), "{key:?}: {text}");
        }
    }
}
