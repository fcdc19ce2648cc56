//! The commands of the program `zebu`. Each subcommand has its own file in `cmd/`.

// Without TLS, its settings are still parsed, so that they can be refused.
#![cfg_attr(not(feature = "tls"), allow(dead_code, unused_imports))]

mod client;
mod cmd;
mod help;
mod java;
mod lab;
mod missing_command;
mod output;
mod program;
mod setup;

use std::process::ExitCode;

use clap::{Parser, Subcommand};
use zebu_server::support::version;

use crate::lab::files::EmbeddedLab;

pub use zebu_server::support::allocator::Allocator;

/// What only the program's own build knows.
#[derive(Clone, Copy)]
pub struct Build {
    /// Finds a file of the lab that the program contains.
    pub lab: EmbeddedLab,
    /// The bundled scenarios, each with its name.
    pub scenarios: &'static [(&'static str, &'static str)],
    /// The English messages about scenario files, as JSON. The lab has the same.
    pub scenario_messages: &'static str,
    /// The commit of the source, if it is known.
    pub commit: Option<&'static str>,
    /// The program's allocator.
    pub allocator: Allocator,
}

/// A ZooKeeper-compatible server, client and simulator.
#[derive(Debug, Parser)]
#[command(name = "zebu", version = version::with_commit(), propagate_version = true)]
struct Cli {
    /// Log filter, for example `debug` or `zebu=debug,warn`. The variable and the default apply only to servers
    /// [env: RUST_LOG] [default: info]
    #[arg(long, global = true, value_name = "FILTER", display_order = 900)]
    log: Option<String>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Set up a new server: its configuration, the operator's login, and with --secure its certificates.
    Init(Box<cmd::init::InitArgs>),
    /// Show, renew and issue certificates.
    Cert(cmd::cert::CertArgs),
    /// Run a server, standalone or as a member of an ensemble.
    Serve(cmd::serve::ServeArgs),
    /// Check the configuration of a server, and report what it does with each setting.
    Check(cmd::check::CheckArgs),
    /// Replace a server of Apache ZooKeeper: check it, and let its scripts start Zebu.
    Migrate(cmd::migrate::MigrateArgs),
    /// Run a local ensemble of three servers and the web lab.
    Demo(cmd::demo::DemoArgs),
    /// Run temporary servers on free ports for the tests of another program, and print their addresses as JSON.
    Ensemble(cmd::ensemble::EnsembleArgs),
    /// Serve or export the web lab. It can also show running servers, a recording or a data directory.
    Lab(Box<cmd::lab::LabArgs>),
    /// Simulate every failure of your ensemble, and report which it survives and how long writes stop.
    #[cfg(feature = "tools")]
    Explore(Box<cmd::explore::ExploreArgs>),
    /// Simulate ensembles under random faults and check the protocol's invariants after every event.
    #[cfg(feature = "tools")]
    Sim(cmd::sim::SimArgs),
    /// Run a scenario in the simulator and check that it has the expected outcome.
    #[cfg(feature = "tools")]
    Scenario(cmd::scenario::ScenarioArgs),
    /// Replay a server's recorded inputs and show the server's state at any point.
    Replay(cmd::replay::ReplayArgs),
    /// Show the role and state of each server of an ensemble.
    Status(Box<cmd::status::StatusArgs>),
    /// Show the clients of an ensemble by host, and where its tree is large or grows.
    Clients(Box<cmd::clients::ClientsArgs>),
    /// List, add, promote and remove the members of an ensemble.
    Member(Box<cmd::member::MemberArgs>),
    /// Check that the server with this configuration runs on this host and serves clients.
    Probe(cmd::probe::ProbeArgs),
    /// Open a shell for a ZooKeeper server, or run a single command.
    Cli(Box<cmd::cli::CliArgs>),
    /// Run a command under a distributed lock, as elected leader, behind a barrier, or once per queue element.
    #[cfg(feature = "tools")]
    Recipe(Box<cmd::recipe::RecipeArgs>),
    /// Save a verified copy of all data, from a running server or from a data directory.
    Backup(Box<cmd::backup::save::BackupArgs>),
    /// Restore a backup on a stopped server, or in a running ensemble.
    Restore(Box<cmd::backup::restore::RestoreArgs>),
    /// Print, check or truncate transaction logs.
    Log(cmd::disk::log::LogArgs),
    /// Print, check or compare snapshots.
    Snapshot(cmd::disk::snapshot::SnapshotArgs),
    /// Check a server's data, accept a loss, set the data aside, or move the log.
    Data(cmd::disk::data::DataArgs),
    /// Delete old snapshots and the transaction logs that are no longer needed.
    Purge(cmd::disk::purge::PurgeArgs),
    /// Benchmark Zebu or any other ZooKeeper server.
    #[cfg(feature = "tools")]
    Bench(Box<cmd::bench::BenchArgs>),
    /// Print a tab-completion script for a shell.
    #[cfg(feature = "tools")]
    Completions(cmd::manual::CompletionsArgs),
    /// Write the manual pages into a directory.
    #[cfg(feature = "tools")]
    Man(cmd::manual::ManArgs),
}

