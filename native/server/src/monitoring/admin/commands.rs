//! The commands of AdminServer and how each is run.

use super::json::Pairs;
use super::login::Caller;
use super::policy::{Action, Attempt};
use super::response::{failure, long_success, not_serving, refusal, success};
use super::restore::Restores;
use super::snapshot::{self, Snapshots};
use super::{clients, quorum, server};
use crate::audit::AuditResult;
use crate::config_file::Admin;
use crate::context::ServerContext;
use crate::monitoring::introspection::NOT_SERVING;
use crate::monitoring::introspection::background::{DISK, ListBudget, ListTooLong, QUICK, SLOW};
use axum::body::{Body, to_bytes};
use axum::http::{Response, StatusCode};
use serde::Serialize;
use std::collections::HashMap;
use std::sync::Arc;
use zebu_protocol::effect::Serving;

/// The longest body of a request, except for `restore`.
const MAX_BODY_BYTES: usize = 64 << 10;

/// A request for a command.
pub struct Call {
    /// The command's name, from the path.
    pub name: String,
    /// Whether the method is POST; otherwise it is GET.
    pub is_post: bool,
    /// The query parameters.
    pub query: HashMap<String, String>,
    /// Who sent it.
    pub caller: Caller,
    /// The request body.
    pub body: Body,
}

/// A command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Command {
    Configuration,
    Connections,
    ConnectionStatReset,
    Dirs,
    Dump,
    Environment,
    GetTraceMask,
    Hash,
    InitialConfiguration,
    IsReadOnly,
    LastSnapshot,
    Leader,
    Monitor,
    ObserverConnectionStatReset,
    Observers,
    Restore,
    Ruok,
    ServerStats,
    SetTraceMask,
    ShedConnections,
    Snapshot,
    StatReset,
    Stats,
    SystemProperties,
    VotingView,
    WatchSummary,
    Watches,
    WatchesByPath,
    Zabstate,
}

/// All commands, sorted by name.
pub const COMMANDS: [Command; 29] = [
    Command::Configuration,
    Command::ConnectionStatReset,
    Command::Connections,
    Command::Dirs,
    Command::Dump,
    Command::Environment,
    Command::GetTraceMask,
    Command::Hash,
    Command::InitialConfiguration,
    Command::IsReadOnly,
    Command::LastSnapshot,
    Command::Leader,
    Command::Monitor,
    Command::ObserverConnectionStatReset,
    Command::Observers,
    Command::Restore,
    Command::Ruok,
    Command::ServerStats,
    Command::SetTraceMask,
    Command::ShedConnections,
    Command::Snapshot,
    Command::StatReset,
    Command::Stats,
    Command::SystemProperties,
    Command::VotingView,
    Command::WatchSummary,
    Command::Watches,
    Command::WatchesByPath,
    Command::Zabstate,
];

impl Command {
    /// The name and its aliases.
    const fn names(self) -> &'static [&'static str] {
        match self {
            Command::Configuration => &["configuration", "conf", "config"],
            Command::Connections => &["connections", "cons"],
            Command::ConnectionStatReset => &["connection_stat_reset", "crst"],
            Command::Dirs => &["dirs"],
            Command::Dump => &["dump"],
            Command::Environment => &["environment", "env", "envi"],
            Command::GetTraceMask => &["get_trace_mask", "gtmk"],
            Command::Hash => &["hash"],
            Command::InitialConfiguration => &["initial_configuration", "icfg"],
            Command::IsReadOnly => &["is_read_only", "isro"],
            Command::LastSnapshot => &["last_snapshot", "lsnp"],
            Command::Leader => &["leader", "lead"],
            Command::Monitor => &["monitor", "mntr"],
            Command::ObserverConnectionStatReset => &["observer_connection_stat_reset", "orst"],
            Command::Observers => &["observers", "obsr"],
            Command::Restore => &["restore", "rest"],
            Command::Ruok => &["ruok"],
            Command::ServerStats => &["server_stats", "srvr"],
            Command::SetTraceMask => &["set_trace_mask", "stmk"],
            Command::ShedConnections => &["shed_connections", "shed"],
            Command::Snapshot => &["snapshot", "snap"],
            Command::StatReset => &["stat_reset", "srst"],
            Command::Stats => &["stats", "stat"],
            Command::SystemProperties => &["system_properties", "sysp"],
            Command::VotingView => &["voting_view"],
            Command::WatchSummary => &["watch_summary", "wchs"],
            Command::Watches => &["watches", "wchc"],
            Command::WatchesByPath => &["watches_by_path", "wchp"],
            Command::Zabstate => &["zabstate"],
        }
    }

    /// The name.
    pub fn name(self) -> &'static str {
        self.names().first().copied().unwrap_or_default()
    }

    /// Finds a command by name and method.
    fn find(name: &str, is_post: bool) -> Option<Command> {
        COMMANDS.into_iter().find(|command| command.is_posted() == is_post && command.names().contains(&name))
    }

    const fn is_posted(self) -> bool {
        matches!(self, Command::Restore | Command::ShedConnections)
    }

    /// Whether the command works only while the server serves clients.
    const fn needs_server(self) -> bool {
        !matches!(
            self,
            Command::Environment | Command::GetTraceMask | Command::SetTraceMask | Command::SystemProperties
        )
    }

    /// What the policy has to permit; `None` if everybody may run it.
    const fn action(self) -> Option<Action> {
        match self {
            Command::Dump | Command::Watches | Command::WatchesByPath => Some(Action::ListPaths),
            Command::Restore => Some(Action::Restore),
            Command::ShedConnections => Some(Action::ShedConnections),
            Command::Snapshot => Some(Action::Snapshot),
            _ => None,
        }
    }
}

