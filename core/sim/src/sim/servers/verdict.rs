//! Describes a simulated disk as a real server's survey would, and carries out the core's verdict on it.

use crate::sim::disk::Media;
use crate::sim::process::{Process, ServerSetup};
use crate::sim::servers::ServerDriver;
use alloc::string::String;
use zebu_protocol::config::Config;
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::id::Zxid;
use zebu_protocol::recovery::manifest::{FilesState, Manifest, RecordedEpoch};
use zebu_protocol::recovery::verdict::{
    Company, EmptyStart, EpochFile, Epochs, Findings, Folder, Load, Records, Refusal, Starter, Verdict, judge,
};

/// How a server starts, once the verdict has been carried out.
pub(super) enum Beginning {
    /// With the data on its disk.
    WithData(DiskIntegrity),
    /// Without its data, since a part is lost.
    WithoutData(DiskIntegrity),
    /// Not at all: it is standalone and has lost data, or it is a former member that is alone by mistake.
    Refused,
}

impl ServerDriver<'_> {
    /// Judges the server's disk, and makes the changes that the verdict calls for.
    ///
    /// # Errors
    /// Damage was not detected, or there is damage that no fault has caused.
    pub(super) fn judge_disk(&mut self, config: &Config) -> Result<Beginning, String> {
        let newest_snapshot = self.process().disk.media.base();
        let history = self.read_history()?;

        let process = &mut self.processes[self.index];
        let findings = Findings { records: records(process, newest_snapshot), history };
        let starter = Starter {
            id: Some(process.id),
            company: company(process, config),
            empty_start: EmptyStart::Possible,
            has_agreed_members: config.reconfig.is_enabled() && config.ensemble.version() != 0,
        };

        match judge(&findings, starter) {
            Verdict::Load(load) => {
                let integrity = load.integrity;
                self.load(load);
                Ok(Beginning::WithData(integrity))
            }
            Verdict::Repair(repair) => {
                let media = &mut process.disk.media;
                media.lost_data = true;
                media.manifest.get_or_insert_default();
                Ok(Beginning::WithoutData(repair.integrity))
            }
            Verdict::Clear => {
                process.disk.replace(Media::default());
                self.judge_disk(config)
            }
            // The operator has meant it to be alone, and does what the server's message asks for.
            Verdict::Refuse(Refusal::FormerMember) if process.is_meant_to_be_alone() => {
                process.accept_data();
                self.judge_disk(config)
            }
            Verdict::Refuse(_) => Ok(Beginning::Refused),
        }
    }

    fn load(&mut self, load: Load) {
        let process = &mut self.processes[self.index];
        let media = &mut process.disk.media;
        let last = media.last();
        media.manifest.get_or_insert_default().required.list(last);

        if load.ends_repair {
            media.lost_data = false;
        }
        if let Some(lineage) = load.after_time_alone {
            let Epochs { accepted, current } = load.epochs;
            media.accepted = accepted;
            media.current = current;
            media.lineage = *lineage;
            self.cx.checks.forget_leader_after(process.id, accepted);
        }
    }
}

fn company(process: &Process, config: &Config) -> Company {
    if process.setup == ServerSetup::Standalone {
        Company::Standalone
    } else if config.ensemble.voters().any(|voter| voter != process.id) {
        Company::OtherVoters
    } else {
        Company::OnlyVoter
    }
}

/// The manifest and the epoch files. A simulated server has one directory, and its epoch files are never damaged.
fn records(process: &Process, newest_snapshot: Zxid) -> Records {
    let media = &process.disk.media;
    let accepted = RecordedEpoch { epoch: media.accepted, file: None };
    let current = RecordedEpoch { epoch: media.current, file: None };
    Records {
        manifest: Manifest {
            state: state(media),
            required: media.manifest.as_ref().map(|kept| kept.required.clone()),
            lineage: media.lineage.clone(),
            accepted: Some(accepted),
            current: Some(current),
            ..Manifest::default()
        },
        data: Folder { newest_snapshot: Some(newest_snapshot), ..Folder::default() },
        log: None,
        accepted: EpochFile::Valid(accepted),
        current: EpochFile::Valid(current),
    }
}

fn state(media: &Media) -> FilesState {
    if !media.lost_data {
        FilesState::Normal
    } else if media.manifest.as_ref().is_some_and(|manifest| manifest.is_copying) {
        FilesState::Copying(String::new())
    } else {
        FilesState::Repairing(String::new())
    }
}
