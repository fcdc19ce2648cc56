//! The commands that the lab's Live view uses, except for `events`. They have the same access rules as `events`, and
//! also respect the ACL of each znode.

use super::login::Caller;
use super::past::VisibleNames;
use super::policy::{Action, Attempt};
use super::response::{failure, success};
use crate::context::ServerContext;
use crate::monitoring::introspection::NOT_SERVING;
use crate::monitoring::introspection::background::{ACLS, QUICK, SCAN, SIZES, TREE};
use crate::monitoring::introspection::znodes::Extent;
use crate::support::clock::wall_millis;
use axum::body::Body;
use axum::http::{Response, StatusCode};
use std::cmp::Reverse;
use std::collections::HashMap;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Instant;
use zebu_live::applications::{Activity, Busy, Clients};
use zebu_live::incidents::{Journal, Journals};
use zebu_live::znodes::child;
use zebu_protocol::id::SessionId;
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::tree::path;

/// The most children in one answer, and the most bytes of their data.
const MAX_CHILDREN: usize = 200;
const MAX_CHILD_BYTES: usize = 4096;

/// The longest text of a search.
const MAX_TEXT_BYTES: usize = 1024;

/// A command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LiveCommand {
    Activity,
    Incidents,
    SessionClients,
    Subtrees,
    Znode,
    ZnodeChanges,
    ZnodeSearch,
    ZnodeWatchers,
}

const NAMES: [(&str, LiveCommand); 8] = [
    ("activity", LiveCommand::Activity),
    ("incidents", LiveCommand::Incidents),
    ("session_clients", LiveCommand::SessionClients),
    ("subtrees", LiveCommand::Subtrees),
    ("znode", LiveCommand::Znode),
    ("znode_changes", LiveCommand::ZnodeChanges),
    ("znode_search", LiveCommand::ZnodeSearch),
    ("znode_watchers", LiveCommand::ZnodeWatchers),
];

/// Why a command has no result.
#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error("invalid parameter {0}: expected {1}")]
    Parameter(&'static str, &'static str),
    #[error("Not authorized: the ACL of this znode doesn't let you read it")]
    Acl,
    #[error("the command is disabled by admin.snapshot.enabled=false")]
    Disabled,
    #[error("{NOT_SERVING}")]
    NotServing,
    #[error(transparent)]
    File(#[from] crate::support::files::FileError),
}

impl Failure {
    fn status(&self) -> StatusCode {
        match self {
            Failure::Parameter(..) => StatusCode::BAD_REQUEST,
            Failure::Acl => StatusCode::FORBIDDEN,
            Failure::Disabled | Failure::NotServing => StatusCode::SERVICE_UNAVAILABLE,
            Failure::File(_) => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }
}

/// A request for one of the commands.
pub struct LiveCall {
    name: &'static str,
    command: LiveCommand,
}

impl LiveCall {
    /// `None` if no command has this name.
    pub fn named(name: &str) -> Option<LiveCall> {
        NAMES.into_iter().find(|(known, _)| *known == name).map(|(name, command)| LiveCall { name, command })
    }

    /// Checks the caller's access, and runs the command.
    pub async fn respond(
        self,
        context: &Arc<ServerContext>,
        query: &HashMap<String, String>,
        caller: Caller,
    ) -> Response<Body> {
        let attempt = Attempt { context: context.clone(), caller, command: self.name, action: Action::Inspect };
        if let Err(refusal) = attempt.check().await {
            return refusal.response(self.name);
        }

        let result = self.run(context, Parameters(query), attempt).await;
        result.unwrap_or_else(|why| failure(self.name, why.status(), &why.to_string()))
    }

