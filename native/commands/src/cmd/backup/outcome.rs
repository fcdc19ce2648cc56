//! Prints the result of `zebu backup` or `zebu restore`.

use crate::cmd::disk::show;
use crate::output::{self, say_error};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::{Value, json};
use std::fmt::{Arguments, Display};
use std::path::PathBuf;
use std::process::ExitCode;
use zebu_protocol::wire::txn::{Txn, TxnBody};
use zebu_server::store::backup::BackupFacts;
use zebu_server::support::user_file;

/// A file that was written.
pub struct WrittenFile {
    /// Its path.
    pub file: PathBuf,
    /// Its content.
    pub backup: BackupFacts,
    /// The last transaction that was taken from a log.
    pub last: Option<Txn>,
    /// The first transaction of the log that was left out.
    pub next: Option<Txn>,
    /// Why the file may not have what the operator expects.
    pub warnings: Vec<String>,
    /// The folder with the data that a restore has set aside.
    pub kept: Option<PathBuf>,
    /// A last line for the operator.
    pub remark: Option<String>,
    /// What was done with the file.
    pub deed: Deed,
}

/// What a command has done with its file.
#[derive(Clone, Copy)]
pub enum Deed {
    Wrote,
    WouldWrite,
    /// A running ensemble serves its content now.
    Restored,
    WouldSend,
}

/// Prints which file was written and what it contains, or the error. Returns the exit code.
pub fn print(command: &str, result: Result<WrittenFile, impl Display>, json: bool) -> ExitCode {
    print_with(output::line, command, result, json)
}

/// Like [`print`], but all goes to standard error, since standard output has the backup.
pub fn print_beside_stream(command: &str, result: Result<WrittenFile, impl Display>, json: bool) -> ExitCode {
    print_with(output::error_line, command, result, json)
}

fn print_with(
    say: fn(Arguments<'_>),
    command: &str,
    result: Result<WrittenFile, impl Display>,
    json: bool,
) -> ExitCode {
    let outcome = match result {
        Ok(outcome) => outcome,
        Err(error) => {
            say_error!("zebu {command}: {error}");
            return ExitCode::FAILURE;
        }
    };

    say(format_args!("{}", if json { outcome.json().to_string() } else { outcome.text() }));
    for warning in &outcome.warnings {
        say_error!("zebu {command}: warning: {warning}");
    }
    ExitCode::SUCCESS
}

impl WrittenFile {
    /// A file for which no log was read.
    pub fn new(file: PathBuf, backup: BackupFacts) -> WrittenFile {
        WrittenFile {
            file,
            backup,
            last: None,
            next: None,
            warnings: Vec::new(),
            kept: None,
            remark: None,
            deed: Deed::Wrote,
        }
    }

    fn text(&self) -> String {
        let verb = match self.deed {
            Deed::Wrote => "wrote",
            Deed::WouldWrite => "would write",
            Deed::Restored => "restored the running ensemble from",
            Deed::WouldSend => "would send the leader",
        };
        let file = if user_file::is_dash(&self.file) { "the stream".into() } else { self.file.to_string_lossy() };
        let mut lines = vec![format!("{verb} {file}: {}", self.backup)];
        lines.extend(self.last.iter().map(|txn| format!("last transaction included:  {}", describe(txn))));
        lines.extend(self.next.iter().map(|txn| format!("first transaction left out: {}", describe(txn))));
        lines.extend(self.remark.clone());
        lines.join("\n")
    }

    fn json(&self) -> Value {
        let txn = |Txn { header, body, .. }: &Txn| json!({ "zxid": show::hex(header.zxid), "time": header.time_ms, "type": show::kind(body), "path": path(body) });
        json!({
            "file": self.file.display().to_string(),
            "zxid": show::hex(self.backup.zxid),
            "znodes": self.backup.znodes,
            "sessions": self.backup.sessions,
            "digest": self.backup.digest,
            "consistency": self.backup.consistency,
            "lastIncluded": self.last.as_ref().map(txn),
            "firstLeftOut": self.next.as_ref().map(txn),
            "warnings": self.warnings,
            "keptIn": self.kept.as_ref().map(|folder| folder.display().to_string()),
        })
    }
}

/// A transaction with its local time, and without its data, which may be secret.
fn describe(Txn { header, body, .. }: &Txn) -> String {
    let time = local_time(header.time_ms);
    let path = path(body).map_or_default(|path| format!(" {path:?}"));
    format!("{}  {time}  {}{path}", show::hex(header.zxid), show::kind(body))
}

/// Milliseconds since 1970 as a time of this machine's zone.
pub fn local_time(time_ms: i64) -> String {
    Timestamp::from_millisecond(time_ms).map_or_else(
        |_| format!("{time_ms} ms"),
        |time| format!("{:.3}", time.display_with_offset(TimeZone::system().to_offset(time))),
    )
}

/// The first znode that a transaction names.
fn path(body: &TxnBody) -> Option<&str> {
    match body {
        TxnBody::Create { path, .. }
        | TxnBody::CreateContainer { path, .. }
        | TxnBody::CreateTtl { path, .. }
        | TxnBody::Delete { path, .. }
        | TxnBody::SetData { path, .. }
        | TxnBody::SetAcl { path, .. }
        | TxnBody::Check { path, .. } => Some(path),
        TxnBody::Multi { txns } => txns.iter().find_map(path),
        TxnBody::CreateSession { .. } | TxnBody::CloseSession { .. } | TxnBody::Error { .. } => None,
    }
}
