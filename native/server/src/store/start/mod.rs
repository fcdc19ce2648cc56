//! The start of a server from its disk, in three steps. The [survey](DiskSurvey) only reads. The core
//! [judges](zebu_protocol::recovery::verdict) what it has found. Then the verdict is carried out: by `load`, `repair` or
//! `clear`.

pub mod accept;
mod clear;
mod epoch_files;
pub mod explain;
mod load;
mod readable_part;
pub(crate) mod repair;
mod replay_memory;
pub mod survey;

use crate::config_file::{RecoveryCfg, ZooCfg};
use crate::metrics::Metrics;
use crate::platform::file::{SyncExt as _, open_to_sync};
use crate::platform::page_cache;
use crate::store::dir::{DirError, Dirs, Folders};
use crate::store::manifest::{self, keeper::ManifestKeeper};
use crate::store::new_mark::NewMark;
use crate::store::used_mark::UsedMark;
use crate::support::files::{self, FileError, ReadAhead};
use explain::ConfigWord;
use repair::PendingRepair;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;
use survey::DiskSurvey;
use zebu_protocol::disk::names::DataFile;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::recovery::verdict::{Company, EmptyStart, Starter, Verdict, judge};
use zebu_protocol::server::Recovered;

/// Why a server can't start from its disk.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// A file can't be read or written.
    #[error("{0} ({advice})", advice = .0.advice())]
    File(#[from] FileError),
    /// A folder is missing, and may not be created.
    #[error(transparent)]
    Dir(#[from] DirError),
    /// The verdict, with its remedy. No file has been changed.
    #[error("{0}")]
    Refused(String),
}

/// What the configuration says about a start.
#[derive(Clone, Debug)]
pub struct StartCfg {
    /// The server.
    pub id: ServerId,
    /// Whether it has other servers.
    pub company: Company,
    /// Whether its members come from a reconfiguration.
    pub has_agreed_members: bool,
    /// `db.autocreate`, if it is set.
    pub autocreate: Option<bool>,
    /// The mark of new directories.
    pub mark: NewMark,
    /// The mark of a directory that has had znodes.
    pub used: UsedMark,
    /// Which files it accepts.
    pub recovery: RecoveryCfg,
    /// The `zoo.cfg`, for the commands in messages.
    pub file: PathBuf,
}

impl StartCfg {
    /// Takes the settings from `cfg`.
    pub fn of(cfg: &ZooCfg) -> StartCfg {
        let company = if cfg.standalone {
            Company::Standalone
        } else if cfg.ensemble.voters().any(|voter| voter != cfg.id) {
            Company::OtherVoters
        } else {
            Company::OnlyVoter
        };

        StartCfg {
            id: cfg.id,
            company,
            has_agreed_members: cfg.reconfig.is_enabled() && cfg.ensemble.version() != 0,
            autocreate: cfg.storage.autocreate,
            used: UsedMark::of(&cfg.data_dir),
            mark: NewMark::of(&cfg.data_dir, &cfg.data_log_dir),
            recovery: cfg.storage.recovery,
            file: cfg.file.clone(),
        }
    }

    /// What the core needs to know for its verdict.
    pub fn starter(&self) -> Starter {
        let empty_start = match (self.mark.meaning(), self.autocreate) {
            (Some(meaning), _) => meaning,
            (None, Some(false)) => EmptyStart::Forbidden,
            (None, None) if self.used.exists() => EmptyStart::AfterZnodes,
            (None, None | Some(true)) => EmptyStart::Possible,
        };
        Starter { id: Some(self.id), company: self.company, empty_start, has_agreed_members: self.has_agreed_members }
    }

    /// The `zoo.cfg` as a word of a command.
    pub fn config_word(&self) -> ConfigWord<'_> {
        ConfigWord(Some(&self.file))
    }
}

