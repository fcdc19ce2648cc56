//! `zebu purge`: does what `autopurge` does, on request.

use super::{CheckStatus, Failed, end, line};
use serde_json::json;
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use zebu_server::store::inspect::Folders;
use zebu_server::store::{purge, replaced_files};
use zebu_server::support::files::{self, FileError};

/// The smallest number of snapshots to keep, as in Apache's tools.
const KEEP_MIN: u64 = 3;

/// Delete old snapshots and the transaction logs that are no longer needed.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The data directory (dataDir in zoo.cfg) or its version-2 subdirectory.
    #[arg(value_name = "DATADIR")]
    dir: PathBuf,
    /// The transaction log directory. Needed only if zoo.cfg sets dataLogDir.
    #[arg(long, value_name = "DATALOGDIR")]
    log_dir: Option<PathBuf>,
    /// Number of undamaged snapshots to keep, at least 3. The logs needed to recover from these snapshots are kept too.
    #[arg(long, value_name = "N", default_value_t = KEEP_MIN, value_parser = clap::value_parser!(u64).range(KEEP_MIN..))]
    keep: u64,
    /// Also delete the data that the server has set aside (replaced-by.*). Check first that no znodes are missing.
    #[arg(long)]
    replaced: bool,
    /// Only print what would be deleted.
    #[arg(long)]
    dry_run: bool,
    /// Print one JSON object per file.
    #[arg(long)]
    json: bool,
}

/// Runs it.
pub fn run(args: Args) -> ExitCode {
    end("purge", |out| execute(out, &args))
}

pub(super) fn execute(out: &mut dyn Write, args: &Args) -> Result<CheckStatus, Failed> {
    let folders = Folders::find(&args.dir, args.log_dir.as_deref()).map_err(|e| e.to_string())?;
    let keep = usize::try_from(args.keep).unwrap_or(usize::MAX);
    let mut old = purge::plan(&folders.snapshots, &folders.logs, keep).map_err(|e| e.to_string())?;
    let replaced = replaced_folders(&folders).map_err(|e| e.to_string())?;
    if args.replaced {
        old.extend_from_slice(&replaced);
    }

    for path in &old {
        if !args.dry_run {
            let remove = if replaced.contains(path) { replaced_files::remove } else { purge::remove };
            remove(path).map_err(|e| e.to_string())?;
        }
        let path = path.display().to_string();
        let text = match (args.json, args.dry_run) {
            (true, dry_run) => json!({ "file": path, "removed": !dry_run }).to_string(),
            (false, true) => format!("would remove {path}"),
            (false, false) => format!("removed {path}"),
        };
        // Continues if the reader has closed the pipe, so that all files are deleted.
        line(out, text)?;
    }
    if old.is_empty() && !args.json {
        line(
            out,
            format!(
                "nothing to remove: the newest {} snapshots and their logs are kept, and there are no older files",
                args.keep
            ),
        )?;
    }
    if !replaced.is_empty() && !args.replaced && !args.json {
        let count = replaced.len();
        line(out, format!("kept the data that was set aside (directories: {count}); --replaced removes it"))?;
    }
    Ok(CheckStatus::Ok)
}

fn replaced_folders(folders: &Folders) -> Result<Vec<PathBuf>, FileError> {
    let mut found = replaced_files::folders(&folders.snapshots)?;
    if !files::is_same(&folders.snapshots, &folders.logs) {
        found.extend(replaced_files::folders(&folders.logs)?);
    }
    Ok(found)
}
