//! Tells how to open a failed run in the lab: with a link, or with a file if the link would be too long.

use serde_json::{Value, json};
use std::io::Write;
use std::path::PathBuf;
use std::time::UNIX_EPOCH;
use zebu_core::scenario::Extras;
use zebu_core::scenario::failed_run::{FailedRun, fragment};
use zebu_core::sim::WorldSpec;
use zebu_server::platform::file::with_mode;
use zebu_server::platform::user::TEMP_VARIABLE;
use zebu_server::support::files::FileError;

/// The default address of `zebu lab`.
pub const LAB: &str = "http://127.0.0.1:8080/";

/// Some terminals don't open longer links.
const LONGEST_LINK: usize = 2000;

/// Why a run can't be passed to the lab.
#[derive(Debug, thiserror::Error)]
enum LinkError {
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    #[error("{0}; set {TEMP_VARIABLE} to a directory that you can write to")]
    File(#[from] FileError),
}

/// The lines to print, without a line end after the last.
pub fn instructions(run: &FailedRun) -> String {
    instructions_with(run, &Extras::default())
}

/// Like [`instructions`], for a scenario with extras.
pub fn instructions_with(run: &FailedRun, extras: &Extras) -> String {
    link_or_file(run, extras).unwrap_or_else(|error| format!("can't save the run for the lab: {error}"))
}

fn link_or_file(run: &FailedRun, extras: &Extras) -> Result<String, LinkError> {
    let mut json = serde_json::to_value(run)?;
    if let Some(file) = json.get_mut("f") {
        zebu_scenario_file::extras::write(extras, file);
    }

    let defaults = serde_json::to_value(WorldSpec::default())?;
    for place in ["/w", "/f/world"] {
        if let Some(Value::Object(spec)) = json.pointer_mut(place) {
            spec.retain(|key, value| defaults.get(key) != Some(value));
        }
    }
    if let Some(Value::Object(sweep)) = json.pointer_mut("/w/sweep") {
        sweep.retain(|_, value| ![json!(false), json!(0), json!("")].contains(value));
    }
    let steps = match run.steps_left() {
        1 => "one step".into(),
        steps => format!("{steps} steps"),
    };
    let link = format!("{LAB}{}", fragment(&json.to_string()));
    let how = if link.len() <= LONGEST_LINK {
        format!("start `zebu lab` and open:\n  {link}")
    } else {
        let path = save("run", &json!({ "format": "zebu-run", "run": json }).to_string())?;
        format!("run:\n  zebu lab {}", path.display())
    };
    Ok(format!("to view this run in the lab (paused {steps} before the failure), {how}"))
}

/// Writes a new JSON file in the temporary directory, with `kind` in its name.
pub fn save(kind: &str, text: &str) -> Result<PathBuf, FileError> {
    let millis = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
    let path = std::env::temp_dir().join(format!("zebu-{kind}-{millis}-{}.json", std::process::id()));
    // Other users can write to this directory, so an existing file or link is never opened.
    let file = with_mode(0o600).write(true).create_new(true).open(&path);
    file.and_then(|mut file| file.write_all(text.as_bytes())).map_err(FileError::new("can't write", &path))?;
    Ok(path)
}
