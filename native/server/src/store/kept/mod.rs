//! Sets aside the data that a truncation, a leader's state or a restore replaces. It may be the last copy of committed
//! transactions: neither a zxid nor an epoch proves that the leader has the same history.
//!
//! The files are linked into a new folder `replaced-by.<zxid>` before any of them changes. The folder gets its name when
//! it is complete, and is then a data directory that `zebu backup --from` can read. It is only removed on request.
//!
//! After a routine failure, the lineages do prove that. The folder then only gets a log with the dropped proposals.

pub(super) mod containment;
pub mod from_memory;

use crate::platform::file::{FileExt as _, FileId, SyncExt as _, id_at, inherit_owner, open_to_sync, used_space};
use crate::store::dir::Folders;
use crate::store::epochs;
use crate::store::log::excerpt;
use crate::store::snapshots;
use crate::store::{manifest, old_markers, purge};
use crate::support::files::{self, FileError};
use std::collections::HashSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use tracing::{info, warn};
use zebu_protocol::id::Zxid;

const PREFIX: &str = "replaced-by.";

/// The name of a folder until it is complete. All files in it are still in their places too.
const UNFINISHED: &str = "replaced.tmp";

/// A higher number at the end of a name is an operator's, such as a year.
const MAX_OWN_NUMBER: usize = 99;

/// How many bytes are read at once to find the end of a log.
const TRIM_STEP: usize = 16 << 10;

/// How many of the newest logs are trimmed. The leader waits meanwhile, and the zeros of closed files are only holes.
const MAX_TRIMMED: usize = 16;

/// What the core knows about the data that a state replaces, or that is truncated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OldData {
    /// The lineages show that the state contains it.
    Contained,
    /// The lineages show that the leader has the same history up to this transaction.
    SharedUpto(Zxid),
    /// Its digest differs from the leader's, so it is kept whatever the histories are.
    Differing,
    /// Only the files can show more.
    Unknown,
}

/// The files of one folder that are set aside.
struct KeptPart<'a> {
    dir: &'a Path,
    files: Vec<PathBuf>,
}

/// Sets all snapshots and logs aside, before the state at `zxid` replaces them. Returns the folder beside the snapshots,
/// unless there was nothing to keep. The files also stay where they are.
pub fn keep_all(folders: &Folders, zxid: Zxid) -> Result<Option<PathBuf>, FileError> {
    let mut snapshots: Vec<_> = files::snapshots(&folders.snapshots)?.into_iter().map(|(.., path)| path).collect();
    let mut logs: Vec<_> = files::logs(&folders.logs)?.into_iter().map(|(_, path)| path).collect();
    // A server doesn't start with files in the wrong folder, but an operator may replace them.
    if folders.are_two() {
        snapshots.extend(files::logs(&folders.snapshots)?.into_iter().map(|(_, path)| path));
        logs.extend(files::snapshots(&folders.logs)?.into_iter().map(|(.., path)| path));
    }

    let why = format!("the state at {zxid} replaces this server's data, and may not contain all of it");
    keep(
        KeptPart { dir: &folders.snapshots, files: snapshots },
        KeptPart { dir: &folders.logs, files: logs },
        zxid,
        &why,
    )
}

/// Sets one log file aside, before an operator cuts it after `zxid`. Returns its new name.
pub fn keep_log(path: &Path, zxid: Zxid) -> Result<Option<PathBuf>, FileError> {
    let dir = files::folder_of(path);
    let why = format!("removing the transactions after {zxid}");
    let folder = keep(KeptPart { dir, files: Vec::new() }, KeptPart { dir, files: vec![path.into()] }, zxid, &why)?;
    Ok(folder.map(|folder| place_in(&folder, path)))
}

