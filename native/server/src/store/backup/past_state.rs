//! Rebuilds the state at some point of the history from a data directory. Only reads files.

use crate::store::backup::Consistency;
use crate::store::dir::Folders;
use crate::store::kept;
use crate::store::log::reader::{LogReader, ReadError};
use crate::store::log::source::scan;
use crate::store::manifest;
use crate::store::replace::install;
use crate::store::snapshots::{self, Unusable};
use crate::store::start::explain::describe_fault;
use crate::support::files::{self, FileError, ReadAhead};
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};
use zebu_protocol::id::Zxid;
use zebu_protocol::recovery::manifest::{FilesState, Required};
use zebu_protocol::recovery::verdict::{Company, Findings, ReadHistory, Readable, Records};
use zebu_protocol::tree::{DigestCheck, Tree, digest};
use zebu_protocol::wire::snapshot_body::StatPersisted;
use zebu_protocol::wire::txn::{Txn, TxnHeader};

const NO_LIMIT: Zxid = Zxid(i64::MAX);

/// A point of the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Until {
    /// After the last transaction.
    End,
    /// After this transaction.
    Zxid(Zxid),
    /// Before the first transaction that is later than this, in milliseconds since 1970.
    Time(i64),
}

/// Why the state can't be rebuilt.
#[derive(Debug, thiserror::Error)]
pub enum PastStateError {
    /// A file can't be read.
    #[error(transparent)]
    File(#[from] FileError),
    /// The files are about to be replaced.
    #[error(
        "{}: the server stopped while copying the leader's data (zxid {}). Start the server so that it finishes the copy, \
         then run this command again", .0.display(), .1
    )]
    Installing(PathBuf, Zxid),
    /// A command has changed some of the files.
    #[error("{}: a command was interrupted while it changed these files. Run it again: `{}`", .0.display(), .1)]
    Unfinished(PathBuf, String),
    /// There is nothing to apply the log to.
    #[error(
        "{}: there is no valid snapshot; use the directory of another server, or copy one of its snapshots here. For \
         data of ZooKeeper 3.4, see \"A log without a snapshot\" in docs/data.md", .0.display()
    )]
    NoSnapshot(PathBuf),
    /// The folder was set aside after a routine failure.
    #[error(
        "{0}: this directory only has the proposals that a leader has dropped, and no snapshot. `zebu log dump {0}` \
         shows them. The server has all earlier data"
    )]
    OnlyProposals(String),
    /// The older files were purged or replaced.
    #[error(
        "{}: no valid snapshot is old enough for this zxid or time. Choose a later one, or use the directory of another \
         server or an older copy", .0.display()
    )]
    TooEarly(PathBuf),
    /// The history doesn't have this transaction.
    #[error("there is no transaction {:#x} in the log; the last one before it is {:#x}", .wanted.0, .last.0)]
    NoSuchZxid { wanted: Zxid, last: Zxid },
    /// Files are damaged or missing.
    #[error(
        "{fact}. Use the directory of another server. Or give up all later transactions, with `zebu backup FILE --from \
         DIR --until-zxid {:#x}`", .last.0
    )]
    Damaged { fact: String, last: Zxid },
    /// Every snapshot has parts of later transactions.
    #[error(
        "the data at {:#x} doesn't match its digest, or has parts of later transactions. Choose another zxid or time, \
         or accept this data with `zebu backup --allow-fuzzy`", .0.0
    )]
    Fuzzy(Zxid),
}

/// The state at a point of the history.
#[derive(Debug)]
pub struct PastState {
    /// The znodes and sessions.
    pub tree: Tree,
    /// Whether a digest in the files confirms the tree.
    pub consistency: Consistency,
    /// The last transaction in the tree, unless it came from the snapshot.
    pub last: Option<Txn>,
    /// The first transaction that is left out.
    pub next: Option<Txn>,
    /// What the operator should know about the files.
    pub warnings: Vec<String>,
}

