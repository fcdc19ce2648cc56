//! `zebu data move-log`: moves the log of a stopped server into another directory, and names that in its `zoo.cfg`.
//!
//! All files are copied and compared before anything else changes. An original is only removed when its copy is durable
//! and has its name.

use super::{OperatorError, lock, unfinished};
use crate::config_file::{ZooCfg, log_dir};
use crate::platform::file::{FileExt as _, SyncExt as _, create_dirs, free_space, used_space};
use crate::platform::page_cache;
use crate::store::dir::{Dirs, Folders};
use crate::store::manifest::{self, Manifest};
use crate::store::spare_room;
use crate::store::start::explain::{ConfigWord, describe_fault};
use crate::store::{kept, old_markers};
use crate::support::files::{self, AT_ONCE, FileError};
use std::fs::{self, File};
use std::io;
use std::path::{Component, Path, PathBuf};
use zebu_protocol::id::ServerId;
use zebu_protocol::recovery::manifest::FilesState;
use zebu_protocol::recovery::verdict::{Fault, Records};

/// The beginning of this command, as the manifest names it while it is unfinished.
pub(super) const COMMAND: &str = "zebu data move-log";

/// The folder for the copies until all are complete. No server reads it.
const STAGING: &str = "moved.tmp";

/// A move that has been checked. No file has been changed yet.
#[derive(Debug)]
pub struct LogMove {
    /// The files, relative to the folder of the log: the logs, and those that were set aside with them.
    pub files: Vec<PathBuf>,
    /// The disk space that they take.
    pub bytes: u64,
    /// Whether `zoo.cfg` has to change.
    pub edits_config: bool,
    /// The folders before the move.
    source: Dirs,
    /// The folders after the move.
    target: Folders,
    manifest: Manifest,
    owner: ServerId,
    command: String,
    config: PathBuf,
}

impl LogMove {
    /// Checks a move to the directory `to`. `from` is the present directory of the log, if `zoo.cfg` no longer names it.
    ///
    /// # Errors
    /// See [`OperatorError`].
    pub fn plan(cfg: &ZooCfg, to: &Path, from: Option<&Path>) -> Result<LogMove, OperatorError> {
        let to = as_setting(to)?;
        let from = from.map(as_setting).transpose()?;
        let mut command = format!("{COMMAND} {} {}", ConfigWord(Some(&cfg.file)), ConfigWord(Some(&to)));
        if let Some(from) = &from {
            command += &format!(" --from {}", ConfigWord(Some(from)));
        }

        let target = Folders::of(&cfg.data_dir, &to);
        let (source, records) = lock(cfg, find_source(cfg, &target, from.as_deref())?)?;
        let mut plan = LogMove {
            files: Vec::new(),
            bytes: 0,
            edits_config: !is_same_place(&cfg.data_log_dir, &to),
            source,
            target,
            manifest: records.manifest.clone(),
            owner: records.manifest.claim.owner.unwrap_or(cfg.id),
            command,
            config: cfg.file.clone(),
        };
        plan.list_files()?;

        match unfinished(&records) {
            Some(earlier) if earlier == plan.command => plan.require_copies()?,
            Some(earlier) => return Err(OperatorError::Unfinished(earlier.into())),
            None if plan.is_in_place() => {}
            None => {
                plan.require_whole(&records)?;
                plan.require_free_target()?;
            }
        }
        Ok(plan)
    }

    /// The folder that has the log now.
    pub fn from(&self) -> &Path {
        &self.source.folders.logs
    }

    /// The folder that gets it.
    pub fn to(&self) -> &Path {
        &self.target.logs
    }

    /// The new value of `dataLogDir`. `None` if the log goes to the snapshots.
    pub fn log_dir(&self) -> Option<&Path> {
        self.target.are_two().then(|| files::folder_of(self.to()))
    }

    /// Whether there is nothing to do.
    pub fn is_done(&self) -> bool {
        self.is_in_place() && !self.edits_config && !self.is_unfinished()
    }

