//! `zebu log cut`: truncates a damaged log that a standalone server refuses.
//!
//! After a power failure, a log without sync marks can have a gap before complete records. A server can't tell this from
//! the loss of durable transactions, so an operator has to restore a backup or decide where the log ends.

use super::location::require_readable;
use super::{CheckStatus, Failed, line, show};
use serde_json::{Value, json};
use std::fs::File;
use std::fs::TryLockError;
use std::io::Write;
use std::path::{Path, PathBuf};
use zebu_protocol::disk::names::{self, DataFile};
use zebu_protocol::disk::txn_log::{LogEnd, LogScanner};
use zebu_protocol::id::Zxid;
use zebu_protocol::recovery::manifest::FilesState;
use zebu_server::platform::dir_lock::DirLock;
use zebu_server::platform::file::has_other_user;
use zebu_server::store::dir::Folders;
use zebu_server::store::epochs;
use zebu_server::store::log;
use zebu_server::store::{kept, manifest};
use zebu_server::support::files::{self, FileError, ReadAhead};

/// What a truncation removes and keeps.
struct Truncation {
    /// The new length of the file. With 0, it is removed.
    end: usize,
    /// How many transactions are kept.
    kept: u64,
    /// How many bytes are removed, without the zeros at the end of the file.
    bytes: usize,
    /// How many complete transactions are removed, and the first and last of them.
    whole: u64,
    span: Option<(Zxid, Zxid)>,
    /// How the readable transactions end now.
    fault: LogEnd,
}

pub(super) fn cut(out: &mut dyn Write, path: &Path, after: Zxid, yes: bool, json: bool) -> Result<CheckStatus, Failed> {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let Some(DataFile::Log(first)) = names::parse(name) else {
        return Err(format!("{}: not a transaction log file; expected a name such as log.100000001", path.display()));
    };
    require_readable(path).map_err(|e| e.to_string())?;
    let folder = files::folder_of(path);
    let _lock = lock(folder)?;
    if let Some((_, later)) = files::logs(folder).map_err(text)?.into_iter().find(|(other, _)| *other > first) {
        let (path, later) = (path.display(), later.display());
        return Err(format!("{path}: only the newest log file can be cut, and {later} is newer"));
    }
    let plan = plan(path, first, after)?;
    if plan.bytes == 0 {
        let said =
            format!("{}: nothing to cut, the log already ends with transaction {}", path.display(), show::hex(after));
        line(out, if json { facts(path, after, &plan, None, false).to_string() } else { said })?;
        return Ok(CheckStatus::Ok);
    }

    if !yes {
        let said = format!(
            "{}\nnothing was changed; add --yes to cut the file as described above",
            describe(path, after, &plan, false)
        );
        line(out, if json { facts(path, after, &plan, None, false).to_string() } else { said })?;
        return Ok(CheckStatus::Problem);
    }

    // Apache's server takes no lock.
    if File::open(path).is_ok_and(|file| has_other_user(&file)) {
        return Err(format!("{}: another program has this file open; stop the server first", path.display()));
    }

    let copy = kept::keep_log(path, after).map_err(text)?;
    let is_member = was_in_ensemble(folder).map_err(text)?;
    record_cut(path, after, is_member).map_err(text)?;
    shorten(path, plan.end).map_err(text)?;
    if json {
        line(out, facts(path, after, &plan, copy.as_ref(), true))?;
        return Ok(CheckStatus::Ok);
    }

    line(out, describe(path, after, &plan, true))?;
    if let Some(copy) = copy {
        line(out, format!("the original file is kept as {}", copy.display()))?;
    }
    if is_member {
        line(out, "if this server is part of an ensemble, it will copy all data from the leader before voting again")?;
    }
    Ok(CheckStatus::Ok)
}

/// Lowers the floor. To be called before the truncation, so that a member never takes the rest for its whole history.
///
/// Only the directory of the log is known. Its copy of the manifest becomes the newer one, and so it counts.
fn record_cut(path: &Path, after: Zxid, is_member: bool) -> Result<(), FileError> {
    let folder = files::folder_of(path);
    if !is_member && !manifest::exists(folder) {
        return Ok(());
    }

    let folders = Folders { snapshots: folder.into(), logs: folder.into() };
    let mut manifest = manifest::read_records(&folders)?.manifest;
    if let Some(required) = &mut manifest.required {
        required.end_at(after);
    }
    if is_member {
        let fact = format!("{}: everything after {} was removed by `zebu log cut`", path.display(), show::hex(after));
        manifest.state = FilesState::Repairing(fact);
    }
    manifest::write(&folders, &mut manifest)
}

/// Whether other servers may have the removed transactions. This is the case if there are epoch files, which Apache's
/// server only has in an ensemble, or if they may be in another directory together with the snapshots.
fn was_in_ensemble(folder: &Path) -> Result<bool, FileError> {
    let has_epochs = [epochs::ACCEPTED, epochs::CURRENT].iter().any(|name| folder.join(name).exists());
    Ok(has_epochs || files::snapshots(folder)?.is_empty())
}