/// Rebuilds the state at `until`. With `allow_fuzzy`, it need not match its digest.
pub fn rebuild(folders: &Folders, until: Until, allow_fuzzy: bool) -> Result<PastState, PastStateError> {
    if let Some(state) = install::pending(&folders.snapshots)? {
        return Err(PastStateError::Installing(folders.snapshots.clone(), state.zxid()));
    }
    let records = manifest::read_records(folders)?;
    if let FilesState::Unfinished(command) = &records.manifest.state {
        return Err(PastStateError::Unfinished(folders.snapshots.clone(), command.clone()));
    }
    if files::snapshots(&folders.snapshots)?.is_empty() && kept::has_only_proposals(&folders.logs) {
        return Err(PastStateError::OnlyProposals(folders.logs.display().to_string()));
    }

    let (known_upto, upto) = match until {
        Until::End => (NO_LIMIT, NO_LIMIT),
        Until::Zxid(zxid) => (zxid, zxid),
        Until::Time(time_ms) => {
            let (before, after) = zxids_around(&folders.logs, time_ms)?;
            (before, after.map_or(NO_LIMIT, |zxid| Zxid(zxid.0.saturating_sub(1))))
        }
    };
    let rebuild = Rebuild { folders, records: &records, until, known_upto, upto, allow_fuzzy };
    let mut state = rebuild.try_snapshots()?;
    if until == Until::End {
        state.warnings.extend(doubt_of_a_start(folders, &records, state.tree.applied()));
    }

    let last = state.tree.applied();
    match until {
        // One less than the first zxid of an epoch is no transaction, but its meaning is clear.
        Until::Zxid(wanted) if last != wanted && !state.is_directly_before(wanted.next()) => {
            Err(PastStateError::NoSuchZxid { wanted, last })
        }
        Until::Time(time_ms) if state.last.is_none() && has_znode(&state.tree, |stat| stat.mtime > time_ms) => {
            Err(PastStateError::TooEarly(folders.snapshots.clone()))
        }
        _ if state.consistency == Consistency::Fuzzy && !allow_fuzzy => Err(PastStateError::Fuzzy(last)),
        Until::End | Until::Zxid(_) | Until::Time(_) => Ok(state),
    }
}

/// Why a member would not start with the history up to `last`, although all of it can be read.
fn doubt_of_a_start(folders: &Folders, records: &Records, last: Zxid) -> Option<String> {
    let history = ReadHistory::Readable(Readable { last, has_snapshot: true, has_znodes: true, is_doubtful: false });
    let fault = Findings { records: records.clone(), history }.fault(Company::OtherVoters)?;
    Some(format!("{}; transactions may be missing", describe_fault(&fault, folders)))
}

impl PastState {
    /// Apache's server writes a snapshot while the tree changes. A deletion may leave no trace in it, so without a digest
    /// only the date of the file shows that it was complete before the next transaction.
    fn may_have_later_changes(&self, snapshot: &Path) -> bool {
        let is_too_new = |next: &Txn| !is_written_by(snapshot, next.header.time_ms);
        self.consistency == Consistency::Unknown && self.next.as_ref().is_some_and(is_too_new)
    }

    fn is_directly_before(&self, zxid: Option<Zxid>) -> bool {
        self.next.as_ref().is_some_and(|next| Some(next.header.zxid) == zxid)
    }
}

/// The first transaction in the logs that is later than `time_ms`, and before it the last one that is not, or zero.
fn zxids_around(log_dir: &Path, time_ms: i64) -> Result<(Zxid, Option<Zxid>), FileError> {
    let mut before = Zxid::ZERO;
    for (_, log) in files::logs(log_dir)? {
        let mut records = scan(&log, ReadAhead::On)?;
        while let Some(record) = records.next_record()? {
            if TxnHeader::peek(&record.entry).is_ok_and(|(header, _)| header.time_ms > time_ms) {
                return Ok((before, Some(record.zxid)));
            }
            before = record.zxid;
        }
    }
    Ok((before, None))
}

/// False if the file has no date that can be read.
fn is_written_by(file: &Path, time_ms: i64) -> bool {
    let time = UNIX_EPOCH.checked_add(Duration::from_millis(time_ms.try_into().unwrap_or(0)));
    let written = file.metadata().and_then(|metadata| metadata.modified());
    written.is_ok_and(|written| time.is_none_or(|time| written <= time))
}

fn has_znode(tree: &Tree, is_wanted: impl Fn(StatPersisted) -> bool) -> bool {
    tree.walk().any(|(path, node)| digest::is_counted(path) && is_wanted(node.stored_stat()))
}

struct Rebuild<'a> {
    folders: &'a Folders,
    records: &'a Records,
    until: Until,
    /// Up to this zxid, all transactions are known to be early enough.
    known_upto: Zxid,
    /// No transaction above this zxid is included.
    upto: Zxid,
    allow_fuzzy: bool,
}

