//! Compares the public items of the libraries with those of the last release, with cargo-semver-checks.
//!
//! That tool reads the documentation of one crate, and takes an item that has moved to another crate for removed. So it
//! gets the documentation of each crate together with that of the crates that it re-exports.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use serde_json::Value;

use super::COMMAND_TIMEOUT;
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::{cargo, empty, read_text, root, target};
use crate::{run, setup};

/// The commit of the last release, unless `ZEBU_RELEASE` names another one.
const RELEASE: &str = "80dca49";

/// The crates that `zebu-core` re-exports, those that use the others first.
const CORE: [&str; 5] = ["zebu_core", "zebu_sim", "zebu_stream", "zebu_client", "zebu_protocol"];
const SERVER: &str = "zebu_server";

/// More than the ids of any crate's items.
const IDS_PER_CRATE: u64 = 10_000_000;

/// Runs the comparison for each crate of the release.
///
/// # Errors
/// The tool can't be installed, the release is not in the repository, or documentation can't be built.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    let (tool, home) = (setup::semver_checks(progress)?, target().join("test-tools/api"));
    let released = document(&check_out(&home, progress)?, &home.join("released-build"), progress)?;
    let current = document(root(), &home.join("current-build"), progress)?;

    let mut outcome = Outcome::default();
    for name in released.keys() {
        progress.show(name);
        let mut command = Command::new(&tool);
        command.args(["semver-checks", "--release-type", "minor"]);
        for (side, crates) in [("baseline", &released), ("current", &current)] {
            let file = home.join(format!("{side}-{name}.json"));
            fs::write(&file, with_re_exports(name, crates)?.to_string())
                .with_context(|| format!("can't write {}", file.display()))?;
            command.arg(format!("--{side}-rustdoc")).arg(file);
        }
        outcome.add(Outcome::check(run::capture(&mut command, progress, COMMAND_TIMEOUT)?));
    }
    Ok(outcome)
}

fn check_out(home: &Path, progress: &ProgressLine) -> Result<PathBuf> {
    let release = std::env::var("ZEBU_RELEASE").unwrap_or_else(|_| RELEASE.into());
    let (source, archive) = (empty(&home.join("released"))?, home.join("released.tar"));

    let mut git = Command::new("git");
    run::require_success(
        git.current_dir(root()).args(["archive", &release, "--output"]).arg(&archive),
        progress,
        COMMAND_TIMEOUT,
    )?;
    // With their old times, Cargo would take the files of another release for unchanged.
    run::require_success(
        Command::new("tar").arg("-mxf").arg(&archive).arg("-C").arg(&source),
        progress,
        COMMAND_TIMEOUT,
    )?;
    Ok(source)
}

/// The documentation of the libraries as JSON, by the names of their crates.
fn document(source: &Path, built: &Path, progress: &ProgressLine) -> Result<BTreeMap<&'static str, Value>> {
    let lock = read_text(&source.join("Cargo.lock"))?;
    let package = |name: &str| name.replace('_', "-");
    let names: Vec<_> = CORE.into_iter().chain([SERVER]).filter(|name| lock.contains(&package(name))).collect();

    let mut command = cargo();
    command.current_dir(source).env("CARGO_TARGET_DIR", built).args(["doc", "--locked", "--lib", "--no-deps"]);
    command.args(names.iter().map(|name| format!("-p{}", package(name))));
    command.arg("--features=zebu-core/checkpoint,zebu-server/recording,zebu-server/tls").env("RUSTC_BOOTSTRAP", "1");
    command.env(
        "RUSTDOCFLAGS",
        "-Zunstable-options --output-format=json --document-private-items --document-hidden-items --cap-lints=allow",
    );
    run::require_success(&mut command, progress, COMMAND_TIMEOUT)?;

    let read = |name| Ok((name, serde_json::from_str(&read_text(&built.join(format!("doc/{name}.json")))?)?));
    names.into_iter().map(read).collect()
}

/// One crate's documentation, as if the crates below it were its private modules.
fn with_re_exports(name: &str, crates: &BTreeMap<&str, Value>) -> Result<Value> {
    if name == SERVER {
        return crates.get(name).cloned().context("zebu-server is gone");
    }
    let names = CORE.iter().skip_while(|other| **other != name);
    let parts: Vec<&Value> = names.filter_map(|name| crates.get(name)).collect();

    // Each crate numbers the items of the others anew. Kind and path are the same.
    let paths = |part: &'_ Value| {
        let all = part["paths"].as_object().into_iter().flatten();
        let described = |(id, item): (&String, &Value)| {
            Some((id.parse::<u64>().ok()?, format!("{} {}", item["kind"], item["path"]), item["crate_id"] == 0))
        };
        all.filter_map(described).collect::<Vec<_>>()
    };
    let mut defined = BTreeMap::new();
    for (first, part) in (0..).map(|index| index * IDS_PER_CRATE).zip(&parts) {
        defined.extend(paths(part).into_iter().filter(|(.., is_own)| *is_own).map(|(id, path, _)| (path, first + id)));
    }

    let mut merged = (*parts.first().with_context(|| format!("{name} is gone"))?).clone();
    (merged["index"], merged["paths"]) = (serde_json::json!({}), serde_json::json!({}));
    for (first, part) in (0..).map(|index| index * IDS_PER_CRATE).zip(&parts) {
        let foreign = paths(part).into_iter().filter(|(.., is_own)| !is_own);
        let moved: BTreeMap<u64, u64> = foreign.filter_map(|(id, path, _)| Some((id, *defined.get(&path)?))).collect();
        for table in ["index", "paths"] {
            for (id, item) in part[table].as_object().into_iter().flatten() {
                let (id, mut item) = (id.parse::<u64>()?, item.clone());
                if !moved.contains_key(&id) {
                    adapt(&mut item, &|id| moved.get(&id).copied().unwrap_or(first + id));
                    merged[table][(first + id).to_string()] = item;
                }
            }
        }
    }
    Ok(merged)
}

/// Gives an item new ids, and unhides it. In the core, hidden items are old names, and must keep compiling.
fn adapt(value: &mut Value, new_id: &impl Fn(u64) -> u64) {
    match value {
        Value::Number(id) => *value = id.as_u64().map(new_id).into(),
        Value::Array(list) => {
            list.retain(|attribute| attribute["other"] != "#[doc(hidden)]");
            list.iter_mut().for_each(|value| adapt(value, new_id));
        }
        Value::Object(fields) => {
            let with_ids = fields.iter_mut().filter(|(name, _)| !["span", "crate_id", "repr"].contains(&name.as_str()));
            with_ids.for_each(|(_, value)| adapt(value, new_id));
        }
        Value::Null | Value::Bool(_) | Value::String(_) => {}
    }
}
