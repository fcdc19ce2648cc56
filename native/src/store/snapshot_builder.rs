//! Builds a new snapshot from the last one and the log, from files alone.
//!
//! Only znodes that the log's transactions touch are loaded into memory. All others are copied from the old snapshot's
//! file to the new one, so a large tree needs no more memory than a small one. If the transactions touch too many znodes,
//! only the first part of the log is applied, and the next snapshot continues from there.

use super::log_index::LogIndex;
use super::recovery::{LogReader, RecoveryError, Repair};
use super::snapshots::{self, Parts, SnapshotFile, Unusable};
use crate::files::{FileError, ReadAhead};
use crate::shared_tree::SharedTree;
use bytes::Bytes;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use zebu_core::disk::body::SnapshotNode;
use zebu_core::disk::names::{self, Compression};
use zebu_core::disk::snapshot::SnapshotPart;
use zebu_core::id::Zxid;
use zebu_core::tree::{DigestCheck, Touched, Tree, TreeLoader};
use zebu_core::wire::txn::Txn;

/// Why no snapshot was made.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotBuildError {
    /// The last snapshot or the log can't be read.
    #[error(transparent)]
    Read(#[from] RecoveryError),
    /// Files can't be listed or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// The log ends before the wanted zxid.
    #[error(
        "{dir}: the log ends at {last}, although transactions up to {wanted} had been written to disk",
        dir = dir.display()
    )]
    Short { dir: PathBuf, last: Zxid, wanted: Zxid },
    /// The last snapshot could be read the first time, but not the second time.
    #[error("can't reread the previous snapshot: {what}")]
    Changed { what: String },
    /// The snapshot process found a fault in the files.
    #[error("{0}")]
    Process(String),
    /// The snapshot process found that data is missing in the files.
    #[error("{0}")]
    Incomplete(String),
}

impl SnapshotBuildError {
    /// Whether the system was short of a resource, so that another try may succeed.
    pub fn is_shortage(&self) -> bool {
        match self {
            SnapshotBuildError::File(failure) | SnapshotBuildError::Read(RecoveryError::File(failure)) => {
                failure.is_shortage()
            }
            SnapshotBuildError::Read(_)
            | SnapshotBuildError::Short { .. }
            | SnapshotBuildError::Changed { .. }
            | SnapshotBuildError::Process(_)
            | SnapshotBuildError::Incomplete(_) => false,
        }
    }

    /// What is missing, if the files lack data although the disk works.
    pub fn missing_data(&self) -> Option<String> {
        match self {
            SnapshotBuildError::Read(
                error @ (RecoveryError::NoSnapshot { .. }
                | RecoveryError::Record { .. }
                | RecoveryError::Missing { .. }
                | RecoveryError::Digest { .. }),
            ) => Some(error.fact()),
            SnapshotBuildError::Short { .. } | SnapshotBuildError::Incomplete(_) => Some(self.to_string()),
            SnapshotBuildError::Read(_)
            | SnapshotBuildError::File(_)
            | SnapshotBuildError::Changed { .. }
            | SnapshotBuildError::Process(_) => None,
        }
    }

    /// What is wrong, and what the operator should do.
    pub fn with_advice(&self) -> String {
        match self {
            SnapshotBuildError::File(failure) => format!("{failure} ({})", failure.advice()),
            SnapshotBuildError::Read(_)
            | SnapshotBuildError::Short { .. }
            | SnapshotBuildError::Changed { .. }
            | SnapshotBuildError::Process(_)
            | SnapshotBuildError::Incomplete(_) => self.to_string(),
        }
    }
}

/// Which snapshot to make, and where.
#[derive(Clone, Debug)]
pub struct SnapshotJob {
    /// The folder of the snapshots.
    pub snapshot_dir: PathBuf,
    /// The folder of the log.
    pub log_dir: PathBuf,
    /// The last transaction that the new snapshot covers.
    pub upto: Zxid,
    /// How the file is compressed.
    pub compression: Compression,
    /// How much memory the work may use.
    pub budget: Budget,
    /// `digest.enabled`.
    pub check_digests: bool,
    /// The server's tree. It is only used if the files lack data.
    pub tree: Option<SharedTree>,
}

