//! Files on Linux and macOS.

use super::{FileId, SyncExt as _};
use std::ffi::OsStr;
use std::fs::{DirBuilder, File, Metadata, OpenOptions, Permissions};
use std::io;
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{
    DirBuilderExt as _, FileTypeExt as _, MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, fchown, lchown,
};
use std::path::Path;

pub use std::fs::rename;
pub use std::os::unix::fs::FileExt;

/// Whether the unwritten parts of a file take no disk space.
pub const HAS_HOLES: bool = true;

/// The unit of `st_blocks`, whatever block size the file system has.
const BLOCK_BYTES: u64 = 512;

/// The id of the superuser.
const ROOT: u32 = 0;

/// Makes the names in a directory durable.
pub fn sync_dir(dir: &Path) -> io::Result<()> {
    File::open(dir)?.fsync()
}

/// Opens an existing file so that it can be synced.
pub fn open_to_sync(path: &Path) -> io::Result<File> {
    File::open(path)
}

/// Standard input or output as a file of its own, without the buffer of `std`.
pub fn duplicate(stream: &impl AsFd) -> io::Result<File> {
    Ok(stream.as_fd().try_clone_to_owned()?.into())
}

/// Whether this is a named pipe, such as the one that a shell makes for `>(gzip)`.
pub fn is_pipe(found: &Metadata) -> bool {
    found.file_type().is_fifo()
}

/// Options that give a new file these permissions.
pub fn with_mode(mode: u32) -> OpenOptions {
    File::options().mode(mode).clone()
}

/// Creates a directory and its parents, for their owner only.
pub fn create_private_dir(dir: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(dir)
}

/// Creates a directory and its parents, for their owner and their group only.
pub fn create_dirs(dir: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o750).create(dir)
}

/// Gives `file` the mode of `model`, and its group and owner if this user may do so.
pub fn copy_access(model: &Metadata, file: &File) -> io::Result<()> {
    // Only differences are set: some file systems refuse every change.
    let own = file.metadata()?;
    let mut mode = model.mode() & 0o777;
    if own.gid() != model.gid() {
        let has_group = fchown(file, None, Some(model.gid())).is_ok();
        if !has_group {
            // The file keeps a different group than `model`. That group gets no permission that `model` denies to other
            // users: 0o664 becomes 0o644.
            let of_everyone = mode & 0o007;
            mode &= 0o707 | (of_everyone << 3);
        }
    }
    if own.mode() & 0o777 != mode {
        file.set_permissions(Permissions::from_mode(mode))?;
    }

    if own.uid() != model.uid()
        && let Err(error) = fchown(file, Some(model.uid()), None)
    {
        // Only root can give a file away.
        tracing::debug!("a rewritten file can't keep its owner {}: {error}", model.uid());
    }
    Ok(())
}

/// Like [`copy_access`], for a directory.
pub fn copy_dir_access(model: &Metadata, dir: &Path) -> io::Result<()> {
    copy_access(model, &File::open(dir)?)
}

/// If root has made `path`, gives it to the owner of `model`. That user's server could not open it otherwise.
pub fn inherit_owner(path: &Path, model: &Path) -> io::Result<()> {
    let own = path.symlink_metadata()?;
    if own.uid() != ROOT || own.is_symlink() {
        return Ok(());
    }

    let model = model.metadata()?;
    if model.uid() != ROOT
        && let Err(error) = lchown(path, Some(model.uid()), Some(model.gid()))
    {
        // The root of a container may lack the right to do that.
        tracing::debug!("{} can't get the owner {}: {error}", path.display(), model.uid());
    }
    Ok(())
}

/// Whether root owns `path`.
pub fn belongs_to_root(path: &Path) -> io::Result<bool> {
    Ok(path.metadata()?.uid() == ROOT)
}

/// The identity of an open file.
pub fn id(file: &File) -> io::Result<FileId> {
    Ok(id_in(&file.metadata()?))
}

/// The identity of the file or directory at `path`.
pub fn id_at(path: &Path) -> io::Result<FileId> {
    Ok(id_in(&path.metadata()?))
}

fn id_in(metadata: &Metadata) -> FileId {
    FileId { device: metadata.dev(), inode: metadata.ino() }
}

/// How many names a file has.
pub fn link_count(file: &File) -> io::Result<u64> {
    Ok(file.metadata()?.nlink())
}

/// A number that changes when the file does.
pub fn change_stamp(metadata: &Metadata) -> i128 {
    i128::from(metadata.ctime()) * 1_000_000_000 + i128::from(metadata.ctime_nsec())
}

/// The bytes that a file takes on its disk.
pub fn used_space(metadata: &Metadata) -> u64 {
    metadata.blocks() * BLOCK_BYTES
}

/// The bytes that become free when this name of a file is removed.
pub fn space_freed_by_removal(metadata: &Metadata) -> u64 {
    if metadata.nlink() == 1 { used_space(metadata) } else { 0 }
}

/// The bytes that this user can still write to the disk of `dir`.
pub fn free_space(dir: &Path) -> io::Result<u64> {
    let disk = nix::sys::statvfs::statvfs(dir)?;
    let bytes = u128::from(disk.blocks_available()) * u128::from(disk.fragment_size());
    Ok(bytes.try_into().unwrap_or(u64::MAX))
}

/// The size of the disk of `dir`.
pub fn total_space(dir: &Path) -> io::Result<u64> {
    let disk = nix::sys::statvfs::statvfs(dir)?;
    let bytes = u128::from(disk.blocks()) * u128::from(disk.fragment_size());
    Ok(bytes.try_into().unwrap_or(u64::MAX))
}

/// The reverse of `OsStr::as_encoded_bytes`.
pub fn path_from_bytes(bytes: &[u8]) -> Option<&Path> {
    Some(Path::new(OsStr::from_bytes(bytes)))
}
