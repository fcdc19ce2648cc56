//! Compares the predictions of `zebu explore` with real servers. The scripts are in `native/compat/predictions/`.

use std::process::Command;

use anyhow::Result;

use super::{table_script, zebu};
use crate::progress::ProgressLine;
use crate::setup;
use crate::stage::Outcome;
use crate::workspace::root;

/// Runs all pairs of deployment and failure, and prints their table.
///
/// # Errors
/// Namespaces are not allowed, or a tool can't be installed or started.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    setup::isolation_allowed(progress)?;
    setup::program("ip", "iproute2", progress)?;

    let mut command = Command::new(setup::python(progress)?);
    command.arg("-B").arg(root().join("native/compat/predictions/predictions.py")).env("ZEBU", zebu(progress)?);
    table_script(command, "predictions", progress)
}
