//! The tests with server processes and with a browser. Several files of them run at the same time.

use std::num::NonZero;
use std::ops::Range;
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use std::{panic, thread};

use anyhow::Result;

use super::{COMMAND_TIMEOUT, program};
use crate::compat::{clear, test_dir, zebu_or};
use crate::progress::ProgressLine;
use crate::stage::Outcome;
use crate::workspace::{root, walk};
use crate::{count, run, setup};

/// The most files that run at the same time. Each may need a gigabyte of memory.
const MAX_WORKERS: usize = 4;

/// The ports of the Python tests. Each worker has its own part, because a stopped server must get its ports back.
const PORTS: Range<usize> = 20_000..32_000;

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
    let kazoo = Kazoo { python: setup::python(progress)?, zebu: zebu_or(program, progress)?, dir: test_dir("kazoo")? };
    let (alone, together): (Vec<_>, Vec<_>) = walk(&root().join(KAZOO_DIR))?
        .into_iter()
        .filter(|name| name.starts_with("test_") && name.ends_with(".py"))
        .partition(|name| KAZOO_ALONE.contains(&name.as_str()));

    // These tests often wait, so there are more workers than cores.
    let mut outcome = kazoo.run_all(&together, MAX_WORKERS.min(cores() + 1), progress)?;
    outcome.add(kazoo.run_all(&alone, 1, progress)?);
    clear(&kazoo.dir, &mut outcome)?;
    Ok(outcome)
}

struct Kazoo {
    python: PathBuf,
    zebu: PathBuf,
    dir: PathBuf,
}

impl Kazoo {
    fn run_all(&self, files: &[String], workers: usize, progress: &ProgressLine) -> Result<Outcome> {
        let next = AtomicUsize::new(0);
        let work = &|worker, progress: &ProgressLine| -> Result<Outcome> {
            let mut outcome = Outcome::default();
            while let Some(file) = files.get(next.fetch_add(1, Ordering::Relaxed)) {
                outcome.add(self.run(file, worker, progress)?);
            }
            Ok(outcome)
        };

        thread::scope(|scope| {
            let others: Vec<_> =
                (1..workers).map(|worker| scope.spawn(move || work(worker, &ProgressLine::hidden()))).collect();
            let mut outcome = work(0, progress)?;
            for other in others {
                outcome.add(other.join().unwrap_or_else(|cause| panic::resume_unwind(cause))?);
            }
            Ok(outcome)
        })
    }

    fn run(&self, file: &str, worker: usize, progress: &ProgressLine) -> Result<Outcome> {
        let share = PORTS.len() / MAX_WORKERS;
        let first = PORTS.start + worker * share;
        // A test of the demo also uses the two ports after the one that it gets.
        let last = first + share - 3;

        let mut command = Command::new(&self.python);
        command.current_dir(root().join(KAZOO_DIR)).args(["-B", "-u", "-m", "unittest", "--verbose", file]);
        command.env("ZEBU", &self.zebu).env("ZEBU_TEST_DIR", &self.dir);
        command.env("ZEBU_TEST_PORTS", format!("{first}-{last}"));
        let finished = run::capture(&mut command, progress, COMMAND_TIMEOUT)?;

        // Some files need root for all their tests, so it is no failure if all are skipped.
        let has_skips = finished.output.contains("\nOK (skipped=");
        let mut outcome = if finished.status.success() && has_skips {
            Outcome { count: count::unittest(&finished.output), output: finished.output }
        } else {
            Outcome::counted(finished, count::unittest)
        };
        if outcome.count.failed == 0 {
            outcome.output = outcome.skipped().flat_map(|line| [line, "\n"]).collect();
        }
        Ok(outcome)
    }
}

pub(super) fn browser(progress: &ProgressLine) -> Result<Outcome> {
    let (chromium, tools) = (setup::chromium(progress)?, setup::node_tools(progress)?);
    super::build_lab_once(progress)?;
    let (zebu, dir) = (zebu_or(program, progress)?, test_dir("browser")?);
    let (alone, together): (Vec<_>, Vec<_>) = walk(&root().join("web/tests"))?
        .into_iter()
        .filter(|name| name.ends_with(".test.mjs"))
        .partition(|name| BROWSER_ALONE.contains(&name.as_str()));

    let mut outcome = Outcome::default();
    for (files, workers) in [(together, MAX_WORKERS.min(cores())), (alone, 1)] {
        let mut command = Command::new("node");
        command.current_dir(root()).args(["--test", "--test-reporter=tap"]);
        command.arg(format!("--test-concurrency={workers}"));
        command.arg(format!("--test-timeout={}", BROWSER_FILE_TIMEOUT.as_millis()));
        command.args(files.iter().map(|name| format!("web/tests/{name}")));
        command.env("ZEBU_CHROMIUM", &chromium).env("ZEBU_NODE_TOOLS", &tools);
        command.env("ZEBU", &zebu).env("ZEBU_TEST_DIR", &dir).env("ZEBU_PYTHON", setup::python(progress)?);

        let finished = run::capture(&mut command, progress, COMMAND_TIMEOUT)?;
        let Outcome { count, output } = Outcome::counted(finished, count::node_test);
        // CI keeps only the start and the end of a long output.
        let output = if count.failed == 0 { String::new() } else { count::tap_failures(&output).unwrap_or(output) };
        outcome.add(Outcome { count, output });
    }
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}
