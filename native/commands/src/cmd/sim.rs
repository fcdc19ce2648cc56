//! `zebu sim`: simulates ensembles under random faults and checks the protocol's invariants after every event.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};
use zebu_scenario_file::saved_run::Script;

use crate::cmd::{exhaustive, reduced_run};
use crate::lab::link;
use crate::output::{say, say_error};
use indicatif::{HumanDuration, ProgressBar, ProgressStyle};
use zebu_core::config::BrokenRule;
use zebu_core::scenario::FailurePoint;
use zebu_core::shrink::Search;
use zebu_core::sim::PublishedBug;
use zebu_core::sim::fault::{FailureMode, FailureModes};
use zebu_core::sim::model::Counts;
use zebu_core::sim::sweep::{SeedOutcome, Sweep, SweepOptions};

/// Simulate ensembles under random faults and check the protocol's invariants after every event.
#[derive(Debug, clap::Args)]
pub struct SimArgs {
    /// Number of simulations to run, each with its own seed.
    #[arg(long, value_name = "N", default_value_t = 1000)]
    seeds: u64,
    /// Seed of the first simulation. The seed increases by 1 for each further simulation.
    #[arg(long, value_name = "SEED", default_value_t = 1)]
    from: u64,
    /// Number of voting servers [default: 3 to 5, chosen by the seed]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=9))]
    servers: Option<u32>,
    /// Break a rule of the protocol on purpose, to test that the checks detect it.
    #[arg(long = "break", value_name = "RULE")]
    broken: Option<Broken>,
    /// Send valid and invalid requests of all kinds, and compare each response and watch event with what a simple model
    /// of ZooKeeper predicts.
    #[arg(long)]
    model: bool,
    /// Use local sessions (ZooKeeper's localSessionsEnabled). Can't be combined with --model.
    #[arg(long, conflicts_with = "model")]
    local_sessions: bool,
    /// Reconfigure the ensemble at random during the run. Can't be combined with --model.
    #[arg(long, conflicts_with = "model")]
    reconfig: bool,
    /// Comma-separated failure modes to add to the usual faults [default: none]
    #[arg(long, value_name = "MODES", value_parser = failure_modes, long_help = failures_help())]
    failures: Option<FailureModes>,
    /// Let an operator grow, shrink and restore the ensemble, and make mistakes with data directories.
    #[arg(long, conflicts_with_all = ["servers", "model", "reconfig", "failures"])]
    operator: bool,
    /// Fill disks and memory in every seed. Without options that choose faults or clients, every tenth seed does that.
    #[arg(long, conflicts_with_all = ["model", "reconfig", "failures", "operator"])]
    shortages: bool,
    /// Print the digest of each seed's event log, one per line, for comparison with another build.
    #[arg(long, conflicts_with_all = ["broken", "seed"])]
    log_digests: bool,
    /// Run a single simulation with this seed.
    #[arg(long, value_name = "SEED", conflicts_with_all = ["seeds", "from"])]
    seed: Option<u64>,
    /// Print all events of the simulation, one per line. Requires --seed.
    #[arg(long, requires = "seed")]
    trace: bool,
    /// Plant a published bug of Apache ZooKeeper, and search for a write that it loses: ZOOKEEPER-4643, ZOOKEEPER-4646
    /// or ZOOKEEPER-4882.
    #[arg(long, value_name = "BUG", value_parser = published_bug, conflicts_with_all = SWEEP_OPTIONS)]
    bug: Option<PublishedBug>,
    /// Instead of random faults, try every order of events of three servers, within bounds.
    #[arg(long, value_name = "SIZE", conflicts_with_all = RANDOM_OPTIONS)]
    exhaustive: Option<exhaustive::Size>,
    /// Write the reduced run of a failure to this scenario file [default: a new file in the temporary directory]
    #[arg(long, value_name = "FILE", conflicts_with_all = ["no_reduce", "trace", "log_digests"])]
    save: Option<PathBuf>,
    /// After a violation, don't search for a lost write and don't reduce the run.
    #[arg(long)]
    no_reduce: bool,
}

impl SimArgs {
    /// The sweep that a seed belongs to.
    fn sweep_of(&self, seed: u64, usual: &Sweep) -> Sweep {
        let is_plain =
            !self.model && !self.reconfig && !self.operator && self.failures.is_none() && self.broken.is_none();
        if is_plain && seed.is_multiple_of(SHORTAGE_RARITY) {
            return Sweep { failures: FailureModes::SHORTAGES, ..*usual };
        }
        *usual
    }
}

/// In a plain sweep, one seed of so many has shortages.
const SHORTAGE_RARITY: u64 = 10;