impl SnapshotJob {
    /// Like [`build`], and checks the result against the digests in the log.
    pub fn build(&self, cancelled: &AtomicBool) -> Result<Option<NewState>, SnapshotBuildError> {
        let built = build(&self.snapshot_dir, &self.log_dir, self.upto, self.budget, cancelled)?;
        match built.as_ref().and_then(|built| built.check.mismatch()).filter(|_| self.check_digests) {
            Some(mismatch) => Err(RecoveryError::Digest { dir: self.log_dir.clone(), mismatch }.into()),
            None => Ok(built),
        }
    }

    /// The path of a snapshot at `zxid`.
    pub fn path(&self, zxid: Zxid) -> PathBuf {
        self.snapshot_dir.join(names::snapshot(zxid, self.compression))
    }
}

/// How many bytes of memory the touched znodes may take. Half the size of the old snapshot's file is allowed too if that
/// is more: about a quarter of what the server's tree takes.
#[derive(Clone, Copy, Debug)]
pub struct Budget(pub u64);

impl Budget {
    /// Enough for the transactions between two snapshots, unless very many znodes are created.
    pub const USUAL: Budget = Budget(64 << 20);
    /// No limit.
    pub const ANY: Budget = Budget(u64::MAX);
}

/// The state of a new snapshot.
#[derive(Debug)]
pub struct NewState {
    /// The zxid of the old snapshot.
    pub from: Zxid,
    /// The tree, without the znodes that have not changed since the old snapshot.
    tree: Tree,
    check: DigestCheck,
    touched: Touched,
    /// How many znodes have not changed.
    left_out: u64,
    base: SnapshotFile,
}

impl NewState {
    /// The zxid of the state.
    pub fn zxid(&self) -> Zxid {
        self.tree.applied()
    }

    /// The state's digest.
    pub fn digest(&self) -> i64 {
        self.tree.digest()
    }

    /// The number of znodes.
    pub fn znodes(&self) -> u64 {
        self.tree.len() as u64 + self.left_out
    }

    /// Writes the whole snapshot file, piece by piece.
    ///
    /// # Errors
    /// The old snapshot can't be read again.
    pub fn write_file(&mut self, piece: impl FnMut(Bytes)) -> Result<(), Unusable> {
        let mut left_out = LeftOut::new(&self.base, &mut self.touched)?;
        self.tree.write_file_with(|| left_out.next_node(), piece)
    }
}

/// Iterates over the znodes of the old snapshot that the transactions do not touch.
struct LeftOut<'a> {
    parts: Parts<'a>,
    touched: &'a mut Touched,
}

impl LeftOut<'_> {
    fn new<'a>(base: &'a SnapshotFile, touched: &'a mut Touched) -> Result<LeftOut<'a>, FileError> {
        Ok(LeftOut { parts: base.parts()?, touched })
    }

    fn next_node(&mut self) -> Result<Option<SnapshotNode>, Unusable> {
        loop {
            match self.parts.next_part()? {
                SnapshotPart::Node(node) if !self.touched.has(&node) => return Ok(Some(node)),
                SnapshotPart::Lists { .. } | SnapshotPart::Node(_) => {}
                SnapshotPart::End(_) => return Ok(None),
            }
        }
    }
}

