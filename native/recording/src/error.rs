//! The errors of reading a recording.

use crate::format::VERSION;
use std::io;

/// Why a file can't be read any further.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("the file can't be read: {0}")]
    Io(io::Error),
    #[error("the file is not a recording; use a file from a server's recording.dir")]
    NotARecording,
    #[error(
        "the file has format version {version}, but this program reads version {VERSION}; replay it with the build \
         that recorded it ({build})"
    )]
    Version { version: u32, build: String },
    #[error("the file is truncated")]
    Truncated,
    #[error("the file is damaged ({0})")]
    Damaged(io::Error),
    #[error("the file has content that this build can't decode ({0})")]
    Undecodable(rmp_serde::decode::Error),
}

impl From<io::Error> for ReadError {
    fn from(error: io::Error) -> ReadError {
        if error.kind() == io::ErrorKind::UnexpectedEof {
            ReadError::Truncated
        } else if error.get_ref().is_some_and(|cause| cause.is::<snap::Error>()) {
            ReadError::Damaged(error)
        } else {
            ReadError::Io(error)
        }
    }
}

impl From<rmp_serde::decode::Error> for ReadError {
    fn from(error: rmp_serde::decode::Error) -> ReadError {
        use rmp_serde::decode::Error::{InvalidDataRead, InvalidMarkerRead};
        match error {
            InvalidMarkerRead(error) | InvalidDataRead(error) => error.into(),
            other => ReadError::Undecodable(other),
        }
    }
}
