//! `zebu member`: lists, adds, promotes and removes members. [`zebu_live::members`] decides about each step.

mod add;
mod changer;
mod error;
mod former;
mod hosts;
mod join_output;
mod list;
mod name;
mod new_line;
mod next_steps;
mod own_line;
mod progress;
mod promote;
mod remove;
mod report;
mod session;
mod standalone;
mod survey;

use crate::client::access::AccessFlags;
use crate::client::route::{Route, Target};
use crate::output::{say, say_error};
use changer::{ChangeFlags, Changer};
use error::MemberError;
use progress::Progress;
use report::MemberReport;
use std::process::ExitCode;
use std::time::Duration;

/// List, add, promote and remove the members of an ensemble.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub struct MemberArgs {
    #[command(subcommand)]
    action: MemberAction,
}

#[derive(Debug, clap::Subcommand)]
enum MemberAction {
    /// Show the members, and whether they serve clients.
    List(Shared),
    /// Add a server as an observer, and write its file for `zebu init --join`. For a member, only write that file.
    Add(Changing<add::MemberAddArgs>),
    /// Wait until observers have caught up with the leader, and make them voters.
    Promote(Changing<promote::MemberPromoteArgs>),
    /// Remove members, unless the others would have no working quorum.
    Remove(Changing<remove::MemberRemoveArgs>),
}

/// The options of an action that changes the members.
#[derive(Debug, clap::Args)]
struct Changing<A: clap::Args> {
    #[command(flatten)]
    own: A,
    #[command(flatten)]
    flags: ChangeFlags,
    #[command(flatten)]
    shared: Shared,
}

/// The options of all actions.
#[derive(Debug, clap::Args)]
struct Shared {
    /// A server's zoo.cfg or its directory, or client addresses of members. [env: ZEBU_SERVER] [default: /etc/zebu, or
    /// localhost:2181]
    #[arg(short, long, alias = "servers", value_name = "HOST:PORT,…|DIR")]
    server: Option<Target>,
    /// Print the result as a JSON object.
    #[arg(long)]
    json: bool,
    /// Give up after this many milliseconds. The command can then be repeated.
    #[arg(long, value_name = "MS", default_value_t = 120_000, value_parser = clap::value_parser!(u64).range(1..))]
    timeout: u64,
    #[command(flatten)]
    access: AccessFlags,
}

const AFTER_HELP: &str = "\
To add the server zk4, run on that host:
  ssh zk1 zebu member add zk4 --output - | zebu init /etc/zebu --join -
  systemctl enable --now zebu
  zebu member promote zk4

Name a member by its id, its host or its IP address. A command that was interrupted can be repeated.";

impl MemberAction {
    fn shared(&self) -> &Shared {
        match self {
            MemberAction::List(shared)
            | MemberAction::Add(Changing { shared, .. })
            | MemberAction::Promote(Changing { shared, .. })
            | MemberAction::Remove(Changing { shared, .. }) => shared,
        }
    }

    /// Whether standard output is for the join file.
    fn prints_join_file(&self) -> bool {
        matches!(self, MemberAction::Add(args) if args.own.prints_join_file())
    }
}

/// Runs it.
pub fn run(args: &MemberArgs) -> ExitCode {
    let report = match execute(&args.action) {
        Ok(report) => report,
        Err(error) => {
            say_error!("zebu member: {error}");
            return error.exit_code();
        }
    };

    let text = if args.action.shared().json { report.json().to_string() } else { report.text() };
    if args.action.prints_join_file() {
        say_error!("{text}");
    } else {
        say!("{text}");
    }
    ExitCode::SUCCESS
}

fn execute(action: &MemberAction) -> Result<MemberReport, MemberError> {
    let shared = action.shared();
    let route = Route::find(shared.server.as_ref(), &shared.access)?;
    let progress = Progress::default();
    let changer = |flags| Changer::new(&route, flags, &progress);
    let work = async {
        match action {
            MemberAction::List(_) => list::run(&route).await,
            MemberAction::Add(args) => add::run(&args.own, changer(&args.flags)).await,
            MemberAction::Promote(args) => promote::run(&args.own, changer(&args.flags)).await,
            MemberAction::Remove(args) => remove::run(&args.own, changer(&args.flags)).await,
        }
    };

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(MemberError::Runtime)?;
    let result = runtime.block_on(async {
        tokio::select! {
            result = work => result,
            timeout = progress.report_for(Duration::from_millis(shared.timeout)) => Err(timeout),
        }
    });
    // The lookup of a host name may still be waiting.
    runtime.shutdown_background();
    result.map_err(|error| error.with_advice(&route))
}
