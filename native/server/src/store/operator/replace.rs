//! `zebu data reset` and `zebu restore`: set all data of a stopped server aside, and put nothing or a backup in its place.

use super::{OperatorError, has_data, lock, move_log, unfinished};
use crate::config_file::ZooCfg;
use crate::platform::file::{copy_access, open_to_sync};
use crate::store::dir::{Dirs, Folders};
use crate::store::manifest::{self, Manifest};
use crate::store::replace::install;
use crate::store::spare_room;
use crate::store::thread::request::is_empty;
use crate::store::used_mark::UsedMark;
use crate::store::{epochs, kept, snapshots};
use crate::support::files::{self, FileError};
use std::path::{Path, PathBuf};
use zebu_protocol::disk::names::{self, Compression};
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::lineage::Lineage;
use zebu_protocol::recovery::manifest::{FilesState, Required};
use zebu_protocol::recovery::verdict::{EpochFile, Mismatch, Records};
use zebu_protocol::tree::Tree;

/// The name of a restored snapshot until the old files are gone. A start removes such a file.
const STAGED: &str = "snapshot.restored.tmp";

/// The locked folders of a stopped server. No file has been changed yet.
#[derive(Debug)]
pub struct Replacement {
    /// `None` if the configuration is not valid for any server.
    id: Option<ServerId>,
    dirs: Dirs,
    records: Records,
    has_data: bool,
}

/// What emptied folders are for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// They get the data of a leader, or a backup.
    OtherData,
    /// They are marked as new.
    NewTree,
}

/// The data that a restore writes.
#[derive(Debug)]
pub struct Restored<'a> {
    /// The znodes and sessions.
    pub tree: &'a Tree,
    /// The epoch after which the server continues.
    pub accepted: Epoch,
    /// Shows that the history begins with this restore.
    pub lineage: Lineage,
    /// The compression of the snapshot.
    pub compression: Compression,
}

impl Replacement {
    /// Locks the folders, and reads what they contain.
    ///
    /// # Errors
    /// The server is running, or its log is on its way to another folder.
    pub fn plan(cfg: &ZooCfg) -> Result<Replacement, OperatorError> {
        let (dirs, records) = lock(cfg, Folders::of(&cfg.data_dir, &cfg.data_log_dir))?;
        Replacement::of(Some(cfg.id), dirs, records)
    }

    /// Like [`Replacement::plan`], for a server whose id and members are unknown.
    ///
    /// # Errors
    /// As there.
    pub fn plan_without_config(folders: &Folders) -> Result<Replacement, OperatorError> {
        Replacement::of(None, Dirs::lock_existing(folders)?, manifest::read_records(folders)?)
    }

    fn of(id: Option<ServerId>, dirs: Dirs, records: Records) -> Result<Replacement, OperatorError> {
        // These folders may not have all logs, so not all could be set aside.
        if let Some(command) = unfinished(&records).filter(|command| command.starts_with(move_log::COMMAND)) {
            return Err(OperatorError::Unfinished(command.into()));
        }

        let has_data = has_data(&records) || install::pending(&dirs.folders.snapshots)?.is_some();
        Ok(Replacement { id, dirs, records, has_data })
    }

    /// The folders.
    pub fn folders(&self) -> &Folders {
        &self.dirs.folders
    }

    /// Their manifest.
    pub fn manifest(&self) -> &Manifest {
        &self.records.manifest
    }

    /// Whether they have a snapshot or a log.
    pub fn has_data(&self) -> bool {
        self.has_data
    }

    /// The folders that have a snapshot or a log.
    pub fn folders_with_data(&self) -> Vec<&Path> {
        let Folders { snapshots, logs } = self.folders();
        let all = [(Some(self.records.data), snapshots), (self.records.log, logs)];
        let filled = all.into_iter().filter(|(folder, _)| folder.is_some_and(|folder| folder.has_data()));
        filled.map(|(_, dir)| dir.as_path()).collect()
    }

    /// A warning if the server has had files that are not here. They can't be set aside, and may come back.
    pub fn warning(&self) -> Option<String> {
        let dir = match self.records.mismatch()? {
            Mismatch::NoLogs if self.folders().are_two() => &self.folders().logs,
            Mismatch::NoSnapshots => &self.folders().snapshots,
            Mismatch::NoLogs | Mismatch::OtherDataSet => return None,
        };
        Some(format!(
            "{}: this server has had files here. If their disk is only not mounted, mount it and run this command again",
            dir.display()
        ))
    }

