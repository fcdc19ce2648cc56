//! The servers of a world, with their disks and ports. This part does what the native driver does for a real server.
//!
//! Servers send to clients only through the network. This part has direct access to `Clients` for other purposes: to
//! describe messages, to check invariants, and to report elections to the measurements of the load.

mod client_port;
mod connections;
mod crash;
mod disk_damage;
mod effects;
mod election_port;
mod faults;
mod leadership;
mod limits;
mod member_lists;
mod published_bug;
mod snapshots;
mod space;
mod stall;
mod start;
mod sync_from_disk;
mod verdict;
mod view;

pub(super) use crash::Crash;

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::net::Net;
use crate::sim::process::{Process, Processes};
use crate::sim::queue::Due;
use crate::sim::rule::Rule;
use crate::sim::spec::{StartMode, WorldSpec};
use crate::sim::view::Place;
use crate::sim::{CommandError, streams};
use alloc::collections::VecDeque;
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::config::{Ensemble, Member, MemberKind};
use zebu_protocol::effect::Effects;
use zebu_protocol::id::ServerId;
use zebu_protocol::input::Input;
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;
use zebu_stream::origin::MAX_SERVERS;

#[derive(Clone)]
pub(super) struct Servers {
    pub processes: Processes,
    /// The inputs that the current server has yet to get. It is empty between events.
    inputs: VecDeque<Input>,
    /// Kept between steps to reuse its memory.
    fx: Effects,
}

/// Drives one server during an event. It borrows that server and everything that its effects reach.
pub(super) struct ServerDriver<'a> {
    cx: &'a mut Context,
    net: &'a mut Net,
    clients: &'a mut Clients,
    /// The processes of all servers, because the checks compare the driven server with the others.
    processes: &'a mut Processes,
    /// The position of the server in `processes`.
    index: usize,
    inputs: &'a mut VecDeque<Input>,
    fx: &'a mut Effects,
}

impl ServerDriver<'_> {
    fn process(&self) -> &Process {
        &self.processes[self.index]
    }

    fn process_mut(&mut self) -> &mut Process {
        &mut self.processes[self.index]
    }

    fn id(&self) -> ServerId {
        self.process().id
    }

    fn place(&self) -> Place {
        Place::Server(self.id())
    }
}

impl Servers {
    /// Makes the machines, and schedules the start of their servers.
    pub fn new(cx: &mut Context, ids: &[ServerId], root: &Rng) -> Servers {
        let spec = &cx.options.spec;
        let mut clocks = root.fork(streams::CLOCKS);
        let mut processes = Vec::with_capacity(ids.len());
        for id in ids {
            let drift = spec.drift(&mut clocks);
            processes.push(Process::new(*id, drift, root.fork(streams::SERVERS + id.0 as u64)));
        }

        for (position, server) in (0..).zip(ids) {
            let wait_ms = match spec.start {
                StartMode::All => 0,
                StartMode::None => break,
                StartMode::Staggered { gap_ms } => u64::from(gap_ms) * position,
            };
            cx.queue.push(Instant::ZERO + Duration::from_millis(wait_ms), Due::Start { server: *server });
        }

        let fx = if spec.trace { Effects::new() } else { Effects::quiet() };
        Servers { processes: Processes::new(processes), inputs: VecDeque::new(), fx }
    }

    /// The driver of the server at `index`.
    pub fn driver<'a>(
        &'a mut self,
        cx: &'a mut Context,
        net: &'a mut Net,
        clients: &'a mut Clients,
        index: usize,
    ) -> ServerDriver<'a> {
        let Servers { processes, inputs, fx } = self;
        ServerDriver { cx, net, clients, processes, index, inputs, fx }
    }

    pub fn check_new_server(&self, cx: &Context) -> Result<(), CommandError> {
        if !cx.options.spec.reconfig {
            return Err(CommandError::FixedMembers);
        }
        if self.processes.len() >= MAX_SERVERS {
            return Err(CommandError::TooManyServers { most: self.processes.len() });
        }
        Ok(())
    }

    /// Adds a server with the next id and an empty disk, and starts it. Only a reconfiguration makes it a member.
    pub fn new_server(&mut self, cx: &mut Context, net: &mut Net, clients: &mut Clients) {
        let id = ServerId(self.processes.len() as i64 + 1);
        let mut rng = Rng::new(cx.options.spec.seed).fork(streams::SERVERS + id.0 as u64);
        let drift = cx.options.spec.drift(&mut rng);
        let mut process = Process::new(id, drift, rng);

        // The configuration that an operator would write: the current members and the new server.
        let mut members: Vec<(ServerId, Member)> =
            self.processes.members(&cx.options).committed.members().map(|(id, member)| (id, member.clone())).collect();
        members.push((id, WorldSpec::member(id, MemberKind::Participant, true)));
        process.own_config = Some(Ensemble::new(members.into_iter().collect()));

        self.processes.push(process);
        cx.checks.new_server(id);
        self.start(cx, net, clients, self.processes.len() - 1);
    }

    /// Compares the reference model's tree with that of each server that has applied everything committed.
    pub fn compare_with_model(&self, cx: &mut Context) {
        let committed = cx.checks.committed();
        for process in self.processes.iter().filter(|process| process.serves()) {
            let Some(server) = &process.server else { continue };
            let Some(model) = &cx.model else { continue };
            let tree = &server.store().0.tree;
            if model.placed() != committed || tree.applied().0 != model.last() {
                continue;
            }
            if let Err((rule, why)) = model.compare(tree) {
                let why = format!("server {}: {why}", process.id);
                cx.violate(rule, why);
            }
        }
    }

    /// Compares the ledger, which is what clients have learned from their responses, with the tree of the first running
    /// server. To be called when all servers agree.
    pub fn check_ledger(&self, cx: &mut Context) {
        let Some(server) = self.processes.iter().find_map(|process| process.server.as_ref()) else { return };
        let Some(ledger) = &cx.checks.ledger else { return };
        if let Err(why) = ledger.compare(&server.store().0.tree) {
            cx.violate(Rule::ObjectsHold, why);
        }
    }
}
