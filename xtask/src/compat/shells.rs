//! Tests the command line shells of Apache's Java and C clients, with one session that uses all commands.
//!
//! The scripts are in `native/compat/shells/`, together with transcripts of Apache ZooKeeper's answers, so that comparing
//! Zebu with them doesn't need Java.

use std::path::Path;
use std::process::Command;

use anyhow::Result;

use super::{counted_script, zebu};
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::root;
use crate::{program, setup};

/// Tests the C client's shell with Apache ZooKeeper and Zebu, through a server of each role.
///
/// # Errors
/// A tool can't be installed or started.
pub fn cli_mt(progress: &ProgressLine) -> Result<Outcome> {
    both("cli_mt", progress)
}

/// Tests the Java client's shell with Apache ZooKeeper and Zebu, through a server of each role.
///
/// # Errors
/// A tool can't be installed or started.
pub fn zkcli(progress: &ProgressLine) -> Result<Outcome> {
    both("zkcli", progress)
}

/// Tests the C client's shell with Zebu only, against Apache ZooKeeper's transcript.
///
/// # Errors
/// A tool can't be installed or started.
pub fn quick(progress: &ProgressLine) -> Result<Outcome> {
    zebu_only("cli_mt", &program::with_lab(progress)?, progress)
}

fn both(shell: &str, progress: &ProgressLine) -> Result<Outcome> {
    let apache = setup::apache(progress)?;
    let mut command = compare(shell, "apache", progress)?;
    command.env("APACHE_CLASS_PATH", &apache.class_path).env("ZKCLI", &apache.zk_cli);
    progress.show(&format!("{shell} with Apache ZooKeeper"));
    let mut outcome = counted_script(command, shell, progress)?;
    outcome.add(zebu_only(shell, &zebu(progress)?, progress)?);
    Ok(outcome)
}

fn zebu_only(shell: &str, zebu: &Path, progress: &ProgressLine) -> Result<Outcome> {
    let mut command = compare(shell, "zebu", progress)?;
    command.env("ZEBU", zebu);
    if shell == "zkcli" {
        command.env("ZKCLI", setup::apache(progress)?.zk_cli);
    }
    progress.show(&format!("{shell} with Zebu"));
    counted_script(command, shell, progress)
}

fn compare(shell: &str, system: &str, progress: &ProgressLine) -> Result<Command> {
    let mut command = Command::new(setup::python(progress)?);
    command.current_dir(root().join("native/compat/shells"));
    command.args(["-B", "compare.py", shell, system]);
    if shell == "cli_mt" {
        command.env("CLI_MT", setup::cli_mt(progress)?);
    }
    Ok(command)
}
