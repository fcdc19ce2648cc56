//! `cargo xtask bench`: measures Zebu and Apache ZooKeeper under the same load. The scripts are in
//! `native/compat/bench/`.

mod floors;
mod instructions;
mod lab;

use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::time::Duration;

use anyhow::{Context as _, Result};

use crate::compat::{COMMAND_TIMEOUT, clear, test_dir, zebu_or};
use crate::output::say;
use crate::progress::ProgressLine;
use crate::task::{self, Outcome, Task};
use crate::workspace::{cargo, root, target};
use crate::{pgo, run, setup};

const PART_TIMEOUT: Duration = Duration::from_secs(3600);

/// Selects what to measure.
#[derive(Debug, clap::Args)]
#[group(id = "bench")]
pub struct BenchArgs {
    #[command(flatten)]
    tasks: task::TaskArgs,
    /// Show where Zebu's servers spend their CPU time, by thread and by function, instead of comparing them.
    #[arg(long, conflicts_with = "only")]
    profile: bool,
    /// Also fail if a figure is worse than its floor.
    #[arg(long, conflicts_with = "profile")]
    floors: bool,
}

/// Runs the selected benchmarks.
///
/// # Errors
/// `--only` names an unknown task.
pub fn run(args: &BenchArgs) -> Result<ExitCode> {
    if args.floors {
        floors::require();
    }
    task::run("bench", if args.profile { PROFILE } else { TASKS }, &args.tasks)
}

const PROFILE: &[Task] = &[Task { name: "profile", about: "CPU time by thread and function", run: profile }];

/// All tasks in the order in which they run.
const TASKS: &[Task] = &[
    Task { name: "instructions", about: "instructions per operation of the core", run: instructions::run },
    Task { name: "load", about: "reads, writes, watches, sessions and service discovery", run: load },
    Task { name: "tls", about: "reads and writes over TLS", run: tls },
    Task { name: "multi", about: "CPU time, disk traffic and memory for multis on a large tree", run: multi },
    Task { name: "gap", about: "time without writes after the leader is killed", run: gap },
    Task { name: "elections", about: "clients that a kill or a rolling restart disturbs", run: elections },
    Task {
        name: "kept-clients",
        about: "100 kills and 100 stops of the leader under three clients",
        run: kept_clients,
    },
    Task { name: "memory", about: "memory per znode", run: memory },
    Task { name: "large-tree", about: "latency, snapshots and start with ten million znodes", run: large_tree },
    Task { name: "catch-up", about: "peak memory while a follower catches up", run: catch_up },
    Task { name: "ephemerals", about: "latency while a session with many ephemerals ends", run: ephemerals },
    Task { name: "hosts", about: "latency while an operator asks for the clients of 1,000 hosts", run: hosts },
    Task { name: "subtrees", about: "latency while an operator asks where a large tree grows", run: subtrees },
    Task { name: "bare", about: "CPU time at a low rate, compared with the least that is possible", run: bare },
    Task { name: "one-write", about: "wake-ups and system calls of a write, beside the same", run: one_write },
    Task { name: "scaling", about: "cost with more servers, znodes, connections and data", run: scaling },
    Task { name: "etcd", about: "throughput compared with etcd", run: etcd },
    Task { name: "lab", about: "frame rate, seek time and memory of the lab", run: lab::run },
];

fn load(progress: &ProgressLine) -> Result<Outcome> {
    benchmark("load", progress)
}

fn tls(progress: &ProgressLine) -> Result<Outcome> {
    benchmark("tls", progress)
}

fn multi(progress: &ProgressLine) -> Result<Outcome> {
    benchmark("multi", progress)
}

fn gap(progress: &ProgressLine) -> Result<Outcome> {
    benchmark("gap", progress)
}

fn memory(progress: &ProgressLine) -> Result<Outcome> {
    benchmark("memory", progress)
}

fn catch_up(progress: &ProgressLine) -> Result<Outcome> {
    script(&["bench.py", "catch-up"], &[], progress)
}

fn large_tree(progress: &ProgressLine) -> Result<Outcome> {
    script(&["bench.py", "large-tree"], &[], progress)
}

