//! What `cargo xtask` runs. It has no dependencies, and lets Cargo build only the program that a command needs.

use std::env;
use std::ffi::OsString;
use std::io;
use std::process::{Command, ExitCode};

fn main() -> ExitCode {
    let args: Vec<OsString> = env::args_os().skip(1).collect();
    let is_demo = args.first().is_some_and(|command| command == "demo");
    // Without `--package`, the libraries have the same features as in the tests, and are compiled once for both.
    let program = if is_demo { "--package=xtask-lab" } else { "--bin=xtask" };

    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or("cargo".into()));
    cargo.args(["run", program, "--"]).args(args);

    hand_over(&mut cargo).unwrap_or_else(|error| {
        eprintln!("error: can't start cargo: {error}");
        ExitCode::FAILURE
    })
}

/// Replacing this process passes signals to the command, and its exit code to the shell.
#[cfg(unix)]
fn hand_over(cargo: &mut Command) -> io::Result<ExitCode> {
    Err(std::os::unix::process::CommandExt::exec(cargo))
}

/// Ctrl-C reaches all processes of the console. This one ends at once, and the demo still stops its servers.
#[cfg(windows)]
fn hand_over(cargo: &mut Command) -> io::Result<ExitCode> {
    let code = cargo.status()?.code().and_then(|code| u8::try_from(code).ok());
    Ok(code.map_or(ExitCode::FAILURE, ExitCode::from))
}
