//! Reads and writes the [`Extras`] in the JSON of a scenario or a saved run.

use crate::names::FAULT_ACTIONS;
use crate::problem::{Mistake, Name, Problem};
use crate::refusal;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use zebu_core::edition::Edition;
use zebu_core::scenario::Extras;
use zebu_core::sim::PublishedBug;
use zebu_core::sim::deployment::{Deployment, Preset};

/// The fields of `world` that a deployment doesn't decide.
pub const OWN_SETTINGS: [&str; 2] = ["seed", "broken"];

/// Takes the extras out of `json`, so that the core's types can read the rest. Mistakes get their line from `text`.
///
/// # Errors
/// The first mistake in them.
pub fn take(json: &mut Value, text: &str) -> Result<Extras, Problem> {
    let mut extras = match json.as_object_mut().and_then(|fields| fields.remove("deployment")) {
        Some(written) => Extras::deployed(read_deployment(&written, text)?)
            .map_err(|error| Problem::at(text, "/deployment", Mistake::Deployment(error)))?,
        None => Extras::default(),
    };
    if let Some(written) = json.as_object_mut().and_then(|fields| fields.remove("bug")) {
        extras.bug = read_bug(&written, text)?;
    }
    let written = json.as_object_mut().and_then(|fields| fields.remove("edition"));
    let unknown = || Problem::at(text, "/edition", Mistake::Range(1, Edition::CURRENT.number()));
    extras.edition =
        written.map_or(Some(Edition::unnamed()), |number| Edition::numbered(number.as_u64()?)).ok_or_else(unknown)?;

    let steps = json.get_mut("steps").and_then(Value::as_array_mut);
    for (index, step) in steps.into_iter().flatten().enumerate() {
        if let Some(action) = step.get_mut("do").filter(|action| is_fault_command(action)) {
            extras.fault_steps.push((index, read_part(action, &format!("/steps/{index}/do"), text)?));
            *action = json!({ "events": 0 });
        }
    }
    Ok(extras)
}

/// The reverse of [`take`], for a JSON object.
pub fn write(extras: &Extras, json: &mut Value) {
    if let Some(deployment) = extras.deployment() {
        json["deployment"] = preset_of(deployment).map_or_else(|| to_json(deployment), |preset| preset.name().into());
        if let Some(Value::Object(world)) = json.get_mut("world") {
            world.retain(|field, _| OWN_SETTINGS.contains(&field.as_str()));
        }
    }
    if let Some(bug) = extras.bug {
        json["bug"] = bug.name().into();
    }
    if extras.edition != Edition::unnamed() {
        json["edition"] = extras.edition.number().into();
    }

    for (index, command) in &extras.fault_steps {
        if let Some(action) = json.pointer_mut(&format!("/steps/{index}/do")) {
            *action = to_json(command);
        }
    }
}

/// Whether an action is about a timed fault.
pub fn is_fault_command(action: &Value) -> bool {
    FAULT_ACTIONS.iter().any(|name| action.get(name).is_some())
}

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

fn read_deployment(written: &Value, text: &str) -> Result<Deployment, Problem> {
    let Some(name) = written.as_str() else { return read_part(written, "/deployment", text) };
    Preset::named(name).map(Preset::deployment).ok_or_else(|| {
        let known: Vec<&str> = Preset::ALL.iter().map(|preset| preset.name()).collect();
        Problem::at(text, "/deployment", Mistake::Unknown(Name::new(name, &known)))
    })
}

/// Reads the part of a file with this JSON pointer.
pub(crate) fn read_part<T: DeserializeOwned>(part: &Value, path: &str, text: &str) -> Result<T, Problem> {
    // Only errors from a text have a position.
    let line = part.to_string();
    serde_json::from_str(&line).map_err(|error| refusal::of_content(text, path, &line, &error))
}

/// By way of text, so that the lab has only one writer for each type.
pub(crate) fn to_json(value: &impl Serialize) -> Value {
    serde_json::to_string(value).and_then(|text| serde_json::from_str(&text)).expect("all of its keys are strings")
}
