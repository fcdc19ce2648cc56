//! The builds that tests use. Each is made at most once in a run of xtask.

use std::env::consts::EXE_EXTENSION;
use std::path::PathBuf;
use std::process::Command;
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::{Result, anyhow};

use crate::progress::ProgressLine;
use crate::workspace::{NATIVE_CRATES, cargo, quick_cargo, root, target};
use crate::{lab, run};

/// The time limit of a command. Only a command that hangs takes so long.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(3600);

/// A Cargo command for tests. All have the same packages, so each library is compiled once.
pub fn cargo_for_tests(args: &[&str]) -> Command {
    let mut command = quick_cargo();
    command.args(args).args(NATIVE_CRATES);
    command
}

/// The path of a program or an example of [`for_tests`].
pub fn path(name: &str) -> PathBuf {
    target().join("debug").join(name).with_extension(EXE_EXTENSION)
}

/// Builds `zebu`, the examples and all Rust tests, and returns the path of `zebu`. It has debug assertions.
///
/// # Errors
/// The build fails.
pub fn for_tests(progress: &ProgressLine) -> Result<PathBuf> {
    static BUILT: OnceLock<Result<PathBuf>> = OnceLock::new();
    once(&BUILT, || build(progress))
}

/// The same program, with the lab as it is delivered.
///
/// # Errors
/// A build fails.
pub fn with_lab(progress: &ProgressLine) -> Result<PathBuf> {
    static BUILT: OnceLock<Result<PathBuf>> = OnceLock::new();
    once(&BUILT, || lab_bytes(progress).and_then(|_| build(progress)))
}

fn build(progress: &ProgressLine) -> Result<PathBuf> {
    let mut command = cargo_for_tests(&["build", "--bin", "zebu", "--examples", "--tests"]);
    run::require_success(&mut command, progress, COMMAND_TIMEOUT)?;
    Ok(path("zebu"))
}

/// Builds the lab as it is delivered, and returns the size of its first download.
///
/// # Errors
/// The build fails.
pub fn lab_bytes(progress: &ProgressLine) -> Result<usize> {
    static BUILT: OnceLock<Result<usize>> = OnceLock::new();
    once(&BUILT, || Ok(lab::build_with(progress)?.first_download()))
}

/// Builds the lab of the demo, and returns its folder.
///
/// # Errors
/// The build fails.
pub fn demo_lab(progress: &ProgressLine) -> Result<PathBuf> {
    static BUILT: OnceLock<Result<PathBuf>> = OnceLock::new();
    once(&BUILT, || lab::build_quickly(progress).map(|_| lab::quick_dir()))
}

/// Only the first task that needs a build shows the compiler's errors.
fn once<T: Clone>(built: &OnceLock<Result<T>>, build: impl FnOnce() -> Result<T>) -> Result<T> {
    let is_first = built.get().is_none();
    match built.get_or_init(build) {
        Ok(value) => Ok(value.clone()),
        Err(error) if is_first => Err(anyhow!("{error:#}")),
        Err(_) => Err(anyhow!("this task needs a build that has failed above")),
    }
}

/// Builds the `zebu` of `cargo install`, with the lab from `dist/`.
///
/// # Errors
/// The build fails.
pub fn release(progress: &ProgressLine) -> Result<PathBuf> {
    optimised("release", progress)
}

/// Builds `zebu` with a Cargo profile, and with the lab from `dist/`.
///
/// # Errors
/// The build fails.
pub fn optimised(profile: &str, progress: &ProgressLine) -> Result<PathBuf> {
    if !root().join("dist/index.html").is_file() {
        lab::build_with(progress)?;
    }

    let mut build = cargo();
    build.args(["build", "--profile", profile, "--package", "zebu"]);
    run::require_success(&mut build, progress, COMMAND_TIMEOUT)?;
    Ok(target().join(profile).join("zebu").with_extension(EXE_EXTENSION))
}
