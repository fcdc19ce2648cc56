//! `cargo xtask demo`: builds the lab and the server, then runs `zebu demo`.

use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use crate::progress::ProgressLine;
use crate::run::Running;
use crate::workspace::{cargo, quick_cargo, root, target};
use crate::{lab, run};

const COMMAND_TIMEOUT: Duration = Duration::from_secs(3600);

/// The server has its own folder in `target/`, because cargo allows only one build at a time in each.
const SERVER_DIR: &str = "demo";

/// A build of xtask alone leaves fewer files than this.
const FILES_OF_XTASK: usize = 400;

/// Builds what is out of date and runs the demo with these options. Returns only if the demo can't be started.
///
/// The builds are not optimised, since people wait for them before they see anything.
///
/// # Errors
/// A build fails, or the server can't be started.
pub fn run(options: &[String]) -> Result<ExitCode> {
    reuse_libraries()?;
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
/// demo needs none of the optional features, and no lab inside the program.
fn build_server() -> Result<Running> {
    let cargo = quick_cargo();
    let mut build = Command::new("nice");
    build.current_dir(root()).envs(cargo.get_envs().filter_map(|(name, value)| Some((name, value?))));
    build.arg(cargo.get_program()).args(["build", "--package", "zebu", "--no-default-features"]);
    build.env("CARGO_TARGET_DIR", target().join(SERVER_DIR)).env("ZEBU_LAB", "none");
    for package in ["zebu", "zebu-core"] {
        build.arg(format!("--config=profile.dev.package.{package}.debug-assertions=false"));
    }
    Running::start(run::with_progress_bar(&mut build))
}

/// In a new clone, copies the libraries that were just compiled for xtask. The server needs many of them too.
fn reuse_libraries() -> Result<()> {
    let (from, to) = (target().join("debug"), target().join(SERVER_DIR).join("debug"));
    let is_new_clone = from.join("deps").read_dir().is_ok_and(|files| files.count() < FILES_OF_XTASK);
    if to.exists() || !is_new_clone {
        return Ok(());
    }
    std::fs::create_dir_all(&to).with_context(|| format!("can't create the folder {}", to.display()))?;
    // Cargo ignores a library without its fingerprint, so an interrupted copy does no harm.
    let mut copy = Command::new("cp");
    let copied = copy
        .current_dir(from)
        .args(["-a", "deps", "build", ".fingerprint"])
        .arg(&to)
        .output()
        .context("can't start `cp`")?;
    let errors = String::from_utf8_lossy(&copied.stderr);
    ensure!(
        copied.status.success(),
        "{}; check the free space in {}",
        errors.lines().next().unwrap_or("cp failed"),
        to.display()
    );
    Ok(())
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
