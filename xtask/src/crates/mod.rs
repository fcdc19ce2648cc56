//! `cargo xtask package --crates`: packs all crates for crates.io.
//!
//! A crate can only contain files of its own folder, and the built lab is not in git. So the crates are packed from a
//! copy of the repository that has these files in their folders.

mod page;
pub mod publish;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::progress::ProgressLine;
use crate::workspace::{self, cargo, empty, read_text, root, target, walk};
use crate::{run, setup};

const COMMAND_TIMEOUT: Duration = Duration::from_secs(900);

/// The limit of crates.io for one crate.
const MAX_CRATE_BYTES: u64 = 10 << 20;

/// What is copied into crates: the beginning of a path, and the folder that it is put below.
const BUNDLED: [(&str, &str); 6] = [
    ("dist/", "native/bundled"),
    ("static/scenarios/", "native/bundled"),
    ("static/texts/en/scenario-file.json", "native/bundled"),
    ("static/scenarios/", "web/model"),
    ("static/search-words.txt", "web/model"),
    ("static/texts/", "web/model"),
];

/// A crate of the workspace that is published.
#[derive(Debug)]
struct Crate {
    name: String,
    description: String,
    folder: PathBuf,
    /// The crates that have to be in the registry before it.
    needs: Vec<String>,
}

/// The copy of the repository from which the crates are packed and published.
fn source() -> PathBuf {
    target().join("crates/source")
}

/// Packs the crates, with the lab that is in `dist/`. Returns their paths.
///
/// # Errors
/// Cargo fails, a file can't be copied, or a crate is too large.
pub fn build(progress: &ProgressLine) -> Result<Vec<PathBuf>> {
    setup::git_clone()?;
    let out = empty(&target().join("crates"))?;
    let source = source();
    copy_source(&source)?;

    let repository = repository(progress)?;
    for one in published(&source, progress)? {
        page::write(&one, repository.as_deref())?;
    }

    let mut package = cargo();
    package.current_dir(&source).env("CARGO_TARGET_DIR", &out);
    package.args(["package", "--locked", "--no-verify", "--workspace"]);
    package.args(["xtask*", "zebu-example-driver"].map(|name| format!("--exclude={name}")));
    run::require_success(&mut package, progress, COMMAND_TIMEOUT)?;

    let folder = out.join("package");
    let names = walk(&folder)?.into_iter().filter(|name| name.ends_with(".crate") && !name.contains('/'));
    let crates: Vec<_> = names.map(|name| folder.join(name)).collect();
    for file in &crates {
        let bytes = file.metadata().with_context(|| format!("can't read {}", file.display()))?.len();
        ensure!(bytes <= MAX_CRATE_BYTES, "{} has {bytes} bytes; crates.io takes {MAX_CRATE_BYTES}", file.display());
    }
    Ok(crates)
}

fn published(workspace: &Path, progress: &ProgressLine) -> Result<Vec<Crate>> {
    let mut command = cargo();
    command.current_dir(workspace).args(["metadata", "--format-version", "1", "--no-deps", "--quiet"]);
    let output = run::require_success(&mut command, progress, COMMAND_TIMEOUT)?;

    // There may be warnings before it.
    let json = output.lines().find(|line| line.starts_with('{')).context("`cargo metadata` printed no JSON")?;
    let metadata: Value = serde_json::from_str(json).context("`cargo metadata` printed invalid JSON")?;
    let packages = metadata["packages"].as_array().context("`cargo metadata` lists no packages")?;
    Ok(packages.iter().filter(|package| package["publish"].is_null()).map(Crate::from).collect())
}

impl From<&Value> for Crate {
    fn from(package: &Value) -> Crate {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();

        // Cargo leaves out a dependency of the tests that has only a path.
        let dependencies = package["dependencies"].as_array().into_iter().flatten();
        let own = dependencies.filter(|dependency| dependency["path"].is_string() && dependency["req"] != "*");
        Crate {
            name: text(&package["name"]),
            description: text(&package["description"]),
            folder: PathBuf::from(text(&package["manifest_path"])).with_file_name(""),
            needs: own.map(|dependency| text(&dependency["name"])).collect(),
        }
    }
}

/// The web address of the repository that this one was cloned from.
fn repository(progress: &ProgressLine) -> Result<Option<String>> {
    let mut git = Command::new("git");
    git.current_dir(root()).args(["remote", "get-url", "origin"]);
    let origin = run::capture(&mut git, progress, COMMAND_TIMEOUT)?;
    Ok(page::web_address(origin.output.trim()))
}

fn copy_source(source: &Path) -> Result<()> {
    let files = workspace::files()?;
    files.iter().try_for_each(|file| copy(file, source))?;

    let lab: Vec<_> = walk(&root().join("dist"))?.iter().map(|name| format!("dist/{name}")).collect();
    for (start, folder) in BUNDLED {
        let mut wanted = files.iter().chain(&lab).filter(|file| file.starts_with(start));
        wanted.try_for_each(|file| copy(file, &source.join(folder)))?;
    }
    let mut packages = files.iter().filter_map(|file| file.strip_suffix("/Cargo.toml"));
    packages.try_for_each(|package| copy("LICENSE", &source.join(package)))?;

    let write = |name, text| fs::write(source.join(name), text).with_context(|| format!("can't write {name}"));
    workspace::commit().map_or(Ok(()), |commit| write("native/bundled/commit", commit))?;
    let manifest = read_text(&root().join("native/Cargo.toml"))?;
    write("native/Cargo.toml", manifest + &release_profile(&read_text(&root().join("Cargo.toml"))?))
}

/// The tables of the profile `release`. A packaged crate doesn't inherit them, and the server would be slower.
fn release_profile(manifest: &str) -> String {
    let tables = manifest.split("\n[").filter(|table| table.starts_with("profile.release"));
    tables.map(|table| format!("\n[{table}\n")).collect()
}

/// Copies a file of the repository to the same path below `folder`.
fn copy(file: &str, folder: &Path) -> Result<()> {
    let to = folder.join(file);
    let copied = fs::create_dir_all(to.parent().unwrap_or(folder)).and_then(|()| fs::copy(root().join(file), &to));
    copied.map(drop).with_context(|| format!("can't copy {file} to {}", to.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_release_profile_is_taken() {
        let profile = release_profile(&read_text(&root().join("Cargo.toml")).unwrap());
        let tables: Vec<_> = profile.lines().filter(|line| line.starts_with('[')).collect();
        assert_eq!(tables, ["[profile.release]", "[profile.release.package]"]);
        assert!(profile.contains("codegen-units = 1"));
    }
}
