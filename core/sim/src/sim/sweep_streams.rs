//! Each part of a sweep has its own stream of random numbers: `Rng::new(seed).fork(NUMBER)`. So more draws in one part
//! don't change the draws of another. If one of these numbers changes, existing seeds run differently.
//!
//! The streams of the world itself are in `sim/streams.rs`.

pub(super) const WORLD_OPTIONS: u64 = 77;
pub(super) const RANDOM_FAULTS: u64 = 78;
pub(super) const PLAIN_WORKLOAD: u64 = 79;
pub(super) const FAULT_TIME: u64 = 80;
pub(super) const MODEL_WORKLOAD: u64 = 81;
pub(super) const SERVICE_RULES: u64 = 82;
pub(super) const RECONFIGURATIONS: u64 = 83;
pub(super) const SESSION_TIMEOUTS: u64 = 83;
pub(super) const DRIVER_OPTIONS: u64 = 84;
pub(super) const DISK_WIPES: u64 = 85;
pub(super) const FAULT_SCHEDULE: u64 = 87;
pub(super) const FIRST_CLIENT: u64 = 88;
pub(super) const VALUE_SIZES: u64 = 89;
pub(super) const REPAIR: u64 = 90;
pub(super) const OBJECT_WORKLOAD: u64 = 91;
pub(super) const HAZARDS: u64 = 92;
pub(super) const SUBMITTED_READS: u64 = 94;
pub(super) const OPERATOR_RECONFIG: u64 = 95;
pub(super) const OPERATOR_PLAN: u64 = 96;
pub(super) const OPERATOR: u64 = 97;
/// The stream of the first failure mode. Each further mode has the next number.
pub(super) const FAILURE_MODES: u64 = 100;
pub(super) const HIERARCHY: u64 = 120;
pub(super) const DEFAULT_TICK: u64 = 121;
pub(super) const SLOW_DISKS: u64 = 122;
pub(super) const KEEP_CLIENTS: u64 = 123;
pub(super) const SHORTAGES: u64 = 130;
