//! Builds Zebu for other systems, and runs the tests in `native/compat/platforms/`. Needs Linux on x86-64.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use super::{COMMAND_TIMEOUT, clear, test_dir};
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::{cargo, root, target};
use crate::{count, run, setup, toolchain};

const TESTS: &str = "native/compat/platforms";
const WINDOWS_GCC: &str = "x86_64-w64-mingw32-gcc";
const ARM_GCC: &str = "aarch64-linux-gnu-gcc";

/// Tests the program for Windows under Wine.
///
/// # Errors
/// A tool can't be installed or started, or the build fails.
pub fn wine(progress: &ProgressLine) -> Result<Outcome> {
    setup::program(WINDOWS_GCC, "gcc-mingw-w64-x86-64-win32", progress)?;
    setup::program("wine", "wine", progress)?;
    let zebu = build("x86_64-pc-windows-gnu", progress)?.with_extension("exe");

    let mut library = Command::new(WINDOWS_GCC);
    library.arg(root().join(TESTS).join("prng.c")).args(["-shared", "-ladvapi32", "-o"]);
    run::require_success(library.arg(zebu.with_file_name("bcryptprimitives.dll")), progress, COMMAND_TIMEOUT)?;

    let mut tests = tests(&zebu, "wine", progress)?;
    tests.env("WINEPREFIX", target().join("test-tools/wine")).env("WINEDEBUG", "-all");
    // Otherwise Wine offers to download .NET and a browser, and adds entries to the user's menus.
    tests.env("WINEDLLOVERRIDES", "mscoree,mshtml,winemenubuilder.exe=");
    run_tests(tests, "wine", progress)
}

/// Tests the program for Linux on ARM under qemu.
///
/// # Errors
/// As [`wine`].
pub fn arm(progress: &ProgressLine) -> Result<Outcome> {
    // Unlike the package of the C compiler, this one depends on the C library's headers.
    setup::program(ARM_GCC, "g++-aarch64-linux-gnu", progress)?;
    setup::program("qemu-aarch64", "qemu-user", progress)?;
    let zebu = build("aarch64-unknown-linux-gnu", progress)?;

    // The default processor has pointer authentication, which is slow to emulate.
    run_tests(tests(&zebu, "qemu-aarch64 -cpu neoverse-n1 -L /usr/aarch64-linux-gnu", progress)?, "arm", progress)
}

/// Tests the static program for Linux.
///
/// # Errors
/// As [`wine`].
pub fn musl(progress: &ProgressLine) -> Result<Outcome> {
    setup::program("musl-gcc", "musl-tools", progress)?;
    let zebu = build("x86_64-unknown-linux-musl", progress)?;

    run_tests(tests(&zebu, "", progress)?, "musl", progress)
}

/// Makes a debug build without the lab.
fn build(triple: &str, progress: &ProgressLine) -> Result<PathBuf> {
    toolchain::rust_target(triple, progress)?;

    let mut build = cargo();
    build.args(["build", "--locked", "--package", "zebu", "--target", triple]);
    build.env("ZEBU_LAB", "none").env("CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER", ARM_GCC);
    run::require_success(&mut build, progress, COMMAND_TIMEOUT)?;
    Ok(target().join(triple).join("debug/zebu"))
}

fn tests(zebu: &Path, runner: &str, progress: &ProgressLine) -> Result<Command> {
    let mut tests = Command::new(setup::python(progress)?);
    tests.current_dir(root().join(TESTS)).args(["-B", "-u", "-m", "unittest", "-v"]);
    tests.env("ZEBU", zebu).env("ZEBU_RUNNER", runner);
    Ok(tests)
}

fn run_tests(mut tests: Command, task: &str, progress: &ProgressLine) -> Result<Outcome> {
    let dir = test_dir(task)?;
    let finished = run::capture(tests.env("ZEBU_TEST_DIR", &dir), progress, COMMAND_TIMEOUT)?;

    let mut outcome = Outcome::counted(finished, count::unittest);
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}
