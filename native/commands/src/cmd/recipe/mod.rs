//! `zebu recipe`: locks, elections, queues and barriers for scripts. Uses the same recipes as the lab, with real servers.

mod drive;
mod heartbeat;
mod job;
pub mod supervisor;

use crate::client::access::AccessFlags;
use crate::client::remedy;
use crate::client::route::{Route, Target};
use crate::client::{BAD_ARGUMENTS_NOTE, ClientOptions};
use crate::output::{for_stdout, say_error, try_line};
use bytes::Bytes;
use drive::Drive;
use heartbeat::Heartbeat;
use job::{Job, JobOutcome};
use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;
use supervisor::order::Order;
use supervisor::{JobCommand, Leftovers};
use zebu_client::client::ClientState;
use zebu_client::recipe::{Event, Kind, Loss, RecipeCommand, Spec, SpecError};
use zebu_protocol::error::ZkError;
use zebu_server::platform::ctrl_c::CtrlC;
use zebu_server::platform::signals::{Stop, StopSignals};
use zebu_server::platform::usage;
use zebu_server::support::printable::printable;
use zebu_server::support::user_file::{self, SizeLimit};

/// Run a command under a distributed lock, as elected leader, behind a barrier, or once per queue element.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub struct RecipeArgs {
    /// The recipe: lock, queue-lock, shared-lock, election, member, members, config, naming, queue, barrier,
    /// double-barrier, collector or assigner. You can also write membership for member, and producer or consumer for
    /// the two sides of a queue.
    #[arg(value_name = "RECIPE")]
    kind: String,
    /// The path of the recipe's znode, followed by the recipe's arguments, if any. These are a name (member), the
    /// elements to add (queue; - is standard input), the log sources (assigner), or the number of clients (double-barrier).
    #[arg(value_name = "PATH", required = true, num_args = 1..)]
    words: Vec<String>,
    /// Comma-separated servers with an optional chroot path, or a server's zoo.cfg or its directory [env: ZEBU_SERVER]
    /// [default: this host's server, without the operator's login]
    #[arg(short, long, alias = "servers", value_name = "HOST:PORT,…|ZOO_CFG")]
    server: Option<Target>,
    /// Session timeout in milliseconds. The next holder waits so long for one that has died. It also limits the wait for
    /// the first connection.
    #[arg(long, value_name = "MS", default_value_t = 30_000, value_parser = clap::value_parser!(u32).range(1..))]
    timeout: u32,
    /// For shared-lock: take a read lock, which other readers can hold at the same time.
    #[arg(long, conflicts_with = "write")]
    read: bool,
    /// For shared-lock: take the exclusive write lock. This is the default.
    #[arg(long)]
    write: bool,
    /// Name of this client, visible to other clients [default: host name and process id]
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    #[command(flatten)]
    access: AccessFlags,
    /// The command to run, with its arguments.
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

const AFTER_HELP: &str = "\
When the command runs:
  lock, queue-lock, shared-lock  while the lock is held
  election                       while this client is the leader
  member                         while this client is a member
  barrier, double-barrier        when the barrier opens
  queue, consumer                for each element, with its data on standard input; exit code 0 removes the element
  config                         for each new value, with the value on standard input

Environment variables of the command:
  ZEBU_NODE   for a lock or an election: this client's znode
  ZEBU_TOKEN  for a lock or an election: the fencing token, a number that increases with each new holder
  ZEBU_ITEM   for a queue: the element's name

The lock is held until the command and all processes that it has started have ended. Zebu exits with the command's exit code. Ctrl-C ends them all and releases the lock.

If no leader confirms the session, they get SIGTERM after 21 of the default 30 seconds, and SIGKILL 5 seconds later. So they have ended before the next holder starts, unless their machine is frozen. After losing a lock, Zebu exits with code 75. After losing the leadership, Zebu becomes a candidate again.

Without a command, Zebu prints the recipe's events until you press Ctrl-C.";

/// The recipes by their names on the command line, which has some of its own.
const RECIPES: &str = "lock, queue-lock, shared-lock, election, member, members, config, naming, queue, barrier, \
                       double-barrier, collector, assigner";

/// The exit code when a lock was lost (EX_TEMPFAIL: try again later).
const LOST: u8 = 75;

/// A server with the default `jute.maxbuffer` closes the connection for more, and a producer would try again for ever.
const MAX_ELEMENT_BYTES: usize = 1_000_000;

/// How long the release of a lock may take.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);

