//! `snapshot`: streams the current state as a snapshot file, or writes it to the data directory.

use super::json::Pairs;
use super::policy::{Attempt, TreeAcls};
use super::rate_limit::RateLimit;
use super::response::{explained_failure, failure, success};
use crate::audit::AuditResult;
use crate::config_file::Admin;
use crate::context::{OwnerRequest, ServerContext};
use crate::store::live_snapshot::LiveSnapshot;
use crate::store::thread::request::{SnapshotFailure, StoreRequest};
use axum::body::Body;
use axum::http::{HeaderValue, Response, StatusCode, header};
use bytes::Bytes;
use futures_core::Stream;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::io;
use std::pin::Pin;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll};
use std::time::Instant;
use tokio::sync::mpsc::{Receiver, channel};
use tokio::sync::oneshot;
use tracing::warn;
use zebu_live::admin_error::{ErrorCause, ErrorResponse};
use zebu_protocol::disk::snapshot::LAST_ZXID_SIZE;
use zebu_protocol::id::Zxid;

/// How many pieces of about 64 KiB are buffered for a slow reader.
const MAX_BUFFERED_PIECES: usize = 16;

/// The error if no leader has answered the sync before a snapshot.
const NOT_SYNCED: &str = "no leader has confirmed that this server's data is up to date; ask another server, or \
                              accept old data with allowStale=true";

/// Takes snapshots, with a minimum interval.
#[derive(Debug)]
pub struct Snapshots {
    enabled: bool,
    limit: Mutex<RateLimit>,
}

impl Snapshots {
    /// Takes the switch and the minimum interval from `cfg`.
    pub fn new(cfg: &Admin) -> Snapshots {
        Snapshots { enabled: cfg.snapshots, limit: Mutex::new(RateLimit::new(cfg.snapshot_interval)) }
    }

    /// Takes a snapshot of the state at the zxid in the header `last_zxid`.
    pub async fn take(&self, attempt: &Attempt, query: &HashMap<String, String>) -> Response<Body> {
        let response = self.respond(attempt, query).await;
        attempt.audit(if response.status().is_success() { AuditResult::Success } else { AuditResult::Failure });
        response
    }

    async fn respond(&self, attempt: &Attempt, query: &HashMap<String, String>) -> Response<Body> {
        let Attempt { context, command, .. } = attempt;
        if !self.enabled {
            let what = "snapshots are disabled by admin.snapshot.enabled=false";
            return failure(command, StatusCode::SERVICE_UNAVAILABLE, what);
        }
        let Ok(streaming) = query.get("streaming").map_or(Ok(true), |text| text.to_ascii_lowercase().parse()) else {
            return failure(command, StatusCode::BAD_REQUEST, "the streaming parameter must be true or false");
        };

        // A server that is cut off goes on serving for `syncLimit`, and a slow one may be far behind.
        let may_be_stale = may_be_stale(context, query);
        let is_synced = context.sync_with_leader().await;
        if !is_synced && !may_be_stale {
            let error = ErrorResponse::new(NOT_SYNCED, Some(ErrorCause::NotSynced));
            return explained_failure(command, StatusCode::SERVICE_UNAVAILABLE, &error);
        }
        if let Err(seconds) = self.admit() {
            context.metrics.counters.snapshot_rate_limited_count.fetch_add(1, Relaxed);
            let what = format!(
                "the next snapshot is allowed in {seconds} s; to change the interval, set admin.snapshot.intervalInMS"
            );
            return failure(command, StatusCode::TOO_MANY_REQUESTS, &what);
        }

        let taken =
            if streaming { download(attempt, may_be_stale).await } else { write_on_server(context, command).await };
        match taken {
            Ok(mut response) => {
                response
                    .headers_mut()
                    .insert("synced", HeaderValue::from_static(if is_synced { "true" } else { "false" }));
                response
            }
            Err(error) => {
                context.metrics.counters.snapshot_error_count.fetch_add(1, Relaxed);
                failure(command, StatusCode::INTERNAL_SERVER_ERROR, &format!("can't make the snapshot: {error}"))
            }
        }
    }

