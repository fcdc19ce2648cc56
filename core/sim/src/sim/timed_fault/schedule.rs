//! Begins and ends timed faults. If two of them affect the same server or link, it recovers when both have ended.

use super::description::{FailureSpec, FaultSpec, TimedFaultError};
use super::impairment::{
    Impairment, end_impairment, impair, impairment_size, impairments_of, is_impaired, links_between, nodes_at,
    reset_link,
};
use crate::sim::cluster::Cluster;
use crate::sim::command::Command;
use crate::sim::command::fault::{MAX_DURATION_MS, MAX_LOSS_PERCENT};
use crate::sim::deployment::MAX_CLIENTS;
use crate::sim::queue::{Due, Queue};
use alloc::vec::Vec;
use core::ops::RangeInclusive;
use core::time::Duration;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::time::Instant;

const MAX_FAULTS: usize = 50;

/// The latest beginning and the longest duration: an hour.
const MAX_TIME_MS: u32 = 3_600_000;

/// The shortest time for which a flapping link is down or up.
const MIN_PHASE_MS: u32 = 10;

/// A timed fault that has not ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScheduledFault {
    /// What fails.
    pub failure: FailureSpec,
    /// When it begins.
    pub begins: Instant,
    /// When it ends by itself; `None` if it lasts until a command repairs it.
    pub ends: Option<Instant>,
    /// False before it begins, and while a flapping link works.
    is_in_effect: bool,
    /// When the fault next begins, ends, or switches a flapping link; `None` if never.
    next_change: Option<Instant>,
}

impl ScheduledFault {
    /// Begins the fault, or the next phase of a flapping link.
    fn switch(&mut self, now: Instant) {
        self.is_in_effect = !self.is_in_effect;
        self.next_change = self.ends;
        if let FailureSpec::FlappingLink { down_ms, up_ms, .. } = self.failure {
            let phase_ends = now + millis(if self.is_in_effect { down_ms } else { up_ms });
            self.next_change = Some(self.ends.map_or(phase_ends, |ends| ends.min(phase_ends)));
        }
    }

    /// Whether `command`, which was just carried out, has left nothing of this fault.
    fn is_repaired(&self, cluster: &Cluster, command: &Command) -> bool {
        // No command repairs a single link between clients and a server, so those links don't count. They recover when
        // the rest of their fault is repaired. A fault that has only such links, or a flapping link that is up at the
        // moment, ends with `HealAll`.
        let mut impairments = impairments_of(cluster, &self.failure);
        impairments.retain(|impairment| !impairment.is_on_client_link());

        if self.is_in_effect && !impairments.is_empty() {
            !impairments.iter().any(|impairment| is_impaired(cluster, *impairment))
        } else {
            self.begins <= cluster.cx.now && *command == Command::HealAll
        }
    }

    fn is_due(&self, now: Instant) -> bool {
        self.next_change.is_some_and(|at| at <= now)
    }
}

/// The timed faults of a world that have not ended, in the order of injection.
#[derive(Clone, Default)]
pub(in crate::sim) struct Schedule(Vec<ScheduledFault>);

impl Schedule {
    /// Whether a fault begins, changes or ends at this time.
    pub fn changes_at(&self, at: Instant) -> bool {
        self.0.iter().any(|fault| fault.next_change == Some(at))
    }

    /// Switches the faults that are due, and removes those that are over. Returns those that begin.
    fn advance(&mut self, now: Instant, queue: &mut Queue) -> Vec<FailureSpec> {
        self.0.retain(|fault| fault.failure.is_momentary() || fault.ends.is_none_or(|ends| ends > now));

        let mut begun = Vec::new();
        for fault in self.0.iter_mut().filter(|fault| fault.is_due(now)) {
            fault.switch(now);
            if fault.is_in_effect {
                begun.push(fault.failure.clone());
            }
            if let Some(at) = fault.next_change {
                queue.push(at, Due::TimedFault { at });
            }
        }

        self.0.retain(|fault| !(fault.is_in_effect && fault.failure.is_momentary()));
        begun
    }

    /// Schedules a timed fault, between two events.
    pub fn add_fault(&mut self, cluster: &mut Cluster, fault: &FaultSpec) -> Result<(), TimedFaultError> {
        check_numbers(fault)?;
        self.check_failure(cluster, &fault.what)?;

        let begins = cluster.cx.now + millis(fault.after_ms);
        let ends = fault.for_ms.map(|ms| begins + millis(ms));
        let failure = fault.what.clone();
        self.0.push(ScheduledFault { failure, begins, ends, is_in_effect: false, next_change: Some(begins) });

        if begins == cluster.cx.now {
            self.on_timed_fault(cluster);
        } else {
            cluster.cx.queue.push(begins, Due::TimedFault { at: begins });
        }
        Ok(())
    }

    pub fn end_timed_fault(&mut self, cluster: &mut Cluster, index: usize) -> Result<(), TimedFaultError> {
        if index >= self.0.len() {
            return Err(TimedFaultError::NotScheduled(index));
        }

        let before = self.impairments(cluster);
        self.0.remove(index);
        self.end_impairments(cluster, &before);
        Ok(())
    }

    /// The timed faults that have not ended, in the order of injection.
    pub fn timed_faults(&self) -> &[ScheduledFault] {
        &self.0
    }

