//! `zebu bench memory`: measures how much memory znodes need and how fast they are created.

use super::error::BenchError;
use super::progress::BenchProgress;
use super::report::{Better, Round};
use super::target::BenchTarget;
use super::workload::{self, Numbers, Workload, at_least_one};
use std::time::Duration;

/// How long to wait before reading the servers' memory usage.
const SETTLE_TIME: Duration = Duration::from_secs(3);

/// Create many znodes and measure speed and memory usage.
#[derive(Debug, clap::Args)]
pub struct BenchMemoryArgs {
    /// Number of znodes to create.
    #[arg(long, value_name = "N", default_value_t = 1_000_000, value_parser = clap::value_parser!(u64).range(1..1_000_000_000))]
    pub znodes: u64,
    /// Size of each znode's data.
    #[arg(long, value_name = "BYTES", default_value_t = 100)]
    pub size: usize,
    /// Number of sessions that create znodes, spread over the servers.
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = at_least_one)]
    pub connections: usize,
    /// Number of create requests in flight on each connection.
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = at_least_one)]
    pub in_flight: usize,
    /// Don't delete the znodes.
    #[arg(long)]
    pub keep: bool,
}

impl Workload for BenchMemoryArgs {
    fn describe(&self) -> String {
        format!("{} znodes of {} bytes", self.znodes, self.size)
    }

    fn only_once(&self) -> Option<&'static str> {
        Some("servers reuse the memory of deleted znodes")
    }

    fn round(&self, target: &BenchTarget, root: &str, progress: &BenchProgress) -> Result<Round, BenchError> {
        let before = target.processes.resident()?;
        let cpu = target.processes.cpu_seconds()?;
        let prefix = format!("{root}/m");
        let mut creates = Numbers::creates(&prefix, self.znodes, self.size);
        let result = workload::send_all(target, &mut creates, (self.connections, self.in_flight), progress)?;
        result.check_errors(&target.name, "create")?;
        std::thread::sleep(SETTLE_TIME);
        let mut round = Round::default();
        round.add_load(&result);
        round.add_usage(target, cpu)?;
        let after = target.processes.resident()?;
        if !after.is_empty() {
            let grown: f64 = after.iter().zip(&before).map(|(now, then)| *now as f64 - *then as f64).sum();
            let each = grown / after.len() as f64 / self.znodes as f64;
            round.add("resident memory of a znode", "bytes", each, Better::Less);
        }
        if !self.keep {
            workload::delete_all(target, &prefix, self.znodes, progress)?;
        }
        Ok(round)
    }
}