/// The options that have no meaning for the search alone.
const SWEEP_OPTIONS: [&str; 13] = [
    "seeds",
    "from",
    "servers",
    "broken",
    "model",
    "local_sessions",
    "reconfig",
    "failures",
    "operator",
    "shortages",
    "log_digests",
    "trace",
    "no_reduce",
];

/// The options that have no meaning without random faults.
const RANDOM_OPTIONS: [&str; 12] = [
    "seeds",
    "from",
    "seed",
    "servers",
    "model",
    "local_sessions",
    "reconfig",
    "failures",
    "operator",
    "shortages",
    "log_digests",
    "no_reduce",
];

/// The rules that can be broken on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Broken {
    /// The leader commits a transaction after the first acknowledgement, without waiting for a quorum.
    CommitWithoutQuorum,
    /// Servers acknowledge transactions before the log is synced to disk.
    AckBeforeSync,
    /// Servers ignore the epoch when they vote and when they join a leader.
    IgnoreEpoch,
    /// A reconfiguration is committed without a quorum of the new members (needs --reconfig).
    OldQuorumOnly,
    /// A server that has kept its clients through an election forwards all their unanswered writes again.
    RepeatWrites,
    /// A server without a leader keeps its clients for as long as the election takes.
    EndlessHold,
}

impl Broken {
    fn rule(self) -> BrokenRule {
        match self {
            Broken::CommitWithoutQuorum => BrokenRule::CommitWithoutQuorum,
            Broken::AckBeforeSync => BrokenRule::AckBeforeSync,
            Broken::IgnoreEpoch => BrokenRule::IgnoreEpoch,
            Broken::OldQuorumOnly => BrokenRule::OldQuorumOnly,
            Broken::RepeatWrites => BrokenRule::RepeatWrites,
            Broken::EndlessHold => BrokenRule::EndlessHold,
        }
    }

    fn name(self) -> &'static str {
        match self {
            Broken::CommitWithoutQuorum => "commit-without-quorum",
            Broken::AckBeforeSync => "ack-before-sync",
            Broken::IgnoreEpoch => "ignore-epoch",
            Broken::OldQuorumOnly => "old-quorum-only",
            Broken::RepeatWrites => "repeat-writes",
            Broken::EndlessHold => "endless-hold",
        }
    }
}

fn failures_help() -> String {
    let mut help = String::from("Comma-separated failure modes to add to the usual faults [default: none]\n");
    for mode in FailureMode::ALL {
        help.push_str(&format!("\n- {mode}: {}", mode.text()));
    }
    help
}

fn failure_modes(names: &str) -> Result<FailureModes, String> {
    if names == "none" {
        return Ok(FailureModes::NONE);
    }
    names.split(',').map(str::parse::<FailureMode>).collect()
}

fn published_bug(name: &str) -> Result<PublishedBug, String> {
    PublishedBug::named(name).ok_or_else(|| {
        let known: Vec<&str> = PublishedBug::ALL.iter().map(|bug| bug.name()).collect();
        format!("use one of {}", known.join(", "))
    })
}

/// The outcome of a seed, or the message of a panic.
type SeedResult = Result<SeedOutcome, String>;

/// Runs the seeds. The exit code is 1 if a rule was broken.
pub fn run(args: SimArgs) -> ExitCode {
    if let (Some(bug), Some(_)) = (args.bug, args.exhaustive) {
        return exhaustive::run_with_bug(bug, args.save.is_some());
    }
    if args.bug.is_some() {
        let search = || Search::new(args.seed.unwrap_or(args.from), None, args.bug);
        return ExitCode::from(u8::from(reduced_run::report(search, args.save.as_deref())));
    }

    let options = SweepOptions {
        servers: args.servers,
        broken: args.broken.map(Broken::rule),
        model: args.model,
        local_sessions: args.local_sessions,
        reconfig: args.reconfig,
    };
    // The seeds that are known to detect a broken rule do so without further failure modes.
    let usual = if args.broken.is_some() { FailureModes::NONE } else { FailureModes::default() };
    let failures = if args.operator {
        FailureModes::OPERATOR
    } else if args.shortages {
        FailureModes::SHORTAGES
    } else {
        args.failures.unwrap_or(usual)
    };
    let sweep = Sweep { options, failures };
    if args.broken == Some(Broken::OldQuorumOnly) && !args.reconfig {
        say_error!("error: --break old-quorum-only needs --reconfig, since only a reconfiguration has an old quorum");
        return ExitCode::from(2);
    }
    if let Some(size) = args.exhaustive {
        return exhaustive::run(size, options.broken, args.save.as_deref());
    }
    if args.log_digests {
        return log_digests(&sweep, &args);
    }
    match args.seed {
        Some(seed) => one(seed, &args.sweep_of(seed, &sweep), &args),
        None => many(&sweep, &args),
    }
}

