//! Wiped disks in a sweep: a server restarts with an empty disk, without its promises and acknowledgements.
//!
//! The voters whose disks are complete always stay a quorum; otherwise nobody could know what is lost. And no disk is
//! wiped before every other voter has a history and has heard of that disk. Otherwise it would look like a first start.

use crate::sim::World;
use crate::sim::command::{Command, DiskDamage};
use crate::sim::process::Process;
use crate::sim::spec::Span;
use alloc::vec::Vec;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;

/// The wiped disks of one seed.
#[derive(Clone)]
pub(crate) struct DiskWipes {
    rng: Rng,
    gap: Span,
    next: Instant,
    /// Voters whose disk was wiped and isn't complete again.
    incomplete: BTreeSet<ServerId>,
}

impl DiskWipes {
    /// Draws them. A quarter of the seeds have some.
    pub fn draw(seed: u64) -> Option<DiskWipes> {
        let mut rng = Rng::new(seed).fork(85);
        if rng.below(4) > 0 {
            return None;
        }
        let pace = rng.between(1, 8);
        let gap = Span::millis(100 * pace, 800 * pace);
        let next = Instant::ZERO + gap.draw(&mut rng);
        Some(DiskWipes { rng, gap, next, incomplete: BTreeSet::new() })
    }

    /// When the next disk is wiped, or wiped servers restart.
    pub fn next_at(&self) -> Instant {
        self.next
    }

    /// Whether a wiped disk isn't complete again yet.
    pub fn is_recovering(&self) -> bool {
        !self.incomplete.is_empty()
    }

    /// Wipes a disk, or restarts the servers with wiped disks. Does nothing if that doesn't fit the state of the world.
    pub fn act(&mut self, world: &mut World) {
        self.next = world.now() + self.gap.draw(&mut self.rng);
        self.incomplete.retain(|id| !is_complete(world, *id));
        if !self.incomplete.is_empty() && self.rng.below(2) == 0 {
            for server in self.incomplete.clone() {
                let _ = world.command(&Command::Restart { server });
            }
            return;
        }
        let servers: Vec<ServerId> = world.server_ids().collect();
        let Some(server) = self.rng.pick(&servers).copied() else { return };
        if !self.may_wipe(world, server) {
            return;
        }
        let _ = world.command(&Command::Kill { server });
        if world.command(&Command::Damage { server, what: DiskDamage::Everything }).is_ok() {
            if world.spec().reconfig || world.spec().ensemble().is_voter(server) {
                self.incomplete.insert(server);
            }
            if self.rng.below(2) == 0 {
                let _ = world.command(&Command::Restart { server });
            }
        }
    }

    /// Whether the voters with complete disks are a quorum without this one.
    fn may_wipe(&self, world: &World, server: ServerId) -> bool {
        let members = world.final_members();
        let rest: BTreeSet<ServerId> =
            members.voters().into_iter().filter(|id| *id != server && !self.incomplete.contains(id)).collect();

        // With reconfiguration, any server may be a voter in the members that some other one still has.
        let is_witness = |id: &ServerId| rest.contains(id) || (world.spec().reconfig && *id != server);
        let would_notice = |process: &Process| {
            let media = &process.disk.media;
            world.processes().has_history(process.id)
                && (media.last() > Zxid::ZERO || media.lineage.knows_disk_of(server))
        };
        let are_settled = !world.spec().reconfig || !world.cluster.is_reconfiguring();
        // It returns with the first members. If its weight is a quorum of those, it founds a new ensemble.
        let is_quorum_alone = world.spec().ensemble().has_quorum(&BTreeSet::from([server]));
        are_settled
            && !is_quorum_alone
            && members.has_quorum(&rest)
            && world.processes().iter().filter(|p| is_witness(&p.id)).all(would_notice)
    }
}

/// Whether its disk has everything that it may have acknowledged. Only a running server knows.
fn is_complete(world: &World, server: ServerId) -> bool {
    let running = world.processes().index_of(server).and_then(|i| world.processes()[i].server.as_ref());
    running.is_some_and(|running| running.peer().state().integrity == DiskIntegrity::Intact)
        && world.processes().has_history(server)
}
