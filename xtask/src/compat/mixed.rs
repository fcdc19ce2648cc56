//! Tests ensembles of Zebu and Apache ZooKeeper servers, and servers that read each other's files. The tests are in
//! `native/compat/mixed/`.

use std::process::Command;

use anyhow::Result;

use super::{COMMAND_TIMEOUT, clear, test_dir, zebu};
use crate::progress::ProgressLine;
use crate::stage::Outcome;
use crate::workspace::root;
use crate::{count, run, setup};

/// Runs all of these tests.
///
/// # Errors
/// A tool can't be installed or started.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    let apache = setup::apache(progress)?;
    let dir = test_dir("mixed")?;
    let mut command = Command::new(setup::python(progress)?);
    command.current_dir(root().join("native/compat/mixed"));
    command.args(["-B", "-m", "unittest", "-v"]);
    command.env("APACHE_CLASS_PATH", apache.class_path).env("ZEBU", zebu(progress)?);
    command.env("ZEBU_TEST_DIR", &dir).env("PYTHONUNBUFFERED", "1");
    let mut outcome = Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::unittest);
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}
