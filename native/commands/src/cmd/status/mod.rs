//! `zebu status`: the servers of an ensemble at a glance. Works with Apache's servers too.

mod can_stop;
mod health;
mod json;
mod question;
mod row;
mod summary;
mod table;
#[cfg(test)]
mod tests;
mod wait;

use crate::client::access::AccessFlags;
use crate::client::route::{DEFAULT_DIR, Route, RouteError, Target, default_target, endpoints};
use crate::output::say_error;
use can_stop::{Inquiry, NamedServer, QuestionError};
use question::{Asker, Question, Reply};
use std::io::{self, Write as _};
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;
use zebu_client::client::HostPort;
use zebu_live::health::Answer;
use zebu_server::platform::user;

/// Show the role and state of each server of an ensemble, and which are missing.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub struct StatusArgs {
    /// Client addresses of the servers, separated by commas, or a server's zoo.cfg or its directory [env: ZEBU_SERVER]
    /// [default: /etc/zebu for its operator, otherwise localhost:2181]
    #[arg(value_name = "HOST:PORT,…|ZOO_CFG")]
    servers: Option<Target>,
    /// The same, as an option.
    #[arg(short, long, alias = "servers", value_name = "HOST:PORT,…|ZOO_CFG", conflicts_with = "servers")]
    server: Option<Target>,
    /// Refresh the status every SECONDS seconds (default: 2) until you press Ctrl-C.
    #[arg(long, value_name = "SECONDS", num_args = 0..=1, require_equals = true, default_missing_value = "2",
          value_parser = clap::value_parser!(u64).range(1..))]
    watch: Option<u64>,
    /// Print the status as a JSON object. With --watch, print each update on its own line.
    #[arg(long)]
    json: bool,
    /// Exit with 0 only if all members serve, also those that are not given.
    #[arg(long, conflicts_with_all = ["alive", "can_stop"])]
    all: bool,
    /// Wait until all members serve, for at most SECONDS seconds (default: 300). With --alive or --can-stop, wait until
    /// that answer is yes.
    #[arg(long, value_name = "SECONDS", num_args = 0..=1, require_equals = true, default_missing_value = "300",
          value_parser = clap::value_parser!(u64).range(1..), conflicts_with = "watch")]
    wait: Option<u64>,
    /// Exit with 0 if the given servers answer, even without a quorum, and ask no other member. For liveness probes.
    #[arg(long)]
    alive: bool,
    /// Tell whether the ensemble keeps its quorum if this server stops now: an id, or one of the addresses (default: the
    /// first, or the server of the zoo.cfg). For rolling restarts.
    #[arg(long, value_name = "SERVER", num_args = 0..=1, require_equals = true, default_missing_value = "",
          conflicts_with = "alive")]
    can_stop: Option<NamedServer>,
    /// With --can-stop: make one write that changes no znode, to see whether it reaches the disks. Only idle servers of
    /// Apache and of Zebu 0.1.0 need that. With --wait, it is made when it is needed.
    #[arg(long, requires = "can_stop")]
    probe: bool,
    /// With --can-stop: also exit with 0 if waiting can't make the answer better. That is so if the ensemble never has a
    /// quorum without this server, or if the others show no fault but their programs or settings hide some evidence.
    #[arg(long, requires = "can_stop")]
    best_effort: bool,
    /// How long to wait for a server, in milliseconds.
    #[arg(long, value_name = "MS", default_value_t = 3_000, value_parser = clap::value_parser!(u64).range(1..))]
    timeout: u64,
    #[command(flatten)]
    access: AccessFlags,
}

