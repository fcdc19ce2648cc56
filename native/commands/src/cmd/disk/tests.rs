//! Runs the commands on files of Apache's server, both undamaged and damaged.

use super::{CheckStatus, data, log, purge, snapshot, zxid};
use clap::Parser;
use serde_json::Value;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use zebu_protocol::id::Zxid;

#[derive(Parser)]
enum Command {
    Log(log::LogArgs),
    Snapshot(snapshot::SnapshotArgs),
    Data(data::DataArgs),
    Purge(purge::PurgeArgs),
}

/// Runs a command line and returns its result and its output.
fn run(words: &[&str]) -> (Result<CheckStatus, String>, String) {
    let mut out = Vec::new();
    let result = run_into(&mut out, words);
    (result, String::from_utf8(out).expect("text"))
}

fn run_into(out: &mut dyn Write, words: &[&str]) -> Result<CheckStatus, String> {
    match Command::try_parse_from(["zebu"].iter().chain(words)).expect("a command") {
        Command::Log(args) => log::execute(out, args),
        Command::Snapshot(args) => snapshot::execute(out, args),
        Command::Data(args) => data::execute(out, args),
        Command::Purge(args) => purge::execute(out, &args),
    }
}

fn json(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

fn vectors() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../core/tests/vectors")
}

/// A dataDir of Apache's standalone server; its path as text.
fn standalone() -> (tempfile::TempDir, String) {
    let dir = tempfile::tempdir().expect("a folder");
    fs::create_dir_all(dir.path().join("version-2")).expect("made");
    for (from, to) in [
        ("txnlog/standalone-log.1", "log.1"),
        ("txnlog/standalone-log.1e", "log.1e"),
        ("snapshot/standalone-snapshot.0", "snapshot.0"),
        ("snapshot/standalone-snapshot.1d", "snapshot.1d"),
    ] {
        fs::copy(vectors().join(from), dir.path().join("version-2").join(to)).expect("copied");
    }
    let path = dir.path().to_str().expect("text").to_owned();
    (dir, path)
}

/// Changes a byte of a file of the folder.
fn flip(dir: &str, name: &str, at: usize) {
    let path = Path::new(dir).join("version-2").join(name);
    let mut bytes = fs::read(&path).expect("read");
    bytes[at] ^= 1;
    fs::write(&path, bytes).expect("written");
}

#[test]
fn a_log_is_dumped_by_zxid() {
    let (_folder, dir) = standalone();
    let (result, text) = run(&["log", "dump", &dir]);
    assert_eq!(result, Ok(CheckStatus::Ok));
    assert_eq!(text.lines().count(), 0x1f, "{text}");
    let (_, text) = run(&["log", "dump", &dir, "--from", "0x1d", "--to", "30", "--json"]);
    let found = json(&text);
    assert_eq!(found.iter().map(|txn| txn["zxid"].as_str().expect("hex")).collect::<Vec<_>>(), ["0x1d", "0x1e"]);
    assert!(found.iter().all(|txn| txn["type"].is_string() && txn["digest"].is_i64()), "{text}");
}

#[test]
fn every_kind_of_transaction_has_a_line() {
    let path = vectors().join("txnlog/standalone-log.1");
    let (_, text) = run(&["log", "dump", path.to_str().expect("text")]);
    for kind in ["createSession", "create ", "setData", "delete", "multi [", "closeSession ephemerals", "error -"] {
        assert!(text.lines().any(|line| line.contains(&format!("  {kind}"))), "{kind} is missing in\n{text}");
    }
}

#[test]
fn damage_in_a_log_is_named() {
    let (_folder, dir) = standalone();
    assert_eq!(run(&["log", "verify", &dir]).0, Ok(CheckStatus::Ok));
    flip(&dir, "log.1", 200);
    let (result, text) = run(&["log", "verify", &dir, "--json"]);
    assert_eq!(result, Ok(CheckStatus::Problem));
    let found = json(&text);
    assert_eq!((&found[0]["sound"], &found[1]["sound"]), (&Value::from(false), &Value::from(true)));
    assert_eq!(found[0]["end"]["kind"], "damaged");
    assert!(found[0]["end"]["wholeTransactionBehind"].is_string(), "{text}");
}

