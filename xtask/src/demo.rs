//! `cargo xtask demo`: builds the lab and the server, then runs `zebu demo`.

use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::time::Duration;

use anyhow::{Context, Result};

use crate::progress::ProgressLine;
use crate::run::Running;
use crate::workspace::{cargo, quick_cargo, root, target};
use crate::{lab, run};

const COMMAND_TIMEOUT: Duration = Duration::from_secs(3600);

/// The server has its own folder in `target/`, because cargo allows only one build at a time in each.
const SERVER_DIR: &str = "demo";

/// Builds what is out of date and runs the demo with these options. Returns only if the demo can't be started.
///
/// The builds are not optimised, since people wait for them before they see anything.
///
/// # Errors
/// A build fails, or the server can't be started.
pub fn run(options: &[String]) -> Result<ExitCode> {
    let server = build_server()?;
    let progress = ProgressLine::start_logged("lab");
    let lab = lab::build_quickly(&progress)?;
    progress.finish(&format!("built; to look at it before the servers run, open {}", lab.single_file.display()));
    let progress = ProgressLine::start_logged("server");
    server.require_success(&progress, COMMAND_TIMEOUT)?;
    progress.finish("built");
    let zebu = target().join(SERVER_DIR).join("debug/zebu");
    let mut command = Command::new(&zebu);
    command.current_dir(root()).arg("demo").arg("--lab").arg(lab.dir).args(options);
    // Replacing this process passes the terminal's signals to the demo, and its exit code to the shell.
    Err(command.exec()).with_context(|| format!("can't run {}", zebu.display()))
}

/// Starts to build the server. It has a low priority, so it uses only the processor time that the lab's build leaves. The
/// demo needs neither TLS nor a lab inside the program.
fn build_server() -> Result<Running> {
    let cargo = quick_cargo();
    let mut build = Command::new("nice");
    build.current_dir(root()).envs(cargo.get_envs().filter_map(|(name, value)| Some((name, value?))));
    build.arg(cargo.get_program()).args(["build", "--package", "zebu", "--no-default-features"]);
    build.env("CARGO_TARGET_DIR", target().join(SERVER_DIR)).env("ZEBU_LAB", "none");
    build.env("CARGO_PROFILE_DEV_DEBUG_ASSERTIONS", "false");
    build.env("CARGO_PROFILE_DEV_BUILD_OVERRIDE_DEBUG_ASSERTIONS", "false");
    Running::start(run::with_progress_bar(&mut build))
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
