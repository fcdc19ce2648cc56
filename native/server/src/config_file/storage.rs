//! The settings for logs and snapshots.

use super::error::ConfigError;
use super::keys::{Keys, MAX_SIZE_KIB, MIN_INT, millis};
use super::operation;
use std::time::Duration;
use zebu_protocol::disk::names::Compression;

const DEFAULT_PRE_ALLOC_KIB: i64 = 64 << 10;
const MAX_PRE_ALLOC_KIB: i64 = 4 << 20;
const DEFAULT_LOG_LIMIT_BYTES: u64 = 256 << 20;
const DEFAULT_SNAP_SIZE_LIMIT_BYTES: u64 = 4 << 30;

/// How a server writes, checks and deletes its files.
#[derive(Clone, Debug)]
pub struct StorageCfg {
    /// `preAllocSize` in bytes; 0 turns it off.
    pub pre_alloc: u64,
    /// `db.autocreate`: a server with empty data directories may vote, or start alone, without a file `initialize`.
    /// If it is not set, that holds unless the server has had znodes.
    pub autocreate: Option<bool>,
    /// Which files a start accepts.
    pub recovery: RecoveryCfg,
    /// `datadir.autocreate`: missing data directories are created.
    pub create_dirs: bool,
    /// `snapCount`.
    pub snap_count: u32,
    /// `txnLogSizeLimitInKb`, in bytes; 0 for no limit. Unlike Apache's server, Zebu has a limit by default.
    pub log_limit: u64,
    /// `snapSizeLimitInKb`, in bytes; 0 for no limit.
    pub snap_size_limit: u64,
    /// `snapshot.compression.method`.
    pub compression: Compression,
    /// `commitLogCount`.
    pub commit_log_count: usize,
    /// `snapshotSizeFactor`: a learner gets log files instead of a snapshot if they are at most this many times as
    /// large as the snapshot. With a negative factor, it never gets log files.
    pub snapshot_size_factor: f64,
    /// `forceSync`.
    pub force_sync: bool,
    /// `fsync.warningthresholdms`.
    pub fsync_warning: Duration,
    /// `autopurge.snapRetainCount`.
    pub snap_retain: usize,
    /// `autopurge.purgeInterval`; `None` for never.
    pub purge_interval: Option<Duration>,
}

/// Which files a start accepts.
#[derive(Clone, Copy, Debug)]
pub struct RecoveryCfg {
    /// `snapshot.trust.empty`: a log without a snapshot is applied to an empty tree.
    pub trust_empty: bool,
    /// `digest.enabled`.
    pub check_digests: bool,
}

impl Default for RecoveryCfg {
    fn default() -> RecoveryCfg {
        RecoveryCfg { trust_empty: false, check_digests: true }
    }
}

pub fn read(keys: &mut Keys<'_>) -> Result<StorageCfg, ConfigError> {
    Ok(StorageCfg {
        pre_alloc: keys.number("preAllocSize", 0..=MAX_PRE_ALLOC_KIB)?.unwrap_or(DEFAULT_PRE_ALLOC_KIB) as u64 * 1024,
        autocreate: keys.find_even_if_empty("db.autocreate").map(|_| keys.flag("db.autocreate", true)).transpose()?,
        recovery: recovery(keys)?,
        create_dirs: keys.flag("datadir.autocreate", true)?,
        snap_count: keys.count("snapCount", 2, 2)?.unwrap_or(100_000),
        log_limit: size_limit(keys, "txnLogSizeLimitInKb")?.unwrap_or(DEFAULT_LOG_LIMIT_BYTES),
        snap_size_limit: size_limit(keys, "snapSizeLimitInKb")?.unwrap_or(DEFAULT_SNAP_SIZE_LIMIT_BYTES),
        compression: compression(keys)?,
        commit_log_count: keys.count("commitLogCount", 1, 500)?.unwrap_or(500) as usize,
        snapshot_size_factor: keys.decimal("snapshotSizeFactor")?.unwrap_or(0.33),
        force_sync: keys.yes_or_no("forceSync", true)?,
        fsync_warning: millis(keys.count("fsync.warningthresholdms", 0, 0)?.unwrap_or(1000).into()),
        snap_retain: snap_retain(keys)?,
        purge_interval: operation::purge_interval(keys)?,
    })
}

/// A limit that is given in KiB, in bytes. A negative one becomes 0, which means no limit.
fn size_limit(keys: &mut Keys<'_>, key: &str) -> Result<Option<u64>, ConfigError> {
    let kib = keys.number(key, MIN_INT..=MAX_SIZE_KIB)?;
    Ok(kib.map(|kib| u64::try_from(kib).unwrap_or(0) << 10))
}

pub(super) fn recovery(keys: &mut Keys<'_>) -> Result<RecoveryCfg, ConfigError> {
    let default = RecoveryCfg::default();
    Ok(RecoveryCfg {
        trust_empty: keys.flag("snapshot.trust.empty", default.trust_empty)?,
        check_digests: keys.flag("digest.enabled", default.check_digests)?,
    })
}

pub(super) fn snap_retain(keys: &mut Keys<'_>) -> Result<usize, ConfigError> {
    Ok(keys.count("autopurge.snapRetainCount", 3, 3)?.unwrap_or(3) as usize)
}

/// Reads `snapshot.compression.method`. The letter case doesn't matter, as in Apache's server.
fn compression(keys: &mut Keys<'_>) -> Result<Compression, ConfigError> {
    let Some(entry) = keys.find_even_if_empty("snapshot.compression.method") else { return Ok(Compression::None) };
    match entry.value.to_ascii_lowercase().as_str() {
        "" => Ok(Compression::None),
        "gz" => Ok(Compression::Gzip),
        "snappy" => Ok(Compression::Snappy),
        _ => Err(keys.wrong(entry, "gz or snappy, or empty for uncompressed snapshots")),
    }
}
