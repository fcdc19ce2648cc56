//! `zebu log dump`, `zebu log verify` and `zebu log cut`.

use super::{CheckStatus, Failed, Part, cut, end, files_among, line, progress, show, was_purged, zxid};
use crate::output::say_error;
use serde_json::{Value, json};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use zebu_protocol::disk::txn_log::LogEnd;
use zebu_protocol::id::Zxid;
use zebu_server::store::inspect::LogFacts;

/// Print, check or truncate transaction logs of Zebu or Apache ZooKeeper.
#[derive(Debug, clap::Args)]
pub struct LogArgs {
    #[command(subcommand)]
    action: LogAction,
}

#[derive(Debug, clap::Subcommand)]
enum LogAction {
    /// Print transactions, one per line.
    Dump {
        /// Log files, directories with log files, or a server's zoo.cfg.
        #[arg(required = true, value_name = "FILE|DIR|ZOO_CFG")]
        paths: Vec<PathBuf>,
        /// First transaction to print. Give its zxid in hex (0x100000001), as EPOCH:COUNTER (1:1) or in decimal.
        #[arg(long, value_name = "ZXID", value_parser = zxid)]
        from: Option<Zxid>,
        /// Last transaction to print, in the same format as --from.
        #[arg(long, value_name = "ZXID", value_parser = zxid)]
        to: Option<Zxid>,
        /// Print one JSON object per transaction, without shortening znode data.
        #[arg(long)]
        json: bool,
    },
    /// Check all transactions and report whether each file is complete, cut short or damaged. The exit code is 1 if a
    /// file is damaged.
    Verify {
        /// Log files, directories with log files, or a server's zoo.cfg.
        #[arg(required = true, value_name = "FILE|DIR|ZOO_CFG")]
        paths: Vec<PathBuf>,
        /// Print one JSON object per file.
        #[arg(long)]
        json: bool,
    },
    /// Truncate a damaged log so that a standalone server can start.
    ///
    /// All transactions after ZXID are lost. They usually include writes that were already acknowledged to clients.
    ///
    /// There is one exception. After a power failure, a write that was never acknowledged can look like damage, and
    /// removing that write is harmless. This happens only in logs without sync marks, which record how much of the log
    /// has reached the disk. Sync marks are missing from logs written by Apache ZooKeeper, by an older version of Zebu,
    /// or with forceSync=no.
    ///
    /// The command sets a copy of the original file aside, and prints where. Don't use this command in an ensemble:
    /// there, a server with a damaged log copies all data from the leader automatically.
    Cut {
        /// The newest log file of a data directory. The server must be stopped.
        #[arg(value_name = "FILE")]
        path: PathBuf,
        /// Keep transactions up to and including this zxid. Give it in hex (0x100000001), as EPOCH:COUNTER (1:1) or in
        /// decimal.
        #[arg(long, alias = "behind", value_name = "ZXID", value_parser = zxid)]
        after: Zxid,
        /// Cut the file. Without this flag, the command only reports what would be removed.
        #[arg(long)]
        yes: bool,
        /// Print the result as a JSON object.
        #[arg(long)]
        json: bool,
    },
}

/// Runs it.
pub fn run(args: LogArgs) -> ExitCode {
    end("log", |out| execute(out, args))
}

pub(super) fn execute(out: &mut dyn Write, args: LogArgs) -> Result<CheckStatus, Failed> {
    match args.action {
        LogAction::Dump { paths, from, to, json } => dump(out, &paths, from, to, json),
        LogAction::Verify { paths, json } => verify(out, &paths, json),
        LogAction::Cut { path, after, yes, json } => cut::cut(out, &path, after, yes, json),
    }
}

