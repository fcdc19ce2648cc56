//! The settings of simulated servers. New runs have those of a real server.

use zebu_core::scenario::Setup;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::spec::Protocol;

pub const SERVERS: (u32, u32) = (3, 9);

pub const OBSERVERS: u32 = 2;

/// With this seed, three or five new servers elect their leader in one round, which is easiest to follow.
const SEED: u64 = 22;

/// The world of free mode that a short address stands for. Long links and saved runs contain their own.
pub fn free_world(protocol: Protocol) -> WorldSpec {
    if protocol.is_zookeeper() { new_world() } else { WorldSpec { protocol, ..WorldSpec::default() } }
}

/// What a new run of free mode begins with. Its clients stay behind a wall; those of other protocols never move anyway.
pub fn free_setup(spec: WorldSpec) -> Setup {
    if spec.protocol.is_zookeeper() { Setup::new(spec).with_clients_on_islands() } else { Setup::new(spec) }
}

pub fn new_world() -> WorldSpec {
    WorldSpec { seed: SEED, settles_early: true, history_from_disk: true, ..WorldSpec::default() }
}
