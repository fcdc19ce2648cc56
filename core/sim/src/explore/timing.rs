//! Derives the times of a run from the deployment's timeouts. All times are milliseconds.

use crate::sim::deployment::Deployment;
use crate::sim::timed_fault::{FailureSpec, FaultSpec};

/// An election, a synchronisation and a new connection take fewer round trips and syncs than this.
const RECOVERY_STEPS: u64 = 16;

/// No longer wait is planned for that, even with an `initLimit` of hours.
const MAX_RECOVERY_TIME: u64 = 120_000;

/// A write waits for a slow disk or link at most this often.
const DELAYS_PER_WRITE: u64 = 4;

/// The mean latency is taken over at least this many writes.
const MEASURED_WRITES: u64 = 20;

/// The times that matter in one run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timing {
    tick: u64,
    sync_limit: u64,
    session: u64,
    /// What `initLimit` adds. Only with several faults can a server elect a leader that it then can't join.
    failed_join: u64,
    /// How long a server with an empty disk waits for the data.
    transfer: u64,
    /// The time between two writes.
    interval: u64,
    /// The longest round trip and the longest sync.
    step: u64,
    /// What the faults add to messages and syncs.
    delay: u64,
    first_change: Option<u64>,
    last_change: Option<u64>,
}

impl Timing {
    pub fn new(deployment: &Deployment, faults: &[FaultSpec]) -> Timing {
        let tick = u64::from(deployment.timeouts.tick_ms);
        let init_limit = tick * u64::from(deployment.timeouts.init_limit);
        let lasting = faults.iter().filter(|fault| fault.for_ms.is_none()).count();
        let end = |fault: &FaultSpec| u64::from(fault.after_ms) + u64::from(fault.for_ms.unwrap_or(0));
        let needs_snapshot = faults.iter().any(|fault| matches!(fault.what, FailureSpec::LostDisk(_)));
        Timing {
            tick,
            sync_limit: tick * u64::from(deployment.timeouts.sync_limit),
            session: deployment.granted_session_ms().into(),
            failed_join: if lasting > 1 { init_limit.min(MAX_RECOVERY_TIME) } else { 0 },
            transfer: if needs_snapshot { deployment.transfer_time().as_millis() as u64 } else { 0 },
            interval: 1000u64.div_ceil(deployment.load.writes_per_second.max(1).into()),
            step: longest_step(deployment),
            delay: faults.iter().map(|fault| delay_of(&fault.what)).sum(),
            first_change: faults.iter().map(|fault| fault.after_ms.into()).min(),
            last_change: faults.iter().map(end).max(),
        }
    }

    /// How long servers may take to serve again, once they have noticed a change.
    pub fn recovery(&self) -> u64 {
        (RECOVERY_STEPS * self.step).min(MAX_RECOVERY_TIME)
    }

    /// When the first fault begins. Without faults: when the load has begun for certain.
    pub fn first_change(&self) -> u64 {
        self.first_change.unwrap_or(1000 + 4 * self.interval + self.recovery())
    }

    /// When the last fault has begun or ended.
    pub fn last_change(&self) -> u64 {
        self.last_change.unwrap_or(self.first_change())
    }

    /// When the run ends. The timeout of a silent server's sessions only begins when the leader gives the server up.
    pub fn end(&self) -> u64 {
        let noticed = self.sync_limit.max(self.client_patience());
        noticed.saturating_add(self.last_change() + self.transfer + self.failed_join + self.session + self.last_part())
    }

    /// The part of a run after all timeouts. An ensemble that confirms no write in it has stopped.
    pub fn last_part(&self) -> u64 {
        5000 + 3 * self.tick + self.recovery() + DELAYS_PER_WRITE * self.delay
    }

    /// How long writes must go on undisturbed to be called steady.
    pub fn steady_part(&self) -> u64 {
        ((MEASURED_WRITES * self.interval).max(2000) + 2 * (self.delay + self.step)).min(self.last_part())
    }

    /// Whether messages and syncs are so fast that no timeout can expire on a working connection.
    pub fn is_far_from_timeouts(&self) -> bool {
        self.tick + DELAYS_PER_WRITE * (self.delay + self.step) < self.sync_limit.min(self.client_patience())
    }

    /// A client leaves a server that is silent for this long.
    fn client_patience(&self) -> u64 {
        self.session * 2 / 3
    }
}

fn longest_step(deployment: &Deployment) -> u64 {
    let usual_trip = deployment.local_round_trip_us.max(deployment.remote_round_trip_us);
    let trip = deployment.round_trips.iter().map(|trip| trip.us).fold(usual_trip, u32::max);
    let sync = deployment.servers.iter().filter_map(|server| server.sync_us).fold(deployment.sync_us, u32::max);
    (u64::from(trip) + u64::from(sync)).div_ceil(1000)
}

fn delay_of(failure: &FailureSpec) -> u64 {
    match failure {
        FailureSpec::SlowDisk { delay_ms, .. }
        | FailureSpec::SlowNetwork { delay_ms, .. }
        | FailureSpec::SlowLink { delay_ms, .. } => (*delay_ms).into(),
        _ => 0,
    }
}
