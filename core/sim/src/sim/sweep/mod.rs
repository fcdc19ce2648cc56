//! Runs one seed of a sweep. A *sweep* is what `zebu sim` does: it runs many seeds, each in a world of its own, and
//! stops at the first violated invariant.
//!
//! In each seed, the world has random faults under load for some time. Then all faults end, and the world has to
//! recover. To *draw* an option means to choose it at random from the seed. The `README.md` in this folder lists what
//! seeds do and check.

pub(super) mod driver;
mod operator;
pub(in crate::sim) mod reconfig;
mod shortages;
mod variation;

use crate::sim::World;
use crate::sim::fault::{FailureMode, FailureModes, draw_spec, schedule};
use crate::sim::model::Counts;
use crate::sim::rule::Rule;
use crate::sim::spec::{FirstVote, StartMode, SweepSpec, WorldSpec};
use crate::sim::sweep_streams;
use crate::sim::trace::TraceRecord;
use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::config::{BrokenRule, ContainerRules, LocalSessions, OwnerKinds, ServiceRules};
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;
use zebu_protocol::state_hash::StateHash;
use zebu_protocol::time::Instant;

/// The `initLimit` of most seeds.
const LONG_INIT_LIMIT: u32 = 300;

/// The options of a sweep.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SweepOptions {
    /// The number of voters; random if not given.
    pub servers: Option<u32>,
    /// A rule that all servers break on purpose.
    pub broken: Option<BrokenRule>,
    /// Checks all responses against a reference model (see [`crate::sim::model`]), with clients that use every kind of
    /// request.
    pub model: bool,
    /// New sessions are local. They become global when they create an ephemeral znode.
    pub local_sessions: bool,
    /// The configuration changes during the run.
    pub reconfig: bool,
}

/// A sweep with failure modes. Without any, seeds run exactly like those of [`run_seed`], [`watch_seed`] and
/// [`trace_seed`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sweep {
    /// The other options.
    pub options: SweepOptions,
    /// The allowed failure modes. Each seed draws its own from them.
    pub failures: FailureModes,
}

impl Sweep {
    fn without_failures(options: &SweepOptions) -> Sweep {
        Sweep { options: *options, failures: FailureModes::NONE }
    }

    /// The few options that identify a seed's world. [`draw`] derives all others from them.
    pub fn spec(&self, seed: u64) -> WorldSpec {
        let SweepOptions { servers, broken, model, local_sessions, reconfig } = self.options;
        let fixed_size = servers.is_some();
        let failures = self.failures.bits();
        let varied = self.failures != FailureModes::OPERATOR;
        let usual = SweepSpec { may_keep_clients: true, ..SweepSpec::default() };
        let sweep = SweepSpec { fixed_size, model, local_sessions, varied, failures, ..usual };

        let usual = WorldSpec::default();
        let servers = servers.unwrap_or(usual.servers);
        WorldSpec { seed, servers, broken, reconfig, sweep: Some(Box::new(sweep)), ..usual }
    }

    /// Runs a seed to its end, and passes each trace record to `show`. There are only records if `trace` is set.
    fn finish(&self, seed: u64, trace: bool, show: &mut dyn FnMut(&TraceRecord)) -> SeedOutcome {
        let mut world = World::new(draw(WorldSpec { trace, ..self.spec(seed) }));
        while world.is_sweeping() && world.step().is_some() {
            for record in world.trace() {
                show(&record);
            }
        }

        let checks = world.checks();
        SeedOutcome {
            seed,
            violation: checks.first().map(|(rule, why)| (rule, why.into())),
            events: world.events(),
            simulated: world.now().since(Instant::ZERO),
            committed: checks.committed(),
            answered_writes: checks.answered_writes(),
            model: world.model_counts(),
        }
    }

    /// Runs a seed without a trace.
    pub fn run(&self, seed: u64) -> SeedOutcome {
        self.finish(seed, false, &mut |_| {})
    }

