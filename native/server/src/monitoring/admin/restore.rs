//! `restore`: receives a backup, checks it, and has the leader replace the data of the whole ensemble with it.

use super::json::Pairs;
use super::policy::{Attempt, Refusal};
use super::rate_limit::RateLimit;
use super::response::{explained_failure, success};
use crate::audit::AuditResult;
use crate::config_file::{Admin, RestorePolicy};
use crate::context::{OwnerRequest, ServerContext};
use crate::metrics::process::resident_bytes;
use crate::platform::file::free_space;
use crate::space::log_reserve;
use crate::store::backup::Backup;
use crate::store::snapshots::{self, SnapshotFile, Unusable};
use crate::store::thread::request::{RestoreRefusal, StagedBackup, StoreRequest, is_empty, restored_zxid};
use crate::support::files::{self, FileError};
use crate::support::memory_limit::usable_memory;
use axum::body::{Body, BodyDataStream};
use axum::http::{Response, StatusCode};
use bytes::Bytes;
use futures_core::Stream as _;
use parking_lot::{Mutex, MutexGuard};
use std::collections::HashMap;
use std::future::poll_fn;
use std::io::Write as _;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::timeout;
use tracing::{info, warn};
use zebu_live::admin_error::{ErrorCause, ErrorResponse};
use zebu_protocol::disk::names::{self, Compression};
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::server::ReadStore as _;

// The names of temporary files. If a crash leaves files with such names, the next start removes them.
const UPLOAD: &str = "snapshot.upload.tmp";
const STAGED: &str = "snapshot.staged.tmp";

/// How long the client may pause while it sends the backup.
const MAX_UPLOAD_PAUSE: Duration = Duration::from_secs(30);

/// How long to wait for the ensemble to take over the new state.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(600);

/// The time between two checks during that wait.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A backup's epoch may be at most this far ahead of the ensemble's. Learners refuse a leader that is 2^24 epochs
/// ahead.
const MAX_EPOCH_STEP: i64 = 1 << 23;

/// A compressed backup may always unpack to this many bytes.
const ALWAYS_UNPACKED_BYTES: u64 = 16 << 20;

/// Above `ALWAYS_UNPACKED_BYTES`, a backup may unpack to at most this many times its compressed size. So a small
/// request can't use up the memory.
const MAX_UNPACKED_RATIO: u64 = 100;

/// The share of the usable memory that the old and the new tree may fill together.
const MAX_MEMORY_PERCENT: u64 = 90;

