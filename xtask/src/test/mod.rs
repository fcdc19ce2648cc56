//! `cargo xtask test`: runs all tests in stages, the fastest first.

mod processes;

use std::env::consts::EXE_EXTENSION;
use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};

use crate::count::{self, Count};
use crate::progress::ProgressLine;
use crate::stage::{self, Outcome, Stage};
use crate::workspace::{cargo, root, target};
use crate::{compat, lab, lint, package, run, setup};

/// The time limit of a command. Only a command that hangs takes so long.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(2400);

/// The Cargo profile of all tests and of the program that they run.
const PROFILE: &str = "checked";

/// The examples that need no running server.
const EXAMPLES: [&str; 3] = ["embedded", "leader_failure", "three_servers"];

/// The most bytes that the first picture of the lab may need with gzip.
const LAB_BYTES: usize = 1_850_000;

/// The number of seeds to simulate, divided among [`SIM_MODES`].
const SIM_SEEDS: u64 = 12_000;

/// The options of each mode of `zebu sim`.
const SIM_MODES: &[&[&str]] = &[
    &[],
    &["--model"],
    &["--reconfig"],
    &["--local-sessions"],
    &["--operator"],
    &["--failures", "power-cut,dead-connection,busy-server,hung-disk,mixed-lists,late-clients,partial-repair"],
];

/// The number of seeds in which the simulator has to detect an injected bug. It usually needs fewer than 100.
const BUG_SEEDS: u64 = 2_000;

/// The bugs that `zebu sim --break` can inject.
const BUGS: [&str; 3] = ["commit-without-quorum", "ack-before-sync", "ignore-epoch"];

/// All stages in the order in which they run.
const STAGES: &[Stage] = &[
    Stage { name: "fmt", about: "formatting of Rust code", run: lint::fmt },
    Stage { name: "references", about: "links in documents, and references to files", run: lint::references },
    Stage { name: "scripts", about: "lints of Python and JavaScript files", run: |p| on_linux(lint::scripts, p) },
    Stage { name: "types", about: "types of Python and JavaScript files", run: |p| on_linux(lint::types, p) },
    Stage {
        name: "dependencies",
        about: "licences and sources of all dependencies",
        run: |p| on_linux(lint::dependencies, p),
    },
    Stage { name: "clippy", about: "lints of all crates and tests", run: lint::clippy },
    Stage { name: "clippy-wasm", about: "lints of core and lab, compiled for the browser", run: lint::clippy_wasm },
    Stage { name: "no-std", about: "build of the core without an operating system", run: lint::no_std },
    Stage {
        name: "platforms",
        about: "lints of the programs for macOS and Windows",
        run: |p| on_linux(lint::platforms, p),
    },
    Stage { name: "rustdoc", about: "build of the API documentation", run: lint::rustdoc },
    Stage { name: "fuzz", about: "build of the fuzz targets", run: |p| on_linux(lint::fuzz, p) },
    Stage { name: "lab", about: "build and size of the lab", run: lab },
    Stage { name: "unit", about: "unit, scenario and property tests", run: unit },
    Stage { name: "doc", about: "examples in the API documentation, and example programs", run: doc },
    Stage { name: "sim", about: "simulations with random faults; detection of injected bugs", run: sim },
    Stage { name: "package", about: "archive and Debian package", run: |p| on_linux(package::test, p) },
    Stage { name: "alerts", about: "alert rules and dashboard queries", run: |p| on_linux(alerts, p) },
    Stage {
        name: "kazoo",
        about: "server processes, tested with the Python client kazoo",
        run: |p| on_linux(processes::kazoo, p),
    },
    Stage {
        name: "faults",
        about: "server processes with a minute of random faults",
        run: |p| on_linux(compat::quick_faults, p),
    },
    Stage { name: "clients", about: "client libraries for Node and Rust", run: |p| on_linux(compat::quick_clients, p) },
    Stage { name: "cli_mt", about: "shell of Apache's C client", run: |p| on_linux(compat::quick_shells, p) },
    Stage { name: "kazoo-own", about: "part of kazoo's own test suite", run: |p| on_linux(compat::quick_kazoo, p) },
    Stage { name: "browser", about: "the lab in Chromium", run: |p| on_linux(processes::browser, p) },
];

/// Options of `cargo xtask test`.
#[derive(Debug, clap::Args)]
#[group(id = "test")]
pub struct Args {
    #[command(flatten)]
    stages: stage::Args,
    /// Fail a stage that needs Linux or a missing system package, instead of skipping it.
    #[arg(long)]
    no_skip: bool,
}

/// Runs the selected stages.
///
/// # Errors
/// `--only` names an unknown stage.
pub fn run(args: &Args) -> Result<ExitCode> {
    std::thread::scope(|scope| {
        // These builds often use only one core, so they run beside the first stages. A stage that needs one of them
        // waits for it and reports its errors.
        if args.stages.runs_all() {
            scope.spawn(|| program(&ProgressLine::hidden()));
        }
        stage::run_or_skip("test", STAGES, &args.stages, !args.no_skip)
    })
}