#[test]
fn a_snapshot_is_dumped_verified_and_compared() {
    let (_folder, dir) = standalone();
    let (old, new) = (format!("{dir}/version-2/snapshot.0"), format!("{dir}/version-2/snapshot.1d"));
    let (result, text) = run(&["snapshot", "dump", &new, "--json"]);
    assert_eq!(result, Ok(CheckStatus::Ok));
    let znodes = json(&text);
    let root = znodes.iter().find(|znode| znode["path"] == "/").expect("the root");
    assert_eq!(root["stat"]["czxid"], "0x0");
    assert_eq!(run(&["snapshot", "diff", &new, &new]), (Ok(CheckStatus::Ok), String::new()));
    let (result, text) = run(&["snapshot", "diff", &old, &new]);
    assert_eq!(result, Ok(CheckStatus::Problem));
    assert!(text.contains("~ / cversion: "), "{text}");
    let added = znodes.iter().filter(|znode| znode["path"].is_string()).count() - 4;
    assert_eq!(text.lines().filter(|line| line.starts_with("+ /")).count(), added, "{text}");
    let (_, back) = run(&["snapshot", "diff", &new, &old, "--json"]);
    assert_eq!(json(&back).len(), text.lines().count());
    flip(&dir, "snapshot.1d", 100);
    let (result, text) = run(&["snapshot", "verify", &dir]);
    assert_eq!(result, Ok(CheckStatus::Problem));
    assert!(text.contains("snapshot.1d: can't be used"), "{text}");
}

#[test]
fn data_verify_reports_what_a_server_would_recover() {
    let (_folder, dir) = standalone();
    let before: Vec<_> = fs::read_dir(format!("{dir}/version-2")).expect("listed").collect();
    let (result, text) = run(&["data", "verify", &dir]);
    assert_eq!(result, Ok(CheckStatus::Ok), "{text}");
    let start = "would start with snapshot 0x1d and replay the log (transactions: 2, last zxid: 0x1f)";
    assert!(text.contains(start), "{text}");
    let log = Path::new(&dir).join("version-2/log.1e");
    let whole = fs::read(&log).expect("read");
    let used = whole.iter().rposition(|byte| *byte != 0).expect("records") + 1;
    fs::write(&log, &whole[..used - 5]).expect("written");
    let (result, text) = run(&["data", "verify", &dir, "--json"]);
    assert_eq!(result, Ok(CheckStatus::Ok), "an incomplete last write is not an error");
    let found = json(&text).remove(0);
    assert_eq!((&found["start"]["last"], &found["start"]["wouldCut"]["end"]["kind"]), (&"0x1e".into(), &"torn".into()));
    assert_eq!(fs::read(&log).expect("read").len(), used - 5, "nothing is changed");
    assert_eq!(fs::read_dir(format!("{dir}/version-2")).expect("listed").count(), before.len());
    fs::write(&log, &whole).expect("written");
    flip(&dir, "log.1e", 60);
    let (result, text) = run(&["data", "verify", &dir]);
    assert_eq!(result, Ok(CheckStatus::Problem));
    assert!(text.contains("a server would not start: ") && text.contains("log.1e"), "{text}");
}

#[test]
fn data_verify_checks_the_directories_as_a_start_does() {
    for (file, text, expected) in [
        ("data/version-2/log.1", "", "found a log file in the snapshot directory"),
        ("log/version-2/snapshot.0", "", "found a snapshot in the log directory"),
        ("data/version-2/acceptedEpoch", "x", "acceptedEpoch"),
    ] {
        let (folder, _) = standalone();
        let [data, log] = ["data", "log"].map(|name| folder.path().join(name).to_str().expect("text").to_owned());
        for (dir, names) in [(&data, ["snapshot.0", "snapshot.1d"]), (&log, ["log.1", "log.1e"])] {
            let (from, to) = (folder.path().join("version-2"), Path::new(dir).join("version-2"));
            fs::create_dir_all(&to).expect("made");
            names.iter().for_each(|name| fs::rename(from.join(name), to.join(name)).expect("moved"));
        }
        let verify = || run(&["data", "verify", &data, "--log-dir", &log]);
        assert_eq!(verify().0, Ok(CheckStatus::Ok));

        fs::write(folder.path().join(file), text).expect("written");
        let (result, said) = verify();
        assert!(result == Ok(CheckStatus::Problem) && said.contains(expected), "{said}");
    }
}