/// Sets the transactions after `to` aside, with the snapshot and the log that they continue.
pub(in crate::store) fn keep_tail(snapshot_dir: &Path, log_dir: &Path, to: Zxid) -> Result<(), FileError> {
    let mut all = files::snapshots(snapshot_dir)?.into_iter();
    let base = all.rfind(|(zxid, compression, path)| *zxid <= to && snapshots::seems_valid(path, *compression));
    let from = base.as_ref().map_or(Zxid::ZERO, |(zxid, ..)| *zxid);
    let snapshots = base.into_iter().map(|(.., path)| path).collect();
    let logs = files::logs_after(log_dir, from)?.into_iter().map(|(_, path)| path).collect();

    let why = format!(
        "removing the transactions after {to}, which the leader doesn't have (normal after the failure of a leader)"
    );
    keep(KeptPart { dir: snapshot_dir, files: snapshots }, KeptPart { dir: log_dir, files: logs }, to, &why).map(drop)
}

/// Sets only the transactions after `shared` aside, since the leader has all others. If the log doesn't have them all,
/// everything is kept.
pub(in crate::store) fn keep_proposals(folders: &Folders, shared: Zxid) -> Result<(), FileError> {
    let Folders { snapshots: snapshot_dir, logs: log_dir } = folders;
    let is_in_log = files::snapshots(snapshot_dir)?.last().is_none_or(|(newest, ..)| *newest <= shared);
    let folder = new_unfinished_folder(log_dir)?;
    let copied = if is_in_log { excerpt::copy_after(log_dir, shared, &folder)? } else { None };

    let Some(count @ 1..) = copied else {
        fs::remove_dir_all(&folder).map_err(FileError::new("can't remove", &folder))?;
        if copied.is_none() {
            keep_all(folders, shared)?;
        }
        return Ok(());
    };

    let is_free = |name: &String| !snapshot_dir.join(name).exists() && !log_dir.join(name).exists();
    let kept = log_dir.join(names(shared).find(is_free).unwrap_or_default());
    files::rename(&folder, &kept)?;
    info!(
        "dropping the proposals after {shared}, which the leader doesn't have (count: {count}). That is normal after \
         the failure of a leader. `zebu log dump {}` shows them",
        kept.display()
    );
    Ok(())
}

/// The names that a folder for this zxid may get, in the order in which they are tried.
fn names(zxid: Zxid) -> impl Iterator<Item = String> {
    let first = format!("{PREFIX}{:x}", zxid.0);
    std::iter::once(first.clone()).chain((2_u64..).map(move |number| format!("{first}.{number}")))
}

/// Whether [`names`] has this one. A folder that an operator has renamed is theirs.
fn is_own_name(name: &str) -> bool {
    let Some(rest) = name.strip_prefix(PREFIX) else { return false };
    let (zxid, _) = rest.split_once('.').unwrap_or((rest, ""));
    i64::from_str_radix(zxid, 16).is_ok_and(|zxid| names(Zxid(zxid)).take(MAX_OWN_NUMBER).any(|own| own == name))
}

fn new_unfinished_folder(dir: &Path) -> Result<PathBuf, FileError> {
    let folder = dir.join(UNFINISHED);
    if folder.exists() {
        fs::remove_dir_all(&folder).map_err(FileError::new("can't remove", &folder))?;
    }
    files::create_dir_inside(&folder)?;
    Ok(folder)
}

fn keep(
    mut snapshots: KeptPart<'_>,
    mut logs: KeptPart<'_>,
    zxid: Zxid,
    why: &str,
) -> Result<Option<PathBuf>, FileError> {
    if snapshots.files.is_empty() && logs.files.is_empty() {
        return Ok(None);
    }

    let is_kept = |name: &str| snapshots.is_in(name) && logs.is_in(name);
    let is_free = |name: &str| !snapshots.dir.join(name).exists() && !logs.dir.join(name).exists();
    let name = names(zxid).find(|name| is_free(name) || is_kept(name)).unwrap_or_default();
    let folder = snapshots.dir.join(&name);
    // A crash has interrupted the replacement after this step.
    if is_kept(&name) {
        return Ok(Some(folder));
    }

    let is_log = |file: &&PathBuf| file.file_name().is_some_and(|name| name.to_string_lossy().starts_with("log."));
    for log in logs.files.iter().rev().filter(is_log).take(MAX_TRIMMED) {
        if let Err(error) = trim(log) {
            warn!("{}: can't remove the unused end of the file: {error}; keeping all of it", log.display());
        }
    }

    let mut source = folder.display().to_string();
    if files::is_same(snapshots.dir, logs.dir) {
        snapshots.files.append(&mut logs.files);
    } else {
        logs.link_into(&name)?;
        source += &format!(" --log-dir {}", logs.dir.join(&name).display());
    }
    snapshots.link_into(&name)?;

    warn!(
        "{why}. The old data is kept in {name}. If znodes are missing, `zebu backup FILE --from {source}` recovers \
         them; otherwise remove it with `zebu purge --replaced ZOO_CFG`"
    );
    Ok(Some(folder))
}

