//! Controls the system's cache of files. Only Linux offers this; elsewhere all reads and writes use the cache.

#![cfg_attr(not(target_os = "linux"), expect(unused_variables))]

#[cfg(target_os = "linux")]
use nix::fcntl::{OFlag, PosixFadviseAdvice, posix_fadvise};
use std::fs::File;
use std::io;
use std::path::Path;

/// Opens an existing file for writes past the cache (`O_DIRECT`); `None` if its file system can't do that.
pub fn open_direct(path: &Path) -> Option<File> {
    cfg_select! {
        target_os = "linux" => {
            use std::os::unix::fs::OpenOptionsExt as _;
            File::options().write(true).custom_flags(OFlag::O_DIRECT.bits()).open(path).ok()
        }
        _ => None,
    }
}

/// Asks for huge pages in a part of the buffer from which such a file is written.
pub fn use_huge_pages(memory: &memmap2::MmapMut, start: usize, size: usize) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    memory.advise_range(memmap2::Advice::HugePage, start, size)?;
    Ok(())
}

/// Keeps the system from giving this process huge pages from now on.
pub fn disable_huge_pages() -> io::Result<()> {
    #[cfg(target_os = "linux")]
    nix::sys::prctl::set_thp_disable(true)?;
    Ok(())
}

/// Asks the system to read no more of a file than is requested.
pub fn disable_read_ahead(file: &File) {
    // Only advice: a file system may ignore it.
    #[cfg(target_os = "linux")]
    let _ = posix_fadvise(file, 0, 0, PosixFadviseAdvice::POSIX_FADV_RANDOM);
}

/// Drops a synced file from the cache, so that the next read shows what is on the disk.
pub fn evict(file: &File) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    posix_fadvise(file, 0, 0, PosixFadviseAdvice::POSIX_FADV_DONTNEED)?;
    Ok(())
}
