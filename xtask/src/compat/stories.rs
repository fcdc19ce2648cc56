//! Runs seeded stories on real servers, with Apache ZooKeeper as the oracle. The choices are in
//! `native/compat/stories/choices.py`.

use std::process::Command;

use anyhow::Result;

use super::{table_script, zebu};
use crate::progress::ProgressLine;
use crate::setup;
use crate::task::Outcome;
use crate::workspace::root;

/// Runs the stories and prints their verdicts. `ZEBU_STORIES` may have names of stories, and options of the script.
///
/// # Errors
/// A tool can't be installed or started, or this user may not create network namespaces.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    setup::isolation_allowed(progress)?;
    setup::isolated_hosts(progress)?;

    let mut command = Command::new(setup::python(progress)?);
    command.arg("-B").arg(root().join("native/compat/stories/stories.py"));
    command.args(std::env::var("ZEBU_STORIES").unwrap_or_default().split_whitespace());
    command.env("ZEBU", zebu(progress)?).env("APACHE_CLASS_PATH", setup::apache(progress)?.class_path);
    command.env("APACHE_3_9_CLASS_PATH", setup::apache_3_9(progress)?);

    table_script(command, "stories", progress)
}
