//! Disks that fail while a server is running, and damaged or missing data at its start.

// These tests need strace, mount and /proc.
#![cfg(target_os = "linux")]

use crate::common::{self, Ensemble, Server, wait_for};
use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};
use zebu_core::wire::client::Request;
use zebu_core::wire::op::OpCode;

/// The log files of a server, ascending.
fn logs(server: &Server) -> Vec<PathBuf> {
    let mut found: Vec<_> = fs::read_dir(server.dir.join("version-2"))
        .expect("a folder")
        .map(|entry| entry.expect("an entry").path())
        .filter(|path| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("log.")))
        .collect();
    found.sort();
    found
}

/// Writes `count` znodes through a server; the paths that were acknowledged.
fn write(server: &Server, name: &str, count: usize) -> Vec<String> {
    let mut client = server.client();
    let paths = (0..count).map(|n| format!("/{name}{n}"));
    paths
        .inspect(|path| assert!(matches!(client.create(path, path), Some(Ok(_))), "{path}: {}", server.log()))
        .collect()
}

/// Writes through one server until another one ends. All acknowledged writes must survive.
fn write_until_it_ends(ensemble: &mut Ensemble, (ends, through): (usize, usize), name: &str, kept: &mut Vec<String>) {
    let mut client = ensemble.servers[through].client();
    let mut n = 0;
    while ensemble.servers[ends].is_running() {
        let path = format!("/{name}{n}");
        n += 1;
        match client.create(&path, &path) {
            Some(Ok(_)) => kept.push(path),
            Some(Err(_)) => {}
            None => match common::Client::connect(ensemble.servers[through].client_port, None) {
                Some(next) => client = next,
                None => sleep(Duration::from_millis(50)),
            },
        }
    }
}

fn all_have(ensemble: &Ensemble, paths: &[String]) {
    for server in &ensemble.servers {
        let mut client = server.client();
        for path in paths {
            assert_eq!(client.read(path).as_ref(), Some(path), "at server {}", server.id);
        }
    }
}

/// Waits until the last of `paths` is in each server's transaction log. An acknowledgement only says so of a majority.
fn all_have_logged(ensemble: &Ensemble, paths: &[String]) {
    let last = paths.last().expect("a path").as_bytes();
    let has_it = |file: &PathBuf| fs::read(file).is_ok_and(|bytes| bytes.windows(last.len()).any(|part| part == last));
    for server in &ensemble.servers {
        wait_for("the last write to be logged", || logs(server).into_iter().find(has_it));
    }
}

/// Changes a byte of the entry of the log's record `number` (0 is the first) in the first file.
fn flip(server: &Server, number: usize) {
    let path = logs(server).into_iter().next().expect("a log");
    let mut bytes = fs::read(&path).expect("read");
    let mut at = 16;
    for _ in 0..number {
        let length = u32::from_be_bytes(bytes[at + 8..at + 12].try_into().expect("four"));
        at += 13 + length as usize;
    }
    bytes[at + 12 + 30] ^= 1;
    fs::write(&path, bytes).expect("written");
}

fn manifest(server: &Server) -> String {
    fs::read_to_string(server.dir.join("version-2/zebu.manifest")).expect("a manifest")
}

fn has_open_repair(server: &Server) -> bool {
    !manifest(server).contains("\nstate normal\n")
}

/// A server may serve clients before its storage thread has recorded the end of the repair.
fn wait_until_repaired(server: &Server) {
    wait_for("the end of the repair", || (!has_open_repair(server)).then_some(()));
}

fn has_set_aside(server: &Server, file: &str) -> bool {
    let entries = fs::read_dir(server.dir.join("version-2")).expect("a folder").map(|entry| entry.expect("an entry"));
    let mut kept = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with("replaced-by."));
    kept.any(|folder| folder.path().join(file).exists())
}

/// Checks that these servers don't serve clients, although they have had time for an election.
fn elect_no_leader(ensemble: &Ensemble, servers: &[usize]) {
    for at in servers {
        wait_for("the server to start", || ensemble.servers[*at].ask("ruok").filter(|answer| answer == "imok"));
    }
    sleep(Duration::from_secs(4));
    for at in servers {
        assert_eq!(ensemble.servers[*at].mode(), None, "{}", ensemble.servers[*at].log());
    }
}

