//! Removes the history of a server that was only tried, and has never stored a znode.

use super::survey::DiskSurvey;
use crate::store::epochs;
use crate::store::manifest::{self, Manifest};
use crate::support::files::{self, FileError};
use tracing::info;
use zebu_protocol::id::ServerId;
use zebu_protocol::recovery::manifest::FilesState;

/// Leaves the folders as those of the new server `id`. After a crash at any step, the next start goes on from there.
pub(super) fn clear(survey: DiskSurvey, id: ServerId) -> Result<(), FileError> {
    let folders = &survey.folders;
    let dir = folders.snapshots.display();
    info!("{dir}: no znode was ever stored here; starting as a new server, without old sessions");

    let Manifest { sequence, claim, members, mut ended_sessions, .. } = survey.findings.records.manifest;
    ended_sessions.extend(survey.data.and_then(|data| data.only_sessions).unwrap_or_default());
    let claim = manifest::claim(folders, id, claim.data_set);
    let mut next =
        Manifest { sequence, claim, state: FilesState::Clearing, members, ended_sessions, ..Manifest::default() };
    manifest::write(folders, &mut next)?;

    epochs::remove(&folders.snapshots)?;
    // What is left must stay readable: a log needs those before it, and a snapshot.
    let logs = files::logs(&folders.logs)?.into_iter().rev().map(|(_, path)| path);
    let snapshots = files::snapshots(&folders.snapshots)?.into_iter().map(|(.., path)| path);
    for file in logs.chain(snapshots) {
        files::remove(&file)?;
        files::sync_dir(files::folder_of(&file))?;
    }

    next.state = FilesState::Normal;
    manifest::write(folders, &mut next)
}
