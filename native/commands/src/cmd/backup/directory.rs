//! Makes a backup from the files of a data directory.

use super::outcome::WrittenFile;
use crate::cmd::disk::location::{Location, LocationError};
use crate::output::say_error;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use zebu_protocol::disk::adler::Adler32;
use zebu_protocol::disk::snapshot::SnapshotWriter;
use zebu_protocol::tree::Tree;
use zebu_server::store::backup::past_state::{self, PastState, PastStateError, Until};
use zebu_server::store::backup::{BackupFacts, Consistency};
use zebu_server::store::dir::Folders;
use zebu_server::store::snapshots::Unusable;
use zebu_server::support::files::{self, FileError};

/// Why a data directory gives no backup.
#[derive(Debug, thiserror::Error)]
pub enum DirectoryError {
    #[error(transparent)]
    Location(#[from] LocationError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    State(#[from] PastStateError),
    #[error("the new backup is not usable: {0}")]
    Invalid(#[from] Unusable),
}

/// The folders of a data directory, or those that a `zoo.cfg` names.
pub fn find(source: &Path, log_dir: Option<&Path>) -> Result<Location, DirectoryError> {
    let location = Location::find(source, log_dir)?;
    location.require_whole()?;
    Ok(location)
}

/// Reads the state at `until`.
pub fn rebuild(source: &Location, until: Until, allow_fuzzy: bool) -> Result<PastState, DirectoryError> {
    let rescued = source.rescue_places().warnings();

    // Such a backup helps most if the directory is of no use.
    let mut state = past_state::rebuild(&source.folders, until, allow_fuzzy)
        .inspect_err(|_| rescued.iter().for_each(|warning| say_error!("warning: {warning}")))?;
    state.warnings.extend(doubts(&source.folders)?);
    state.warnings.extend(rescued);
    Ok(state)
}

/// Confirms that a backup of `state` with these `facts` is right.
pub fn confirm(state: PastState, file: PathBuf, facts: BackupFacts) -> Result<WrittenFile, DirectoryError> {
    if facts.consistency != Consistency::Exact {
        return Err(Unusable::Wrong("it doesn't match its digest".into()).into());
    }

    // The new file's digest only confirms the copy, not its source.
    let PastState { consistency, last, next, warnings, .. } = state;
    let mut written = WrittenFile { last, next, warnings, ..WrittenFile::new(file, facts) };
    written.backup.consistency = consistency;
    Ok(written)
}

/// Why the folders may lack the last transactions.
fn doubts(folders: &Folders) -> Result<Vec<String>, FileError> {
    let doubts = [
        (folders.in_use(), "a server is using this directory, so the backup may lack the latest transactions"),
        (
            files::logs(&folders.logs)?.is_empty(),
            "there is no log, so only the snapshot is used. If the server had later writes, check dataLogDir or --log-dir",
        ),
    ];
    let found = doubts.into_iter().filter(|(applies, _)| *applies);
    Ok(found.map(|(_, doubt)| format!("{}: {doubt}", folders.snapshots.display())).collect())
}

/// Writes the backup of a tree.
pub fn write(tree: &Tree, out: &mut dyn Write) -> io::Result<()> {
    let (mut written, mut sum) = (Ok(()), Adler32::new());
    tree.write_file(|piece| {
        if written.is_ok() {
            sum.update(&piece);
            written = out.write_all(&piece);
        }
    });
    written?;

    // Apache's `restore` has no file name, so it takes the zxid from here.
    out.write_all(&SnapshotWriter::last_zxid(sum, tree.applied()))
}