/// Builds the state at `upto`, which the log has to reach. If there is already a later snapshot, the result is that one.
/// If the `budget` is too small, the result is an earlier state, but later than the last snapshot. `Ok(None)` if it was
/// cancelled. The caller has to check the digest.
///
/// # Errors
/// The files are damaged or can't be read.
pub fn build(
    snapshot_dir: &Path,
    log_dir: &Path,
    upto: Zxid,
    budget: Budget,
    cancelled: &AtomicBool,
) -> Result<Option<NewState>, SnapshotBuildError> {
    let mut reached = upto;
    let built = snapshots::newest_with(snapshot_dir, |from, compression, path| {
        let half = fs::metadata(path).map_err(FileError::new("can't read", path))?.len() / 2;
        let most = usize::try_from(budget.0.max(half)).unwrap_or(usize::MAX);
        let mut touched = Touched::new();
        let read = for_each(log_dir, from, upto, cancelled, |txn| {
            touched.add(txn);
            touched.size() < most
        });
        match read {
            Ok(last) => reached = last,
            Err(error) => return Ok(Err(error)),
        }
        load((from, compression, path), touched, cancelled).map(Ok)
    });
    let Some(built) = built.map_err(RecoveryError::from)? else {
        return Err(RecoveryError::NoSnapshot { log: log_dir.into() }.into());
    };
    let Some(mut built) = built? else { return Ok(None) };
    let NewState { from, tree, check, touched, base, .. } = &mut built;
    for_each(log_dir, *from, reached, cancelled, |txn| {
        check.apply(tree, txn);
        true
    })?;
    if tree.quotas().next().is_some() {
        // Only after the last transaction, which may have set a quota.
        let changed = |error: Unusable| SnapshotBuildError::Changed { what: error.to_string() };
        let mut left_out = LeftOut::new(base, touched)?;
        while let Some(node) = left_out.next_node().map_err(changed)? {
            tree.count_left_out(&node);
        }
    }
    Ok((!cancelled.load(Relaxed)).then_some(built))
}

/// Loads the touched znodes of a snapshot into memory.
fn load(
    (from, compression, path): (Zxid, Compression, &Path),
    mut touched: Touched,
    cancelled: &AtomicBool,
) -> Result<Option<NewState>, Unusable> {
    let base = SnapshotFile::open(path, compression, ReadAhead::Off)?;
    loop {
        touched.begin_again();
        let (mut parts, mut left_out) = (base.parts()?, 0);
        let mut loader = TreeLoader::new::<Vec<_>>(&[], &[]);
        let end = loop {
            match parts.next_part()? {
                SnapshotPart::Lists { sessions, acls } => loader = TreeLoader::new(&sessions, &acls),
                SnapshotPart::Node(node) => match touched.has(&node) {
                    true if touched.missed_some() => {}
                    true => loader.add(&node)?,
                    false => {
                        loader.leave_out(&node);
                        left_out += 1;
                    }
                },
                SnapshotPart::End(end) => break end,
            }
            if cancelled.load(Relaxed) {
                return Ok(None);
            }
        };
        drop(parts);
        if !touched.missed_some() {
            let tree = loader.finish(from)?;
            let check = DigestCheck::new(&tree, end.digest);
            return Ok(Some(NewState { from, tree, check, touched, left_out, base }));
        }
    }
}

/// Calls `each` for the log's transactions after `from`, up to `upto`. Ends early if `each` returns false or if it is
/// cancelled. Returns the zxid of the last transaction.
fn for_each(
    log_dir: &Path,
    from: Zxid,
    upto: Zxid,
    cancelled: &AtomicBool,
    mut each: impl FnMut(&Txn) -> bool,
) -> Result<Zxid, SnapshotBuildError> {
    let mut last = from;
    if last >= upto {
        return Ok(last);
    }
    let mut reader = LogReader::new(log_dir, Some(from), LogIndex::read_own(log_dir)?)?;
    while last < upto {
        if cancelled.load(Relaxed) {
            return Ok(last);
        }
        let Some((txn, _)) = reader.next_txn(Repair::No)?.filter(|(txn, _)| txn.header.zxid <= upto) else {
            return Err(SnapshotBuildError::Short { dir: log_dir.into(), last, wanted: upto });
        };
        last = txn.header.zxid;
        if !each(&txn) {
            break;
        }
    }
    Ok(last)
}