    /// Whether nothing shows that a server has had data or made a promise here.
    pub fn is_blank(&self) -> bool {
        let Records { manifest, accepted, current, .. } = &self.records;
        let has_epochs =
            *accepted != EpochFile::Missing || *current != EpochFile::Missing || manifest.accepted.is_some();
        let has_floor = manifest.required.as_ref().is_some_and(|required| required.floor() > Zxid::ZERO);
        !self.has_data && !has_epochs && !has_floor && manifest.state == FilesState::Normal
    }

    /// Whether a command that begins with these words was interrupted.
    pub fn continues(&self, command: &str) -> bool {
        unfinished(&self.records).is_some_and(|unfinished| unfinished.starts_with(command))
    }

    /// Leaves the folders without data. Returns the folder in which the old data is kept.
    ///
    /// # Errors
    /// A file can't be written. `command` can then be repeated.
    pub fn empty(mut self, command: &str, purpose: Purpose) -> Result<Option<PathBuf>, OperatorError> {
        spare_room::release(self.folders())?;
        self.dirs.create_missing()?;
        install::resume(self.folders())?;
        let (mut next, kept) = self.set_aside(command, Zxid::ZERO)?;

        epochs::remove(&self.folders().snapshots)?;
        if purpose == Purpose::NewTree {
            self.used_mark().remove()?;
            self.folders().new_mark().write()?;
        }
        self.finish(&mut next)?;
        Ok(kept)
    }

    /// Puts a backup in place of the data. Returns the folder in which the old data is kept.
    ///
    /// # Errors
    /// A file can't be written. `command` can then be repeated.
    pub fn restore(mut self, command: &str, restored: Restored<'_>) -> Result<Option<PathBuf>, OperatorError> {
        let Restored { tree, accepted, lineage, compression } = restored;
        spare_room::release(self.folders())?;
        self.dirs.create_missing()?;
        install::resume(self.folders())?;

        // If the disk is too small, the old data is still in place.
        let dir = &self.folders().snapshots;
        let staged = dir.join(STAGED);
        snapshots::write_as(&staged, tree, compression, 0)?;
        copy_access_of_snapshots(dir, &staged)?;

        let zxid = tree.applied();
        let (mut next, kept) = self.set_aside(command, zxid)?;
        next.accepted = Some(epochs::write(dir, epochs::ACCEPTED, accepted)?);
        next.current = Some(epochs::write(dir, epochs::CURRENT, zxid.epoch())?);
        files::rename(&staged, &dir.join(names::snapshot(zxid, compression)))?;

        if !is_empty(tree) {
            self.used_mark().write()?;
        }

        next.required = Some(Required::only(zxid));
        next.lineage = lineage;
        self.finish(&mut next)?;
        Ok(kept)
    }

    fn used_mark(&self) -> UsedMark {
        UsedMark::of(files::folder_of(&self.folders().snapshots))
    }

    /// Moves all snapshots and logs into a folder of their own. Returns the manifest, which no longer knows of them.
    fn set_aside(&self, command: &str, zxid: Zxid) -> Result<(Manifest, Option<PathBuf>), FileError> {
        let folders = self.folders();
        let kept = kept::keep_all(folders, zxid)?;

        // The members are not data: without them, the server could found an ensemble with an old list.
        let Manifest { sequence, claim, members, .. } = self.records.manifest.clone();
        let mut next =
            Manifest { sequence, claim, members, state: FilesState::Unfinished(command.into()), ..Manifest::default() };
        manifest::write(folders, &mut next)?;

        folders.new_mark().remove()?;
        for dir in folders.each() {
            files::data_files(dir)?.iter().try_for_each(|(_, file)| files::remove(file))?;
            files::sync_dir(dir)?;
        }
        Ok((next, kept))
    }

    fn finish(&self, next: &mut Manifest) -> Result<(), FileError> {
        // If a disk was not mounted, its old files must not count as a part of the new data.
        next.claim = manifest::claim(self.folders(), self.id, None);
        next.state = FilesState::Normal;
        manifest::write(self.folders(), next)
    }
}

/// Gives `file` the mode and the owner of the newest snapshot in `dir`, if there is one.
fn copy_access_of_snapshots(dir: &Path, file: &Path) -> Result<(), FileError> {
    let Some((.., newest)) = files::snapshots(dir)?.pop() else { return Ok(()) };
    let model = newest.metadata().map_err(FileError::new("can't get the attributes of", &newest))?;
    open_to_sync(file)
        .and_then(|opened| copy_access(&model, &opened))
        .map_err(FileError::new("can't set the mode of", file))
}
