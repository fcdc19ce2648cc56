//! The errors of recording and replaying.

use crate::support::files::FileError;
use std::io;
use std::path::PathBuf;
use zebu_recording::ReadError;

/// Why a recording is interrupted. The server continues.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("another server is recording to this directory; give each server its own recording.dir")]
    Locked,
    #[error("less than {0} MiB are free on the disk that also holds the server's data; free some space")]
    LowSpace(u64),
    #[error(
        "the server uses {} of {} MiB of memory, which leaves no room for a copy of its tree; raise its memory limit",
        .resident >> 20, .usable >> 20
    )]
    LowMemory { resident: usize, usable: usize },
    #[error(
        "a checkpoint (the znodes and the last commitLogCount transactions) needs more than a quarter of \
         recording.maxSizeInMb; raise that limit, or lower commitLogCount"
    )]
    StateTooLarge,
    #[error("a single recording file needs more than half of recording.maxSizeInMb; raise that limit")]
    FileTooLarge,
    #[error("inputs arrived faster than they could be written")]
    Overflow,
    #[error("can't compute the next checkpoint from the current file: {0}")]
    Read(#[from] ReadError),
    #[error("internal error: replaying the current file does not reproduce what the server did; please report this")]
    Diverged,
    #[error("internal error: can't encode the recording: {0}")]
    Encode(rmp_serde::encode::Error),
}

impl From<rmp_serde::encode::Error> for RecordError {
    fn from(error: rmp_serde::encode::Error) -> RecordError {
        match error {
            // The library's own message hides the cause.
            rmp_serde::encode::Error::InvalidValueWrite(error) => RecordError::Io(error.into()),
            other => RecordError::Encode(other),
        }
    }
}

/// Why nothing could be replayed.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// The directory can't be read.
    #[error(transparent)]
    File(#[from] FileError),
    /// The directory has no files of a recording.
    #[error("{} contains no recording; specify the directory that is set as recording.dir in zoo.cfg", .0.display())]
    Empty(PathBuf),
    /// No file has a usable checkpoint. Contains the reason for each file.
    #[error("{}", .0.join("\n"))]
    Unusable(Vec<String>),
}
