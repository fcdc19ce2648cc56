//! Provides the lab that is embedded in the program.
//!
//! `cargo xtask lab` builds the lab into `dist/`. If that has not happened, for example with `cargo install`, a release
//! build builds the lab itself. Other builds do without it, so that they stay quick. The server then shows in the browser
//! how to build the lab.

use std::env;
use std::error::Error;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::time::SystemTime;

/// The folders and files that the lab is built from.
const SOURCE: [&str; 4] = ["Cargo.lock", "core", "static", "web"];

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
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let out = PathBuf::from(env::var("OUT_DIR")?);
    let lab = lab(&root, &out)?;
    let folder = lab.to_str().ok_or_else(|| format!("the path {} is not UTF-8", lab.display()))?;
    fs::write(out.join("dist.rs"), format!("#[derive(RustEmbed)]\n#[folder = {folder:?}]\nstruct Dist;\n"))?;
    println!("cargo::rerun-if-env-changed=ZEBU_LAB");
    Ok(())
}

/// The folder of the lab to embed. It may be empty.
fn lab(root: &Path, out: &Path) -> Result<PathBuf, Box<dyn Error>> {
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
    cargo.current_dir(root).args(["run", "--locked", "--package", "xtask", "--", "lab", "--out"]).arg(lab);
    cargo.env("CARGO_TARGET_DIR", &target).stdin(Stdio::null());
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
