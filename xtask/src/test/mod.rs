//! `cargo xtask test`: runs all tests in stages.

mod processes;
mod quick;

use std::process::{Command, ExitCode};
use std::time::Duration;

use anyhow::{Context, Result};

use crate::checked::{self, PROFILE, cargo_for_tests, program};
use crate::count::{self, Count};
use crate::progress::ProgressLine;
use crate::stage::{self, Outcome, Plan, Stage};
use crate::workspace::{NATIVE_CRATES, cargo, root};
use crate::{compat, layers, lint, package, run, setup};

/// The time limit of a command. Only a command that hangs takes so long.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(2400);

/// The examples that need no running server.
const EXAMPLES: [&str; 3] = ["embedded", "leader_failure", "three_servers"];

/// The most bytes that the first picture of the lab may need with Brotli.
const LAB_BYTES: usize = 1_440_000;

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

/// The stages that only read files. They run beside [`TESTS`], the fastest first.
const LINTS: &[Stage] = &[
    FORMAT,
    REFERENCES,
    LAYERS,
    Stage { name: "scripts", about: "lints of Python and JavaScript files", run: |p| on_linux(lint::scripts, p) },
    Stage { name: "types", about: "types of Python and JavaScript files", run: |p| on_linux(lint::types, p) },
    Stage {
        name: "dependencies",
        about: "licences and sources of all dependencies",
        run: |p| on_linux(lint::dependencies, p),
    },
    Stage { name: "clippy", about: "lints of all native crates and tests", run: lint::clippy },
    Stage { name: "clippy-wasm", about: "lints of core and lab, compiled for the browser", run: lint::clippy_wasm },
    Stage { name: "rustdoc", about: "build of the API documentation", run: lint::rustdoc },
    Stage { name: "no-std", about: "build of the core without an operating system", run: lint::no_std },
    Stage { name: "fuzz", about: "build of the fuzz targets", run: |p| on_linux(lint::fuzz, p) },
    Stage {
        name: "platforms",
        about: "lints of the programs for macOS and Windows",
        run: |p| on_linux(lint::platforms, p),
    },
];

const FORMAT: Stage = Stage { name: "fmt", about: "formatting of Rust code", run: lint::fmt };
const REFERENCES: Stage =
    Stage { name: "references", about: "links in documents, and references to files", run: lint::references };
const LAYERS: Stage =
    Stage { name: "layers", about: "order of modules and crates; no import cycle", run: layers::check };

/// The stages that build Zebu and run it, in this order.
const TESTS: &[Stage] = &[
    Stage { name: "lab", about: "build and size of the lab", run: lab },
    Stage { name: "build", about: "build of the program and of all tests", run: build },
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
        name: "examples",
        about: "the manual's examples for pytest and JUnit",
        run: |p| on_linux(processes::examples, p),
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

/// The stages of `--quick`.
const QUICK: &[Stage] = &[
    FORMAT,
    REFERENCES,
    LAYERS,
    Stage { name: "clippy", about: "lints of the parts that have changed", run: quick::clippy },
    Stage { name: "unit", about: "Rust tests of the parts that have changed, except the slowest", run: quick::unit },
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
    /// Only lint and test the parts with uncommitted changes, or else those of the last commit. No browser is started.
    #[arg(long)]
    quick: bool,
}

/// Runs the selected stages.
///
/// # Errors
/// `--only` names an unknown stage.
pub fn run(args: &Args) -> Result<ExitCode> {
    let plan = if args.quick {
        Plan { command: "test --quick", stages: QUICK, beside: &[], may_skip: !args.no_skip }
    } else {
        Plan { command: "test", stages: TESTS, beside: LINTS, may_skip: !args.no_skip }
    };
    plan.run(&args.stages)
}

fn on_linux(stage: fn(&ProgressLine) -> Result<Outcome>, progress: &ProgressLine) -> Result<Outcome> {
    setup::linux()?;
    stage(progress)
}

fn lab(progress: &ProgressLine) -> Result<Outcome> {
    let bytes = checked::lab_bytes(progress)?;
    let small = bytes <= LAB_BYTES;
    let output = format!("the first picture needs {bytes} bytes with Brotli; the limit is {LAB_BYTES}");
    Ok(Outcome { count: Count::check(true) + Count::check(small), output })
}

/// Other stages would build the same. But one command uses the cores better, and this way its time is shown.
fn build(progress: &ProgressLine) -> Result<Outcome> {
    checked::lab_bytes(progress)?;
    let mut command = cargo_for_tests(&["build", "--bins", "--tests", "--examples"]);
    Ok(Outcome::check(run::capture(&mut command, progress, COMMAND_TIMEOUT)?))
}

fn unit(progress: &ProgressLine) -> Result<Outcome> {
    rust_tests(&NATIVE_CRATES, &[], progress)
}

/// Runs the tests of some packages, except those whose names contain one of `skipped`.
fn rust_tests(packages: &[&str], skipped: &[&str], progress: &ProgressLine) -> Result<Outcome> {
    let has_nextest = cargo().args(["nextest", "--version"]).output().is_ok_and(|output| output.status.success());
    let (runner, read): (&[&str], fn(&str) -> Count) = if has_nextest {
        (&["nextest", "run", "--status-level", "fail", "--cargo-profile", PROFILE], count::nextest)
    } else {
        (&["test", "--tests", "--profile", PROFILE], count::cargo_test)
    };

    let mut command = cargo();
    command.args(runner).args(packages).args(["--no-fail-fast", "--"]);
    command.args(skipped.iter().flat_map(|name| ["--skip", name]));
    Ok(Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, read))
}

/// Runs the examples in the documentation, and the example programs.
fn doc(progress: &ProgressLine) -> Result<Outcome> {
    let finished = run::capture(&mut cargo_for_tests(&["test", "--doc", "--no-fail-fast"]), progress, COMMAND_TIMEOUT)?;
    let mut outcome = Outcome::counted(finished, count::cargo_test);

    for example in EXAMPLES {
        let mut command = Command::new(checked::build(&format!("examples/{example}"), progress)?);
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
