//! The tests with server processes and with a browser. Several files of them run at the same time.

use std::fs;
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};

use super::COMMAND_TIMEOUT;
use crate::compat::{clear, test_dir, zebu_or};
use crate::count::{self, Count};
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::{root, target, walk};
use crate::{program, run, setup};

/// The most files that run at the same time. Each may need a gigabyte of memory.
const MAX_WORKERS: usize = 4;

/// A folder with files of tests. Those that no list names run in the second tier, side by side.
struct Suite {
    folder: &'static str,
    is_test: fn(&str) -> bool,
    first_tier: &'static [&'static str],
    /// These need an idle machine.
    alone: &'static [&'static str],
    /// These take long or measure times, so `cargo xtask compat` runs them.
    in_compat: &'static [&'static str],
}

const KAZOO: Suite = Suite {
    folder: "native/tests/kazoo",
    is_test: |name| name.starts_with("test_") && name.ends_with(".py"),
    first_tier: &["test_cli.py", "test_kill.py", "test_restart.py", "test_watches.py"],
    // They rely on timeouts of a few seconds or less, or on what a server does in a given time.
    alone: &["test_nodes.py", "test_secure_peers.py", "test_sessions.py", "test_slow_disks.py"],
    in_compat: &["test_scarcity.py", "test_short_servers.py", "test_stalls.py"],
};

/// The second tier's share of the files that `compat` runs: each resource once for an ensemble, and once for a server.
const SAMPLES: &[&str] = &[
    "test_scarcity.py::Scarcity::test_large_values_fill_small_disks",
    "test_scarcity.py::Scarcity::test_values_fill_the_memory",
    "test_short_servers.py::ShortServers::test_a_server_with_a_small_disk_steps_aside_until_the_data_fits",
    "test_short_servers.py::ShortServers::test_a_server_with_less_memory_steps_aside_until_the_data_fits",
    "test_stalls.py::Stalls::test_each_entry_has_a_case",
];

const BROWSER: Suite = Suite {
    folder: "web/tests",
    is_test: |name| name.ends_with(".test.mjs"),
    first_tier: &["lab.test.mjs", "pages.test.mjs", "proof.test.mjs"],
    // Their pages have to keep up with real servers.
    alone: &["live.test.mjs", "live-truth.test.mjs"],
    in_compat: &[],
};

/// The time limit of one file of browser tests. Node then names the file, and continues with the next one.
const BROWSER_FILE_TIMEOUT: Duration = Duration::from_secs(1200);

/// Files of tests, and how many of them run at the same time.
struct Batch {
    files: Vec<String>,
    workers: usize,
}

impl Suite {
    fn first_tier(&self) -> Batch {
        self.batch(self.first_tier, workers())
    }

    fn alone(&self) -> Batch {
        self.batch(self.alone, 1)
    }

    fn others(&self) -> Result<Batch> {
        let names = walk(&root().join(self.folder))?;
        let lists = [self.first_tier, self.alone, self.in_compat];
        let is_other = |name: &&str| (self.is_test)(name) && !lists.iter().any(|list| list.contains(name));
        let others: Vec<_> = names.iter().map(String::as_str).filter(is_other).collect();
        Ok(self.batch(&others, workers()))
    }

    fn batch(&self, names: &[&str], workers: usize) -> Batch {
        Batch { files: names.iter().map(|name| format!("{}/{name}", self.folder)).collect(), workers }
    }
}

/// These tests often wait, so there are more workers than cores.
fn workers() -> usize {
    MAX_WORKERS.min(thread::available_parallelism().map_or(1, NonZero::get) + 1)
}

/// Other tasks would install the same. This way the downloads overlap with the build.
pub(super) fn tools(progress: &ProgressLine) -> Result<Outcome> {
    setup::python(progress)?;
    setup::node_tools(progress)?;
    setup::chromium(progress)?;
    Ok(Outcome::passed())
}

pub(super) fn servers(progress: &ProgressLine) -> Result<Outcome> {
    with_kazoo("servers", KAZOO.first_tier(), &zebu_or(program::for_tests, progress)?, progress)
}

pub(super) fn kazoo(progress: &ProgressLine) -> Result<Outcome> {
    let mut batch = KAZOO.others()?;
    batch.files.extend(KAZOO.batch(SAMPLES, 1).files);
    with_kazoo("kazoo", batch, &zebu_or(program::with_lab, progress)?, progress)
}

pub(super) fn manual(progress: &ProgressLine) -> Result<Outcome> {
    let batch = Batch { files: vec!["native/tests/manual".into()], workers: workers() };
    with_kazoo("manual", batch, &zebu_or(program::with_lab, progress)?, progress)
}

