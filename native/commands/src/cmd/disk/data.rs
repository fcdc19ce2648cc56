//! `zebu data verify`: checks a data directory and reports what a server would recover from it.

use super::location::Location;
use super::{CheckStatus, Failed, end, is_gone, line, log, progress, show, snapshot, was_purged};
use crate::output::say_error;
use serde_json::{Value, json};
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use zebu_server::config_file::RecoveryCfg;
use zebu_server::store::inspect::{self, Folders, LogFacts, SnapshotFacts, StartError, StartFacts};
use zebu_server::support::files;

/// How often the recovery is tried beside a server that purges.
const MAX_ATTEMPTS: usize = 3;

/// Check a data directory of Zebu or Apache ZooKeeper.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// Check all files and report what a server would recover from them. Changes nothing. The exit code is 1 if a server
    /// would not start, or if any file is damaged.
    Verify {
        /// The server's zoo.cfg, or its data directory.
        #[arg(value_name = "ZOO_CFG|DATADIR")]
        dir: PathBuf,
        /// With DATADIR: the transaction log directory, if the server has a dataLogDir.
        #[arg(long, value_name = "DATALOGDIR")]
        log_dir: Option<PathBuf>,
        /// Print the result as a JSON object.
        #[arg(long)]
        json: bool,
    },
}

/// Runs it.
pub fn run(args: Args) -> ExitCode {
    end("data", |out| execute(out, args))
}

pub(super) fn execute(out: &mut dyn Write, args: Args) -> Result<CheckStatus, Failed> {
    let Action::Verify { dir, log_dir, json } = args.action;
    let location = Location::find(&dir, log_dir.as_deref()).map_err(|e| e.to_string())?;
    // With a zoo.cfg these are the server's own directories, so the check of the start says what is wrong.
    if location.config.is_none() || log_dir.is_some() {
        location.require_whole().map_err(|e| e.to_string())?;
    }

    // Apache's server leaves no marker that would prove it.
    if location.config.is_none() && files::logs(&location.folders.logs).is_ok_and(|all| all.is_empty()) {
        say_error!("zebu data: found no log; if the server has a dataLogDir, give its zoo.cfg");
    }

    let cfg = location.config.as_deref().map(RecoveryCfg::read).transpose().map_err(|e| e.to_string())?;
    verify(out, &location, cfg.unwrap_or_default(), json)
}

fn verify(out: &mut dyn Write, location: &Location, cfg: RecoveryCfg, json: bool) -> Result<CheckStatus, Failed> {
    let folders = &location.folders;
    let in_use = folders.in_use();
    let snapshots = files::snapshots(&folders.snapshots).map_err(|e| e.to_string())?;
    let logs = files::logs(&folders.logs).map_err(|e| e.to_string())?;
    let bar = progress(snapshots.len() + logs.len() + 1);
    let (mut sound, mut lines, mut said) = (true, Vec::new(), (Vec::new(), Vec::new()));
    for (.., path) in snapshots.into_iter().filter(|(.., file)| !was_purged(file, &[])) {
        bar.set_message(path.display().to_string());
        let facts = SnapshotFacts::gather(&path);
        sound &= facts.is_ok();
        said.0.push(snapshot::facts_json(&path, &facts));
        lines.push(snapshot::text(&path, &facts));
        bar.inc(1);
    }
    for (_, path) in logs.into_iter().filter(|(_, file)| !was_purged(file, &[])) {
        bar.set_message(path.display().to_string());
        let facts = LogFacts::gather(&path, |_, _| true).map_err(|e| e.to_string())?;
        sound &= facts.is_sound();
        said.1.push(log::facts_json(&facts));
        lines.push(log::text(&facts));
        bar.inc(1);
    }
    bar.set_message("recovery");
    let start = try_start(folders, cfg)?;
    bar.finish_and_clear();
    sound &= start.as_ref().is_ok_and(|start| start.diverged.is_none() && start.possible_damage.is_none());

    for warning in location.rescue_places().warnings() {
        say_error!("zebu data: warning: {warning}");
    }

    if json {
        let (snapshots, logs) = said;
        line(
            out,
            json!({ "inUse": in_use, "snapshots": snapshots, "logs": logs, "start": start_json(&start), "sound": sound }),
        )?;
    } else {
        if in_use {
            lines.push("a server is using these files, so they may change during this check".into());
        }
        lines.push(start_text(&start));
        for text in lines {
            if !line(out, text)? {
                break;
            }
        }
    }
    Ok(if sound { CheckStatus::Ok } else { CheckStatus::Problem })
}

