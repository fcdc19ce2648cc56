//! `cargo xtask demo`: builds the lab and the server, then runs `zebu demo`.

use std::env::consts::EXE_EXTENSION;
use std::io;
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

/// Builds what is out of date and runs the demo with these options.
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

    let zebu = target().join(SERVER_DIR).join("debug/zebu").with_extension(EXE_EXTENSION);
    let mut command = Command::new(&zebu);
    command.current_dir(root()).arg("demo").arg("--lab").arg(lab.dir).args(options);
    hand_over(&mut command).with_context(|| format!("can't run {}", zebu.display()))
}

/// Replacing this process passes the terminal's signals to the demo, and its exit code to the shell.
#[cfg(unix)]
fn hand_over(demo: &mut Command) -> io::Result<ExitCode> {
    Err(std::os::unix::process::CommandExt::exec(demo))
}

/// Windows sends Ctrl-C to all processes of the console. This one has to stay until the demo has stopped its servers.
#[cfg(windows)]
fn hand_over(demo: &mut Command) -> io::Result<ExitCode> {
    ctrlc::set_handler(|| {}).map_err(io::Error::other)?;
    let code = demo.status()?.code().and_then(|code| u8::try_from(code).ok());
    Ok(code.map_or(ExitCode::FAILURE, ExitCode::from))
}

/// Starts to build the server. The demo needs none of the optional features, and no lab inside the program.
fn build_server() -> Result<Running> {
    let mut build = quick_cargo();
    build.args(["build", "--package", "zebu", "--no-default-features", "--config=profile.dev.debug-assertions=false"]);
    build.env("CARGO_TARGET_DIR", target().join(SERVER_DIR)).env("ZEBU_LAB", "none");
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
    Ok(target().join("release/zebu").with_extension(EXE_EXTENSION))
}
