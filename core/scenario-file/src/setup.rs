//! Reads and writes a [`Setup`]. Scenario files, saved runs and drafts have the same fields for it.

use crate::json::{read_part, to_json};
use crate::phrase::Phrase;
use crate::problem::{Mistake, Name, Problem};
use crate::{edition, refusal};
use serde_json::{Value, json};
use zebu_core::scenario::Setup;
use zebu_core::sim::deployment::{Deployment, Preset};
use zebu_core::sim::initial_state::InitialStateError;
use zebu_core::sim::{PublishedBug, WorldSpec};

/// The value of `clients_stay` for [`Setup::with_clients_on_islands`].
const ALWAYS: &str = "always";

/// Adds the fields `deployment`, `initial_state`, `clients_stay`, `curator` and `bug` of `json` to `spec`.
/// Mistakes get their line from `text`.
///
/// # Errors
/// The first mistake in them.
pub fn read(spec: WorldSpec, json: &Value, text: &str) -> Result<Setup, Problem> {
    edition::check(json, text)?;
    let setup = Setup::new(spec).with_bug(read_bug(&json["bug"], text)?);

    let setup = match json.get("clients_stay") {
        Some(written) if written == ALWAYS => setup.with_clients_on_islands(),
        Some(written) => setup.with_staying_clients(read_part(written, "/clients_stay", text)?),
        None => setup,
    };

    let setup = match json.get("curator") {
        Some(written) => setup.with_curator_clients(read_part(written, "/curator", text)?),
        None => setup,
    };

    let setup = match json.get("deployment") {
        Some(written) => setup
            .with_deployment(read_deployment(written, text)?)
            .map_err(|error| Problem::at(text, "/deployment", Mistake::Deployment(error)))?,
        None => setup,
    };

    let Some(written) = json.get("initial_state") else { return Ok(setup) };
    setup.with_initial_state(read_part(written, "/initial_state", text)?).map_err(|error| {
        let path = match error {
            InitialStateError::Field(server, field, _) => format!("/initial_state/{}/{}", server.0 - 1, field.name()),
            _ => "/initial_state".into(),
        };
        Problem::at(text, &path, Mistake::InitialState(error))
    })
}

/// The reverse of [`read`], for a JSON object.
pub fn write(setup: &Setup, json: &mut Value) {
    if let Some(deployment) = setup.deployment() {
        json["deployment"] = preset_of(deployment).map_or_else(|| to_json(deployment), |preset| preset.name().into());
    }
    if let Some(state) = setup.initial_state() {
        json["initial_state"] = to_json(state);
    }
    if setup.clients_stay() {
        json["clients_stay"] = if setup.has_clients_on_islands() { ALWAYS.into() } else { true.into() };
    }
    if setup.has_curator_clients() {
        json["curator"] = true.into();
    }
    if let Some(bug) = setup.bug() {
        json["bug"] = bug.name().into();
    }
}

/// The options that are neither the default nor decided by the deployment.
pub fn own_settings(setup: &Setup) -> Value {
    let (mut json, usual) = (to_json(setup.spec()), to_json(&WorldSpec::default()));
    if let Value::Object(settings) = &mut json {
        let is_own = |name: &str| setup.deployment().is_none() || OWN_SETTINGS.contains(&name);
        settings.retain(|name, value| is_own(name) && usual.get(name) != Some(value));
    }
    if let Some(Value::Object(sweep)) = json.get_mut("sweep") {
        sweep.retain(|_, value| ![json!(false), json!(0), json!("")].contains(value));
    }
    json
}

/// The fields of `world` that a deployment doesn't decide.
pub(crate) const OWN_SETTINGS: [&str; 2] = ["seed", "broken"];

pub(crate) fn preset_of(deployment: &Deployment) -> Option<Preset> {
    Preset::named(&deployment.name).filter(|preset| preset.deployment() == *deployment)
}

fn read_bug(written: &Value, text: &str) -> Result<Option<PublishedBug>, Problem> {
    if written.is_null() {
        return Ok(None);
    }

    let name = written.as_str().map_or_else(|| written.to_string(), str::to_owned);
    PublishedBug::named(&name).map(Some).ok_or_else(|| {
        let known: Vec<&str> = PublishedBug::ALL.iter().map(|bug| bug.name()).collect();
        Problem::at(text, "/bug", Mistake::Unknown(Name::new(&name, &known)))
    })
}

/// Reads a JSON file that is a deployment, or has the field `deployment`. `None` for a scenario without one.
///
/// # Errors
/// The first mistake in its form. Its values are not checked.
pub fn deployment_in(text: &str) -> Result<Option<Deployment>, Problem> {
    let json: Value = serde_json::from_str(text).map_err(|error| refusal::of_syntax(text, &error))?;
    match json.get("deployment") {
        Some(written) => read_deployment(written, text).map(Some),
        None if json.get("steps").is_some() => Ok(None),
        // Serde would take a list for the fields in their order.
        None if !json.is_object() => Err(Problem::of_file(Mistake::Form(Phrase::FormObject))),
        None => read_part(&json, "", text).map(Some),
    }
}

fn read_deployment(written: &Value, text: &str) -> Result<Deployment, Problem> {
    let Some(name) = written.as_str() else { return read_part(written, "/deployment", text) };
    Preset::named(name).map(Preset::deployment).ok_or_else(|| {
        let known: Vec<&str> = Preset::ALL.iter().map(|preset| preset.name()).collect();
        Problem::at(text, "/deployment", Mistake::Unknown(Name::new(name, &known)))
    })
}

/// One more than free mode offers, because a lesson has so many.
const MAX_OBSERVERS: u32 = 3;

/// The first setting that the lab can't run: its path in a file, and its lowest and highest value.
pub fn setting_out_of_range(setup: &Setup) -> Option<(&'static str, u64, u64)> {
    // A deployment has its own limits.
    if setup.deployment().is_some() {
        return None;
    }

    let spec = setup.spec();
    let settings = [
        ("servers", spec.servers.into(), 1, 9),
        ("observers", spec.observers.into(), 0, MAX_OBSERVERS.into()),
        ("latency/max_us", spec.latency.max_us, spec.latency.min_us, 60_000_000),
        ("client_latency/max_us", spec.client_latency.max_us, spec.client_latency.min_us, 60_000_000),
        ("disk_sync/max_us", spec.disk_sync.max_us, spec.disk_sync.min_us, 60_000_000),
        ("tick_ms", spec.tick_ms.into(), 10, 60_000),
        ("init_limit", spec.init_limit.into(), 1, 1000),
        ("sync_limit", spec.sync_limit.into(), 1, 1000),
        ("max_notification_ms", spec.max_notification_ms.into(), 100, 600_000),
        ("session_ms", u64::try_from(spec.session_ms).unwrap_or(0), 100, 3_600_000),
        ("snap_count", spec.snap_count.into(), 1, 10_000_000),
        ("commit_log_count", spec.commit_log_count as u64, 1, 1_000_000),
        ("drift_ppm", spec.drift_ppm.into(), 0, 500_000),
        ("power_loss_ppm", spec.power_loss_ppm.into(), 0, 1_000_000),
    ];
    let wrong = settings.into_iter().find(|(_, value, low, high)| !(low..=high).contains(&value));
    wrong.map(|(path, _, low, high)| (path, low, high))
}
