//! `cargo xtask demo`: builds the lab and the server, then runs `zebu demo`.

use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::time::Duration;

use anyhow::{Context, Result};

use crate::progress::ProgressLine;
use crate::workspace::{cargo, quick_cargo, root, target};
use crate::{lab, run};

const COMMAND_TIMEOUT: Duration = Duration::from_secs(3600);

/// Builds what is out of date and runs the demo with these options. Returns only if the demo can't be started.
///
/// The builds are not optimised, since people wait for them before they see anything. They have the same profile as this
/// program, so they share its dependencies. The servers of the demo use no TLS, so it is left out.
///
/// # Errors
/// A build fails, or the server can't be started.
pub fn run(options: &[String]) -> Result<ExitCode> {
    let progress = ProgressLine::start_logged("lab");
    let lab = lab::build_quickly(&progress)?;
    progress.finish(&format!("built; to look at it before the servers run, open {}", lab.single_file.display()));
    let progress = ProgressLine::start_logged("server");
    let mut build = quick_cargo();
    build.args(["build", "--package", "zebu", "--no-default-features"]);
    run::require_success(run::with_progress_bar(&mut build), &progress, COMMAND_TIMEOUT)?;
    progress.finish("built");
    let zebu = target().join("debug/zebu");
    let mut command = Command::new(&zebu);
    command.current_dir(root()).arg("demo").arg("--lab").arg(lab.dir).args(options);
    // Replacing this process passes the terminal's signals to the demo, and its exit code to the shell.
    Err(command.exec()).with_context(|| format!("can't run {}", zebu.display()))
}

/// Builds the release version of `zebu`, which contains the lab from `dist/`.
///
/// # Errors
/// The build fails.
pub fn release_binary(progress: &ProgressLine) -> Result<PathBuf> {
    if !root().join("dist/index.html").is_file() {
        lab::build_with(progress)?;
    }
    let mut build = cargo();
    build.args(["build", "--release", "--package", "zebu"]);
    run::require_success(&mut build, progress, COMMAND_TIMEOUT)?;
    Ok(target().join("release/zebu"))
}
