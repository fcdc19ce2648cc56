//! What `cargo xtask` runs. It has no dependencies, and lets Cargo build only the program that a command needs.

use std::ffi::OsString;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::{env, io};

fn main() -> ExitCode {
    // `cargo run` sets the variable again, to where the source is now.
    let built_from = Path::new(env!("CARGO_MANIFEST_DIR"));
    if env::var_os("CARGO_MANIFEST_DIR").is_some_and(|now| has_moved(built_from, Path::new(&now))) {
        eprintln!(
            "error: this folder was moved or copied after it was built in {}, and the built programs still use that \
             path; run `cargo clean`, which keeps the demo's data, and try again",
            built_from.ancestors().nth(2).unwrap_or(built_from).display()
        );
        return ExitCode::FAILURE;
    }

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

/// Cargo doesn't build again for a new path. But xtask, the tests, the results of build scripts and Python's tools contain
/// the old one, so a copy would run and test the files of the original.
fn has_moved(built_from: &Path, now: &Path) -> bool {
    built_from.canonicalize().ok() != now.canonicalize().ok()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_and_a_move_are_noticed_but_not_another_spelling() {
        let here = Path::new(env!("CARGO_MANIFEST_DIR"));
        assert!(has_moved(&here.join("src"), here));
        assert!(has_moved(&here.join("gone"), here));
        assert!(!has_moved(&here.join("src/.."), here));
    }
}
