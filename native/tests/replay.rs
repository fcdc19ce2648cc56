//! Real servers record their inputs, and `zebu replay` replays them.
#![cfg(feature = "recording")]
// These tests need SIGTERM, file modes and named pipes.
#![cfg(unix)]

use crate::common::{Client, Ensemble, Server, wait_for};
use serde_json::Value;
use std::fs;
use std::io::{Read as _, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use zebu_core::error::ZkError;
use zebu_core::rng::Rng;
use zebu_core::wire::client::Request;
use zebu_core::wire::op::OpCode;
use zebu_core::wire::record::{Acl, perms};

const RECORDS: &str = "recording inputs to";

fn dir(server: &Server) -> PathBuf {
    server.dir.join("recording")
}

/// Servers that record, and are not started yet.
fn ensemble(count: usize, extra: &str) -> Ensemble {
    let ensemble = Ensemble::new(count, extra);
    for server in &ensemble.servers {
        server.configure(&format!("recording.dir={}", dir(server).display()));
    }
    ensemble
}

fn files(server: &Server) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir(server)).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<_> = paths.filter(|path| path.extension().unwrap().len() == 10).collect();
    files.sort();
    files
}

fn wait_for_log(server: &Server, text: &str, count: usize) {
    wait_for(text, || (server.log().matches(text).count() >= count).then_some(()));
}

/// Returns all output, which must contain `text`.
#[track_caller]
fn replay(path: &Path, options: &[&str], code: i32, text: &str) -> String {
    let done = Command::new(env!("CARGO_BIN_EXE_zebu")).arg("replay").arg(path).args(options).output().unwrap();
    let output = String::from_utf8([done.stdout, done.stderr].concat()).unwrap();
    assert!(done.status.code() == Some(code) && output.contains(text), "{}, {text:?}:\n{output}", done.status);
    output
}

