//! Asks the Rust compiler, and adds parts to it with rustup.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::time::Duration;

use anyhow::{Context, Result};

use crate::progress::ProgressLine;
use crate::run;
use crate::workspace::root;

const COMMAND_TIMEOUT: Duration = Duration::from_secs(900);

/// Installs the Rust standard library for a target.
///
/// # Errors
/// It is missing and rustup can't add it.
pub fn rust_target(name: &str, progress: &ProgressLine) -> Result<()> {
    // rustup has no lock of its own.
    static RUSTUP: Mutex<()> = Mutex::new(());
    let _turn = RUSTUP.lock();
    if Path::new(&rustc_value("sysroot", progress)?).join("lib/rustlib").join(name).join("lib").is_dir() {
        return Ok(());
    }
    progress.show(&format!("rustup target add {name}"));
    run::require_success(
        Command::new("rustup").current_dir(root()).args(["target", "add", name]),
        progress,
        COMMAND_TIMEOUT,
    )
    .with_context(|| format!("the Rust target {name} is missing; run `rustup target add {name}`"))?;
    Ok(())
}

/// The path of a tool of the compiler's own LLVM. Other versions may not read the compiler's files.
///
/// # Errors
/// It is missing and rustup can't add it.
pub fn llvm_tool(name: &str, progress: &ProgressLine) -> Result<PathBuf> {
    let tool = Path::new(&rustc_value("target-libdir", progress)?).with_file_name("bin").join(name);
    if !tool.is_file() {
        progress.show("rustup component add llvm-tools");
        let mut add = Command::new("rustup");
        add.current_dir(root()).args(["component", "add", "llvm-tools"]);
        run::require_success(&mut add, progress, COMMAND_TIMEOUT)
            .with_context(|| format!("{name} is missing; run `rustup component add llvm-tools`"))?;
    }
    Ok(tool)
}

/// The output of `rustc --print`.
///
/// # Errors
/// The compiler fails.
pub fn rustc_value(name: &str, progress: &ProgressLine) -> Result<String> {
    let mut rustc = Command::new("rustc");
    rustc.current_dir(root()).args(["--print", name]);
    Ok(run::require_success(&mut rustc, progress, COMMAND_TIMEOUT)?.trim().to_owned())
}
