//! `zebu restore`: writes a backup into the data directories of a stopped server, or sends it to a running ensemble.

use super::directory::{self, DirectoryError};
use super::later_logs::LaterLogs;
use super::outcome::{self, Deed, WrittenFile};
use super::output::create_private;
use super::running::{RunningRestore, RunningRestoreError};
use crate::client::access::AccessFlags;
use crate::client::admin_route::{AdminRoute, AdminUrl};
use crate::client::route::Target;
use crate::cmd::disk::location;
use crate::output::say;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use zebu_protocol::disk::names;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::lineage::Lineage;
use zebu_server::config_file::{ConfigError, JavaArgs, ZooCfg};
use zebu_server::platform::file::belongs_to_root;
use zebu_server::store::backup::past_state::Until;
use zebu_server::store::backup::{Backup, BackupFacts};
use zebu_server::store::kept;
use zebu_server::store::operator::replace::{Replacement, Restored};
use zebu_server::store::operator::{OperatorError, is_open, open_port};
use zebu_server::store::snapshots::{SnapshotFile, Unusable};
use zebu_server::store::start::explain::ConfigWord;
use zebu_server::support::files::{self, FileError};
use zebu_server::support::{clock, entropy};

/// The beginning of this command, as the manifest names it while it is unfinished.
const COMMAND: &str = "zebu restore";

/// Arguments of `zebu restore`.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP, mut_group("AccessFlags", |group| group.conflicts_with("config")))]
pub struct RestoreArgs {
    /// The backup: a file written by `zebu backup`, a snapshot of Zebu or Apache ZooKeeper, a data directory
    /// with its logs, or the zoo.cfg that names them. - is standard input.
    #[arg(value_name = "FILE|-")]
    file: PathBuf,
    /// The zoo.cfg of the stopped server, or its directory. Without --replace, its data directories must have no snapshots
    /// or logs.
    #[arg(required_unless_present = "running")]
    config: Option<PathBuf>,
    /// Send the backup to the leader of a running ensemble, which restores it on all servers.
    #[arg(long, conflicts_with_all = ["config", "log_dir"])]
    running: bool,
    /// With --running: the leader's zoo.cfg or its directory, or comma-separated AdminServer addresses that include the
    /// leader's [env: ZEBU_SERVER] [default: /etc/zebu for its operator, otherwise 127.0.0.1:8080]
    #[arg(
        short,
        long,
        alias = "servers",
        value_name = "HOST:PORT,…|ZOO_CFG",
        value_delimiter = ',',
        requires = "running",
        conflicts_with = "config"
    )]
    server: Vec<Target<AdminUrl>>,
    /// Set the present data aside first. Nothing is deleted.
    #[arg(long)]
    replace: bool,
    /// Only check, and print what would be done.
    #[arg(long)]
    dry_run: bool,
    /// The transaction logs of the data directory to restore from, if its server had a dataLogDir.
    #[arg(long, value_name = "DATALOGDIR")]
    log_dir: Option<PathBuf>,
    /// Print the result as a JSON object.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    java: JavaArgs,
    #[command(flatten)]
    access: AccessFlags,
}

const AFTER_HELP: &str = "\
Stop all servers, run this command on each of them with the same backup, then start them.
Or leave them running, and run it once with --running on the leader's host.";

#[derive(Debug, thiserror::Error)]
enum RestoreError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Operator(#[from] OperatorError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error("{} is not a directory; to restore with --log-dir, give the directory of the snapshots", .0.display())]
    LogsForFile(PathBuf),
    #[error(
        "{file} is a backup, not a zoo.cfg; the backup comes first, as in `zebu restore {file} ZOO_CFG`",
        file = .0.display()
    )]
    Swapped(PathBuf),
    #[error("{} is not a usable backup: {}", .0.display(), .1)]
    Invalid(PathBuf, Unusable),
    #[error("{} is not empty; add --replace to set its data aside", .0.display())]
    NotEmpty(PathBuf),
    #[error(
        "server {0} is running; stop all servers first. To repair only one server, run `zebu data reset` there instead. \
         That server then copies the data from the leader"
    )]
    Running(ServerId),
}

/// Runs the command.
pub fn run(args: &RestoreArgs) -> ExitCode {
    match &args.config {
        Some(config) => outcome::print("restore", restore(args, config), args.json),
        None => outcome::print("restore", restore_running(args), args.json),
    }
}

