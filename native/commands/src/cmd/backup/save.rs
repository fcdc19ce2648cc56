//! `zebu backup`: saves the state of a running ensemble, or of a data directory, in a file or a stream.

use super::directory::{self, DirectoryError};
use super::download::{AdminClient, DownloadError, Freshness};
use super::outcome::{self, WrittenFile};
use super::output::{self, BackupOutput, OutputError};
use super::time;
use crate::client::access::AccessFlags;
use crate::client::admin_route::{AdminRoute, AdminRouteError, AdminUrl};
use crate::client::route::Target;
use crate::cmd::disk;
use crate::output::say_error;
use jiff::Timestamp;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;
use tokio::runtime::Runtime;
use zebu_protocol::id::Zxid;
use zebu_server::config_file::JavaArgs;
use zebu_server::store::backup::past_state::Until;
use zebu_server::store::backup::{BackupFacts, Consistency};
use zebu_server::support::files::{self, FileError};

/// The options that can't be combined with those for a directory.
const DOWNLOAD_OPTIONS: [&str; 8] =
    ["server", "auth", "auth_file", "jaas", "kerberos", "sasl_user", "timeout", "allow_stale"];

/// Arguments of `zebu backup`.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("until").requires("from").conflicts_with_all(DOWNLOAD_OPTIONS))]
#[command(mut_arg("properties", |arg| arg.hide(true)), mut_arg("ignore_java_env", |arg| arg.hide(true)))]
pub struct BackupArgs {
    /// The file to write, or - for standard output. A file is created only when the backup is complete and verified.
    #[arg(value_name = "FILE|-")]
    file: PathBuf,
    /// Read the snapshots and logs of a stopped server instead of asking a running one. Give its data directory, a copy
    /// of it, or its zoo.cfg. Nothing is changed there.
    #[arg(long, value_name = "DIR|ZOO_CFG", conflicts_with_all = DOWNLOAD_OPTIONS)]
    from: Option<PathBuf>,
    /// With --from DIR: the transaction log directory, if the server has a dataLogDir.
    #[arg(long, value_name = "DATALOGDIR", requires = "from", conflicts_with_all = DOWNLOAD_OPTIONS)]
    log_dir: Option<PathBuf>,
    /// With --from: the last transaction to include, in hex (0x100000001) or as EPOCH:COUNTER (1:1).
    #[arg(long, value_name = "ZXID", group = "until", value_parser = disk::zxid)]
    until_zxid: Option<Zxid>,
    /// With --from: leave out everything after this time, such as 14:02, "2026-03-01 14:02:30" or 2026-03-01T13:02Z.
    /// Without a zone, it is the local time of this machine.
    #[arg(long, value_name = "TIME", group = "until", value_parser = time::parse)]
    until_time: Option<Timestamp>,
    /// A server's zoo.cfg or its directory, or comma-separated AdminServer addresses (host:port or URL). They are tried in
    /// order until a backup succeeds [env: ZEBU_SERVER] [default: /etc/zebu for its operator, otherwise 127.0.0.1:8080]
    #[arg(short, long, alias = "servers", value_name = "HOST:PORT,…|ZOO_CFG", value_delimiter = ',')]
    server: Vec<Target<AdminUrl>>,
    #[command(flatten)]
    access: AccessFlags,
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
    /// Also accept a server that can't reach a leader. Its data may be out of date. Use this if it has the only copy in
    /// its memory.
    #[arg(long)]
    allow_stale: bool,
    /// Print the result as a JSON object.
    #[arg(long)]
    json: bool,
    // No Java setting changes where the data is. Scripts may still pass these.
    #[command(flatten)]
    _java: JavaArgs,
}

#[derive(Debug, thiserror::Error)]
enum SaveError {
    #[error(transparent)]
    Output(#[from] OutputError),
    #[error(transparent)]
    Route(#[from] AdminRouteError),
    #[error("can't start the async runtime: {0}")]
    Runtime(std::io::Error),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Download(#[from] DownloadError),
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error("{} would be among the files that are read; write the backup to another directory", .0.display())]
    InSource(PathBuf),
    #[error(
        "{0} is before the first transaction, so the backup would be empty. Check the date and the time zone; \
         `zebu log dump` shows the times"
    )]
    BeforeAllData(Timestamp),
    #[error(
        "the snapshot doesn't match its digest. Apache ZooKeeper sends such snapshots while clients are \
         writing; try again when no client is writing, or use --allow-fuzzy to accept the snapshot"
    )]
    Fuzzy,
    #[error("no server sent a usable snapshot, so no backup was written")]
    NoServer,
    #[error("the stream has only a part of a backup, so discard it")]
    IncompleteStream,
}