fn spec(args: &RecipeArgs) -> Result<Spec, SpecError> {
    let (path, words) = args.words.split_first().map_or(("", &[][..]), |(path, words)| (path.as_str(), words));
    let kind = match args.kind.as_str() {
        "shared-lock" if args.read => Kind::ReadLock,
        "shared-lock" => Kind::WriteLock,
        "membership" => Kind::Member,
        "queue" if words.is_empty() => Kind::Consumer,
        "queue" => Kind::Producer,
        other => other.parse()?,
    };
    Spec::new(kind, path, words.to_vec(), None)
}

/// Runs the recipe.
pub fn run(args: RecipeArgs) -> ExitCode {
    let route = match Route::find_for_application(args.server.as_ref(), &args.access) {
        Ok(route) => route,
        Err(error) => {
            say_error!("{error}");
            return error.exit_code();
        }
    };
    let code = match prepare(&args, &route) {
        Ok((spec, options)) => {
            match tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build() {
                Ok(runtime) => runtime.block_on(work(&args, &route, spec, options)),
                Err(error) => Err(format!("can't start the async runtime: {error}")),
            }
        }
        Err(error) => Err(error),
    };
    match code {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            say_error!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn prepare(args: &RecipeArgs, route: &Route) -> Result<(Spec, ClientOptions), String> {
    let mut spec = spec(args).map_err(|error| match error {
        SpecError::UnknownRecipe(name) => format!("unknown recipe \"{name}\"; available: {RECIPES}"),
        other => other.to_string(),
    })?;
    let runs_none =
        matches!(spec.kind, Kind::Members | Kind::Naming | Kind::Producer | Kind::Collector | Kind::Assigner);
    if runs_none && !args.command.is_empty() {
        return Err(format!("the recipe {} runs no command; leave out -- and what follows it", spec.kind));
    }
    if spec.kind == Kind::Producer {
        read_element(&mut spec.words)?;
    }
    Ok((spec, ClientOptions { timeout: Duration::from_millis(args.timeout.into()), ..route.options() }))
}

/// Puts standard input in the place of the element `-`.
fn read_element(elements: &mut [String]) -> Result<(), String> {
    let mut dashes = elements.iter_mut().filter(|element| *element == "-");
    let Some(element) = dashes.next() else { return Ok(()) };
    if dashes.next().is_some() {
        return Err("standard input is one element; give - only once".into());
    }

    let input = user_file::open(Path::new("-")).and_then(|input| SizeLimit::ZNODE_DATA.read_open(input));
    let input = input.map_err(|error| format!("can't read standard input: {error}"))?;
    if input.len() > MAX_ELEMENT_BYTES {
        return Err(format!(
            "standard input has more than {MAX_ELEMENT_BYTES} bytes, the limit for an element; store it elsewhere, and add \
             its name"
        ));
    }
    *element = String::from_utf8(input)
        .map_err(|_| "standard input is not text in UTF-8; encode it, for example with base64")?;
    Ok(())
}

/// The host name, or `zebu` if it is unknown.
fn host() -> String {
    let name = usage::host_name().unwrap_or_default();
    let name: String = name.trim().chars().filter(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '.')).collect();
    if name.is_empty() { "zebu".into() } else { name }
}

async fn work(args: &RecipeArgs, route: &Route, spec: Spec, options: ClientOptions) -> Result<u8, String> {
    let me = args.name.clone().unwrap_or_else(|| format!("{}-{}", host(), std::process::id()));
    let no_handler = |error| format!("can't install a signal handler: {error}");
    let ctrl_c = CtrlC::watch().map_err(no_handler)?;
    let signals = StopSignals::with_fatal_hangup().map_err(no_handler)?;
    let mut work = Work {
        route,
        kind: spec.kind,
        drive: Drive::start(spec, &me, options),
        command: args.command.clone(),
        job: None,
        has_started_job: false,
        signals,
        ctrl_c,
        code: None,
    };
    let first = Duration::from_millis(args.timeout.into());
    let code = work.run(first).await;
    // After an error, the job may still run. Closing the session releases its lock.
    work.stop_job().await?;
    work.drive.close(RELEASE_TIMEOUT).await;

    let code = code?;
    work.ctrl_c.pass_on().map_err(|error| format!("can't end by the signal: {error}"))?;
    Ok(code)
}

struct Work<'a> {
    route: &'a Route,
    kind: Kind,
    drive: Drive,
    command: Vec<OsString>,
    job: Option<Job>,
    has_started_job: bool,
    signals: StopSignals,
    ctrl_c: CtrlC,
    /// The exit code, once it is known.
    code: Option<u8>,
}

