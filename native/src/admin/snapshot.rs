//! `snapshot`: streams the current state as a snapshot file, or writes it to the data directory.

use super::json::Pairs;
use super::rate_limit::RateLimit;
use super::response::{failure, success};
use crate::config_file::Admin;
use crate::context::{OwnerRequest, ServerContext};
use crate::files::{self, FileError};
use crate::store::request::StoreRequest;
use crate::store::snapshot_builder::{Budget, NewState, SnapshotBuildError, build};
use crate::store::snapshots::Unusable;
use axum::body::Body;
use axum::http::{HeaderValue, Response, StatusCode, header};
use bytes::Bytes;
use futures_core::Stream;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::path::Path;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use tokio::sync::mpsc::{Receiver, channel};
use tokio::sync::oneshot;
use zebu_core::disk::adler::Adler32;
use zebu_core::disk::snapshot::{LAST_ZXID_SIZE, SnapshotWriter};
use zebu_core::id::Zxid;
use zebu_core::server::ReadStore as _;

/// How many pieces of about 64 KiB are buffered for a slow reader.
const PIECES: usize = 16;

/// How long to wait until all applied transactions are on disk.
const SYNC_TIMEOUT: Duration = Duration::from_secs(10);

/// Takes snapshots, with a minimum interval.
#[derive(Debug)]
pub struct Snapshots {
    enabled: bool,
    limit: Mutex<RateLimit>,
}

impl Snapshots {
    /// Creates it before the first snapshot.
    pub fn new(cfg: &Admin) -> Snapshots {
        Snapshots { enabled: cfg.snapshots, limit: Mutex::new(RateLimit::new(cfg.snapshot_interval)) }
    }

    /// Takes a snapshot of the state at the zxid in the header `last_zxid`. Like the server's own snapshots, it is built
    /// from files. The tree in memory is not locked, so clients don't wait for it.
    pub async fn take(
        &self,
        context: &ServerContext,
        command: &str,
        query: &HashMap<String, String>,
    ) -> Response<Body> {
        if !self.enabled {
            let what = "snapshots are disabled by admin.snapshot.enabled=false";
            return failure(command, StatusCode::SERVICE_UNAVAILABLE, what);
        }
        let Ok(streaming) = query.get("streaming").map_or(Ok(true), |text| text.to_ascii_lowercase().parse()) else {
            return failure(command, StatusCode::BAD_REQUEST, "the streaming parameter must be true or false");
        };
        if let Err(seconds) = self.admit() {
            context.metrics.counters.snapshot_rate_limited_count.fetch_add(1, Relaxed);
            let what = format!(
                "the next snapshot is allowed in {seconds} s; to change the interval, set admin.snapshot.intervalInMS"
            );
            return failure(command, StatusCode::TOO_MANY_REQUESTS, &what);
        }
        let taken = if streaming { download(context).await } else { write_on_server(context, command).await };
        taken.unwrap_or_else(|error| {
            context.metrics.counters.snapshot_error_count.fetch_add(1, Relaxed);
            failure(command, StatusCode::INTERNAL_SERVER_ERROR, &format!("can't make the snapshot: {error}"))
        })
    }

    /// Counts a snapshot, or returns the seconds until the next one is allowed.
    fn admit(&self) -> Result<(), u128> {
        let (mut limit, now) = (self.limit.lock(), Instant::now());
        limit.seconds_left(now).map_or(Ok(()), Err).inspect(|()| limit.ran(now))
    }
}

async fn download(context: &ServerContext) -> Result<Response<Body>, BuildError> {
    let now = Now::durable(context).await.ok_or(BuildError::NotDurable)?;
    let (snapshots, logs) = (context.cfg.data_dir.join("version-2"), context.cfg.data_log_dir.join("version-2"));
    let (state, size) = tokio::task::spawn_blocking(move || now.build(&snapshots, &logs)).await??;
    let zxid = state.zxid();
    let mut response = Response::new(stream(state));
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
    Ok(with_headers(response, zxid, size))
}

/// Has the server write a snapshot to its data directory, and waits for the file.
async fn write_on_server(context: &ServerContext, command: &str) -> Result<Response<Body>, BuildError> {
    Now::durable(context).await.ok_or(BuildError::NotDurable)?;
    let (reply, started) = oneshot::channel();
    context.owner.request(OwnerRequest::Store(StoreRequest::Snapshot(reply)));
    let wanted = started.await.ok().flatten().ok_or(BuildError::NoLeader)?;
    while context.last_snapshot.get().0 < wanted {
        context.serving().ok_or(BuildError::NoLeader)?;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let newest = files::snapshots(&context.cfg.data_dir.join("version-2"))?.pop();
    let (zxid, _, path) = newest.ok_or(BuildError::Differs(wanted))?;
    let size = path.metadata().map_err(FileError::new("can't read", &path))?.len();
    Ok(with_headers(success(command, &Pairs::<&str, ()>(Vec::new())), zxid, size))
}

fn with_headers(mut response: Response<Body>, zxid: Zxid, size: u64) -> Response<Body> {
    if let Ok(zxid) = HeaderValue::from_str(&format!("0x{:x}", zxid.0)) {
        response.headers_mut().insert("last_zxid", zxid);
    }
    response.headers_mut().insert("snapshot_size", size.into());
    response
}

/// The requested state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Now {
    zxid: Zxid,
    digest: i64,
}