/// Why a restore failed.
#[derive(Debug, thiserror::Error)]
enum RestoreError {
    #[error("restores are disabled by admin.restore.enabled=false")]
    Disabled,
    #[error(transparent)]
    Denied(#[from] Refusal),
    #[error("another restore is running on this server")]
    Running,
    #[error("the next restore is allowed in {0} s; to change the interval, set admin.rateLimiterIntervalInMS")]
    TooEarly(u128),
    #[error("the backup did not arrive completely: {0}")]
    Upload(String),
    #[error(
        "the backup exceeds the limit of {0} bytes (a third of the free space in dataDir); free some space, \
             or stop all servers and use zebu restore without --running"
    )]
    TooLarge(u64),
    #[error("the backup unpacks to more than {0} bytes; send it uncompressed, or use zebu restore without --running")]
    UnpacksTooLarge(u64),
    #[error(
        "the backup needs about {} MiB of memory beside the present data, and this server can spare {} MiB; stop all \
         servers and use zebu restore without --running",
        .needed >> 20, .spare >> 20
    )]
    NoMemory { needed: u64, spare: u64 },
    #[error("the request body is not a usable snapshot: {0}")]
    Invalid(#[from] Unusable),
    #[error(
        "the backup's epoch {0} is too far ahead of the ensemble's epoch; stop all servers and use zebu restore without --running"
    )]
    FarAhead(Epoch),
    #[error("this server has no leader; try again when it has one")]
    NoLeader,
    #[error("send the backup to the leader, server {0}; the leader restores it on all servers")]
    NotLeader(ServerId),
    #[error(transparent)]
    Refused(#[from] RestoreRefusal),
    #[error("another server became the leader, and its data replaced the restored data; try again on the new leader")]
    Discarded,
    #[error("the restore may or may not have succeeded; check this server's log and the data")]
    Unconfirmed,
    #[error(transparent)]
    File(#[from] FileError),
}

impl RestoreError {
    fn response(&self, command: &str) -> Response<Body> {
        let cause = match self {
            Self::Denied(refusal) => return refusal.response(command),
            Self::Refused(RestoreRefusal::NotEmpty) => Some(ErrorCause::NotEmpty),
            Self::Unconfirmed => Some(ErrorCause::Unconfirmed),
            _ => None,
        };
        explained_failure(command, self.status(), &ErrorResponse::new(self, cause))
    }

    fn status(&self) -> StatusCode {
        match self {
            Self::Denied(refusal) => refusal.status(),
            Self::Disabled | Self::NoLeader | Self::Discarded => StatusCode::SERVICE_UNAVAILABLE,
            Self::Running | Self::TooEarly(_) => StatusCode::TOO_MANY_REQUESTS,
            Self::Upload(_) | Self::Invalid(Unusable::Wrong(_)) => StatusCode::BAD_REQUEST,
            Self::TooLarge(_) | Self::UnpacksTooLarge(_) | Self::NoMemory { .. } => StatusCode::PAYLOAD_TOO_LARGE,
            Self::FarAhead(_) | Self::NotLeader(_) | Self::Refused(_) => StatusCode::CONFLICT,
            Self::Invalid(Unusable::Unreadable(_)) | Self::Unconfirmed | Self::File(_) => {
                StatusCode::INTERNAL_SERVER_ERROR
            }
        }
    }
}

/// Runs restores, one at a time.
pub struct Restores {
    context: Arc<ServerContext>,
    /// The folder of the snapshots.
    dir: PathBuf,
    policy: RestorePolicy,
    /// Locked while a restore runs.
    limit: Mutex<RateLimit>,
}

impl Restores {
    /// Takes the policy and the minimum interval from `cfg`.
    pub fn new(cfg: &Admin, context: Arc<ServerContext>) -> Restores {
        let dir = context.cfg.data_dir.join("version-2");
        Restores { context, dir, policy: cfg.restore, limit: Mutex::new(RateLimit::new(cfg.restore_interval)) }
    }

    /// Restores the backup in `body`. The work has its own thread, so it is finished even if the client stops waiting.
    pub async fn run(self: Arc<Self>, attempt: Attempt, query: &HashMap<String, String>, body: Body) -> Response<Body> {
        let is_set = |name: &str| query.get(name).is_some_and(|text| text.eq_ignore_ascii_case("true"));
        let overwrite = self.policy == RestorePolicy::MayOverwrite && is_set("overwrite");
        let command = attempt.command;
        if is_set("dryRun") {
            return match self.check(overwrite) {
                Ok(()) => success(command, &Pairs(vec![("dry_run", true)])),
                Err(error) => error.response(command),
            };
        }

        let work = move || {
            let result = self.exclusively(&attempt, body, overwrite).inspect_err(|error| self.report(error));
            attempt.audit(match result {
                Ok(_) => AuditResult::Success,
                Err(RestoreError::Unconfirmed) => AuditResult::Invoked,
                Err(_) => AuditResult::Failure,
            });
            result
        };

        match tokio::task::spawn_blocking(work).await.unwrap_or(Err(RestoreError::Unconfirmed)) {
            Ok(zxid) => success(command, &Pairs(vec![("last_zxid", zxid.0)])),
            Err(error) => error.response(command),
        }
    }

    fn report(&self, error: &RestoreError) {
        warn!("AdminServer: restore failed: {error}");
        let counters = &self.context.metrics.counters;
        let is_limited = error.status() == StatusCode::TOO_MANY_REQUESTS;
        let counter = if is_limited { &counters.restore_rate_limited_count } else { &counters.restore_error_count };
        counter.fetch_add(1, Relaxed);
    }

    /// Fails if this server would refuse any backup now.
    fn check(&self, overwrite: bool) -> Result<(), RestoreError> {
        drop(self.admit()?);
        if !overwrite && !self.context.tree.read(|state| is_empty(&state.tree)) {
            return Err(RestoreRefusal::NotEmpty.into());
        }
        Ok(())
    }

    /// Takes the lock, if a restore may begin.
    fn admit(&self) -> Result<MutexGuard<'_, RateLimit>, RestoreError> {
        if self.policy == RestorePolicy::Disabled {
            return Err(RestoreError::Disabled);
        }

        let limit = self.limit.try_lock().ok_or(RestoreError::Running)?;
        if let Some(seconds) = limit.seconds_left(Instant::now()) {
            return Err(RestoreError::TooEarly(seconds));
        }
        Ok(limit)
    }

    fn exclusively(&self, attempt: &Attempt, body: Body, overwrite: bool) -> Result<Zxid, RestoreError> {
        let mut limit = self.admit()?;
        let begun = Instant::now();

        // By default everybody may send a backup, so a server with data must not spend disk space or memory on it.
        if self.policy == RestorePolicy::OnlyEmpty && !self.context.tree.read(|state| is_empty(&state.tree)) {
            return Err(RestoreRefusal::NotEmpty.into());
        }

        let result = self.receive_and_restore(attempt, body, overwrite);
        self.remove_temporary_files();

        // A failed try doesn't count, so that an operator can correct a mistake at once.
        if result.is_ok() {
            limit.ran(Instant::now());
            self.context.metrics.disk.lock().restore_time.took(begun.elapsed());
        }
        result
    }

    fn receive_and_restore(&self, attempt: &Attempt, body: Body, overwrite: bool) -> Result<Zxid, RestoreError> {
        let (backup, unpacked_bytes) = self.receive(body)?;
        // The client decides how long the upload takes, and an ACL may have changed meanwhile.
        attempt.check_blocking()?;
        self.restore(&backup, unpacked_bytes, overwrite)?;
        Ok(backup.facts.zxid)
    }

    fn remove_temporary_files(&self) {
        for path in [self.dir.join(UPLOAD), self.dir.join(STAGED), files::beside(&self.dir.join(STAGED))] {
            if let Err(error) = files::remove(&path) {
                warn!("AdminServer: {error}; this temporary file will be removed when the server restarts");
            }
        }
    }

    /// Returns the backup, and its size without compression.
    fn receive(&self, body: Body) -> Result<(Backup, u64), RestoreError> {
        let path = self.dir.join(UPLOAD);
        let file = files::data_options().create(true).truncate(true).open(&path);
        let mut file = file.map_err(FileError::new("can't create", &path))?;
        let free = free_space(&self.dir).map_err(FileError::new("can't determine the free disk space for", &path))?;
        // The backup is written twice, and a full disk would stop the server.
        let max_bytes = free / 3;

        let mut pieces = body.into_data_stream();
        let mut size = 0_u64;
        while let Some(piece) = next_piece(&mut pieces)? {
            size += piece.len() as u64;
            if size > max_bytes {
                return Err(RestoreError::TooLarge(max_bytes));
            }
            file.write_all(&piece).map_err(FileError::new("can't write", &path))?;
        }

        let max_unpacked = size.saturating_mul(MAX_UNPACKED_RATIO).max(ALWAYS_UNPACKED_BYTES).min(max_bytes);
        let file = SnapshotFile::given(&path, &self.dir)?;
        let unpacked = file.unpacked_size(max_unpacked)?.ok_or(RestoreError::UnpacksTooLarge(max_unpacked))?;
        Ok((Backup::check(file)?, unpacked))
    }

    fn restore(&self, backup: &Backup, unpacked_bytes: u64, overwrite: bool) -> Result<(), RestoreError> {
        let context = &self.context;
        let serving = context.serving().filter(|serving| !serving.is_read_only()).ok_or(RestoreError::NoLeader)?;
        let (is_empty, digest) = context.tree.read(|state| (is_empty(&state.tree), state.tree.digest()));
        if serving.leader != context.cfg.id {
            // Scripts for Apache's server send the backup to every server. If this server already has the backup's
            // data, the request succeeds without any change.
            return if digest == backup.facts.digest { Ok(()) } else { Err(RestoreError::NotLeader(serving.leader)) };
        }

        // The owner thread checks this again. Checking it here saves the memory for a second tree.
        if !is_empty && !overwrite {
            return Err(RestoreRefusal::NotEmpty.into());
        }
        if backup.facts.zxid.epoch().0 - serving.epoch.0 > MAX_EPOCH_STEP {
            return Err(RestoreError::FarAhead(backup.facts.zxid.epoch()));
        }
        require_memory(backup.facts.memory(unpacked_bytes))?;

        info!("AdminServer: replacing all data with a backup: {}", backup.facts);
        let zxid = restored_zxid(serving.epoch);
        let staged = Box::new(self.stage(backup, zxid, overwrite)?);

        let (reply, installed) = oneshot::channel();
        context.owner.request(OwnerRequest::Store(StoreRequest::Restore(staged, reply)));
        installed.blocking_recv().map_err(|_| RestoreError::Unconfirmed)??;
        self.await_commit(zxid)?;
        info!("AdminServer: restored the backup; the old files are in {}/replaced-by.{:x}", self.dir.display(), zxid.0);
        Ok(())
    }

    /// Loads the backup into a new tree, and writes that as a temporary snapshot. This is the slow part of a restore.
    /// The server still serves clients meanwhile.
    fn stage(&self, backup: &Backup, zxid: Zxid, overwrite: bool) -> Result<StagedBackup, RestoreError> {
        let mut tree = backup.load(zxid)?;
        let members = self.context.members.lock().committed.clone();
        if !self.context.cfg.standalone {
            tree.install_config(members.text().into(), members.version(), crate::support::clock::wall_millis());
        }
        let file = self.dir.join(STAGED);
        snapshots::write_as(&file, &tree, Compression::None, log_reserve(&self.dir))?;
        Ok(StagedBackup {
            tree,
            file,
            accepted: backup.facts.accepted_epoch(),
            config_version: members.version(),
            overwrite,
        })
    }

    /// Waits until the server serves clients again, in the next epoch. If the leader of that epoch had other data, its
    /// data has replaced the restored snapshot by then. So the restore has succeeded if the snapshot's file still
    /// exists.
    fn await_commit(&self, zxid: Zxid) -> Result<(), RestoreError> {
        let begun = Instant::now();
        while self.context.serving().is_none_or(|serving| serving.is_read_only()) {
            if begun.elapsed() > COMMIT_TIMEOUT {
                return Err(RestoreError::Unconfirmed);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        let is_kept = self.dir.join(names::snapshot(zxid, Compression::None)).exists();
        if is_kept { Ok(()) } else { Err(RestoreError::Discarded) }
    }
}

/// Blocks until the next piece of an upload arrives; `None` at its end.
fn next_piece(pieces: &mut BodyDataStream) -> Result<Option<Bytes>, RestoreError> {
    let next = timeout(MAX_UPLOAD_PAUSE, poll_fn(|cx| Pin::new(&mut *pieces).poll_next(cx)));
    match Handle::current().block_on(next) {
        Ok(piece) => piece.transpose().map_err(|error| RestoreError::Upload(error.to_string())),
        Err(_) => Err(RestoreError::Upload("the client stopped sending".into())),
    }
}

/// Fails unless `needed` more bytes fit into memory. The leader keeps serving the old tree while it loads the new one.
fn require_memory(needed: u64) -> Result<(), RestoreError> {
    let allowed = usable_memory() as u64 / 100 * MAX_MEMORY_PERCENT;
    let spare = allowed.saturating_sub(resident_bytes().unwrap_or(0) as u64);
    if needed > spare { Err(RestoreError::NoMemory { needed, spare }) } else { Ok(()) }
}
