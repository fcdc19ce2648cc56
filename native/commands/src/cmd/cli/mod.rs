//! `zebu cli`: a shell for any ZooKeeper server, with zkCli's commands.

mod complete;
mod data;
mod data_file;
mod events;
mod exec;
mod failure;
mod largest;
mod members;
mod mistakes;
mod notices;
pub mod options;
mod output;
mod parse;
mod pipeline;
mod print;
mod quota;
mod recursive;
mod remedy;
mod review;
mod script;
mod session;
mod shell;
pub mod show;
mod subtree;
mod suggest;
mod table;
mod terminal;
mod values;
mod words;

use crate::client::ClientOptions;
use crate::client::access::AccessFlags;
use crate::client::route::{Route, Target};
use failure::Failure;
use script::AfterFailure;
use shell::{Input, Shell, ShellSettings};
use std::io::IsTerminal as _;
use std::process::ExitCode;
use std::time::Duration;
use tokio::runtime::Runtime;

/// Open a shell for a ZooKeeper server, or run a single command.
#[derive(Debug, clap::Args)]
#[command(after_help = after_help())]
pub struct CliArgs {
    /// Comma-separated servers with an optional chroot path, or a server's zoo.cfg or its directory [env: ZEBU_SERVER]
    /// [default: this host's server, without the operator's login]
    #[arg(short, long, alias = "servers", value_name = "HOST:PORT,…|ZOO_CFG")]
    server: Option<Target>,
    /// Session timeout to request, in milliseconds. It also limits how long a command waits for a connection. If no
    /// server runs, a command fails at once.
    #[arg(long, value_name = "MS", default_value_t = 30_000, value_parser = clap::value_parser!(u32).range(1..))]
    timeout: u32,
    /// Accept a read-only server (one without a quorum).
    #[arg(short, long)]
    read_only: bool,
    /// Wait up to --timeout for a session, even if no server runs yet: before the first command, and in `connect`.
    #[arg(long, alias = "waitforconnection")]
    wait_for_connection: bool,
    /// Run all lines of a script, also after one has failed. The exit code is still 1.
    #[arg(long, overrides_with = "stop_on_error")]
    keep_going: bool,
    /// End a script at the first line that fails. This is the default.
    #[arg(long)]
    stop_on_error: bool,
    #[command(flatten)]
    access: AccessFlags,
    /// Print each result, event, warning and error as one JSON object per line.
    #[arg(long)]
    json: bool,
    /// A single command with its arguments. If omitted, commands are read from the terminal or from standard input.
    #[arg(value_name = "COMMAND", trailing_var_arg = true)]
    command: Vec<String>,
}

impl CliArgs {
    fn input(&self) -> Input {
        if !self.command.is_empty() {
            Input::Arguments
        } else if std::io::stdin().is_terminal() {
            Input::Terminal
        } else {
            Input::Script
        }
    }
}

fn after_help() -> String {
    format!(
        "Results go to standard output, errors to standard error. The exit code is 1 if a command failed.\n\
         A script on standard input ends at a line that fails, unless that begins with a dash: -create /app\n\
         A single command that sets a watch waits: for one event with -w, and until Ctrl-C with addWatch.\n\
         Options may also follow the command. `zebu cli help COMMAND` describes its flags.\n\nCommands:\n{}",
        table::overview()
    )
}

/// Runs the shell, the script or the command.
pub fn run(args: CliArgs) -> ExitCode {
    let settings =
        ShellSettings { json: args.json, waits_for_connection: args.wait_for_connection, input: args.input() };
    let fail = |text: String| settings.fail("", &Failure::Rule(text));

    let runtime = match tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            fail(format!("can't start the async runtime: {error}"));
            return ExitCode::FAILURE;
        }
    };
    let route = match Route::find_for_application(args.server.as_ref(), &args.access) {
        Ok(route) => route,
        Err(error) => {
            fail(error.to_string());
            return error.exit_code();
        }
    };
    let timeout = Duration::from_millis(args.timeout.into());
    let options = ClientOptions { timeout, read_only: args.read_only, ..route.options() };
    let _guard = runtime.enter();
    let mut shell = match Shell::new(route, options, settings) {
        Ok(shell) => shell,
        Err(error) => {
            fail(format!("can't start a thread: {error}"));
            return ExitCode::FAILURE;
        }
    };

    let connected = if args.wait_for_connection { runtime.block_on(shell.session.await_server()) } else { Ok(()) };
    let good = connected.inspect_err(|failure| shell.fail("connect", failure)).is_ok()
        && run_commands(&mut shell, &args, settings.input, &runtime).inspect_err(|failure| shell.fail("", failure))
            == Ok(true);
    runtime.block_on(shell.finish());
    if good && !print::has_failed() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Returns whether the single command, the script, or the last command in the terminal succeeded.
fn run_commands(shell: &mut Shell, args: &CliArgs, input: Input, runtime: &Runtime) -> Result<bool, Failure> {
    match input {
        Input::Arguments => runtime.block_on(shell.single(&words::of_arguments(&args.command))),
        Input::Script => {
            let after_failure = if args.keep_going { AfterFailure::KeepGoing } else { AfterFailure::Stop };
            script::run(shell, runtime, after_failure).map(|()| true)
        }
        Input::Terminal => terminal::run(shell, runtime),
    }
}

/// Whether the shell has a command of this name.
pub fn has_command(name: &str) -> bool {
    table::find(name).is_some()
}
