//! Provides the lab and the scenarios that are embedded in the program, and the commit.
//!
//! `cargo xtask lab` builds the lab into `dist/`. If that has not happened, for example with `cargo install`, a release
//! build builds the lab itself. Other builds do without it, so that they stay quick. The server then shows in the browser
//! how to build the lab.
//!
//! In a crate of `cargo xtask package --crates`, the folder `bundled/` takes the place of the repository.

use std::env;
use std::error::Error;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::time::SystemTime;

/// The folders and files that the lab is built from.
const SOURCE: [&str; 4] = ["Cargo.lock", "core", "static", "web"];

/// What is being built, with the folder that contains `dist/` and `static/`.
enum Source {
    Repository(PathBuf),
    Package(PathBuf),
}

fn main() -> ExitCode {
    match provide() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            println!("cargo::error={error}");
            ExitCode::FAILURE
        }
    }
}

fn provide() -> Result<(), Box<dyn Error>> {
    let (package, out) = (PathBuf::from(env::var("CARGO_MANIFEST_DIR")?), PathBuf::from(env::var("OUT_DIR")?));
    let (bundled, repository) = (package.join("bundled"), package.join(".."));
    let source = if bundled.is_dir() { Source::Package(bundled) } else { Source::Repository(repository) };

    let (Source::Package(root) | Source::Repository(root)) = &source;
    let code = scenarios(&root.join("static"))?;
    let lab = lab(&source, &out)?;
    let folder = lab.to_str().ok_or_else(|| format!("the path {} is not UTF-8", lab.display()))?;
    fs::write(out.join("bundled.rs"), format!("{code}#[derive(RustEmbed)]\n#[folder = {folder:?}]\nstruct Dist;\n"))?;

    if let Some(commit) = commit(&source) {
        println!("cargo::rustc-env=ZEBU_COMMIT={}", commit.trim());
    }
    println!("cargo::rerun-if-env-changed=ZEBU_LAB");
    Ok(())
}

/// `None` for an archive of the source, or without git.
fn commit(source: &Source) -> Option<String> {
    let root = match source {
        Source::Package(bundled) => return fs::read_to_string(bundled.join("commit")).ok(),
        // An archive may lie inside another project's repository.
        Source::Repository(root) => Some(root).filter(|root| root.join(".git").exists())?,
    };
    let git = |args: &[&str]| {
        let output = Command::new("git").current_dir(root).arg("rev-parse").args(args).output().ok()?;
        String::from_utf8(output.stdout).ok().filter(|_| output.status.success())
    };

    // Git appends to this file at each commit and checkout.
    if let Some(log) = git(&["--git-path", "logs/HEAD"]).map(|log| root.join(log.trim())).filter(|log| log.is_file()) {
        println!("cargo::rerun-if-changed={}", log.display());
    }
    git(&["--short=8", "HEAD"])
}

/// The constants with the scenarios, and with the messages about their mistakes.
fn scenarios(files: &Path) -> Result<String, Box<dyn Error>> {
    let (folder, messages) = (files.join("scenarios"), files.join("texts/en/scenario-file.json"));
    let entries = fs::read_dir(&folder).map_err(|error| {
        format!("can't read {}: {error}. Make packages with `cargo xtask package --crates`", folder.display())
    })?;
    println!("cargo::rerun-if-changed={}", folder.display());

    let mut scenarios = Vec::new();
    for entry in entries {
        let entry = entry?;
        let file_name = entry.file_name().to_string_lossy().into_owned();
        // On shares and USB sticks, macOS writes `._NAME.json` beside each file.
        if let Some(name) = file_name.strip_suffix(".json").filter(|name| !name.starts_with('.')) {
            scenarios.push((name.to_owned(), entry.path()));
        }
    }
    scenarios.sort();

    let scenarios: String =
        scenarios.iter().map(|(name, file)| format!("({name:?}, include_str!({file:?})),")).collect();
    Ok(format!(
        "const SCENARIOS: &[(&str, &str)] = &[{scenarios}];\nconst SCENARIO_MESSAGES: &str = include_str!({messages:?});\n"
    ))
}

/// The folder of the lab to embed. It may be empty.
fn lab(source: &Source, out: &Path) -> Result<PathBuf, Box<dyn Error>> {
    let built = out.join("lab");
    let is_release = env::var("PROFILE")? == "release";
    match env::var("ZEBU_LAB").unwrap_or_default().as_str() {
        "" => {}
        "none" => {
            fs::create_dir_all(&built)?;
            return Ok(built);
        }
        other => return Err(format!("ZEBU_LAB is {other:?}. The only value is `none`: build without the lab").into()),
    }

    let root = match source {
        Source::Package(bundled) => return Ok(bundled.join("dist")),
        Source::Repository(root) => root,
    };
    let dist = root.join("dist");
    // Cargo would run this script every time if the folder didn't exist. The source may be read-only.
    if fs::create_dir_all(&dist).is_ok() {
        println!("cargo::rerun-if-changed=../dist");
    }
    if is_release {
        SOURCE.iter().for_each(|path| println!("cargo::rerun-if-changed=../{path}"));
    }

    if dist.join("index.html").is_file() {
        if is_release && is_outdated(root)? {
            println!("cargo::warning=the lab in dist/ is older than its source; `cargo xtask lab` builds it again");
        }
        return Ok(dist);
    }
    if is_release {
        build(root, out, &built)?;
    } else {
        fs::create_dir_all(&built)?;
    }
    Ok(built)
}

/// Whether the source is known to have changed since `cargo xtask lab`.
fn is_outdated(root: &Path) -> io::Result<bool> {
    // Each build writes this file, but only those files in `dist/` that have changed.
    let single_file = root.join("zebu-lab.html");
    if !single_file.is_file() {
        return Ok(false);
    }

    let built = last_change(&single_file)?;
    SOURCE.iter().try_fold(false, |found, path| Ok(found || last_change(&root.join(path))? > built))
}

/// When a file, or anything in a folder, was last changed.
fn last_change(path: &Path) -> io::Result<SystemTime> {
    let metadata = path.symlink_metadata()?;
    let mut latest = metadata.modified()?;
    if metadata.is_dir() {
        for entry in fs::read_dir(path)? {
            latest = latest.max(last_change(&entry?.path())?);
        }
    }
    Ok(latest)
}

/// Builds the lab. Everything is written to `out`, because the source may be shared with other builds.
fn build(root: &Path, out: &Path, lab: &Path) -> Result<(), Box<dyn Error>> {
    let target = out.join("lab-build");
    let mut cargo = Command::new(env::var("CARGO")?);
    cargo.current_dir(root).args(["run", "--locked", "--package", "xtask-lab", "--", "embed"]).arg(lab);
    cargo.env("CARGO_TARGET_DIR", &target).env("CARGO_INCREMENTAL", "0").stdin(Stdio::null());
    // These settings of the program's build don't apply to the lab.
    for name in ["CARGO_ENCODED_RUSTFLAGS", "RUSTFLAGS", "CARGO_BUILD_TARGET", "PROFILE", "TARGET", "HOST"] {
        cargo.env_remove(name);
    }
    let built = cargo.output()?;
    if built.status.success() {
        return Ok(());
    }
    let output = String::from_utf8_lossy(&built.stderr).into_owned();
    eprintln!("{output}");
    let reason = output.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or("no message").trim();
    Err(format!("can't build the lab: {reason}. To build Zebu without the lab, set ZEBU_LAB=none").into())
}
