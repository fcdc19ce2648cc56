//! Starts a member of an ensemble although its data is damaged or missing. It has limited rights until it has copied a
//! leader's state (see [`zebu_protocol::disk_integrity`]).
//!
//! Its files stay as they are until it has something to store. So an operator can still stop it, and put back what was
//! moved or not mounted.

use super::epoch_files::{self, Recorded};
use super::explain::explain_repair;
use super::survey::DiskSurvey;
use super::{StartCfg, Started};
use crate::store::epochs;
use crate::store::manifest::keeper::ManifestKeeper;
use crate::store::manifest::{self, Manifest};
use crate::store::replace::install;
use crate::support::files::FileError;
use std::sync::Arc;
use tracing::{error, warn};
use zebu_protocol::recovery::manifest::FilesState;
use zebu_protocol::recovery::verdict::{Company, Epochs, Fault, Records, Repair};
use zebu_protocol::server::Recovered;

/// A repair that has not changed any file yet.
#[derive(Clone, Debug)]
pub(crate) struct PendingRepair {
    records: Records,
    epochs: Option<Epochs>,
}

pub(super) fn wait_for_leader(survey: DiskSurvey, verdict: Repair, cfg: &StartCfg) -> Result<Started, FileError> {
    let Repair { fault, epochs, integrity } = verdict;
    let damage = survey.describe(&fault);
    error!("{damage}");
    let remedy = explain_repair(cfg.company == Company::OtherVoters, cfg.config_word());
    warn!("starting anyway; {remedy}. Current state: {integrity}");

    let folders = survey.folders;
    let records = survey.findings.records;
    if let Fault::RepairOpen(_) = fault {
        install::resume(&folders)?;
    }
    install::forget_unfinished(&folders.snapshots)?;

    // If the right folder comes back after the repair, it lacks what this server has acknowledged since.
    let stored = &records.manifest;
    let data_set = if let Fault::Mismatch(_) = fault { None } else { stored.claim.data_set };
    let next = Manifest {
        claim: manifest::claim(&folders, cfg.id, data_set),
        state: if let Fault::RepairOpen(_) = fault { stored.state.clone() } else { FilesState::Repairing(damage) },
        required: records.required().cloned(),
        ..stored.clone()
    };

    let Epochs { accepted, current } = epochs.unwrap_or_default();
    Ok(Started {
        recovered: Recovered { accepted, current, integrity, ..Recovered::empty() },
        manifest: Arc::new(ManifestKeeper::new(folders, next).held()),
        repair: Some(PendingRepair { records, epochs }),
    })
}

impl PendingRepair {
    /// Records that the repair is open. From now on, no start takes the files for complete. This can be repeated.
    pub fn begin(&self, manifest: &ManifestKeeper) -> Result<(), FileError> {
        let dir = &manifest.folders().snapshots;
        let Recorded { accepted, current } = match self.epochs {
            Some(epochs) => epoch_files::restore(dir, &self.records, epochs)?,
            None => Recorded { accepted: None, current: None },
        };

        manifest.commit_and_release(|manifest| {
            manifest.accepted = accepted;
            manifest.current = current;
        })?;
        if self.epochs.is_none() {
            epochs::remove(dir)?;
        }
        Ok(())
    }
}