impl KeptPart<'_> {
    fn is_in(&self, name: &str) -> bool {
        let folder = self.dir.join(name);
        folder.exists() && self.files.iter().all(|file| files::is_same(file, &place_in(&folder, file)))
    }

    fn link_into(&self, name: &str) -> Result<(), FileError> {
        let folder = new_unfinished_folder(self.dir)?;

        // With these, a backup can tell whether it has all logs.
        let names = [epochs::ACCEPTED, epochs::CURRENT, manifest::NAME].into_iter().chain(old_markers::ALL);
        let small: Vec<_> = names.map(|name| self.dir.join(name)).collect();
        for file in self.files.iter().chain(&small) {
            match link_or_copy(file, &place_in(&folder, file)) {
                // Not every folder has the small files, and old ones may have been purged meanwhile.
                Err(_) if file.try_exists().is_ok_and(|exists| !exists) => {}
                result => result.map_err(FileError::new("can't set aside", file))?,
            }
        }

        files::sync_dir(&folder)?;
        files::rename(&folder, &self.dir.join(name))
    }
}

fn place_in(folder: &Path, file: &Path) -> PathBuf {
    folder.join(file.file_name().unwrap_or_default())
}

/// Not every file system has hard links.
fn link_or_copy(from: &Path, to: &Path) -> io::Result<()> {
    if fs::hard_link(from, to).is_ok() {
        return Ok(());
    }
    fs::copy(from, to)?;
    inherit_owner(to, from)?;
    open_to_sync(to)?.fsync()
}

/// Removes the preallocated zeros at the end of a log.
fn trim(log: &Path) -> io::Result<()> {
    static ZEROS: [u8; TRIM_STEP] = [0; TRIM_STEP];
    let file = File::options().read(true).write(true).open(log)?;
    let length = file.metadata()?.len();
    let (mut end, mut block) = (length, vec![0; TRIM_STEP]);
    while let Some(start) = end.checked_sub(TRIM_STEP as u64) {
        file.read_exact_at(&mut block, start)?;
        if block != ZEROS {
            break;
        }
        end = start;
    }
    // Zeros may also be the end of the header, or of an incomplete record.
    file.set_len(length.min(end + TRIM_STEP as u64))
}

/// The folders with data that was set aside in `dir`, by name.
pub fn folders(dir: &Path) -> Result<Vec<PathBuf>, FileError> {
    folders_named(dir, is_own_name)
}

/// Like [`folders`], but also those that an operator has given a longer name to keep them.
pub(in crate::store) fn folders_with_renamed(dir: &Path) -> Result<Vec<PathBuf>, FileError> {
    folders_named(dir, |name| name.starts_with(PREFIX))
}

fn folders_named(dir: &Path, is_wanted: fn(&str) -> bool) -> Result<Vec<PathBuf>, FileError> {
    let named = files::listing(dir)?.into_iter().filter(|(name, _)| is_wanted(name));
    // A link is an operator's, and leads to files elsewhere.
    let is_folder = |path: &PathBuf| path.symlink_metadata().is_ok_and(|found| found.is_dir());
    let mut found: Vec<_> = named.map(|(_, path)| path).filter(is_folder).collect();
    found.sort();
    Ok(found)
}

/// The folder with the logs that were set aside with `folder`, if they have one of their own.
pub fn log_half(folders: &Folders, folder: &Path) -> Option<PathBuf> {
    let half = place_in(&folders.logs, folder);
    (folders.are_two() && half.exists()).then_some(half)
}