#[test]
fn a_server_with_a_damaged_log_reports_it_and_copies_the_data() {
    let mut ensemble = Ensemble::new(3, "");
    ensemble.start();
    let mut kept = write(&ensemble.servers[0], "a", 20);
    all_have_logged(&ensemble, &kept);
    let hurt = (ensemble.leader() + 1) % 3;
    ensemble.servers[hurt].kill();
    kept.extend(write(&ensemble.servers[ensemble.leader()], "b", 5));
    flip(&ensemble.servers[hurt], 4);
    ensemble.servers[hurt].start();
    ensemble.all_serve();
    let server = &ensemble.servers[hurt];
    server.wait_for_log("recovery from data loss is complete");
    wait_until_repaired(server);
    let log = server.log();
    assert!(
        log.contains("log.100000001: damaged at byte") && log.contains("but followed by the valid transaction"),
        "{log}"
    );
    assert!(log.contains("can't be read completely"), "{log}");
    assert!(has_set_aside(server, "log.100000001"), "{log}");
    // It votes again: without the others' leader it makes a quorum with the third.
    let leader = ensemble.leader();
    ensemble.servers[leader].kill();
    kept.extend(write(&ensemble.servers[hurt], "c", 5));
    ensemble.servers[leader].start();
    ensemble.all_serve();
    all_have(&ensemble, &kept);
}

#[test]
fn a_server_without_the_log_of_an_earlier_epoch_copies_the_data_instead_of_leading() {
    let mut ensemble = Ensemble::new(3, "");
    let mut kept = Vec::new();
    for name in ["first", "second"] {
        ensemble.start();
        kept.extend(write(&ensemble.servers[0], name, 3));
        all_have_logged(&ensemble, &kept);
        ensemble.servers.iter_mut().for_each(Server::kill);
    }
    // With equal zxids, this server would win the election.
    fs::remove_file(&logs(&ensemble.servers[2])[0]).expect("removed");
    ensemble.start();
    all_have(&ensemble, &kept);
    ensemble.servers[2].wait_for_log("recovery from data loss is complete");
}

#[test]
fn two_damaged_servers_recover_from_the_third_but_three_elect_no_leader() {
    let mut ensemble = Ensemble::new(3, "");
    ensemble.start();
    let kept = write(&ensemble.servers[0], "a", 10);
    all_have_logged(&ensemble, &kept);
    all_have(&ensemble, &kept);
    ensemble.servers.iter_mut().for_each(Server::kill);
    let whole: Vec<_> = ensemble.servers.iter().map(|s| logs(s).into_iter().next().expect("a log")).collect();
    let third = (whole[2].clone(), fs::read(&whole[2]).expect("read"));
    for (at, server) in ensemble.servers.iter().enumerate() {
        flip(server, 2 + at);
    }
    ensemble.servers.iter_mut().for_each(Server::start);
    elect_no_leader(&ensemble, &[0, 1, 2]);
    for server in &mut ensemble.servers {
        assert!(server.is_running(), "{}", server.log());
        assert!(server.log().contains("can't be read completely"), "{}", server.log());
    }
    // One of them gets its old log back.
    ensemble.servers[2].kill();
    fs::write(&third.0, &third.1).expect("written");
    ensemble.servers[2].start();
    ensemble.all_serve();
    all_have(&ensemble, &kept);
    ensemble.servers.iter().for_each(wait_until_repaired);
}

#[test]
fn a_server_that_has_lost_its_disk_does_not_vote_before_it_has_everything() {
    let mut ensemble = Ensemble::new(3, "");
    ensemble.start();
    ensemble.servers[2].kill();
    let kept = write(&ensemble.servers[0], "a", 5);
    ensemble.servers[0].kill();
    ensemble.servers[1].kill();
    // What is acknowledged is on 1 and 2. 1 loses its disk; 3 never had it.
    fs::remove_dir_all(ensemble.servers[0].dir.join("version-2")).expect("removed");
    ensemble.servers[0].start();
    ensemble.servers[2].start();
    elect_no_leader(&ensemble, &[0, 2]);
    ensemble.servers[1].start();
    ensemble.all_serve();
    all_have(&ensemble, &kept);

    // With db.autocreate=false, a server with an empty data directory votes only if there is a file initialize.
    let mut strict = Ensemble::new(3, "db.autocreate=false\n");
    for server in &strict.servers[..2] {
        fs::write(server.dir.join("initialize"), "").expect("written");
    }
    strict.start();
    assert!(strict.servers.iter().all(|server| !server.dir.join("initialize").exists()));
    assert!(strict.servers[2].log().contains("not marked as new"), "{}", strict.servers[2].log());
    all_have(&strict, &write(&strict.servers[2], "a", 3));
}

