//! `zebu restore`: writes a backup into the empty data directory of a stopped server.

use super::outcome;
use crate::config_file::{ConfigError, JavaArgs, ZooCfg};
use crate::files::{self, FileError};
use crate::store::backup::Backup;
use crate::store::dir::{DirError, Dirs};
use crate::store::epochs;
use crate::store::snapshots::{self, Unusable};
use std::net::{TcpStream, ToSocketAddrs as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use zebu_core::disk::names;
use zebu_core::id::{Epoch, ServerId, Zxid};

/// How long a member may take to accept a connection before it counts as stopped.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Arguments of `zebu restore`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Stop all servers, run this command on each of them with the same backup, then start them.")]
pub struct Args {
    /// The backup: a file written by `zebu backup`, or a snapshot of Zebu or Apache ZooKeeper.
    file: PathBuf,
    /// The zoo.cfg of the server to restore. Its data directories must not contain snapshots or logs.
    config: PathBuf,
    /// Print the result as a JSON object.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    java: JavaArgs,
}

#[derive(Debug, thiserror::Error)]
enum RestoreError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Dir(#[from] DirError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error("{} is not a usable backup: {}", .0.display(), .1)]
    Invalid(PathBuf, Unusable),
    #[error("{} is not empty; stop the server and move this directory away first", .0.display())]
    NotEmpty(PathBuf),
    #[error(
        "server {0} is running; stop all servers first. To repair only one server, start that server with an empty \
         data directory instead. The server then copies the data from the leader"
    )]
    Running(ServerId),
}

/// Runs the command.
pub fn run(args: &Args) -> ExitCode {
    outcome::print("restore", restore(args), args.json)
}

fn restore(args: &Args) -> Result<(PathBuf, Backup), RestoreError> {
    let cfg = ZooCfg::review(&args.config, &args.java)?.result?;
    let invalid = |why| RestoreError::Invalid(args.file.clone(), why);
    let backup = Backup::open(&args.file).map_err(invalid)?;
    let zxid = if cfg.standalone { backup.zxid } else { member_zxid(&backup) };
    let tree = backup.load(zxid).map_err(invalid)?;
    if let Some(id) = running_member(&cfg) {
        return Err(RestoreError::Running(id));
    }
    require_empty(&cfg.data_dir.join("version-2"))?;
    require_empty(&cfg.data_log_dir.join("version-2"))?;
    let dirs = Dirs::open(&cfg.data_dir, &cfg.data_log_dir, cfg.id)?;
    // A reconfiguration must get a higher version than the one that the configuration files have.
    let accepted = backup.accepted_epoch_at(crate::clock::wall_millis()).max(Zxid(cfg.ensemble.version()).epoch());
    // The epochs come first: with the snapshot alone, new zxids would be lower than those of its znodes.
    epochs::write(&dirs.snapshots, epochs::ACCEPTED, accepted)?;
    epochs::write(&dirs.snapshots, epochs::CURRENT, zxid.epoch())?;
    snapshots::write(&dirs.snapshots, &tree, cfg.compression, &AtomicBool::new(false))?;
    Ok((dirs.snapshots.join(names::snapshot(zxid, cfg.compression)), backup))
}

/// The zxid with which a restored member starts. Its epoch is 0, so it loses an election against any member that still
/// has data. Its counter depends on the content, so members that got different backups don't take them for equal.
fn member_zxid(backup: &Backup) -> Zxid {
    let mut crc = flate2::Crc::new();
    crc.update(&backup.zxid.0.to_be_bytes());
    crc.update(&backup.digest.to_be_bytes());
    Zxid::new(Epoch(0), crc.sum().max(1))
}

/// A member whose election port accepts connections. One whose name is unknown can't be reached by the others either.
fn running_member(cfg: &ZooCfg) -> Option<ServerId> {
    cfg.servers.iter().filter(|_| !cfg.standalone).find_map(|(id, line)| {
        let mut addresses = (line.host.as_str(), line.election_port).to_socket_addrs().ok()?;
        addresses.any(|address| TcpStream::connect_timeout(&address, PROBE_TIMEOUT).is_ok()).then_some(*id)
    })
}

fn require_empty(dir: &Path) -> Result<(), RestoreError> {
    if dir.exists() && files::listing(dir)?.iter().any(|(name, _)| name != "lost+found") {
        return Err(RestoreError::NotEmpty(dir.into()));
    }
    Ok(())
}
