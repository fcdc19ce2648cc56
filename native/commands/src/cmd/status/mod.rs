//! `zebu status`: the servers of an ensemble at a glance. Works with Apache's servers too.

mod can_stop;
mod ensemble;

use crate::client::access::AccessFlags;
use crate::client::route::{Route, Target};
use crate::output::say_error;
use can_stop::{CanStop, Inquiry, NamedServer};
use ensemble::EnsembleStatus;
use std::io::{self, Write as _};
use std::process::ExitCode;
use std::time::Duration;
use zebu_live::health::Answer;
use zebu_server::platform::user;

/// Show the role and state of each server of an ensemble.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub struct Args {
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
    /// Exit with 0 if all servers answer, even without a quorum. For liveness probes.
    #[arg(long)]
    alive: bool,
    /// Tell whether the ensemble keeps its quorum if this server stops now: an id, or one of the addresses (default: the
    /// first). For rolling restarts.
    #[arg(long, value_name = "SERVER", num_args = 0..=1, require_equals = true, default_missing_value = "",
          conflicts_with = "alive")]
    can_stop: Option<NamedServer>,
    /// With --can-stop: make one write that changes no znode, to see whether it reaches the disks. Only idle servers of
    /// Apache and of Zebu 0.1.0 need that.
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
  EPOCH, ZXID   the last transaction that the server has applied
  LAG           how many transactions the server is behind the leader
  SESSIONS      open sessions in the ensemble (a dash if mntr is not in the server's 4lw.commands.whitelist)
  CONNECTIONS   client connections of this server
  AVG/MAX MS    average and maximum response time since the server started, in milliseconds

The exit code is 0 if all servers serve clients, agree on the leader and report no hung disk, otherwise 1.
A lack of disk or memory is named, but makes it 1 only if a server has stepped aside for it.
With --can-stop it is 0 for yes, 1 for no, and 3 if the answer is unknown.";

/// The exit code if `--can-stop` has no answer. 2 is for mistakes in the command.
const UNKNOWN: u8 = 3;

/// Clears a terminal.
const CLEAR: &str = "\x1b[H\x1b[2J";

/// Runs it.
pub fn run(args: Args) -> ExitCode {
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

/// Prints the status, once or repeatedly. Returns the answer that the exit code gives.
fn execute(args: &Args) -> Result<Answer, String> {
    let given = args.server.as_ref().or(args.servers.as_ref());
    let route = Route::find(given, &args.access).map_err(|error| error.to_string())?;
    let (hosts, tls) = (route.servers.hosts, route.tls);
    let limit = Duration::from_millis(args.timeout);
    let inquiry = Inquiry { tls, limit, probes: args.probe, has_addresses: !route.is_default };

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| format!("can't start the async runtime: {error}"))?;
    runtime.block_on(async {
        loop {
            let (status, can_stop) = match &args.can_stop {
                Some(target) => {
                    inquiry.can_stop(target, &hosts).await.map(|(status, answer)| (status, Some(answer)))?
                }
                None => (inquiry.status(&hosts).await?, None),
            };

            let is_open =
                print(&status, can_stop.as_ref(), args).map_err(|error| format!("can't write the status: {error}"))?;
            match args.watch {
                Some(seconds) if is_open => tokio::time::sleep(Duration::from_secs(seconds)).await,
                _ => return Ok(answer(&status, can_stop, args)),
            }
        }
    })
}

fn answer(status: &EnsembleStatus, can_stop: Option<CanStop>, args: &Args) -> Answer {
    let is_well = if args.alive { status.is_alive() } else { status.is_healthy() };
    match can_stop {
        Some(can_stop) if args.best_effort && can_stop.is_lasting => Answer::Yes,
        Some(can_stop) => can_stop.verdict.answer(),
        None if is_well => Answer::Yes,
        None => Answer::No,
    }
}

/// Returns false if the reader has closed the pipe.
fn print(status: &EnsembleStatus, can_stop: Option<&CanStop>, args: &Args) -> io::Result<bool> {
    let (mut json, mut table) = (status.json(), status.text());
    if let Some(can_stop) = can_stop {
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