    fn is_in_place(&self) -> bool {
        is_same_place(self.from(), self.to())
    }

    fn is_unfinished(&self) -> bool {
        matches!(self.manifest.state, FilesState::Unfinished(_))
    }

    fn list_files(&mut self) -> Result<(), FileError> {
        let from = self.from().to_owned();
        if self.is_in_place() || !from.exists() {
            return Ok(());
        }

        let mut found: Vec<_> = files::logs(&from)?.into_iter().map(|(_, path)| path).collect();
        // Beside the snapshots, such a folder is complete by itself and can stay.
        if self.source.folders.are_two() {
            for folder in kept::folders_with_renamed(&from)? {
                found.extend(files::listing(&folder)?.into_iter().map(|(_, path)| path).filter(|path| path.is_file()));
            }
        }

        for path in found {
            self.bytes += used_space(&path.metadata().map_err(FileError::new("can't get the attributes of", &path))?);
            self.files.extend(path.strip_prefix(&from).map(PathBuf::from));
        }
        Ok(())
    }

    fn require_whole(&self, records: &Records) -> Result<(), OperatorError> {
        let folders = &self.source.folders;
        if !folders.snapshots.exists() && !folders.new_mark().exists() {
            return Err(OperatorError::Refused(format!(
                "{}: there is no data. Check that its disk is mounted. For a new server, just set dataLogDir",
                folders.snapshots.display()
            )));
        }

        let fault = match (records.mismatch(), records.manifest.state.damage()) {
            (Some(mismatch), _) => Fault::Mismatch(mismatch),
            (None, Some(damage)) => Fault::RepairOpen(damage.into()),
            (None, None) => return Ok(()),
        };
        Err(OperatorError::Refused(describe_fault(&fault, folders)))
    }

    fn require_free_target(&self) -> Result<(), OperatorError> {
        let to = self.to();
        let has_files = if self.target.are_two() {
            !files::if_present(to, files::data_files)?.is_empty()
        } else {
            !files::logs(to)?.is_empty()
        };
        if has_files {
            return Err(OperatorError::Refused(format!(
                "{}: this directory already has logs or snapshots. Choose another one, or move these away",
                to.display()
            )));
        }

        // The copies of an interrupted try are removed first, so they may make the difference.
        let disk = to.ancestors().find(|dir| dir.exists()).unwrap_or(to);
        let free = free_space(disk).map_err(FileError::new("can't get the free space of", disk))?;
        if free < self.bytes && !to.join(STAGING).exists() {
            return Err(OperatorError::Refused(format!(
                "{}: the log takes {} bytes, but only {free} are free there. Run `zebu purge` first, or choose another disk",
                disk.display(),
                self.bytes
            )));
        }
        Ok(())
    }

    /// After an interruption, the machine may have started without the new disk.
    fn require_copies(&self) -> Result<(), OperatorError> {
        let is_copied = |file: &PathBuf| self.to().join(file).exists() || self.to().join(STAGING).join(file).exists();
        if manifest::exists(self.to()) && self.files.iter().all(is_copied) {
            return Ok(());
        }
        Err(OperatorError::Refused(format!(
            "{}: the files that the interrupted move has copied are missing. Mount that disk, and try again",
            self.to().display()
        )))
    }

    /// Moves the files, and edits `zoo.cfg`.
    ///
    /// # Errors
    /// A file can't be read or written. The command can then be repeated.
    pub fn carry_out(mut self) -> Result<(), OperatorError> {
        spare_room::release(&self.source.folders)?;
        if self.edits_config {
            log_dir::require_writable(&self.config).map_err(|error| self.explain_read_only(&error))?;
        }
        // A new server has no folders yet.
        if !self.source.folders.snapshots.exists() {
            self.source.create_missing()?;
        }
        let _lock = self.create_target()?;

        if !self.is_unfinished() {
            self.stage()?;
            self.manifest.state = FilesState::Unfinished(self.command.clone());
            manifest::write(&self.target, &mut self.manifest)?;
        }
        self.put_copies_in_place()?;
        self.remove_originals()?;
        if self.edits_config {
            log_dir::set(&self.config, self.log_dir())?;
        }

        self.manifest.claim = manifest::claim(&self.target, self.owner, self.manifest.claim.data_set);
        self.manifest.state = FilesState::Normal;
        Ok(manifest::write(&self.target, &mut self.manifest)?)
    }

