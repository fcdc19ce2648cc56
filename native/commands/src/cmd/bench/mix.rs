//! `zebu bench mix`: getData and setData requests in any proportion.

use super::error::BenchError;
use super::load::{Kind, Pace, RequestSource, run};
use super::pool::Pool;
use super::progress::BenchProgress;
use super::report::Round;
use super::target::BenchTarget;
use super::template::{self, Template};
use super::workload::{self, Loop, Workload};
use bytes::BytesMut;
use std::time::{Duration, Instant};
use zebu_protocol::rng::Rng;
use zebu_protocol::wire::client::Request;

/// Read and write a set of znodes.
#[derive(Debug, clap::Args)]
pub struct BenchMixArgs {
    /// Percentage of reads.
    #[arg(long, value_name = "PERCENT", default_value_t = 50, value_parser = clap::value_parser!(u32).range(0..=100))]
    pub reads: u32,
    /// Size of each znode's data.
    #[arg(long, value_name = "BYTES", default_value_t = 1024)]
    pub size: usize,
    /// Number of znodes.
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = clap::value_parser!(u64).range(1..))]
    pub znodes: u64,
    #[command(flatten)]
    pub load: Loop,
}

struct Mix {
    get: Template,
    set: Template,
    rng: Rng,
    znodes: u64,
    reads: u32,
}

impl RequestSource for Mix {
    fn next(&mut self, _: usize, xid: i32, out: &mut BytesMut) -> Option<Kind> {
        let reads = self.rng.below(100) < u64::from(self.reads);
        let (kind, template) = if reads { (Kind::Read, &self.get) } else { (Kind::Write, &self.set) };
        template.put(xid, self.rng.below(self.znodes), out);
        Some(kind)
    }
}

impl Workload for BenchMixArgs {
    fn describe(&self) -> String {
        format!("{} % reads, {} znodes of {} bytes; {}", self.reads, self.znodes, self.size, self.load.describe())
    }

    fn prepare(&self, target: &BenchTarget, root: &str, progress: &BenchProgress) -> Result<(), BenchError> {
        workload::create_all(target, &format!("{root}/"), self.znodes, self.size, progress)
    }

    fn round(&self, target: &BenchTarget, root: &str, progress: &BenchProgress) -> Result<Round, BenchError> {
        let data = Some(template::value(self.size, 2));
        let mut mix = Mix {
            get: Template::numbered(&format!("{root}/"), |path| Request::GetData { path, watch: false }),
            set: Template::numbered(&format!("{root}/"), |path| Request::SetData { path, data, version: -1 }),
            rng: Rng::new(7),
            znodes: self.znodes,
            reads: self.reads,
        };
        let mut pool = Pool::new()?;
        let load = &self.load;
        pool.open(target, load.connections)?;
        if load.warm_up > 0 {
            let end = Instant::now() + Duration::from_secs(load.warm_up);
            run(&mut pool, load.connections, &mut mix, Pace::Closed(load.in_flight), Some(end), progress)?;
        }
        let cpu = target.processes.cpu_seconds()?;
        let end = Instant::now() + Duration::from_secs(load.duration);
        let result = run(&mut pool, load.connections, &mut mix, load.pace(), Some(end), progress)?;
        let mut round = Round::default();
        round.add_load(&result);
        round.add_usage(target, cpu)?;
        workload::close_all(&mut pool, load.connections)?;
        Ok(round)
    }

    fn clean(&self, target: &BenchTarget, root: &str, progress: &BenchProgress) -> Result<(), BenchError> {
        workload::delete_all(target, &format!("{root}/"), self.znodes, progress)
    }
}
