//! `zebu clients`: who uses an ensemble, by host, and where its tree is large. Works with Apache's servers too.

mod json;
mod servers;
mod text;
mod wording;

use crate::client;
use crate::client::access::AccessFlags;
use crate::client::census::{self, CensusQuestion};
use crate::client::login::HeaderError;
use crate::client::route::{Route, RouteError, Target};
use crate::output::{for_stdout, say, say_error};
use servers::EnsembleServers;
use std::io;
use std::process::ExitCode;
use std::time::Duration;
use zebu_live::host_table::{HostTable, Part, session_ids};
use zebu_live::subtrees::Subtrees;
use zebu_live::unknown::Known;
use zebu_protocol::id::SessionId;
use zebu_protocol::tree::path;

/// Show the clients of an ensemble by host, and where its tree is large or grows.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub struct ClientsArgs {
    /// Client or AdminServer addresses of the servers, separated by commas, or a server's zoo.cfg or its directory
    /// [env: ZEBU_SERVER] [default: /etc/zebu for its operator, otherwise localhost:2181]
    #[arg(value_name = "HOST:PORT,…|ZOO_CFG")]
    servers: Option<Target>,
    /// The same, as an option.
    #[arg(short, long, alias = "servers", value_name = "HOST:PORT,…|ZOO_CFG", conflicts_with = "servers")]
    server: Option<Target>,
    /// List all hosts, not only the 20 that matter most.
    #[arg(long)]
    all: bool,
    /// Show only this session. The id is in hex, with or without 0x, or in decimal.
    #[arg(long, value_name = "ID", value_parser = sought, allow_negative_numbers = true, conflicts_with = "all")]
    session: Option<Sought>,
    /// Print a JSON object with all hosts.
    #[arg(long)]
    json: bool,
    /// How long to wait for a server's first answer, in milliseconds.
    #[arg(long, value_name = "MS", default_value_t = 3_000, value_parser = clap::value_parser!(u64).range(1..))]
    timeout: u64,
    #[command(flatten)]
    access: AccessFlags,
}

const AFTER_HELP: &str = "\
Columns:
  CONNS        connections to all servers
  LIMIT        connections to the server where the host has the most, and its maxClientCnxns
  TIMEOUT      the shortest and the longest timeout of its sessions
  REQ/S        requests per second while this command runs; Apache's servers also count pings
  OPENED       sessions that it has opened in the last ten minutes; a server forgets them when it restarts
  EXPIRED      its sessions that have expired in that time

Hosts that are refused or near their limit come first, and then those with the largest share of a column.
The row (host unknown) has the sessions that own ephemerals, but whose address no server tells.
A question mark is a figure that the servers don't tell, and 12+ means at least 12. The last lines say how to get the rest.

The exit code is 0 if some server has told its clients, otherwise 1. With --session, it is 0 if the session is found.";

/// The rows without `--all`.
const ROWS: usize = 20;

/// The time for which requests are counted, and how often the servers are asked whether they have done that.
const COUNTING_TIME: Duration = Duration::from_secs(1);
const MAX_COUNTS: usize = 3;

/// The ids that the user's text can mean.
#[derive(Clone, Debug)]
struct Sought(Vec<SessionId>);

fn sought(text: &str) -> Result<Sought, &'static str> {
    let ids = session_ids(text);
    if ids.is_empty() {
        return Err("expected a session id such as 0x100000a2b3c0001 or 72057637708824577");
    }
    Ok(Sought(ids))
}

/// Why the command gives no answer.
#[derive(Debug, thiserror::Error)]
enum ClientsFailure {
    #[error(transparent)]
    Route(#[from] RouteError),
    #[error(transparent)]
    Login(#[from] HeaderError),
    #[error("can't start the async runtime: {0}")]
    Runtime(io::Error),
}

/// Runs it.
pub fn run(args: &ClientsArgs) -> ExitCode {
    match execute(args) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(why) => {
            say_error!("zebu clients: {why}");
            ExitCode::from(2)
        }
    }
}

/// Returns whether it has found what was asked for.
fn execute(args: &ClientsArgs) -> Result<bool, ClientsFailure> {
    let route = Route::find(args.server.as_ref().or(args.servers.as_ref()), &args.access)?;
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(ClientsFailure::Runtime)?;
    let is_found = runtime.block_on(report(&route, args));
    // Otherwise the command would wait for the lookup of a member's name, which it has given up on.
    runtime.shutdown_background();
    is_found
}

async fn report(route: &Route, args: &ClientsArgs) -> Result<bool, ClientsFailure> {
    let servers = EnsembleServers::find(route, &args.access, Duration::from_millis(args.timeout)).await?;
    let is_found = match &args.session {
        Some(Sought(ids)) => report_session(&servers, ids, args).await,
        None => report_hosts(&servers, args).await,
    };

    if !is_found && let Some(advice) = route.advice() {
        say_error!("zebu clients: {advice}");
    }
    Ok(is_found)
}

async fn report_session(servers: &EnsembleServers, ids: &[SessionId], args: &ClientsArgs) -> bool {
    let testimonies = servers.with_unasked(census::find_session(&servers.informants, ids).await);
    let mut gaps = testimonies.gaps();
    gaps.retain(|gap| gap.part != Part::Limit);

    let table = HostTable { session: testimonies.session(), gaps, ..HostTable::default() };
    print(&if args.json { json::session(&table, servers) } else { text::session(&table, servers) });
    table.session.is_some()
}

async fn report_hosts(servers: &EnsembleServers, args: &ClientsArgs) -> bool {
    let (mut table, is_told) = hosts(servers).await;
    // The session of this search must not be in the table, so it comes second.
    let subtrees = subtrees(servers).await;

    if args.json {
        print(&json::hosts(&table, &subtrees, servers));
    } else {
        table.shorten(if args.all { usize::MAX } else { ROWS });
        print(&text::hosts(&table, is_told, &subtrees, servers));
    }
    is_told
}

/// The table, and whether any server has told its clients.
async fn hosts(servers: &EnsembleServers) -> (HostTable, bool) {
    let mut counts = 0;
    loop {
        // Earlier counts would include the requests with which this command has read the tree in an earlier run.
        let question = if counts == 0 { CensusQuestion::HostsFromNow } else { CensusQuestion::Hosts };
        let testimonies = servers.with_unasked(census::testimonies(&servers.informants, question).await);
        let table = testimonies.table();
        if !table.is_counting || counts == MAX_COUNTS {
            return (table, testimonies.0.iter().any(|(_, answer)| answer.is_ok()));
        }

        tokio::time::sleep(COUNTING_TIME).await;
        counts += 1;
    }
}

async fn subtrees(servers: &EnsembleServers) -> Known<Subtrees> {
    let mut session = None;
    let open = || {
        let options = servers.session.clone()?;
        Ok(session.insert(client::start(options).0).clone())
    };
    let subtrees = census::subtrees(&servers.informants, path::ROOT, open).await;

    if let Some(session) = session {
        session.close(servers.limit).await;
    }
    subtrees
}

fn print(text: &str) {
    say!("{}", for_stdout(text.trim_end()));
}