fn dump(
    out: &mut dyn Write,
    paths: &[PathBuf],
    from: Option<Zxid>,
    to: Option<Zxid>,
    json: bool,
) -> Result<CheckStatus, Failed> {
    let mut status = CheckStatus::Ok;
    for path in files_among(paths, Part::Logs)?.into_iter().filter(|file| !was_purged(file, paths)) {
        let mut said = Ok(true);
        let facts = LogFacts::gather(&path, |record, txn| {
            if from.is_some_and(|from| record.zxid < from) {
                return true;
            }
            if to.is_some_and(|to| record.zxid > to) {
                return false;
            }
            said = match txn {
                Ok(txn) if json => line(out, show::txn_json(record, txn)),
                Ok(txn) => line(out, show::txn(txn)),
                Err(error) => line(out, no_txn(json, record.at, record.zxid, error)),
            };
            matches!(said, Ok(true))
        });
        let facts = facts.map_err(|e| e.to_string())?;
        if !said? {
            return Ok(status);
        }
        if !facts.is_sound() {
            status = CheckStatus::Problem;
        }
        if !matches!(facts.end, LogEnd::Clean { .. }) {
            say_error!("{}: {}", path.display(), facts.end);
        }
        // It is already in the output, but may be hard to find there.
        if let Some((at, zxid, error)) = &facts.no_txn {
            say_error!("{}: {}", path.display(), no_txn(false, *at, *zxid, error));
        }
    }
    Ok(status)
}

fn no_txn(json: bool, at: usize, zxid: Zxid, error: &dyn std::fmt::Display) -> String {
    let zxid = show::hex(zxid);
    if json {
        json!({ "zxid": zxid, "at": at, "error": error.to_string() }).to_string()
    } else {
        format!("{zxid}  invalid transaction at byte {at}: {error}")
    }
}

fn verify(out: &mut dyn Write, paths: &[PathBuf], json: bool) -> Result<CheckStatus, Failed> {
    let logs = files_among(paths, Part::Logs)?;
    let bar = progress(logs.len());
    let mut status = CheckStatus::Ok;
    for path in logs.into_iter().filter(|file| !was_purged(file, paths)) {
        bar.set_message(path.display().to_string());
        let facts = LogFacts::gather(&path, |_, _| true).map_err(|e| e.to_string())?;
        if !facts.is_sound() {
            status = CheckStatus::Problem;
        }
        let text = if json { facts_json(&facts).to_string() } else { text(&facts) };
        // The exit code is about all files, also if nobody reads the rest.
        bar.suspend(|| line(out, text))?;
        bar.inc(1);
    }
    bar.finish_and_clear();
    Ok(status)
}

/// The report for a file: one line, and one more for each problem.
pub fn text(facts: &LogFacts) -> String {
    let span = match facts.span {
        Some((first, last)) => format!("{} transactions, {} to {}", facts.records, show::hex(first), show::hex(last)),
        None => "no transactions".into(),
    };
    let mut text = format!("{}: {span}, {}", name(&facts.path), facts.end);
    for (after, zxid) in &facts.holes {
        let problem = if zxid <= after { "repeated or out of order" } else { "missing" };
        text += &format!(
            "\n  transactions are {problem} between {} and {}; this is an error unless a snapshot contains them",
            show::hex(*after),
            show::hex(*zxid)
        );
    }
    if let Some((at, zxid, error)) = &facts.no_txn {
        text += &format!(
            "\n  invalid transaction {} at byte {at}, although its checksum is valid: {error}",
            show::hex(*zxid)
        );
    }
    text
}

/// The report for a file as JSON.
pub fn facts_json(facts: &LogFacts) -> Value {
    let holes = facts.holes.iter().map(|(after, zxid)| json!({ "after": show::hex(*after), "zxid": show::hex(*zxid) }));
    let no_txn = facts.no_txn.as_ref();
    json!({
        "file": facts.path.display().to_string(),
        "size": facts.size,
        "transactions": facts.records,
        "first": facts.span.map(|(first, _)| show::hex(first)),
        "last": facts.span.map(|(_, last)| show::hex(last)),
        "holes": holes.collect::<Vec<_>>(),
        "noTransaction": no_txn.map(|(at, zxid, error)| json!({ "at": at, "zxid": show::hex(*zxid), "why": error.to_string() })),
        "end": show::end_json(&facts.end),
        "sound": facts.is_sound(),
    })
}

fn name(path: &Path) -> String {
    path.display().to_string()
}
