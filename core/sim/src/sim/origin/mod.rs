//! Starts a world from the state of a real ensemble. The lab uses this to show what would happen to that ensemble after
//! a fault (`web/model/src/state/what_if.rs`).
//!
//! An [`Origin`] has only the disks, so the simulated servers begin with an election. A [`Moment`] also has the
//! deployment, the roles and the links, so the simulated servers continue where the real ones were. The sessions of the
//! real ensemble stay alive, as if their clients were connected and idle.

mod disks;
mod moment;
mod resume;
#[cfg(test)]
mod tests;

pub(crate) use moment::ReportedRole;
pub use moment::{Assumption, Moment, MomentError};
#[doc(inline)]
pub use zebu_stream::Settings;
#[doc(inline)]
pub use zebu_stream::origin::{Origin, OriginError, OriginServer};

use crate::sim::World;
use crate::sim::cluster::Cluster;
use crate::sim::disk::Media;
use crate::sim::queue::{Due, Queue};
use crate::sim::spec::{Fidelity, FirstVote, StartMode, WorldSpec};
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use disks::Disks;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::config::{MemberKind, OwnerKinds};
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::time::Instant;

/// The default of `snapCount`.
const SNAP_COUNT: u32 = 100_000;

impl World {
    /// A world at time 0 whose servers have the epochs, logs and znodes of `origin`. They are numbered as in
    /// [`Origin::in_order`]. They elect a leader in a new epoch, and any majority is a quorum.
    ///
    /// # Errors
    /// The ensemble can't be simulated, or its data can't be read.
    pub fn from_origin(origin: &Origin, seed: u64) -> Result<World, OriginError> {
        origin.validate()?;
        let servers = origin.in_order();
        let voters = servers.iter().filter(|server| server.kind == MemberKind::Participant).count();
        let disks = Disks::of(&servers, &|ids| ids.len() > voters / 2, &[])?;

        let mut spec = WorldSpec {
            servers: voters as u32,
            observers: (servers.len() - voters) as u32,
            seed,
            start: StartMode::None,
            tick_ms: origin.tick_ms,
            init_limit: origin.init_limit,
            sync_limit: origin.sync_limit,
            snap_count: SNAP_COUNT,
            fidelity: Fidelity::Types,
            settles_early: true,
            first_vote: FirstVote::Present,
            history_from_disk: true,
            ..WorldSpec::default()
        };
        // Otherwise TTL znodes would be deleted as ephemeral znodes without a session.
        spec.service.owner_kinds = OwnerKinds::Extended;

        let mut world = World::new(spec);
        world.cluster.cx.checks.inherit(disks.tree.applied(), &disks.committed, &disks.media);
        world.install(&servers, disks);
        for (process, server) in world.cluster.servers.processes.iter().zip(servers) {
            if !server.is_down {
                world.cluster.cx.queue.push(Instant::ZERO, Due::Start { server: process.id });
            }
        }
        Ok(world)
    }

    /// A deployed world that continues `moment`, with its ids, leader, epoch and zxids.
    ///
    /// The world's time doesn't begin at 0, but at the longest silence between a leader and a learner. If a follower
    /// has heard nothing for 3 s, the time begins at 3 s and its last contact was at 0. So its timeout expires as early
    /// as that of the real follower.
    ///
    /// # Errors
    /// The ensemble can't be simulated, or its data can't be read.
    pub fn from_moment(moment: &Moment, seed: u64) -> Result<World, MomentError> {
        let deployment = moment.deployment();
        let mut spec = WorldSpec { start: StartMode::None, snap_count: SNAP_COUNT, ..deployment.world_spec(seed) };
        spec.service.owner_kinds = OwnerKinds::Extended;
        let mut world = World::deployed(deployment, spec).map_err(MomentError::Deployment)?;
        world.cluster.cx.now = Instant::ZERO + moment.longest_silence();
        // The events that were planned so far count from time 0. Drop them, and plan the load again from the new time.
        world.cluster.cx.queue = Queue::default();
        world.cluster.clients.plan_load(&mut world.cluster.cx, deployment.load);

        let ensemble = world.cluster.cx.options.first_ensemble();
        let servers: Vec<&OriginServer> = world.server_ids().filter_map(|id| moment.server(id)).collect();
        let serving: Vec<ServerId> = moment.roles.iter().map(|role| role.server).collect();
        let disks = Disks::of(&servers, &|ids| ensemble.has_quorum(ids), &serving).map_err(MomentError::Data)?;

        // A server that is far behind serves from a snapshot of its own. The checks must know the zxid of each snapshot
        // as committed. They get an empty transaction for it, because the real one may be unknown.
        let bases: BTreeSet<Zxid> = disks.media.iter().map(Media::base).filter(|base| *base > Zxid::ZERO).collect();
        let snapshots = bases.into_iter().map(|base| (base, Bytes::new()));
        let committed: Vec<_> = snapshots.chain(disks.committed.iter().cloned()).collect();
        world.cluster.cx.checks.inherit(Zxid::ZERO, &committed, &disks.media);

        world.install(&servers, disks);

        let Cluster { cx, net, clients, servers, .. } = &mut world.cluster;
        servers.resume_roles(cx, net, clients, moment);
        Ok(world)
    }

    /// Gives the servers their disks.
    fn install(&mut self, servers: &[&OriginServer], disks: Disks) {
        for ((process, server), media) in self.cluster.servers.processes.iter_mut().zip(servers).zip(disks.media) {
            process.disk.media = media;
            process.committed = server.snapshot;
            process.clock.begin_after(disks.latest_ms);
        }
        self.cluster.cx.options.origin = Some(Arc::new((disks.body, disks.tree)));
    }

    /// The number of znodes, summed over the servers. A server that is down counts with the znodes of the origin, which
    /// it will load. The size of a clone depends mostly on this number.
    pub fn znode_count(&self) -> usize {
        let initial = self.cluster.cx.options.origin.as_ref().map_or(0, |origin| origin.1.len());
        let servers = self.processes().iter().map(|process| process.server.as_ref());
        servers.map(|server| server.map_or(initial, |running| running.store().0.tree.len())).sum()
    }
}
