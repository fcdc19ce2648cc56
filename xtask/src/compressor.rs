//! Builds and runs the program in `xtask/compress/`.

use std::fs;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};

use crate::progress::ProgressLine;
use crate::run;
use crate::workspace::{cargo, target};

const COMMAND_TIMEOUT: Duration = Duration::from_secs(1800);

/// What to do with a file.
#[derive(Clone, Copy)]
pub enum Method {
    Gzip,
    Brotli,
    /// Orders the functions of a WebAssembly module so that it compresses better.
    Reorder,
}

/// The built program.
pub struct Compressor<'a> {
    progress: &'a ProgressLine,
}

impl<'a> Compressor<'a> {
    /// Builds the program if it is out of date.
    ///
    /// # Errors
    /// The build fails.
    pub fn build(progress: &'a ProgressLine) -> Result<Self> {
        run::require_success(cargo().args(["build", "--package", "zebu-compress"]), progress, COMMAND_TIMEOUT)?;
        Ok(Self { progress })
    }

    /// Applies a method to the content of a file.
    ///
    /// # Errors
    /// The program fails, or its temporary file can't be written or read.
    pub fn run(&self, method: Method, bytes: &[u8]) -> Result<Vec<u8>> {
        let method = match method {
            Method::Gzip => "gzip",
            Method::Brotli => "brotli",
            Method::Reorder => "reorder",
        };
        let file = target().join(format!("compress-{}", std::process::id()));
        fs::write(&file, bytes).with_context(|| format!("can't write {}", file.display()))?;
        // `cargo run` would wait for other builds.
        let mut command = Command::new(target().join("debug/zebu-compress"));
        run::require_success(command.arg(method).args([&file, &file]), self.progress, COMMAND_TIMEOUT)?;
        let result = fs::read(&file).with_context(|| format!("can't read {}", file.display()))?;
        fs::remove_file(&file).with_context(|| format!("can't remove {}", file.display()))?;
        Ok(result)
    }
}
