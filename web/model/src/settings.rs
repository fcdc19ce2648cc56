//! The settings of simulated servers. New runs have those of a real server. Links from before that change count the
//! events of a run without them, so they keep the earlier settings.

use zebu_core::edition::Edition;
use zebu_core::scenario::Scenario;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::spec::{FirstVote, Protocol};

/// Fewest and most voting servers.
pub const SERVERS: (u32, u32) = (3, 9);

/// Most observers.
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

/// The world of a built-in lesson that a short address stands for.
pub fn lesson_world(edition: Edition, lesson: &Scenario) -> WorldSpec {
    let world = lesson.world.clone();
    if edition > Edition::First {
        return world;
    }

    let seed = FIRST_SEEDS.iter().find(|(name, _)| *name == lesson.name).map_or(world.seed, |(_, seed)| *seed);
    WorldSpec { seed, settles_early: false, first_vote: FirstVote::Old, history_from_disk: false, ..world }
}

/// The world of a new run.
pub fn new_world() -> WorldSpec {
    WorldSpec {
        seed: SEED,
        settles_early: true,
        first_vote: FirstVote::Present,
        history_from_disk: true,
        ..WorldSpec::default()
    }
}

/// One more than free mode offers, because a lesson has so many.
const MOST_OBSERVERS: u32 = 3;

/// The first setting that the page can't run: its path in a file, and its lowest and highest value.
pub(crate) fn setting_out_of_range(spec: &WorldSpec) -> Option<(&'static str, u64, u64)> {
    let settings = [
        ("servers", spec.servers.into(), 1, SERVERS.1.into()),
        ("observers", spec.observers.into(), 0, MOST_OBSERVERS.into()),
        ("latency/max_us", spec.latency.max_us, spec.latency.min_us, 60_000_000),
        ("client_latency/max_us", spec.client_latency.max_us, spec.client_latency.min_us, 60_000_000),
        ("disk_sync/max_us", spec.disk_sync.max_us, spec.disk_sync.min_us, 60_000_000),
        ("tick_ms", spec.tick_ms.into(), 10, 60_000),
        ("init_limit", spec.init_limit.into(), 1, 1000),
        ("sync_limit", spec.sync_limit.into(), 1, 1000),
        ("max_notification_ms", spec.max_notification_ms.into(), 100, 600_000),
        ("session_ms", u64::try_from(spec.session_ms).unwrap_or(0), 100, 3_600_000),
        ("snap_count", spec.snap_count.into(), 1, 10_000_000),
        ("commit_log_count", spec.commit_log_count as u64, 1, 1_000_000),
        ("drift_ppm", spec.drift_ppm.into(), 0, 500_000),
        ("power_loss_ppm", spec.power_loss_ppm.into(), 0, 1_000_000),
    ];
    let wrong = settings.into_iter().find(|(_, value, low, high)| !(low..=high).contains(&value));
    wrong.map(|(path, _, low, high)| (path, low, high))
}
