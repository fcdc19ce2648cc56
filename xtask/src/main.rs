//! `cargo xtask`: builds, runs, tests and measures Zebu.

mod bench;
mod compat;
mod compressor;
mod count;
mod demo;
mod fingerprint;
mod font;
mod lab;
mod lint;
mod output;
mod package;
mod page;
mod progress;
mod references;
mod run;
mod setup;
mod single_file;
mod stage;
mod test;
mod third_party;
mod workspace;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, Subcommand};

use crate::output::{say, say_error};
use crate::workspace::root;

/// Build, run and test Zebu.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Build the lab: a folder that any web server can serve, and beside it one HTML file that contains everything.
    Lab {
        /// The folder. [default: dist/ in the repository]
        #[arg(long, value_name = "DIR")]
        out: Option<PathBuf>,
        /// Build a larger and slower lab into target/demo-lab/, in a fraction of the time.
        #[arg(long, conflicts_with = "out")]
        quick: bool,
    },
    /// Build Zebu and the lab, then run three servers and the lab on this machine.
    Demo {
        /// Options for `zebu demo`: --data DIR, --http ADDRESS, --client-ports FIRST-LAST,
        /// --quorum-port PORT, --election-port PORT, --admin-port PORT.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        options: Vec<String>,
    },
    /// Build an archive and a Debian package with the program, its manual pages and a systemd unit.
    Package,
    /// Make the lab's Chinese fonts again, after a test has found characters that they don't have.
    Font,
    /// Install the test tools and run all tests.
    Test(stage::Args),
    /// Compare Zebu with Apache ZooKeeper, using other projects' clients and their tests.
    ///
    /// Set ZEBU to test another program than the release build.
    Compat(stage::Args),
    /// Benchmark three Zebu servers against three Apache ZooKeeper servers.
    ///
    /// Set ZEBU to measure another program than the release build.
    Bench(stage::Args),
}

fn main() -> ExitCode {
    let result = match Cli::parse().command {
        Command::Lab { quick: true, .. } => lab::build_for_development().map(|lab| {
            say!("{}", lab.dir.display());
            ExitCode::SUCCESS
        }),
        Command::Lab { out, quick: false } => lab::build(&out.unwrap_or_else(|| root().join("dist"))).map(|lab| {
            say!("{lab}");
            ExitCode::SUCCESS
        }),
        Command::Package => package::build().map(|packages| {
            packages.iter().for_each(|path| say!("{}", path.display()));
            ExitCode::SUCCESS
        }),
        Command::Font => font::build().map(|files| {
            files.iter().for_each(|path| say!("{}", path.display()));
            ExitCode::SUCCESS
        }),
        Command::Demo { options } => demo::run(&options),
        Command::Bench(args) => stage::run("bench", bench::STAGES, &args),
        Command::Compat(args) => stage::run("compat", compat::STAGES, &args),
        Command::Test(args) => test::run(&args),
    };
    result.unwrap_or_else(|error| {
        say_error!("error: {error:#}");
        ExitCode::FAILURE
    })
}