fn with_log_disks(mut ensemble: Ensemble) -> Ensemble {
    for server in &ensemble.servers {
        server.configure(&format!("dataLogDir={}/log-disk", server.dir.display()));
    }
    ensemble.start();
    ensemble
}

#[test]
fn one_of_two_voters_that_has_lost_its_log_disk_copies_the_data() {
    let mut ensemble = with_log_disks(Ensemble::new(2, ""));
    let kept = write(&ensemble.servers[0], "a", 5);
    let server = &mut ensemble.servers[0];
    wait_for("the stored voters", || manifest(server).contains("voters=").then_some(()));

    server.kill();
    fs::remove_dir_all(server.dir.join("log-disk")).expect("removed");
    server.start();
    ensemble.all_serve();
    all_have(&ensemble, &kept);
}

#[test]
fn servers_that_have_started_without_their_log_disks_serve_once_those_are_mounted() {
    let mut ensemble = with_log_disks(Ensemble::new(3, ""));
    let kept = write(&ensemble.servers[0], "a", 5);
    ensemble.servers.iter_mut().for_each(Server::kill);
    for server in &mut ensemble.servers {
        fs::rename(server.dir.join("log-disk"), server.dir.join("not-mounted")).expect("unmounted");
        server.start();
    }
    elect_no_leader(&ensemble, &[0, 1, 2]);

    for server in &mut ensemble.servers {
        server.kill();
        fs::remove_dir_all(server.dir.join("log-disk")).expect("removed");
        fs::rename(server.dir.join("not-mounted"), server.dir.join("log-disk")).expect("mounted");
        server.start();
    }
    ensemble.all_serve();
    all_have(&ensemble, &kept);
}

#[test]
fn a_server_whose_log_folder_is_not_mounted_does_not_vote_before_it_has_everything() {
    let mut ensemble = with_log_disks(Ensemble::new(3, ""));
    ensemble.servers[2].kill();
    let kept = write(&ensemble.servers[0], "a", 5);
    ensemble.servers[0].kill();
    ensemble.servers[1].kill();
    // What is acknowledged is on 1 and 2. 2's snapshots are there, its log is not; 3 never had it.
    let disk = ensemble.servers[1].dir.join("log-disk");
    let away = ensemble.servers[1].dir.join("not-mounted");
    fs::rename(&disk, &away).expect("unmounted");
    ensemble.servers[1].start();
    ensemble.servers[2].start();
    elect_no_leader(&ensemble, &[1, 2]);
    let log = ensemble.servers[1].log();
    assert!(log.contains("log-disk/version-2: this log directory is empty") && log.contains("mounted"), "{log}");
    ensemble.servers[0].start();
    ensemble.all_serve();
    all_have(&ensemble, &kept);
    wait_until_repaired(&ensemble.servers[1]);
    // The old disk comes back, without what was written since.
    let since = write(&ensemble.servers[0], "b", 5);
    all_have(&ensemble, &since);
    ensemble.servers[1].kill();
    fs::remove_dir_all(&disk).and_then(|()| fs::rename(&away, &disk)).expect("mounted");
    ensemble.servers[1].start();
    ensemble.all_serve();
    assert!(ensemble.servers[1].log().contains("does not belong to"), "{}", ensemble.servers[1].log());
    all_have(&ensemble, &kept);
    all_have(&ensemble, &since);
}

