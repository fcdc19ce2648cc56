//! The settings of simulated servers. New runs have those of a real server. Links from before that change count the
//! events of a run without them, so they keep the earlier settings.

use zebu_core::edition::Edition;
use zebu_core::scenario::{Run, Setup};
use zebu_core::sim::WorldSpec;
use zebu_core::sim::spec::{FirstVote, Protocol};

pub const SERVERS: (u32, u32) = (3, 9);

pub const OBSERVERS: u32 = 2;

/// With this seed, three or five new servers elect their leader in one round, which is easiest to follow.
const SEED: u64 = 22;

/// The lessons that had another seed in the first edition.
const FIRST_SEEDS: [(&str, u64); 4] =
    [("lock-queue", 16), ("majority-in-order", 11), ("one-after-the-other", 11), ("zxid-beats-id", 2)];

/// The world of free mode that a short address stands for. Long links and saved runs contain their own.
pub fn free_world(edition: Edition, protocol: Protocol) -> WorldSpec {
    if edition > Edition::First && protocol.is_zookeeper() {
        new_world()
    } else {
        WorldSpec { protocol, ..WorldSpec::default() }
    }
}

/// What a new run of free mode begins with. Its clients stay behind a wall; those of other protocols never move anyway.
///
/// No released run changes by that: a short address has no clients, and a long one has its own setup.
pub fn free_setup(spec: WorldSpec) -> Setup {
    if spec.protocol.is_zookeeper() { Setup::new(spec).with_clients_on_islands() } else { Setup::new(spec) }
}

/// The world of a built-in lesson that a short address stands for.
pub fn lesson_world(edition: Edition, lesson: &Run) -> WorldSpec {
    let world = lesson.setup().spec().clone();
    if edition > Edition::First {
        return world;
    }

    let seed = FIRST_SEEDS.iter().find(|(name, _)| *name == lesson.name()).map_or(world.seed, |(_, seed)| *seed);
    WorldSpec { seed, settles_early: false, first_vote: FirstVote::Old, history_from_disk: false, ..world }
}

pub fn new_world() -> WorldSpec {
    WorldSpec {
        seed: SEED,
        settles_early: true,
        first_vote: FirstVote::Present,
        history_from_disk: true,
        ..WorldSpec::default()
    }
}
