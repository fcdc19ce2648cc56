//! `cargo xtask test`: runs all tests in stages, the fastest first.

use std::process::{Command, ExitCode};
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};

use crate::count::{self, Count};
use crate::progress::ProgressLine;
use crate::stage::{self, Outcome, Stage};
use crate::workspace::{cargo, root, target, walk};
use crate::{compat, demo, lab, lint, package, run, setup};

/// The time limit of a command. Only a command that hangs takes so long.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(2400);

/// The time limit of one file of browser tests. Node then names the file, and continues with the next one.
const BROWSER_FILE_TIMEOUT: Duration = Duration::from_secs(900);

/// The most bytes that the first picture of the lab may need with gzip.
const LAB_BYTES: usize = 1_500_000;

/// The number of seeds to simulate, divided among [`SIM_MODES`]. They take about two minutes on two cores.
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
    Stage { name: "scripts", about: "lints of Python and JavaScript files", run: lint::scripts },
    Stage { name: "dependencies", about: "licences and sources of all dependencies", run: lint::dependencies },
    Stage { name: "clippy", about: "lints of all crates and tests", run: lint::clippy },
    Stage { name: "clippy-wasm", about: "lints of core and lab, compiled for the browser", run: lint::clippy_wasm },
    Stage { name: "no-std", about: "build of the core without an operating system", run: lint::no_std },
    Stage { name: "fuzz", about: "build of the fuzz targets", run: lint::fuzz },
    Stage { name: "lab", about: "build and size of the lab", run: lab },
    Stage { name: "unit", about: "unit, scenario and property tests", run: unit },
    Stage { name: "doc", about: "examples in the API documentation and in core/examples/", run: doc },
    Stage { name: "sim", about: "simulations with random faults; detection of injected bugs", run: sim },
    Stage { name: "package", about: "archive and Debian package", run: package::test },
    Stage { name: "kazoo", about: "server processes, tested with the Python client kazoo", run: kazoo },
    Stage { name: "faults", about: "server processes with a minute of random faults", run: compat::quick_faults },
    Stage { name: "clients", about: "client libraries for Node and Rust", run: compat::quick_clients },
    Stage { name: "cli_mt", about: "shell of Apache's C client", run: compat::quick_shells },
    Stage { name: "kazoo-own", about: "part of kazoo's own test suite", run: compat::quick_kazoo },
    Stage { name: "browser", about: "the lab in Chromium", run: browser },
];

/// Runs the selected stages.
///
/// # Errors
/// `--only` names an unknown stage.
pub fn run(args: &stage::Args) -> Result<ExitCode> {
    std::thread::scope(|scope| {
        // The optimised builds use only one core most of the time, so they run beside the first stages. A stage that
        // needs one of them waits for it and reports its errors.
        if args.runs_all() {
            scope.spawn(|| {
                let progress = ProgressLine::hidden();
                build_lab_once(&progress).and_then(|_| demo::release_binary(&progress))
            });
        }
        stage::run("test", STAGES, args)
    })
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
    let mut command = cargo();
    if has_nextest {
        command.args(["nextest", "run", "--workspace", "--no-fail-fast", "--status-level", "fail"]);
        return Ok(Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::nextest));
    }
    command.args(["test", "--workspace", "--all-targets", "--no-fail-fast"]);
    Ok(Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::cargo_test))
}

/// Runs the examples in the documentation and those in `core/examples/`.
fn doc(progress: &ProgressLine) -> Result<Outcome> {
    let finished = run::capture(cargo().args(["test", "-p", "zebu-core", "--doc"]), progress, COMMAND_TIMEOUT)?;
    let count = count::cargo_test(&finished.output);
    // It is not an error if the documentation has no examples.
    let count = if finished.status.success() { count } else { Count::of_run(count, false) };
    let mut outcome = Outcome { count, output: finished.output };
    for example in ["leader_failure", "three_servers"] {
        let mut command = cargo();
        command.args(["run", "-p", "zebu-core", "--example", example]);
        outcome.add(Outcome::check(run::capture(&mut command, progress, COMMAND_TIMEOUT)?));
    }
    Ok(outcome)
}

fn sim(progress: &ProgressLine) -> Result<Outcome> {
    let zebu = demo::release_binary(progress)?;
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

fn kazoo(progress: &ProgressLine) -> Result<Outcome> {
    let zebu = demo::release_binary(progress)?;
    let python = setup::python(progress)?;
    progress.show("servers and clients");
    let mut command = Command::new(python);
    command.current_dir(root().join("native/tests/kazoo"));
    command.args(["-B", "-m", "unittest", "discover", "--verbose", "--pattern", "test_*.py"]);
    command.env("ZEBU", zebu).env("PYTHONUNBUFFERED", "1");
    in_test_dir("kazoo", command, progress, |finished| Outcome::counted(finished, count::unittest))
}

fn browser(progress: &ProgressLine) -> Result<Outcome> {
    build_lab_once(progress)?;
    let zebu = demo::release_binary(progress)?;
    let (chromium, tools) = (setup::chromium(progress)?, setup::node_tools(progress)?);
    progress.show("Chromium");
    let mut command = Command::new("node");
    // The files run one after the other, because they measure response times.
    command.current_dir(root()).args(["--test", "--test-concurrency=1", "--test-reporter=tap"]);
    command.arg(format!("--test-timeout={}", BROWSER_FILE_TIMEOUT.as_millis()));
    let tests = walk(&root().join("web/tests"))?;
    command.args(tests.iter().filter(|name| name.ends_with(".test.mjs")).map(|name| format!("web/tests/{name}")));
    command.env("ZEBU_CHROMIUM", chromium).env("ZEBU_NODE_TOOLS", tools).env("ZEBU", zebu);
    in_test_dir("browser", command, progress, |finished| {
        let Outcome { count, output } = Outcome::counted(finished, count::node_test);
        // CI keeps only the start and the end of a long output.
        Outcome { count, output: count::tap_failures(&output).unwrap_or(output) }
    })
}

/// Runs tests that write files. Their folder is removed if all tests pass.
fn in_test_dir(
    stage: &str,
    mut command: Command,
    progress: &ProgressLine,
    read: fn(run::Finished) -> Outcome,
) -> Result<Outcome> {
    let dir = target().join("test-data").join(format!("{stage}-{}", std::process::id()));
    std::fs::create_dir_all(&dir).with_context(|| format!("can't create {}", dir.display()))?;
    command.env("ZEBU_TEST_DIR", &dir);
    let mut outcome = read(run::capture(&mut command, progress, COMMAND_TIMEOUT)?);
    if outcome.count.failed == 0 {
        std::fs::remove_dir_all(&dir).with_context(|| format!("can't remove {}", dir.display()))?;
    } else {
        outcome.output.push_str(&format!("\nlogs and data are in {}\n", dir.display()));
    }
    Ok(outcome)
}
