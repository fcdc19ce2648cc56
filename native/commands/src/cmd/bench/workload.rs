//! The common parts of all workloads.

use super::error::BenchError;
use super::load::{Kind, LoadResult, Pace, RequestSource, run};
use super::pool::Pool;
use super::progress::BenchProgress;
use super::report::Round;
use super::target::BenchTarget;
use super::template::{self, Template};
use bytes::BytesMut;
use std::time::Instant;
use zebu_protocol::error::ZkError;
use zebu_protocol::wire::client::Request;

/// Connections and requests in flight on each, for preparing and cleaning up.
const AROUND: (usize, usize) = (4, 100);

/// A benchmark with its options.
pub trait Workload {
    /// A description for the report.
    fn describe(&self) -> String;

    /// Creates what the benchmark needs below `root`, which exists.
    ///
    /// # Errors
    /// A server refuses it.
    fn prepare(&self, _target: &BenchTarget, _root: &str, _: &BenchProgress) -> Result<(), BenchError> {
        Ok(())
    }

    /// Why the benchmark can only run once, if so.
    fn only_once(&self) -> Option<&'static str> {
        None
    }

    /// Runs one measurement.
    ///
    /// # Errors
    /// A connection fails.
    fn round(&self, target: &BenchTarget, root: &str, progress: &BenchProgress) -> Result<Round, BenchError>;

    /// Deletes everything that [`Workload::prepare`] and the measurements have created.
    ///
    /// # Errors
    /// A server refuses it.
    fn clean(&self, _target: &BenchTarget, _root: &str, _: &BenchProgress) -> Result<(), BenchError> {
        Ok(())
    }
}

/// The options of a load.
#[derive(Debug, clap::Args)]
pub struct Loop {
    /// Number of sessions, spread over the servers.
    #[arg(long, value_name = "N", default_value_t = 32, value_parser = at_least_one)]
    pub connections: usize,
    /// Number of requests in flight on each connection. Each response triggers a new request.
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = at_least_one)]
    pub in_flight: usize,
    /// Send this many requests per second, in total over all connections, without waiting for responses. Latency is
    /// then measured from the time at which a request was due.
    #[arg(long, value_name = "PER-SECOND", conflicts_with = "in_flight", value_parser = rate)]
    pub rate: Option<f64>,
    /// Length of each measurement.
    #[arg(long, value_name = "SECONDS", default_value_t = 10)]
    pub duration: u64,
    /// Warm-up before each measurement, at full speed even with --rate.
    #[arg(long, value_name = "SECONDS", default_value_t = 2)]
    pub warm_up: u64,
}

/// Parses a count that can't be 0.
pub fn at_least_one(text: &str) -> Result<usize, String> {
    text.parse().ok().filter(|n| *n > 0).ok_or_else(|| "expected an integer of at least 1".into())
}

fn rate(text: &str) -> Result<f64, String> {
    let number = text.parse().ok().filter(|rate: &f64| rate.is_finite() && *rate >= 0.01);
    number.ok_or_else(|| "expected a number of at least 0.01".into())
}

impl Loop {
    /// When to send requests.
    pub fn pace(&self) -> Pace {
        self.rate.map_or(Pace::Closed(self.in_flight), Pace::Open)
    }

    /// A description for the report.
    pub fn describe(&self) -> String {
        match self.rate {
            Some(rate) => format!("{} connections, {rate} requests per second, {} s", self.connections, self.duration),
            None => format!("{} connections x {} in flight, {} s", self.connections, self.in_flight, self.duration),
        }
    }
}

/// Sends a template once for each number.
pub struct Numbers {
    template: Template,
    kind: Kind,
    next: u64,
    end: u64,
}

impl Numbers {
    /// Creates `count` znodes of `size` bytes. Their paths are `prefix` and a number.
    pub fn creates(prefix: &str, count: u64, size: usize) -> Numbers {
        let template = Template::numbered(prefix, |path| template::create(path, template::value(size, 1)));
        Numbers { template, kind: Kind::Create, next: 0, end: count }
    }
}

impl RequestSource for Numbers {
    fn next(&mut self, _: usize, xid: i32, out: &mut BytesMut) -> Option<Kind> {
        self.template.put(xid, self.next, out);
        self.next += 1;
        Some(self.kind)
    }

    fn is_done(&self, _: usize) -> bool {
        self.next >= self.end
    }
}

/// Sends [`Numbers::creates`]. The znodes may exist: an earlier benchmark may have been interrupted.
///
/// # Errors
/// Any other error of a server.
pub fn create_all(
    target: &BenchTarget,
    prefix: &str,
    count: u64,
    size: usize,
    progress: &BenchProgress,
) -> Result<(), BenchError> {
    let mut result = send_all(target, &mut Numbers::creates(prefix, count, size), AROUND, progress)?;
    result.errors.remove(&ZkError::NodeExists.code());
    result.check_errors(&target.name, "create")
}

/// Deletes the znodes of [`create_all`], if they exist.
///
/// # Errors
/// Any other error of a server.
pub fn delete_all(target: &BenchTarget, prefix: &str, count: u64, progress: &BenchProgress) -> Result<(), BenchError> {
    let template = Template::numbered(prefix, |path| Request::Delete { path, version: -1 });
    let mut deletes = Numbers { template, kind: Kind::Delete, next: 0, end: count };
    let mut result = send_all(target, &mut deletes, AROUND, progress)?;
    result.errors.remove(&ZkError::NoNode.code());
    result.check_errors(&target.name, "delete")
}

/// Sends all requests of `source` in new sessions.
///
/// # Errors
/// A connection fails.
pub fn send_all(
    target: &BenchTarget,
    source: &mut impl RequestSource,
    (connections, in_flight): (usize, usize),
    progress: &BenchProgress,
) -> Result<LoadResult, BenchError> {
    let mut pool = Pool::new()?;
    pool.open(target, connections)?;
    let result = run(&mut pool, connections, source, Pace::Closed(in_flight), None, progress)?;
    close_all(&mut pool, connections)?;
    Ok(result)
}

/// Closes the sessions and waits for the responses.
///
/// # Errors
/// A connection fails.
pub fn close_all(pool: &mut Pool, connections: usize) -> Result<(), BenchError> {
    let close = Template::fixed(&Request::CloseSession);
    let mut open: Vec<_> = (0..connections).filter(|n| pool.session(*n).is_some()).collect();
    for n in &open {
        let connection = pool.connection(*n)?;
        let xid = connection.next_xid();
        close.put(xid, 0, &mut connection.out);
        pool.flush(*n)?;
    }
    let deadline = Instant::now() + super::target::REQUEST_TIMEOUT;
    while !open.is_empty() && Instant::now() < deadline {
        for n in pool.wait(Some(deadline))? {
            let mut is_closed = false;
            pool.read(n, &mut |reply| is_closed |= reply.xid > 0)?;
            if is_closed {
                pool.end(n);
                open.retain(|other| *other != n);
            }
        }
    }
    Ok(())
}