/// Says where data was set aside, for an operator.
pub fn describe(folders: &Folders, folder: &Path) -> String {
    let logs = log_half(folders, folder).map_or_default(|half| format!(" and {}", half.display()));
    format!("the old data is in {}{logs}, until you run `zebu purge --replaced ZOO_CFG`", folder.display())
}

/// Whether an operator keeps the other half of `folder`, or a copy of it, under a longer name in `other_dir`, and needs
/// this half for it.
pub fn has_renamed_half(folder: &Path, other_dir: &Path) -> Result<bool, FileError> {
    let own = folder.file_name().unwrap_or_default().to_string_lossy();
    let is_renamed = |name: &str| name.starts_with(&*own) && !is_own_name(name);
    Ok(files::listing(other_dir)?.iter().any(|(name, _)| is_renamed(name) && !folder.with_file_name(name).exists()))
}

/// The bytes that removing these folders frees in `dir`. A file with several names counts once.
pub fn size(dir: &Path) -> Result<u64, FileError> {
    let folders = folders(dir)?;
    if folders.is_empty() {
        return Ok(0);
    }

    // Files and folders may be removed meanwhile.
    let files_in = |folder: &Path| files::listing(folder).unwrap_or_default().into_iter().map(|(_, path)| path);
    let in_use = files_in(dir).filter(|path| !has_second_name(path));
    let mut counted: HashSet<FileId> = in_use.filter_map(|path| id_at(&path).ok()).collect();
    let kept = folders.iter().flat_map(|folder| files_in(folder));
    let unique = kept.filter(|path| id_at(path).is_ok_and(|id| counted.insert(id)));
    Ok(unique.filter_map(|path| path.metadata().ok()).map(|metadata| used_space(&metadata)).sum())
}

/// Whether a name is one that earlier releases gave to damaged files, beside that in one of the [`folders`].
fn has_second_name(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(old_markers::DAMAGED_PREFIX))
}

/// The names `damaged.*` that the files in one of the [`folders`] also have. They keep its space in use.
pub fn other_names(folder: &Path) -> Result<Vec<PathBuf>, FileError> {
    let own: HashSet<FileId> = files::data_files(folder)?.iter().filter_map(|(_, file)| id_at(file).ok()).collect();
    let beside = files::listing(files::folder_of(folder))?.into_iter().map(|(_, path)| path);
    let is_own = |path: &PathBuf| has_second_name(path) && id_at(path).is_ok_and(|id| own.contains(&id));
    Ok(beside.filter(is_own).collect())
}

/// Removes one of the [`folders`], without delaying a server on the same disk.
pub fn remove(folder: &Path) -> Result<(), FileError> {
    files::data_files(folder)?.iter().try_for_each(|(_, file)| purge::remove(file))?;
    fs::remove_dir_all(folder).map_err(FileError::new("can't remove", folder))
}

/// Whether a folder is one of the [`folders`], by its name.
pub fn is_set_aside(folder: &Path) -> bool {
    folder.file_name().is_some_and(|name| name.to_string_lossy().starts_with(PREFIX))
}

/// Whether a folder has the proposals that a leader has dropped, without the data that they would have changed.
pub fn has_only_proposals(folder: &Path) -> bool {
    is_set_aside(folder)
        && files::listing(folder).is_ok_and(|files| matches!(&files[..], [(name, _)] if name.starts_with("log.")))
}

/// Reminds the operator of the data that was set aside, since nothing else removes it.
pub(in crate::store) fn remind(snapshot_dir: &Path) -> Result<(), FileError> {
    let count = folders(snapshot_dir)?.iter().filter(|folder| !has_only_proposals(folder)).count();
    if count > 0 {
        warn!(
            "{}/{PREFIX}*: replaced data takes disk space (directories: {count}); if no znodes are missing, remove it \
             with `zebu purge --replaced ZOO_CFG`",
            snapshot_dir.display()
        );
    }
    Ok(())
}
