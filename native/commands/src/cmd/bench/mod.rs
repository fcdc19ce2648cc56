//! `zebu bench`: benchmarks for any ZooKeeper server. Two targets are measured in turns, so that other load on the
//! machine affects both.

mod create;
mod discovery;
mod error;
mod host;
mod kill;
mod load;
mod login;
mod memory;
mod mix;
mod multi;
mod pool;
mod processes;
mod progress;
mod report;
mod root;
mod sessions;
mod target;
mod template;
mod watch;
mod workload;

use crate::client::access::{self, AccessFlags};
use crate::client::route::{self, Route};
use crate::output::{say, say_error};
use clap::builder::Resettable;
use error::BenchError;
use processes::Processes;
use progress::BenchProgress;
use report::{BenchReport, Measured};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Instant;
use target::BenchTarget;
use workload::Workload;
use zebu_server::support::user_file;

/// Benchmark Zebu or any other ZooKeeper server.
#[derive(Debug, clap::Args)]
// Options may stand on both sides of the workload. `requires` would look at one side only.
#[command(after_help = AFTER_HELP, mut_args = |option| option.global(true).requires(Resettable::Reset))]
pub struct BenchArgs {
    #[command(subcommand)]
    load: Load,
    #[command(flatten)]
    common: Common,
}

const AFTER_HELP: &str = "\
Examples:
  zebu bench mix --reads 90 -s 10.0.0.1:2181,10.0.0.2:2181,10.0.0.3:2181
  zebu bench kill -s h1,h2,h3 \\
      --kill 'ssh ${ZEBU_BENCH_LEADER%:*} killall -9 java'

Latency at a fixed rate:
  zebu bench mix --reads 50 --rate 2000 --duration 30

Two ensembles, with their CPU time:
  zebu bench mix --reads 0 --compare localhost:2181 localhost:2191 \\
      --name zebu --name apache --pids 100,101,102 --pids 200,201,202 --rounds 9

All znodes are created below --root and deleted at the end. Results are medians over all rounds. With --compare, the two
ensembles take turns (A B, B A, A B …). A ratio is computed for each round; the report shows the median ratio and its
95 % confidence interval (bootstrap method).
The exit code is 1 if the benchmark could not be completed.";

/// The options of all workloads.
#[derive(Debug, clap::Args)]
struct Common {
    /// Comma-separated servers, or a server's zoo.cfg or its directory. A benchmark is a heavy load, so neither ZEBU_SERVER
    /// nor /etc/zebu is its default [default: localhost:2181]
    #[arg(short, long, alias = "servers", value_name = "HOST:PORT,…|ZOO_CFG", conflicts_with = "compare")]
    server: Option<route::Target>,
    /// Compare two ensembles, each given as for --server.
    #[arg(long, num_args = 2, value_names = ["A", "B"])]
    compare: Vec<route::Target>,
    /// Name of the ensemble in the report. With --compare, give it once per ensemble.
    #[arg(long, value_name = "NAME")]
    name: Vec<String>,
    /// Ids of the servers' processes on this machine, to report their CPU time and memory. Repeat it for the second ensemble
    /// of --compare.
    #[arg(long, value_name = "PID,…")]
    pids: Vec<String>,
    /// Number of measurements per ensemble [default: 1, or 5 with --compare]. The benchmarks `memory`, `multi` and `idle`
    /// always run once.
    #[arg(long, value_name = "N", value_parser = workload::at_least_one)]
    rounds: Option<usize>,
    /// Write the results as JSON to this file. With `-`, the JSON replaces the table on standard output.
    #[arg(long, value_name = "FILE|-")]
    json: Option<PathBuf>,
    /// Znode below which the benchmark creates its znodes. If it exists and is not from a benchmark, its child zebu-bench is used.
    #[arg(long, value_name = "PATH", default_value = "/zebu-bench")]
    root: String,
    /// Session timeout to request.
    #[arg(long, value_name = "MS", default_value_t = 30_000, value_parser = clap::value_parser!(i32).range(1..))]
    session_timeout: i32,
    #[command(flatten)]
    access: AccessFlags,
}

#[derive(Debug, clap::Subcommand)]
enum Load {
    /// Measure a mix of reads and writes on a set of znodes.
    Mix(mix::BenchMixArgs),
    /// Create znodes synchronously and delete them asynchronously.
    Create(create::BenchCreateArgs),
    /// Create and delete znodes of a large tree with multis.
    Multi(multi::BenchMultiArgs),
    /// Let instances of services join and leave while the others watch.
    Discovery(discovery::BenchDiscoveryArgs),
    /// Send watch events to many sessions at once.
    Watch(watch::BenchWatchArgs),
    /// Open and close sessions.
    Sessions(sessions::Churn),
    /// Keep many idle sessions open.
    Idle(sessions::Idle),
    /// Create many znodes and measure speed and memory usage.
    Memory(memory::BenchMemoryArgs),
    /// Kill the leader and measure how long writes are interrupted.
    Kill(kill::BenchKillArgs),
}

