//! Checks and loads backups: snapshot files of Zebu or Apache's server that are used without a log.

pub mod past_state;

use crate::store::snapshots::{SnapshotFile, SnapshotParts, Unusable};
use bytes::Bytes;
use std::collections::HashSet;
use std::fmt;
use zebu_protocol::disk::snapshot::SnapshotPart;
use zebu_protocol::id::{Epoch, Zxid};
use zebu_protocol::space::DataSize;
use zebu_protocol::tree::{SnapshotError, Tree, acl, digest, path};

/// How many epochs a restored ensemble skips. The old ensemble went on after the backup. Its zxids must not be used
/// again: applications use them as fencing tokens, and servers take equal zxids for equal data.
const SKIPPED_EPOCHS: i64 = 1000;

/// The most epochs that are skipped for the age of a backup: about eight years. Servers refuse steps of 2^23 or more.
const MAX_AGE_EPOCHS: i64 = 1 << 22;

/// The bytes of a znode in a snapshot, besides its path and its data.
const ZNODE_BYTES: u64 = 76;

/// An ACL in memory needs its size in a snapshot, up to so many times that again, and the bytes of its place in the table.
const ACL_COPIES: u64 = 2;
const ACL_OVERHEAD: u64 = 128;

/// Whether a backup is the state at one zxid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Consistency {
    /// Yes: the digest in the file matches its znodes.
    Exact,
    /// No: Apache's server wrote it while the tree changed.
    Fuzzy,
    /// The file has no digest, or one that may be of an unknown charset.
    Unknown,
}

/// A backup that was read completely and has valid checksums.
#[derive(Debug)]
pub struct Backup {
    /// Its file.
    pub file: SnapshotFile,
    /// What it contains.
    pub facts: BackupFacts,
}

impl Backup {
    /// Checks a file without keeping its znodes in memory.
    ///
    /// # Errors
    /// It can't be read, or can't be used without a log.
    pub fn check(file: SnapshotFile) -> Result<Backup, Unusable> {
        let facts = BackupFacts::gather(file.parts()?)?;
        Ok(Backup { file, facts })
    }

    /// Loads the tree as the state at `zxid`. The members of the old ensemble are removed from it: with reconfiguration,
    /// a server would take them over and connect to that ensemble.
    ///
    /// # Errors
    /// The file can't be read again, or its znodes don't form a tree.
    pub fn load(&self, zxid: Zxid) -> Result<Tree, Unusable> {
        let (mut tree, _) = self.file.tree(Some(zxid))?;
        tree.install_config(Bytes::new(), 0, 0);
        Ok(tree)
    }
}

/// What a backup contains.
#[derive(Clone, Debug)]
pub struct BackupFacts {
    /// The latest `mtime` of its znodes; 0 if none was ever written.
    pub modified_ms: i64,
    /// The size of its znodes without compression, and the number of its ACLs.
    znode_bytes: u64,
    acls: u64,
    /// The highest zxid in it.
    pub zxid: Zxid,
    /// The digest of its znodes.
    pub digest: i64,
    /// The number of znodes.
    pub znodes: u64,
    /// The number of sessions.
    pub sessions: usize,
    /// Whether it is the state at one zxid.
    pub consistency: Consistency,
}

impl BackupFacts {
    /// Reads a backup to its end, without keeping its znodes in memory.
    ///
    /// # Errors
    /// It can't be read, or can't be used without a log.
    pub fn gather(mut parts: SnapshotParts<'_>) -> Result<BackupFacts, Unusable> {
        let (mut zxid, mut sum, mut znodes, mut sessions) = (Zxid::ZERO, digest::Sum::default(), 0, 0);
        let (mut modified_ms, mut znode_bytes) = (0_i64, 0);
        let mut acl_keys = HashSet::from([acl::OPEN]);
        let end = loop {
            match parts.next_part()? {
                SnapshotPart::Lists { sessions: list, acls } => {
                    sessions = list.len();
                    acl_keys.extend(acls.iter().map(|(key, _)| *key));
                }
                SnapshotPart::Node(node) if !acl_keys.contains(&node.acl_key) => {
                    return Err(Unusable::Wrong(format!(
                        "the ACL of {:?} is missing because that ACL was set while the snapshot was being written",
                        node.path
                    )));
                }
                SnapshotPart::Node(node) => {
                    let path = path::key(&node.path);
                    if digest::is_counted(path) {
                        sum = sum + digest::Sum::of_node(path, node.data.as_deref(), &node.stat);
                    }
                    zxid = zxid.max(node.stat.mzxid).max(node.stat.pzxid);
                    modified_ms = modified_ms.max(node.stat.mtime);
                    znodes += 1;
                    znode_bytes += ZNODE_BYTES + (node.path.len() + node.data.as_ref().map_or(0, Bytes::len)) as u64;
                }
                SnapshotPart::End(end) => break end,
            }
        };
        let zxid = [end.last_zxid, end.digest.map(|stored| stored.zxid)].into_iter().flatten().fold(zxid, Zxid::max);
        if znodes == 0 {
            return Err(SnapshotError::NoRoot.into());
        }
        if zxid.epoch().0 > Epoch::LAST.0 - 2 * SKIPPED_EPOCHS {
            return Err(Unusable::Wrong(format!(
                "the epoch of the snapshot's zxid {zxid} is too close to the largest possible epoch"
            )));
        }
        let consistency = match end.digest.filter(|stored| stored.version == digest::VERSION && stored.tree != 0) {
            Some(stored) if sum.matches(stored.tree) => Consistency::Exact,
            Some(stored) if sum.contradicts(stored.tree) => Consistency::Fuzzy,
            Some(_) | None => Consistency::Unknown,
        };
        let acls = acl_keys.len() as u64;
        Ok(BackupFacts { modified_ms, znode_bytes, acls, zxid, digest: sum.utf8(), znodes, sessions, consistency })
    }