    /// Runs a seed like [`Sweep::run`] and passes every trace record to `show`.
    pub fn watch(&self, seed: u64, show: &mut dyn FnMut(&TraceRecord)) -> SeedOutcome {
        self.finish(seed, true, show)
    }

    /// Runs a seed and returns a digest of its trace, in the text form that `--trace` prints.
    pub fn log_digest(&self, seed: u64) -> LogDigest {
        let mut log = LogDigest { seed, lines: 0, bytes: 0, digest: 0 };
        let mut digest = StateHash::new();
        self.watch(seed, &mut |record| {
            let line = format!("{record}");
            log.lines += 1;
            log.bytes += line.len() as u64;
            digest.bytes(line.as_bytes());
        });
        LogDigest { digest: digest.finish(), ..log }
    }

    /// Runs a seed and returns its trace, for tests.
    pub fn trace(&self, seed: u64) -> (SeedOutcome, Vec<TraceRecord>) {
        let mut records = Vec::new();
        let outcome = self.watch(seed, &mut |record| records.push(record.clone()));
        (outcome, records)
    }
}

/// The result of a seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeedOutcome {
    /// The seed.
    pub seed: u64,
    /// The first violated invariant, and how it was violated.
    pub violation: Option<(Rule, String)>,
    /// The number of events.
    pub events: u64,
    /// Simulated time.
    pub simulated: Duration,
    /// The number of committed transactions.
    pub committed: usize,
    /// The number of writes that clients know to be successful.
    pub answered_writes: u64,
    /// What the model has checked.
    pub model: Counts,
}

/// Runs a seed without a trace.
pub fn run_seed(seed: u64, options: &SweepOptions) -> SeedOutcome {
    Sweep::without_failures(options).run(seed)
}

/// Runs a seed like [`run_seed`] and passes every trace record to `show`.
pub fn watch_seed(seed: u64, options: &SweepOptions, show: &mut dyn FnMut(&TraceRecord)) -> SeedOutcome {
    Sweep::without_failures(options).watch(seed, show)
}

/// Collects the trace of a seed, for tests.
pub fn trace_seed(seed: u64, options: &SweepOptions) -> (SeedOutcome, Vec<TraceRecord>) {
    Sweep::without_failures(options).trace(seed)
}

/// Draws the rules of the service for a seed with the model. Containers are deleted within seconds, and half of the
/// seeds allow TTL znodes.
fn draw_rules(seed: u64) -> ServiceRules {
    let mut rng = Rng::new(seed).fork(sweep_streams::SERVICE_RULES);
    ServiceRules {
        owner_kinds: if rng.below(2) == 0 { OwnerKinds::Extended } else { OwnerKinds::Plain },
        containers: ContainerRules {
            check_interval: Duration::from_millis(rng.between(100, 3_000)),
            max_per_minute: 10_000,
            never_used: Duration::from_millis(rng.between(0, 5_000)),
        },
        ..ServiceRules::default()
    }
}

/// Draws the options that are up to the driver, the program that runs the protocol's core. Three of four seeds have
/// those of the real server. The others mix them at random, and often send an old vote first on a new election
/// connection, as Apache's server does.
fn draw_driver(seed: u64, spec: &mut WorldSpec) {
    let mut rng = Rng::new(seed).fork(sweep_streams::DRIVER_OPTIONS);
    let is_real = rng.below(4) > 0;
    if is_real {
        spec.settles_early = true;
        spec.first_vote = FirstVote::Present;
        spec.history_from_disk = true;
    } else {
        spec.settles_early = rng.below(2) == 0;
        spec.first_vote = if rng.below(4) == 0 { FirstVote::Present } else { FirstVote::Both };
        spec.history_from_disk = rng.below(4) == 0;
    }

    // A server that needlessly waits for `initLimit` must fail the invariant `progress`. Ticks are short here, so that
    // takes a limit of many ticks.
    if rng.below(4) > 0 {
        spec.init_limit = LONG_INIT_LIMIT;
    }
}

