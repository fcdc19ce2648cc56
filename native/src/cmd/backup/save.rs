//! `zebu backup`: saves the state of a running ensemble in a file.

use super::download::{AdminClient, AdminUrl, DownloadError};
use super::outcome;
use crate::cmd::cli::access::TlsAccess;
use crate::entropy;
use crate::files::{self, FileError};
use crate::output::say_error;
use crate::store::backup::{Backup, Consistency};
use crate::store::snapshots::Unusable;
use axum::http::HeaderValue;
use std::fs::{self, File};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

/// Arguments of `zebu backup`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The file to write. It is created only when the backup is complete and verified.
    file: PathBuf,
    /// Comma-separated AdminServer addresses (host:port or URL). They are tried in order until a backup succeeds.
    #[arg(short, long, value_name = "HOST:PORT,…", value_delimiter = ',', default_value = "127.0.0.1:8080")]
    server: Vec<AdminUrl>,
    /// File with an identity that has all permissions on the root znode, for example digest:user:password
    /// [default: authenticate by IP address]
    #[arg(long, value_name = "FILE")]
    auth_file: Option<PathBuf>,
    #[command(flatten)]
    tls: TlsAccess,
    /// Give up on a server that sends nothing for this many milliseconds.
    #[arg(long, value_name = "MS", default_value_t = 300_000, value_parser = clap::value_parser!(u32).range(1..))]
    timeout: u32,
    /// Replace the file if it exists.
    #[arg(long)]
    overwrite: bool,
    /// Accept a snapshot whose last transactions may be incomplete. Apache ZooKeeper sends such snapshots while clients
    /// are writing.
    #[arg(long)]
    allow_fuzzy: bool,
    /// Print the result as a JSON object.
    #[arg(long)]
    json: bool,
}

#[derive(Debug, thiserror::Error)]
enum SaveError {
    #[error("{} exists; choose another name, or use --overwrite", .0.display())]
    Exists(PathBuf),
    #[error("{} is not a regular file; give the name of a new file", .0.display())]
    NotAFile(PathBuf),
    #[error("{}: expected one line with scheme:auth, for example digest:user:password", .0.display())]
    Identity(PathBuf),
    #[error("{0}")]
    Tls(String),
    #[error("can't start the async runtime: {0}")]
    Runtime(std::io::Error),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Download(#[from] DownloadError),
    #[error("the snapshot is not usable: {0}")]
    Invalid(#[from] Unusable),
    #[error(
        "the snapshot doesn't match its digest. Apache ZooKeeper sends such snapshots while clients are \
         writing; try again when no client is writing, or use --allow-fuzzy to accept the snapshot"
    )]
    Fuzzy,
    #[error("no server sent a usable snapshot, so no backup was written")]
    NoServer,
}

/// Runs the command.
pub fn run(args: &Args) -> ExitCode {
    outcome::print("backup", save(args).map(|backup| (args.file.clone(), backup)), args.json)
}

fn save(args: &Args) -> Result<Backup, SaveError> {
    match args.file.symlink_metadata() {
        Ok(found) if !found.is_file() => return Err(SaveError::NotAFile(args.file.clone())),
        Ok(_) if !args.overwrite => return Err(SaveError::Exists(args.file.clone())),
        // Creating the file reports other errors.
        Ok(_) | Err(_) => {}
    }
    let client = AdminClient {
        authorization: args.auth_file.as_deref().map_or(Ok(HeaderValue::from_static("ip")), authorization)?,
        tls: args.tls.tls().map_err(SaveError::Tls)?,
        patience: Duration::from_millis(args.timeout.into()),
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(SaveError::Runtime)?;
    // The name is random, so that two runs never write to the same file.
    let partial = args.file.with_extension(format!("{:x}.tmp", entropy::seed()));
    for url in &args.server {
        // Only for its owner: it contains all znodes, whatever their ACLs are.
        let file = File::options().write(true).create_new(true).mode(0o600).open(&partial);
        let file = file.map_err(FileError::new("can't create", &args.file))?;
        match runtime.block_on(fetch(&client, url, file, &partial, args)) {
            Ok(backup) => return Ok(backup),
            Err(error) => say_error!("zebu backup: {url}: {error}"),
        }
        files::remove(&partial)?;
    }
    Err(SaveError::NoServer)
}

async fn fetch(
    client: &AdminClient,
    url: &AdminUrl,
    mut file: File,
    partial: &Path,
    args: &Args,
) -> Result<Backup, SaveError> {
    client.snapshot(url, &mut file).await?;
    file.sync_all().map_err(FileError::new("can't sync", partial))?;
    let backup = Backup::open(partial)?;
    if backup.consistency == Consistency::Fuzzy && !args.allow_fuzzy {
        return Err(SaveError::Fuzzy);
    }
    files::rename(partial, &args.file)?;
    Ok(backup)
}

/// Reads `scheme:auth` from a file, since every user of the machine can see the command line.
fn authorization(file: &Path) -> Result<HeaderValue, SaveError> {
    let text = fs::read_to_string(file).map_err(FileError::new("can't read", file))?;
    let value = HeaderValue::from_str(&text.trim().replacen([':', ' '], " ", 1));
    value.ok().filter(|value| !value.is_empty()).ok_or_else(|| SaveError::Identity(file.into()))
}
