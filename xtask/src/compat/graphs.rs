//! Cuts links between five real servers, of Zebu and of Apache. The cases are in `native/compat/stories/graphs.py`.

use std::process::Command;

use anyhow::Result;

use super::{table_script, zebu};
use crate::progress::ProgressLine;
use crate::setup;
use crate::task::Outcome;
use crate::workspace::root;

/// Runs all graphs and prints their table.
///
/// # Errors
/// A tool can't be installed or started, or this user may not create network namespaces.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    setup::isolation_allowed(progress)?;
    setup::isolated_hosts(progress)?;

    let mut command = Command::new(setup::python(progress)?);
    command.arg("-B").arg(root().join("native/compat/stories/graphs.py"));
    command.env("ZEBU", zebu(progress)?).env("APACHE_CLASS_PATH", setup::apache(progress)?.class_path);

    table_script(command, "graphs", progress)
}