/// Three of four seeds have `keepClients`, as a real server has by default. In some of them one server lacks it, as
/// during an upgrade.
fn draw_kept_clients(spec: &mut WorldSpec) {
    let mut rng = Rng::new(spec.seed).fork(sweep_streams::KEEP_CLIENTS);
    spec.service.keep_clients = rng.below(4) > 0;
    if spec.service.keep_clients && rng.below(6) == 0 {
        spec.closing_server = Some(ServerId(rng.between(1, spec.servers.into()).cast_signed()));
    }
}

/// Draws the options of a seed that the model checks.
fn draw_for_model(spec: &mut WorldSpec) {
    let seed = spec.seed;
    // Observers serve clients like followers do: half of the seeds have some.
    spec.observers = (seed % 4).saturating_sub(1) as u32;
    spec.service = ServiceRules { local_sessions: spec.service.local_sessions, ..draw_rules(seed) };

    // The model checks every response, so it finds a read that is answered too early or too late.
    let mut rng = Rng::new(seed).fork(sweep_streams::SUBMITTED_READS);
    spec.submitted_reads = *rng.pick(&[0, 1, 16, 16]).unwrap_or(&0);
}

/// Completes a [`Sweep::spec`] with the options that its seed draws. A spec that isn't a sweep's is returned unchanged.
pub fn draw(given: WorldSpec) -> WorldSpec {
    let Some(mut options) = given.sweep else { return given };
    let seed = given.seed;
    let failures = FailureModes::from_bits(options.failures);
    let modes = schedule::draw(seed, failures);

    let mut spec = draw_spec(seed, options.fixed_size.then_some(given.servers));
    spec.broken = given.broken;
    spec.trace = given.trace;
    spec.reconfig = given.reconfig;
    draw_driver(seed, &mut spec);
    if options.local_sessions {
        spec.service.local_sessions = LocalSessions::Upgrading;
    }

    spec.hazards = schedule::hazards(seed, modes, &spec);
    // This must come after the hazards. They derive from the tick how long a server is busy with a snapshot, and that
    // time must not grow with the default tick.
    if options.varied {
        variation::draw_tick(&mut spec);
    }
    if options.model {
        draw_for_model(&mut spec);
    }

    if options.may_keep_clients {
        draw_kept_clients(&mut spec);
    }

    // Three old voters and a new one: the ensemble must grow from an odd number (see `begin_to_grow`).
    if modes.has(FailureMode::MixedLists) && !spec.reconfig && !options.fixed_size {
        spec.servers = 4;
    }
    if failures == FailureModes::OPERATOR {
        spec.servers = operator::MACHINES;
        spec.observers = 0;
        spec.start = StartMode::None;
        spec.reconfig = Rng::new(seed).fork(sweep_streams::OPERATOR_RECONFIG).below(3) == 0;
    }
    if failures == FailureModes::SHORTAGES {
        // Without this, a learner may wait for a snapshot on a disk that has no room for one. No real server does.
        spec.history_from_disk = true;
    }

    // The quorums of an old and a new list only overlap for certain if all voters are equal.
    if options.varied && !modes.has(FailureMode::MixedLists) {
        options.hierarchy = variation::draw_hierarchy(&spec);
    }
    spec.sweep = Some(options);
    spec
}

/// A digest of a seed's event log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogDigest {
    /// The seed.
    pub seed: u64,
    /// The number of lines.
    pub lines: u64,
    /// The number of bytes without line ends.
    pub bytes: u64,
    /// A hash of all of them.
    pub digest: u64,
}

impl core::fmt::Display for LogDigest {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "{} {} {} {:016x}", self.seed, self.lines, self.bytes, self.digest)
    }
}

/// Runs a seed of a normal sweep and returns the digest of its event log in text form.
pub fn log_digest(seed: u64) -> LogDigest {
    Sweep::without_failures(&SweepOptions::default()).log_digest(seed)
}
