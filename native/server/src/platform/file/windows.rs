//! Files on Windows.

use super::FileId;
use std::fs::{self, File, Metadata, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::os::windows::fs::{FileExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::os::windows::io::AsHandle;
use std::path::Path;
use std::time::{Duration, Instant};
use winapi_util::file::information;
use windows_sys::Win32::Foundation::ERROR_SHARING_VIOLATION;
use windows_sys::Win32::Storage::FileSystem::{FILE_ADD_SUBDIRECTORY, FILE_FLAG_BACKUP_SEMANTICS};

/// Whether the unwritten parts of a file take no disk space.
pub const HAS_HOLES: bool = false;

/// How long another program may delay a rename.
const RENAME_TIMEOUT: Duration = Duration::from_secs(2);

/// Standard input or output as a file of its own, without the buffer of `std`.
pub fn duplicate(stream: &impl AsHandle) -> io::Result<File> {
    Ok(stream.as_handle().try_clone_to_owned()?.into())
}

/// Whether this is a named pipe. Shells on Windows make none.
pub fn is_pipe(_: &Metadata) -> bool {
    false
}

/// Reads and writes at an offset. Unlike on Unix, this moves the file's cursor, so threads must not share the file.
pub trait FileExt {
    /// Reads some bytes; none at the end of the file.
    fn read_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<usize>;
    /// Fills `bytes`.
    fn read_exact_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<()>;
    /// Writes all of `bytes`.
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
}

impl FileExt for File {
    fn read_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<usize> {
        self.seek_read(bytes, offset)
    }

    fn read_exact_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<()> {
        at(self, offset)?.read_exact(bytes)
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        at(self, offset)?.write_all(bytes)
    }
}

fn at(mut file: &File, offset: u64) -> io::Result<&File> {
    file.seek(SeekFrom::Start(offset))?;
    Ok(file)
}

/// Renames a file. Retries for a moment, because virus scanners open each new file and block its renaming meanwhile.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    let is_blocked = |error: &io::Error| is_open_elsewhere(error) || error.kind() == io::ErrorKind::PermissionDenied;
    let begun = Instant::now();
    loop {
        match fs::rename(from, to) {
            Err(error) if is_blocked(&error) && begun.elapsed() < RENAME_TIMEOUT => {
                std::thread::sleep(Duration::from_millis(10));
            }
            result => return result,
        }
    }
}

pub(in crate::platform) fn is_open_elsewhere(error: &io::Error) -> bool {
    error.raw_os_error() == Some(ERROR_SHARING_VIOLATION.cast_signed())
}

/// Makes the names in a directory durable.
pub fn sync_dir(dir: &Path) -> io::Result<()> {
    // A sync needs one of the rights to write. Users have this one even in the root of a drive.
    open_any(dir, FILE_ADD_SUBDIRECTORY)?.sync_all()
}

/// Opens a file or a directory.
fn open_any(path: &Path, rights: u32) -> io::Result<File> {
    File::options().access_mode(rights).custom_flags(FILE_FLAG_BACKUP_SEMANTICS).open(path)
}

/// Opens an existing file so that it can be synced, which needs the right to write.
pub fn open_to_sync(path: &Path) -> io::Result<File> {
    File::options().write(true).open(path)
}

/// Windows has no modes: a new file inherits the permissions of its directory.
pub fn with_mode(_mode: u32) -> OpenOptions {
    File::options()
}

/// Creates a directory and its parents. They inherit their permissions.
pub fn create_private_dir(dir: &Path) -> io::Result<()> {
    fs::create_dir_all(dir)
}

pub use create_private_dir as create_dirs;

/// Windows has no modes: `file` keeps the permissions that it inherited from its directory.
pub fn copy_access(_model: &Metadata, _file: &File) -> io::Result<()> {
    Ok(())
}

/// Like [`copy_access`], for a directory.
pub fn copy_dir_access(_model: &Metadata, _dir: &Path) -> io::Result<()> {
    Ok(())
}

/// A new file has inherited the permissions of its directory already.
pub fn inherit_owner(_path: &Path, _model: &Path) -> io::Result<()> {
    Ok(())
}

/// Windows has no such user.
pub fn belongs_to_root(_path: &Path) -> io::Result<bool> {
    Ok(false)
}

/// The identity of an open file.
pub fn id(file: &File) -> io::Result<FileId> {
    information(file).map(|file| FileId { device: file.volume_serial_number(), inode: file.file_index() })
}

/// The identity of the file or directory at `path`.
pub fn id_at(path: &Path) -> io::Result<FileId> {
    id(&open_any(path, 0)?)
}

/// How many names a file has.
pub fn link_count(file: &File) -> io::Result<u64> {
    Ok(information(file)?.number_of_links())
}

/// A number that changes when the file does.
pub fn change_stamp(metadata: &Metadata) -> i128 {
    metadata.last_write_time().into()
}

/// The bytes that a file takes on its disk.
pub fn used_space(metadata: &Metadata) -> u64 {
    metadata.len()
}

/// The bytes that become free when a file is removed. Its other names are unknown here.
pub fn space_freed_by_removal(metadata: &Metadata) -> u64 {
    used_space(metadata)
}

/// The bytes that this user can still write to the disk of `dir`.
pub fn free_space(dir: &Path) -> io::Result<u64> {
    fs4::available_space(dir)
}

/// The size of the disk of `dir`.
pub fn total_space(dir: &Path) -> io::Result<u64> {
    fs4::total_space(dir)
}

/// The reverse of `OsStr::as_encoded_bytes`, for paths that are valid Unicode.
pub fn path_from_bytes(bytes: &[u8]) -> Option<&Path> {
    std::str::from_utf8(bytes).ok().map(Path::new)
}
