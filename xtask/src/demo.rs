//! `cargo xtask demo`: builds the lab and the server, and runs `zebu demo` as soon as the server is built.

use std::env::consts::EXE_EXTENSION;
use std::num::NonZero;
use std::path::PathBuf;
use std::process::{Child, Command, ExitCode, Stdio};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use anyhow::{Context, Result, ensure};

use crate::output::say_error;
use crate::progress::ProgressLine;
use crate::workspace::{cargo, quick_cargo, root, target};
use crate::{lab, run};

const COMMAND_TIMEOUT: Duration = Duration::from_secs(3600);

/// The server has its own folder in `target/`, because cargo allows only one build at a time in each.
const SERVER_DIR: &str = "demo";

/// The seconds of a first build that more cores don't shorten, and those that the cores share.
const SERIAL_SECONDS: usize = 60;
const SHARED_SECONDS: usize = 340;

/// A lab that is up to date is ready within this time.
const UP_TO_DATE: Duration = Duration::from_secs(3);

/// Builds what is out of date and runs the demo with these options.
///
/// # Errors
/// A build fails, or the server can't be started.
pub fn run(options: &[String]) -> Result<ExitCode> {
    let zebu = target().join(SERVER_DIR).join("debug/zebu").with_extension(EXE_EXTENSION);
    if !zebu.is_file() {
        let cores = thread::available_parallelism().map_or(1, NonZero::get);
        let minutes = (SERIAL_SECONDS + SHARED_SECONDS / cores).div_ceil(60);
        say_error!("The first build takes about {minutes} more minutes on {cores} cores. Later starts take seconds.");
    }

    let mut lab = LabBuild::start()?;
    build_server()?;
    lab.wait_a_moment()?;

    let mut command = Command::new(&zebu);
    command.current_dir(root()).args(["demo", "--lab-in-progress"]).arg(lab::quick_dir()).args(options);
    hand_over(&mut command).with_context(|| format!("can't run {}", zebu.display()))
}

/// Another process of this program builds the lab, because this one turns into the demo.
struct LabBuild(Child);

impl LabBuild {
    fn start() -> Result<LabBuild> {
        // The demo shows a lab as soon as there is a page.
        let old_page = lab::quick_dir().join("index.html");
        if old_page.exists() {
            fs::remove_file(&old_page).with_context(|| format!("can't remove {}", old_page.display()))?;
        }

        let mut command = Command::new(std::env::current_exe().context("can't find the program xtask")?);
        command.args(["lab", "--quick", "--for-demo"]).stdin(Stdio::null());
        command.spawn().map(LabBuild).context("can't start the build of the lab")
    }

    fn wait_a_moment(&mut self) -> Result<()> {
        let end = Instant::now() + UP_TO_DATE;
        while Instant::now() < end {
            if let Some(status) = self.0.try_wait()? {
                ensure!(status.success(), "the lab can't be built; see the lines above");
                return Ok(());
            }
            thread::sleep(Duration::from_millis(50));
        }

        say_error!("The servers start now. The lab is still being built; its page opens when it is ready.");
        Ok(())
    }
}

impl Drop for LabBuild {
    fn drop(&mut self) {
        // Usually it has ended already.
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// Builds the lab beside a demo, and gives up if that ends first.
///
/// # Errors
/// The build fails.
pub fn build_lab() -> Result<()> {
    #[cfg(unix)]
    thread::spawn(|| {
        let demo = std::os::unix::process::parent_id();
        while std::os::unix::process::parent_id() == demo {
            thread::sleep(Duration::from_millis(200));
        }
        // Cargo ends when nobody reads its output.
        std::process::exit(1);
    });
    lab::build_quickly(ProgressLine::start_logged("lab"))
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

/// The demo needs none of the optional features, no optimisation, and no lab inside the program.
fn build_server() -> Result<()> {
    let progress = ProgressLine::start_logged("server");
    let mut build = quick_cargo();
    build.args(["build", "--package", "zebu", "--no-default-features", "--config=profile.dev.debug-assertions=false"]);
    build.env("CARGO_TARGET_DIR", target().join(SERVER_DIR)).env("ZEBU_LAB", "none");

    run::require_success(run::with_progress_bar(&mut build), &progress, COMMAND_TIMEOUT)?;
    progress.finish("built");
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
    Ok(target().join("release/zebu").with_extension(EXE_EXTENSION))
}
