//! Compares the predictions of `zebu explore` and `zebu status --can-stop` with real servers.
//! The scripts are in `native/compat/predictions/`.

use std::process::Command;

use anyhow::Result;

use super::{table_script, zebu};
use crate::progress::ProgressLine;
use crate::setup;
use crate::task::Outcome;
use crate::workspace::root;

/// Runs all pairs of deployment and failure, and prints their table.
///
/// # Errors
/// Namespaces are not allowed, or a tool can't be installed or started.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    table_script(script("predictions.py", progress)?, "predictions", progress)
}

/// Runs them with Apache ZooKeeper 3.8 and 3.9. The differences are no failures. They are stored for the marks of reports.
///
/// # Errors
/// Like [`run`].
pub fn run_with_apache(progress: &ProgressLine) -> Result<Outcome> {
    let mut outcome = Outcome::default();
    for (version, class_path) in [("3.8", setup::apache(progress)?.class_path), ("3.9", setup::apache_3_9(progress)?)] {
        let mut command = script("predictions.py", progress)?;
        command.args(["--runs=1", "--jobs=8", "--apache", &class_path, "--store", version]);
        outcome.add(table_script(command, &format!("predictions-{version}"), progress)?);
    }
    Ok(outcome)
}

/// Asks in random states whether a server can stop, and stops it.
///
/// # Errors
/// Like [`run`].
pub fn run_can_stop(progress: &ProgressLine) -> Result<Outcome> {
    table_script(script("can_stop.py", progress)?, "can-stop", progress)
}

fn script(name: &str, progress: &ProgressLine) -> Result<Command> {
    setup::isolation_allowed(progress)?;
    setup::program("ip", "iproute2", progress)?;

    let mut command = Command::new(setup::python(progress)?);
    command.arg("-B").arg(root().join("native/compat/predictions").join(name)).env("ZEBU", zebu(progress)?);
    Ok(command)
}