#[test]
fn purge_keeps_what_a_server_may_need() {
    let (_folder, dir) = standalone();
    let file = |name: &str| Path::new(&dir).join("version-2").join(name);
    for name in ["snapshot.1e", "snapshot.1f"] {
        fs::copy(file("snapshot.1d"), file(name)).expect("copied");
    }
    let (_, text) = run(&["purge", &dir, "--dry-run"]);
    assert_eq!(text, format!("would remove {}\n", file("snapshot.0").display()));
    assert!(file("snapshot.0").exists());
    let (result, text) = run(&["purge", &dir, "--json"]);
    assert_eq!((result, &json(&text)[0]["removed"]), (Ok(CheckStatus::Ok), &Value::from(true)));
    assert!(!file("snapshot.0").exists() && file("log.1").exists(), "log.1 has transactions after snapshot.1d");
    assert!(
        Command::try_parse_from(["zebu", "purge", &dir, "--keep", "2"]).is_err(),
        "at least three are kept, as in Apache's tools"
    );
}

#[test]
fn a_check_skips_the_files_that_are_purged_meanwhile() {
    struct RemoveOnOutput(PathBuf);

    impl Write for RemoveOnOutput {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let _ = fs::remove_file(&self.0);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    for (command, action, first, second) in [
        ("log", "dump", "log.1", "log.ffff"),
        ("log", "verify", "log.1", "log.ffff"),
        ("snapshot", "verify", "snapshot.0", "snapshot.ffff"),
    ] {
        let (_folder, dir) = standalone();
        let own = Path::new(&dir).join("version-2");
        fs::copy(own.join(first), own.join(second)).expect("copied");

        let result = run_into(&mut RemoveOnOutput(own.join(second)), &[command, action, &dir]);
        assert_eq!(result, Ok(CheckStatus::Ok), "{command} {action}");
        assert_ne!(run(&[command, action, &own.join(second).display().to_string()]).0, Ok(CheckStatus::Ok));
    }
}

#[test]
fn purge_removes_replaced_data_only_on_request() {
    let (_folder, dir) = standalone();
    let own = Path::new(&dir).join("version-2");
    let kept = own.join("replaced-by.1d");
    fs::create_dir(&kept).expect("created");
    fs::hard_link(own.join("log.1"), kept.join("log.1")).expect("linked");
    fs::write(kept.join("snapshot.5"), [1; 300]).expect("written");
    let used = zebu_server::platform::file::used_space(&kept.join("snapshot.5").metadata().expect("there"));
    assert_eq!(zebu_server::store::kept::size(&own).expect("listed"), used);

    assert!(run(&["purge", &dir]).1.contains("--replaced removes it"));
    assert_eq!(run(&["purge", &dir, "--replaced", "--dry-run"]).1, format!("would remove {}\n", kept.display()));
    assert!(kept.exists());
    assert_eq!(run(&["purge", &dir, "--replaced"]).0, Ok(CheckStatus::Ok));
    assert!(!kept.exists());
    assert_eq!(run(&["data", "verify", &dir]).0, Ok(CheckStatus::Ok));
}

#[test]
fn errors_name_the_path_without_data() {
    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path().to_str().expect("text");
    for words in
        [&["data", "verify", path][..], &["purge", path], &["log", "verify", path], &["snapshot", "verify", path]]
    {
        let (result, _) = run(words);
        assert!(result.as_ref().is_err_and(|why| why.contains(path)), "{words:?}: {result:?}");
    }
    let (result, _) = run(&["snapshot", "dump", &format!("{path}/none")]);
    assert!(result.is_err_and(|why| why.contains("No such file")));
}

#[test]
fn zxids_are_parsed_in_all_notations() {
    for (text, want) in [
        ("0x100000001", Some(0x1_0000_0001)),
        ("1:1", Some(0x1_0000_0001)),
        ("4294967297", Some(0x1_0000_0001)),
        ("0x0", Some(0)),
        ("-1", None),
        ("0x-1", None),
        ("1:", None),
        ("-1:1", None),
        ("1:4294967296", None),
        ("0xfffffffffffffffff", None),
        ("", None),
    ] {
        assert_eq!(zxid(text).ok(), want.map(Zxid), "{text}");
    }
}
