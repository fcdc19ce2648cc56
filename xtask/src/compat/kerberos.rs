//! Lints, builds and tests the feature `kerberos`. The tests are in `native/compat/kerberos/`.

use std::process::Command;

use anyhow::{Context, Result};

use super::{COMMAND_TIMEOUT, clear, test_dir};
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::{cargo, root, target};
use crate::{count, run, setup};

/// Runs the task with a debug build, so that the release build keeps its default features.
///
/// # Errors
/// A tool can't be installed or started, or the build fails.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    let apache = setup::apache(progress)?;
    let kdc = setup::kerberos(progress)?;
    let with_feature = |action| {
        let mut command = cargo();
        command.env("ZEBU_LAB", "none").args([action, "--locked", "--package", "zebu", "--features", "kerberos"]);
        command
    };
    let mut clippy = with_feature("clippy");
    clippy.args(["--all-targets", "--", "-D", "warnings"]);
    let mut outcome = Outcome::check(run::capture(&mut clippy, progress, COMMAND_TIMEOUT)?);
    run::require_success(&mut with_feature("build"), progress, COMMAND_TIMEOUT)?;

    let dir = test_dir("kerberos")?;
    // Another build may replace the program during the tests.
    let zebu = dir.join("zebu");
    std::fs::copy(target().join("debug/zebu"), &zebu).with_context(|| format!("can't write {}", zebu.display()))?;
    let mut tests = Command::new(setup::python(progress)?);
    tests.current_dir(root().join("native/compat/kerberos")).args(["-B", "-m", "unittest", "-v"]);
    tests.env("APACHE_CLASS_PATH", apache.class_path).env("KDC_ROOT", kdc).env("ZEBU", zebu);
    tests.env("ZEBU_TEST_DIR", &dir).env("PYTHONUNBUFFERED", "1");
    outcome.add(Outcome::counted(run::capture(&mut tests, progress, COMMAND_TIMEOUT)?, count::unittest));
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}
