//! `zebu ensemble`: servers for the tests of another program, which controls them through standard input.

mod request;
mod user;

use crate::cmd::serve::start_log;
use crate::output::{say_error, try_line};
use request::{Request, RequestError};
use serde_json::{Value, json};
use std::io;
use std::process::ExitCode;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};
use tempfile::TempDir;
use user::{News, User};
use zebu_server::platform::signals::{self, StopSignals};
use zebu_server::{Ensemble, EnsembleBuilder};

/// How long the servers get to stop. They may be in an election, or blocked by an output that nobody reads.
const MAX_STOP_TIME: Duration = Duration::from_secs(5);

/// Errors, and warnings about the settings. Tests stop servers on purpose, so the other warnings would mislead.
const DEFAULT_LOG: &str = "error,zebu_server::run=warn";

/// Arguments of `zebu ensemble`.
#[derive(clap::Args, Debug)]
#[command(after_help = "\
When the servers serve clients, one line of JSON is printed:
  {\"connect\":\"127.0.0.1:PORT,...\",\"leader\":3,
   \"servers\":[{\"address\":\"127.0.0.1:PORT\",\"id\":1,\"running\":true},...]}

Each line of standard input is a request. The answer is such a line again, or {\"error\":\"...\"}.
  stop ID, kill ID   stop a server cleanly, or as in a crash
  restart ID         start it again, with its data and address
  lose-quorum        kill servers until the others are no quorum
  restore-quorum     start all servers that don't run
  expire SESSION     let a session expire; give its id (decimal, or with 0x), or `all`
  status             change nothing
  quit               end without an answer

The servers also stop, and their data is deleted, when the input is closed or the parent process ends.

Without --log, only errors and warnings about the settings are logged.")]
pub struct EnsembleArgs {
    /// Number of voting servers. One is a standalone server.
    #[arg(default_value_t = 3)]
    voters: usize,
    /// Number of observers. Their ids follow those of the voters.
    #[arg(long, value_name = "N", default_value_t = 0)]
    observers: usize,
    /// Give each server a second client port with TLS. The answers name these ports and the certificates under "tls".
    #[arg(long)]
    tls: bool,
    /// End when this process ends, instead of the parent process.
    #[arg(long, value_name = "PID", value_parser = clap::value_parser!(u32).range(1..))]
    owner: Option<u32>,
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
enum EarlyEnd {
    #[error("{}", explain(.0))]
    Ensemble(#[from] zebu_server::Error),
    #[error("can't watch for the end of the test: {0}")]
    Watch(#[from] io::Error),
    #[error("can't create a folder in {}: {error}", std::env::temp_dir().display(), error = .0)]
    Folder(io::Error),
    #[error("{0} has ended, so no servers were started; give --owner the id of the process that needs them")]
    NoUser(String),
    #[error("internal error: the ensemble panicked, see above")]
    Panicked,
    #[error("{0}")]
    Console(String),
}

/// Runs the servers until they are no longer needed. `log` is the log filter of the command line.
pub fn run(args: EnsembleArgs, log: Option<&str>) -> ExitCode {
    match start_log(log, DEFAULT_LOG).map_err(EarlyEnd::Console).and_then(|()| serve(args)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            say_error!("zebu ensemble: {failure}");
            ExitCode::FAILURE
        }
    }
}

/// The servers are controlled from another thread, so that nothing keeps this one from ending the process.
fn serve(args: EnsembleArgs) -> Result<(), EarlyEnd> {
    let user = User::find(args.owner)?;
    if !user.is_running() {
        return Err(EarlyEnd::NoUser(args.owner.map_or("the parent process".into(), |pid| format!("process {pid}"))));
    }

    let ((requests, lines), (news, watched)) = (mpsc::channel(), mpsc::channel());
    let on_signal = news.clone();
    signals::watch(StopSignals::with_fatal_hangup, move |_| _ = on_signal.send(News::End))?;
    user::forward_input(requests.clone(), news.clone())?;

    let folder = TempDir::with_prefix("zebu-").map_err(EarlyEnd::Folder)?;
    let builder = builder(&args).in_folder(folder.path());
    let control = thread::Builder::new().name("zebu-ensemble".into()).spawn(move || control(builder, &lines, &news))?;
    user::await_end(&watched, || user.is_running() && !control.is_finished());

    // The thread may have ended already.
    let _ = requests.send(None);
    let stopping = Instant::now();
    while !control.is_finished() && stopping.elapsed() < MAX_STOP_TIME {
        thread::sleep(Duration::from_millis(5));
    }
    if control.is_finished() { control.join().map_err(|_| EarlyEnd::Panicked)? } else { Ok(()) }
}

fn builder(args: &EnsembleArgs) -> EnsembleBuilder {
    let builder = EnsembleBuilder::new(args.voters).observers(args.observers);
    let builder = if args.tls { builder.tls() } else { builder };
    args.settings.iter().fold(builder, |builder, (key, value)| builder.setting(key, value))
}

/// Starts the servers and answers requests. Reports its progress to `news`.
fn control(builder: EnsembleBuilder, lines: &Receiver<Option<String>>, news: &Sender<News>) -> Result<(), EarlyEnd> {
    let mut ensemble = builder.start()?;
    let mut answer = describe(&mut ensemble)?;
    while try_line(format_args!("{answer}")).map_err(EarlyEnd::Console)? {
        let _ = news.send(News::Answered);
        let Ok(Some(line)) = lines.recv() else { break };
        answer = match execute(&line, &mut ensemble) {
            Ok(Some(answer)) => answer,
            Ok(None) => break,
            Err(error) => json!({ "error": error.to_string() }),
        };
    }

    // The main thread may have noticed the end first.
    let _ = news.send(News::End);
    Ok(())
}

/// Returns the answer, or `None` if the servers are no longer needed.
fn execute(line: &str, ensemble: &mut Ensemble) -> Result<Option<Value>, RequestError> {
    match line.parse()? {
        Request::Stop(id) => ensemble.stop(id)?,
        Request::Kill(id) => ensemble.kill(id)?,
        Request::Restart(id) => ensemble.restart(id)?,
        Request::LoseQuorum => ensemble.lose_quorum()?,
        Request::RestoreQuorum => ensemble.restore_quorum()?,
        Request::Expire(session) => ensemble.expire_session(session)?,
        Request::ExpireAll => ensemble.expire_all_sessions()?,
        Request::Status => {}
        Request::Quit => return Ok(None),
    }
    Ok(Some(describe(ensemble)?))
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
    let mut answer = json!({ "connect": ensemble.connect_string(), "leader": leader, "servers": servers });

    if let Some(files) = ensemble.tls_files() {
        let addresses: Vec<String> = ensemble.secure_addresses().iter().map(ToString::to_string).collect();
        let [ca, cert, key, key_store] =
            [files.ca(), files.cert(), files.key(), files.key_store()].map(|file| file.to_string_lossy().into_owned());
        // Not "connect": scripts find that field by its name alone.
        answer["tls"] =
            json!({ "hosts": addresses.join(","), "ca": ca, "cert": cert, "key": key, "keyStore": key_store });
    }
    Ok(answer)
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
