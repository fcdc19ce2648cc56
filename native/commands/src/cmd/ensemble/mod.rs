//! `zebu ensemble`: servers for the tests of another program, which controls them through standard input.

mod request;

use crate::cmd::serve::start_log;
use crate::output::{say_error, try_line};
use request::{Request, RequestError};
use serde_json::{Value, json};
use std::io::{self, BufRead as _};
use std::process::ExitCode;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::Duration;
use zebu_server::platform::process::{Parent, has_null_input};
use zebu_server::platform::signals::{self, StopSignals};
use zebu_server::{Ensemble, EnsembleBuilder};

/// How often to look whether the parent process still runs.
const PARENT_CHECK: Duration = Duration::from_millis(200);

/// Errors, and warnings about the settings. Tests stop servers on purpose, so the other warnings would mislead.
const DEFAULT_LOG: &str = "error,zebu_server::run=warn";

/// Arguments of `zebu ensemble`.
#[derive(clap::Args, Debug)]
#[command(after_help = "\
When the servers serve clients, one line of JSON is printed:
  {\"connect\":\"127.0.0.1:PORT,...\",\"leader\":3,\"servers\":[{\"address\":\"127.0.0.1:PORT\",\"id\":1,\"running\":true},...]}

Each line of standard input is a request: `stop ID`, `restart ID` or `status`. The answer is such a line again, or
{\"error\":\"...\"}. The servers stop, and their data is deleted, when the input is closed or the parent process ends.

Without --log, only errors and warnings about the settings are logged.")]
pub struct Args {
    /// Number of voting servers. One is a standalone server.
    #[arg(default_value_t = 3)]
    voters: usize,
    /// Number of observers. Their ids follow those of the voters.
    #[arg(long, value_name = "N", default_value_t = 0)]
    observers: usize,
    /// A line of zoo.cfg for all servers, such as tickTime=200. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = setting)]
    settings: Vec<(String, String)>,
}

fn setting(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE, for example tickTime=200")?;
    Ok((key.into(), value.trim().into()))
}

/// Why the command ends early.
#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error("{}", explain(.0))]
    Ensemble(#[from] zebu_server::Error),
    #[error("can't watch for the end of the test: {0}")]
    Watch(#[from] io::Error),
    #[error("{0}")]
    Console(String),
}

/// What the other threads report.
enum Input {
    Line(String),
    End,
}

/// Runs the servers until they are no longer needed. `log` is the log filter of the command line.
pub fn run(args: Args, log: Option<&str>) -> ExitCode {
    match start_log(log, DEFAULT_LOG).map_err(Failure::Console).and_then(|()| serve(args)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            say_error!("zebu ensemble: {failure}");
            ExitCode::FAILURE
        }
    }
}

fn serve(args: Args) -> Result<(), Failure> {
    let (parent, inputs) = (Parent::find()?, watch_inputs()?);

    let builder = EnsembleBuilder::new(args.voters).observers(args.observers);
    let builder = args.settings.iter().fold(builder, |builder, (key, value)| builder.setting(key, value));
    let mut ensemble = builder.start()?;

    let mut answer = describe(&mut ensemble)?;
    while try_line(format_args!("{answer}")).map_err(Failure::Console)? {
        let Some(line) = next_line(&inputs, &parent) else { break };
        answer = execute(&line, &mut ensemble).unwrap_or_else(|error| json!({ "error": error.to_string() }));
    }
    Ok(())
}

fn watch_inputs() -> io::Result<Receiver<Input>> {
    let (sender, inputs) = mpsc::channel();
    let on_signal = sender.clone();
    signals::watch(StopSignals::with_fatal_hangup, move |_| drop(on_signal.send(Input::End)))?;

    // A script's `zebu ensemble &` reads from the null device, which would end it at once.
    if !has_null_input() {
        thread::Builder::new().name("zebu-input".into()).spawn(move || read_lines(&sender))?;
    }
    Ok(inputs)
}

fn read_lines(sender: &Sender<Input>) {
    let lines = io::stdin().lock().split(b'\n').map_while(Result::ok);
    let lines = lines.map(|line| Input::Line(String::from_utf8_lossy(&line).into_owned()));
    // Without a receiver, the program is ending anyway.
    lines.chain([Input::End]).for_each(|input| drop(sender.send(input)));
}

/// Waits for a request. `None` if the servers are no longer needed.
fn next_line(inputs: &Receiver<Input>, parent: &Parent) -> Option<String> {
    // The input stays open after the parent's end if its other children have inherited the pipe.
    while parent.is_running() {
        match inputs.recv_timeout(PARENT_CHECK) {
            Ok(Input::Line(line)) if !line.trim().is_empty() => return Some(line),
            Ok(Input::Line(_)) | Err(RecvTimeoutError::Timeout) => {}
            Ok(Input::End) | Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    None
}

fn execute(line: &str, ensemble: &mut Ensemble) -> Result<Value, RequestError> {
    match line.parse()? {
        Request::Stop(id) => ensemble.stop(id)?,
        Request::Restart(id) => ensemble.restart(id)?,
        Request::Status => {}
    }
    Ok(describe(ensemble)?)
}

/// Waits until the running servers serve clients, unless they are too few.
fn describe(ensemble: &mut Ensemble) -> Result<Value, zebu_server::Error> {
    let leader = match ensemble.wait_for_leader() {
        Ok(leader) => Some(leader),
        Err(zebu_server::Error::NoQuorum) => None,
        Err(error) => return Err(error),
    };

    let mut servers = Vec::new();
    for (id, address) in (1..).zip(ensemble.addresses()) {
        servers.push(json!({ "id": id, "address": address.to_string(), "running": ensemble.is_running(id)? }));
    }
    Ok(json!({ "connect": ensemble.connect_string(), "leader": leader, "servers": servers }))
}

/// The library's advice is for Rust programs.
fn explain(error: &zebu_server::Error) -> String {
    match error {
        zebu_server::Error::ReservedSetting(key) => {
            format!("the ensemble chooses {key} itself; to set it, use `zebu serve`")
        }
        zebu_server::Error::Timeout(time) => format!("not ready for clients after {time:?}; `--log info` shows why"),
        other => other.to_string(),
    }
}
