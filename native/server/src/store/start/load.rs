//! Starts with the data on disk. Finishes what a crash has left incomplete, and brings the manifest up to date.

use super::epoch_files::{self, Recorded};
use super::explain::explain_unmarked;
use super::survey::{Data, DiskSurvey};
use super::{StartCfg, StartError, Started};
use crate::metrics::Metrics;
use crate::store::dir::Folders;
use crate::store::log::reader::LogReader;
use crate::store::manifest::keeper::ManifestKeeper;
use crate::store::manifest::{self, Manifest};
use crate::store::replace::install;
use crate::store::{kept, log, old_markers, snapshots};
use crate::support::files::{self, FileError};
use std::sync::Arc;
use std::time::Instant;
use tracing::{info, warn};
use zebu_protocol::disk::txn_log::{HEADER_SIZE, LogEnd};
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::id::{Epoch, Zxid};
use zebu_protocol::recovery::manifest::FilesState;
use zebu_protocol::recovery::verdict::{Company, Fault, Load, Records};
use zebu_protocol::server::Recovered;
use zebu_protocol::tree::replay::Replayed;

pub(super) fn load(
    mut survey: DiskSurvey,
    verdict: Load,
    cfg: &StartCfg,
    metrics: &Metrics,
    begun: Instant,
) -> Result<Started, StartError> {
    // The core only gives this verdict for a history that could be read.
    let Some(data) = survey.data.take() else { return Err(StartError::Refused(survey.describe(&Fault::Unreadable))) };
    let (folders, records) = (&survey.folders, &survey.findings.records);
    report(folders, records, &data, &verdict, cfg);

    install::resume(folders)?;
    kept::remind(&folders.snapshots)?;
    if data.snapshot.is_none() {
        // Apache's server does not start without a snapshot either.
        snapshots::write_empty(&folders.snapshots, cfg.recovery.check_digests)?;
    }
    finish_logs(&data.reader)?;
    let manifest = Arc::new(update_manifest(folders, records, &data.reader, &verdict, cfg)?);

    let Replayed { tree, applied, tail } = data.replay.finish();
    let mut group = metrics.disk.lock();
    group.startup_snap_load_time.took(data.snapshot_time);
    group.startup_txns_loaded.add((applied.count + tail.len()) as u64);
    group.startup_txns_load_time.took(begun.elapsed().saturating_sub(data.snapshot_time));
    group.dbinittime.took(begun.elapsed());

    let recovered = Recovered {
        accepted: verdict.epochs.accepted,
        current: verdict.epochs.current,
        snapshot: tree.applied(),
        tree,
        replayed: applied,
        entries: tail,
        integrity: verdict.integrity,
    };
    Ok(Started { recovered, manifest, repair: None })
}

/// Logs what is unusual about this start.
fn report(folders: &Folders, records: &Records, data: &Data, verdict: &Load, cfg: &StartCfg) {
    let dir = folders.snapshots.display();
    if records.other_owner(cfg.id).is_some() {
        info!("{dir}: no ensemble relies on this directory, so it now belongs to server {}", cfg.id);
    }
    if data.snapshot.is_none() && data.reader.snapshot().is_some() {
        warn!(
            "{dir}: there is no snapshot, so the log is applied to an empty tree. Remove snapshot.trust.empty=true now, \
             because this setting can hide the loss of a snapshot"
        );
    }
    if let Some(damage) = data.reader.possible_damage() {
        warn!("{damage}; continuing, since a standalone server can't copy the data from elsewhere");
    }
    if records.manifest.state.damage().is_some() && !verdict.ends_repair {
        warn!(
            "{dir}: this server was damaged, and was a member of an ensemble. As a member it would give up its data for \
             a leader's. If it has the only copy, stop it and run `zebu data accept {}` before you add servers",
            cfg.config_word()
        );
    }

    let is_empty = data.reader.last() == Zxid::ZERO && verdict.epochs.current == Epoch(0);
    if is_empty {
        report_empty(verdict.integrity, cfg);
    }
}

fn report_empty(integrity: DiskIntegrity, cfg: &StartCfg) {
    if cfg.mark.exists() {
        info!("the data directory is empty and marked as new (file \"initialize\"): starting as a new server");
    } else if integrity.is_lost() {
        warn!("{}", explain_unmarked(cfg.company == Company::OtherVoters, cfg.config_word()));
    }
}

/// Ends each log file after its last complete record.
fn finish_logs(reader: &LogReader) -> Result<(), FileError> {
    let Some(((path, end), earlier)) = reader.file_ends().split_last() else { return Ok(()) };
    for (path, end) in earlier {
        // Apache's server leaves incomplete records in the file, and they stay there.
        if let LogEnd::Clean { at } = end {
            log::finish_old_file(path, *at, false)?;
        }
    }

    // A file without records would block the next file of the same name.
    if end.at() <= HEADER_SIZE {
        info!("{}: removing this log file because it contains no transaction", path.display());
        files::remove(path)?;
        return files::sync_dir(files::folder_of(path));
    }
    if let LogEnd::Clean { at } = end {
        return log::finish_old_file(path, *at, true);
    }

    warn!("{}: {end}; removing the incomplete write (normal after a crash, and in a copy)", path.display());
    log::cut(path, end.at())
}

fn update_manifest(
    folders: &Folders,
    records: &Records,
    reader: &LogReader,
    verdict: &Load,
    cfg: &StartCfg,
) -> Result<ManifestKeeper, FileError> {
    let stored = &records.manifest;
    let mut next = Manifest {
        claim: manifest::claim(folders, cfg.id, stored.claim.data_set),
        required: Some(reader.required().clone()),
        ..stored.clone()
    };
    if verdict.ends_repair || stored.state == FilesState::Clearing {
        next.state = FilesState::Normal;
    }

    let Recorded { accepted, current } = match &verdict.after_time_alone {
        // After a crash before the commit below, the manifest brings the later epochs back, and this is repeated.
        Some(lineage) => {
            info!("this member has run alone, but has written nothing; returning to epoch {}", verdict.epochs.current);
            next.lineage = (**lineage).clone();
            epoch_files::replace(&folders.snapshots, verdict.epochs)?
        }
        None => epoch_files::restore(&folders.snapshots, records, verdict.epochs)?,
    };
    next.accepted = accepted;
    next.current = current;

    // Usually the manifest on disk is still true, and the start needn't wait for the disk.
    let is_claimed = [Some(records.data), records.log].iter().flatten().all(|folder| folder.claim == Some(next.claim));
    let has_old_markers = folders.each().any(old_markers::exist);
    let is_still_true =
        is_claimed && !has_old_markers && verdict.after_time_alone.is_none() && next.state == stored.state;

    let keeper = ManifestKeeper::new(folders.clone(), stored.clone());
    if !is_still_true {
        keeper.commit(|manifest| *manifest = next)?;
    } else if next != *stored {
        keeper.add(|manifest| *manifest = next);
    }
    Ok(keeper)
}
