//! Fills disks and memory in many ways. `cargo xtask test --all` takes one of these tests for each resource.

use std::process::Command;

use anyhow::Result;

use super::{COMMAND_TIMEOUT, clear, test_dir, zebu};
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::root;
use crate::{count, run, setup};

/// Runs the tests.
///
/// # Errors
/// A tool can't be installed or started.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    let dir = test_dir("scarcity")?;
    let mut command = Command::new(setup::python(progress)?);
    command.current_dir(root().join("native/tests/kazoo"));
    command.args(["-B", "-m", "unittest", "-v", "test_scarcity", "test_short_servers"]);
    command.env("ZEBU", zebu(progress)?).env("ZEBU_TEST_DIR", &dir);

    let mut outcome = Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::unittest);
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}