impl Command {
    /// Such a command sets up the log for its servers.
    fn runs_servers(&self) -> bool {
        matches!(self, Command::Serve(_) | Command::Demo(_) | Command::Ensemble(_))
    }

    fn handles_signals(&self) -> bool {
        match self {
            Command::Serve(_) | Command::Demo(_) | Command::Ensemble(_) => true,
            #[cfg(feature = "tools")]
            Command::Recipe(_) => true,
            _ => false,
        }
    }
}

/// Runs the command that the arguments of this process name.
pub fn main(build: Build) -> ExitCode {
    zebu_server::platform::process::run_main(move || run(build))
}

fn run(build: Build) -> ExitCode {
    build.commit.into_iter().for_each(version::set_commit);
    zebu_server::support::allocator::set(build.allocator);
    #[cfg(unix)]
    if cmd::stand_in::is_called() {
        return cmd::stand_in::run();
    }
    #[cfg(all(unix, feature = "tools"))]
    if cmd::recipe::supervisor::is_called() {
        return cmd::recipe::supervisor::run();
    }

    let cli = program::parse_arguments();
    if !cli.command.handles_signals()
        && let Err(error) = zebu_server::platform::signals::end_like_other_processes()
    {
        output::say_error!("zebu: can't install a signal handler: {error}");
        return ExitCode::FAILURE;
    }

    if let Some(filter) = &cli.log
        && !cli.command.runs_servers()
        && let Err(error) = cmd::serve::start_log(Some(filter), "off")
    {
        output::say_error!("zebu: {error}");
        return ExitCode::from(2);
    }

    match cli.command {
        Command::Init(args) => cmd::init::run(&args),
        Command::Cert(args) => cmd::cert::run(&args),
        Command::Serve(args) => cmd::serve::run(args, cli.log.as_deref()),
        Command::Check(args) => cmd::check::run(&args),
        Command::Migrate(args) => cmd::migrate::run(args),
        Command::Demo(args) => cmd::demo::run(args, build.lab, cli.log),
        Command::Ensemble(args) => cmd::ensemble::run(args, cli.log.as_deref()),
        Command::Lab(args) => cmd::lab::run(*args, build.lab),
        #[cfg(feature = "tools")]
        Command::Explore(args) => cmd::explore::run(&args, build),
        #[cfg(feature = "tools")]
        Command::Sim(args) => cmd::sim::run(args),
        #[cfg(feature = "tools")]
        Command::Scenario(args) => cmd::scenario::run(args, build),
        Command::Replay(args) => cmd::replay::run(&args),
        Command::Status(args) => cmd::status::run(*args),
        Command::Clients(args) => cmd::clients::run(&args),
        Command::Member(args) => cmd::member::run(&args),
        Command::Probe(args) => cmd::probe::run(&args),
        Command::Cli(args) => cmd::cli::run(*args),
        #[cfg(feature = "tools")]
        Command::Recipe(args) => cmd::recipe::run(*args),
        Command::Backup(args) => cmd::backup::save::run(&args),
        Command::Restore(args) => cmd::backup::restore::run(&args),
        Command::Log(args) => cmd::disk::log::run(args),
        Command::Snapshot(args) => cmd::disk::snapshot::run(args),
        Command::Data(args) => cmd::disk::data::run(args),
        Command::Purge(args) => cmd::disk::purge::run(args),
        #[cfg(feature = "tools")]
        Command::Bench(args) => cmd::bench::run(*args),
        #[cfg(feature = "tools")]
        Command::Completions(args) => cmd::manual::completions(&args, program::definition()),
        #[cfg(feature = "tools")]
        Command::Man(args) => cmd::manual::man(&args, program::definition()),
    }
}