    /// Counts a snapshot, or returns the seconds until the next one is allowed.
    fn admit(&self) -> Result<(), u128> {
        let mut limit = self.limit.lock();
        let now = Instant::now();
        if let Some(seconds) = limit.seconds_left(now) {
            return Err(seconds);
        }
        limit.ran(now);
        Ok(())
    }
}

/// Whether the server may send its tree although it has no leader. The caller asks for that with `allowStale=true`. If
/// the server's files were removed, the tree in memory may be the only copy of the data.
pub fn may_be_stale(context: &ServerContext, query: &HashMap<String, String>) -> bool {
    query.get("allowStale").is_some_and(|text| text.eq_ignore_ascii_case("true")) && context.has_served.load(Relaxed)
}

async fn download(attempt: &Attempt, may_be_stale: bool) -> Result<Response<Body>, SnapshotFailure> {
    // This runs on the owner thread, so that the role, the ACLs and the tree are all from the same moment.
    let again = attempt.clone();
    let begun = attempt.context.inspect(move |server| {
        if server.service().serving().is_none() && !may_be_stale {
            return None;
        }
        Some(again.check_root().map(|()| (TreeAcls::of(&again.context), LiveSnapshot::begin(server.store()))))
    });
    let Some(answer) = begun.await else { return Err(SnapshotFailure::Cancelled) };
    let (acls, snapshot) = match answer {
        Some(Ok(begun)) => begun,
        Some(Err(refusal)) => return Ok(refusal.response(attempt.command)),
        None => return Err(SnapshotFailure::NoLeader),
    };
    if let Err(refusal) = attempt.check_acls(acls).await {
        return Ok(refusal.response(attempt.command));
    }

    let zxid = snapshot.zxid();
    let size = snapshot.file_size() + LAST_ZXID_SIZE as u64;
    let mut response = Response::new(stream(snapshot));
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
    Ok(with_headers(response, zxid, size))
}

/// Has the server write a snapshot to its data directory, and waits for the file.
async fn write_on_server(context: &ServerContext, command: &str) -> Result<Response<Body>, SnapshotFailure> {
    let (reply, result) = oneshot::channel();
    context.owner.request(OwnerRequest::Store(StoreRequest::Snapshot(reply)));
    let written = result.await.unwrap_or(Err(SnapshotFailure::Cancelled))?;
    Ok(with_headers(success(command, &Pairs::<&str, ()>(Vec::new())), written.zxid, written.size))
}

fn with_headers(mut response: Response<Body>, zxid: Zxid, size: u64) -> Response<Body> {
    if let Ok(zxid) = HeaderValue::from_str(&format!("0x{:x}", zxid.0)) {
        response.headers_mut().insert("last_zxid", zxid);
    }
    response.headers_mut().insert("snapshot_size", size.into());
    response
}

/// Streams the snapshot file. A separate thread writes it as fast as the client reads. If the thread fails, the response
/// is cut off.
fn stream(snapshot: LiveSnapshot) -> Body {
    let (pieces, queue) = channel(MAX_BUFFERED_PIECES);
    tokio::task::spawn_blocking(move || {
        let zxid = snapshot.zxid();
        let send = |piece| pieces.blocking_send(Ok(piece)).map_err(|_| io::Error::other("the connection has ended"));
        // Apache's `restore` has no file name, so it takes the zxid from the end of the file.
        if let Err(error) = snapshot.write_file(Some(zxid), send) {
            warn!("the download of the snapshot at {zxid} is incomplete: {error}");
            // If this fails too, the client has gone.
            let _ = pieces.blocking_send(Err(error));
        }
    });
    Body::from_stream(Pieces(queue))
}

/// The response body.
struct Pieces(Receiver<io::Result<Bytes>>);

impl Stream for Pieces {
    type Item = io::Result<Bytes>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.0.poll_recv(cx)
    }
}
