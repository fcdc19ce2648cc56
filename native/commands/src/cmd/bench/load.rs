//! Generates load on the connections of a pool. A closed loop sends the next request when one is answered. An open loop
//! sends requests at a fixed rate and measures latency from the time at which a request was due, so that a slow server
//! can't hide its delays by slowing down the load.

use super::error::BenchError;
use super::pool::Pool;
use super::progress::BenchProgress;
use super::target::{REQUEST_TIMEOUT, error_name};
use bytes::BytesMut;
use hdrhistogram::Histogram;
use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};
use zebu_protocol::wire::client::xid;

/// The most requests in flight on a connection of an open loop. Further requests wait, and their latency grows.
const MAX_OPEN: usize = 1000;

/// The kinds of requests that are measured separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// getData.
    Read,
    /// setData.
    Write,
    /// create.
    Create,
    /// delete.
    Delete,
    /// multi.
    Multi,
}

impl Kind {
    /// Its name in the report.
    pub const fn name(self) -> &'static str {
        match self {
            Kind::Read => "read",
            Kind::Write => "write",
            Kind::Create => "create",
            Kind::Delete => "delete",
            Kind::Multi => "multi",
        }
    }
}

/// Produces the requests of a load.
pub trait RequestSource {
    /// Appends the next request of a connection to `out` and returns its kind. `None` if there is none at the moment; it is
    /// called again after a response on that connection.
    fn next(&mut self, connection: usize, xid: i32, out: &mut BytesMut) -> Option<Kind>;

    /// Whether a connection has no more requests.
    fn is_done(&self, connection: usize) -> bool {
        let _ = connection;
        false
    }

    /// Called after each response on a connection.
    fn answered(&mut self, connection: usize, kind: Kind) {
        let _ = (connection, kind);
    }
}

/// When to send.
#[derive(Clone, Copy, Debug)]
pub enum Pace {
    /// This many requests in flight on each connection.
    Closed(usize),
    /// This many requests per second on all connections together.
    Open(f64),
}

/// The result of a load.
#[derive(Debug)]
pub struct LoadResult {
    /// Latencies in microseconds, by kind.
    pub latency: BTreeMap<Kind, Histogram<u64>>,
    /// Errors by their code.
    pub errors: BTreeMap<i32, u64>,
    /// From the first request to the last response.
    pub took: Duration,
    /// Requests of an open loop that were due but never sent.
    pub unsent: u64,
}

impl LoadResult {
    fn new() -> LoadResult {
        LoadResult { latency: BTreeMap::new(), errors: BTreeMap::new(), took: Duration::ZERO, unsent: 0 }
    }

    /// The number of responses to requests of all kinds.
    pub fn count(&self) -> u64 {
        self.latency.values().map(Histogram::len).sum::<u64>().saturating_sub(self.unsent)
    }

    /// Fails if any request was refused. For loads that prepare or clean up a measurement.
    ///
    /// # Errors
    /// The first error.
    pub fn check_errors(&self, host: &str, what: &'static str) -> Result<(), BenchError> {
        match self.errors.keys().next() {
            Some(code) => Err(BenchError::Refused { host: host.into(), what, error: error_name(*code) }),
            None => Ok(()),
        }
    }

    fn record(&mut self, kind: Kind, took: Duration) {
        let histogram = self.latency.entry(kind).or_insert_with(histogram);
        let micros = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        histogram.saturating_record(micros.max(1));
    }
}

/// A histogram for latencies in microseconds, up to an hour, with three significant digits.
pub fn histogram() -> Histogram<u64> {
    match Histogram::new_with_bounds(1, 3_600_000_000, 3) {
        Ok(histogram) => histogram,
        Err(_) => unreachable!("the bounds are fixed and allowed"),
    }
}

/// The requests in flight on a connection, and when the next one is due in an open loop.
#[derive(Debug)]
struct LoadPipeline {
    under_way: VecDeque<(i32, Kind, Instant)>,
    due: Instant,
}

