//! `zebu data accept`: makes the files of a stopped server count as complete, although a start has found something wrong.

use super::StartCfg;
use super::epoch_files::{self, Recorded};
use super::readable_part::ReadablePart;
use super::survey::DiskSurvey;
use crate::store::dir::Folders;
use crate::store::kept;
use crate::store::manifest::{self, Manifest};
use crate::store::replace::install;
use crate::store::spare_room;
use crate::support::entropy;
use crate::support::files::{FileError, ReadAhead};
use std::path::PathBuf;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::lineage::Lineage;
use zebu_protocol::recovery::manifest::{FilesState, Required};
use zebu_protocol::recovery::verdict::{
    Company, Epochs, Fault, Findings, Misplaced, ReadHistory, Records, Refusal, Verdict, judge,
};

/// The beginning of this command, as the manifest names it while it is unfinished.
const COMMAND: &str = "zebu data accept";

/// Why the files can't be accepted.
#[derive(Debug, thiserror::Error)]
pub enum AcceptError {
    /// A file can't be read or written.
    #[error("{0} ({advice})", advice = .0.advice())]
    File(#[from] FileError),
    /// Something else has to be done; the text says what.
    #[error("{0}")]
    Refused(String),
}

/// What an operator is about to accept. No file has been changed yet.
#[derive(Debug)]
pub struct Acceptance {
    /// What is wrong with the files.
    pub damage: Option<String>,
    /// The server to which the folders have belonged, if that is another one.
    pub other_owner: Option<ServerId>,
    /// Whether the server was a member of an ensemble, and is to go on alone.
    pub leaves_ensemble: bool,
    /// Whether the log is one that a restore didn't see, and will be applied to the restored data.
    pub keeps_log_after_restore: bool,
    /// The last transaction that the server will have.
    pub last: Zxid,
    /// The last transaction that the server is known to have had, if that is a later one.
    pub missing_upto: Option<Zxid>,
    /// Whether the files can't show how much is missing.
    pub is_loss_unknown: bool,
    folders: Folders,
    records: Records,
    /// Set if files have to change.
    part: Option<ReadablePart>,
}

impl Acceptance {
    /// Finds out what is wrong with locked folders, and what can be kept.
    ///
    /// # Errors
    /// See [`AcceptError`].
    pub fn plan(folders: &Folders, cfg: &StartCfg) -> Result<Acceptance, AcceptError> {
        let survey = DiskSurvey::of(folders, cfg.recovery, ReadAhead::On)?;
        require_acceptable(&survey, cfg)?;

        // The strictest view, since a standalone server may get members later.
        let fault = survey.findings.fault(Company::OtherVoters);
        let damage = fault.as_ref().map(|fault| survey.describe(fault));
        let is_doubtful = survey.data.as_ref().is_some_and(|data| data.reader.possible_damage().is_some());
        let Findings { records, history } = survey.findings;
        drop(survey.data);

        let (part, last, known) = match history {
            ReadHistory::Readable(history) if !is_doubtful => (None, history.last, history.last),
            ReadHistory::Readable(history) => {
                (Some(ReadablePart::find(folders, &records, cfg)?), history.last, history.last)
            }
            ReadHistory::Unreadable(end) => {
                let part = ReadablePart::find(folders, &records, cfg)?;
                let last = part.last;
                (Some(part), last, end.known)
            }
        };

        let had = records.required().map_or(known, |required| known.max(required.floor()));
        Ok(Acceptance {
            damage,
            other_owner: records.other_owner(cfg.id),
            leaves_ensemble: cfg.starter().is_alone_by_mistake(&records.manifest.lineage),
            keeps_log_after_restore: records.log_before_restore().is_some(),
            last,
            missing_upto: (had > last).then_some(had),
            is_loss_unknown: is_loss_unknown(fault.as_ref(), history, is_doubtful),
            folders: folders.clone(),
            records,
            part,
        })
    }

    /// Whether a start would find nothing wrong.
    pub fn has_no_finding(&self) -> bool {
        let is_normal = self.records.manifest.state == FilesState::Normal;
        let is_own = self.other_owner.is_none() && !self.leaves_ensemble;
        is_normal && is_own && self.damage.is_none() && !self.keeps_log_after_restore
    }

    /// Whether files will be cut or removed, after they were set aside.
    pub fn changes_files(&self) -> bool {
        self.part.is_some()
    }