/// Tries again if a purge has removed files meanwhile.
fn try_start(folders: &Folders, cfg: RecoveryCfg) -> Result<Result<StartFacts, StartError>, Failed> {
    for _ in 0..MAX_ATTEMPTS {
        let logs = files::logs(&folders.logs).map_err(|e| e.to_string())?;
        let start = inspect::start(folders, cfg);
        if start.is_ok() || !logs.iter().any(|(_, file)| is_gone(file)) {
            return Ok(start);
        }
    }
    Err("the server purges its files faster than they can be checked; stop it, or check a backup".into())
}

fn start_text(start: &Result<StartFacts, StartError>) -> String {
    let start = match start {
        Err(StartError::Interrupted(why)) => return why.to_string(),
        Err(StartError::Dir(why)) => return format!("a server would not start: {why}"),
        Err(StartError::Recovery(why)) | Ok(StartFacts { refusal: Some(why), .. }) => {
            return format!("a server would not start: {why}");
        }
        Ok(start) => start,
    };
    let base = start.snapshot.map_or("an empty tree".into(), |zxid| format!("snapshot {}", show::hex(zxid)));
    let mut text = format!(
        "a server would start with {base} and replay the log (transactions: {}, last zxid: {})\n\
         recovered epochs: acceptedEpoch {}, currentEpoch {}\n\
         znodes: {}, sessions: {}, digests in the log that match the data: {}",
        start.replayed,
        show::hex(start.last),
        start.epochs.0,
        start.epochs.1,
        start.tree.len(),
        start.tree.sessions().len(),
        start.digests,
    );
    if let Some((path, end)) = &start.torn {
        text += &format!("\nthe server would remove an incomplete write at the end of {}: {end}", path.display());
    }
    if let Some(fact) = &start.possible_damage {
        text += &format!(
            "\ntransactions may be missing: {fact}. In an ensemble, the server would copy all data from the leader; a \
             standalone server would start without the missing transactions"
        );
    }
    if let Some(fact) = &start.ignored_damage {
        text += &format!("\nthe server only starts because of digest.enabled=false: {fact}");
    } else if let Some(zxid) = start.diverged {
        text += &format!(
            "\ndigest mismatch starting at transaction {}: no file is missing here, so the leader of that epoch had \
             other data",
            show::hex(zxid)
        );
    } else if let Some(zxid) = start.differs_from {
        text += &format!(
            "\nthe digests differ from transaction {} on. That is normal if Apache ZooKeeper led then; if Zebu did, \
             see \"Find the server with wrong data\" in docs/operations.md",
            show::hex(zxid)
        );
    }
    text
}

fn start_json(start: &Result<StartFacts, StartError>) -> Value {
    match start {
        Err(why) => json!({ "starts": matches!(why, StartError::Interrupted(_)), "why": why.to_string() }),
        Ok(start) => json!({
            "starts": start.refusal.is_none(),
            "why": start.refusal.as_ref().map(ToString::to_string),
            "snapshot": start.snapshot.map(show::hex),
            "replayed": start.replayed,
            "last": show::hex(start.last),
            "acceptedEpoch": start.epochs.0.0,
            "currentEpoch": start.epochs.1.0,
            "znodes": start.tree.len(),
            "sessions": start.tree.sessions().len(),
            "treeDigest": start.tree.digest(),
            "digestsThatAgree": start.digests,
            "diverged": start.diverged.map(show::hex),
            "digestsDifferFrom": start.differs_from.map(show::hex),
            "doubt": start.possible_damage,
            "wouldCut": start.torn.as_ref().map(|(path, end)| json!({ "file": path.display().to_string(), "end": show::end_json(end) })),
        }),
    }
}