    /// About the memory that its tree needs. `size` is that of the file without compression.
    pub fn memory(&self, size: u64) -> u64 {
        let acl_bytes = size.saturating_sub(self.znode_bytes);
        DataSize::new(size, self.znodes).in_memory() + acl_bytes * ACL_COPIES + self.acls * ACL_OVERHEAD
    }

    /// The epoch after which a restored ensemble continues.
    pub fn accepted_epoch(&self) -> Epoch {
        Epoch(self.zxid.epoch().0 + SKIPPED_EPOCHS)
    }

    /// Like [`Self::accepted_epoch`], plus one for each minute of the backup's age. Empty data directories don't show
    /// which epochs an earlier restore of this backup has used, so only the clock can keep them apart.
    pub fn accepted_epoch_at(&self, now_ms: i64) -> Epoch {
        let minutes = if self.modified_ms == 0 { 0 } else { now_ms.saturating_sub(self.modified_ms) / 60_000 };
        Epoch((self.accepted_epoch().0 + minutes.clamp(0, MAX_AGE_EPOCHS)).min(Epoch::LAST.0 - SKIPPED_EPOCHS))
    }
}

impl fmt::Display for BackupFacts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let check = match self.consistency {
            Consistency::Exact => "digest matches",
            Consistency::Fuzzy => "snapshot taken during writes, so its last transactions may be incomplete",
            Consistency::Unknown => "no digest to check the data against",
        };
        write!(f, "zxid 0x{:x} (znodes: {}, sessions: {}), {check}", self.zxid.0, self.znodes, self.sessions)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_protocol::disk::body::{NodeSink as _, StatPersisted};
    use zebu_protocol::disk::snapshot::{SnapshotDigest, SnapshotWriter};

    fn open(bytes: &[u8]) -> Result<BackupFacts, Unusable> {
        BackupFacts::gather(SnapshotParts::of_stream(bytes, "backup".as_ref())?)
    }

    #[test]
    fn a_later_restore_gets_a_higher_epoch() {
        let mut writer = SnapshotWriter::begin::<Vec<_>>([], []);
        writer.node("", None, acl::OPEN, &StatPersisted { mtime: 600_000, ..StatPersisted::default() });
        let backup = open(&writer.finish(None)).expect("valid");
        let epochs = [0, 600_000, 900_000, i64::MAX].map(|now| backup.accepted_epoch_at(now).0);
        assert_eq!(epochs, [1000, 1000, 1005, 1000 + MAX_AGE_EPOCHS]);
    }

    #[test]
    fn the_digest_shows_whether_a_backup_is_exact() {
        let tree = Tree::new();
        for (stored, expected) in [
            (Some(tree.digest()), Consistency::Exact),
            (Some(tree.digest() + 1), Consistency::Fuzzy),
            (Some(0), Consistency::Unknown),
            (None, Consistency::Unknown),
        ] {
            let stored = stored.map(|tree| SnapshotDigest { zxid: Zxid(7), version: digest::VERSION, tree });
            let backup = open(&SnapshotWriter::around(&tree.write_body(), stored)).expect("valid");
            assert_eq!((backup.consistency, backup.digest, backup.znodes), (expected, tree.digest(), 4));
        }
    }

    #[test]
    fn a_backup_needs_its_acls_and_room_for_more_epochs() {
        for (acl_key, mzxid, expected) in [(5, 1, "the ACL of"), (acl::OPEN, i64::MAX, "largest possible epoch")] {
            let mut writer = SnapshotWriter::begin::<Vec<_>>([], []);
            writer.node("", None, acl_key, &StatPersisted { mzxid: Zxid(mzxid), ..StatPersisted::default() });
            let error = open(&writer.finish(None)).expect_err("refused").to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