/// Prints the digests in the order of the seeds.
fn log_digests(sweep: &Sweep, args: &SimArgs) -> ExitCode {
    let threads = std::thread::available_parallelism().map_or(1, usize::from) as u64;
    let each = args.seeds.div_ceil(threads);
    let part = |number: u64| {
        let (first, end) = (args.from + each * number, args.from + args.seeds.min(each * (number + 1)));
        (first..end).map(|seed| sweep.log_digest(seed)).collect::<Vec<_>>()
    };
    let logs: Vec<_> = std::thread::scope(|scope| {
        let parts: Vec<_> = (0..threads).map(|number| scope.spawn(move || part(number))).collect();
        parts.into_iter().map(std::thread::ScopedJoinHandle::join).collect()
    });
    for part in logs {
        match part {
            Ok(logs) => logs.iter().for_each(|log| say!("{log}")),
            Err(_) => return ExitCode::FAILURE,
        }
    }
    ExitCode::SUCCESS
}

fn one(seed: u64, sweep: &Sweep, args: &SimArgs) -> ExitCode {
    let outcome = if args.trace {
        let mut out = std::io::BufWriter::new(std::io::stdout().lock());
        let shown = sweep.watch(seed, &mut |record| {
            use std::io::Write;
            // Continues if the reader has closed the pipe (`| head`).
            let _ = writeln!(out, "{record}");
        });
        Ok(shown)
    } else {
        guarded(seed, sweep)
    };
    match &outcome {
        Ok(SeedOutcome { violation: None, events, committed, simulated, .. }) => {
            say!(
                "seed {seed}: no rule broken in {events} events, {:.1} simulated seconds, {committed} transactions",
                simulated.as_secs_f64()
            );
            ExitCode::SUCCESS
        }
        failed => {
            report(seed, failed, sweep, args);
            ExitCode::FAILURE
        }
    }
}

/// Runs a seed and catches panics.
fn guarded(seed: u64, sweep: &Sweep) -> SeedResult {
    catch_unwind(AssertUnwindSafe(|| sweep.run(seed))).map_err(|payload| {
        let text = payload.downcast_ref::<String>().cloned();
        text.or_else(|| payload.downcast_ref::<&str>().map(|s| (*s).into())).unwrap_or_else(|| "(no message)".into())
    })
}

/// The combined results of all threads.
#[derive(Default)]
struct Totals {
    done: AtomicU64,
    events: AtomicU64,
    simulated_ms: AtomicU64,
    committed: AtomicU64,
    answered: AtomicU64,
    model: Mutex<Counts>,
    next: AtomicU64,
    stop: AtomicBool,
    failed: Mutex<BTreeMap<u64, SeedResult>>,
}

fn many(sweep: &Sweep, args: &SimArgs) -> ExitCode {
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let totals = Totals::default();
    let bar = progress(args.seeds);
    let began = Instant::now();
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| work(sweep, args, &totals));
        }
        while !totals.stop.load(Ordering::Relaxed) && totals.done.load(Ordering::Relaxed) < args.seeds {
            show(&bar, &totals, began);
            std::thread::sleep(Duration::from_millis(100));
        }
    });
    show(&bar, &totals, began);
    bar.finish_and_clear();
    let failed = totals.failed.lock().unwrap_or_else(PoisonError::into_inner);
    summary(&totals, began.elapsed(), threads);
    match failed.first_key_value() {
        None => {
            say!("no rule was broken");
            ExitCode::SUCCESS
        }
        Some((seed, outcome)) => {
            say!("first failure: seed {seed} (the {} seed of this run)", nth(seed - args.from + 1));
            report(*seed, outcome, &args.sweep_of(*seed, sweep), args);
            ExitCode::FAILURE
        }
    }
}

fn work(sweep: &Sweep, args: &SimArgs, totals: &Totals) {
    while !totals.stop.load(Ordering::Relaxed) {
        let number = totals.next.fetch_add(1, Ordering::Relaxed);
        if number >= args.seeds {
            return;
        }
        let seed = args.from.saturating_add(number);
        let outcome = guarded(seed, &args.sweep_of(seed, sweep));
        if let Ok(outcome) = &outcome {
            totals.events.fetch_add(outcome.events, Ordering::Relaxed);
            let ms = u64::try_from(outcome.simulated.as_millis()).unwrap_or(u64::MAX);
            totals.simulated_ms.fetch_add(ms, Ordering::Relaxed);
            totals.committed.fetch_add(outcome.committed as u64, Ordering::Relaxed);
            totals.answered.fetch_add(outcome.answered_writes, Ordering::Relaxed);
            *totals.model.lock().unwrap_or_else(PoisonError::into_inner) += outcome.model;
        }
        totals.done.fetch_add(1, Ordering::Relaxed);
        if !matches!(&outcome, Ok(SeedOutcome { violation: None, .. })) {
            totals.failed.lock().unwrap_or_else(PoisonError::into_inner).insert(seed, outcome);
            totals.stop.store(true, Ordering::Relaxed);
        }
    }
}

