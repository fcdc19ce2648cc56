//! `zebu data verify`: checks each file of a data directory, and reports what a start would do with them.

use super::outlook::{Outlook, Server};
use crate::cmd::disk::location::{Location, LocationError};
use crate::cmd::disk::{CheckStatus, Failed, flush, is_gone, line, log, progress, snapshot, was_purged};
use crate::output::say_error;
use indicatif::ProgressBar;
use serde_json::{Value, json};
use std::io::Write;
use std::path::{Path, PathBuf};
use zebu_server::config_file::{ConfigError, JavaArgs, RecoveryCfg, ZooCfg};
use zebu_server::store::dir::Folders;
use zebu_server::store::inspect::{LogFacts, SnapshotFacts};
use zebu_server::store::start::{self, StartCfg};
use zebu_server::support::files::{self, FileError};

/// How often the start is tried beside a running server.
const MAX_ATTEMPTS: usize = 3;

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The server's zoo.cfg, or its data directory.
    #[arg(value_name = "ZOO_CFG|DATADIR")]
    dir: PathBuf,
    /// With DATADIR: the transaction log directory, if the server has a dataLogDir.
    #[arg(long, value_name = "DATALOGDIR")]
    log_dir: Option<PathBuf>,
    /// Print the result as a JSON object.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    java: JavaArgs,
}

/// The results for the single files.
#[derive(Default)]
struct FileChecks {
    has_damage: bool,
    lines: Vec<String>,
    snapshots: Vec<Value>,
    logs: Vec<Value>,
}

pub(super) fn run(out: &mut dyn Write, args: &Args) -> Result<CheckStatus, Failed> {
    let location = match Location::find(&args.dir, args.log_dir.as_deref()) {
        Ok(location) => location,
        Err(LocationError::New { location, .. }) => return report_new(out, &location, args),
        Err(error) => {
            if let LocationError::NamesNoData { file, .. } = &error
                && args.log_dir.is_none()
            {
                report_missing_folder(out, file, args)?;
            }
            return Err(error.to_string());
        }
    };

    // With a zoo.cfg these are the server's own directories, so the verdict says what is wrong.
    if location.config.is_none() || args.log_dir.is_some() {
        location.require_whole().map_err(|e| e.to_string())?;
    }
    // Apache's server leaves no manifest that would prove it.
    if location.config.is_none() && files::logs(&location.folders.logs).is_ok_and(|all| all.is_empty()) {
        say_error!("zebu data: found no log; if the server has a dataLogDir, give its zoo.cfg");
    }

    let server = server_of(&location, &args.java).map_err(|e| e.to_string())?;
    let folders = &location.folders;
    let in_use = folders.in_use();
    let bar = progress(1);
    let checks = check_files(folders, &bar).map_err(|e| e.to_string())?;
    bar.set_message("recovery");
    let outlook = try_start(folders, &server)?;
    bar.finish_and_clear();

    for warning in location.rescue_places().warnings() {
        say_error!("zebu data: warning: {warning}");
    }
    report(out, checks, &outlook, in_use, args.json)
}

/// A new server has no files to check.
fn report_new(out: &mut dyn Write, location: &Location, args: &Args) -> Result<CheckStatus, Failed> {
    let outlook = match &location.config {
        Some(file) => outlook_without_files(file, &args.java)?,
        None => try_start(&location.folders, &Server::Unknown(RecoveryCfg::default()))?,
    };
    let checks = FileChecks {
        lines: vec!["the directory is marked as new, and has no data yet".into()],
        ..FileChecks::default()
    };
    report(out, checks, &outlook, location.folders.in_use(), args.json)
}

/// A start creates a folder that doesn't exist, so there is a verdict although nothing can be checked.
fn report_missing_folder(out: &mut dyn Write, file: &Path, args: &Args) -> Result<(), Failed> {
    let outlook = outlook_without_files(file, &args.java)?;

    // The command's own error follows.
    report(out, FileChecks { has_damage: true, ..FileChecks::default() }, &outlook, false, args.json)?;
    flush(out)
}

