//! `zebu bench kill`: measures how long writes are interrupted when the leader is killed.

use super::error::BenchError;
use super::host::Host;
use super::progress::BenchProgress;
use super::report::{Better, Round};
use super::target::{BenchSession, BenchTarget, REQUEST_TIMEOUT, connect_request, leader};
use super::template;
use super::workload::Workload;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};
use zebu_protocol::wire::client::{ConnectResponse, Request};
use zebu_server::platform::process::{self, Signal};
use zebu_server::platform::user;

/// How long a client waits before it tries the next server.
const RETRY_DELAY: Duration = Duration::from_millis(5);

/// A client whose server doesn't respond for this long tries the next one.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Kill the leader and measure how long writes are interrupted.
#[derive(Debug, clap::Args)]
pub struct BenchKillArgs {
    /// Shell command that kills the leader. It gets the leader's host:port in the variable ZEBU_BENCH_LEADER. Without
    /// this option, the benchmark sends SIGKILL itself; --pids must then list the processes in the order of the
    /// servers.
    #[arg(long, value_name = "COMMAND")]
    pub kill: Option<String>,
    /// Shell command that restarts the killed server after each round. It gets that server's host:port in the variable
    /// ZEBU_BENCH_LEADER. Needed for more than one round. Can't be combined with --pids, since the new process has
    /// another id.
    #[arg(long, value_name = "COMMAND", conflicts_with = "pids")]
    pub restart: Option<String>,
    /// How long to write before the leader is killed, and again after writes resume.
    #[arg(long, value_name = "SECONDS", default_value_t = 3)]
    pub around: u64,
}

impl BenchKillArgs {
    fn kill(&self, target: &BenchTarget, leader: usize) -> Result<(), BenchError> {
        match (&self.kill, target.processes.pids.get(leader)) {
            (Some(command), _) => shell(command, target.host(leader)),
            (None, Some(pid)) => process::send(*pid, Signal::Kill)
                .map_err(|error| BenchError::Process { pid: *pid, why: error.to_string() }),
            (None, None) => {
                let why = "--kill or --pids is required; --pids must list a process for each server";
                Err(BenchError::Options(why.into()))
            }
        }
    }
}

fn shell(command: &str, leader: &Host) -> Result<(), BenchError> {
    let failed = |why: String| BenchError::Command { command: command.into(), why };
    let status = user::shell(command).env("ZEBU_BENCH_LEADER", leader.to_string()).status();
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(failed(status.to_string())),
        Err(error) => Err(failed(error.to_string())),
    }
}

/// Writes to `path` again and again, through any of `hosts`, until `stop` is set. Records when each write was
/// acknowledged.
fn write(
    hosts: &[&Host],
    first: usize,
    timeout_ms: i32,
    path: &str,
    acknowledged: &Mutex<Vec<Instant>>,
    stop: &AtomicBool,
) {
    let mut granted: Option<ConnectResponse> = None;
    let mut turn = first;
    while !stop.load(Relaxed) {
        let host = hosts[turn % hosts.len()];
        turn += 1;
        let session = BenchSession::open(host, &connect_request(timeout_ms, granted.as_ref()));
        let Ok(mut session) = session.and_then(|session| session.set_timeout(RESPONSE_TIMEOUT).map(|()| session))
        else {
            // The session may have expired, so open a new one after all servers have refused.
            if turn % hosts.len() == first % hosts.len() {
                granted = None;
            }
            sleep(RETRY_DELAY);
            continue;
        };
        granted = Some(session.granted.clone());
        let mut number: u64 = 0;
        while !stop.load(Relaxed) {
            number += 1;
            let data = Some(number.to_string().into());
            match session.ask(&Request::SetData { path: path.into(), data, version: -1 }) {
                Ok(0) => {
                    if let Ok(mut acknowledged) = acknowledged.lock() {
                        acknowledged.push(Instant::now());
                    }
                }
                _ => break,
            }
        }
    }
}

impl Workload for BenchKillArgs {
    fn describe(&self) -> String {
        "the leader is killed while clients of the other servers are writing".into()
    }

    fn prepare(&self, target: &BenchTarget, root: &str, _: &BenchProgress) -> Result<(), BenchError> {
        if target.hosts.len() < 3 {
            return Err(BenchError::NoLeader(format!(
                "{} has too few servers ({}): no quorum is left when one is killed",
                target.name,
                target.hosts.len()
            )));
        }
        let mut session = target.session()?;
        for n in 0..target.hosts.len() {
            session.ensure(&template::numbered(&format!("{root}/w"), n as u64))?;
        }
        session.close()
    }

    fn round(&self, target: &BenchTarget, root: &str, progress: &BenchProgress) -> Result<Round, BenchError> {
        let leads = leader(target)?;
        let survivors: Vec<_> =
            target.hosts.iter().enumerate().filter(|(n, _)| *n != leads).map(|(_, host)| host).collect();
        let (acknowledged, stop) = (Mutex::new(Vec::new()), AtomicBool::new(false));
        let around = Duration::from_secs(self.around);
        let killed = scope(|threads| {
            for n in 0..survivors.len() {
                let path = template::numbered(&format!("{root}/w"), n as u64);
                let (survivors, acknowledged, stop) = (&survivors, &acknowledged, &stop);
                threads.spawn(move || write(survivors, n, target.session_timeout_ms, &path, acknowledged, stop));
            }
            let last = || acknowledged.lock().ok().and_then(|times| times.last().copied());
            let begun = Instant::now();
            let result = (|| {
                while last().is_none_or(|last| last < begun + around) {
                    check_timeout(begun, "the first writes")?;
                    sleep(Duration::from_millis(10));
                }
                let killed = Instant::now();
                self.kill(target, leads)?;
                while last().is_none_or(|last| last < killed + around) {
                    check_timeout(killed, "writes after the leader was killed")?;
                    sleep(Duration::from_millis(10));
                    progress.tick(Instant::now(), 0, begun);
                }
                // Writes can still be acknowledged between the command and the leader's end.
                Ok(killed)
            })();
            stop.store(true, Relaxed);
            result
        })?;
        let mut times = acknowledged.into_inner().unwrap_or_default();
        times.sort_unstable();
        let gaps = times.windows(2).filter_map(|pair| match pair {
            [one, next] if *next > killed => Some(next.duration_since(*one)),
            _ => None,
        });
        let longest = gaps.max().unwrap_or_default();
        let mut round = Round { operations: times.len() as u64, ..Round::default() };
        round.add("longest gap in writes", "ms", longest.as_secs_f64() * 1000.0, Better::Less);
        let before = times.iter().filter(|at| **at < killed).count();
        let rate = before as f64 / self.around.max(1) as f64;
        round.add("writes before", "1/s", rate, Better::More);
        if let Some(command) = &self.restart {
            shell(command, target.host(leads))?;
            leader(target)?;
        }
        Ok(round)
    }

    fn clean(&self, target: &BenchTarget, root: &str, _: &BenchProgress) -> Result<(), BenchError> {
        let mut session = target.session()?;
        for n in 0..target.hosts.len() {
            let path = template::numbered(&format!("{root}/w"), n as u64);
            session.must("delete a znode", &Request::Delete { path, version: -1 }, &[])?;
        }
        session.close()
    }
}

fn check_timeout(since: Instant, what: &str) -> Result<(), BenchError> {
    if since.elapsed() > 2 * REQUEST_TIMEOUT {
        return Err(BenchError::Timeout { what: what.into(), seconds: 2 * REQUEST_TIMEOUT.as_secs() });
    }
    Ok(())
}
