//! `zebu bench sessions` opens and closes sessions. `zebu bench idle` keeps idle sessions open.

use super::error::BenchError;
use super::load::histogram;
use super::pool::Pool;
use super::progress::BenchProgress;
use super::report::{Better, Round};
use super::target::{BenchTarget, REQUEST_TIMEOUT};
use super::template::Template;
use super::workload::{self, Workload, at_least_one};
use std::time::{Duration, Instant};
use zebu_protocol::wire::client::Request;

/// Open and close sessions.
#[derive(Debug, clap::Args)]
pub struct Churn {
    /// Number of concurrent clients. Each opens and closes one session after the other.
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = at_least_one)]
    pub connections: usize,
    /// Length of each measurement.
    #[arg(long, value_name = "SECONDS", default_value_t = 10)]
    pub duration: u64,
}

/// Keep many idle sessions open.
#[derive(Debug, clap::Args)]
pub struct Idle {
    /// Number of sessions, spread over the servers.
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = at_least_one)]
    pub sessions: usize,
    /// How long to keep the sessions open.
    #[arg(long, value_name = "SECONDS", default_value_t = 10)]
    pub duration: u64,
}

impl Workload for Churn {
    fn describe(&self) -> String {
        format!("{} clients open and close sessions for {} s", self.connections, self.duration)
    }

    fn round(&self, target: &BenchTarget, _: &str, progress: &BenchProgress) -> Result<Round, BenchError> {
        let mut pool = Pool::new()?;
        let close = Template::fixed(&Request::CloseSession);
        let cpu = target.processes.cpu_seconds()?;
        let begun = Instant::now();
        let end = begun + Duration::from_secs(self.duration);
        // The index of the next server; and for each connection when it began to open or to close, and whether it is closing.
        let mut turn = 0;
        let mut open: Vec<(Instant, bool)> = Vec::new();
        for _ in 0..self.connections {
            pool.begin(target.host(turn), target.session_timeout_ms)?;
            turn += 1;
            open.push((Instant::now(), false));
        }
        let (mut opening, mut alive, mut sessions) = (histogram(), self.connections, 0);
        let mut ending = histogram();
        let mut heard = begun;
        while alive > 0 {
            for n in pool.wait(Some(Instant::now() + REQUEST_TIMEOUT))? {
                let mut is_answered = false;
                pool.read(n, &mut |reply| is_answered |= reply.xid > 0)?;
                let now = Instant::now();
                heard = now;
                let Some((since, closing)) = open.get_mut(n) else { continue };
                if !*closing && pool.session(n).is_some() {
                    opening.saturating_record(now.duration_since(*since).as_micros() as u64);
                    (*since, *closing) = (now, true);
                    let connection = pool.connection(n)?;
                    let xid = connection.next_xid();
                    close.put(xid, 0, &mut connection.out);
                    pool.flush(n)?;
                } else if is_answered {
                    ending.saturating_record(now.duration_since(*since).as_micros() as u64);
                    pool.end(n);
                    sessions += 1;
                    if now < end {
                        let n = pool.begin(target.host(turn), target.session_timeout_ms)?;
                        turn += 1;
                        if let Some(place) = open.get_mut(n) {
                            *place = (now, false);
                        }
                    } else {
                        alive -= 1;
                    }
                }
                progress.tick(now, sessions, begun);
            }
            if heard.elapsed() > REQUEST_TIMEOUT {
                let what = "a session to be opened or closed".to_string();
                return Err(BenchError::Timeout { what, seconds: REQUEST_TIMEOUT.as_secs() });
            }
        }
        let mut round = Round { operations: sessions, ..Round::default() };
        let took = begun.elapsed().as_secs_f64().max(1e-9);
        round.add("sessions opened and closed", "1/s", sessions as f64 / took, Better::More);
        round.add_percentiles("open a session", &opening);
        for (what, times) in [("open", &opening), ("close", &ending)] {
            for percentile in [50.0, 99.0] {
                let value = times.value_at_percentile(percentile) as f64 / 1000.0;
                round.add(format!("{what} a session p{percentile}"), "ms", value, Better::Less);
            }
        }
        round.add_usage(target, cpu)?;
        Ok(round)
    }
}

impl Workload for Idle {
    fn describe(&self) -> String {
        format!("{} idle sessions for {} s", self.sessions, self.duration)
    }

    fn only_once(&self) -> Option<&'static str> {
        Some("servers reuse the memory of closed sessions")
    }

    fn round(&self, target: &BenchTarget, _: &str, progress: &BenchProgress) -> Result<Round, BenchError> {
        let before = target.processes.resident()?;
        let mut pool = Pool::new()?;
        let begun = Instant::now();
        pool.open(target, self.sessions)?;
        let opened = begun.elapsed();
        let cpu = target.processes.cpu_seconds()?;
        let held = Instant::now();
        let end = held + Duration::from_secs(self.duration);
        while Instant::now() < end {
            for n in pool.wait(Some(end))? {
                pool.read(n, &mut |_| {})?;
            }
            progress.tick(Instant::now(), self.sessions as u64, begun);
        }
        let mut round = Round { operations: self.sessions as u64, ..Round::default() };
        round.add("all sessions open after", "ms", opened.as_secs_f64() * 1000.0, Better::Less);
        if !before.is_empty() {
            let used = target.processes.cpu_seconds()? - cpu;
            round.add(
                "servers' CPU while idle",
                "% of a core",
                100.0 * used / held.elapsed().as_secs_f64(),
                Better::Less,
            );
            let grown: f64 =
                target.processes.resident()?.iter().zip(&before).map(|(now, then)| *now as f64 - *then as f64).sum();
            round.add("memory of a session", "bytes", grown / self.sessions as f64, Better::Less);
        }
        workload::close_all(&mut pool, self.sessions)?;
        Ok(round)
    }
}