#[test]
fn files_are_synced_before_they_are_read_at_the_start() {
    let mut ensemble = Ensemble::new(1, "");
    ensemble.start();
    let kept = write(&ensemble.servers[0], "a", 3);
    ensemble.servers[0].kill();
    let log = logs(&ensemble.servers[0]).pop().expect("a log");
    let calls = ensemble.servers[0].dir.join("calls");
    let tracer = Command::new("strace")
        .args(["-f", "-qq", "-y", "-e", "trace=fsync,fadvise64,read,pread64", "-o"])
        .arg(&calls)
        .args([env!("CARGO_BIN_EXE_zebu"), "serve"])
        .arg(ensemble.servers[0].dir.join("zoo.cfg"))
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn();
    let Ok(tracer) = tracer else {
        eprintln!("not tested: there is no strace");
        return;
    };
    let mut tracer = Failing(tracer);
    wait_for("the server to serve, or not to be traced", || {
        ensemble.servers[0].mode().or_else(|| tracer.0.try_wait().expect("a child of ours").map(|_| String::new()))
    });
    if ensemble.servers[0].mode().is_none() {
        eprintln!("not tested: processes can't be traced here");
        return;
    }
    let mut client = ensemble.servers[0].client();
    assert_eq!(client.read(&kept[0]).as_ref(), Some(&kept[0]));
    let calls = fs::read_to_string(calls).expect("what it has called");
    let folder = log.parent().expect("version-2").display().to_string();
    let first = |call: &str, path: &str| {
        let is_call = |line: &str| line.contains(call) || (call == "read(" && line.contains("pread64("));
        let of = |line: &&str| is_call(line) && line.contains(&format!("<{path}>"));
        let found = calls.lines().enumerate().find(|(_, line)| of(line)).map(|(at, _)| at);
        found.unwrap_or_else(|| panic!("no {call} of {path}:\n{calls}"))
    };
    let log = log.display().to_string();
    let snapshot = format!("{folder}/snapshot.0");
    let read = first("read(", &log);
    assert!(first("fsync(", &log) < first("fadvise64(", &log) && first("fadvise64(", &log) < read, "{calls}");
    assert!(first("fsync(", &snapshot) < first("read(", &snapshot), "{calls}");
    assert!(first("fsync(", &folder) < first("read(", &snapshot).min(read), "{calls}");
    // The server does not end with strace.
    let server = calls.split_whitespace().next().and_then(|pid| pid.parse().ok()).expect("a pid");
    nix::sys::signal::kill(nix::unistd::Pid::from_raw(server), nix::sys::signal::Signal::SIGKILL).expect("killed");
}

/// Lets system calls of a process fail until it is dropped.
struct Failing(Child);

impl Failing {
    /// `what` is for example `fdatasync:error=EIO`. Prints a message and returns `None` if processes can't be traced.
    fn inject(pid: u32, what: &str) -> Option<Failing> {
        let call = what.split(':').next().expect("a call");
        let tracer = Command::new("strace")
            .args(["-f", "-qq", "-o", "/dev/null", "-p", &pid.to_string(), "-e", &format!("trace={call}")])
            .args(["-e", &format!("inject={what}")])
            .stdin(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
        let Ok(mut tracer) = tracer else {
            eprintln!("not tested: there is no strace");
            return None;
        };
        let is_traced = |thread: fs::DirEntry| {
            !fs::read_to_string(thread.path().join("status")).unwrap_or_default().contains("TracerPid:\t0\n")
        };
        let is_attached = wait_for("strace to attach or to end", || {
            if tracer.try_wait().expect("a child of ours").is_some() {
                return Some(false);
            }
            fs::read_dir(format!("/proc/{pid}/task")).ok()?.flatten().all(is_traced).then_some(true)
        });
        if !is_attached {
            eprintln!("not tested: processes can't be traced here");
            return None;
        }
        Some(Failing(tracer))
    }
}

impl Drop for Failing {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn a_server_keeps_serving_while_its_disk_hangs() {
    let mut ensemble = Ensemble::new(3, "");
    ensemble.start();
    let (leader, mut kept) = (ensemble.leader(), Vec::new());
    for server in [leader, (leader + 1) % 3].map(|at| &ensemble.servers[at]) {
        kept.extend(write(server, &format!("before{}-", kept.len()), 5));
        let Some(_hanging) = Failing::inject(server.pid(), "pwrite64:delay_enter=600s") else { return };
        kept.extend(write(server, &format!("during{}-", kept.len()), 5));
        assert_eq!(server.client().read(kept.last().expect("a path")).as_ref(), kept.last());
    }
    assert_eq!(ensemble.leader(), leader);

