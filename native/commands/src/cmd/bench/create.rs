//! `zebu bench create`: each client creates a znode, waits for the response, and deletes it without waiting. This is the
//! benchmark of table 2 in the ZooKeeper paper.

use super::error::BenchError;
use super::load::{Kind, Pace, RequestSource, run};
use super::pool::Pool;
use super::progress::BenchProgress;
use super::report::Round;
use super::target::BenchTarget;
use super::template::{self, Template};
use super::workload::{self, Workload, at_least_one};
use bytes::BytesMut;
use std::time::{Duration, Instant};
use zebu_protocol::wire::client::Request;

/// The most deletes in flight of a client.
const MAX_DELETES: usize = 100;

/// Create znodes synchronously and delete them asynchronously.
#[derive(Debug, clap::Args)]
pub struct BenchCreateArgs {
    /// Number of clients, spread over the servers. Each sends one create request at a time.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = at_least_one)]
    pub connections: usize,
    /// Size of each znode's data.
    #[arg(long, value_name = "BYTES", default_value_t = 1024)]
    pub size: usize,
    /// Length of each measurement.
    #[arg(long, value_name = "SECONDS", default_value_t = 10)]
    pub duration: u64,
    /// Warm-up before each measurement.
    #[arg(long, value_name = "SECONDS", default_value_t = 2)]
    pub warm_up: u64,
}

/// The state of a client.
#[derive(Clone, Copy, Debug, Default)]
struct CreatingClient {
    creating: bool,
    to_delete: Option<u64>,
    number: u64,
}

struct Creates {
    create: Template,
    delete: Template,
    clients: Vec<CreatingClient>,
    next: u64,
    /// No more creates; the remaining znodes have to be deleted.
    ends: bool,
}

impl RequestSource for Creates {
    fn next(&mut self, connection: usize, xid: i32, out: &mut BytesMut) -> Option<Kind> {
        let client = self.clients.get_mut(connection)?;
        if let Some(number) = client.to_delete.take() {
            self.delete.put(xid, number, out);
            return Some(Kind::Delete);
        }
        if client.creating || self.ends {
            return None;
        }
        *client = CreatingClient { creating: true, to_delete: None, number: self.next };
        self.create.put(xid, self.next, out);
        self.next += 1;
        Some(Kind::Create)
    }

    fn is_done(&self, connection: usize) -> bool {
        let idle = |client: &CreatingClient| !client.creating && client.to_delete.is_none();
        self.ends && self.clients.get(connection).is_none_or(idle)
    }

    fn answered(&mut self, connection: usize, kind: Kind) {
        if let Some(client) = self.clients.get_mut(connection).filter(|_| kind == Kind::Create) {
            client.creating = false;
            client.to_delete = Some(client.number);
        }
    }
}

impl Workload for BenchCreateArgs {
    fn describe(&self) -> String {
        let (clients, size, seconds) = (self.connections, self.size, self.duration);
        format!(
            "{clients} clients create znodes of {size} bytes synchronously and delete them asynchronously, {seconds} s"
        )
    }

    fn round(&self, target: &BenchTarget, root: &str, progress: &BenchProgress) -> Result<Round, BenchError> {
        let data = template::value(self.size, 3);
        let path = format!("{root}/c");
        let mut creates = Creates {
            create: Template::numbered(&path, |path| template::create(path, data)),
            delete: Template::numbered(&path, |path| Request::Delete { path, version: -1 }),
            clients: vec![CreatingClient::default(); self.connections],
            next: 0,
            ends: false,
        };
        let mut pool = Pool::new()?;
        pool.open(target, self.connections)?;
        let pace = Pace::Closed(1 + MAX_DELETES);
        if self.warm_up > 0 {
            let end = Instant::now() + Duration::from_secs(self.warm_up);
            run(&mut pool, self.connections, &mut creates, pace, Some(end), progress)?;
        }
        let cpu = target.processes.cpu_seconds()?;
        let end = Instant::now() + Duration::from_secs(self.duration);
        let result = run(&mut pool, self.connections, &mut creates, pace, Some(end), progress)?;
        let mut round = Round::default();
        round.add_load(&result);
        round.add_usage(target, cpu)?;
        creates.ends = true;
        run(&mut pool, self.connections, &mut creates, pace, None, progress)?;
        workload::close_all(&mut pool, self.connections)?;
        Ok(round)
    }
}