fn text(error: FileError) -> Failed {
    error.to_string()
}

/// Locks the directory, so that no server uses it meanwhile.
fn lock(folder: &Path) -> Result<DirLock, Failed> {
    DirLock::try_new(folder).map_err(|error| match error {
        TryLockError::WouldBlock => format!("{}: a server is using this directory; stop it first", folder.display()),
        TryLockError::Error(error) => text(FileError::new("can't lock", folder)(error)),
    })
}

fn shorten(path: &Path, end: usize) -> Result<(), FileError> {
    if end > 0 {
        return log::cut(path, end);
    }

    files::remove(path)?;
    files::sync_dir(files::folder_of(path))
}

/// Whether the history ends with `after` once the log that begins with `first` is gone. A snapshot may have that
/// transaction in place of an older log.
fn ends_before(folder: &Path, first: Zxid, after: Zxid) -> Result<bool, FileError> {
    if after >= first {
        return Ok(false);
    }

    let older = files::logs(folder)?.into_iter().rfind(|(other, _)| *other < first);
    let Some((_, older)) = older else { return Ok(true) };
    Ok(LogScanner::new(log::read(&older, ReadAhead::On)?).all(|record| record.zxid <= after))
}

fn plan(path: &Path, first: Zxid, after: Zxid) -> Result<Truncation, Failed> {
    let bytes = log::read(path, ReadAhead::On).map_err(text)?;
    let content = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    let mut scanner = LogScanner::new(bytes);
    let (mut found, mut kept, mut whole, mut span, mut fault) = (None, 0, 0, None, None);
    loop {
        for record in &mut scanner {
            if found.is_some() || record.zxid > after {
                whole += 1;
                span = Some((span.map_or(record.zxid, |(first, _)| first), record.zxid));
            } else if fault.is_none() {
                kept += 1;
                if record.zxid == after {
                    found = Some(record.end);
                }
            }
        }
        let end = scanner.end().cloned();
        fault = fault.or(end);
        if !scanner.skip_damage() {
            break;
        }
    }
    let fault = fault.unwrap_or(LogEnd::Clean { at: content });
    let end = match found {
        Some(end) => end,
        // As when the first record is damaged.
        None if ends_before(files::folder_of(path), first, after).map_err(text)? => 0,
        None => {
            let (path, after) = (path.display(), show::hex(after));
            return Err(format!(
                "{path}: there is no transaction {after} in the undamaged part of the log (state of the file: {fault})"
            ));
        }
    };
    let bytes = if fault == (LogEnd::Clean { at: end }) { 0 } else { content.saturating_sub(end) };
    Ok(Truncation { end, kept, bytes, whole, span, fault })
}

fn describe(path: &Path, after: Zxid, plan: &Truncation, done: bool) -> String {
    let (path, after) = (path.display(), show::hex(after));
    let goes = match plan.span {
        Some((first, last)) if plan.whole == 1 && first == last => {
            format!("1 complete transaction, {}", show::hex(first))
        }
        Some((first, last)) => {
            format!("{} complete transactions, {} to {}", plan.whole, show::hex(first), show::hex(last))
        }
        None => "no complete transaction".into(),
    };
    let (removed, kept) = if done { ("removed", "kept") } else { ("would remove", "would keep") };
    format!(
        "{path}: {}\n{kept} the log up to {after} (number of transactions: {})\n{removed} {} bytes after that, \
         containing {goes}",
        plan.fault, plan.kept, plan.bytes
    )
}

fn facts(path: &Path, after: Zxid, plan: &Truncation, copy: Option<&PathBuf>, done: bool) -> Value {
    json!({
        "file": path.display().to_string(),
        "behind": show::hex(after),
        "kept": plan.kept,
        "removedBytes": plan.bytes,
        "removedTransactions": plan.whole,
        "first": plan.span.map(|(first, _)| show::hex(first)),
        "last": plan.span.map(|(_, last)| show::hex(last)),
        "end": show::end_json(&plan.fault),
        "copy": copy.map(|copy| copy.display().to_string()),
        "cut": done,
    })
}

#[cfg(test)]
mod tests {
    use super::super::log::{LogArgs, execute};
    use super::*;
    use clap::Parser;
    use std::fs;

    #[derive(Parser)]
    struct Command {
        #[command(flatten)]
        args: LogArgs,
    }

    fn run(words: &[&str]) -> (Result<CheckStatus, String>, String) {
        let mut out = Vec::new();
        let command = Command::try_parse_from(["log", "cut"].iter().chain(words)).expect("a command");
        let result = execute(&mut out, command.args);
        (result, String::from_utf8(out).expect("text"))
    }