fn restore_running(args: &RestoreArgs) -> Result<WrittenFile, RunningRestoreError> {
    let routes = AdminRoute::find(&args.server, &args.access)?;
    RunningRestore { file: &args.file, replace: args.replace, is_dry_run: args.dry_run }.restore(&routes)
}

fn restore(args: &RestoreArgs, config: &Path) -> Result<WrittenFile, RestoreError> {
    location::require_access(config).map_err(DirectoryError::from)?;
    let cfg = read_config(args, config)?;
    // A new machine may have no directory yet. But a relative one is more likely somewhere else.
    if args.replace && cfg.data_dir.is_relative() {
        location::require_data_dir(config, &cfg.data_dir).map_err(DirectoryError::from)?;
    }
    let invalid = |why| RestoreError::Invalid(args.file.clone(), why);
    // Temporary files go to the disk that gets the data.
    let temp_dir = cfg.data_dir.ancestors().find(|dir| dir.is_dir()).unwrap_or(Path::new("."));
    let open = if location::is_location(&args.file) { open_directory } else { open_file };
    let RestoreSource { backup: opened, written: source, later_logs } = open(args, temp_dir)?;
    let backup = &source.backup;
    let zxid = if cfg.standalone { backup.zxid } else { member_zxid(backup) };
    let tree = opened.load(zxid).map_err(invalid)?;
    // A temporary file would take room that the data needs.
    drop(opened);
    if let Some(id) = running_member(&cfg) {
        return Err(RestoreError::Running(id));
    }

    let plan = Replacement::plan(&cfg)?;
    let folders = plan.folders().clone();
    if plan.has_data() && !args.replace && !plan.continues(COMMAND) {
        let dir = plan.folders_with_data().first().map_or(folders.snapshots, PathBuf::from);
        return Err(RestoreError::NotEmpty(dir));
    }
    if !args.json {
        for dir in plan.folders_with_data() {
            say!("the snapshots and logs in {} will be set aside there", dir.display());
        }
    }
    let mut warnings: Vec<_> = plan.warning().into_iter().chain(running_standalone(&cfg)).collect();

    let compression = cfg.storage.compression;
    let file = plan.folders().snapshots.join(names::snapshot(zxid, compression));
    let mut kept = None;
    if !args.dry_run {
        // Members that were left out of the restore must not take the data for an old copy of theirs.
        let lineage = Lineage::of_restore(cfg.id, zxid, backup.accepted_epoch(), entropy::seed());
        let restored = Restored { tree: &tree, accepted: accepted_epoch(backup, &cfg, &plan), lineage, compression };
        kept = plan.restore(&command_line(args, config), restored)?;
        warnings.extend(owner_warning(&cfg, &file)?);
    }

    // The directory of the backup may be the one that was set aside.
    let is_own_snapshot = files::is_same(files::folder_of(&args.file), &folders.snapshots);
    let moved_to = if is_own_snapshot { kept.as_deref() } else { None };
    warnings.extend(later_logs.map(|logs| logs.warning(&args.file, moved_to, &folders)));

    let remark = kept.as_deref().map(|folder| kept::describe(&folders, folder));
    let deed = if args.dry_run { Deed::WouldWrite } else { Deed::Wrote };
    let mut written = WrittenFile { file, kept, remark, deed, ..source };
    written.warnings.extend(warnings);
    Ok(written)
}

fn read_config(args: &RestoreArgs, config: &Path) -> Result<ZooCfg, RestoreError> {
    match ZooCfg::review(config, &args.java).and_then(|review| review.result) {
        Ok(cfg) => Ok(cfg),
        // The advice for a broken configuration would ruin the backup.
        Err(_) if config.is_file() && open_backup(config, files::folder_of(config)).is_ok() => {
            Err(RestoreError::Swapped(config.into()))
        }
        Err(error) => Err(error.into()),
    }
}

/// New files get the owner of their directory. On a new disk that is root, while the server has its own user.
fn owner_warning(cfg: &ZooCfg, snapshot: &Path) -> Result<Option<String>, FileError> {
    let is_roots = |path: &Path| belongs_to_root(path).map_err(FileError::new("can't find the owner of", path));
    if !is_roots(snapshot)? || is_roots(&cfg.file)? {
        return Ok(None);
    }

    let mut dirs = vec![cfg.data_dir.as_path(), &cfg.data_log_dir];
    dirs.dedup();
    let dirs: Vec<String> = dirs.into_iter().map(|dir| ConfigWord(Some(dir)).to_string()).collect();
    let config = ConfigWord(Some(&cfg.file));
    Ok(Some(format!(
        "the data belongs to root, but {config} doesn't. Unless the server runs as root, run \
         `chown -R --reference={config} {}` before you start it",
        dirs.join(" ")
    )))
}