const AFTER_HELP: &str = "\
Columns:
  EPOCH, ZXID   the last transaction that the server has applied, or the start of its epoch
  LAG           how many transactions the server is behind the leader
  SESSIONS      open sessions in the ensemble (a dash if mntr is not in the server's 4lw.commands.whitelist)
  CONNECTIONS   client connections of this server
  AVG/MAX MS    average and maximum response time since the server started, in milliseconds

The exit code is 0 if the given servers serve clients, agree on the leader and report no hung disk, otherwise 1.
With a zoo.cfg, only its own server is given. Other members are shown, but only count with --all or --wait.
A lack of disk or memory is named, but makes it 1 only if a server has stepped aside for it.
A server whose data differs from the others' is named too, but only counts for --can-stop.
With --all, --wait or --can-stop it is 0 for yes, 1 for no, and 3 if the answer is unknown.

To restart a server without stopping the ensemble:
  zebu status --can-stop --wait && systemctl restart zebu";

/// The exit code if there is no answer. 2 is for mistakes in the command.
const UNKNOWN: u8 = 3;

/// Clears a terminal.
const CLEAR: &str = "\x1b[H\x1b[2J";

/// Why the command gives no answer.
#[derive(Debug, thiserror::Error)]
enum StatusFailure {
    #[error("{1} is not an address; write {0}={1}")]
    DetachedValue(&'static str, String),
    #[error("ZEBU_SERVER has several servers; name the one to stop, as in --can-stop=2, or give its zoo.cfg")]
    UnnamedServer,
    #[error(transparent)]
    Route(#[from] RouteError),
    #[error(transparent)]
    Question(#[from] QuestionError),
    #[error("can't start the async runtime: {0}")]
    Runtime(io::Error),
    #[error("can't write the status: {0}")]
    Output(io::Error),
}

/// Runs it.
pub fn run(args: StatusArgs) -> ExitCode {
    match execute(&args) {
        Ok(Answer::Yes) => ExitCode::SUCCESS,
        Ok(Answer::No) => ExitCode::FAILURE,
        Ok(Answer::Unknown) => ExitCode::from(UNKNOWN),
        Err(why) => {
            say_error!("zebu status: {why}");
            ExitCode::from(2)
        }
    }
}

/// Returns the answer that the exit code gives.
fn execute(args: &StatusArgs) -> Result<Answer, StatusFailure> {
    args.check_values()?;
    let route = Route::find(args.target()?.as_ref(), &args.access)?;
    route.require_own_server()?;
    args.check_server_to_stop(&route)?;
    let asker = args.asker(&route);

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(StatusFailure::Runtime)?;
    let answer = runtime.block_on(report(asker, args));
    // Otherwise the command would wait for the lookup of a member's name, which it has given up on.
    runtime.shutdown_background();
    answer
}

/// Prints the status: once, repeatedly, or after waiting.
async fn report(asker: Asker<'_>, args: &StatusArgs) -> Result<Answer, StatusFailure> {
    loop {
        let reply = match args.wait {
            Some(seconds) => wait::until_yes(asker, Duration::from_secs(seconds)).await?,
            None => asker.ask().await?,
        };

        let is_open = print(&reply, args).map_err(StatusFailure::Output)?;
        if !health::has_any_answer(&reply.roster)
            && let Some(advice) = asker.inquiry.route.advice()
        {
            say_error!("zebu status: {advice}");
        }

        match args.watch {
            Some(seconds) if is_open => tokio::time::sleep(Duration::from_secs(seconds)).await,
            _ => return Ok(reply.answer),
        }
    }
}

impl StatusArgs {
    /// Only its configuration tells the others of a member that is down, so the line of a rolling restart also takes one
    /// that `zebu init` has not written. Older command lines keep their default.
    fn target(&self) -> Result<Option<Target>, RouteError> {
        if let Some(given) = self.server.as_ref().or(self.servers.as_ref()) {
            return Ok(Some(given.clone()));
        }
        let target = default_target()?;
        let is_member = || endpoints(Path::new(DEFAULT_DIR)).is_ok_and(|found| found.servers.len() > 1);
        if target.is_none() && self.can_stop.is_some() && self.wait.is_some() && is_member() {
            return Ok(Some(Target::Config(DEFAULT_DIR.into())));
        }
        Ok(target)
    }

    /// In `--watch 5`, the number would be taken for a host.
    fn check_values(&self) -> Result<(), StatusFailure> {
        let Some(Target::Addresses(servers)) = &self.servers else { return Ok(()) };
        let [HostPort { host, .. }] = &servers.hosts[..] else { return Ok(()) };
        // The host 0 is this machine.
        if matches!(host.parse::<u16>(), Ok(0) | Err(_)) {
            return Ok(());
        }

        let option = if self.watch.is_some() {
            "--watch"
        } else if self.wait.is_some() {
            "--wait"
        } else if self.can_stop.is_some() {
            "--can-stop"
        } else {
            return Ok(());
        };
        Err(StatusFailure::DetachedValue(option, host.clone()))
    }

    /// Nobody has chosen the first address of the variable for this question. It may be another host's.
    fn check_server_to_stop(&self, route: &Route) -> Result<(), StatusFailure> {
        let is_from_variable = self.server.is_none() && self.servers.is_none() && route.endpoints.is_none();
        if self.can_stop == Some(NamedServer::First) && is_from_variable && route.servers.hosts.len() > 1 {
            return Err(StatusFailure::UnnamedServer);
        }
        Ok(())
    }

    fn asker<'a>(&'a self, route: &'a Route) -> Asker<'a> {
        let question = match &self.can_stop {
            Some(target) => Question::CanStop { target, is_best_effort: self.best_effort },
            None if self.alive => Question::Alive,
            None if self.all || self.wait.is_some() => Question::AllServe,
            None => Question::GivenServe,
        };

        // A `zoo.cfg` may already have the port that its server only gets with the restart.
        let has_addresses = !route.is_default && route.endpoints.is_none();
        let inquiry = Inquiry {
            route,
            limit: Duration::from_millis(self.timeout),
            probes: self.probe,
            trusts_refusal: has_addresses && self.wait.is_none(),
        };
        Asker { question, inquiry }
    }
}

/// Returns false if the reader has closed the pipe.
fn print(reply: &Reply, args: &StatusArgs) -> io::Result<bool> {
    let mut json = json::of(&reply.roster);
    // --can-stop also tries disks and links, so it knows better what the ensemble survives.
    let is_in_doubt = reply.can_stop.as_ref().is_some_and(|can_stop| can_stop.answer() != Answer::Yes);
    let summary = summary::of(&reply.roster, !args.alive && !is_in_doubt);
    let mut table = format!("{}\n{summary}", table::of(&reply.roster));
    json["dataDiffers"] = reply.data.json();
    for line in reply.data.lines() {
        table.push_str(&format!("{line}\n"));
    }
    if let Some(can_stop) = &reply.can_stop {
        json["canStop"] = can_stop.json();
        table.push_str(&format!("{can_stop}\n"));
    }

    let mut out = io::stdout().lock();
    let text = match (args.json, args.watch) {
        (true, _) => format!("{json}\n"),
        (false, None) => table,
        (false, Some(_)) if user::enable_ansi(&out) => format!("{CLEAR}{table}"),
        (false, Some(_)) => format!("{table}\n"),
    };
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        written => written.map(|()| true),
    }
}
