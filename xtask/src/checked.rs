//! The build that tests share: the lab as it is delivered, and everything else with the Cargo profile `checked`.

use std::env::consts::EXE_EXTENSION;
use std::path::PathBuf;
use std::process::Command;
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::{Result, anyhow};

use crate::progress::ProgressLine;
use crate::workspace::{NATIVE_CRATES, cargo, target};
use crate::{lab, run};

/// The time limit of a command. Only a command that hangs takes so long.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(2400);

pub const PROFILE: &str = "checked";

/// A Cargo command for tests. All have the same packages and profile, so each library is compiled once.
pub fn cargo_for_tests(args: &[&str]) -> Command {
    let mut command = cargo();
    command.args(args).args(NATIVE_CRATES).args(["--profile", PROFILE]);
    command
}

/// Builds `zebu` and the examples, and returns the path of the program `name`.
///
/// # Errors
/// The build fails.
pub fn build(name: &str, progress: &ProgressLine) -> Result<PathBuf> {
    lab_bytes(progress)?;

    // With the examples, the dependencies have the same features as in tests.
    run::require_success(&mut cargo_for_tests(&["build", "--bin", "zebu", "--examples"]), progress, COMMAND_TIMEOUT)?;
    Ok(target().join(PROFILE).join(name).with_extension(EXE_EXTENSION))
}

/// Builds the `zebu` that tests run. It has debug assertions, and contains the lab.
///
/// # Errors
/// The build fails.
pub fn program(progress: &ProgressLine) -> Result<PathBuf> {
    build("zebu", progress)
}

/// Builds the lab once, and returns the size of its first download.
///
/// # Errors
/// The build fails.
pub fn lab_bytes(progress: &ProgressLine) -> Result<usize> {
    static BUILT: OnceLock<Result<usize>> = OnceLock::new();
    let built = BUILT.get_or_init(|| Ok(lab::build_with(progress)?.first_download()));
    built.as_ref().copied().map_err(|error| anyhow!("{error:#}"))
}
