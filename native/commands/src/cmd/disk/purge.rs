//! `zebu purge`: does what `autopurge` does, on request.

use super::location::{Location, LocationError};
use super::{CheckStatus, Failed, end, flush, line};
use crate::output::say_error;
use serde_json::json;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use zebu_server::store::dir::Folders;
use zebu_server::store::kept;
use zebu_server::store::purge;
use zebu_server::support::files::{self, FileError};

/// The smallest number of snapshots to keep, as in Apache's tools.
const KEEP_MIN: usize = 3;

/// Delete old snapshots and the transaction logs that are no longer needed.
#[derive(Debug, clap::Args)]
pub struct PurgeArgs {
    /// The server's zoo.cfg, or its data directory.
    #[arg(value_name = "ZOO_CFG|DATADIR")]
    dir: PathBuf,
    /// With DATADIR: the transaction log directory, if the server has a dataLogDir.
    #[arg(long, value_name = "DATALOGDIR")]
    log_dir: Option<PathBuf>,
    /// Number of undamaged snapshots to keep, at least 3. The logs needed to recover from these snapshots are kept too
    /// [default: autopurge.snapRetainCount of ZOO_CFG, or 3]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(KEEP_MIN as u64..))]
    keep: Option<u64>,
    /// Delete the data that the server has set aside (replaced-by.*), and no old files unless --keep is given. Check first
    /// that no znodes are missing.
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
pub fn run(args: PurgeArgs) -> ExitCode {
    end("purge", |out| execute(out, &args))
}

pub(super) fn execute(out: &mut dyn Write, args: &PurgeArgs) -> Result<CheckStatus, Failed> {
    let location = match Location::find(&args.dir, args.log_dir.as_deref()) {
        // `zebu data reset --new` has set its data aside.
        Err(LocationError::New { location, .. }) if args.replaced && location.folders.each().all(Path::exists) => {
            return purge_folders(out, args, &location.folders, None).map(|()| CheckStatus::Ok);
        }
        found => found.map_err(|e| e.to_string())?,
    };
    let Folders { snapshots, logs } = &location.folders;
    match location.require_whole() {
        Ok(()) => purge_folders(out, args, &location.folders, location.retain)?,
        // The snapshots are still purged. The logs of another server are not touched.
        Err(LocationError::LogsElsewhere(_)) => {
            let own = Folders { snapshots: snapshots.clone(), logs: snapshots.clone() };
            purge_folders(out, args, &own, location.retain)?;
            flush(out)?;
            return Err(format!(
                "no log was removed, since {} doesn't have this server's logs; give its zoo.cfg, or its dataLogDir \
                 with --log-dir",
                logs.display()
            ));
        }
        Err(error) => return Err(error.to_string()),
    }

    // Apache's server leaves no manifest that would prove it.
    let kinds = [
        ("log", files::logs(logs).is_ok_and(|all| all.is_empty())),
        ("snapshot", files::snapshots(snapshots).is_ok_and(|all| all.is_empty())),
    ];
    for (what, _) in kinds.into_iter().filter(|(_, is_missing)| *is_missing && location.retain.is_none()) {
        say_error!("zebu purge: found no {what}; if the server has a dataLogDir, give its zoo.cfg");
    }
    Ok(CheckStatus::Ok)
}

fn purge_folders(
    out: &mut dyn Write,
    args: &PurgeArgs,
    folders: &Folders,
    retain: Option<usize>,
) -> Result<(), Failed> {
    let asked = args.keep.map(|keep| usize::try_from(keep).unwrap_or(usize::MAX));
    let keep = if args.replaced { asked } else { asked.or(retain).or(Some(KEEP_MIN)) };
    let old = keep.map(|keep| purge::plan(&folders.snapshots, &folders.logs, keep)).transpose();
    let old = old.map_err(|e| e.to_string())?.unwrap_or_default();
    let replaced = replaced_folders(folders).map_err(|e| e.to_string())?;

    remove_all(out, args, &old, purge::remove)?;
    if args.replaced {
        for folder in &replaced {
            remove_all(out, args, &kept::other_names(folder).map_err(|e| e.to_string())?, files::remove)?;
        }
        remove_all(out, args, &replaced, kept::remove)?;
    }
    if args.json {
        return Ok(());
    }

    if let Some(keep) = keep.filter(|_| old.is_empty()) {
        let kept = format!("the newest {keep} snapshots and their logs are kept, and there are no older files");
        line(out, format!("nothing to remove: {kept}"))?;
    }
    match (args.replaced, replaced.len()) {
        (true, 0) => line(out, "no data was set aside")?,
        (false, count @ 1..) => {
            line(out, format!("kept the data that was set aside (directories: {count}); --replaced removes it"))?
        }
        (true, _) | (false, 0) => true,
    };
    Ok(())
}

fn remove_all(
    out: &mut dyn Write,
    args: &PurgeArgs,
    paths: &[PathBuf],
    remove: fn(&Path) -> Result<(), FileError>,
) -> Result<(), Failed> {
    for path in paths {
        if !args.dry_run {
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
    Ok(())
}

fn replaced_folders(folders: &Folders) -> Result<Vec<PathBuf>, FileError> {
    let Folders { snapshots, logs } = folders;
    if files::is_same(snapshots, logs) {
        return kept::folders(snapshots);
    }

    // The snapshots that an operator keeps are of little use without their logs, and the other way round.
    let mut found = Vec::new();
    for (dir, other_dir) in [(snapshots, logs), (logs, snapshots)] {
        for folder in kept::folders(dir)? {
            if !kept::has_renamed_half(&folder, other_dir)? {
                found.push(folder);
            }
        }
    }
    Ok(found)
}
