//! The common parts of all workloads.

use super::error::BenchError;
use super::load::{Kind, Pace, Source, run};
use super::pool::Pool;
use super::progress::Progress;
use super::report::Round;
use super::target::Target;
use super::template::Template;
use bytes::BytesMut;
use std::time::Instant;
use zebu_core::wire::client::Request;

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
    fn prepare(&self, target: &Target, root: &str, progress: &Progress) -> Result<(), BenchError>;

    /// Why the benchmark can only run once, if so.
    fn only_once(&self) -> Option<&'static str> {
        None
    }

    /// Runs one measurement.
    ///
    /// # Errors
    /// A connection fails.
    fn round(&self, target: &Target, root: &str, progress: &Progress) -> Result<Round, BenchError>;

    /// Deletes everything that [`Workload::prepare`] and the measurements have created.
    ///
    /// # Errors
    /// A server refuses it.
    fn clean(&self, target: &Target, root: &str, progress: &Progress) -> Result<(), BenchError>;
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
    /// Warm-up before each measurement.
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
struct Numbers<'a> {
    template: &'a Template,
    kind: Kind,
    next: u64,
    end: u64,
}

impl Source for Numbers<'_> {
    fn next(&mut self, _: usize, xid: i32, out: &mut BytesMut) -> Option<Kind> {
        self.template.put(xid, self.next, out);
        self.next += 1;
        Some(self.kind)
    }

    fn is_done(&self, _: usize) -> bool {
        self.next >= self.end
    }
}

/// Sends a template once for each number below `count`. Creates may fail because the znode exists, and deletes because it
/// doesn't: an earlier benchmark may have been interrupted.
///
/// # Errors
/// Any other error of a server.
pub fn each(
    target: &Target,
    count: u64,
    kind: Kind,
    template: &Template,
    progress: &Progress,
) -> Result<(), BenchError> {
    use zebu_core::error::ZkError;
    let (connections, in_flight) = AROUND;
    let mut pool = Pool::new()?;
    pool.open(target, connections)?;
    let mut numbers = Numbers { template, kind, next: 0, end: count };
    let mut result = run(&mut pool, connections, &mut numbers, Pace::Closed(in_flight), None, progress)?;
    result.errors.remove(&if kind == Kind::Create { ZkError::NodeExists } else { ZkError::NoNode }.code());
    result.check_errors(&target.name, kind.name())?;
    close_all(&mut pool, connections)
}

/// As [`each`], but measured. `load` is the number of connections and of requests in flight on each.
///
/// # Errors
/// A connection fails.
pub fn measured(
    target: &Target,
    count: u64,
    (kind, template): (Kind, &Template),
    load: (usize, usize),
    progress: &Progress,
) -> Result<super::load::LoadResult, BenchError> {
    let (connections, in_flight) = load;
    let mut pool = Pool::new()?;
    pool.open(target, connections)?;
    let mut numbers = Numbers { template, kind, next: 0, end: count };
    let result = run(&mut pool, connections, &mut numbers, Pace::Closed(in_flight), None, progress)?;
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