fn outlook_without_files(file: &Path, java: &JavaArgs) -> Result<Outlook, Failed> {
    let cfg = match read_config(file, java) {
        Ok(cfg) => cfg,
        Err(error) => return Ok(Outlook::refusal(error.to_string())),
    };
    if let Err(error) = start::require_folders(&cfg) {
        return Ok(Outlook::refusal(error.to_string()));
    }
    try_start(&Folders::of(&cfg.data_dir, &cfg.data_log_dir), &Server::Configured(StartCfg::of(&cfg)))
}

fn read_config(file: &Path, java: &JavaArgs) -> Result<ZooCfg, ConfigError> {
    ZooCfg::review(file, java)?.result
}

fn server_of(location: &Location, java: &JavaArgs) -> Result<Server, ConfigError> {
    let Some(file) = &location.config else { return Ok(Server::Unknown(RecoveryCfg::default())) };
    match read_config(file, java) {
        Ok(cfg) if files::is_same(&cfg.data_dir.join("version-2"), &location.folders.snapshots) => {
            return Ok(Server::Configured(StartCfg::of(&cfg)));
        }
        // In a copy of a server's directory, the file still describes the original.
        Ok(_) => {}
        // This user may be unable to read a key store, or `myid` may be gone. The data can still be checked.
        Err(error) => say_error!("zebu data: warning: {error}; checking the data without the server's id and members"),
    }
    RecoveryCfg::read(file).map(Server::Unknown)
}

fn check_files(folders: &Folders, bar: &ProgressBar) -> Result<FileChecks, FileError> {
    let snapshots = files::snapshots(&folders.snapshots)?;
    let logs = files::logs(&folders.logs)?;
    bar.inc_length((snapshots.len() + logs.len()) as u64);

    let mut checks = FileChecks::default();
    for (.., path) in snapshots.into_iter().filter(|(.., file)| !was_purged(file, &[])) {
        bar.set_message(path.display().to_string());
        let facts = SnapshotFacts::gather(&path);
        checks.has_damage |= facts.is_err();
        checks.snapshots.push(snapshot::facts_json(&path, &facts));
        checks.lines.push(snapshot::text(&path, &facts));
        bar.inc(1);
    }
    for (_, path) in logs.into_iter().filter(|(_, file)| !was_purged(file, &[])) {
        bar.set_message(path.display().to_string());
        let facts = LogFacts::gather(&path, |_, _| true)?;
        checks.has_damage |= !facts.is_sound();
        checks.logs.push(log::facts_json(&facts));
        checks.lines.push(log::text(&facts));
        bar.inc(1);
    }
    Ok(checks)
}

/// Tries again if a purge has removed files meanwhile.
fn try_start(folders: &Folders, server: &Server) -> Result<Outlook, Failed> {
    for _ in 0..MAX_ATTEMPTS {
        let logs = files::if_present(&folders.logs, files::logs).map_err(|e| e.to_string())?;
        let outlook = Outlook::of(folders, server).unwrap_or_else(|error| {
            let advice = error.advice();
            Outlook::refusal(format!("{error} ({advice})"))
        });
        if outlook.is_sound() || !logs.iter().any(|(_, file)| is_gone(file)) {
            return Ok(outlook);
        }
    }
    Err("the server purges its files faster than they can be checked; stop it, or check a backup".into())
}

fn report(
    out: &mut dyn Write,
    checks: FileChecks,
    outlook: &Outlook,
    in_use: bool,
    json: bool,
) -> Result<CheckStatus, Failed> {
    let FileChecks { has_damage, mut lines, snapshots, logs } = checks;
    let sound = !has_damage && outlook.is_sound();
    let status = if sound { CheckStatus::Ok } else { CheckStatus::Problem };
    if json {
        let facts = json!({
            "inUse": in_use,
            "snapshots": snapshots,
            "logs": logs,
            "start": outlook.json(),
            "verdict": outlook.ending,
            "directories": outlook.directories,
            "sound": sound,
        });
        return line(out, facts).map(|_| status);
    }

    if in_use {
        lines.push("a server is using these files, so they may change during this check".into());
    }
    lines.push(outlook.text());
    for text in lines {
        if !line(out, text)? {
            break;
        }
    }
    Ok(status)
}