/// Sends the requests of `source` on the first `connections` of a pool until `end`, or until there are no more. Then
/// waits for the missing responses.
///
/// # Errors
/// A connection fails, or responses are missing.
pub fn run(
    pool: &mut Pool,
    connections: usize,
    source: &mut impl RequestSource,
    pace: Pace,
    end: Option<Instant>,
    progress: &BenchProgress,
) -> Result<LoadResult, BenchError> {
    let begun = Instant::now();
    let interval = match pace {
        Pace::Closed(_) => Duration::ZERO,
        Pace::Open(rate) => Duration::from_secs_f64(connections as f64 / rate),
    };
    let pipeline = |n: usize| LoadPipeline {
        under_way: VecDeque::new(),
        // Evenly spread over the first interval.
        due: begun + interval.mul_f64(n as f64 / connections as f64),
    };
    let mut pipelines: Vec<_> = (0..connections).map(pipeline).collect();
    let mut result = LoadResult::new();
    for (n, pipeline) in pipelines.iter_mut().enumerate() {
        send(pool, n, pipeline, source, pace, interval, end)?;
    }
    let mut heard = begun;
    loop {
        let now = Instant::now();
        let is_finished = |n: usize, pipeline: &LoadPipeline| source.is_done(n) || pipeline.is_finished(pace, end, now);
        if pipelines.iter().enumerate().all(|(n, pipeline)| pipeline.under_way.is_empty() && is_finished(n, pipeline)) {
            break;
        }
        let due = match pace {
            Pace::Closed(_) => None,
            // A connection with too many requests in flight waits for responses, not for the clock.
            Pace::Open(_) => {
                let sending = pipelines
                    .iter()
                    .enumerate()
                    .filter(|(n, pipeline)| !is_finished(*n, pipeline) && pipeline.has_room(pace));
                sending.map(|(_, pipeline)| pipeline.due).min()
            }
        };
        let readable = pool.wait(due)?;
        let now = Instant::now();
        for n in readable {
            let Some(pipeline) = pipelines.get_mut(n) else { continue };
            let mut wrong = None;
            pool.read(n, &mut |reply| {
                if reply.xid == xid::EVENT {
                    return;
                }
                match pipeline.under_way.pop_front() {
                    Some((expected, kind, since)) if expected == reply.xid => {
                        result.record(kind, now.saturating_duration_since(since));
                        let err = if kind == Kind::Multi { reply.multi_err() } else { reply.err };
                        if err != 0 {
                            *result.errors.entry(err).or_insert(0) += 1;
                        }
                        source.answered(n, kind);
                    }
                    _ => wrong = Some(reply.xid),
                }
            })?;
            heard = now;
            if let Some(xid) = wrong {
                let why = format!("out-of-order response to request {xid}");
                return Err(BenchError::Broke { host: format!("connection {n}"), why });
            }
            send(pool, n, pipeline, source, pace, interval, end)?;
        }
        if matches!(pace, Pace::Open(_)) {
            for (n, pipeline) in pipelines.iter_mut().enumerate().filter(|(_, pipeline)| pipeline.due <= now) {
                send(pool, n, pipeline, source, pace, interval, end)?;
            }
            // The load has taken twice as long as planned: the servers can't handle this rate.
            if let Some(end) = end
                && now > end + end.saturating_duration_since(begun)
            {
                for (n, pipeline) in pipelines.iter_mut().enumerate() {
                    give_up(n, pipeline, source, (interval, end), now, &mut result);
                }
            }
        }
        if now.saturating_duration_since(heard) > REQUEST_TIMEOUT
            && pipelines.iter().any(|pipeline| !pipeline.under_way.is_empty())
        {
            let seconds = REQUEST_TIMEOUT.as_secs();
            return Err(BenchError::Timeout { what: "a response under load".into(), seconds });
        }
        progress.tick(now, result.count(), begun);
    }
    result.took = begun.elapsed();
    Ok(result)
}

impl LoadPipeline {
    /// Whether all requests were sent. An open loop also sends late requests that were due before the end.
    fn is_finished(&self, pace: Pace, end: Option<Instant>, now: Instant) -> bool {
        match pace {
            Pace::Closed(_) => end.is_some_and(|end| now >= end),
            Pace::Open(_) => end.is_some_and(|end| self.due >= end),
        }
    }

    fn has_room(&self, pace: Pace) -> bool {
        match pace {
            Pace::Closed(depth) => self.under_way.len() < depth,
            Pace::Open(_) => self.under_way.len() < MAX_OPEN,
        }
    }
}

/// Gives up requests that were due but never sent. They count with the time that they have waited. Without them, the
/// slowest server would look best.
fn give_up(
    n: usize,
    pipeline: &mut LoadPipeline,
    source: &mut impl RequestSource,
    (interval, end): (Duration, Instant),
    now: Instant,
    result: &mut LoadResult,
) {
    let mut unsent = BytesMut::new();
    while pipeline.due < end && !source.is_done(n) {
        unsent.clear();
        let Some(kind) = source.next(n, 0, &mut unsent) else { break };
        result.record(kind, now.saturating_duration_since(pipeline.due));
        result.unsent += 1;
        pipeline.due += interval;
    }
    pipeline.due = pipeline.due.max(end);
}

/// Sends all requests of one connection that can be sent now, in one write.
fn send(
    pool: &mut Pool,
    n: usize,
    pipeline: &mut LoadPipeline,
    source: &mut impl RequestSource,
    pace: Pace,
    interval: Duration,
    end: Option<Instant>,
) -> Result<(), BenchError> {
    let now = Instant::now();
    let connection = pool.connection(n)?;
    let before = connection.out.len();
    while pipeline.has_room(pace) && !source.is_done(n) && !pipeline.is_finished(pace, end, now) {
        let since = match pace {
            Pace::Closed(_) => now,
            Pace::Open(_) if pipeline.due > now => break,
            Pace::Open(_) => pipeline.due,
        };
        let xid = connection.next_xid();
        let Some(kind) = source.next(n, xid, &mut connection.out) else { break };
        pipeline.under_way.push_back((xid, kind, since));
        pipeline.due += interval;
    }
    if connection.out.len() > before { pool.flush(n) } else { Ok(()) }
}