/// A reconfiguration must get a higher version than any list of members that this server has.
fn accepted_epoch(backup: &BackupFacts, cfg: &ZooCfg, plan: &Replacement) -> Epoch {
    let missed = plan.manifest().members.iter().flat_map(|missed| missed.members.in_force());
    let version = missed.map(|list| list.version()).fold(cfg.ensemble.version(), i64::max);
    backup.accepted_epoch_at(clock::wall_millis()).max(Zxid(version).epoch())
}

/// The command that finishes this restore if it is interrupted.
fn command_line(args: &RestoreArgs, config: &Path) -> String {
    let word = |path| ConfigWord(Some(path));
    let logs = args.log_dir.as_deref().map_or_default(|dir| format!(" --log-dir {}", word(dir)));
    format!("{COMMAND} --replace {} {}{logs}", word(&args.file), word(config))
}

/// What is restored.
struct RestoreSource {
    backup: Backup,
    /// What the operator is told about it.
    written: WrittenFile,
    later_logs: Option<LaterLogs>,
}

fn open_backup(path: &Path, temp_dir: &Path) -> Result<Backup, Unusable> {
    Backup::check(SnapshotFile::given(path, temp_dir)?)
}

/// Makes a backup of a data directory, in a temporary file.
fn open_directory(args: &RestoreArgs, temp_dir: &Path) -> Result<RestoreSource, RestoreError> {
    let state = directory::rebuild(&directory::find(&args.file, args.log_dir.as_deref())?, Until::End, false)?;
    let file = temp_dir.join(format!("restore.{:x}.tmp", entropy::seed()));
    let written =
        directory::write(&state.tree, &mut create_private(&file)?).map_err(FileError::new("can't write", &file));
    let opened = written.map(|()| open_backup(&file, temp_dir));
    // The backup keeps the file open.
    files::remove(&file)?;

    let backup = opened?.map_err(DirectoryError::Invalid)?;
    Ok(RestoreSource { written: directory::confirm(state, file, backup.facts.clone())?, backup, later_logs: None })
}

fn open_file(args: &RestoreArgs, temp_dir: &Path) -> Result<RestoreSource, RestoreError> {
    if args.log_dir.is_some() {
        return Err(RestoreError::LogsForFile(args.file.clone()));
    }
    let backup = open_backup(&args.file, temp_dir).map_err(|why| RestoreError::Invalid(args.file.clone(), why))?;

    let mut written = WrittenFile::new(args.file.clone(), backup.facts.clone());
    let later_logs = LaterLogs::find(&args.file, &backup).unwrap_or_else(|error| {
        written.warnings.push(format!("{error}; if newer logs are there, they were not restored"));
        None
    });
    Ok(RestoreSource { backup, written, later_logs })
}

/// The zxid with which a restored member starts. Its epoch is 0, so it never replaces the data of a member that was
/// not restored. Its counter depends on the content, so members that got different backups don't take them for equal.
fn member_zxid(backup: &BackupFacts) -> Zxid {
    let mut crc = flate2::Crc::new();
    crc.update(&backup.zxid.0.to_be_bytes());
    crc.update(&backup.digest.to_be_bytes());
    Zxid::new(Epoch(0), crc.sum().max(1))
}

/// A member whose election port accepts connections. One whose name is unknown can't be reached by the others either.
fn running_member(cfg: &ZooCfg) -> Option<ServerId> {
    let mut members = cfg.servers.iter().filter(|_| !cfg.standalone);
    members.find_map(|(id, line)| is_open(&line.host, line.election_port).then_some(*id))
}

/// Only a warning, since the data may be meant for a later replacement of that server, in another directory.
fn running_standalone(cfg: &ZooCfg) -> Option<String> {
    if !cfg.standalone {
        return None;
    }
    let port = open_port(cfg)?;
    Some(format!(
        "a server is running on port {port}. If it has this dataDir, it can write its old data there and undo the restore; \
         stop it, and restore again with --replace"
    ))
}
