//! `zebu data verify`: checks each file of a data directory, and reports what a start would do with them.

use super::changes::Stamp;
use super::outlook::{Contents, Outlook, Server};
use crate::cmd::disk::location::{Location, LocationError, require_access};
use crate::cmd::disk::{CheckStatus, Failed, flush, is_gone, line, log, progress, snapshot};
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

/// How often a log is read, and the start is tried, beside a running server.
const MAX_ATTEMPTS: usize = 3;

#[derive(Debug, clap::Args)]
pub struct DataVerifyArgs {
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
    /// The lines of the damaged files.
    damaged: Vec<String>,
    /// The files that a running server has removed meanwhile.
    purged: Vec<PathBuf>,
    lines: Vec<String>,
    snapshots: Vec<Value>,
    logs: Vec<Value>,
}

/// The result of [`examine`].
#[derive(Debug)]
pub(crate) struct Examined {
    /// Why Zebu would not start on the data, or why that is wrong. Each has its remedy.
    pub problems: Vec<String>,
    /// What may be wrong but is not proven, with the way to find out.
    pub suspicion: Option<String>,
    /// One sentence: the znodes, the last zxid, and how many digests were compared or why none.
    pub summary: String,
    /// Whether some znode has an ACL of the scheme `digest`.
    pub has_digest_acls: bool,
    pub has_non_ascii_names: bool,
    pub has_containers_or_ttl: bool,
}

/// Makes the same check for another command, and prints nothing. The server may be running.
pub(crate) fn examine(cfg: &ZooCfg) -> Examined {
    let (damaged, outlook) = check_server(cfg).unwrap_or_else(|why| (Vec::new(), Outlook::refusal(why)));
    let mut problems = outlook.problems();
    // Otherwise the outlook names the file that matters.
    if problems.is_empty() {
        let remedy = "A start doesn't need this file; check the disk, and move the file away";
        problems.extend(damaged.iter().map(|fact| format!("{fact}. {remedy}")));
    }

    let Contents { has_digest_acls, has_non_ascii_names, has_containers_or_ttl } = outlook.contents();
    Examined {
        problems,
        suspicion: outlook.suspicion(),
        summary: outlook.summary(),
        has_digest_acls,
        has_non_ascii_names,
        has_containers_or_ttl,
    }
}

/// The lines of the damaged files, and what a start would do.
fn check_server(cfg: &ZooCfg) -> Result<(Vec<String>, Outlook), Failed> {
    require_access(&cfg.file).map_err(|e| e.to_string())?;
    start::require_folders(cfg).map_err(|e| e.to_string())?;

    let folders = Folders::of(&cfg.data_dir, &cfg.data_log_dir);
    let checks = check_files(&folders, &ProgressBar::hidden()).map_err(|e| e.to_string())?;
    Ok((checks.damaged, try_start(&folders, &Server::Configured(StartCfg::of(cfg)))?))
}

pub(super) fn run(out: &mut dyn Write, args: &DataVerifyArgs) -> Result<CheckStatus, Failed> {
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

    for file in &checks.purged {
        say_error!("{}: skipped, since it was removed meanwhile", file.display());
    }
    for warning in location.rescue_places().warnings() {
        say_error!("zebu data: warning: {warning}");
    }
    report(out, checks, &outlook, in_use, args.json)
}

/// A new server has no files to check.
fn report_new(out: &mut dyn Write, location: &Location, args: &DataVerifyArgs) -> Result<CheckStatus, Failed> {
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
fn report_missing_folder(out: &mut dyn Write, file: &Path, args: &DataVerifyArgs) -> Result<(), Failed> {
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
    let snapshots = files::if_present(&folders.snapshots, files::snapshots)?;
    let logs = files::if_present(&folders.logs, files::logs)?;
    bar.inc_length((snapshots.len() + logs.len()) as u64);

    let mut checks = FileChecks::default();
    for (.., path) in snapshots {
        bar.set_message(path.display().to_string());
        checks.add_snapshot(path);
        bar.inc(1);
    }
    for (_, path) in logs {
        bar.set_message(path.display().to_string());
        checks.add_log(path)?;
        bar.inc(1);
    }
    Ok(checks)
}

impl FileChecks {
    fn add_snapshot(&mut self, path: PathBuf) {
        let facts = read_snapshot(&path);
        if facts.is_err() && is_gone(&path) {
            return self.purged.push(path);
        }
        self.snapshots.push(snapshot::facts_json(&path, &facts));
        self.add_line(snapshot::text(&path, &facts), facts.is_ok());
    }

    fn add_log(&mut self, path: PathBuf) -> Result<(), FileError> {
        match read_log(&path) {
            Ok(facts) => {
                self.logs.push(log::facts_json(&facts));
                self.add_line(log::text(&facts), facts.is_sound());
            }
            Err(_) if is_gone(&path) => self.purged.push(path),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    fn add_line(&mut self, line: String, is_sound: bool) {
        if !is_sound {
            self.has_damage = true;
            self.damaged.push(line.clone());
        }
        self.lines.push(line);
    }
}

/// Apache's server writes a snapshot under its final name. So an incomplete one is read again until it stops growing.
fn read_snapshot(path: &Path) -> Result<SnapshotFacts, String> {
    loop {
        let stamp = Stamp::of(path);
        let facts = SnapshotFacts::gather(path);
        if facts.is_ok() || !stamp.is_outdated(path) {
            return facts;
        }
    }
}

/// A record that is written while it is read may look damaged.
fn read_log(path: &Path) -> Result<LogFacts, FileError> {
    for _ in 1..MAX_ATTEMPTS {
        let stamp = Stamp::of(path);
        let facts = LogFacts::gather(path, |_, _| true)?;
        if facts.is_sound() || Stamp::of(path) == stamp {
            return Ok(facts);
        }
    }
    LogFacts::gather(path, |_, _| true)
}

/// Tries again if a running server has changed the files meanwhile. They may then not have fitted together.
fn try_start(folders: &Folders, server: &Server) -> Result<Outlook, Failed> {
    let mut attempts = 1;
    loop {
        let before = stamps(folders).map_err(|e| e.to_string())?;
        let outlook = Outlook::of(folders, server).unwrap_or_else(|error| {
            let advice = error.advice();
            Outlook::refusal(format!("{error} ({advice})"))
        });
        if outlook.is_sound() || stamps(folders).map_err(|e| e.to_string())? == before {
            return Ok(outlook);
        }

        if attempts < MAX_ATTEMPTS {
            attempts += 1;
        } else if before.iter().any(|(file, _)| is_gone(file)) {
            return Err(
                "the server purges its files faster than they can be checked; stop it, or check a backup".into()
            );
        } else {
            return Ok(outlook);
        }
    }
}

fn stamps(folders: &Folders) -> Result<Vec<(PathBuf, Stamp)>, FileError> {
    let snapshots = files::if_present(&folders.snapshots, files::snapshots)?.into_iter().map(|(.., file)| file);
    let logs = files::if_present(&folders.logs, files::logs)?.into_iter().map(|(_, file)| file);
    Ok(snapshots.chain(logs).map(|file| (file.clone(), Stamp::of(&file))).collect())
}

fn report(
    out: &mut dyn Write,
    checks: FileChecks,
    outlook: &Outlook,
    in_use: bool,
    json: bool,
) -> Result<CheckStatus, Failed> {
    let FileChecks { has_damage, mut lines, snapshots, logs, .. } = checks;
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