fn progress(seeds: u64) -> ProgressBar {
    let bar = ProgressBar::new(seeds);
    let style = ProgressStyle::with_template("{bar:30} {pos}/{len} seeds  {msg}");
    bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
    bar
}

fn show(bar: &ProgressBar, totals: &Totals, began: Instant) {
    let done = totals.done.load(Ordering::Relaxed);
    let elapsed = began.elapsed().as_secs_f64().max(0.001);
    let rate = done as f64 / elapsed;
    let ratio = totals.simulated_ms.load(Ordering::Relaxed) as f64 / 1000.0 / elapsed;
    let left = bar.length().unwrap_or(done).saturating_sub(done) as f64 / rate.max(0.001);
    bar.set_position(done);
    bar.set_message(format!(
        "{rate:.0} seeds/s, {ratio:.0} times real time, {} left",
        HumanDuration(Duration::from_secs_f64(left.min(1e9)))
    ));
}

fn summary(totals: &Totals, took: Duration, threads: usize) {
    let seconds = took.as_secs_f64().max(0.001);
    let (done, events) = (totals.done.load(Ordering::Relaxed), totals.events.load(Ordering::Relaxed));
    let simulated = totals.simulated_ms.load(Ordering::Relaxed) as f64 / 1000.0;
    say!(
        "{done} seeds in {seconds:.1} s on {threads} threads: {:.0} seeds/s, {:.2} million events/s",
        done as f64 / seconds,
        events as f64 / seconds / 1e6
    );
    say!(
        "simulated {simulated:.0} seconds at {:.0} times real time; {} transactions committed, {} write requests \
         answered",
        simulated / seconds,
        totals.committed.load(Ordering::Relaxed),
        totals.answered.load(Ordering::Relaxed)
    );
    let seen = *totals.model.lock().unwrap_or_else(PoisonError::into_inner);
    if seen != Counts::default() {
        say!(
            "compared with the model: {} write responses and {} read responses (including {} errors in total), \
             {} watch events\n\
             after reconnecting, clients restored their watches {} times and got a new session timeout {} times",
            seen.writes,
            seen.reads,
            seen.errors,
            seen.events,
            seen.set_again,
            seen.retimed
        );
    }
}

fn nth(n: u64) -> String {
    match (n % 10, n % 100) {
        (1, teens) if teens != 11 => format!("{n}st"),
        (2, teens) if teens != 12 => format!("{n}nd"),
        (3, teens) if teens != 13 => format!("{n}rd"),
        _ => format!("{n}th"),
    }
}

/// Repeats a seed to find the step at which it violates an invariant or panics.
fn failure_point(seed: u64, sweep: &Sweep) -> Option<FailurePoint> {
    let mut steps = 0;
    let found = catch_unwind(AssertUnwindSafe(|| FailurePoint::of_seed(sweep, seed, &mut steps)));
    found.unwrap_or_else(|_| (steps > 0).then(|| FailurePoint::of_step(sweep, seed, steps)))
}

/// Prints which rule a seed broke, its link to the lab, its reduced run, and the command that reproduces it.
fn report(seed: u64, outcome: &SeedResult, sweep: &Sweep, args: &SimArgs) {
    match outcome {
        Ok(SeedOutcome { violation: Some((rule, why)), .. }) => {
            say!("seed {seed} breaks a rule: {}", rule.text());
            say!("  {why}");
        }
        Ok(_) => {}
        Err(panic) => say!("seed {seed} panicked: {panic}"),
    }
    if let Some(failure) = failure_point(seed, sweep) {
        say!("{}", link::instructions(&failure, Script::Free));
    }
    if outcome.is_ok() && !args.no_reduce && !args.trace {
        reduced_run::report(|| Search::after_seed(sweep, seed), args.save.as_deref());
    }

    let servers = args.servers.map_or_default(|n| format!(" --servers {n}"));
    let broken = args.broken.map_or_default(|b| format!(" --break {}", b.name()));
    say!("to reproduce it step by step:");
    let model = if args.model { " --model" } else { "" };
    let local = if args.local_sessions { " --local-sessions" } else { "" };
    let reconfig = if args.reconfig { " --reconfig" } else { "" };
    let operator = if args.operator { " --operator" } else { "" };
    let shortages = if args.shortages { " --shortages" } else { "" };
    let failures = args.failures.map_or_default(|modes| format!(" --failures {modes}"));
    say!("  zebu sim --seed {seed}{servers}{broken}{model}{local}{reconfig}{operator}{shortages}{failures} --trace");
}