    /// Changes the files. Returns the folder in which the old ones are kept, if any had to go.
    ///
    /// # Errors
    /// See [`AcceptError`]. The command can then be repeated.
    pub fn carry_out(self, cfg: &StartCfg) -> Result<Option<PathBuf>, AcceptError> {
        let folders = &self.folders;
        spare_room::release(folders)?;
        install::resume(folders)?;

        // The operator has accepted an empty tree, which a server without other voters must then be allowed to begin.
        if self.last == Zxid::ZERO && cfg.starter().empty_start.is_loss() && cfg.company != Company::OtherVoters {
            cfg.mark.write()?;
        }

        let mut next = self.next_manifest(cfg.id);
        let mut kept = None;
        if let Some(part) = &self.part {
            kept = kept::keep_all(folders, self.last)?;
            // Without its damaged end, the log would look complete before the epochs fit it.
            next.state = FilesState::Unfinished(format!("{COMMAND} {}", cfg.config_word()));
            manifest::write(folders, &mut next)?;
            part.remove_the_rest(folders)?;
        }

        let Recorded { accepted, current } = self.write_epochs()?;
        if self.leaves_ensemble {
            let [accepted, current] = [accepted, current].map(|recorded| recorded.map_or(Epoch(0), |it| it.epoch));
            next.lineage.depart(accepted, current);
        }
        next.accepted = accepted;
        next.current = current;
        next.state = FilesState::Normal;
        next.required.get_or_insert_default().end_at(self.last);
        manifest::write(folders, &mut next)?;

        if self.changes_files() {
            require_start(folders, cfg)?;
        }
        Ok(kept)
    }

    fn next_manifest(&self, id: ServerId) -> Manifest {
        let stored = &self.records.manifest;
        // If the right folder comes back later, it lacks what the server has acknowledged since.
        let data_set = stored.claim.data_set.filter(|_| self.records.mismatch().is_none());

        let mut lineage = if self.keeps_log_after_restore { Lineage::default() } else { stored.lineage.clone() };
        // What the other members remember of this disk must not count against it any more.
        lineage.renew_disk_id(entropy::seed());

        let claim = manifest::claim(&self.folders, id, data_set);
        Manifest { claim, lineage, required: self.records.required().cloned(), ..stored.clone() }
    }

    fn write_epochs(&self) -> Result<Recorded, FileError> {
        let records = &self.records;
        let of_log = self.last.epoch();
        let stored = records.epochs().and_then(|stored| stored.or_of_log(of_log)).ok();

        // A promise that is too high does no harm, and no zxid of a lost transaction may be used again.
        let in_files = [records.accepted.epoch(), records.current.epoch()];
        let floor = records.required().map(Required::floor);
        let in_zxids = [self.missing_upto, floor].map(|zxid| zxid.map(Zxid::epoch));
        let others = [stored.map(|epochs| epochs.accepted), records.manifest.accepted.map(|recorded| recorded.epoch)];
        let accepted = [in_files, in_zxids, others].into_iter().flatten().flatten().fold(of_log, Epoch::max);

        // With the epoch of a history that it has lost, this server would win an election against one that has more.
        let has_lost = self.missing_upto.is_some() || self.is_loss_unknown;
        let current = match stored {
            Some(stored) if !has_lost => stored.current.max(of_log),
            Some(_) | None => of_log,
        };

        let wanted = Epochs { accepted, current };
        if stored == Some(wanted) {
            return epoch_files::restore(&self.folders.snapshots, records, wanted);
        }
        epoch_files::replace(&self.folders.snapshots, wanted)
    }
}

fn require_acceptable(survey: &DiskSurvey, cfg: &StartCfg) -> Result<(), AcceptError> {
    let refuse = |refusal| Err(AcceptError::Refused(survey.explain(&refusal, cfg.config_word())));
    let records = &survey.findings.records;
    if let FilesState::Unfinished(command) = &records.manifest.state
        && !command.starts_with(COMMAND)
    {
        return refuse(Refusal::Unfinished(command.clone()));
    }
    if let Some(misplaced @ (Misplaced::Log(_) | Misplaced::Snapshot)) = records.misplaced() {
        return refuse(Refusal::Misplaced(misplaced));
    }

    if judge(&survey.findings, cfg.starter()) == Verdict::Refuse(Refusal::Empty) {
        return refuse(Refusal::Empty);
    }

    if let Some(damage) = &survey.damage
        && install::pending(&survey.folders.snapshots)?.is_some()
    {
        return Err(AcceptError::Refused(format!(
            "{damage}. That file was about to replace all others, so nothing can be accepted. Restore a backup with `zebu \
             restore --replace FILE {}`",
            cfg.config_word()
        )));
    }
    Ok(())
}

fn is_loss_unknown(fault: Option<&Fault>, history: ReadHistory, is_doubtful: bool) -> bool {
    let hides_its_end = matches!(history, ReadHistory::Unreadable(survey) if survey.end.is_none());
    match fault {
        Some(Fault::Mismatch(_) | Fault::NoData(_) | Fault::RepairOpen(_) | Fault::Doubtful) => true,
        Some(Fault::Unreadable | Fault::Behind { .. } | Fault::Epochs(_) | Fault::EpochBehindLog { .. }) | None => {
            hides_its_end || is_doubtful
        }
    }
}

/// Checks the result as the next start will.
fn require_start(folders: &Folders, cfg: &StartCfg) -> Result<(), AcceptError> {
    let survey = DiskSurvey::of(folders, cfg.recovery, ReadAhead::On)?;
    match judge(&survey.findings, cfg.starter()) {
        Verdict::Load(_) | Verdict::Clear => Ok(()),
        Verdict::Repair(repair) => Err(AcceptError::Refused(survey.describe(&repair.fault))),
        Verdict::Refuse(refusal) => Err(AcceptError::Refused(survey.explain(&refusal, cfg.config_word()))),
    }
}