    fn explain_read_only(&self, error: &FileError) -> OperatorError {
        OperatorError::Refused(format!(
            "{error}. Nothing was moved. If another program writes zoo.cfg, change dataLogDir there first, and then run \
             this command with --from {}",
            ConfigWord(self.from().parent())
        ))
    }

    /// Returns the lock of the new folder, unless the present folders include it.
    fn create_target(&self) -> Result<Option<Dirs>, OperatorError> {
        let Some(dir) = self.log_dir().filter(|_| !self.is_in_place()) else { return Ok(None) };
        let model = &self.target.snapshots;
        let missing: Vec<_> = dir.ancestors().take_while(|dir| !dir.exists()).collect();
        for made in missing.into_iter().rev() {
            create_dirs(made).map_err(FileError::new("can't create the directory", made))?;
            files::copy_dir_access(model, made)?;
        }
        // The server's user may not even be able to enter a new mount point.
        if files::listing(dir)?.iter().all(|(name, _)| name == "lost+found") {
            files::copy_dir_access(model, dir)?;
        }

        let lock = Dirs::open(dir, dir)?;
        files::copy_dir_access(model, self.to())?;
        Ok(Some(lock))
    }

    /// Copies all files. A server that starts meanwhile doesn't notice that.
    fn stage(&self) -> Result<(), FileError> {
        let staging = self.to().join(STAGING);
        remove_folder(&staging)?;
        files::create_dir_inside(&staging)?;

        let copied = self.files.iter().try_for_each(|file| copy_checked(&self.from().join(file), &staging.join(file)));
        if copied.is_err() {
            remove_folder(&staging)?;
        }
        copied.and_then(|()| files::sync_dir(self.to()))
    }

    fn put_copies_in_place(&self) -> Result<(), FileError> {
        let staging = self.to().join(STAGING);
        for file in self.files.iter().filter(|file| staging.join(file).exists()) {
            let place = self.to().join(file);
            // Data that was set aside has a manifest in both of its halves, and that beside the snapshots counts.
            if !place.exists() {
                files::create_dir_inside(files::folder_of(&place))?;
                files::rename(&staging.join(file), &place)?;
            }
        }
        remove_folder(&staging)
    }

    fn remove_originals(&self) -> Result<(), FileError> {
        let from = self.from();
        if self.is_in_place() || !from.exists() {
            return Ok(());
        }

        self.files.iter().try_for_each(|file| files::remove(&from.join(file)))?;
        if self.source.folders.are_two() {
            for folder in kept::folders_with_renamed(from)? {
                if files::listing(&folder)?.is_empty() {
                    remove_folder(&folder)?;
                }
            }
            old_markers::remove(from)?;
            files::remove(&from.join(manifest::NAME))?;
        }
        files::sync_dir(from)
    }
}