#[track_caller]
fn json(path: &Path, options: &[&str]) -> Value {
    let output = replay(path, &[options, &["--json"]].concat(), 0, r#""differs_at":null"#);
    serde_json::from_str(output.lines().next().unwrap()).unwrap()
}

/// Stops a server, and checks that the replay ends with the digest in its log.
fn stop_and_replay(server: &mut Server) -> Value {
    assert!(server.stop().success());
    let result = json(&dir(server), &[]);
    let (log, line) = (server.log(), format!("recording ends with digest {}", result["digest"].as_str().unwrap()));
    assert!(log.contains(&line) && !log.contains("internal error"), "{line}:\n{log}");
    result
}

/// Data that can't be compressed.
fn noise(rng: &mut Rng, size: usize) -> Option<bytes::Bytes> {
    Some((0..size / 8).flat_map(|_| rng.next_u64().to_le_bytes()).collect())
}

fn set(client: &mut Client, rng: &mut Rng, size: usize) {
    let request = Request::SetData { path: "/".into(), data: noise(rng, size), version: -1 };
    client.ask(OpCode::SetData, &request).unwrap().unwrap();
}

/// Writes until the server has started another file. Waits for each rotation, so that a slow one causes no gap.
fn rotate(server: &Server, client: &mut Client, rng: &mut Rng) {
    let last = files(server).pop().unwrap();
    wait_for("the next file", || {
        if fs::metadata(&last).unwrap().len() < 200_000 {
            set(client, rng, 8000);
        }
        client.read("/").unwrap();
        (files(server).last() > Some(&last)).then_some(())
    });
}

fn create(path: &str, flags: i32, perms: i32) -> Request {
    let acl = vec![Acl { perms, ..Acl::open().remove(0) }];
    Request::Create { op: OpCode::Create, path: path.into(), data: None, acl, flags }
}

/// A stopped server whose recording is one file, with the creation of `/first`, `/second` and `/third`.
fn short_run() -> (Ensemble, PathBuf) {
    let mut ensemble = ensemble(1, "");
    ensemble.start();
    let server = &mut ensemble.servers[0];
    wait_for_log(server, RECORDS, 1);
    let mut client = server.client();
    for path in ["/first", "/second", "/third"] {
        client.create(path, "some data").unwrap().unwrap();
    }
    stop_and_replay(server);
    let file = files(server).remove(0);
    (ensemble, file)
}

/// Changes the content of a file, and keeps its checksums valid.
fn rewritten(file: &[u8], change: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let (line, rest) = file.split_at(find(file, "\n") + 1);
    let mut content = Vec::new();
    snap::read::FrameDecoder::new(rest).read_to_end(&mut content).unwrap();
    change(&mut content);
    let mut encoder = snap::write::FrameEncoder::new(line.to_vec());
    encoder.write_all(&content).unwrap();
    encoder.into_inner().unwrap()
}

fn find(bytes: &[u8], text: &str) -> usize {
    bytes.windows(text.len()).position(|part| part == text.as_bytes()).expect(text)
}

#[test]
fn every_file_of_an_ensemble_with_a_killed_leader_has_the_servers_digests() {
    let mut ensemble =
        ensemble(3, "recording.maxSizeInMb=4\ncommitLogCount=1\nsnapCount=10\nsnapshotSizeFactor=-1\nsyncLimit=60\n");
    ensemble.start();
    ensemble.servers.iter().for_each(|server| wait_for_log(server, RECORDS, 1));
    let mut rng = Rng::new(1);
    let mut work = |server: &Server, top: &str| {
        let mut client = server.client();
        let ops = vec![create(top, 0, perms::READ), create("/ephemeral-", 3, perms::ALL)];
        client.ask(OpCode::Multi, &Request::Multi { ops }).unwrap().unwrap();
        // Enough for snapshots, so that the killed server gets one.
        (0..30).for_each(|_| set(&mut client, &mut rng, 8));
        rotate(server, &mut client, &mut rng);
        assert_eq!(client.create(&format!("{top}/child"), ""), Some(Err(ZkError::NoAuth)));
        client.ask(OpCode::CloseSession, &Request::CloseSession).unwrap().unwrap();
    };
    let leader = ensemble.leader();
    work(&ensemble.servers[(leader + 1) % 3], "/before");
    ensemble.servers[leader].kill();
    work(&ensemble.servers[ensemble.leader()], "/after");
    ensemble.servers[leader].start();
    ensemble.all_serve();
    wait_for_log(&ensemble.servers[leader], RECORDS, 2);
    for (index, server) in ensemble.servers.iter_mut().enumerate() {
        assert_eq!(stop_and_replay(server)["starts"], if index == leader { 2 } else { 1 });
        replay(&dir(server), &["--tree"], 0, "\n/after ");
        for file in files(server) {
            json(&file, &[]);
        }
    }
    replay(&dir(&ensemble.servers[leader]), &["--inputs"], 0, "Snap {");
    let mixed = dir(&ensemble.servers[0]);
    fs::copy(&files(&ensemble.servers[1])[0], mixed.join("recording.0000009999")).unwrap();
    replay(&mixed, &[], 1, "belongs to server 2, but the earlier files belong to server 1");
}

#[test]
fn old_files_are_deleted_and_the_others_can_be_replayed() {
    let mut ensemble = ensemble(1, "recording.maxSizeInMb=1\ncommitLogCount=1\nforceSync=no\n");
    ensemble.start();
    let server = &mut ensemble.servers[0];
    wait_for_log(server, RECORDS, 1);
    let (mut client, mut rng, first) = (server.client(), Rng::new(1), files(server).remove(0));
    while first.exists() {
        rotate(server, &mut client, &mut rng);
    }
    let whole = stop_and_replay(server);
    let files = files(server);
    assert!(files.iter().map(|file| fs::metadata(file).unwrap().len()).sum::<u64>() <= 1 << 20);
    assert_eq!(whole["starts"], 0);
    replay(&dir(server), &["--until-zxid", "1"], 1, "before this file's checkpoint");

    // Inputs that are in two files, as after a kill during a rotation, are replayed once.
    fs::copy(&files[0], first).unwrap();
    assert_eq!(json(&dir(server), &[]), whole);

    fs::remove_file(&files[1]).unwrap();
    replay(&dir(server), &[], 0, "an earlier file is missing");
    assert_eq!(json(&dir(server), &[])["tree_digest"], whole["tree_digest"]);
}

#[test]
fn a_replay_stops_where_it_is_told() {
    let (_ensemble, file) = short_run();
    let tree = replay(&file, &["--tree"], 0, "/third  \"some data\"");
    let zxid = tree.lines().find(|line| line.starts_with("/second")).unwrap().rsplit(' ').next().unwrap();
    assert!(!replay(&file, &["--until-zxid", zxid, "--tree"], 0, "/second").contains("/third"));
    let there = json(&file, &["--until-zxid", zxid]);
    let input = there["inputs"].as_u64().unwrap();
    assert_eq!(json(&file, &["--until-input", &input.to_string()]), there);
    assert_ne!(json(&file, &["--until-input", &(input - 1).to_string()])["committed"], zxid);
    assert_eq!(json(&file, &["--until-time", there["to"].as_str().unwrap()])["to"], there["to"]);
    replay(&file, &["--until-time", "2000-01-01T00:00:00Z"], 1, "before this file's checkpoint");
    replay(&file, &["--until-zxid", "9:9"], 1, "ends before the requested position");
    replay(&file, &["--events"], 0, "the server starts");
}

#[test]
fn bad_files_are_explained_and_replayed_as_far_as_possible() {
    let (ensemble, file) = short_run();
    let good = fs::read(&file).unwrap();
    let check = |bytes: &[u8], code, text| {
        fs::write(&file, bytes).unwrap();
        replay(&file, &["--inputs"], code, text)
    };
    let (line_end, last) = (find(&good, "\n"), good.len() - 1);
    assert!(check(&good[..last], 0, "is truncated").contains("Znodes"));
    assert!(check(&[&good[..last], &[!good[last]]].concat(), 1, "is damaged").contains("Znodes"));
    for length in [0, 5, line_end, line_end + 100] {
        check(&good[..length], 2, "is truncated");
    }
    check(b"tickTime=2000\n", 2, "is not a recording");
    check(
        &[b"zebu-recording 2 zebu 9.0", &good[line_end..]].concat(),
        2,
        "reads version 1; replay it with the build that recorded it (zebu 9.0)",
    );
    let other = [b"zebu-recording 1 zebu 9.0", &good[line_end..]].concat();
    assert!(check(&other, 0, "another build (zebu 9.0)").contains("match the recorded digests"));
    let changed = |text| {
        rewritten(&other, |content| {
            let at = find(content, text);
            content[at] = b'X';
        })
    };
    check(&changed("some data"), 1, "DIFFER from the recorded digests");
    assert!(check(&changed("last_step"), 2, "can't decode").contains("(not replayed) Submit"));
    replay(&ensemble.servers[0].dir, &[], 2, "contains no recording");
    replay(&file.with_extension("missing"), &[], 2, "can't be read");
}

#[test]
fn a_recording_is_private_and_has_the_rules_of_access_without_passwords() {
    let mut ensemble =
        ensemble(1, "skipACL=yes\nDigestAuthenticationProvider.superDigest=super:xQJmxLMiHGwaqBvst5y6rkB6HQs=\n");
    let server = &mut ensemble.servers[0];
    let jaas = server.dir.join("jaas.conf");
    let users = r#"Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="bobs-password"; };"#;
    fs::write(&jaas, users).unwrap();
    server.configure(&format!("java.security.auth.login.config={}", jaas.display()));
    server.start();
    wait_for_log(server, RECORDS, 1);
    let mut client = server.client();
    client.ask(OpCode::Create, &create("/closed", 0, perms::READ)).unwrap().unwrap();
    client.create("/closed/child", "").unwrap().unwrap();
    stop_and_replay(server);
    assert!(!server.log().contains("unknown key"));
    let file = files(server).remove(0);
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    rewritten(&fs::read(file).unwrap(), |content| {
        let text = String::from_utf8_lossy(content);
        assert!(text.contains("/closed/child") && !text.contains("bobs-password") && !text.contains("xQJmx"));
    });
}

#[test]
fn a_server_continues_while_its_recording_fails_and_resumes_it_later() {
    let mut ensemble = ensemble(1, "");
    let server = &mut ensemble.servers[0];
    fs::write(dir(server), "not a directory").unwrap();
    server.start();
    wait_for_log(server, "is interrupted: can't create", 1);
    server.client().create("/unrecorded", "").unwrap().unwrap();
    fs::remove_file(dir(server)).unwrap();
    wait_for_log(server, RECORDS, 1);
    server.client().create("/unrecorded/recorded", "").unwrap().unwrap();
    stop_and_replay(server);
    assert!(replay(&dir(server), &["--tree"], 0, "gap before").contains("/unrecorded/recorded"));
}

#[test]
fn a_hanging_disk_leaves_a_marked_gap_and_does_not_block_the_server() {
    let mut ensemble = ensemble(1, "forceSync=no\ncommitLogCount=1\n");
    let server = &mut ensemble.servers[0];
    // Opening a named pipe blocks until it has a reader.
    let pipe = dir(server).join("recording.lock");
    fs::create_dir(dir(server)).unwrap();
    nix::unistd::mkfifo(&pipe, nix::sys::stat::Mode::S_IRWXU).unwrap();
    server.start();
    let mut client = server.client();
    // More than the queue holds. A missing parent keeps the data out of the log and the tree.
    for _ in 0..36 {
        assert_eq!(client.create("/no/parent", &"x".repeat(1_000_000)), Some(Err(ZkError::NoNode)));
    }
    let _reader = fs::File::open(pipe).unwrap();
    wait_for_log(server, RECORDS, 2);
    server.client().create("/after", "").unwrap().unwrap();
    let warnings = stop_and_replay(server)["warnings"].to_string();
    assert!(
        warnings.contains("missing inputs") && warnings.contains("faster than they could be written"),
        "{warnings}"
    );
}