pub(super) fn kazoo_alone(progress: &ProgressLine) -> Result<Outcome> {
    with_kazoo("kazoo-alone", KAZOO.alone(), &zebu_or(program::with_lab, progress)?, progress)
}

fn with_kazoo(task: &str, batch: Batch, zebu: &Path, progress: &ProgressLine) -> Result<Outcome> {
    let mut command = Command::new(setup::python(progress)?);
    let (dir, report) = (test_dir(task)?, new_report(task)?);
    command.args(["-B", "-m", "pytest", "-p", "no:cacheprovider", "--verbose", "--tb=short", "-W", "ignore"]);
    command.args(["--dist", "loadfile", "-n", &batch.workers.to_string(), "--junit-xml"]).arg(&report);
    command.args(batch.files).env("ZEBU", zebu).env("ZEBU_TEST_DIR", &dir);

    let mut outcome = run_and_count(&mut command, &report, progress)?;
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}

pub(super) fn examples(progress: &ProgressLine) -> Result<Outcome> {
    let (python, class_path) = (setup::python(progress)?, setup::junit(progress)?);
    let report = new_report("examples")?;

    let mut command = Command::new(python);
    command.args(["-B", "-m", "pytest", "-p", "no:cacheprovider", "native/tests/examples", "--junit-xml"]).arg(&report);
    command.env("ZEBU", zebu_or(program::with_lab, progress)?).env("JUNIT_CLASS_PATH", class_path);
    run_and_count(&mut command, &report, progress)
}

pub(super) fn alerts(progress: &ProgressLine) -> Result<Outcome> {
    let mut command = Command::new(setup::python(progress)?);
    command.current_dir(root().join("native/tests/alerts")).args(["-B", "-m", "unittest", "--verbose"]);
    command.env("PROMTOOL", setup::promtool(progress)?);
    Ok(Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::unittest))
}

pub(super) fn pages(progress: &ProgressLine) -> Result<Outcome> {
    let (zebu, lab) = (zebu_or(program::for_tests, progress)?, program::demo_lab(progress)?);
    in_browser("pages", BROWSER.first_tier(), &zebu, Some(&lab), progress)
}

pub(super) fn delivered_pages(progress: &ProgressLine) -> Result<Outcome> {
    with_delivered_lab("pages", BROWSER.first_tier(), progress)
}

pub(super) fn browser(progress: &ProgressLine) -> Result<Outcome> {
    with_delivered_lab("browser", BROWSER.others()?, progress)
}

pub(super) fn browser_live(progress: &ProgressLine) -> Result<Outcome> {
    with_delivered_lab("browser-live", BROWSER.alone(), progress)
}

/// It is a task of its own, so that a machine without Firefox skips only this.
pub(super) fn firefox(progress: &ProgressLine) -> Result<Outcome> {
    setup::firefox(progress)?;
    with_delivered_lab("firefox", Batch { files: vec!["web/tests/firefox.mjs".into()], workers: 1 }, progress)
}

fn with_delivered_lab(task: &str, batch: Batch, progress: &ProgressLine) -> Result<Outcome> {
    program::lab_bytes(progress)?;
    in_browser(task, batch, &zebu_or(program::with_lab, progress)?, None, progress)
}

/// Without `lab`, the tests use `dist/`, the single file beside it, and the lab inside `zebu`.
fn in_browser(task: &str, batch: Batch, zebu: &Path, lab: Option<&Path>, progress: &ProgressLine) -> Result<Outcome> {
    let mut command = Command::new("node");
    command.env("ZEBU_CHROMIUM", setup::chromium(progress)?).env("ZEBU_NODE_TOOLS", setup::node_tools(progress)?);
    command.env("ZEBU_PYTHON", setup::python(progress)?).env("ZEBU", zebu);
    command.envs(lab.map(|lab| ("ZEBU_DIST", lab)));

    let (dir, report) = (test_dir(task)?, new_report(task)?);
    command.args(["--test", "--test-reporter=spec", "--test-reporter-destination=stdout"]);
    command.args(["--test-reporter=junit", "--test-reporter-destination"]).arg(&report);
    command.arg(format!("--test-concurrency={}", batch.workers));
    command.arg(format!("--test-timeout={}", BROWSER_FILE_TIMEOUT.as_millis()));
    command.args(batch.files).env("ZEBU_TEST_DIR", &dir);

    let mut outcome = run_and_count(&mut command, &report, progress)?;
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}

/// Runs a command that writes a JUnit report to `report`.
fn run_and_count(command: &mut Command, report: &Path, progress: &ProgressLine) -> Result<Outcome> {
    let finished = run::capture(command.current_dir(root()), progress, COMMAND_TIMEOUT)?;

    // A runner that has written no report has counted nothing, which is a failure.
    let (count, skipped) = fs::read_to_string(report).map_or_default(|report| count::junit(&report));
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
