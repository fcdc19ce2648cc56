//! Random faults. Each seed draws the kinds of faults and their frequency, so seeds differ in character ("swarm
//! testing"): one has only slow disks, the next only partitions, a third some of everything.

use crate::sim::World;
use crate::sim::command::Command;
use crate::sim::spec::{Fidelity, Span, WorldSpec};
use alloc::vec::Vec;
use core::time::Duration;
use serde::Serialize;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
enum Kind {
    Kill,
    KillLeader,
    KillAll,
    Pause,
    CutOneWay,
    CutBoth,
    Isolate,
    Partition,
    Delay,
    Reset,
    SlowDisk,
    DiskFail,
}

const KINDS: &[Kind] = &[
    Kind::Kill,
    Kind::KillLeader,
    Kind::KillAll,
    Kind::Pause,
    Kind::CutOneWay,
    Kind::CutBoth,
    Kind::Isolate,
    Kind::Partition,
    Kind::Delay,
    Kind::Reset,
    Kind::SlowDisk,
    Kind::DiskFail,
];

/// The faults of one seed.
#[derive(Clone, Debug, Serialize)]
pub struct RandomFaults {
    rng: Rng,
    /// The kinds of this seed. Frequent ones are listed more than once.
    kinds: Vec<Kind>,
    gap: Span,
    lasts: Span,
    next: Instant,
    /// The commands that end faults, by time, with a number because several may be due at once.
    ends: BTreeMap<(Instant, u32), Command>,
    count: u32,
}

/// Draws the options of a seed's world: size, latencies, disks, clocks and limits.
pub fn draw_spec(seed: u64, servers: Option<u32>) -> WorldSpec {
    let mut rng = Rng::new(seed).fork(77);
    let fast_net = rng.below(2) == 0;
    let latency = if fast_net { (100, 400, 2_000) } else { (1_000, 5_000, 40_000) };
    let min_us = rng.between(latency.0, latency.1);
    let max_us = rng.between(min_us, latency.2.max(min_us));
    let disk_min = rng.between(100, 3_000);
    let tick_ms = [100, 200, 400][rng.below(3) as usize];
    let small_windows = rng.below(2) == 0;
    WorldSpec {
        servers: servers.unwrap_or([3, 3, 4, 5, 5][rng.below(5) as usize]),
        observers: u32::from(rng.below(4) == 0),
        seed,
        latency: Span { min_us, max_us },
        client_latency: Span { min_us, max_us },
        disk_sync: Span { min_us: disk_min, max_us: rng.between(disk_min, 15_000) },
        tick_ms,
        init_limit: 10,
        sync_limit: 5,
        max_notification_ms: 1600,
        session_ms: (tick_ms * [2, 6, 20][rng.below(3) as usize]) as i32,
        snap_count: if rng.below(2) == 0 { rng.between(10, 60) as u32 } else { 100_000 },
        commit_log_count: if small_windows { rng.between(2, 20) as usize } else { 500 },
        reset_after_ms: rng.between(1_000, 8_000) as u32,
        drift_ppm: [0, 0, 100, 5_000][rng.below(4) as usize],
        power_loss_ppm: [0, 300_000, 1_000_000][rng.below(3) as usize],
        fidelity: if seed.is_multiple_of(8) { Fidelity::Bytes } else { Fidelity::Types },
        ..WorldSpec::default()
    }
}

impl RandomFaults {
    /// Draws the faults of a seed.
    pub fn draw(seed: u64) -> RandomFaults {
        let mut rng = Rng::new(seed).fork(78);
        let mut kinds = Vec::new();
        for kind in KINDS {
            // Failing disks and kills of all servers are rarer, because they hide the effects of the others.
            let rare = matches!(kind, Kind::KillAll | Kind::DiskFail);
            if rng.below(if rare { 4 } else { 2 }) == 0 {
                let weight = if rare { 1 } else { rng.between(1, 4) };
                kinds.extend((0..weight).map(|_| *kind));
            }
        }
        if kinds.is_empty() {
            kinds.push(Kind::KillLeader);
        }
        let slow = rng.between(1, 8);
        let gap = Span::millis(20 * slow, 400 * slow);
        let long = rng.between(1, 6);
        let lasts = Span::millis(10, 700 * long);
        let next = Instant::ZERO + gap.draw(&mut rng);
        RandomFaults { rng, kinds, gap, lasts, next, ends: BTreeMap::new(), count: 0 }
    }

    /// Like [`RandomFaults::draw`], for a world that has already run for some time.
    pub fn draw_at(seed: u64, now: Instant) -> RandomFaults {
        let drawn = RandomFaults::draw(seed);
        RandomFaults { next: now + drawn.next.since(Instant::ZERO), ..drawn }
    }