impl Rebuild<'_> {
    /// Begins with the newest snapshot that is old enough. If that has parts of later transactions, an older one may
    /// still give the exact state.
    fn try_snapshots(&self) -> Result<PastState, PastStateError> {
        let dir = &self.folders.snapshots;
        let mut required = self.records.required().cloned().unwrap_or_default();
        let (mut warnings, mut found) = (Vec::new(), None);
        for (zxid, compression, path) in files::snapshots(dir)?.into_iter().rev() {
            // Even a snapshot that is not used shows how far the history went.
            required.list(zxid);
            if !self.is_old_enough(zxid, &path) {
                continue;
            }
            match snapshots::load(zxid, compression, &path, ReadAhead::On) {
                Ok((check, tree)) => match self.replay(check, tree, required.clone()) {
                    Ok(state) if state.consistency == Consistency::Fuzzy => found = found.or(Some(state)),
                    Ok(mut state) if state.may_have_later_changes(&path) => {
                        state.warnings.push(format!(
                            "{} may have later changes, and no digest can show that; check that no znodes are missing",
                            path.display()
                        ));
                        found = Some(state);
                    }
                    Ok(state) => {
                        found = Some(state);
                        break;
                    }
                    Err(PastStateError::Damaged { .. }) if found.is_some() => break,
                    Err(error) => return Err(error),
                },
                Err(Unusable::Wrong(why)) => warnings.push(format!("{}: invalid and skipped: {why}", path.display())),
                Err(Unusable::Unreadable(error)) => return Err(error.into()),
            }
        }

        let mut state = found.ok_or_else(|| match self.until {
            Until::End => PastStateError::NoSnapshot(dir.clone()),
            Until::Zxid(_) | Until::Time(_) => PastStateError::TooEarly(dir.clone()),
        })?;
        state.warnings.append(&mut warnings);
        Ok(state)
    }

    /// A snapshot has no time, and one from the leader has transactions that this server never logged. Then only the
    /// date of its file can show that they are early enough.
    fn is_old_enough(&self, zxid: Zxid, snapshot: &Path) -> bool {
        match self.until {
            Until::Time(time_ms) if zxid > self.known_upto => zxid <= self.upto && is_written_by(snapshot, time_ms),
            Until::End | Until::Zxid(_) | Until::Time(_) => zxid <= self.upto,
        }
    }

    fn replay(&self, mut check: DigestCheck, mut tree: Tree, required: Required) -> Result<PastState, PastStateError> {
        let mut reader = LogReader::new(&self.folders.logs, tree.applied(), required)?;
        reader.compare_with(self.records);
        let (mut last, mut warnings) = (None, Vec::new());
        let next = loop {
            let found = match reader.next_txn() {
                Ok(None) => reader.require_end().map(|()| None),
                found => found,
            };
            match found {
                Ok(Some((txn, _))) if txn.header.zxid <= self.upto => {
                    check.apply(&mut tree, &txn);
                    last = Some(txn);
                }
                Ok(next) => break next.map(|(txn, _)| txn),
                Err(error) if tree.applied() == self.upto => {
                    warnings.push(format!("after the last included transaction: {error}"));
                    break None;
                }
                Err(ReadError::File(error)) => return Err(error.into()),
                Err(error) => return Err(PastStateError::Damaged { fact: error.to_string(), last: tree.applied() }),
            }
        };
        warnings.extend(reader.possible_damage().map(|damage| format!("transactions may be missing: {damage}")));

        // A gap just before the point in time only shows in the digest of the next transaction.
        let (applied, agrees) = (tree.applied(), check.agrees());
        let mismatch = check.finish(&tree, next.iter().filter(|_| applied != self.upto));
        let has_log = last.is_some() || next.is_some();
        let is_ahead = || has_log && has_znode(&tree, |stat| stat.mzxid.max(stat.pzxid) > applied);
        let consistency = match (reader.check_digests(mismatch), agrees) {
            (Err(error), _) if !self.allow_fuzzy => {
                let last = mismatch.map_or(applied, |mismatch| mismatch.after);
                return Err(PastStateError::Damaged { fact: error.to_string(), last });
            }
            (Err(_), _) | (Ok(()), Some(false)) => Consistency::Fuzzy,
            (Ok(()), Some(true)) => Consistency::Exact,
            (Ok(()), None) if is_ahead() => Consistency::Fuzzy,
            (Ok(()), None) => Consistency::Unknown,
        };
        Ok(PastState { tree, consistency, last, next, warnings })
    }
}
