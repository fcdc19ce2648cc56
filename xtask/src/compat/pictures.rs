//! Checks that the texts in the pictures of all lessons can be read. `cargo xtask test --all` checks every fourth lesson.

use std::process::Command;

use anyhow::Result;

use super::{COMMAND_TIMEOUT, clear, test_dir};
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::root;
use crate::{count, program, run, setup};

/// Runs `web/tests/picture.test.mjs` with the lab as it is delivered.
///
/// # Errors
/// The lab can't be built, or a tool can't be installed or started.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    program::lab_bytes(progress)?;
    let dir = test_dir("pictures")?;

    let mut command = Command::new("node");
    command.current_dir(root()).args(["--test", "--test-reporter=tap", "web/tests/picture.test.mjs"]);
    command.env("ZEBU_CHROMIUM", setup::chromium(progress)?).env("ZEBU_NODE_TOOLS", setup::node_tools(progress)?);
    command.env("LESSONS", "1").env("ZEBU_TEST_DIR", &dir);

    let mut outcome = Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, count::node_test);
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}
