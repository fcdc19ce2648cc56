//! Simulates many more power failures than `cargo xtask test` does. The test is `native/tests/kazoo/test_power.py`.

use std::process::Command;

use anyhow::Result;

use super::{COMMAND_TIMEOUT, clear, test_dir, zebu};
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::root;
use crate::{count, run, setup};

/// The number of power failures, unless `ZEBU_POWER_CUTS` is set.
const CUTS: &str = "100";

/// Runs the test. It fails on machines where disk images can't be mounted.
///
/// # Errors
/// A tool can't be installed or started.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    let dir = test_dir("power")?;
    let mut command = Command::new(setup::python(progress)?);
    command.current_dir(root().join("native/tests/kazoo"));
    command.args(["-B", "-m", "unittest", "-v", "test_power"]);
    command.env("ZEBU", zebu(progress)?).env("ZEBU_TEST_DIR", &dir).env("PYTHONUNBUFFERED", "1");
    if std::env::var_os("ZEBU_POWER_CUTS").is_none() {
        command.env("ZEBU_POWER_CUTS", CUTS);
    }
    let mut outcome = Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::unittest);
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}
