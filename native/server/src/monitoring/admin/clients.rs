//! Commands about clients: their connections, sessions and watches.

use super::json::Pairs;
use super::policy::Attempt;
use super::response::{failure, success};
use crate::context::ServerContext;
use crate::monitoring::introspection::background::{ListBudget, ListTooLong};
use crate::monitoring::introspection::connections::ConnectionDetails;
use crate::monitoring::introspection::sessions::{Global, Sessions};
use axum::body::Body;
use axum::http::{Response, StatusCode};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use zebu_protocol::effect::{CloseReason, ToClient};
use zebu_protocol::id::SessionId;

/// The short form of a connection.
#[derive(Serialize)]
pub struct Brief {
    remote_socket_address: String,
    interest_ops: u8,
    outstanding_requests: usize,
    packets_received: u64,
    packets_sent: u64,
}

impl From<&ConnectionDetails> for Brief {
    fn from(conn: &ConnectionDetails) -> Brief {
        Brief {
            remote_socket_address: conn.remote.to_string(),
            interest_ops: conn.interest,
            outstanding_requests: conn.queued,
            packets_received: conn.stats.received,
            packets_sent: conn.stats.sent,
        }
    }
}

/// The full form of a connection.
#[derive(Serialize)]
struct Full {
    #[serde(flatten)]
    brief: Brief,
    session_id: i64,
    last_operation: &'static str,
    established: i64,
    session_timeout: i64,
    last_cxid: i32,
    last_zxid: i64,
    last_response_time: u64,
    last_latency: u64,
    min_latency: u64,
    avg_latency: u64,
    max_latency: u64,
}

impl From<&ConnectionDetails> for Full {
    fn from(conn: &ConnectionDetails) -> Full {
        Full {
            brief: conn.into(),
            session_id: conn.session.map_or(0, |session| session.0),
            last_operation: conn.stats.last_op,
            established: conn.established,
            session_timeout: conn.stats.timeout,
            last_cxid: conn.stats.last_cxid,
            last_zxid: conn.stats.last_zxid,
            last_response_time: conn.stats.last_response,
            last_latency: conn.stats.last_latency,
            min_latency: conn.stats.min_latency,
            avg_latency: conn.stats.avg_latency,
            max_latency: conn.stats.max_latency,
        }
    }
}

/// The open connections in one of their forms.
pub struct ByTransport<T> {
    pub plain: Vec<T>,
    /// Those with TLS.
    pub secure: Vec<T>,
}

/// Describes the open connections.
pub fn by_transport<T: for<'a> From<&'a ConnectionDetails>>(context: &ServerContext) -> ByTransport<T> {
    let (secure, plain): (Vec<_>, Vec<_>) = context.connections(None).into_iter().partition(|conn| conn.secure);
    ByTransport { plain: plain.iter().map(T::from).collect(), secure: secure.iter().map(T::from).collect() }
}

/// `connections`.
pub fn connections(context: &ServerContext) -> impl Serialize + use<> {
    let ByTransport { plain, secure } = by_transport::<Full>(context);
    Pairs(vec![("connections", plain), ("secure_connections", secure)])
}

/// `dump`.
pub fn dump(
    attempt: &Attempt,
    sessions: Sessions,
    budget: &mut ListBudget,
) -> Result<impl Serialize + use<>, ListTooLong> {
    #[derive(Serialize)]
    struct Dump {
        expiry_time_to_session_ids: Pairs<String, Vec<i64>>,
        session_id_to_ephemeral_paths: Pairs<String, Vec<Arc<str>>>,
    }

    let mut buckets = sessions.local.unwrap_or_default();
    if let Global::Tracked(global) = sessions.global {
        for (at, ids) in global {
            buckets.entry(at).or_default().extend(ids);
        }
    }

    let expiries = buckets.into_iter().map(|(at, ids)| (at.to_string(), ids.iter().map(|id| id.0).collect())).collect();
    let ephemerals = shown_paths(attempt, attempt.context.ephemerals(budget)?);
    Ok(Dump { expiry_time_to_session_ids: Pairs(expiries), session_id_to_ephemeral_paths: ephemerals })
}

/// The paths of each session, without those that are hidden from the caller.
fn shown_paths(
    attempt: &Attempt,
    by_session: impl IntoIterator<Item = (SessionId, Vec<Arc<str>>)>,
) -> Pairs<String, Vec<Arc<str>>> {
    let is_shown = attempt.path_filter();
    let shown = by_session.into_iter().filter_map(|(session, mut paths)| {
        paths.retain(|path| is_shown(path));
        (!paths.is_empty()).then(|| (session.0.to_string(), paths))
    });
    Pairs(shown.collect())
}

/// `watch_summary`.
pub fn watch_summary(context: &ServerContext) -> impl Serialize + use<> {
    let watches = context.watch_summary();
    Pairs(vec![
        ("num_connections", watches.connections),
        ("num_paths", watches.paths),
        ("num_total_watches", watches.total),
    ])
}

/// `watches`.
pub fn watches(attempt: &Attempt, budget: &mut ListBudget) -> Result<impl Serialize + use<>, ListTooLong> {
    let watches = shown_paths(attempt, attempt.context.watches_by_session(budget)?);
    Ok(Pairs(vec![("session_id_to_watched_paths", watches)]))
}

/// `watches_by_path`.
pub fn watches_by_path(attempt: &Attempt, budget: &mut ListBudget) -> Result<impl Serialize + use<>, ListTooLong> {
    let mut watches = attempt.context.watches_by_path(budget)?;
    let is_shown = attempt.path_filter();
    watches.retain(|(path, _)| is_shown(path));

    let all = watches.chunk_by(|one, next| one.0 == next.0).map(|of_path| {
        let ids: Vec<i64> = of_path.iter().map(|(_, session)| session.0).collect();
        (of_path[0].0.clone(), ids)
    });
    Ok(Pairs(vec![("path_to_session_ids", Pairs(all.collect()))]))
}

/// `shed_connections`: closes a part of the connections, so that the clients connect to other servers.
pub fn shed(context: &ServerContext, command: &str, body: &[u8]) -> Response<Body> {
    #[derive(Deserialize)]
    struct Wanted {
        percentage: u8,
    }

    let Ok(Wanted { percentage: percentage @ 0..=100 }) = serde_json::from_slice(body) else {
        let what = "the request body must be {\"percentage\": n} with an integer n from 0 to 100";
        return failure(command, StatusCode::BAD_REQUEST, what);
    };

    let conns = context.conns.all();
    let count = (conns.len() * usize::from(percentage)).div_ceil(100);
    // The newest connections are closed first: they have the fewest watches, and a client that reconnects at once does
    // not cause another one to be closed.
    for conn in conns.iter().rev().take(count) {
        conn.push(ToClient::Close(CloseReason::NotServing));
    }

    tracing::info!("AdminServer: closing {count} of {} client connections (shed_connections)", conns.len());
    success(command, &Pairs(vec![("connections_shed", count), ("percentage_requested", usize::from(percentage))]))
}
