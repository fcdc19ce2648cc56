//! Saves the tree of a server that ends after its files were removed, since its memory may have the only copy.
//!
//! The file is a backup beside `version-2`, and no start loads it. As a snapshot it would let a member vote without its
//! promises and its last proposals.

use super::live_snapshot::LiveSnapshot;
use super::snapshots;
use crate::support::files::{self, FileError};
use std::path::{Path, PathBuf};
use zebu_protocol::disk::names::Compression;
use zebu_protocol::id::Zxid;
use zebu_protocol::server::Recovered;

const PREFIX: &str = "from-memory.";
const SUFFIX: &str = ".snapshot";

/// Writes the backup into `data_dir`, and returns its path.
pub(crate) fn write(data_dir: &Path, snapshot: LiveSnapshot) -> Result<PathBuf, FileError> {
    let zxid = snapshot.zxid();
    let path = data_dir.join(format!("{PREFIX}{:x}{SUFFIX}", zxid.0));

    // The log has ended, so it needs no reserve.
    snapshots::create(&path, Compression::None, 0, |out| {
        snapshot.write_file(Some(zxid), |piece| out.write_all(&piece))
    })?;
    Ok(path)
}

/// A warning for each such backup beside `snapshot_dir`, which is a `version-2`.
pub fn warnings(snapshot_dir: &Path) -> Vec<String> {
    let describe = |(_, path): (Zxid, PathBuf)| {
        format!(
            "{}: a server wrote this backup after its files were removed. It may have writes that version-2 lacks, so \
             see \"Removed files\" in docs/operations.md. If no znodes are missing, delete it",
            path.display()
        )
    };
    find(snapshot_dir).map(describe).collect()
}

/// A backup that goes further than the files of the server.
pub(crate) fn newer_than(snapshot_dir: &Path, recovered: &Recovered) -> Option<PathBuf> {
    let last = recovered.entries.last().map_or(recovered.snapshot, |(zxid, _)| *zxid);
    find(snapshot_dir).max().filter(|(zxid, _)| *zxid > last).map(|(_, path)| path)
}

fn find(snapshot_dir: &Path) -> impl Iterator<Item = (Zxid, PathBuf)> {
    // The parent of a copy may be any folder, also one that this user can't list.
    let beside = files::listing(files::folder_of(snapshot_dir)).unwrap_or_default();

    beside.into_iter().filter_map(|(name, path)| {
        let hex = name.strip_prefix(PREFIX)?.strip_suffix(SUFFIX)?;
        Some((Zxid(i64::from_str_radix(hex, 16).ok()?), path))
    })
}
