//! Runs shortages of disk and memory on Zebu and on Apache ZooKeeper. The table is in
//! `native/compat/shortages/situations.py`.

use std::process::Command;

use anyhow::Result;

use super::{table_script, zebu};
use crate::progress::ProgressLine;
use crate::setup;
use crate::task::Outcome;
use crate::workspace::root;

/// Runs the situations and prints their table. `ZEBU_SHORTAGES` may have names of situations, and options of the script.
/// With an older program in `ZEBU_OLD`, it includes rolling upgrades.
///
/// # Errors
/// A tool can't be installed or started, or this user may not create namespaces.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    setup::isolation_allowed(progress)?;
    setup::program("ip", "iproute2", progress)?;
    setup::program("mkfs.ext4", "e2fsprogs", progress)?;

    let mut command = Command::new(setup::python(progress)?);
    command.arg("-B").arg(root().join("native/compat/shortages/shortages.py"));
    command.args(std::env::var("ZEBU_SHORTAGES").unwrap_or_default().split_whitespace());
    command.env("ZEBU", zebu(progress)?).env("APACHE_CLASS_PATH", setup::apache(progress)?.class_path);
    command.env("CURATOR_CLASS_PATH", setup::curator(progress)?);

    table_script(command, "shortages", progress)
}
