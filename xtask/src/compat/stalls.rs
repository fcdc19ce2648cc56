//! Looks for requests that keep other clients waiting, on a large server. The test is
//! `native/tests/kazoo/test_stalls.py`.

use std::process::Command;

use anyhow::Result;

use super::{COMMAND_TIMEOUT, clear, test_dir, zebu};
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::root;
use crate::{count, run, setup};

/// How many times the usual size the server has.
const SCALE: &str = "10";

/// Runs the test.
///
/// # Errors
/// A tool can't be installed or started.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    let dir = test_dir("stalls")?;
    let mut command = Command::new(setup::python(progress)?);
    command.current_dir(root().join("native/tests/kazoo"));
    command.args(["-B", "-m", "unittest", "-v", "test_stalls"]);
    command.env("ZEBU", zebu(progress)?).env("ZEBU_TEST_DIR", &dir).env("ZEBU_STALL_SCALE", SCALE);

    let mut outcome = Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::unittest);
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}