    /// A log of Apache's server with transactions 1 to 0x1d, damaged in the second, and its bytes.
    fn damaged() -> (tempfile::TempDir, PathBuf, Vec<u8>) {
        let dir = tempfile::tempdir().expect("a folder");
        let vectors = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../core/tests/vectors");
        let mut bytes = fs::read(vectors.join("txnlog/standalone-log.1")).expect("a log");
        let second = 16 + 13 + u32::from_be_bytes(bytes[24..28].try_into().expect("four")) as usize;
        bytes[second + 20] ^= 1;
        let path = dir.path().join("log.1");
        fs::write(&path, &bytes).expect("written");
        (dir, path, bytes)
    }

    fn is_marked(dir: &Path) -> bool {
        let records = manifest::read_records(&Folders { snapshots: dir.into(), logs: dir.into() }).expect("read");
        records.manifest.state.damage().is_some()
    }

    #[test]
    fn reports_what_is_removed_and_changes_nothing_without_confirmation() {
        let (dir, path, before) = damaged();
        let file = path.to_str().expect("text");
        let (result, said) = run(&[file, "--after", "1"]);
        assert_eq!(result, Ok(CheckStatus::Problem));
        assert!(said.contains("would remove") && said.contains("27 complete transactions, 0x3 to 0x1d"), "{said}");
        assert!(said.contains("would keep the log up to 0x1 (number of transactions: 1)\n"), "{said}");
        assert!(said.contains("--yes"), "{said}");
        assert_eq!(fs::read(&path).expect("read"), before, "untouched");
        assert!(!is_marked(dir.path()));

        let (result, said) = run(&[file, "--after", "1", "--yes", "--json"]);
        assert_eq!(result, Ok(CheckStatus::Ok));
        assert!(is_marked(dir.path()), "what is left is not all there was");
        let facts: Value = serde_json::from_str(&said).expect("JSON");
        assert_eq!(
            (&facts["removedTransactions"], &facts["first"], &facts["cut"]),
            (&json!(27), &json!("0x3"), &json!(true))
        );
        assert_eq!(fs::read(dir.path().join("replaced-by.1/log.1")).expect("kept"), before);
        let left = LogScanner::new(log::read(&path, ReadAhead::On).expect("read"));
        assert_eq!(left.map(|record| record.zxid).collect::<Vec<_>>(), [Zxid(1)]);
        let (result, said) = run(&[file, "--after", "1", "--yes"]);
        assert!(result == Ok(CheckStatus::Ok) && said.contains("nothing to cut"), "{said}");
    }

    #[test]
    fn a_log_whose_first_record_is_damaged_is_removed() {
        let (dir, older, mut bytes) = damaged();
        bytes[40] ^= 1;
        let path = dir.path().join("log.100000001");
        fs::write(&path, &bytes).expect("written");
        let file = path.to_str().expect("text");

        // The older log would keep a later transaction.
        assert!(run(&[file, "--after", "0", "--yes"]).0.is_err());

        assert_eq!(run(&[file, "--after", "1", "--yes"]).0, Ok(CheckStatus::Ok));
        assert!(older.exists() && !path.exists());
        assert_eq!(fs::read(dir.path().join("replaced-by.1/log.100000001")).expect("kept"), bytes);
    }

    #[test]
    fn cut_marks_only_directories_of_ensemble_members() {
        for (name, marked) in [("snapshot.0", false), ("currentEpoch", true)] {
            let (dir, path, _) = damaged();
            fs::write(dir.path().join("snapshot.0"), "").expect("written");
            fs::write(dir.path().join(name), "1").expect("written");
            let (result, said) = run(&[path.to_str().expect("text"), "--after", "1", "--yes"]);
            assert_eq!(result, Ok(CheckStatus::Ok));
            assert_eq!((is_marked(dir.path()), said.contains("before voting again")), (marked, marked), "{said}");
        }
    }

    #[test]
    fn cut_refuses_to_leave_a_gap() {
        let (dir, path, before) = damaged();
        let file = path.to_str().expect("text");
        for (after, why) in [("2", "no transaction 0x2"), ("0x3", "no transaction 0x3"), ("99", "no transaction")] {
            let (result, _) = run(&[file, "--after", after, "--yes"]);
            assert!(result.as_ref().is_err_and(|said| said.contains(why) && said.contains("damaged")), "{result:?}");
        }
        fs::write(dir.path().join("log.1e"), "").expect("written");
        let (result, _) = run(&[file, "--after", "1", "--yes"]);
        assert!(result.as_ref().is_err_and(|said| said.contains("log.1e is newer")), "{result:?}");
        fs::remove_file(dir.path().join("log.1e")).expect("removed");
        let held = DirLock::try_new(dir.path()).expect("free");
        let (result, _) = run(&[file, "--after", "1", "--yes"]);
        assert!(result.as_ref().is_err_and(|said| said.contains("a server is using")), "{result:?}");
        drop(held);
        assert_eq!(fs::read(&path).expect("read"), before, "untouched");
    }
}