    ensemble.servers.iter_mut().for_each(|server| assert!(server.stop().success(), "{}", server.log()));
    ensemble.start();
    all_have(&ensemble, &kept);
}

#[test]
fn a_shutdown_while_the_disk_hangs_disconnects_clients_and_loses_nothing() {
    let mut ensemble = Ensemble::new(3, "");
    ensemble.start();
    let server = &ensemble.servers[ensemble.leader()];
    let mut kept = write(server, "before", 5);
    let mut client = server.client();
    let Some(hanging) = Failing::inject(server.pid(), "pwrite64:delay_enter=600s") else { return };
    kept.extend(write(server, "during", 5));

    server.terminate();
    let terminated = Instant::now();
    let read = Request::Exists { path: "/".into(), watch: false };
    wait_for("the end of the connection", || client.ask(OpCode::Exists, &read).is_none().then_some(()));
    assert!(terminated.elapsed() < common::TEST_TIMEOUT / 2, "the connection stayed open, and the read timed out");

    drop(hanging);
    ensemble.servers.iter_mut().for_each(|server| assert!(server.stop().success(), "{}", server.log()));
    ensemble.start();
    all_have(&ensemble, &kept);
}

#[test]
fn a_leader_whose_disk_fails_stops_at_once_and_says_why() {
    let mut ensemble = Ensemble::new(3, "");
    ensemble.start();
    let mut kept = Vec::new();
    for (number, (what, says, advice)) in [
        ("fdatasync:error=EIO", "can't sync", "continues from the data that was synced"),
        // Some file systems notice only now that they are full.
        ("fdatasync:error=ENOSPC", "can't sync", "free some space"),
        ("pwrite64:error=EIO", "can't write", "continues from the data that was synced"),
        // The log grows by another step.
        ("ftruncate:error=EIO", "can't enlarge", "continues from the data that was synced"),
    ]
    .into_iter()
    .enumerate()
    {
        kept.extend(write(&ensemble.servers[0], &format!("before{number}-"), 5));
        let at = ensemble.leader();
        let through = (at + 1) % 3;
        let Some(failing) = Failing::inject(ensemble.servers[at].pid(), what) else { return };
        write_until_it_ends(&mut ensemble, (at, through), &format!("during{number}-"), &mut kept);
        let status = ensemble.servers[at].wait();
        drop(failing);
        let log = ensemble.servers[at].log();
        let last = log.lines().last().unwrap_or_default();
        assert_eq!(status.code(), Some(3), "{what}: {log}");
        assert!(last.contains(says) && last.contains("version-2/log.") && last.contains(advice), "{what}: {log}");
        // The others continue without it.
        kept.extend(write(&ensemble.servers[through], &format!("without{number}-"), 5));
        ensemble.servers[at].start();
        ensemble.all_serve();
    }
    all_have(&ensemble, &kept);
    for server in &ensemble.servers {
        assert!(!server.log().contains("panicked"), "{}", server.log());
    }
}

/// Whether system calls can be made to fail here. Prints a message if not.
fn can_trace() -> bool {
    let can = Command::new("strace").args(["-qq", "-o", "/dev/null", "true"]).stderr(Stdio::null()).status();
    let can = can.is_ok_and(|status| status.success());
    if !can {
        eprintln!("not tested: there is no strace, or processes can't be traced here");
    }
    can
}

/// Waits until a server ends because of its disk, with exit code 3 and all of `parts` in the last line of its log.
fn ends_with(server: &mut Server, parts: &[&str]) {
    let status = server.wait();
    let log = server.log();
    let last = log.lines().last().unwrap_or_default();
    assert_eq!(status.code(), Some(3), "{log}");
    assert!(parts.iter().all(|part| last.contains(part)), "{parts:?} is not all in: {last}");
    assert!(!log.contains("panicked"), "{log}");
}

#[test]
fn a_server_stops_if_it_cant_write_the_sync_mark() {
    let mut ensemble = Ensemble::new(1, "preAllocSize=0\n");
    ensemble.start();
    let mut client = ensemble.servers[0].client();
    let log = logs(&ensemble.servers[0]).pop().expect("a log");
    wait_for("the sync mark", || fs::read(&log).ok().filter(|bytes| bytes.ends_with(b"SYNC")));

    let Some(failing) = Failing::inject(ensemble.servers[0].pid(), "pwrite64:error=EIO:when=2") else { return };
    assert!(matches!(client.create("/kept", "/kept"), Some(Ok(_))));
    ends_with(&mut ensemble.servers[0], &["can't write the sync mark", "check the disk"]);
    drop(failing);
    ensemble.start();
    all_have(&ensemble, &["/kept".into()]);
}

#[test]
fn a_server_does_not_start_if_a_file_cant_be_read() {
    if !can_trace() {
        return;
    }
    let mut ensemble = Ensemble::new(3, "");
    ensemble.start();
    let mut kept = write(&ensemble.servers[0], "a", 10);
    all_have_logged(&ensemble, &kept);
    for (at, name) in ["log.100000001", "snapshot.0", "acceptedEpoch"].into_iter().enumerate() {
        ensemble.servers[at].kill();
        let path = ensemble.servers[at].dir.join("version-2").join(name);
        let path = path.to_str().expect("text").to_owned();
        let before = fs::read(&path).expect("it is there");
        let server = &mut ensemble.servers[at];
        server.start_by(&[
            "strace",
            "-f",
            "-qq",
            "-o",
            "/dev/null",
            "-P",
            &path,
            "-e",
            "trace=read,pread64",
            "-e",
            "inject=read,pread64:error=EIO",
        ]);
        ends_with(server, &["can't read", &path, "Input/output error", "check the disk"]);
        assert_eq!(fs::read(&path).expect("it is there"), before, "nothing is repaired that can't be read");
        assert!(
            !server.log().contains("starting anyway") && !has_open_repair(server),
            "and nothing is taken for damage"
        );
        // The other two continue, and it returns as soon as it can read.
        kept.extend(write(&ensemble.servers[(at + 1) % 3], &format!("without{at}-"), 5));
        ensemble.servers[at].start();
        ensemble.all_serve();
    }
    all_have(&ensemble, &kept);
}

/// A small file system, which is unmounted when this is dropped.
struct Small(PathBuf);

impl Small {
    /// Prints a message and returns `None` if file systems can't be mounted.
    fn mount(at: PathBuf, size: &str) -> Option<Small> {
        fs::create_dir_all(&at).expect("made");
        let options = format!("size={size}");
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", &options, "zebu-test"]).arg(&at).stderr(Stdio::null());
        if !mount.status().is_ok_and(|status| status.success()) {
            eprintln!("not tested: file systems can't be mounted here");
            return None;
        }
        Some(Small(at))
    }

