//! The first step of a start: reads the manifest, the newest snapshot and the log after it. It changes nothing.

use super::replay_memory::ReplayMemory;
use crate::config_file::RecoveryCfg;
use crate::store::dir::Folders;
use crate::store::log::reader::{LogReader, ReadError};
use crate::store::log::source::FileSource;
use crate::store::replace::install;
use crate::store::{manifest, pipeline, snapshots};
use crate::support::files::{self, FileError, ReadAhead};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use zebu_protocol::disk::survey::{Survey, survey_sources};
use zebu_protocol::id::{SessionId, Zxid};
use zebu_protocol::recovery::manifest::Required;
use zebu_protocol::recovery::verdict::{Findings, ReadHistory, Readable, Records};
use zebu_protocol::tree::replay::Replay;
use zebu_protocol::tree::{DigestCheck, Tree};
use zebu_protocol::wire::txn::{Txn, TxnBody};

/// What is on a server's disks.
#[derive(Debug)]
pub struct DiskSurvey {
    /// Where it is.
    pub folders: Folders,
    /// What the core needs for its verdict.
    pub findings: Findings,
    /// The data, if all of it can be read.
    pub data: Option<Data>,
    /// Why the history counts as unreadable.
    pub damage: Option<ReadError>,
}

/// The newest valid snapshot, and the log after it.
#[derive(Debug)]
pub struct Data {
    /// The zxid of the snapshot. Without one, the log is applied to an empty tree.
    pub snapshot: Option<Zxid>,
    /// The tree and the last transactions.
    pub replay: Replay,
    /// The reader, at the end of the log.
    pub reader: LogReader,
    /// The open sessions, as long as no znode has ever been written.
    pub(super) only_sessions: Option<BTreeSet<SessionId>>,
    pub(super) snapshot_time: Duration,
}

/// A snapshot that is loaded, and the log after it.
pub struct Opened {
    /// The zxid of the snapshot, if one was loaded.
    pub snapshot: Option<Zxid>,
    /// Its tree.
    pub tree: Tree,
    /// The check for the digests in the log.
    pub check: DigestCheck,
    /// The log.
    pub reader: LogReader,
}

impl DiskSurvey {
    /// Reads everything that a start needs. A folder that doesn't exist counts as empty.
    ///
    /// # Errors
    /// A file can't be read. Damage is no error.
    pub fn of(folders: &Folders, cfg: RecoveryCfg, read_ahead: ReadAhead) -> Result<DiskSurvey, FileError> {
        let records = read_records(folders)?;
        let mut data = None;
        let checked = read_data(folders, &records, cfg, read_ahead).and_then(|found| {
            let found = data.insert(found);
            if cfg.check_digests {
                found.reader.check_digests(found.replay.mismatch())?;
            }
            Ok(found.summary())
        });

        let (history, damage) = match checked {
            Ok(readable) => (ReadHistory::Readable(readable), None),
            Err(ReadError::File(error)) => return Err(error),
            Err(damage) => (ReadHistory::Unreadable(find_end(folders, &records, read_ahead)?), Some(damage)),
        };
        Ok(DiskSurvey { folders: folders.clone(), findings: Findings { records, history }, data, damage })
    }
}

impl Data {
    fn summary(&self) -> Readable {
        Readable {
            last: self.reader.last(),
            has_snapshot: self.reader.snapshot().is_some(),
            has_znodes: self.only_sessions.is_none(),
            is_doubtful: self.reader.possible_damage().is_some(),
        }
    }
}

fn read_records(folders: &Folders) -> Result<Records, FileError> {
    let mut records = manifest::read_records(folders)?;
    // As soon as the file of a leader's state has its name, only it counts.
    if let Some(state) = install::pending(&folders.snapshots)? {
        records.manifest.required = Some(Required::default());
        records.data.newest_snapshot = Some(state.zxid());
    }
    Ok(records)
}

/// Loads the newest valid snapshot, or else an empty tree, and opens the log after it.
///
/// # Errors
/// There are snapshots, but none is valid.
pub fn open_newest(
    folders: &Folders,
    records: &Records,
    cfg: RecoveryCfg,
    read_ahead: ReadAhead,
) -> Result<Opened, ReadError> {
    let required = records.required().cloned().unwrap_or_default();
    if let Some(state) = install::pending(&folders.snapshots)? {
        let (check, tree) = state.load(read_ahead)?;
        let reader = LogReader::of_files(&folders.logs, Vec::new(), Some(state.zxid()), required, read_ahead);
        return Ok(Opened { snapshot: Some(state.zxid()), tree, check, reader });
    }

    let newest = files::if_present(&folders.snapshots, |dir| snapshots::newest(dir, read_ahead))?;
    let snapshot = newest.as_ref().map(|(_, tree)| tree.applied());
    let (check, tree) = newest.unwrap_or_else(|| (DigestCheck::new(&Tree::new(), None), Tree::new()));
    let logs = files::if_present(&folders.logs, |dir| files::logs_after(dir, tree.applied()))?;

    // Servers before ZooKeeper 3.5 made their first snapshot only after many transactions. But if the start of the log is
    // missing, there was a snapshot.
    let is_trusted = cfg.trust_empty && logs.first().is_some_and(|(first, _)| first.follows(Zxid::ZERO));
    let from = snapshot.or(is_trusted.then_some(Zxid::ZERO));
    let mut reader = LogReader::of_files(&folders.logs, logs, from, required, read_ahead);
    reader.compare_with(records);
    Ok(Opened { snapshot, tree, check, reader })
}

fn read_data(folders: &Folders, records: &Records, cfg: RecoveryCfg, read_ahead: ReadAhead) -> Result<Data, ReadError> {
    let begun = Instant::now();
    let Opened { snapshot, tree, check, mut reader } = open_newest(folders, records, cfg, read_ahead)?;
    let snapshot_time = begun.elapsed();

    // A newer snapshot that is damaged may have had znodes.
    let may_have_znodes = tree.has_stored_znodes() || snapshot < records.data.newest_snapshot;
    let mut only_sessions = (!may_have_znodes).then(|| tree.sessions().keys().copied().collect());

    let mut replay = Replay::with_check(tree, check);
    let mut memory = ReplayMemory::default();
    let apply = |(txn, entry): (Txn, Bytes)| {
        follow_sessions(&mut only_sessions, &txn);
        memory.check(entry.len(), replay.tree_mut());
        replay.push(txn, entry);
    };
    pipeline::run(|| reader.next_txn(), |(_, entry)| entry.len(), apply)?;
    Ok(Data { snapshot, replay, reader, only_sessions, snapshot_time })
}

fn follow_sessions(only_sessions: &mut Option<BTreeSet<SessionId>>, txn: &Txn) {
    let Some(sessions) = only_sessions else { return };
    match &txn.body {
        TxnBody::CreateSession { .. } => _ = sessions.insert(txn.header.session),
        TxnBody::CloseSession { .. } => _ = sessions.remove(&txn.header.session),
        body if body.writes_znodes() => *only_sessions = None,
        _ => {}
    }
}

/// Finds out how far a damaged history went.
fn find_end(folders: &Folders, records: &Records, read_ahead: ReadAhead) -> Result<Survey, FileError> {
    let mut logs = Vec::new();
    for (first, path) in files::if_present(&folders.logs, files::logs)? {
        logs.push((first, FileSource::open(&path, read_ahead)?));
    }

    let epochs = records.certain_epochs().map(|epochs| (epochs.accepted, epochs.current));
    survey_sources(records.data.newest_snapshot.unwrap_or(Zxid::ZERO), logs, epochs)
}
