//! Compares the lab's Live view with ensembles that have Apache ZooKeeper's servers.

use std::process::Command;

use anyhow::Result;

use super::{COMMAND_TIMEOUT, clear, test_dir, zebu};
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::root;
use crate::{count, run, setup};

/// Runs `web/tests/live-apache.mjs` with Debian's ZooKeeper.
///
/// # Errors
/// A tool can't be installed or started.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    // Debian's class path lacks this, and the AdminServer doesn't start without it.
    let class_path = format!("{}:/usr/share/java/servlet-api.jar", setup::apache(progress)?.class_path);
    let dir = test_dir("live")?;

    let mut command = Command::new("node");
    command.current_dir(root()).args(["--test", "--test-reporter=tap", "web/tests/live-apache.mjs"]);
    command.env("ZEBU_CHROMIUM", setup::chromium(progress)?).env("ZEBU_NODE_TOOLS", setup::node_tools(progress)?);
    command.env("ZEBU_PYTHON", setup::python(progress)?).env("APACHE_CLASS_PATH", class_path);
    command.env("ZEBU", zebu(progress)?).env("ZEBU_TEST_DIR", &dir);

    let mut outcome = Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::node_test);
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}