    fn grow(&self, size: &str) {
        let options = format!("remount,size={size}");
        let done = Command::new("mount").args(["-o", &options]).arg(&self.0).status().expect("mount runs");
        assert!(done.success());
    }
}

impl Drop for Small {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("-l").arg(&self.0).status();
    }
}

#[test]
fn a_disk_that_is_full_in_the_middle_of_a_record_loses_nothing() {
    // Without preallocation a record is written as far as there is room.
    let mut ensemble = Ensemble::new(1, "preAllocSize=0\n");
    // The reserve for small writes is larger than this.
    let Some(small) = Small::mount(ensemble.servers[0].dir.join("version-2"), "200k") else { return };
    ensemble.start();
    let server = &mut ensemble.servers[0];

    let mut client = server.client();
    let writer = std::thread::spawn(move || {
        let data = "x".repeat(3001);
        let paths = (0..).map(|n| format!("/n{n}"));
        paths.take_while(|path| matches!(client.create(path, &data), Some(Ok(_)))).collect::<Vec<_>>()
    });
    server.wait_for_log("the disk is full");
    server.kill();
    let kept = writer.join().expect("no panic");

    // Only part of the last record is there.
    let file = logs(server).pop().expect("a log");
    let mut scanner = zebu_core::disk::txn_log::LogScanner::new(fs::read(file).expect("read").into());
    let whole = scanner.by_ref().count();
    let end = scanner.end().expect("it ends");
    assert!(whole > 10 && matches!(end, zebu_core::disk::txn_log::LogEnd::Torn { .. }), "{whole} and then {end}");

    small.grow("8m");
    ensemble.start();
    assert!(ensemble.servers[0].log().contains("removing the incomplete write"));
    let mut client = ensemble.servers[0].client();
    for path in &kept {
        assert!(client.read(path).is_some(), "{path}");
    }
    ensemble.servers.iter_mut().for_each(Server::kill);
}
