//! `snapshot`: streams the current state as a snapshot file.

use super::response::failure;
use crate::config_file::Admin;
use crate::context::ServerContext;
use crate::store::snapshot_builder::{Budget, NewState, SnapshotBuildError, build};
use crate::store::snapshots::Unusable;
use axum::body::Body;
use axum::http::{HeaderValue, Response, StatusCode};
use bytes::Bytes;
use futures_core::Stream;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::path::Path;
use std::pin::Pin;
use std::sync::atomic::AtomicBool;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use tokio::sync::mpsc::{Receiver, channel};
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
    interval: Duration,
    last: Mutex<Option<Instant>>,
}

impl Snapshots {
    /// Creates it before the first snapshot.
    pub fn new(cfg: &Admin) -> Snapshots {
        Snapshots { enabled: cfg.snapshots, interval: cfg.snapshot_interval, last: Mutex::new(None) }
    }

    /// Responds with the state at the zxid in the header `last_zxid`. Like the server's own snapshots, it is built from
    /// files on a separate thread. The tree in memory is not locked, so clients don't wait for it.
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
        if query.get("streaming").is_some_and(|streaming| !streaming.eq_ignore_ascii_case("true")) {
            let what = "only streaming=true is supported; the server writes snapshots to its data directory by itself";
            return failure(command, StatusCode::BAD_REQUEST, what);
        }
        if !self.may_take(Instant::now()) {
            let what = "the last snapshot was taken less than admin.snapshot.intervalInMS ago";
            return failure(command, StatusCode::TOO_MANY_REQUESTS, what);
        }
        let failed = |what: &str| failure(command, StatusCode::INTERNAL_SERVER_ERROR, what);
        let Some(now) = Now::durable(context).await else {
            return failed("the latest transactions are not on disk yet; try again");
        };
        let version = |folder: &Path| folder.join("version-2");
        let (snapshots, logs) = (version(&context.cfg.data_dir), version(&context.cfg.data_log_dir));
        let (state, size) = match tokio::task::spawn_blocking(move || now.build(&snapshots, &logs)).await {
            Ok(Ok(made)) => made,
            Ok(Err(e)) => return failed(&format!("can't make the snapshot: {e}")),
            Err(_) => return failed("can't make the snapshot"),
        };
        let zxid = format!("0x{:x}", state.zxid().0);
        let mut response = Response::new(stream(state));
        for (name, value) in [("last_zxid", zxid), ("snapshot_size", size.to_string())] {
            if let Ok(value) = HeaderValue::from_str(&value) {
                response.headers_mut().insert(name, value);
            }
        }
        let kind = HeaderValue::from_static("application/octet-stream");
        response.headers_mut().insert(axum::http::header::CONTENT_TYPE, kind);
        response
    }

    fn may_take(&self, now: Instant) -> bool {
        let mut last = self.last.lock();
        let may = last.is_none_or(|last| now.saturating_duration_since(last) >= self.interval);
        if may {
            *last = Some(now);
        }
        may
    }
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
        let mut size = 0;
        state.write_file(|piece| size += piece.len() as u64)?;
        Ok((state, size))
    }
}

/// Streams the snapshot file. A separate thread writes it as fast as the client reads. If the thread fails, the response
/// is cut off.
fn stream(mut state: NewState) -> Body {
    let (pieces, queue) = channel(PIECES);
    tokio::task::spawn_blocking(move || {
        let mut gone = false;
        let written = state.write_file(|piece| gone = gone || pieces.blocking_send(Ok(piece)).is_err());
        if let Err(error) = written {
            // If this fails, the client has gone.
            let _ = pieces.blocking_send(Err(error));
        }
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
        assert_eq!((state.digest(), size), (tree.digest(), file.len() as u64));
        let streamed = axum::body::to_bytes(stream(state), 1 << 20).await.expect("a body");
        assert_eq!(streamed, file);
        let other = Now { digest: now.digest + 1, ..now };
        assert!(matches!(other.build(folder.path(), folder.path()), Err(BuildError::Differs(at)) if at == now.zxid));
        let later = Now { zxid: Zxid(1 << 32 | 1), ..now };
        assert!(matches!(
            later.build(folder.path(), folder.path()),
            Err(BuildError::Files(SnapshotBuildError::Short { .. }))
        ));
    }

    #[test]
    fn snapshots_have_a_minimum_interval() {
        let snapshots = Snapshots { enabled: true, interval: Duration::from_secs(300), last: Mutex::new(None) };
        let begin = Instant::now();
        let at = |seconds| snapshots.may_take(begin + Duration::from_secs(seconds));
        assert_eq!([at(0), at(1), at(299), at(300), at(301)], [true, false, false, true, false]);
    }
}