    async fn run(
        &self,
        context: &Arc<ServerContext>,
        query: Parameters<'_>,
        attempt: Attempt,
    ) -> Result<Response<Body>, Failure> {
        if !are_enabled(context) {
            return Err(Failure::Disabled);
        }
        // Without a leader, the tree may be outdated.
        if context.serving().is_none() && !matches!(self.command, LiveCommand::Incidents | LiveCommand::SessionClients)
        {
            return Err(Failure::NotServing);
        }

        let name = self.name;
        let ids = attempt.caller.ids.clone();
        let path = query.path()?;
        Ok(match self.command {
            LiveCommand::Activity => ACLS.run(context, move |_| success(name, &activity(&attempt))).await,
            LiveCommand::Incidents => {
                let since_ms = query.number("load_since_ms", 0)?;
                let wants_earlier = query.0.contains_key("earlier");
                let answer = move |context: &ServerContext| {
                    let earlier = if wants_earlier { context.journal_file.earlier().to_vec() } else { Vec::new() };
                    success(name, &Journals { present: journal(context, since_ms), earlier })
                };
                QUICK.run(context, answer).await
            }
            LiveCommand::SessionClients => {
                let sessions = query.sessions()?;
                QUICK.run(context, move |context| success(name, &Clients { clients: context.clients(&sessions) })).await
            }
            LiveCommand::Subtrees => SIZES.run(context, move |context| success(name, &context.subtrees(&ids))).await,
            LiveCommand::Znode => {
                let extent = query.extent()?;
                TREE.run(context, move |context| success(name, &context.listing(&path, extent, &ids))).await
            }
            LiveCommand::ZnodeSearch => {
                let text = query.text()?;
                SCAN.run(context, move |context| success(name, &context.search(&path, &text, &ids))).await
            }
            LiveCommand::ZnodeChanges | LiveCommand::ZnodeWatchers if !context.may_read(&path, &ids) => {
                return Err(Failure::Acl);
            }
            LiveCommand::ZnodeChanges => {
                let history = SCAN.run(context, move |context| context.history(&path, || attempt.shown_changes(&path)));
                success(name, &history.await?)
            }
            LiveCommand::ZnodeWatchers => {
                TREE.run(context, move |context| success(name, &context.watchers(&path))).await
            }
        })
    }
}

/// Whether the AdminServer may show znodes.
pub fn are_enabled(context: &ServerContext) -> bool {
    context.cfg.admin.as_ref().is_some_and(|admin| admin.snapshots)
}

fn activity(attempt: &Attempt) -> Activity {
    let context = &attempt.context;
    let now = Instant::now();
    let applied = context.tree.read(|state| state.tree.applied());
    let (mut activity, counted_after) = context.activity.report(now, applied);

    // The counts may include requests for a znode that the caller could not read.
    if attempt.is_bound_by_every_acl() && attempt.hidden_upto() > counted_after {
        activity.clients.clear();
        activity.paths.clear();
        activity.hosts.clear();
    }
    activity.paths = with_visible_names(activity.paths, &attempt.names());

    let sessions: Vec<SessionId> = activity.clients.iter().map(|busy| busy.of.session).collect();
    for (busy, client) in activity.clients.iter_mut().zip(context.clients(&sessions)) {
        busy.of = client;
    }
    activity
}

/// Hides the names that the caller may not list, and adds up their counts. If the caller may not list `/app`, then
/// `/app/a` and `/app/b` become one entry `/app/*`. The operator still sees where the load is.
fn with_visible_names(paths: Vec<Busy<String>>, names: &VisibleNames<'_>) -> Vec<Busy<String>> {
    let mut merged: Vec<Busy<String>> = Vec::new();
    for mut busy in paths {
        let visible = names.start_of(&busy.of);
        if visible != busy.of {
            busy.of = child(visible, "*");
        }

        match merged.iter_mut().find(|other| other.of == busy.of) {
            Some(other) => {
                other.reads += busy.reads;
                other.writes += busy.writes;
            }
            None => merged.push(busy),
        }
    }

    merged.sort_by_key(|busy| Reverse(busy.reads + busy.writes));
    merged
}

fn journal(context: &ServerContext, load_since_ms: i64) -> Journal {
    let log = context.incidents.lock();
    let Journal { witness, entries, load, terms, stalls, is_stalled, shortages, held_clients } = log.journal();
    let mut journal = Journal {
        witness: *witness,
        entries: entries.clone(),
        load: load.since(load_since_ms),
        terms: terms.clone(),
        stalls: stalls.clone(),
        held_clients: held_clients.clone(),
        is_stalled: *is_stalled,
        shortages: shortages.clone(),
    };
    drop(log);

    // The journal ends at the server's last step. The response must end now, because the reader compares `to_ms` with
    // its own clock. If the server is the leader, its current time as leader is extended too.
    let stepped_ms = journal.witness.to_ms;
    let now_ms = wall_millis();
    journal.witness.to_ms = now_ms;
    if let Some((_, to_ms)) = journal.terms.last_mut()
        && *to_ms == stepped_ms
    {
        *to_ms = now_ms;
    }
    journal
}

struct Parameters<'a>(&'a HashMap<String, String>);

impl Parameters<'_> {
    fn path(&self) -> Result<String, Failure> {
        let path = self.0.get("path").map_or(path::ROOT, String::as_str);
        path::validate(path).map_err(|_| Failure::Parameter("path", "a path such as /app/locks"))?;
        Ok(path.into())
    }

    fn number<T: FromStr>(&self, name: &'static str, default: T) -> Result<T, Failure> {
        let Some(text) = self.0.get(name) else { return Ok(default) };
        text.parse().map_err(|_| Failure::Parameter(name, "a whole number"))
    }

    fn extent(&self) -> Result<Extent, Failure> {
        let children = self.number("children", 0)?;
        let data_bytes = self.number("data_bytes", if children == 0 { usize::MAX } else { 0 })?;
        if children > MAX_CHILDREN {
            return Err(Failure::Parameter("children", "a number from 0 to 200"));
        }
        if children > 0 && data_bytes > MAX_CHILD_BYTES {
            return Err(Failure::Parameter("data_bytes", "a number from 0 to 4096, because children are listed"));
        }
        Ok(Extent { from: self.number("from", 0)?, children, data_bytes })
    }

    fn text(&self) -> Result<String, Failure> {
        let text = self.0.get("text").filter(|text| (1..=MAX_TEXT_BYTES).contains(&text.len()));
        text.cloned().ok_or(Failure::Parameter("text", "from 1 to 1024 bytes"))
    }

    fn sessions(&self) -> Result<Vec<SessionId>, Failure> {
        let Some(list) = self.0.get("sessions") else { return Ok(Vec::new()) };
        let parsed: Result<_, _> = list.split(',').map(|id| id.parse().map(SessionId)).collect();
        parsed.map_err(|_| Failure::Parameter("sessions", "decimal session ids, separated by commas"))
    }
}
