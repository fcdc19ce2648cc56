//! Random faults. Each seed draws the kinds of faults and their frequency, so seeds differ in character ("swarm
//! testing"): one has only slow disks, the next only partitions, a third some of everything.

use crate::sim::World;
use crate::sim::command::Command;
use crate::sim::spec::{Fidelity, Span, WorldSpec};
use crate::sim::sweep_streams;
use alloc::vec::Vec;
use core::time::Duration;
use serde::Serialize;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
enum FaultKind {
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

const KINDS: &[FaultKind] = &[
    FaultKind::Kill,
    FaultKind::KillLeader,
    FaultKind::KillAll,
    FaultKind::Pause,
    FaultKind::CutOneWay,
    FaultKind::CutBoth,
    FaultKind::Isolate,
    FaultKind::Partition,
    FaultKind::Delay,
    FaultKind::Reset,
    FaultKind::SlowDisk,
    FaultKind::DiskFail,
];

/// The faults of one seed.
#[derive(Clone, Debug, Serialize)]
pub struct RandomFaults {
    rng: Rng,
    /// The kinds of this seed. Frequent ones are listed more than once.
    kinds: Vec<FaultKind>,
    /// The range of the time between the beginnings of two faults.
    gap: Span,
    /// The range of a fault's duration.
    lasts: Span,
    next: Instant,
    /// The command that ends each running fault, by its time and a serial number. The number keeps equal times apart.
    ends: BTreeMap<(Instant, u32), Command>,
    /// The last serial number in `ends`.
    count: u32,
}

/// Draws the options of a seed's world: size, latencies, disks, clocks and limits.
pub fn draw_spec(seed: u64, servers: Option<u32>) -> WorldSpec {
    let mut rng = Rng::new(seed).fork(sweep_streams::WORLD_OPTIONS);
    let latency = draw_latency(&mut rng);
    let min_sync_us = rng.between(100, 3_000);
    let tick_ms = [100, 200, 400][rng.below(3) as usize];
    let small_windows = rng.below(2) == 0;
    // It is drawn even if the size is given, so the draws after it are the same in both cases.
    let drawn_servers = [3, 3, 4, 5, 5][rng.below(5) as usize];

    WorldSpec {
        servers: servers.unwrap_or(drawn_servers),
        observers: if rng.below(4) == 0 { 1 } else { 0 },
        seed,
        latency,
        client_latency: latency,
        disk_sync: Span { min_us: min_sync_us, max_us: rng.between(min_sync_us, 15_000) },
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

/// Half of the seeds have a fast network.
fn draw_latency(rng: &mut Rng) -> Span {
    let is_fast = rng.below(2) == 0;
    let min_us = if is_fast { rng.between(100, 400) } else { rng.between(1_000, 5_000) };
    let limit_us = if is_fast { 2_000 } else { 40_000 };
    Span { min_us, max_us: rng.between(min_us, limit_us) }
}

/// Draws the kinds of faults of a seed. Frequent ones are listed more than once.
fn draw_kinds(rng: &mut Rng) -> Vec<FaultKind> {
    let mut kinds = Vec::new();
    for &kind in KINDS {
        // Failing disks and kills of all servers are rarer, because they hide the effects of the others.
        if matches!(kind, FaultKind::KillAll | FaultKind::DiskFail) {
            if rng.below(4) == 0 {
                kinds.push(kind);
            }
        } else if rng.below(2) == 0 {
            let weight = rng.between(1, 4) as usize;
            kinds.resize(kinds.len() + weight, kind);
        }
    }

    if kinds.is_empty() {
        kinds.push(FaultKind::KillLeader);
    }
    kinds
}

impl RandomFaults {
    /// Draws the faults of a seed.
    pub fn draw(seed: u64) -> RandomFaults {
        let mut rng = Rng::new(seed).fork(sweep_streams::RANDOM_FAULTS);
        let kinds = draw_kinds(&mut rng);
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

    /// The same faults, but no disk fails. A failed disk ends with a restart of its server, which would also start a
    /// server that was stopped on purpose.
    pub(crate) fn without_failing_disks(mut self) -> RandomFaults {
        self.kinds.retain(|kind| *kind != FaultKind::DiskFail);
        self
    }

    /// Ends all faults that these random faults have begun. A fault that something else has already ended is skipped.
    pub(crate) fn end(self, world: &mut World) {
        for end in self.ends.values() {
            end_fault(world, end);
        }
    }

    /// When the next fault begins or ends.
    pub fn next_at(&self) -> Instant {
        match self.ends.keys().next() {
            Some((first_end, _)) => self.next.min(*first_end),
            None => self.next,
        }
    }

    /// Starts and ends the faults that are due. A fault that doesn't fit the state of the world is skipped.
    pub fn act(&mut self, world: &mut World) {
        let now = world.now();
        while let Some(entry) = self.ends.first_entry()
            && entry.key().0 <= now
        {
            end_fault(world, &entry.remove());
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
            FaultKind::Kill => self.kill(world, a),
            FaultKind::KillLeader => {
                let leader = world.leader().unwrap_or(a);
                self.kill(world, leader);
            }
            FaultKind::KillAll => {
                for server in servers {
                    if self.rng.below(8) > 0 {
                        self.kill(world, server);
                    }
                }
            }
            FaultKind::Pause => {
                let _ = world.command(&Command::Pause { server: a });
                self.ends_later(now, Command::Resume { server: a });
            }
            FaultKind::CutOneWay | FaultKind::CutBoth => {
                let both = kind == FaultKind::CutBoth;
                let _ = world.command(&Command::Cut { from: a, to: b, both });
                self.ends_later(now, Command::Heal { from: a, to: b, both });
            }
            FaultKind::Isolate => {
                let victim = if self.rng.below(2) == 0 { world.leader().unwrap_or(a) } else { a };
                let _ = world.command(&Command::Partition { groups: alloc::vec![alloc::vec![victim]] });
                self.ends_later(now, Command::HealAll);
            }
            FaultKind::Partition => {
                let side: Vec<ServerId> = servers.iter().copied().filter(|_| self.rng.below(2) == 0).collect();
                let _ = world.command(&Command::Partition { groups: alloc::vec![side] });
                self.ends_later(now, Command::HealAll);
            }
            FaultKind::Delay => {
                let millis = self.rng.between(1, 300) as u32;
                let _ = world.command(&Command::Delay { from: a, to: b, millis });
                self.ends_later(now, Command::Delay { from: a, to: b, millis: 0 });
            }
            FaultKind::Reset => {
                let _ = world.command(&Command::Reset { a, b });
            }
            FaultKind::SlowDisk => {
                let millis = self.rng.between(10, 600) as u32;
                let _ = world.command(&Command::DiskDelay { server: a, millis });
                self.ends_later(now, Command::DiskDelay { server: a, millis: 0 });
            }
            FaultKind::DiskFail => {
                let _ = world.command(&Command::DiskFail { server: a });
                self.ends_later(now, Command::Restart { server: a });
            }
        }
    }

    fn kill(&mut self, world: &mut World, server: ServerId) {
        // An operator stops a server more gently.
        let is_planned = world.spec().service.keep_clients && self.rng.below(3) == 0;
        let has_ended = if is_planned {
            world.cluster.stop_server(server)
        } else {
            world.command(&Command::Kill { server }).is_ok()
        };
        if has_ended {
            self.ends_later(world.now(), Command::Restart { server });
        }
    }

    /// Ends all faults: all links, disks and servers work from now on.
    pub fn mend(world: &mut World) {
        world.mend_all();
    }
}

/// Carries out the command that ends a fault, unless something else has ended it.
fn end_fault(world: &mut World, end: &Command) {
    if let Command::Restart { server } = end {
        world.end_stop(*server);
    }
    let _ = world.command(end);
}

/// What a client may need once there is a leader: to find a server, open a session, and repeat a failed write.
const CLIENT_TIME: Duration = Duration::from_secs(4);

/// The time after the last fault within which a write must be committed and all servers must agree. It doesn't depend
/// on `initLimit`, since a simulation moves its data at once.
pub fn bound(spec: &WorldSpec) -> Duration {
    spec.election_bound() + CLIENT_TIME
}