    fn check_failure(&self, cluster: &Cluster, failure: &FailureSpec) -> Result<(), TimedFaultError> {
        if self.0.len() >= MAX_FAULTS {
            return Err(TimedFaultError::TooMany(MAX_FAULTS));
        }
        if let Some(location) = failure.locations().iter().find(|location| nodes_at(cluster, location).is_empty()) {
            return Err(TimedFaultError::Unknown(location.clone()));
        }

        match failure {
            FailureSpec::Reconnect { .. } if cluster.cx.options.deployed.is_none() => {
                Err(TimedFaultError::NoDeployment)
            }
            FailureSpec::PauseClient(client) if cluster.clients.is_over(*client) => {
                Err(TimedFaultError::UnknownClient(*client))
            }
            FailureSpec::ResetLink(between) if links_between(cluster, between).is_empty() => {
                Err(TimedFaultError::NoEffect)
            }
            _ if !failure.is_momentary() && impairments_of(cluster, failure).is_empty() => {
                Err(TimedFaultError::NoEffect)
            }
            _ => Ok(()),
        }
    }

    /// Begins, changes and ends the faults that are due.
    pub fn on_timed_fault(&mut self, cluster: &mut Cluster) {
        let before = self.impairments(cluster);
        let begun = self.advance(cluster.cx.now, &mut cluster.cx.queue);

        self.end_impairments(cluster, &before);
        for failure in &begun {
            self.begin_failure(cluster, failure);
        }
    }

    fn begin_failure(&mut self, cluster: &mut Cluster, failure: &FailureSpec) {
        match failure {
            FailureSpec::ResetLink(between) => reset_link(cluster, between),
            FailureSpec::Reconnect { clients } => {
                cluster.clients.reconnect_load(&mut cluster.cx, &mut cluster.net, &cluster.servers.processes, *clients)
            }
            lasting => {
                let own = impairments_of(cluster, lasting);
                for (impairment, size) in self.impairments(cluster).iter().filter(|(one, _)| own.contains(one)) {
                    impair(cluster, *impairment, *size, own.contains(&impairment.reversed()));
                }
            }
        }
    }

    /// Ends the timed faults that a command has repaired.
    pub fn end_repaired_faults(&mut self, cluster: &mut Cluster, command: &Command) {
        if self.0.is_empty() {
            return;
        }
        let before = self.impairments(cluster);
        self.0.retain(|fault| !fault.is_repaired(cluster, command));
        self.end_impairments(cluster, &before);
    }

    /// The impairments of all faults in effect, each with its size. If two faults cause the same one, the larger size
    /// counts.
    fn impairments(&self, cluster: &Cluster) -> BTreeMap<Impairment, u32> {
        let mut all = BTreeMap::new();
        for fault in self.0.iter().filter(|fault| fault.is_in_effect) {
            let size = impairment_size(&fault.failure);
            for impairment in impairments_of(cluster, &fault.failure) {
                let largest = all.entry(impairment).or_insert(size);
                *largest = size.max(*largest);
            }
        }
        all
    }

    /// Ends or reduces the impairments of `before` whose faults are no longer in effect.
    fn end_impairments(&mut self, cluster: &mut Cluster, before: &BTreeMap<Impairment, u32>) {
        let after = self.impairments(cluster);
        let ends = |impairment| before.contains_key(&impairment) && !after.contains_key(&impairment);
        for (impairment, size) in before.iter().rev() {
            match after.get(impairment) {
                None => end_impairment(cluster, *impairment, ends(impairment.reversed())),
                Some(smaller) if smaller < size => impair(cluster, *impairment, *smaller, false),
                Some(_) => {}
            }
        }
    }
}

fn check_numbers(fault: &FaultSpec) -> Result<(), TimedFaultError> {
    check_range("after_ms", fault.after_ms, 0..=MAX_TIME_MS)?;
    if let Some(for_ms) = fault.for_ms {
        check_range("for_ms", for_ms, 1..=MAX_TIME_MS)?;
    }

    match fault.what {
        FailureSpec::SlowDisk { delay_ms, .. }
        | FailureSpec::SlowNetwork { delay_ms, .. }
        | FailureSpec::SlowLink { delay_ms, .. } => check_range("delay_ms", delay_ms, 1..=MAX_DURATION_MS),
        FailureSpec::FlappingLink { down_ms, up_ms, .. } => {
            check_range("down_ms", down_ms, MIN_PHASE_MS..=MAX_DURATION_MS)?;
            check_range("up_ms", up_ms, MIN_PHASE_MS..=MAX_DURATION_MS)
        }
        FailureSpec::Reconnect { clients } => check_range("clients", clients, 1..=MAX_CLIENTS),
        FailureSpec::LossyNetwork { percent, .. } => check_range("percent", percent, 1..=MAX_LOSS_PERCENT),
        FailureSpec::FullDisk(_)
        | FailureSpec::LostDisk(_)
        | FailureSpec::Crash(_)
        | FailureSpec::PowerOff(_)
        | FailureSpec::Pause(_)
        | FailureSpec::CutOff(_)
        | FailureSpec::CutIncoming(_)
        | FailureSpec::ResetLink(_)
        | FailureSpec::CutLink(_)
        | FailureSpec::PauseClient(_) => Ok(()),
    }
}

fn check_range(field: &'static str, value: u32, allowed: RangeInclusive<u32>) -> Result<(), TimedFaultError> {
    if allowed.contains(&value) { Ok(()) } else { Err(TimedFaultError::OutOfRange { field, allowed }) }
}

fn millis(ms: u32) -> Duration {
    Duration::from_millis(ms.into())
}