fn ephemerals(progress: &ProgressLine) -> Result<Outcome> {
    script(&["bench.py", "ephemerals"], &[], progress)
}

fn hosts(progress: &ProgressLine) -> Result<Outcome> {
    script(&["bench.py", "hosts"], &[], progress)
}

fn subtrees(progress: &ProgressLine) -> Result<Outcome> {
    script(&["bench.py", "subtrees"], &[], progress)
}

fn bare(progress: &ProgressLine) -> Result<Outcome> {
    script(&["bench.py", "bare"], &[], progress)
}

fn one_write(progress: &ProgressLine) -> Result<Outcome> {
    setup::program("strace", "strace", progress)?;
    script(&["one_write.py"], &[], progress)
}

fn scaling(progress: &ProgressLine) -> Result<Outcome> {
    let apache = setup::apache(progress)?;
    script(&["scaling.py"], &[("APACHE_CLASS_PATH", &apache.class_path)], progress)
}

fn elections(progress: &ProgressLine) -> Result<Outcome> {
    setup::program("etcd", "etcd-server", progress)?;
    with_counting_clients("compare", progress)
}

fn kept_clients(progress: &ProgressLine) -> Result<Outcome> {
    with_counting_clients("check", progress)
}

/// Runs a mode of `elections.py`, whose clients use Curator, kazoo and the C client.
fn with_counting_clients(mode: &str, progress: &ProgressLine) -> Result<Outcome> {
    // The package of the shell brings the library of the C client.
    setup::cli_mt(progress)?;
    let apache = setup::apache(progress)?;
    let curator = setup::curator(progress)?;
    let variables = [("APACHE_CLASS_PATH", apache.class_path.as_str()), ("CURATOR_CLASS_PATH", curator.as_str())];
    script(&["elections.py", mode], &variables, progress)
}

fn etcd(progress: &ProgressLine) -> Result<Outcome> {
    setup::program("etcd", "etcd-server", progress)?;
    setup::program("h2load", "nghttp2-client", progress)?;
    script(&["etcd.py"], &[], progress)
}

fn profile(progress: &ProgressLine) -> Result<Outcome> {
    setup::program("perf", "linux-perf", progress)?;
    script(&["cpu_profile.py"], &[], progress)
}

/// Builds the program as it is in the packages.
fn optimised(progress: &ProgressLine) -> Result<PathBuf> {
    pgo::binary(progress).context("profile-guided optimisation failed; to measure another build, set ZEBU to its path")
}

/// Builds the program that these options of cargo select, and returns its path.
fn build(options: &[&str], progress: &ProgressLine) -> Result<PathBuf> {
    let mut command = cargo();
    command.args(["build", "--profile", pgo::PROFILE, "--message-format=json-render-diagnostics"]).args(options);
    let output = run::require_success(&mut command, progress, COMMAND_TIMEOUT)?;
    let mut messages = output.lines().filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    let program = messages.find_map(|message| message["executable"].as_str().map(PathBuf::from));
    program.context("cargo didn't report the path of the benchmark")
}

/// Runs one benchmark and prints its tables. Each figure counts as a test.
fn benchmark(name: &str, progress: &ProgressLine) -> Result<Outcome> {
    let apache = setup::apache(progress)?;
    script(&["bench.py", name], &[("APACHE_CLASS_PATH", &apache.class_path)], progress)
}

fn script(arguments: &[&str], variables: &[(&str, &str)], progress: &ProgressLine) -> Result<Outcome> {
    let dir = test_dir("bench")?;
    let mut command = Command::new(setup::python(progress)?);
    command.current_dir(root().join("native/compat/bench")).arg("-B").args(arguments);
    command.envs(variables.iter().copied()).env("ZEBU", zebu_or(optimised, progress)?);
    command.env("ZEBU_TEST_DIR", &dir).env("ZEBU_BENCH_RESULTS", target().join("bench")).env("PYTHONUNBUFFERED", "1");
    let mut outcome = Outcome::counted(run::capture(&mut command, progress, PART_TIMEOUT)?, floors::read);
    say!("{}", outcome.output.trim_end());
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}
