//! Runs `cargo xtask demo`, and builds the lab for the build script of `zebu`.

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Result, anyhow, bail};
use xtask_lab::output::say_error;
use xtask_lab::{demo, lab};

fn main() -> ExitCode {
    run().unwrap_or_else(|error| {
        say_error!("error: {error:#}");
        ExitCode::FAILURE
    })
}

fn run() -> Result<ExitCode> {
    let args = std::env::args_os().skip(1).map(|arg| arg.into_string().map_err(|arg| anyhow!("{arg:?} is not UTF-8")));

    match args.collect::<Result<Vec<_>>>()?.as_slice() {
        [command, options @ ..] if command == "demo" => demo::run(options),
        [command, dir] if command == "embed" => lab::build_for_program(Path::new(dir)).map(|()| ExitCode::SUCCESS),
        _ => bail!("this program is only a part of xtask; run `cargo xtask --help`"),
    }
}
