//! `cargo xtask`: builds, runs, tests and measures Zebu.

mod bench;
mod compat;
mod count;
mod crates;
mod font;
mod layers;
mod lint;
mod package;
mod pgo;
mod ports;
mod program;
mod references;
mod release;
mod rust_tests;
mod setup;
mod sim;
mod task;
mod test;
mod third_party;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use xtask_lab::{demo, lab, output, progress, run, toolchain, workspace};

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
    /// Build the lab as a folder for any web server, and as a single self-contained HTML file next to the folder.
    Lab {
        /// Output folder [default: dist/ in the repository]
        #[arg(long, value_name = "DIR")]
        out: Option<PathBuf>,
        /// Build quickly, into target/demo-lab/. The resulting lab is larger and slower.
        #[arg(long, conflicts_with = "out")]
        quick: bool,
    },
    /// Build the lab and open it, then build three servers and run them on this machine.
    Demo {
        /// Options for `zebu demo`: --data DIR, --http ADDRESS, --client-ports FIRST-LAST,
        /// --quorum-port PORT, --election-port PORT, --admin-port PORT, --log FILTER.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        options: Vec<String>,
    },
    /// Build an archive and a Debian package for this system, with their checksums; or the crates.
    Package(package::PackageArgs),
    /// Upload the crates that `package --crates` has packed to crates.io. It continues where an earlier run has ended.
    Publish,
    /// Print the licences of the libraries in the program and the lab.
    Licenses,
    /// Regenerate the lab's Chinese fonts. Run this when a test reports missing characters.
    Font,
    /// Install the test tools and try every part once, or run all tests.
    Test(test::Args),
    /// Compare Zebu with Apache ZooKeeper, using other projects' clients and their tests.
    ///
    /// To test a binary other than the release build, set ZEBU to its path.
    Compat(task::TaskArgs),
    /// Benchmark Zebu against Apache ZooKeeper, both with default settings.
    ///
    /// Measures the program that `cargo xtask package` builds. To measure another one, set ZEBU to its path.
    Bench(bench::BenchArgs),
}

fn main() -> ExitCode {
    let result = match Cli::parse().command {
        Command::Lab { quick: true, .. } => {
            let progress = progress::ProgressLine::start("lab");
            lab::build_quickly(&progress).map(|_| {
                progress.finish(&format!("ready; also as one file, {}", lab::quick_file().display()));
                say!("{}", lab::quick_dir().display());
                ExitCode::SUCCESS
            })
        }
        Command::Lab { out, quick: false } => lab::build(&out.unwrap_or_else(|| root().join("dist"))).map(|lab| {
            say!("{lab}");
            ExitCode::SUCCESS
        }),
        Command::Package(args) => package::build(&args).map(|packages| {
            packages.iter().for_each(|path| say!("{}", path.display()));
            ExitCode::SUCCESS
        }),
        Command::Publish => crates::publish::run().map(|()| ExitCode::SUCCESS),
        Command::Licenses => third_party::licences(&progress::ProgressLine::hidden()).map(|text| {
            say!("{text}");
            ExitCode::SUCCESS
        }),
        Command::Font => font::build().map(|files| {
            files.iter().for_each(|path| say!("{}", path.display()));
            ExitCode::SUCCESS
        }),
        Command::Demo { options } => demo::run(&options),
        Command::Bench(args) => bench::run(&args),
        Command::Compat(args) => task::run("compat", compat::TASKS, &args),
        Command::Test(args) => test::run(&args),
    };
    result.unwrap_or_else(|error| {
        say_error!("error: {error:#}");
        ExitCode::FAILURE
    })
}
