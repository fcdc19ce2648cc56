//! `cargo xtask bench`: measures Zebu and Apache ZooKeeper under the same load. The scripts are in
//! `native/compat/bench/`.

use std::process::Command;

use anyhow::Result;

use crate::compat::{COMMAND_TIMEOUT, clear, test_dir, zebu};
use crate::output::say;
use crate::progress::ProgressLine;
use crate::stage::{Outcome, Stage};
use crate::workspace::root;
use crate::{count, run, setup};

/// All stages in the order in which they run.
pub const STAGES: &[Stage] = &[
    Stage { name: "load", about: "throughput, CPU time, creates, watches and sessions", run: load },
    Stage { name: "gap", about: "time without writes after the leader is killed", run: gap },
    Stage { name: "memory", about: "memory per znode", run: memory },
    Stage { name: "snapshot", about: "write latency while a snapshot is taken", run: snapshot },
];

fn load(progress: &ProgressLine) -> Result<Outcome> {
    benchmark("load", progress)
}

fn gap(progress: &ProgressLine) -> Result<Outcome> {
    benchmark("gap", progress)
}

fn memory(progress: &ProgressLine) -> Result<Outcome> {
    benchmark("memory", progress)
}

fn snapshot(progress: &ProgressLine) -> Result<Outcome> {
    benchmark("snapshot", progress)
}

/// Runs one benchmark and prints its tables. Each figure with a required value counts as a test.
fn benchmark(name: &str, progress: &ProgressLine) -> Result<Outcome> {
    let apache = setup::apache(progress)?;
    let dir = test_dir("bench")?;
    let mut command = Command::new(setup::python(progress)?);
    command.current_dir(root().join("native/compat/bench"));
    command.args(["-B", "bench.py", name]);
    command.env("APACHE_CLASS_PATH", apache.class_path).env("ZEBU", zebu(progress)?);
    command.env("ZEBU_TEST_DIR", &dir).env("PYTHONUNBUFFERED", "1");
    let mut outcome = Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::summary_line);
    say!("{}", outcome.output.trim_end());
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}