/// Runs commands.
pub struct Commands {
    context: Arc<ServerContext>,
    snapshots: Snapshots,
    restores: Arc<Restores>,
}

impl Commands {
    /// Creates the commands of this server.
    pub fn new(cfg: &Admin, context: Arc<ServerContext>) -> Commands {
        let restores = Arc::new(Restores::new(cfg, context.clone()));
        Commands { context, snapshots: Snapshots::new(cfg), restores }
    }

    /// Runs a command. As in Apache's server, errors of the older commands also have the status 200.
    pub async fn run(&self, call: Call) -> Response<Body> {
        let Some(command) = Command::find(&call.name, call.is_post) else {
            let what = format!("Unknown command: {}", call.name);
            return failure(&call.name, StatusCode::OK, &what);
        };
        let name = command.name();
        let context = &self.context;
        let serving = context.serving();
        let may_be_stale = command == Command::Snapshot && snapshot::may_be_stale(context, &call.query);
        if command.needs_server() && serving.is_none() && !may_be_stale {
            return not_serving(name, context.space.standing().aside);
        }

        if let Some(action) = command.action() {
            let attempt = self.attempt(command, &call.caller, action);
            if let Err(refusal) = attempt.check().await {
                attempt.audit(AuditResult::Failure);
                return refusal.response(name);
            }
        }

        match serving {
            Some(serving) => self.run_serving(command, call, serving).await,
            None => self.run_not_serving(command, call).await,
        }
    }

    fn attempt(&self, command: Command, caller: &Caller, action: Action) -> Attempt {
        Attempt { context: self.context.clone(), caller: caller.clone(), command: command.name(), action }
    }

    /// Runs a command that needs no server which serves clients, or a `snapshot` that may be stale.
    async fn run_not_serving(&self, command: Command, call: Call) -> Response<Body> {
        let name = command.name();
        match command {
            Command::Environment => success(name, &server::environment()),
            Command::SystemProperties => success(name, &server::system_properties(&self.context)),
            Command::SetTraceMask => self.set_trace_mask(&call),
            Command::Snapshot => {
                self.snapshots.take(&self.attempt(command, &call.caller, Action::Snapshot), &call.query).await
            }
            // Only `get_trace_mask` is left.
            _ => success(name, &server::trace_mask(&self.context)),
        }
    }

