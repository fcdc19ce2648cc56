//! An experiment as an address of the lab: `#/run/two-sites?seed=1&crash=site:A,after:5000,for:30000&curator=1`.

use crate::json::to_json;
use crate::setup::preset_of;
use crate::{base64url, edition, from_base64url};
use serde_json::Value;
use zebu_core::explore::ExperimentSpec;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{Deployment, Location, Preset};
use zebu_core::sim::timed_fault::{FailureSpec, FaultSpec};

/// How the address of an experiment begins.
pub const PREFIX: &str = "#/run/";

/// The part of the lab's address from `#` on that opens an experiment shortly before its first fault.
pub fn link(experiment: &ExperimentSpec) -> String {
    let ExperimentSpec { deployment, seed, faults, .. } = experiment;
    let mut options = vec![format!("seed={seed}")];
    options.extend(faults.iter().map(|fault| write_fault(fault, deployment)));
    if experiment.has_curator_clients {
        options.push("curator=1".into());
    }
    format!("{PREFIX}{}?{}", write_deployment(deployment), options.join("&"))
}

/// The reverse of [`link`]. It doesn't check that the experiment can run.
///
/// # Errors
/// The part that can't be understood.
pub fn parse(hash: &str) -> Result<ExperimentSpec, &str> {
    let rest = hash.strip_prefix(PREFIX).ok_or(hash)?;
    let (path, query) = rest.split_once('?').unwrap_or((rest, ""));
    let deployment = read_deployment(path.trim_end_matches('/')).ok_or(path)?;

    let (mut seed, mut faults) = (None, Vec::new());
    let mut has_curator_clients = false;
    for option in query.split('&').filter(|option| !option.is_empty()) {
        match option.split_once('=').ok_or(option)? {
            ("seed", number) => seed = Some(number.parse().map_err(|_| option)?),
            ("v", number) if edition::is_earlier_in_address(number).is_some() => {}
            ("curator", "1") => has_curator_clients = true,
            (name, parts) => faults.push(read_fault(name, parts, &deployment).ok_or(option)?),
        }
    }

    let mut experiment = ExperimentSpec::new(deployment, seed.unwrap_or(1), faults);
    experiment.has_curator_clients = has_curator_clients || seed.is_none();
    Ok(experiment)
}

fn write_deployment(deployment: &Deployment) -> String {
    if let Some(preset) = preset_of(deployment) {
        return preset.name().into();
    }

    let (mut json, usual) = (to_json(deployment), to_json(&Deployment::default()));
    for path in ["", "/timeouts", "/load"] {
        if let (Some(Value::Object(fields)), Some(usual)) = (json.pointer_mut(path), usual.pointer(path)) {
            fields.retain(|name, value| usual.get(name) != Some(value));
        }
    }
    base64url(json.to_string().as_bytes())
}

fn read_deployment(text: &str) -> Option<Deployment> {
    Preset::named(text).map(Preset::deployment).or_else(|| {
        let bytes = from_base64url(text)?;
        serde_json::from_str(str::from_utf8(&bytes).ok()?).ok()
    })
}

fn write_fault(fault: &FaultSpec, deployment: &Deployment) -> String {
    let write_location = |location: &Location| match location {
        Location::Server(id) => format!("server:{id}"),
        Location::Site(name) if name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-') => {
            format!("site:{name}")
        }
        Location::Site(name) => format!("site-number:{}", deployment.site_index(name).map_or(0, |index| index + 1)),
    };

    let (name, numbers) = fault.what.name_and_numbers();
    let mut parts: Vec<String> = fault.what.locations().iter().map(write_location).collect();
    parts.extend(numbers.iter().map(u32::to_string));
    parts.push(format!("after:{}", fault.after_ms));
    parts.extend(fault.for_ms.map(|ms| format!("for:{ms}")));
    format!("{name}={}", parts.join(","))
}

fn read_fault(name: &str, parts: &str, deployment: &Deployment) -> Option<FaultSpec> {
    // Some mail and chat programs encode the separators.
    let parts = parts.replace("%2C", ",").replace("%3A", ":");

    let (mut locations, mut numbers, mut after_ms, mut for_ms) = (Vec::new(), Vec::new(), 0, None);
    for part in parts.split(',') {
        match part.split_once(':') {
            None => numbers.push(part.parse().ok()?),
            Some(("server", id)) => locations.push(Location::Server(ServerId(id.parse().ok()?))),
            Some(("site", site)) => locations.push(Location::Site(site.into())),
            Some(("site-number", number)) => {
                let site = deployment.sites.get(number.parse::<usize>().ok()?.checked_sub(1)?)?;
                locations.push(Location::Site(site.name.clone()));
            }
            Some(("after", ms)) => after_ms = ms.parse().ok()?,
            Some(("for", ms)) => for_ms = Some(ms.parse().ok()?),
            Some(_) => return None,
        }
    }
    Some(FaultSpec::new(FailureSpec::from_parts(name, &locations, &numbers)?, after_ms, for_ms))
}
