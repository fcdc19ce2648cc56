//! `zebu bench discovery`: each instance of a service has a session and an ephemeral znode, and watches the list of
//! instances. Further instances join and leave, one at a time. After each change, the others read the list again.

use super::error::BenchError;
use super::load::histogram;
use super::pool::Pool;
use super::progress::BenchProgress;
use super::report::{Better, Round};
use super::target::{BenchSession, BenchTarget, connect_request};
use super::template::{self, Template};
use super::watch::{ask_all, wait_for};
use super::workload::{self, Workload};
use std::ops::Range;
use std::time::{Duration, Instant};
use zebu_protocol::wire::client::{Request, xid};
use zebu_protocol::wire::op::OpCode;
use zebu_protocol::wire::record::Acl;

const EPHEMERAL_SEQUENTIAL: i32 = 3;

/// Let instances of services join and leave while the others watch.
#[derive(Debug, clap::Args)]
pub struct BenchDiscoveryArgs {
    /// Number of services.
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..))]
    services: u16,
    /// Number of sessions that belong to each service and watch it, spread over the servers.
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u16).range(1..))]
    instances: u16,
    /// Length of each measurement.
    #[arg(long, value_name = "SECONDS", default_value_t = 10)]
    duration: u64,
}

struct Service {
    connections: Range<usize>,
    register: Request,
    list: Template,
}

impl Service {
    /// Opens the sessions of the instances, registers them and sets their watches.
    fn start(
        pool: &mut Pool,
        target: &BenchTarget,
        path: String,
        connections: Range<usize>,
    ) -> Result<Service, BenchError> {
        let register = Request::Create {
            op: OpCode::Create,
            path: format!("{path}/instance-"),
            data: Some(template::value(200, 5)),
            acl: Acl::open(),
            flags: EPHEMERAL_SEQUENTIAL,
        };
        // Without it, a server that is behind would send events for these instances.
        let sync = Template::fixed(&Request::Sync { path: path.clone() });
        let list = Template::fixed(&Request::GetChildren { path, watch: true });

        pool.open(target, connections.len())?;
        for request in [&Template::fixed(&register), &sync, &list] {
            ask_all(pool, connections.clone(), "register an instance", request)?;
        }
        Ok(Service { connections, register, list })
    }

    /// Waits until all instances know of a change and have the new list.
    fn refresh(&self, pool: &mut Pool) -> Result<(), BenchError> {
        wait_for(pool, self.connections.len(), "events", &mut |reply_xid, _, _| reply_xid == xid::EVENT)?;
        ask_all(pool, self.connections.clone(), "list the instances", &self.list)
    }
}

impl Workload for BenchDiscoveryArgs {
    fn describe(&self) -> String {
        let BenchDiscoveryArgs { services, instances, duration } = self;
        format!("instances join and leave {services} services with {instances} watchers each, {duration} s")
    }

    fn prepare(&self, target: &BenchTarget, root: &str, progress: &BenchProgress) -> Result<(), BenchError> {
        workload::create_all(target, &format!("{root}/service-"), self.services.into(), 0, progress)
    }

    fn round(&self, target: &BenchTarget, root: &str, progress: &BenchProgress) -> Result<Round, BenchError> {
        let (mut pool, mut services, size) = (Pool::new()?, Vec::new(), usize::from(self.instances));
        for n in 0..usize::from(self.services) {
            let path = template::numbered(&format!("{root}/service-"), n as u64);
            services.push(Service::start(&mut pool, target, path, n * size..(n + 1) * size)?);
        }

        let (cpu, begun, mut joins) = (target.processes.cpu_seconds()?, Instant::now(), histogram());
        let turns = services.iter().cycle().take_while(|_| begun.elapsed() < Duration::from_secs(self.duration));
        for (turn, service) in turns.enumerate() {
            let joined = Instant::now();
            let mut session = BenchSession::open(target.host(turn), &connect_request(target.session_timeout_ms, None))?;
            session.must("register an instance", &service.register, &[])?;
            service.refresh(&mut pool)?;
            joins.saturating_record(joined.elapsed().as_micros() as u64);

            session.close()?;
            service.refresh(&mut pool)?;
            progress.tick(Instant::now(), 2 * joins.len(), begun);
        }

        let mut round = Round { operations: 2 * joins.len(), ..Round::default() };
        round.add("changes", "1/s", round.operations as f64 / begun.elapsed().as_secs_f64(), Better::More);
        round.add_latency("join to last list", &joins);
        round.add_usage(target, cpu)?;
        workload::close_all(&mut pool, services.len() * size)?;
        Ok(round)
    }

    fn clean(&self, target: &BenchTarget, root: &str, progress: &BenchProgress) -> Result<(), BenchError> {
        workload::delete_all(target, &format!("{root}/service-"), self.services.into(), progress)
    }
}
