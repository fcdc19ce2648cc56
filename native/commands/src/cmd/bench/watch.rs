//! `zebu bench watch`: many sessions watch one znode, and each change sends an event to all of them.

use super::error::BenchError;
use super::load::histogram;
use super::pool::Pool;
use super::progress::BenchProgress;
use super::report::{Better, Round};
use super::target::{BenchTarget, REQUEST_TIMEOUT, error_name};
use super::template::Template;
use super::workload::{self, Workload, at_least_one};
use bytes::Bytes;
use std::ops::Range;
use std::time::Instant;
use zebu_protocol::wire::client::{AddWatchMode, Request, xid};

/// Send watch events to many sessions at once.
#[derive(Debug, clap::Args)]
pub struct BenchWatchArgs {
    /// Number of sessions that watch the znode, spread over the servers.
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = at_least_one)]
    pub watchers: usize,
    /// Number of changes to the znode in each measurement.
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = at_least_one)]
    pub changes: usize,
    /// Use persistent recursive watches instead of setting a new watch for each change.
    #[arg(long)]
    pub persistent: bool,
}

impl BenchWatchArgs {
    fn path(root: &str) -> String {
        format!("{root}/watched")
    }
}

/// Sends a request that must succeed on each of these connections, and waits for all responses.
pub(super) fn ask_all(
    pool: &mut Pool,
    connections: Range<usize>,
    what: &'static str,
    request: &Template,
) -> Result<(), BenchError> {
    for n in connections.clone() {
        let connection = pool.connection(n)?;
        let xid = connection.next_xid();
        request.put(xid, 0, &mut connection.out);
        pool.flush(n)?;
    }
    let mut refused = None;
    wait_for(pool, connections.len(), "responses", &mut |reply_xid, err, _| {
        if err != 0 {
            refused = Some(err);
        }
        reply_xid > 0
    })?;
    refused.map_or(Ok(()), |code| Err(BenchError::Refused { host: "a server".into(), what, error: error_name(code) }))
}

/// Reads until `missing` expected messages have arrived. `counts` decides by xid, error code and arrival time whether a
/// message is an expected one.
pub(super) fn wait_for(
    pool: &mut Pool,
    mut missing: usize,
    what: &str,
    counts: &mut dyn FnMut(i32, i32, Instant) -> bool,
) -> Result<(), BenchError> {
    let deadline = Instant::now() + REQUEST_TIMEOUT;
    while missing > 0 {
        if Instant::now() > deadline {
            let what = format!("{what} ({missing} missing)");
            return Err(BenchError::Timeout { what, seconds: REQUEST_TIMEOUT.as_secs() });
        }
        for n in pool.wait(Some(deadline))? {
            let now = Instant::now();
            pool.read(n, &mut |reply| {
                if counts(reply.xid, reply.err, now) {
                    missing = missing.saturating_sub(1);
                }
            })?;
        }
    }
    Ok(())
}

impl Workload for BenchWatchArgs {
    fn describe(&self) -> String {
        let how = if self.persistent { "persistent recursive watches" } else { "a new watch for each change" };
        format!("{} sessions watch a znode that changes {} times; {how}", self.watchers, self.changes)
    }

    fn prepare(&self, target: &BenchTarget, root: &str, _: &BenchProgress) -> Result<(), BenchError> {
        let mut session = target.session()?;
        session.ensure(&BenchWatchArgs::path(root))?;
        session.close()
    }

    fn round(&self, target: &BenchTarget, root: &str, progress: &BenchProgress) -> Result<Round, BenchError> {
        let path = BenchWatchArgs::path(root);
        // The last connection writes. Events may arrive before the response to the write.
        let writer = self.watchers;
        let mut pool = Pool::new()?;
        pool.open(target, self.watchers + 1)?;
        let get = Template::fixed(&Request::GetData { path: path.clone(), watch: true });
        if self.persistent {
            let mode = AddWatchMode::PersistentRecursive;
            let add = Template::fixed(&Request::AddWatch { path: path.clone(), mode });
            ask_all(&mut pool, 0..self.watchers, "set a watch", &add)?;
        }
        let (mut delays, mut spans) = (histogram(), histogram());
        let cpu = target.processes.cpu_seconds()?;
        let begun = Instant::now();
        let mut events = 0;
        let mut notifying = 0.0;
        for change in 0..self.changes {
            if !self.persistent {
                ask_all(&mut pool, 0..self.watchers, "set a watch", &get)?;
            }
            let data = Some(Bytes::from(change.to_string()));
            let set = Template::fixed(&Request::SetData { path: path.clone(), data, version: -1 });
            let connection = pool.connection(writer)?;
            let set_xid = connection.next_xid();
            set.put(set_xid, 0, &mut connection.out);
            let changed = Instant::now();
            pool.flush(writer)?;
            let (mut came, mut refused) = (Vec::with_capacity(self.watchers), None);
            wait_for(&mut pool, self.watchers + 1, "events", &mut |reply_xid, err, now| {
                if reply_xid == xid::EVENT {
                    came.push(now);
                } else if reply_xid == set_xid && err != 0 {
                    refused = Some(err);
                }
                reply_xid == xid::EVENT || reply_xid == set_xid
            })?;
            if let Some(code) = refused {
                let host = format!("connection {writer}");
                return Err(BenchError::Refused { host, what: "change a znode", error: error_name(code) });
            }
            for at in &came {
                delays.saturating_record(at.duration_since(changed).as_micros() as u64);
            }
            if let (Some(first), Some(last)) = (came.iter().min(), came.iter().max()) {
                spans.saturating_record(last.duration_since(*first).as_micros() as u64);
                notifying += last.duration_since(changed).as_secs_f64();
            }
            events += came.len() as u64;
            progress.tick(Instant::now(), events, begun);
        }
        let mut round = Round { operations: events, ..Round::default() };
        round.add("events", "events/s", events as f64 / notifying.max(1e-9), Better::More);
        for (name, histogram) in [("change to event", &delays), ("first to last event", &spans)] {
            round.add_percentiles(name, histogram);
            for percentile in [50.0, 99.0] {
                let value = histogram.value_at_percentile(percentile) as f64 / 1000.0;
                round.add(format!("{name} p{percentile}"), "ms", value, Better::Less);
            }
        }
        round.add_usage(target, cpu)?;
        workload::close_all(&mut pool, self.watchers + 1)?;
        Ok(round)
    }

    fn clean(&self, target: &BenchTarget, root: &str, _: &BenchProgress) -> Result<(), BenchError> {
        let mut session = target.session()?;
        let request = Request::Delete { path: BenchWatchArgs::path(root), version: -1 };
        session.must("delete a znode", &request, &[zebu_protocol::error::ZkError::NoNode])?;
        session.close()
    }
}