fn on_linux(stage: fn(&ProgressLine) -> Result<Outcome>, progress: &ProgressLine) -> Result<Outcome> {
    setup::linux()?;
    stage(progress)
}

/// A Cargo command for tests. All have the same packages and profile, so each library is compiled once.
fn test_cargo(args: &[&str]) -> Command {
    let mut command = cargo();
    command.args(args).args(["--workspace", "--profile", PROFILE]);
    command
}

/// Builds `zebu` and the examples, and returns the path of the program `name`.
fn build(name: &str, progress: &ProgressLine) -> Result<PathBuf> {
    // With the examples, the dependencies have the same features as in tests.
    run::require_success(&mut test_cargo(&["build", "--bin", "zebu", "--examples"]), progress, COMMAND_TIMEOUT)?;
    Ok(target().join(PROFILE).join(name).with_extension(EXE_EXTENSION))
}

/// Builds the `zebu` that tests run. It has debug assertions, and contains the lab.
///
/// # Errors
/// The build fails.
pub fn program(progress: &ProgressLine) -> Result<PathBuf> {
    build_lab_once(progress)?;
    build("zebu", progress)
}

/// Returns the size of the lab's first download.
fn build_lab_once(progress: &ProgressLine) -> Result<usize> {
    static BUILT: OnceLock<Result<usize>> = OnceLock::new();
    let built = BUILT.get_or_init(|| Ok(lab::build_with(progress)?.gzip_bytes()));
    built.as_ref().copied().map_err(|error| anyhow!("{error:#}"))
}

fn lab(progress: &ProgressLine) -> Result<Outcome> {
    let bytes = build_lab_once(progress)?;
    let small = bytes <= LAB_BYTES;
    let output = format!("the gzipped lab is {bytes} bytes; the limit is {LAB_BYTES}");
    Ok(Outcome { count: Count::check(true) + Count::check(small), output })
}

fn unit(progress: &ProgressLine) -> Result<Outcome> {
    let has_nextest = cargo().args(["nextest", "--version"]).output().is_ok_and(|output| output.status.success());
    if has_nextest {
        let mut command = cargo();
        command.args(["nextest", "run", "--workspace", "--no-fail-fast", "--status-level", "fail"]);
        command.args(["--cargo-profile", PROFILE]);
        return Ok(Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::nextest));
    }

    let mut command = test_cargo(&["test", "--all-targets", "--no-fail-fast"]);
    Ok(Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::cargo_test))
}

/// Runs the examples in the documentation, and the example programs.
fn doc(progress: &ProgressLine) -> Result<Outcome> {
    let finished = run::capture(&mut test_cargo(&["test", "--doc", "--no-fail-fast"]), progress, COMMAND_TIMEOUT)?;
    let mut outcome = Outcome::counted(finished, count::cargo_test);

    for example in EXAMPLES {
        let mut command = Command::new(build(&format!("examples/{example}"), progress)?);
        outcome.add(Outcome::check(run::capture(&mut command, progress, COMMAND_TIMEOUT)?));
    }
    Ok(outcome)
}

fn alerts(progress: &ProgressLine) -> Result<Outcome> {
    let mut command = Command::new(setup::python(progress)?);
    command.current_dir(root().join("native/tests/alerts")).args(["-B", "-m", "unittest", "--verbose"]);
    command.env("PROMTOOL", setup::promtool(progress)?);
    Ok(Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::unittest))
}

fn sim(progress: &ProgressLine) -> Result<Outcome> {
    let zebu = program(progress)?;
    let seeds = match std::env::var("ZEBU_SIM_SEEDS") {
        Ok(text) => text.parse().context("ZEBU_SIM_SEEDS must be a number")?,
        Err(_) => SIM_SEEDS,
    };
    let simulate = |seeds: u64, options: &[&str]| {
        progress.show(&format!("{seeds} seeds {}", options.join(" ")));
        let mut command = Command::new(&zebu);
        command.current_dir(root()).args(["sim", "--seeds", &seeds.to_string()]).args(options);
        run::capture(&mut command, progress, COMMAND_TIMEOUT)
    };

    let mut all = Outcome { count: Count::default(), output: String::new() };
    for options in SIM_MODES {
        all.add(Outcome::check(simulate(seeds.div_ceil(SIM_MODES.len() as u64), options)?));
    }

    for bug in BUGS {
        // This tests the simulator's checks: they must detect a known bug.
        let run = simulate(BUG_SEEDS, &["--break", bug])?;
        let found = !run.status.success() && run.output.contains("breaks a rule");
        all.count = all.count + Count::check(found);
        if !found {
            all.output.push_str(&format!("\nthe simulator doesn't detect the injected bug {bug}:\n{}", run.output));
        }
    }
    Ok(all)
}
