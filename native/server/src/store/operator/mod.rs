//! The commands with which an operator changes the files of a stopped server.
//!
//! Each one checks first, and prepares what it can without a change. It then writes its own command line into the
//! manifest, as [`FilesState::Unfinished`]. From there on no server starts, until the command has been finished or repeated.

pub mod move_log;
pub mod replace;

use crate::config_file::ZooCfg;
use crate::store::dir::{DirError, Dirs, Folders};
use crate::store::manifest;
use crate::support::files::FileError;
use std::net::{TcpStream, ToSocketAddrs as _};
use std::time::Duration;
use zebu_protocol::recovery::manifest::FilesState;
use zebu_protocol::recovery::verdict::Records;

/// How long a server may take to accept a connection before it counts as stopped.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Why a command can't change the files.
#[derive(Debug, thiserror::Error)]
pub enum OperatorError {
    /// The folders can't be created or locked.
    #[error(transparent)]
    Dir(#[from] DirError),
    /// A file can't be read or written.
    #[error("{0}{advice}", advice = advice(.0))]
    File(#[from] FileError),
    /// Another command has to be finished first.
    #[error("an earlier command was interrupted. Run it again first: `{0}`")]
    Unfinished(String),
    /// A server that takes no lock may use the files.
    #[error("a server is running on port {0} of this zoo.cfg; stop it first")]
    Running(u16),
    /// The text says why, and what to do.
    #[error("{0}")]
    Refused(String),
}

/// The general advice is for a server, and tells to start it again.
fn advice(error: &FileError) -> String {
    if error.is_full() || error.is_denied() { format!(" ({})", error.advice()) } else { String::new() }
}

/// Locks those folders of a stopped server that exist, and reads its records.
///
/// # Errors
/// The server is running, or a file can't be read.
pub fn lock(cfg: &ZooCfg, folders: Folders) -> Result<(Dirs, Records), OperatorError> {
    let dirs = Dirs::lock_existing(&folders)?;
    let records = manifest::read_records(&dirs.folders)?;

    // Apache's server takes no lock. It would go on writing to a log that has lost its name.
    if has_data(&records)
        && let Some(port) = open_port(cfg)
    {
        return Err(OperatorError::Running(port));
    }
    Ok((dirs, records))
}

fn has_data(records: &Records) -> bool {
    records.data.has_data() || records.log.is_some_and(|log| log.has_data())
}

/// The command that was interrupted, if there is one.
fn unfinished(records: &Records) -> Option<&str> {
    match &records.manifest.state {
        FilesState::Unfinished(command) => Some(command),
        FilesState::Normal | FilesState::Repairing(_) | FilesState::Copying(_) | FilesState::Clearing => None,
    }
}

/// A port of this server that accepts connections.
pub fn open_port(cfg: &ZooCfg) -> Option<u16> {
    let (host, port) = match cfg.own_line().filter(|_| !cfg.standalone) {
        Some(own) => (own.host.as_str(), own.election_port),
        None => (cfg.client_host.as_deref().unwrap_or("localhost"), cfg.client_port?),
    };
    is_open(host, port).then_some(port)
}

/// Whether a port accepts connections. A name that is unknown can't be reached by other servers either.
pub fn is_open(host: &str, port: u16) -> bool {
    let mut addresses = (host, port).to_socket_addrs().into_iter().flatten();
    addresses.any(|address| TcpStream::connect_timeout(&address, PROBE_TIMEOUT).is_ok())
}
