//! Carries out `Operation::ForeignDirectory`, which gives a server the data directory of another ensemble. To get a
//! realistic directory, a second cluster is simulated on the side.

use crate::sim::Next;
use crate::sim::cluster::Cluster;
use crate::sim::command::{Command, OPERATOR};
use crate::sim::disk::Media;
use crate::sim::fault::bound;
use crate::sim::process::ServerSetup;
use crate::sim::rule::Rule;
use crate::sim::spec::{StartMode, WorldSpec};
use alloc::format;
use alloc::vec::Vec;
use core::iter;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::{Epoch, ServerId};
use zebu_protocol::time::Instant;

/// How much earlier another ensemble may have run.
const DAY_MS: u64 = 86_400_000;

impl Cluster {
    pub fn install_foreign_directory(&mut self, index: usize, epoch: u16, writes: u8) {
        match self.foreign_directory(index, epoch, writes) {
            Some(media) => self.servers.processes[index].disk.replace(media),
            None => self.cx.violate(Rule::Progress, "another ensemble, without faults, answers no writes".into()),
        }
    }

    /// Runs another ensemble with the member list of the server at `index`, and returns the directory of the server
    /// with the same id. That ensemble gets to `epoch`, and sets a znode `writes` times in it. `None` if it doesn't
    /// answer in time.
    fn foreign_directory(&mut self, index: usize, epoch: u16, writes: u8) -> Option<Media> {
        let seed = self.cx.rng.next_u64();
        let servers = self.servers.processes.len() as u32;
        let WorldSpec { reconfig, snap_count, first_vote, .. } = self.cx.options.spec;
        let usual = WorldSpec { start: StartMode::None, trace: false, ..WorldSpec::default() };
        let spec = WorldSpec { seed, servers, reconfig, snap_count, first_vote, ..usual };
        let ids: Vec<ServerId> = (1..=i64::from(servers)).map(ServerId).collect();
        let mut other = Cluster::new(spec, &ids);

        other.cx.options.expect_operator();
        let age_ms = self.cx.rng.between(DAY_MS / 2, DAY_MS).cast_signed();
        let began = self.servers.processes[index].clock.now(self.cx.now).wall_ms - age_ms;
        let members = self.servers.processes.config_of(&self.cx.options, index).ensemble.with_version(0);
        for process in other.servers.processes.iter_mut() {
            process.configure(ServerSetup::Listed, members.clone());
            process.clock.begin_after(began);
        }
        other.serve_once(&members, index, if epoch == 1 { writes } else { 0 })?;

        if epoch > 1 {
            for process in other.servers.processes.iter_mut() {
                // The next leader takes the highest accepted epoch plus one, which is `epoch`.
                process.disk.media.accepted = process.disk.media.accepted.max(Epoch(i64::from(epoch) - 1));
            }
            other.serve_once(&members, index, writes)?;
        }

        let mut media = core::mem::take(&mut other.servers.processes[index].disk.media);
        media.foreign = true;
        Some(media)
    }

    /// Starts the members, writes through one of them, and stops them.
    fn serve_once(&mut self, members: &Ensemble, index: usize, writes: u8) -> Option<()> {
        let end = self.cx.now + bound(&self.cx.options.spec);
        for (server, _) in members.members() {
            self.plain_command(&Command::Restart { server }).ok()?;
        }
        while self.servers.processes.iter().any(|process| process.is_running() && !process.serves()) {
            self.step_alone(end)?;
        }

        self.clients.connect(&mut self.cx, &mut self.net, OPERATOR, self.servers.processes[index].id);
        for line in iter::once("create /foreign".into()).chain((0..writes).map(|n| format!("set /foreign {n}"))) {
            self.plain_command(&Command::Ask { client: OPERATOR, line, via: None }).ok()?;
        }
        while self.clients.open_requests(OPERATOR) > 0 || self.servers.processes[index].disk.syncing() > 0 {
            self.step_alone(end)?;
        }

        // A real server stores its lineage every few seconds, and when it is stopped.
        self.servers.processes[index].store_lineage();

        self.client(OPERATOR).kill();
        for (server, _) in members.members() {
            self.plain_command(&Command::Kill { server }).ok()?;
        }
        Some(())
    }

    /// Executes the next event; `None` if there is none up to `end`.
    fn step_alone(&mut self, end: Instant) -> Option<()> {
        loop {
            let queued = self.cx.queue.peek().map(|(at, due)| (at, Next::Queued(due)));
            let (at, next) = self.or_earlier_timer(queued)?;
            if at > end {
                return None;
            }

            self.cx.advance_to(at, next);
            if self.on_event(next).is_some() {
                return Some(());
            }
        }
    }
}