    async fn run_serving(&self, command: Command, call: Call, serving: Serving) -> Response<Body> {
        let name = command.name();
        let context = &self.context;
        let attempt = |action| self.attempt(command, &call.caller, action);
        let nothing = Pairs::<&str, ()>(Vec::new());

        match command {
            Command::Configuration => success(name, &server::configuration(context)),
            Command::Connections => {
                QUICK.run(context, move |context| success(name, &clients::connections(context))).await
            }
            Command::ConnectionStatReset => {
                QUICK.run(context, ServerContext::reset_connections).await;
                success(name, &nothing)
            }
            Command::Dirs => DISK.run(context, move |context| success(name, &server::dirs(context))).await,
            Command::Dump => match context.sessions().await {
                Some(sessions) => {
                    list(attempt(Action::ListPaths), |attempt, budget| clients::dump(attempt, sessions, budget)).await
                }
                None => failure(name, StatusCode::OK, NOT_SERVING),
            },
            Command::Environment => success(name, &server::environment()),
            Command::GetTraceMask => success(name, &server::trace_mask(context)),
            Command::Hash => success(name, &server::hash(context)),
            Command::InitialConfiguration => success(name, &server::initial_configuration(context)),
            Command::IsReadOnly => success(name, &server::is_read_only(&serving)),
            Command::LastSnapshot => success(name, &server::last_snapshot(context)),
            Command::Leader => match quorum::leader(context).await {
                Some(leader) => success(name, &leader),
                None => refusal(name, "server is not initialized"),
            },
            Command::Monitor => success(name, &server::monitor(context, &serving).await),
            Command::ObserverConnectionStatReset => {
                context.metrics.owner.lock().observers.reset();
                success(name, &nothing)
            }
            Command::Observers => success(name, &quorum::observers(context).await),
            Command::Restore => self.restores.clone().run(attempt(Action::Restore), &call.query, call.body).await,
            Command::Ruok => success(name, &nothing),
            Command::ServerStats => {
                DISK.run(context, move |context| success(name, &server::server_stats(context, &serving))).await
            }
            Command::SetTraceMask => self.set_trace_mask(&call),
            Command::ShedConnections => match to_bytes(call.body, MAX_BODY_BYTES).await {
                Ok(body) => clients::shed(context, name, &body),
                Err(_) => failure(name, StatusCode::PAYLOAD_TOO_LARGE, "the request body is too large"),
            },
            Command::Snapshot => self.snapshots.take(&attempt(Action::Snapshot), &call.query).await,
            Command::StatReset => {
                context.metrics.reset();
                success(name, &nothing)
            }
            Command::Stats => DISK.run(context, move |context| success(name, &server::stats(context, &serving))).await,
            Command::SystemProperties => success(name, &server::system_properties(context)),
            Command::VotingView => success(name, &quorum::voting_view(context)),
            Command::WatchSummary => success(name, &clients::watch_summary(context)),
            Command::Watches => list(attempt(Action::ListPaths), clients::watches).await,
            Command::WatchesByPath => list(attempt(Action::ListPaths), clients::watches_by_path).await,
            Command::Zabstate => success(name, &quorum::zabstate(context).await),
        }
    }

    fn set_trace_mask(&self, call: &Call) -> Response<Body> {
        let name = Command::SetTraceMask.name();
        match call.query.get("traceMask").map(|mask| mask.parse()) {
            None => refusal(name, "setTraceMask requires long traceMask argument"),
            Some(Err(_)) => refusal(name, "setTraceMask requires long traceMask argument, got something else"),
            Some(Ok(mask)) => {
                self.context.trace.set(mask);
                success(name, &server::trace_mask(&self.context))
            }
        }
    }
}

/// Makes a list of paths in the background. The caller's access is checked again afterwards, since a znode that the
/// caller may not read may have been created meanwhile.
async fn list<T: Serialize>(
    attempt: Attempt,
    make: impl FnOnce(&Attempt, &mut ListBudget) -> Result<T, ListTooLong> + Send + 'static,
) -> Response<Body> {
    let context = attempt.context.clone();
    let listing = SLOW.run(&context, move |context| {
        let mut budget = ListBudget::of(context);
        let list = make(&attempt, &mut budget);

        match (attempt.check_blocking(), list) {
            (Ok(()), Ok(list)) => long_success(attempt.command, &list, budget.text_capacity()),
            (Ok(()), Err(error)) => failure(attempt.command, StatusCode::SERVICE_UNAVAILABLE, &error.to_string()),
            (Err(refusal), _) => refusal.response(attempt.command),
        }
    });
    listing.await
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn names_are_unique_and_found_with_their_method() {
        let mut seen = BTreeSet::new();
        for command in COMMANDS {
            for name in command.names() {
                assert!(seen.insert(*name), "{name} is twice");
                assert_eq!(Command::find(name, command.is_posted()), Some(command));
                assert_eq!(Command::find(name, !command.is_posted()), None);
            }
        }
        assert!(COMMANDS.is_sorted_by_key(|c| c.name()));
        assert_eq!(Command::find("nosuch", false), None);
    }
}
