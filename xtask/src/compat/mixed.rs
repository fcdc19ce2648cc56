//! Tests ensembles of Zebu and Apache ZooKeeper servers, and servers that read each other's files. The tests are in
//! `native/compat/mixed/`.

use std::process::Command;

use anyhow::Result;

use super::{COMMAND_TIMEOUT, clear, test_dir, zebu};
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::root;
use crate::{count, run, setup};

/// Runs all of these tests with Debian's ZooKeeper.
///
/// # Errors
/// A tool can't be installed or started.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    let apache = setup::apache(progress)?;
    run_with(&apache.version, &apache.class_path, progress)
}

/// Runs them with ZooKeeper 3.9.
///
/// # Errors
/// A tool can't be installed or started.
pub fn run_3_9(progress: &ProgressLine) -> Result<Outcome> {
    run_with("3.9", &setup::apache_3_9(progress)?, progress)
}

fn run_with(version: &str, class_path: &str, progress: &ProgressLine) -> Result<Outcome> {
    let dir = test_dir(&format!("mixed-{version}"))?;
    let mut command = Command::new(setup::python(progress)?);
    command.current_dir(root().join("native/compat/mixed"));
    command.args(["-B", "-m", "unittest", "-v"]);
    command.env("APACHE_CLASS_PATH", class_path).env("APACHE_VERSION", version);
    command.env("ZEBU", zebu(progress)?);
    command.env("ZEBU_TEST_DIR", &dir).env("PYTHONUNBUFFERED", "1");
    let mut outcome = Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::unittest);
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}