impl Load {
    fn workload(&self) -> &dyn Workload {
        match self {
            Load::Mix(options) => options,
            Load::Create(options) => options,
            Load::Multi(options) => options,
            Load::Discovery(options) => options,
            Load::Watch(options) => options,
            Load::Sessions(options) => options,
            Load::Idle(options) => options,
            Load::Memory(options) => options,
            Load::Kill(options) => options,
        }
    }
}

/// Measures and reports.
pub fn run(args: BenchArgs) -> ExitCode {
    match measure(&args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            say_error!("zebu bench: {error}");
            ExitCode::FAILURE
        }
    }
}

fn targets(common: &Common) -> Result<Vec<BenchTarget>, BenchError> {
    let given = match &common.compare[..] {
        [] => vec![common.server.clone()],
        both => both.iter().cloned().map(Some).collect(),
    };
    for (option, count) in [("--name", common.name.len()), ("--pids", common.pids.len())] {
        if count > given.len() {
            let why = format!("{option} is given {count} times, but the number of ensembles is {}", given.len());
            return Err(BenchError::Options(why));
        }
    }
    let access = common.access.read().map_err(|error| BenchError::Options(error.to_string()))?;
    let mut targets = Vec::new();
    for (n, to) in given.into_iter().enumerate() {
        let pids = common.pids.get(n).map_or(Ok(Vec::new()), |text| pids(text))?;
        let route = Route::to(to, access.clone()).map_err(|error| BenchError::Options(error.to_string()))?;
        if route.is_default && access::variable("ZEBU_SERVER").is_some() {
            say_error!("zebu bench: measuring {}; to measure ZEBU_SERVER, give it to -s", route.servers);
        }
        let name = common.name.get(n).cloned().unwrap_or_else(|| route.servers.to_string());
        let target = BenchTarget::resolve(name, &route, pids, common.session_timeout)?;
        target.processes.cpu_seconds()?;
        targets.push(target);
    }
    Ok(targets)
}

fn pids(text: &str) -> Result<Vec<u32>, BenchError> {
    let number = |part: &str| part.trim().parse().ok().filter(|pid| *pid > 0);
    let all: Option<Vec<u32>> = text.split(',').map(number).collect();
    all.ok_or_else(|| BenchError::Options(format!("--pids {text}: expected comma-separated process ids")))
}

fn measure(args: &BenchArgs) -> Result<(), BenchError> {
    let (common, workload) = (&args.common, args.load.workload());
    if !common.root.starts_with('/') || common.root.ends_with('/') {
        let why = format!("--root {}: expected a path such as /zebu-bench", common.root);
        return Err(BenchError::Options(why));
    }
    let targets = targets(common)?;
    let rounds = match (common.rounds, workload.only_once()) {
        (Some(rounds @ 2..), Some(why)) => {
            let why = format!(
                "--rounds {rounds}: this benchmark needs newly started servers and runs only once, because {why}"
            );
            return Err(BenchError::Options(why));
        }
        (_, Some(_)) => 1,
        (Some(rounds), None) => rounds,
        (None, None) if targets.len() > 1 => 5,
        (None, None) => 1,
    };
    let mut progress = BenchProgress::new(rounds * targets.len());
    let mut roots = Vec::new();
    for target in &targets {
        progress.say(format!("{}: preparing", target.name));
        let root = root::claim(target, &common.root)?;
        workload.prepare(target, &root, &progress)?;
        roots.push(root);
    }
    let own = Processes { pids: vec![std::process::id()] };
    let (begun, cpu) = (Instant::now(), own.cpu_seconds()?);
    let mut measured: Vec<_> = targets
        .iter()
        .map(|target| Measured {
            name: target.name.clone(),
            servers: target.hosts.iter().map(ToString::to_string).collect(),
            rounds: Vec::new(),
        })
        .collect();
    for round in 0..rounds {
        let mut order: Vec<_> = targets.iter().zip(&roots).zip(&mut measured).collect();
        if round % 2 == 1 {
            order.reverse();
        }
        for ((target, root), measured) in order {
            progress.say(format!("{}: round {} of {rounds}", target.name, round + 1));
            measured.rounds.push(workload.round(target, root, &progress)?);
            progress.turn();
        }
    }
    let generator_cpu = (own.cpu_seconds()? - cpu) / begun.elapsed().as_secs_f64().max(1e-9);
    for (target, root) in targets.iter().zip(&roots) {
        progress.say(format!("{}: cleaning up", target.name));
        workload.clean(target, root, &progress)?;
        root::release(target, root)?;
    }
    progress.end();
    let report = BenchReport::new(workload.describe(), measured, generator_cpu);
    if let Some(path) = &common.json {
        report.write_json(path)?;
    }
    if !common.json.as_deref().is_some_and(user_file::is_dash) {
        say!("{}", report.table());
    }
    Ok(())
}
