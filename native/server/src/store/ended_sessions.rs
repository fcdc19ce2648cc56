//! The file `zebu.ended`: the sessions that were open when a server without znodes gave up its history.
//!
//! Their clients have seen zxids that the new ensemble may never reach. A server refuses such a client without a response,
//! so it would try for ever. With this list, the server can tell it that its session has expired.

use crate::support::files::{self, FileError};
use std::collections::BTreeSet;
use std::path::Path;
use tracing::warn;
use zebu_protocol::id::SessionId;

const NAME: &str = "zebu.ended";

/// Reads the file. A missing or damaged one has no sessions.
pub(crate) fn read(dir: &Path) -> Result<BTreeSet<SessionId>, FileError> {
    let path = dir.join(NAME);
    let bytes = match std::fs::read(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(BTreeSet::new()),
        Err(error) => return Err(FileError::new("can't read", &path)(error)),
    };

    let Some(sessions) = parse(&bytes) else {
        warn!("{}: the file is damaged, and can be deleted. Restart clients that can't connect", path.display());
        return Ok(BTreeSet::new());
    };
    Ok(sessions)
}

fn parse(bytes: &[u8]) -> Option<BTreeSet<SessionId>> {
    files::without_checksum(bytes)?.split_whitespace().map(|id| id.parse().ok().map(SessionId)).collect()
}

/// Adds sessions to the file, durably.
pub(super) fn add(dir: &Path, sessions: &BTreeSet<SessionId>) -> Result<(), FileError> {
    if sessions.is_empty() {
        return Ok(());
    }

    let ids: Vec<String> = read(dir)?.union(sessions).map(|session| session.0.to_string()).collect();
    files::write_whole(&dir.join(NAME), files::with_checksum(&ids.join(" ")).as_bytes())
}
