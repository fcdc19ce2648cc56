//! The format of a recording's files.
//!
//! The first line is text in every version of the format: [`MAGIC`], the version, and the build that wrote the file.
//! The rest is in Snappy's framing format, which has checksums. It contains MessagePack values: a [`Head`], the
//! checkpoint (a `Server<Unshared>`), and any number of [`Entry`].

use crate::digest::Digest;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::path::{Path, PathBuf};
use std::{fs, io};
use zebu_protocol::effect::Effect;
use zebu_protocol::id::ServerId;
use zebu_protocol::input::Input;
use zebu_protocol::server::{Server, Unshared};
use zebu_protocol::space::Room;
use zebu_protocol::time::{Instant, Now};

/// The start of every file.
pub const MAGIC: &str = "zebu-recording ";

/// The version of the format.
pub const VERSION: u32 = 1;

/// One run of `zebu serve`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Process {
    /// The server's id.
    pub server: ServerId,
    /// When it started.
    pub started: Instant,
}

/// A point in the run of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The process.
    pub process: Process,
    /// The number of inputs since it started, including those in gaps.
    pub inputs: u64,
    /// The time.
    pub now: Now,
    /// The digest so far.
    pub digest: Digest,
}

/// Describes the checkpoint of a file.
#[derive(Debug, Serialize, Deserialize)]
pub struct Head {
    /// Where it was taken.
    pub position: Position,
    /// Why it was taken.
    pub origin: Origin,
}

/// Why a file was started.
#[derive(Debug, Serialize, Deserialize)]
pub enum Origin {
    /// The process started, with these effects.
    Start(Vec<Effect>),
    /// The previous file was large enough.
    Rotation,
    /// Inputs were not recorded, for this reason.
    Gap(String),
}

/// What follows the checkpoint.
#[derive(Debug, Serialize, Deserialize)]
pub enum Entry<'a> {
    /// The time of the following inputs.
    Time(Now),
    /// An input of the core.
    Input(Cow<'a, Input>),
    /// The end of a batch of inputs, with the real server's digest.
    Digest(Digest),
    /// The server continued, but the recording could not keep up.
    Overflow,
    /// What the server was told about its disk and memory, before the next input.
    Room(Room),
}

/// Writes the head and the checkpoint.
///
/// # Errors
/// `out` fails.
pub fn write_checkpoint(
    out: &mut dyn io::Write,
    head: &Head,
    server: &Server<Unshared>,
) -> Result<(), rmp_serde::encode::Error> {
    // With the names of fields, because some are optional, and so that more builds can read them.
    rmp_serde::encode::write_named(out, head)?;
    rmp_serde::encode::write_named(out, server)
}

/// The path of the file with this number.
pub fn path_of(dir: &Path, number: u64) -> PathBuf {
    dir.join(format!("recording.{number:010}"))
}

/// The files of the recording in `dir` with their numbers, the oldest first.
///
/// # Errors
/// The directory can't be read.
pub fn list(dir: &Path) -> io::Result<Vec<(u64, PathBuf)>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        let number = path.extension().and_then(|number| number.to_str()?.parse().ok());
        found.extend(number.filter(|number| path == path_of(dir, *number)).map(|number| (number, path)));
    }
    found.sort();
    Ok(found)
}
