//! `cargo xtask demo`: builds the lab and serves it, builds the servers meanwhile, and then turns into `zebu demo`.

mod early_server;
mod options;

use std::env::consts::EXE_EXTENSION;
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::Duration;
use std::{fs, io, thread};

use anyhow::{Context, Result};

use crate::output::{say, say_error};
use crate::progress::ProgressLine;
use crate::workspace::{demo_build, root, target};
use crate::{lab, run};
use early_server::EarlyServer;
pub use options::DEFAULTS;
use options::Options;

const COMMAND_TIMEOUT: Duration = Duration::from_secs(3600);

/// The seconds of the lab's first build that more cores don't shorten, and those that the cores share.
const SERIAL_SECONDS: usize = 40;
const SHARED_SECONDS: usize = 200;

/// Builds what is out of date and runs the demo with these options.
///
/// # Errors
/// An option is wrong, a port is in use, a build fails, or the server can't be started.
pub fn run(arguments: &[String]) -> Result<ExitCode> {
    if let Some(help) = options::help(arguments) {
        say!("{help}");
        return Ok(ExitCode::SUCCESS);
    }

    let options = Options::read(arguments)?;
    let address = options.lab_address;
    let early_server = EarlyServer::start(address)?;
    options.check_server_ports()?;

    if !lab::quick_file().is_file() {
        let cores = thread::available_parallelism().map_or(1, NonZero::get);
        let minutes = (SERIAL_SECONDS + SHARED_SECONDS / cores).div_ceil(60);
        say_error!("The lab opens at http://{address}/ in about {minutes} minutes. Later starts take seconds.");
    }

    let progress = ProgressLine::start_logged("lab");
    early_server.show(lab::build_quickly(&progress)?);
    progress.finish(&format!("ready; also as one file, {}", lab::quick_file().display()));
    say_error!("The lab is open at http://{address}/. Its page Live waits for the servers, which are being built.");

    let zebu = build_server()?;
    early_server.stop()?;

    let mut command = Command::new(&zebu);
    command.args(["demo", "--lab"]).arg(lab::quick_dir()).args(arguments);
    if !options.has_data {
        // So the demo finds its data from any folder of the repository.
        command.current_dir(root());
    }
    hand_over(&mut command).with_context(|| format!("can't run {}", zebu.display()))
}

/// The demo needs none of the optional features, and no lab inside the program.
fn build_server() -> Result<PathBuf> {
    let progress = ProgressLine::start_logged("servers");
    let mut build = demo_build("zebu");
    build.arg("--no-default-features").env("ZEBU_LAB", "none");
    run::require_success(run::with_progress_bar(&mut build), &progress, COMMAND_TIMEOUT)?;

    // The next `cargo build` or `cargo test` replaces Cargo's file, but the demo needs its program to restart a server.
    let [built, kept] = ["debug/zebu", "demo/debug/zebu"].map(|path| target().join(path).with_extension(EXE_EXTENSION));
    keep(&built, &kept).with_context(|| format!("can't copy {} to {}", built.display(), kept.display()))?;

    progress.finish("built");
    Ok(kept)
}

/// Copies a program. An equal one stays, because another demo may be running it.
fn keep(built: &Path, kept: &Path) -> io::Result<()> {
    let program = fs::read(built)?;
    if fs::read(kept).is_ok_and(|old| old == program) {
        return Ok(());
    }

    let unfinished = kept.with_extension("tmp");
    fs::create_dir_all(kept.parent().unwrap_or(kept))?;
    fs::copy(built, &unfinished)?;
    fs::rename(unfinished, kept)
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