    /// Without the fault whose end starts a server that may have been stopped on purpose.
    pub(crate) fn without_failing_disks(mut self) -> RandomFaults {
        self.kinds.retain(|kind| *kind != Kind::DiskFail);
        self
    }

    /// Ends its own faults now. One that has ended otherwise is skipped.
    pub(crate) fn end(self, world: &mut World) {
        for end in self.ends.values() {
            let _ = world.command(end);
        }
    }

    /// When the next fault begins or ends.
    pub fn next_at(&self) -> Instant {
        self.ends.keys().next().map_or(self.next, |(at, _)| (*at).min(self.next))
    }

    /// Starts and ends the faults that are due. A fault that doesn't fit the state of the world is skipped.
    pub fn act(&mut self, world: &mut World) {
        let now = world.now();
        while let Some(entry) = self.ends.first_entry()
            && entry.key().0 <= now
        {
            let _ = world.command(&entry.remove());
        }
        if self.next <= now {
            self.begin(world);
            self.next = now + self.gap.draw(&mut self.rng);
        }
    }

    fn ends_later(&mut self, now: Instant, end: Command) {
        let at = now + self.lasts.draw(&mut self.rng);
        self.count += 1;
        self.ends.insert((at, self.count), end);
    }

    fn begin(&mut self, world: &mut World) {
        let now = world.now();
        let servers: Vec<ServerId> = world.server_ids().collect();
        let Some(kind) = self.rng.pick(&self.kinds).copied() else { return };
        let Some(a) = self.rng.pick(&servers).copied() else { return };
        let others: Vec<ServerId> = servers.iter().copied().filter(|s| *s != a).collect();
        let Some(b) = self.rng.pick(&others).copied() else { return };
        match kind {
            Kind::Kill => self.kill(world, a),
            Kind::KillLeader => {
                let leader = world.leader().unwrap_or(a);
                self.kill(world, leader);
            }
            Kind::KillAll => {
                for server in servers {
                    if self.rng.below(8) > 0 {
                        self.kill(world, server);
                    }
                }
            }
            Kind::Pause => {
                let _ = world.command(&Command::Pause { server: a });
                self.ends_later(now, Command::Resume { server: a });
            }
            Kind::CutOneWay | Kind::CutBoth => {
                let both = kind == Kind::CutBoth;
                let _ = world.command(&Command::Cut { from: a, to: b, both });
                self.ends_later(now, Command::Heal { from: a, to: b, both });
            }
            Kind::Isolate => {
                let victim = if self.rng.below(2) == 0 { world.leader().unwrap_or(a) } else { a };
                let _ = world.command(&Command::Partition { groups: alloc::vec![alloc::vec![victim]] });
                self.ends_later(now, Command::HealAll);
            }
            Kind::Partition => {
                let side: Vec<ServerId> = servers.iter().copied().filter(|_| self.rng.below(2) == 0).collect();
                let _ = world.command(&Command::Partition { groups: alloc::vec![side] });
                self.ends_later(now, Command::HealAll);
            }
            Kind::Delay => {
                let millis = self.rng.between(1, 300) as u32;
                let _ = world.command(&Command::Delay { from: a, to: b, millis });
                self.ends_later(now, Command::Delay { from: a, to: b, millis: 0 });
            }
            Kind::Reset => {
                let _ = world.command(&Command::Reset { a, b });
            }
            Kind::SlowDisk => {
                let millis = self.rng.between(10, 600) as u32;
                let _ = world.command(&Command::DiskDelay { server: a, millis });
                self.ends_later(now, Command::DiskDelay { server: a, millis: 0 });
            }
            Kind::DiskFail => {
                let _ = world.command(&Command::DiskFail { server: a });
                self.ends_later(now, Command::Restart { server: a });
            }
        }
    }

    fn kill(&mut self, world: &mut World, server: ServerId) {
        if world.command(&Command::Kill { server }).is_ok() {
            self.ends_later(world.now(), Command::Restart { server });
        }
    }

    /// Ends all faults: all links, disks and servers work from now on.
    pub fn mend(world: &mut World) {
        world.mend_all();
    }
}

/// What a client may need once there is a leader: to find a server, open a session, and repeat a failed write.
const CLIENT_TIME: Duration = Duration::from_secs(4);

/// The time after the last fault within which a write must be committed and all servers must agree. It doesn't depend
/// on `initLimit`, since a simulation moves its data at once.
pub fn bound(spec: &WorldSpec) -> Duration {
    spec.election_bound() + CLIENT_TIME
}
