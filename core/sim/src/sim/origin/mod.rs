//! Starts a world from the state of a real ensemble, to ask "what if".
//!
//! The servers start from disks with that state and elect a leader. The sessions of the real ensemble stay alive, as if
//! their clients were connected and idle.

mod contents;
mod disks;
mod state;

pub use state::{Origin, OriginError, OriginServer};

use crate::sim::World;
use crate::sim::queue::Due;
use crate::sim::spec::{Fidelity, FirstVote, StartMode, WorldSpec};
use alloc::sync::Arc;
use bytes::Bytes;
use disks::Disks;
use zebu_protocol::config::{MemberKind, OwnerKinds};
use zebu_protocol::id::Zxid;
use zebu_protocol::input::Input;
use zebu_protocol::time::Instant;
use zebu_protocol::tree::{SnapshotError, Tree};

/// The default of `snapCount`.
const SNAP_COUNT: u32 = 100_000;

impl World {
    /// A world at time 0 whose servers have the epochs, logs and znodes of `origin`. They are numbered as in
    /// [`Origin::in_order`].
    ///
    /// # Errors
    /// The ensemble can't be simulated, or its data can't be read.
    pub fn from_origin(origin: &Origin, seed: u64) -> Result<World, OriginError> {
        origin.validate()?;
        let servers = origin.in_order();
        let voters = servers.iter().filter(|server| server.kind == MemberKind::Participant).count();
        let disks = Disks::of(&servers, voters)?;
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
        world.checks.inherit(disks.tree.applied(), &disks.committed, &disks.media);
        for ((process, server), media) in world.processes.iter_mut().zip(servers).zip(disks.media) {
            process.disk.media = media;
            process.committed = server.snapshot;
            process.clock.begin_after(disks.latest_ms);
            if !server.is_down {
                world.queue.push(Instant::ZERO, Due::Start { server: process.id });
            }
        }
        world.origin = Some(Arc::new((disks.body, disks.tree)));
        Ok(world)
    }

    /// The number of znodes, summed over the servers. A server that is down counts with the znodes of the origin, which
    /// it will load. The size of a clone depends mostly on this number.
    pub fn znode_count(&self) -> usize {
        let initial = self.origin.as_ref().map_or(0, |origin| origin.1.len());
        self.processes.iter().map(|p| p.server.as_ref().map_or(initial, |server| server.store().0.tree.len())).sum()
    }

    /// Reads a snapshot. The tree of the origin is cloned instead, which is faster and shares its paths and data.
    pub(super) fn read_snapshot(&self, zxid: Zxid, body: &Bytes) -> Result<Tree, SnapshotError> {
        match self.origin.as_deref() {
            Some((known, tree)) if tree.applied() == zxid && known.as_ptr() == body.as_ptr() => Ok(tree.clone()),
            _ => Tree::read_body(body.clone(), zxid),
        }
    }

    /// Tells a leader that the clients of the real ensemble are alive.
    pub(super) fn touch_inherited_sessions(&mut self, index: usize) {
        let sessions = self.checks.inherited_sessions();
        let process = &self.processes[index];
        if !sessions.is_empty() && process.server.as_ref().is_some_and(|s| s.peer().leader() == Some(process.id)) {
            self.drive(index, Input::Touched { sessions: sessions.to_vec() });
        }
    }
}
