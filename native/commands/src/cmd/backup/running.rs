//! The steps of `zebu restore --running`.

use super::outcome::{Deed, WrittenFile};
use super::upload::{self, UploadError};
use crate::client::admin_route::{AdminRoute, AdminRouteError};
use crate::cmd::disk::location;
use std::io;
use std::path::{Path, PathBuf};
use zebu_client::client::HostPort;
use zebu_server::store::backup::Backup;
use zebu_server::store::snapshots::{SnapshotFile, Unusable};

/// Why a running ensemble was not restored.
#[derive(Debug, thiserror::Error)]
pub enum RunningRestoreError {
    #[error(transparent)]
    Route(#[from] AdminRouteError),
    #[error("--running takes a single file; make one with `zebu backup FILE --from {}`", .0.display())]
    NotAFile(PathBuf),
    #[error("{} is not a usable backup: {}", .0.display(), .1)]
    Invalid(PathBuf, Unusable),
    #[error("can't start the async runtime: {0}")]
    Runtime(io::Error),
    /// With the reason of each server.
    #[error("{}", .0.join("\n"))]
    NoLeader(Vec<String>),
    #[error("{0}: {1}")]
    Upload(HostPort, UploadError),
}

/// A restore of a running ensemble.
pub struct RunningRestore<'a> {
    pub file: &'a Path,
    /// Whether the ensemble may have data.
    pub replace: bool,
    pub is_dry_run: bool,
}

impl RunningRestore<'_> {
    /// Checks the backup, and sends it to the leader among `routes`.
    pub fn restore(&self, routes: &[AdminRoute]) -> Result<WrittenFile, RunningRestoreError> {
        if location::is_location(self.file) {
            return Err(RunningRestoreError::NotAFile(self.file.into()));
        }
        let backup = SnapshotFile::given(self.file, &std::env::temp_dir()).and_then(Backup::check);
        let Backup { file, facts } = backup.map_err(|why| RunningRestoreError::Invalid(self.file.into(), why))?;

        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(RunningRestoreError::Runtime)?;
        let leader = runtime.block_on(find_leader(routes))?;
        let answer = if self.is_dry_run {
            runtime.block_on(upload::check(leader, self.replace))
        } else {
            runtime.block_on(upload::send(leader, file, self.replace))
        };
        answer.map_err(|error| RunningRestoreError::Upload(leader.admin.address.clone(), error))?;

        let deed = if self.is_dry_run { Deed::WouldSend } else { Deed::Restored };
        Ok(WrittenFile { deed, ..WrittenFile::new(self.file.into(), facts) })
    }
}

async fn find_leader(routes: &[AdminRoute]) -> Result<&AdminRoute, RunningRestoreError> {
    let mut reasons = Vec::new();
    for route in routes {
        match upload::require_leader(route).await {
            Ok(()) => return Ok(route),
            Err(error) => reasons.push(route.explain(&error)),
        }
    }
    Err(RunningRestoreError::NoLeader(reasons))
}
