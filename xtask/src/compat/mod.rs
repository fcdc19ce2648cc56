//! `cargo xtask compat`: compares Zebu with Apache ZooKeeper, using other projects' clients and their tests.
//! It also has the checks that take too long for each change.

mod clients;
mod exhaustive;
mod faults;
mod generated;
mod graphs;
mod kazoo;
mod kerberos;
mod live;
mod migration;
mod mixed;
mod pictures;
mod platforms;
mod power;
mod predictions;
mod procedures;
mod report;
mod scarcity;
mod shells;
mod shortages;
mod stalls;
mod states;
mod stories;
mod tls;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};

use crate::output::say;
use crate::progress::ProgressLine;
use crate::task::{Outcome, Task};
use crate::workspace::target;
use crate::{count, lint, program, run, rust_tests, sim};

pub use shells::quick as quick_shells;

/// The time limit of a command. Only a command that hangs takes so long.
pub const COMMAND_TIMEOUT: Duration = Duration::from_secs(3600);

/// All tasks in the order in which they run.
pub const TASKS: &[Task] = &[
    Task {
        name: "api",
        about: "stable items of the libraries, and the programs of their front pages",
        run: rust_tests::api,
    },
    Task { name: "rustdoc", about: "build of the API documentation", run: lint::rustdoc },
    Task { name: "clients", about: "client libraries for Node and Rust", run: clients::both },
    Task { name: "cli_mt", about: "shell of the C client", run: shells::cli_mt },
    Task { name: "zkcli", about: "shell of the Java client", run: shells::zkcli },
    Task { name: "clients-tls", about: "both shells and the Rust client, over TLS", run: tls::clients },
    Task { name: "c-tls", about: "test suite of the C client, over TLS", run: tls::c_tests },
    Task {
        name: "mixed",
        about: "Zebu and Apache ZooKeeper in one ensemble, and reading each other's files",
        run: mixed::run,
    },
    Task {
        name: "mixed-3.9",
        about: "mixed ensembles, files and backups with Apache ZooKeeper 3.9",
        run: mixed::run_3_9,
    },
    Task {
        name: "generated",
        about: "random requests, files and settings, compared with five versions of Apache ZooKeeper",
        run: generated::run,
    },
    Task { name: "migration", about: "the manual's migration, with Debian's ZooKeeper", run: migration::run },
    Task { name: "live", about: "the lab's Live view of a mixed ensemble, and of Apache's", run: live::run },
    Task { name: "pictures", about: "texts in the pictures of all lessons, in Chromium", run: pictures::run },
    Task { name: "kerberos", about: "Kerberos with a KDC, Java clients and Apache ZooKeeper", run: kerberos::run },
    Task { name: "fuzz", about: "build of the fuzz targets", run: lint::fuzz },
    Task { name: "platforms", about: "lints of the programs for macOS and Windows", run: lint::platforms },
    Task { name: "wine", about: "the program for Windows, under Wine", run: platforms::wine },
    Task { name: "arm", about: "the program for Linux on ARM, under qemu", run: platforms::arm },
    Task { name: "musl", about: "the static program for Linux", run: platforms::musl },
    Task { name: "power", about: "100 power failures, with one server and with three servers", run: power::run },
    Task {
        name: "states",
        about: "starts from directories with missing, short, older or foreign files",
        run: states::run,
    },
    Task { name: "stalls", about: "waits of other clients during each request, on a large server", run: stalls::run },
    Task { name: "scarcity", about: "the many ways to fill a disk or the memory", run: scarcity::run },
    Task { name: "procedures", about: "changes of the members in many orders, under writes", run: procedures::run },
    Task {
        name: "shortages",
        about: "full disks and memory under Curator's and kazoo's recipes, beside Apache ZooKeeper",
        run: shortages::run,
    },
    Task { name: "predictions", about: "outages that `zebu explore` predicts, on real servers", run: predictions::run },
    Task {
        name: "predictions-apache",
        about: "the same predictions, on servers of Apache ZooKeeper 3.8 and 3.9",
        run: predictions::run_with_apache,
    },
    Task {
        name: "can-stop",
        about: "asks in random states whether a server can stop, and stops it",
        run: predictions::run_can_stop,
    },
    Task {
        name: "stories",
        about: "200 stories of networks, disks and members, judged by Apache ZooKeeper",
        run: stories::run,
    },
    Task { name: "graphs", about: "twenty sets of cut links, with Zebu and with Apache ZooKeeper", run: graphs::run },
    Task {
        name: "searches",
        about: "the Rust tests that search longest, in elections, lessons and exams",
        run: rust_tests::searches,
    },
    Task { name: "sim", about: "34,000 simulations with random faults", run: |p| sim::many_seeds(&zebu(p)?, p) },
    Task {
        name: "exhaustive",
        about: "every order of events of three servers, with large bounds",
        run: exhaustive::run,
    },
    Task { name: "faults", about: "four minutes of random faults, with a check of all histories", run: faults::run },
    Task { name: "kazoo", about: "test suite of kazoo, with three voters", run: kazoo::voters },
    Task {
        name: "kazoo-observer",
        about: "test suite of kazoo, with two voters and an observer",
        run: kazoo::observer,
    },
    Task { name: "kazoo-tls", about: "test suite of kazoo, with every client over TLS", run: kazoo::over_tls },
];

/// The server to test: the program in `ZEBU`, or the release build.
pub fn zebu(progress: &ProgressLine) -> Result<PathBuf> {
    zebu_or(program::release, progress)
}

/// The program in `ZEBU`, or the result of `build`.
pub fn zebu_or(build: fn(&ProgressLine) -> Result<PathBuf>, progress: &ProgressLine) -> Result<PathBuf> {
    match std::env::var_os("ZEBU") {
        Some(path) if !Path::new(&path).is_file() => {
            anyhow::bail!("ZEBU is {path:?}, but there is no such file; build that program first, or unset ZEBU")
        }
        Some(path) => std::path::absolute(path).context("ZEBU is not a valid path"),
        None => build(progress),
    }
}

/// Creates a folder for the files of a task.
pub fn test_dir(task: &str) -> Result<PathBuf> {
    let dir = target().join("test-data").join(format!("{task}-{}", std::process::id()));
    std::fs::create_dir_all(&dir).with_context(|| format!("can't create {}", dir.display()))?;
    Ok(dir)
}

/// Removes the folder of a task, or adds its path to the output if something failed.
pub fn clear(dir: &Path, outcome: &mut Outcome) -> Result<()> {
    if outcome.count.failed == 0 {
        return std::fs::remove_dir_all(dir).with_context(|| format!("can't remove {}", dir.display()));
    }
    outcome.output.push_str(&format!("\nlogs and data are in {}\n", dir.display()));
    Ok(())
}

/// Runs a script whose last line of output is `N passed, N failed`.
fn counted_script(mut command: Command, task: &str, progress: &ProgressLine) -> Result<Outcome> {
    let dir = test_dir(task)?;
    command.env("ZEBU_TEST_DIR", &dir).env("PYTHONUNBUFFERED", "1");
    let mut outcome = Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::summary_line);
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}

/// Like [`counted_script`], for a script whose output is of interest even if it passes.
fn table_script(command: Command, task: &str, progress: &ProgressLine) -> Result<Outcome> {
    let outcome = counted_script(command, task, progress)?;
    if outcome.count.failed == 0 {
        // After a failure, the caller prints it.
        say!("{}", outcome.output.trim_end());
    }
    Ok(outcome)
}
