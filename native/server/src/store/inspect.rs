//! Finds the data directories that an operator names, and describes single files. Changes nothing.

use crate::store::dir::Folders;
use crate::store::log::source::FileSource;
use crate::store::manifest;
use crate::store::snapshots::SnapshotFile;
use crate::support::files::{self, FileError, ReadAhead};
use std::io::ErrorKind;
use std::path::{Component, Path, PathBuf};
use zebu_protocol::disk::txn_log::{HEADER_SIZE, LogEnd, LogRecord, LogScanner, LogSource as _};
use zebu_protocol::id::Zxid;
use zebu_protocol::tree::Tree;
use zebu_protocol::wire::jute::DecodeError;
use zebu_protocol::wire::txn::Txn;

/// The given folder is not a data directory, or this user may not look into it.
#[derive(Debug, thiserror::Error)]
#[error("{}: {}", .dir.display(), if *.is_denied { DENIED } else { NO_DATA })]
pub struct NoData {
    dir: PathBuf,
    is_denied: bool,
}

/// For a user who may not read a server's files.
pub const DENIED: &str = "permission denied; run this command as root or as the server's user";

const NO_DATA: &str = "not a data directory (it contains no log, snapshot or version-2 subdirectory). Specify the \
    directory that is set as dataDir in zoo.cfg, or its subdirectory version-2";

impl NoData {
    /// Whether the folder may have data that this user can't see.
    pub fn is_denied(&self) -> bool {
        self.is_denied
    }
}

impl Folders {
    /// Finds the folders of a dataDir and, if it differs, a dataLogDir. Both may also be given with `version-2`.
    ///
    /// # Errors
    /// One of them is not a data directory.
    pub fn find(data: &Path, data_log: Option<&Path>) -> Result<Folders, NoData> {
        let snapshots = version_2(data)?;
        let logs = data_log.map_or_else(|| Ok(snapshots.clone()), version_2)?;
        Ok(Folders { snapshots, logs })
    }
}

/// The data directory inside `dir` that is `original` or a copy of it. The longest matching end of the path is used,
/// because `dataDir` and `dataLogDir` may have the same last component.
pub fn find_inside(dir: &Path, original: &Path) -> Option<PathBuf> {
    let ends = (0..original.iter().count()).map(|skipped| original.iter().skip(skipped).collect::<PathBuf>());
    let inner = ends.filter(|end| end.components().all(|part| matches!(part, Component::Normal(_))));
    inner.map(|end| dir.join(end)).find(|found| version_2(found).is_ok())
}

fn version_2(dir: &Path) -> Result<PathBuf, NoData> {
    let below = dir.join("version-2");
    if is_closed(&below) {
        Err(NoData { dir: dir.into(), is_denied: true })
    } else if below.is_dir() {
        Ok(below)
    } else if manifest::exists(dir) || files::data_files(dir).is_ok_and(|files| !files.is_empty()) {
        Ok(dir.into())
    } else {
        Err(NoData { dir: dir.into(), is_denied: is_closed(dir) })
    }
}

fn is_closed(dir: &Path) -> bool {
    dir.read_dir().is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
}

/// A summary of a log file.
#[derive(Debug)]
pub struct LogFacts {
    /// The file.
    pub path: PathBuf,
    /// Its size in bytes, including preallocated space.
    pub size: u64,
    /// The number of complete records.
    pub records: u64,
    /// The zxids of the first and the last record.
    pub span: Option<(Zxid, Zxid)>,
    /// Gaps between consecutive records. They are valid only if a snapshot covers what is missing.
    pub holes: Vec<(Zxid, Zxid)>,
    /// The first complete record that is not a transaction.
    pub no_txn: Option<(usize, Zxid, DecodeError)>,
    /// How the records end.
    pub end: LogEnd,
}

impl LogFacts {
    /// Reads a file and calls `each` for every record. Ends early if `each` returns false.
    ///
    /// # Errors
    /// The file can't be read.
    pub fn gather(
        path: &Path,
        mut each: impl FnMut(&LogRecord, Result<&Txn, &DecodeError>) -> bool,
    ) -> Result<LogFacts, FileError> {
        let file = FileSource::open(path, ReadAhead::Off)?;
        let size = file.length() as u64;
        let mut scanner = LogScanner::open(file)?;
        let (mut records, mut span, mut holes, mut no_txn) = (0, None, Vec::new(), None);
        let end = loop {
            let Some(record) = scanner.next_record()? else {
                break scanner.end().cloned().unwrap_or(LogEnd::Clean { at: HEADER_SIZE });
            };
            records += 1;
            span = Some((span.map_or(record.zxid, |(first, _)| first), record.zxid));
            if let (false, Some(after)) = (record.continues(), record.after) {
                holes.push((after, record.zxid));
            }
            let txn = Txn::decode(record.entry.clone());
            let goes_on = each(&record, txn.as_ref());
            if let Err(error) = txn {
                no_txn.get_or_insert((record.at, record.zxid, error));
            }
            if !goes_on {
                break LogEnd::Clean { at: record.end };
            }
        };
        Ok(LogFacts { path: path.into(), size, records, span, holes, no_txn, end })
    }

    /// Whether every record is a transaction and no synced data is lost. An incomplete last record is normal after a
    /// crash.
    pub fn is_sound(&self) -> bool {
        self.no_txn.is_none() && !matches!(self.end, LogEnd::Damaged { .. })
    }
}

/// The content of a snapshot file.
#[derive(Debug)]
pub struct SnapshotFacts {
    /// The tree. Apache's server writes snapshots while the tree changes, so it may include later transactions.
    pub tree: Tree,
    /// The digest in the file and its zxid.
    pub digest: Option<(Zxid, i64)>,
}

impl SnapshotFacts {
    /// Reads a whole snapshot file, a pipe, or standard input for `-`.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn gather(path: &Path) -> Result<SnapshotFacts, String> {
        let file = SnapshotFile::given(path, &std::env::temp_dir()).map_err(|e| e.to_string())?;
        let (tree, end) = file.tree(file.named_zxid()).map_err(|e| e.to_string())?;
        Ok(SnapshotFacts { tree, digest: end.digest.map(|digest| (digest.zxid, digest.tree)) })
    }

    /// Whether the file's digest matches the tree; `None` if there is no digest or it belongs to another zxid.
    pub fn digest_agrees(&self) -> Option<bool> {
        let (zxid, sum) = self.digest?;
        (zxid == self.tree.applied() && sum != 0).then(|| self.tree.sum().matches(sum))
    }
}