/// Why the state can't be built from the files.
#[derive(Debug, thiserror::Error)]
enum BuildError {
    /// They can't be read.
    #[error(transparent)]
    Files(#[from] SnapshotBuildError),
    /// The last snapshot can't be read again.
    #[error(transparent)]
    Unusable(#[from] Unusable),
    /// They were replaced meanwhile, or are damaged.
    #[error("the data on disk differs from the data in memory at zxid {0}")]
    Differs(Zxid),
    /// The new file can't be found.
    #[error(transparent)]
    File(#[from] FileError),
    /// The disk is slow.
    #[error("the latest transactions are not on disk yet; try again")]
    NotDurable,
    /// It is unknown what is committed.
    #[error("this server has no leader; try again when it has one")]
    NoLeader,
    /// The thread panicked.
    #[error(transparent)]
    Thread(#[from] tokio::task::JoinError),
}

impl Now {
    /// The state now, once all of it is on disk. `None` if that takes too long.
    async fn durable(context: &ServerContext) -> Option<Now> {
        let begun = Instant::now();
        let mut wanted = None;
        while begun.elapsed() < SYNC_TIMEOUT {
            let tree = context.tree.clone();
            // Both values are read on the owner thread, which applies transactions, so that they match.
            let (applied, durable) = context
                .inspect(move |server| {
                    let applied = tree.read(|s| Now { zxid: s.tree.applied(), digest: s.tree.digest() });
                    (applied, server.peer().state().durable())
                })
                .await?;
            let now = *wanted.get_or_insert(applied);
            if durable >= now.zxid {
                return Some(now);
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        None
    }

    /// Builds the state from the files, and returns it with the size of its snapshot file. It may be a later state if
    /// there is already a newer snapshot.
    fn build(self, snapshots: &Path, logs: &Path) -> Result<(NewState, u64), BuildError> {
        let never = AtomicBool::new(false);
        let Some(mut state) = build(snapshots, logs, self.zxid, Budget::ANY, &never)? else {
            return Err(BuildError::Differs(self.zxid));
        };
        if state.zxid() == self.zxid && state.digest() != self.digest {
            return Err(BuildError::Differs(self.zxid));
        }
        let mut size = LAST_ZXID_SIZE as u64;
        state.write_file(|piece| size += piece.len() as u64)?;
        Ok((state, size))
    }
}

/// Streams the snapshot file. A separate thread writes it as fast as the client reads. If the thread fails, the response
/// is cut off.
fn stream(mut state: NewState) -> Body {
    let (pieces, queue) = channel(PIECES);
    tokio::task::spawn_blocking(move || {
        let (mut gone, mut sum) = (false, Adler32::new());
        let written = state.write_file(|piece| {
            sum.update(&piece);
            gone = gone || pieces.blocking_send(Ok(piece)).is_err();
        });
        // Apache's `restore` has no file name, so it takes the zxid from here. If sending fails, the client has gone.
        let _ = pieces.blocking_send(written.map(|()| SnapshotWriter::last_zxid(sum, state.zxid())));
    });
    Body::from_stream(Pieces(queue))
}

/// The response body.
struct Pieces(Receiver<Result<Bytes, Unusable>>);

impl Stream for Pieces {
    type Item = Result<Bytes, Unusable>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.0.poll_recv(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::disk::names::Compression;
    use zebu_core::tree::Tree;

    #[tokio::test]
    async fn the_state_is_built_from_files_and_must_match() {
        let folder = tempfile::tempdir().expect("a folder");
        let tree = Tree::new();
        crate::store::snapshots::write(folder.path(), &tree, Compression::None, &AtomicBool::new(false))
            .expect("written");
        let now = Now { zxid: tree.applied(), digest: tree.digest() };
        let (state, size) = now.build(folder.path(), folder.path()).expect("made");
        let mut file = Vec::new();
        tree.write_file(|piece| file.extend_from_slice(&piece));
        let streamed = axum::body::to_bytes(stream(state), 1 << 20).await.expect("a body");
        assert!(streamed.starts_with(&file) && streamed.len() as u64 == size);
        assert_eq!(zebu_core::disk::snapshot::Snapshot::open(streamed).expect("valid").last_zxid, Some(now.zxid));
        let other = Now { digest: now.digest + 1, ..now };
        assert!(matches!(other.build(folder.path(), folder.path()), Err(BuildError::Differs(at)) if at == now.zxid));
        let later = Now { zxid: Zxid(1 << 32 | 1), ..now };
        assert!(matches!(
            later.build(folder.path(), folder.path()),
            Err(BuildError::Files(SnapshotBuildError::Short { .. }))
        ));
    }
}