/// The folders as they are now.
fn find_source(cfg: &ZooCfg, target: &Folders, from: Option<&Path>) -> Result<Folders, OperatorError> {
    let configured = Folders::of(&cfg.data_dir, &cfg.data_log_dir);
    let has_logs = |dir: &Path| files::if_present(dir, files::logs).map(|logs| !logs.is_empty());

    let source = match from {
        Some(dir) => Folders::of(&cfg.data_dir, dir),
        // The operator has set `dataLogDir` first.
        None if target.are_two() && has_logs(&configured.snapshots)? => Folders::of(&cfg.data_dir, &cfg.data_dir),
        None => return Ok(configured),
    };

    // The move has been finished, or only its last step is missing.
    let is_left = !manifest::exists(&source.logs) && !has_logs(&source.logs)?;
    if is_left && manifest::exists(&configured.logs) && is_same_place(&configured.logs, &target.logs) {
        return Ok(configured);
    }

    let is_involved = [&source.logs, &target.logs].into_iter().any(|dir| is_same_place(dir, &configured.logs));
    if !is_involved && has_logs(&configured.logs)? {
        return Err(OperatorError::Refused(format!(
            "both {} and {} have logs. Find the right ones with `zebu log dump`, and move the others away",
            source.logs.display(),
            configured.logs.display()
        )));
    }
    Ok(source)
}

/// The value of `dataLogDir` for a directory. Messages name its folder `version-2`, so an operator may give that.
fn as_setting(dir: &Path) -> Result<PathBuf, FileError> {
    let mut path = absolute(dir)?;
    if path.ends_with("version-2") {
        path.pop();
    }
    Ok(path)
}

/// Without `..`, since the server may be unable to enter the operator's working directory. Other links are kept.
fn absolute(dir: &Path) -> Result<PathBuf, FileError> {
    let given = std::path::absolute(dir).map_err(FileError::new("can't find", dir))?;
    let mut path = PathBuf::new();
    for part in given.components() {
        if part != Component::ParentDir {
            path.push(part);
            continue;
        }

        if path.is_symlink() {
            path = path.canonicalize().map_err(FileError::new("can't find", &path))?;
        }
        path.pop();
    }
    Ok(path)
}

/// Also for a directory that doesn't exist yet.
fn is_same_place(one: &Path, other: &Path) -> bool {
    one == other || files::is_same(one, other)
}

fn remove_folder(dir: &Path) -> Result<(), FileError> {
    files::if_present(dir, |dir| fs::remove_dir_all(dir).map_err(FileError::new("can't remove", dir)))
}

/// Copies a file durably, with its mode and owner, and compares what the disk has with the original.
fn copy_checked(from: &Path, to: &Path) -> Result<(), FileError> {
    files::create_dir_inside(files::folder_of(to))?;
    let original = File::open(from).map_err(FileError::new("can't open", from))?;
    let copy = files::create_like(to, from).map_err(FileError::new("can't create", to))?;
    write_copy(&original, &copy).map_err(FileError::new("can't copy the log to", to))?;

    let written = File::open(to).map_err(FileError::new("can't open", to))?;
    compare(&original, &written).map_err(FileError::new("can't verify", to))?;
    files::sync_dir(files::folder_of(to))
}

fn write_copy(original: &File, copy: &File) -> io::Result<()> {
    let metadata = original.metadata()?;
    for_each_block(original, |block, offset| {
        // The preallocated end of a log takes no space, and must not in its copy.
        if block.iter().all(|byte| *byte == 0) { Ok(()) } else { copy.write_all_at(block, offset) }
    })?;

    copy.set_len(metadata.len())?;
    copy.set_modified(metadata.modified()?)?;
    copy.fsync()
}

fn compare(original: &File, copy: &File) -> io::Result<()> {
    page_cache::evict(copy)?;
    let mut copied = vec![0; AT_ONCE];
    for_each_block(original, |block, offset| {
        let copied = &mut copied[..block.len()];
        copy.read_exact_at(copied, offset)?;
        if copied == block { Ok(()) } else { Err(io::Error::other("it differs from the original; check the disk")) }
    })
}

fn for_each_block(file: &File, mut visit: impl FnMut(&[u8], u64) -> io::Result<()>) -> io::Result<()> {
    let mut block = vec![0; AT_ONCE];
    let mut offset = 0;
    loop {
        let count = file.read_at(&mut block, offset)?;
        if count == 0 {
            return Ok(());
        }
        visit(&block[..count], offset)?;
        offset += count as u64;
    }
}
