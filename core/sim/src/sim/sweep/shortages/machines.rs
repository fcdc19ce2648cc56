//! The sizes of a seed's disks and memory, and the other programs that fill the disks.
//!
//! Simulated servers become short at the same thresholds as real ones. The machines begin close to those thresholds, so
//! that a seed needs little data to reach them.

use crate::sim::World;
use crate::sim::process::space::Sizes;
use crate::sim::trace::{SpaceNotice, TraceEvent};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;
use zebu_protocol::space::MIN_RESERVE;
use zebu_protocol::time::Instant;

const KIB: u64 = 1 << 10;

/// A disk with less free space counts as full.
const FLOOR_BYTES: u64 = 2 * MIN_RESERVE.unsigned_abs();

/// The memory of a small machine, and of each one if all are equal.
const SMALL_MEMORY_BYTES: u64 = 512 * KIB;
const EQUAL_MEMORY_BYTES: u64 = 2048 * KIB;

/// Which servers have so little memory that a client can fill it: none, one, or all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Memory {
    Ample,
    OneSmall(ServerId),
    Equal,
}

/// Draws the size of each server's disk and memory, and sets them in the world.
pub(super) fn draw_sizes(world: &mut World, rng: &mut Rng) -> Memory {
    let servers: Vec<ServerId> = world.server_ids().collect();
    let memory = match (rng.below(6), rng.pick(&servers)) {
        (0 | 1, Some(small)) => Memory::OneSmall(*small),
        (2, _) => Memory::Equal,
        _ => Memory::Ample,
    };
    let disk = if rng.below(3) == 0 { FLOOR_BYTES + rng.between(100, 2_000) * KIB } else { Sizes::AMPLE.disk };
    let used_percent = rng.between(65, 76);

    for (index, server) in servers.into_iter().enumerate() {
        let unlimited = Sizes { disk, ..Sizes::AMPLE };
        let limited = |bytes| Sizes { memory: bytes, other_memory: bytes / 100 * used_percent, ..unlimited };
        let sizes = match memory {
            Memory::OneSmall(small) if small == server => limited(SMALL_MEMORY_BYTES),
            Memory::Equal => limited(EQUAL_MEMORY_BYTES),
            Memory::OneSmall(_) | Memory::Ample => unlimited,
        };
        world.cluster.servers.set_sizes(&mut world.cluster.cx, index, sizes);
    }
    memory
}

/// What each running server is short of, in one line.
pub(super) fn summary(world: &World) -> String {
    let mut parts = Vec::new();
    for process in world.processes().iter() {
        if let Some((restriction, resource)) = process.room().and_then(|room| room.shortage()) {
            parts.push(format!("server {} lacks {resource} ({restriction:?})", process.id));
        }
    }
    if parts.is_empty() { "No server is short".into() } else { format!("Shortages: {}", parts.join("; ")) }
}

/// Other programs on the servers' machines, which fill disks for some seconds or for good.
#[derive(Clone)]
pub(super) struct Fillings {
    rng: Rng,
    next: Instant,
    /// When the files on each disk are removed.
    ends: BTreeMap<ServerId, Instant>,
}

impl Fillings {
    pub fn draw(mut rng: Rng) -> Fillings {
        Fillings { next: Instant::ZERO + Duration::from_millis(rng.below(3_000)), ends: BTreeMap::new(), rng }
    }

    pub fn act(&mut self, world: &mut World) {
        let now = world.now();
        let due: Vec<ServerId> = self.ends.iter().filter(|(_, at)| **at <= now).map(|(server, _)| *server).collect();
        for server in due {
            self.ends.remove(&server);
            world.cluster.servers.free_disk(server);
            world.cluster.cx.record(|| TraceEvent::Space { server, what: SpaceNotice::DiskFreed });
        }

        if self.next <= now {
            self.fill(world);
            self.next = now + Duration::from_millis(self.rng.between(500, 6_000));
        }
    }

    fn fill(&mut self, world: &mut World) {
        let is_for_good = self.rng.below(3) == 0;
        let end = world.now() + Duration::from_millis(self.rng.between(100, 5_000));

        for server in self.draw_servers(world) {
            // The bytes that stay free: none, too few, or a little more than a server needs.
            let left = match self.rng.below(4) {
                0 | 1 => 0,
                2 => self.rng.below(FLOOR_BYTES),
                _ => FLOOR_BYTES + self.rng.below(300 * KIB),
            };
            world.cluster.servers.fill_disk(&mut world.cluster.cx, server, left);
            if is_for_good {
                self.ends.remove(&server);
            } else {
                self.ends.insert(server, end);
            }
        }
    }

    /// One server, the leader, some or all.
    fn draw_servers(&mut self, world: &World) -> Vec<ServerId> {
        let all: Vec<ServerId> = world.server_ids().collect();
        match self.rng.below(8) {
            0..=2 => Vec::from_iter(self.rng.pick(&all).copied()),
            3..=5 => Vec::from_iter(world.leader()),
            6 => all.into_iter().filter(|_| self.rng.below(2) == 0).collect(),
            _ => all,
        }
    }
}
