//! The tests with server processes and with a browser. Several files of them run at the same time.

use std::fs;
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};

use super::COMMAND_TIMEOUT;
use crate::checked::{self, program};
use crate::compat::{clear, test_dir, zebu_or};
use crate::count::{self, Count};
use crate::progress::ProgressLine;
use crate::stage::{self, Outcome};
use crate::workspace::{root, target, walk};
use crate::{run, setup};

/// The most files that run at the same time. Each may need a gigabyte of memory.
const MAX_WORKERS: usize = 4;

const KAZOO_DIR: &str = "native/tests/kazoo";

/// These files run alone. They rely on timeouts of a few seconds or less, or on what a server does in a given time.
const KAZOO_ALONE: [&str; 4] = ["test_nodes.py", "test_secure_peers.py", "test_sessions.py", "test_slow_disks.py"];

/// These files run alone, because their pages have to keep up with real servers.
const BROWSER_ALONE: [&str; 2] = ["live.test.mjs", "live-truth.test.mjs"];

/// The time limit of one file of browser tests. Node then names the file, and continues with the next one.
const BROWSER_FILE_TIMEOUT: Duration = Duration::from_secs(1200);

fn cores() -> usize {
    thread::available_parallelism().map_or(1, NonZero::get)
}

pub(super) fn kazoo(progress: &ProgressLine) -> Result<Outcome> {
    let (python, zebu, dir) = (setup::python(progress)?, zebu_or(program, progress)?, test_dir("kazoo")?);
    let is_test = |name: &str| name.starts_with("test_") && name.ends_with(".py");

    let mut outcome = in_two_turns("kazoo", KAZOO_DIR, is_test, &KAZOO_ALONE, progress, |workers, report| {
        let mut command = Command::new(&python);
        command.args(["-B", "-m", "pytest", "-p", "no:cacheprovider", "--verbose", "--tb=short", "-W", "ignore"]);
        command.args(["--dist", "loadfile", "-n", &workers.to_string(), "--junit-xml"]).arg(report);
        command.env("ZEBU", &zebu).env("ZEBU_TEST_DIR", &dir);
        command
    })?;
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}

pub(super) fn examples(progress: &ProgressLine) -> Result<Outcome> {
    let (python, class_path) = (setup::python(progress)?, setup::junit(progress)?);
    let report = new_report("examples")?;

    let mut command = Command::new(python);
    command.args(["-B", "-m", "pytest", "-p", "no:cacheprovider", "native/tests/examples", "--junit-xml"]).arg(&report);
    command.env("ZEBU", zebu_or(program, progress)?).env("JUNIT_CLASS_PATH", class_path);
    run_and_count(&mut command, &report, progress)
}

pub(super) fn browser(progress: &ProgressLine) -> Result<Outcome> {
    let (chromium, tools, python) =
        (setup::chromium(progress)?, setup::node_tools(progress)?, setup::python(progress)?);
    checked::lab_bytes(progress)?;
    let (zebu, dir) = (zebu_or(program, progress)?, test_dir("browser")?);
    let is_test = |name: &str| name.ends_with(".test.mjs");

    let mut outcome = in_two_turns("browser", "web/tests", is_test, &BROWSER_ALONE, progress, |workers, report| {
        let mut command = Command::new("node");
        command.args(["--test", "--test-reporter=spec", "--test-reporter-destination=stdout"]);
        command.args(["--test-reporter=junit", "--test-reporter-destination"]).arg(report);
        command.arg(format!("--test-concurrency={workers}"));
        command.arg(format!("--test-timeout={}", BROWSER_FILE_TIMEOUT.as_millis()));
        command.env("ZEBU_CHROMIUM", &chromium).env("ZEBU_NODE_TOOLS", &tools);
        command.env("ZEBU", &zebu).env("ZEBU_TEST_DIR", &dir).env("ZEBU_PYTHON", &python);
        command
    })?;
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}

/// Runs most test files of a folder side by side, and then the rest `alone`. `runner` makes the command for a number of
/// workers. It must write a JUnit report to the given path.
fn in_two_turns(
    stage: &str,
    folder: &str,
    is_test: fn(&str) -> bool,
    alone: &[&str],
    progress: &ProgressLine,
    runner: impl Fn(usize, &Path) -> Command,
) -> Result<Outcome> {
    let run = |name: &str, files: Vec<String>, workers| -> Result<Outcome> {
        let report = new_report(name)?;
        let mut command = runner(workers, &report);
        run_and_count(command.args(files.iter().map(|file| format!("{folder}/{file}"))), &report, progress)
    };

    let files = walk(&root().join(folder))?.into_iter().filter(|name| is_test(name));
    let (alone, together) = files.partition(|name| alone.contains(&name.as_str()));
    // These tests often wait, so there are more workers than cores.
    let mut outcome = run(stage, together, MAX_WORKERS.min(cores() + 1))?;

    let _machine = stage::alone();
    outcome.add(run(&format!("{stage}-alone"), alone, 1)?);
    Ok(outcome)
}

/// Runs a command that writes a JUnit report to `report`.
fn run_and_count(command: &mut Command, report: &Path, progress: &ProgressLine) -> Result<Outcome> {
    let finished = run::capture(command.current_dir(root()), progress, COMMAND_TIMEOUT)?;

    // A runner that has written no report has counted nothing, which is a failure.
    let (count, skipped) = fs::read_to_string(report).map(|report| count::junit(&report)).unwrap_or_default();
    let count = Count::of_run(count, finished.status.success());
    Ok(Outcome { count, output: skipped + if count.failed > 0 { count::failures(&finished.output) } else { "" } })
}

/// The place of a report with the time of each test. That of an earlier run is removed.
fn new_report(name: &str) -> Result<PathBuf> {
    let folder = target().join("test-reports");
    let report = folder.join(name).with_extension("xml");
    fs::create_dir_all(&folder)
        .and_then(|()| fs::write(&report, ""))
        .with_context(|| format!("can't write {}", report.display()))?;
    Ok(report)
}