/// Fails if a folder is missing, and the server would not start without it. Nothing is created then: on a mount point,
/// or in a mistyped place, an empty folder would only mislead.
///
/// # Errors
/// The reason, with its remedy.
pub fn require_folders(cfg: &ZooCfg) -> Result<(), StartError> {
    if !cfg.storage.create_dirs {
        Dirs::require(&cfg.data_dir, &cfg.data_log_dir)?;
    }
    let folders = Folders::of(&cfg.data_dir, &cfg.data_log_dir);
    let cfg = StartCfg::of(cfg);
    if (cfg.autocreate != Some(false) && !cfg.used.exists()) || folders.each().all(Path::exists) {
        return Ok(());
    }

    let survey = DiskSurvey::of(&folders, cfg.recovery, ReadAhead::On)?;
    match judge(&survey.findings, cfg.starter()) {
        Verdict::Refuse(refusal) => Err(StartError::Refused(survey.explain(&refusal, cfg.config_word()))),
        Verdict::Load(_) | Verdict::Repair(_) | Verdict::Clear => Ok(()),
    }
}

/// Fails if the data is that of a member, and the configuration has lost the others. It only reads the manifest.
///
/// # Errors
/// The reason, with its remedy.
pub fn require_members(cfg: &ZooCfg) -> Result<(), StartError> {
    let folders = Folders::of(&cfg.data_dir, &cfg.data_log_dir);
    // A configuration can be checked without access to the data. The start reports files that it can't read.
    let Ok(records) = manifest::read_records(&folders) else { return Ok(()) };

    let cfg = StartCfg::of(cfg);
    if cfg.starter().is_alone_by_mistake(&records.manifest.lineage) {
        return Err(StartError::Refused(explain::explain_former_member(&folders, cfg.config_word())));
    }
    Ok(())
}

/// What a server begins with.
#[derive(Debug)]
pub(crate) struct Started {
    pub recovered: Recovered,
    pub manifest: Arc<ManifestKeeper>,
    /// Set if it has lost data.
    pub repair: Option<PendingRepair>,
}

impl Started {
    /// Whether the server has never had a leader or data.
    fn is_new(&self) -> bool {
        self.repair.is_none() && self.recovered.current == Epoch(0) && !self.has_transactions()
    }

    fn has_transactions(&self) -> bool {
        self.recovered.tree.applied() > Zxid::ZERO || !self.recovered.entries.is_empty()
    }
}

/// Starts from locked folders. `make_room` is called before anything is written, unless the server refuses to start.
pub(crate) fn start(
    folders: &Folders,
    cfg: &StartCfg,
    metrics: &Metrics,
    make_room: &dyn Fn(),
) -> Result<Started, StartError> {
    let begun = Instant::now();
    make_durable(folders)?;
    let survey = DiskSurvey::of(folders, cfg.recovery, ReadAhead::On)?;

    let started = match judge(&survey.findings, cfg.starter()) {
        Verdict::Refuse(refusal) => return Err(StartError::Refused(survey.explain(&refusal, cfg.config_word()))),
        Verdict::Clear => {
            // It begins as a new server, so it may found an ensemble with others like it.
            if cfg.starter().empty_start.is_loss() {
                cfg.mark.write()?;
            }
            clear::clear(survey, cfg.id)?;
            return start(folders, cfg, metrics, make_room);
        }
        Verdict::Load(verdict) => {
            make_room();
            load::load(survey, verdict, cfg, metrics, begun)?
        }
        Verdict::Repair(verdict) => {
            make_room();
            repair::wait_for_leader(survey, verdict, cfg)?
        }
    };

    // Otherwise the mark stays, until the storage thread writes the first epoch.
    if !started.is_new() {
        cfg.mark.remove()?;
    }
    Ok(started)
}

/// Syncs all files before they are read. The server votes and acknowledges based on what it reads, so that has to be
/// durable. If the process was killed, recent writes may only be in the page cache and would be lost in a power failure.
/// After a failed sync the cache may hold data that never reached the disk. So logs are dropped from the cache and then
/// read from the disk itself.
fn make_durable(folders: &Folders) -> Result<(), FileError> {
    for dir in folders.each() {
        for (kind, path) in files::data_files(dir)? {
            let file = open_to_sync(&path).map_err(FileError::new("can't open", &path))?;
            file.fsync().map_err(FileError::new("can't sync", &path))?;
            if let DataFile::Log(_) = kind {
                page_cache::evict(&file).map_err(FileError::new("can't drop the page cache for", &path))?;
            }
        }
        files::sync_dir(dir)?;
    }
    Ok(())
}
