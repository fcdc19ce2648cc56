//! Locks a directory against other processes. The system releases the lock when its process ends.

use std::fs::{File, TryLockError};
use std::path::Path;

/// The directory stays locked as long as this value exists.
#[derive(Debug)]
pub struct DirLock {
    #[cfg(unix)]
    _dir: nix::fcntl::Flock<File>,
    #[cfg(windows)]
    _file: File,
}

#[cfg(unix)]
impl DirLock {
    /// Takes the lock without waiting.
    pub fn try_new(dir: &Path) -> Result<DirLock, TryLockError> {
        Self::take(dir, nix::fcntl::FlockArg::LockExclusiveNonblock)
    }

    /// Whether somebody has the lock.
    pub fn is_held(dir: &Path) -> bool {
        matches!(Self::take(dir, nix::fcntl::FlockArg::LockSharedNonblock), Err(TryLockError::WouldBlock))
    }

    fn take(dir: &Path, kind: nix::fcntl::FlockArg) -> Result<DirLock, TryLockError> {
        match nix::fcntl::Flock::lock(File::open(dir).map_err(TryLockError::Error)?, kind) {
            Ok(dir) => Ok(DirLock { _dir: dir }),
            Err((_, nix::errno::Errno::EWOULDBLOCK)) => Err(TryLockError::WouldBlock),
            Err((_, errno)) => Err(TryLockError::Error(errno.into())),
        }
    }
}

#[cfg(windows)]
impl DirLock {
    /// Windows can't lock a directory, and a locked file can't be read. So the lock is an empty file of its own.
    const FILE: &str = "zebu.lock";

    /// Takes the lock without waiting.
    pub fn try_new(dir: &Path) -> Result<DirLock, TryLockError> {
        use std::os::windows::fs::OpenOptionsExt as _;
        use windows_sys::Win32::Storage::FileSystem::FILE_FLAG_DELETE_ON_CLOSE;

        let mut options = File::options();
        options.write(true).create(true).truncate(false).share_mode(0).custom_flags(FILE_FLAG_DELETE_ON_CLOSE);
        match options.open(dir.join(Self::FILE)) {
            Ok(file) => Ok(DirLock { _file: file }),
            Err(error) if super::file::is_open_elsewhere(&error) => Err(TryLockError::WouldBlock),
            Err(error) => Err(TryLockError::Error(error)),
        }
    }

    /// Whether somebody has the lock.
    pub fn is_held(dir: &Path) -> bool {
        File::open(dir.join(Self::FILE)).is_err_and(|error| super::file::is_open_elsewhere(&error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_is_exclusive_and_leaves_no_file() {
        let dir = tempfile::tempdir().unwrap();
        let lock = DirLock::try_new(dir.path()).unwrap();
        assert!(DirLock::is_held(dir.path()));
        assert!(matches!(DirLock::try_new(dir.path()), Err(TryLockError::WouldBlock)));

        drop(lock);
        assert!(!DirLock::is_held(dir.path()));
        assert_eq!(dir.path().read_dir().unwrap().count(), 0);
    }
}