/// Runs the command.
pub fn run(args: &BackupArgs) -> ExitCode {
    let print = if output::is_stdout(&args.file) { outcome::print_beside_stream } else { outcome::print };
    print("backup", save(args), args.json)
}

fn save(args: &BackupArgs) -> Result<WrittenFile, SaveError> {
    let mut output = BackupOutput::open(&args.file, args.overwrite)?;
    let received = match &args.from {
        Some(source) => from_directory(args, source, &mut output),
        None => download(args, &mut output),
    };
    let saved = received.and_then(|written| Ok(output.finish().map(|()| written)?));

    let discarded = output.discard();
    let written = saved?;
    discarded?;
    Ok(written)
}

fn from_directory(args: &BackupArgs, source: &Path, output: &mut BackupOutput) -> Result<WrittenFile, SaveError> {
    let location = directory::find(source, args.log_dir.as_deref())?;
    let folders = &location.folders;
    let is_beside_file = |dir: &&PathBuf| files::is_same(dir, files::folder_of(&args.file));
    if !output::is_stdout(&args.file) && [&folders.snapshots, &folders.logs].iter().any(is_beside_file) {
        return Err(SaveError::InSource(args.file.clone()));
    }

    let time = args.until_time.map(|time| Until::Time(time.as_millisecond()));
    let until = args.until_zxid.map(Until::Zxid).or(time).unwrap_or(Until::End);
    let mut state = directory::rebuild(&location, until, args.allow_fuzzy)?;
    match (args.until_time, &state.next) {
        (Some(time), None) => state
            .warnings
            .push(format!("no transaction is later than {time}, so none was left out; check the time zone")),
        (Some(time), Some(_)) if state.tree.applied() == Zxid::ZERO => return Err(SaveError::BeforeAllData(time)),
        (Some(_), Some(_)) | (None, _) => {}
    }

    let (facts, ()) = output.receive(|out| {
        directory::write(&state.tree, out)
            .map_err(|error| SaveError::File(FileError::new("can't write", &args.file)(error)))
    })?;
    Ok(directory::confirm(state, args.file.clone(), facts)?)
}

fn download(args: &BackupArgs, output: &mut BackupOutput) -> Result<WrittenFile, SaveError> {
    let routes = AdminRoute::find(&args.server, &args.access)?;
    let patience = Duration::from_millis(args.timeout.into());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(SaveError::Runtime)?;

    // Old data is the last resort, so that a server that is cut off doesn't stand in for one that is up to date.
    let is_last_resort_needed = args.allow_stale && routes.len() > 1;
    let rounds: &[bool] = if is_last_resort_needed { &[false, true] } else { &[args.allow_stale] };
    for (allow_stale, route) in rounds.iter().flat_map(|allow_stale| routes.iter().map(|route| (*allow_stale, route))) {
        match fetch(&runtime, &AdminClient { route, patience }, allow_stale, args, output) {
            Ok(written) => return Ok(written),
            // Another server would not help.
            Err(error @ SaveError::Download(DownloadError::Write(_))) => return Err(error),
            Err(error) => say_error!("zebu backup: {}", route.explain(&error)),
        }
        if !output.start_again()? {
            return Err(SaveError::IncompleteStream);
        }
    }
    Err(SaveError::NoServer)
}

fn fetch(
    runtime: &Runtime,
    client: &AdminClient<'_>,
    allow_stale: bool,
    args: &BackupArgs,
    output: &mut BackupOutput,
) -> Result<WrittenFile, SaveError> {
    let (facts, freshness) =
        output.receive(|out| runtime.block_on(client.snapshot(allow_stale, out)).map_err(SaveError::Download))?;
    if facts.consistency == Consistency::Fuzzy && !args.allow_fuzzy {
        return Err(SaveError::Fuzzy);
    }

    let warnings = doubt(freshness, &facts).into_iter().collect();
    Ok(WrittenFile { warnings, ..WrittenFile::new(args.file.clone(), facts) })
}

/// Why the backup may be old, and how old.
fn doubt(freshness: Freshness, facts: &BackupFacts) -> Option<String> {
    let cause = match freshness {
        Freshness::Synced => return None,
        Freshness::Stale => "no leader has confirmed this server's data",
        Freshness::Unknown => {
            "this server doesn't ask its leader before a backup (it is Apache's, or Zebu up to 0.4.0)"
        }
    };
    let lacking = match facts.modified_ms {
        0 => "any write".into(),
        time_ms => format!("the writes after {}, when its newest znode was written", outcome::local_time(time_ms)),
    };
    Some(format!("{cause}, so the backup may lack {lacking}"))
}
