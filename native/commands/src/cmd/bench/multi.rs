//! `zebu bench multi`: the load of a database with replicated tables, such as ClickHouse. Each insert is a multi that
//! creates three znodes with long paths and deletes the three oldest, so the tree keeps its size.

use super::error::BenchError;
use super::load::{Kind, LoadResult, RequestSource};
use super::progress::BenchProgress;
use super::report::{Better, Round};
use super::target::BenchTarget;
use super::template;
use super::workload::{self, Workload};
use bytes::BytesMut;
use zebu_protocol::rng::Rng;
use zebu_protocol::wire::client::{Request, request_frame};

const TABLES: u64 = 100;
const CONNECTIONS: usize = 4;
const IN_FLIGHT: usize = 100;

/// The parents of an insert's znodes, without the table's number, and the size of each znode's data.
const PARENTS: [(&str, usize); 3] = [
    ("log-of-a-replicated-table-", 180),
    ("hashes-of-the-blocks-of-a-replicated-table-", 24),
    ("parts-on-the-first-replica-of-a-replicated-table-", 70),
];

/// Create and delete znodes of a large tree with multis.
#[derive(Debug, clap::Args)]
pub struct BenchMultiArgs {
    /// Size of the tree, rounded up to a multiple of 12.
    #[arg(long, value_name = "N", default_value_t = 1_000_000, value_parser = clap::value_parser!(u32).range(1..))]
    znodes: u32,
    /// Number of multis to measure. A quarter as many are sent before, as a warm-up.
    #[arg(long, value_name = "N", default_value_t = 300_000, value_parser = clap::value_parser!(u32).range(1..))]
    multis: u32,
    /// Don't delete the znodes.
    #[arg(long)]
    keep: bool,
}

/// Multi number `n` creates the znodes of insert `n` and deletes those of insert `n - live`, if there are such inserts.
struct Inserts<'a> {
    root: &'a str,
    /// A multiple of [`CONNECTIONS`]. So a znode is deleted by the connection that created it, and never too early.
    live: u64,
    total: u64,
    /// The number of each connection's next multi.
    next: [u64; CONNECTIONS],
    end: u64,
}

impl Inserts<'_> {
    fn znodes(&self, insert: u64) -> [(String, usize); 3] {
        let (table, hash) = (insert % TABLES, Rng::new(insert).next_u64());
        PARENTS.map(|(parent, size)| {
            let parent = template::numbered(parent, table);
            (format!("{}/{parent}/{hash:020}_{insert:010}", self.root), size)
        })
    }

    /// Sends the multis up to number `end`.
    fn send(&mut self, end: u64, target: &BenchTarget, progress: &BenchProgress) -> Result<LoadResult, BenchError> {
        self.end = end;
        let result = workload::send_all(target, self, (CONNECTIONS, IN_FLIGHT), progress)?;
        result.check_errors(&target.name, "run a multi")?;
        Ok(result)
    }
}

impl RequestSource for Inserts<'_> {
    fn next(&mut self, connection: usize, xid: i32, out: &mut BytesMut) -> Option<Kind> {
        let next = self.next.get_mut(connection)?;
        let number = std::mem::replace(next, *next + CONNECTIONS as u64);

        let mut ops = Vec::new();
        if number < self.total {
            ops.extend(self.znodes(number).map(|(path, size)| template::create(path, template::value(size, number))));
        }
        if let Some(oldest) = number.checked_sub(self.live) {
            ops.extend(self.znodes(oldest).map(|(path, _)| Request::Delete { path, version: -1 }));
        }

        out.extend_from_slice(&request_frame(xid, &Request::Multi { ops }));
        Some(Kind::Multi)
    }

    fn is_done(&self, connection: usize) -> bool {
        self.next.get(connection).is_none_or(|next| *next >= self.end)
    }
}

impl Workload for BenchMultiArgs {
    fn describe(&self) -> String {
        format!("{} multis of three creates and three deletes on {} znodes", self.multis, self.znodes)
    }

    fn only_once(&self) -> Option<&'static str> {
        Some("the peak memory counts from their start")
    }

    fn prepare(&self, target: &BenchTarget, root: &str, progress: &BenchProgress) -> Result<(), BenchError> {
        // Only a process's own user may read this. It's better to fail before the tree is built.
        target.processes.disk_bytes()?;
        PARENTS
            .iter()
            .try_for_each(|(name, _)| workload::create_all(target, &format!("{root}/{name}"), TABLES, 0, progress))
    }

    fn round(&self, target: &BenchTarget, root: &str, progress: &BenchProgress) -> Result<Round, BenchError> {
        let live = u64::from(self.znodes).div_ceil(3).next_multiple_of(CONNECTIONS as u64);
        let warm = live + u64::from(self.multis / 4);
        let total = warm + u64::from(self.multis);
        let mut inserts = Inserts { root, live, total, next: std::array::from_fn(|n| n as u64), end: 0 };
        inserts.send(warm, target, progress)?;

        // A snapshot counts for the multis that caused it, even if it ends later.
        let servers = &target.processes;
        servers.await_idle()?;
        let (cpu, disk) = (servers.cpu_seconds()?, servers.disk_bytes()?);
        let result = inserts.send(total, target, progress)?;
        servers.await_idle()?;

        let mut round = Round::default();
        round.add_load(&result);
        round.add_usage(target, cpu)?;
        if let Some(peak) = servers.peak_resident()? {
            let traffic = servers.disk_bytes()?.saturating_sub(disk);
            round.add("disk traffic", "bytes/op", traffic as f64 / f64::from(self.multis), Better::Less);
            round.add("peak memory", "MB", peak as f64 / 1e6, Better::Less);
        }

        if !self.keep {
            inserts.send(total + live, target, progress)?;
            for (name, _) in PARENTS {
                workload::delete_all(target, &format!("{root}/{name}"), TABLES, progress)?;
            }
        }
        Ok(round)
    }
}
