//! `zebu cli`: a shell for any ZooKeeper server, with zkCli's commands.

pub mod access;
mod client_configuration;
mod complete;
mod exec;
mod failure;
mod quota;
mod session;
mod shell;
pub mod show;
mod table;
mod words;
pub mod zkcli_options;

use crate::client::Options;
use crate::output::say_error;
use failure::Failure;
use shell::{LineResult, Shell};
use std::io::{BufRead as _, IsTerminal as _};
use std::process::ExitCode;
use std::time::Duration;
use zebu_client::client::{ConnectString, Credential};

/// Open a shell for a ZooKeeper server, or run a single command.
#[derive(Debug, clap::Args)]
#[command(after_help = after_help())]
pub struct Args {
    /// Comma-separated servers, with an optional chroot path.
    #[arg(short, long, value_name = "HOST:PORT,…/CHROOT", default_value = "localhost:2181")]
    server: ConnectString,
    /// Session timeout in milliseconds. A command waits at most this long for a server.
    #[arg(long, value_name = "MS", default_value_t = 30_000, value_parser = clap::value_parser!(u32).range(1..))]
    timeout: u32,
    /// Accept a read-only server (one without a quorum).
    #[arg(short, long)]
    read_only: bool,
    /// Wait for a session before the first command. Exit with an error if no session can be opened.
    #[arg(long, alias = "waitforconnection")]
    wait_for_connection: bool,
    /// Authenticate before the first command, for example with digest:user:password. Can be repeated.
    #[arg(long, value_name = "SCHEME:AUTH", value_parser = credential)]
    auth: Vec<Credential>,
    #[command(flatten)]
    access: access::Access,
    /// Print each result, event and error as one JSON object per line.
    #[arg(long)]
    json: bool,
    /// A single command with its arguments. If omitted, commands are read from the terminal or from standard input.
    #[arg(value_name = "COMMAND", trailing_var_arg = true, allow_hyphen_values = true)]
    command: Vec<String>,
}

fn after_help() -> String {
    format!(
        "Results go to standard output, errors to standard error. The exit code is 1 if the last command failed.\n\
         A script on standard input continues after a failed command.\n\nCommands:\n{}",
        table::overview()
    )
}

/// Reads `scheme:auth`.
pub fn credential(text: &str) -> Result<Credential, String> {
    let (scheme, auth) = match text.split_once(':') {
        Some((scheme, auth)) => (scheme, Some(bytes::Bytes::copy_from_slice(auth.as_bytes()))),
        None => (text, None),
    };
    if scheme.is_empty() {
        return Err("expected scheme:auth, for example digest:user:password".into());
    }
    Ok(Credential { scheme: scheme.into(), auth })
}

/// Runs the shell, the script or the command.
pub fn run(args: Args) -> ExitCode {
    let runtime = match tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            say_error!("can't start the async runtime: {error}");
            return ExitCode::FAILURE;
        }
    };
    let access = args.access.tls().and_then(|tls| Ok((tls, args.access.sasl()?)));
    let (tls, sasl) = match access {
        Ok(access) => access,
        Err(error) => {
            say_error!("{error}");
            return ExitCode::FAILURE;
        }
    };
    let options = Options {
        to: args.server,
        timeout: Duration::from_millis(args.timeout.into()),
        read_only: args.read_only,
        credentials: args.auth,
        sasl,
        tls,
    };
    let _guard = runtime.enter();
    let mut shell = Shell::new(options, args.json);
    let good = if args.wait_for_connection && !runtime.block_on(shell.wait_for_connection()) {
        false
    } else if !args.command.is_empty() {
        let turn = runtime.block_on(shell.words(&words::of_arguments(&args.command)));
        matches!(turn, LineResult::Done | LineResult::Quit)
    } else if std::io::stdin().is_terminal() {
        shell.interactive(&runtime)
    } else {
        script(&mut shell, &runtime)
    };
    runtime.block_on(shell.close());
    if good { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Runs the commands on standard input, one per line. Skips empty lines and those that begin with `#`. Returns whether
/// the last command succeeded.
fn script(shell: &mut Shell, runtime: &tokio::runtime::Runtime) -> bool {
    let mut good = true;
    for line in std::io::stdin().lock().lines() {
        let line = match line {
            Ok(line) => line,
            Err(error) => {
                shell.fail("", &Failure::Rule(format!("can't read the script: {error}")));
                return false;
            }
        };
        if line.trim_start().starts_with('#') {
            continue;
        }
        match runtime.block_on(shell.line(&line)) {
            LineResult::Done => good = true,
            LineResult::Failed => good = false,
            LineResult::Nothing => {}
            LineResult::Quit => break,
        }
    }
    good
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_split_at_the_first_colon() {
        for (text, scheme, auth) in
            [("digest:me:secret", "digest", Some(&b"me:secret"[..])), ("ip", "ip", None), ("x:", "x", Some(&b""[..]))]
        {
            let read = credential(text).unwrap();
            assert_eq!((read.scheme.as_str(), read.auth.as_deref()), (scheme, auth), "{text}");
        }
        assert!(credential(":x").is_err() && credential("").is_err());
    }
}
