//! Grows, shrinks and repairs ensembles under writes. The cases are in `native/compat/procedure_table.py`.

use std::process::Command;

use anyhow::Result;

use super::{table_script, zebu};
use crate::progress::ProgressLine;
use crate::setup;
use crate::task::Outcome;
use crate::workspace::root;

/// Runs all cases and prints their table. With an older program in `ZEBU_OLD`, it includes rolling upgrades.
///
/// # Errors
/// A tool can't be installed or started.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    let mut command = Command::new(setup::python(progress)?);
    command.arg("-B").arg(root().join("native/compat/procedure_table.py"));
    command.env("ZEBU", zebu(progress)?).env("APACHE_CLASS_PATH", setup::apache(progress)?.class_path);

    table_script(command, "procedures", progress)
}