/// What [`Work::run`] waits for.
enum WorkEvent {
    Recipe(Option<Event>),
    JobEnded(JobOutcome),
    Signal(Stop),
    NoServer,
}

impl Work<'_> {
    async fn run(&mut self, first: Duration) -> Result<u8, String> {
        let no_server = tokio::time::Instant::now() + first;
        loop {
            let event = tokio::select! {
                biased;
                stop = self.signals.recv() => WorkEvent::Signal(stop),
                event = self.drive.next(), if !self.drive.is_done() => WorkEvent::Recipe(event),
                outcome = job::ended(&mut self.job) => WorkEvent::JobEnded(outcome?),
                () = tokio::time::sleep_until(no_server), if !self.drive.was_connected() => WorkEvent::NoServer,
            };
            match event {
                WorkEvent::Recipe(Some(event)) => self.on_event(event).await?,
                WorkEvent::Recipe(None) => {}
                WorkEvent::JobEnded(outcome) => self.on_job_end(outcome),
                WorkEvent::Signal(stop) => self.on_signal(stop).await?,
                // A connection without an event of the recipe.
                WorkEvent::NoServer if self.drive.was_connected() => {}
                WorkEvent::NoServer => {
                    let mut reasons = self.drive.connect_errors();
                    reasons.extend(self.route.advice());
                    return Err(format!("no server could be reached: {}", reasons.join("; ")));
                }
            }
            if self.drive.state() == ClientState::AuthFailed {
                return Err(self.refused_login());
            }
            if self.drive.is_done() && self.job.is_none() {
                return Ok(self.code.unwrap_or(0));
            }
            if let Some(code) = self.code
                && !self.drive.was_connected()
            {
                return Ok(code);
            }
            if self.code.is_some() && self.job.is_none() && !self.drive.is_over() {
                return self.release().await;
            }
        }
    }

    async fn on_signal(&mut self, stop: Stop) -> Result<(), String> {
        if let Some(job) = self.job.take() {
            // The job has got Ctrl-C too, and a second signal would cut off its cleanup.
            let is_ctrl_c = stop == Stop::Interrupt && self.ctrl_c.was_pressed();
            job.stop(if is_ctrl_c { Order::WindUp } else { Order::Stop }).await?;
        }
        self.code = Some(stop.exit_code());
        self.drive.command(&RecipeCommand::Stop);
        Ok(())
    }

    fn refused_login(&self) -> String {
        // A session also ends in this way if the server requires a login and gets none.
        let has_login = !self.route.credentials.is_empty() || self.route.sasl.is_some();
        let cause = if has_login { ZkError::AuthFailed } else { ZkError::SessionClosedRequireAuth };
        self.with_remedy("authentication failed".into(), cause)
    }

    fn with_remedy(&self, message: String, cause: ZkError) -> String {
        match remedy::for_access(cause, &self.route.options(), self.route) {
            Some(remedy) => format!("{message} ({remedy})"),
            None => message,
        }
    }

    /// Waits until the lock is released. If that takes too long, the end of the session releases it.
    async fn release(&mut self) -> Result<u8, String> {
        self.drive.command(&RecipeCommand::Stop);
        let end = tokio::time::Instant::now() + RELEASE_TIMEOUT;
        while !self.drive.is_done()
            && let Ok(Some(event)) = tokio::time::timeout_at(end, self.drive.next()).await
        {
            self.print(&event)?;
        }
        Ok(self.code.unwrap_or(0))
    }

    /// Prints an event. If the reader has stopped early, the recipe ends as after Ctrl-C, so that a lock is released.
    fn print(&mut self, event: &Event) -> Result<(), String> {
        if self.command.is_empty() {
            let text = match event {
                Event::Value { data: Some(data), .. } => String::from_utf8_lossy(data).into_owned(),
                Event::Named { id } => id.to_string(),
                Event::ItemAdded { item } => item.clone(),
                Event::ItemTaken { item, data } => format!("{item}\t{}", String::from_utf8_lossy(data)),
                Event::Members { names } => names.join(" "),
                other => format!("{} {}", self.kind, printable(&other.to_string())),
            };
            if !try_line(format_args!("{}", for_stdout(&text)))? {
                self.code.get_or_insert(0);
            }
        } else if *event == Event::Released && !self.has_started_job {
            say_error!("{} ended without running the command", self.kind);
        } else if !matches!(event, Event::ItemTaken { .. } | Event::ItemRemoved { .. } | Event::Members { .. }) {
            say_error!("{} {}", self.kind, printable(&event.to_string()));
        }
        Ok(())
    }

    async fn on_event(&mut self, event: Event) -> Result<(), String> {
        self.print(&event)?;
        match event {
            Event::Failed { error: error @ ZkError::BadArguments } => {
                return Err(format!("request refused: {error}; {BAD_ARGUMENTS_NOTE}"));
            }
            Event::Failed { error } => return Err(self.with_remedy(format!("request refused: {error}"), error)),
            Event::Acquired { node, token } => {
                let heartbeat = self.drive.heartbeat(Some(&node));
                self.start(vec![("ZEBU_NODE", node), ("ZEBU_TOKEN", token.0.to_string())], None, Some(heartbeat));
            }
            // A member's command starts with the first list of members.
            Event::Entered | Event::Members { .. } if self.job.is_none() => self.start(Vec::new(), None, None),
            Event::Value { data: Some(data), .. } if !self.command.is_empty() => {
                self.stop_job().await?;
                self.start(Vec::new(), Some(data), None);
            }
            Event::ItemTaken { item, data } => {
                if self.command.is_empty() {
                    // An element that nobody has read stays in the queue.
                    if self.code.is_none() {
                        self.drive.command(&RecipeCommand::Done);
                    }
                } else {
                    self.start(vec![("ZEBU_ITEM", item)], Some(data), Some(self.drive.heartbeat(None)));
                }
            }
            Event::ItemAdded { .. } => self.drive.command(&RecipeCommand::Stop),
            Event::Lost(_) => {
                let had = self.job.is_some();
                self.stop_job().await?;
                if had && !self.stands_again() {
                    self.code = Some(LOST);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn start(&mut self, environment: Vec<(&'static str, String)>, input: Option<Bytes>, heartbeat: Option<Heartbeat>) {
        if self.command.is_empty() || self.code.is_some() {
            return;
        }
        let leftovers =
            if matches!(self.kind, Kind::Barrier | Kind::Config) { Leftovers::Leave } else { Leftovers::Await };
        self.has_started_job = true;
        self.job =
            Some(Job::start(JobCommand { words: self.command.clone(), environment, input, leftovers }, heartbeat));
    }

    /// Whether the recipe tries again after a loss.
    fn stands_again(&self) -> bool {
        matches!(self.kind, Kind::Election | Kind::Consumer)
    }

    fn on_job_end(&mut self, outcome: JobOutcome) {
        match (outcome, self.kind) {
            (JobOutcome::Exited(0), Kind::Consumer) => self.drive.command(&RecipeCommand::Done),
            (JobOutcome::Exited(0), Kind::Config) => {}
            (JobOutcome::Exited(code), _) => self.code = Some(code),
            (JobOutcome::Stopped, _) => self.give_up("lost: the command was ended, since its supervisor was killed"),
            (JobOutcome::Unconfirmed, _) => {
                self.give_up("lost: the command was ended, since no leader has answered in time")
            }
            (JobOutcome::ZnodeDeleted, _) => self.give_up(&Event::Lost(Loss::Deleted).to_string()),
        }
    }

    /// The job was ended, but the recipe may still take itself for the holder.
    fn give_up(&mut self, why: &str) {
        say_error!("{} {why}", self.kind);
        if self.stands_again() {
            self.drive.start_again();
        } else {
            self.code = Some(LOST);
        }
    }

    async fn stop_job(&mut self) -> Result<(), String> {
        match self.job.take() {
            Some(job) => job.stop(Order::Stop).await,
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        args: RecipeArgs,
    }

    #[test]
    fn command_lines_select_a_recipe() {
        for (line, wanted) in [
            ("lock /a -s h:1 -- make all", Some("lock /a")),
            ("shared-lock /a --read -- cat", Some("read-lock /a")),
            ("shared-lock /a", Some("write-lock /a")),
            ("queue /q -- cat", Some("consumer /q")),
            ("queue /q a b", Some("producer /q a b")),
            ("membership /m me", Some("member /m me")),
            ("double-barrier /b 3", Some("double-barrier /b 3")),
            ("double-barrier /b", None),
            ("bolt /a", None),
            ("lock a", None),
        ] {
            let parsed = Line::try_parse_from(["zebu"].into_iter().chain(line.split(' '))).unwrap();
            assert_eq!(spec(&parsed.args).ok().map(|spec| spec.to_string()).as_deref(), wanted, "{line}");
        }
        assert!(Line::try_parse_from(["zebu", "lock"]).is_err(), "a recipe needs a path");
    }
}
