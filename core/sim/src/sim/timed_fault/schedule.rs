//! Begins and ends timed faults. If two of them affect the same server or link, it recovers when both have ended.

use super::description::{FailureSpec, FaultSpec, TimedFaultError};
use super::impairment::Impairment;
use super::released::{Failure, TimedFault};
use crate::sim::World;
use crate::sim::command::Command;
use crate::sim::command::fault::MAX_DURATION_MS;
use crate::sim::deployment::MAX_CLIENTS;
use crate::sim::queue::{Due, Queue};
use crate::sim::view::Place;
use alloc::vec::Vec;
use core::ops::RangeInclusive;
use core::time::Duration;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::time::Instant;

/// The largest share of packets that a link can lose.
pub const MAX_LOSS_PERCENT: u32 = 90;

const MAX_FAULTS: usize = 50;

/// The latest beginning and the longest duration: an hour.
const MAX_TIME_MS: u32 = 3_600_000;

/// A timed fault that has not ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScheduledFault {
    /// What fails.
    pub failure: FailureSpec,
    /// The same, or the nearest failure that the released type has.
    pub what: Failure,
    /// When it begins.
    pub begins: Instant,
    /// When it ends by itself.
    pub ends: Option<Instant>,
    /// False before it begins, and while a flapping link works.
    is_in_effect: bool,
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
            begun.extend(fault.is_in_effect.then(|| fault.failure.clone()));
            if let Some(at) = fault.next_change {
                queue.push(at, Due::TimedFault { at });
            }
        }

        self.0.retain(|fault| !(fault.is_in_effect && fault.failure.is_momentary()));
        begun
    }
}

impl World {
    /// Schedules a timed fault, between two events. Like a command, it is part of what determines a run.
    ///
    /// # Errors
    /// Why it was refused; the world is then as it was.
    pub fn add_fault(&mut self, fault: &FaultSpec) -> Result<(), TimedFaultError> {
        check_numbers(fault)?;
        self.check_failure(&fault.what)?;

        let begins = self.now + millis(fault.after_ms);
        let ends = fault.for_ms.map(|ms| begins + millis(ms));
        let (failure, what) = (fault.what.clone(), Failure::nearest(&fault.what));
        self.schedule.0.push(ScheduledFault {
            failure,
            what,
            begins,
            ends,
            is_in_effect: false,
            next_change: Some(begins),
        });

        if begins == self.now {
            self.on_timed_fault();
        } else {
            self.queue.push(begins, Due::TimedFault { at: begins });
        }
        Ok(())
    }

    /// Like [`World::add_fault`].
    ///
    /// # Errors
    /// Like [`World::add_fault`].
    pub fn inject(&mut self, fault: &TimedFault) -> Result<(), TimedFaultError> {
        self.add_fault(&fault.clone().into())
    }

    pub(crate) fn end_timed_fault(&mut self, index: usize) -> Result<(), TimedFaultError> {
        if index >= self.schedule.0.len() {
            return Err(TimedFaultError::NotScheduled(index));
        }

        let before = self.impairments();
        self.schedule.0.remove(index);
        self.end_impairments(&before);
        Ok(())
    }

    /// The timed faults that have not ended, in the order of injection.
    pub fn timed_faults(&self) -> &[ScheduledFault] {
        &self.schedule.0
    }

    fn check_failure(&self, failure: &FailureSpec) -> Result<(), TimedFaultError> {
        if self.schedule.0.len() >= MAX_FAULTS {
            return Err(TimedFaultError::TooMany(MAX_FAULTS));
        }
        if let Some(location) = failure.locations().iter().find(|location| self.nodes_at(location).is_empty()) {
            return Err(TimedFaultError::Unknown(location.clone()));
        }

        match failure {
            FailureSpec::Reconnect { .. } if self.deployed.is_none() => Err(TimedFaultError::NoDeployment),
            FailureSpec::PauseClient(client) if self.client_is_over(*client) => {
                Err(TimedFaultError::UnknownClient(*client))
            }
            FailureSpec::ResetLink(between) if self.links_between(between).is_empty() => Err(TimedFaultError::NoEffect),
            _ if !failure.is_momentary() && self.impairments_of(failure).0.is_empty() => Err(TimedFaultError::NoEffect),
            _ => Ok(()),
        }
    }

    /// Begins, changes and ends the faults that are due.
    pub(in crate::sim) fn on_timed_fault(&mut self) -> (Place, bool) {
        let before = self.impairments();
        let begun = self.schedule.advance(self.now, &mut self.queue);

        self.end_impairments(&before);
        for failure in &begun {
            self.begin_failure(failure);
        }
        (self.first_place(), false)
    }

    fn begin_failure(&mut self, failure: &FailureSpec) {
        match failure {
            FailureSpec::ResetLink(between) => self.reset_link(between),
            FailureSpec::Reconnect { clients } => self.reconnect_load(*clients),
            lasting => {
                let (own, _) = self.impairments_of(lasting);
                for (impairment, size) in self.impairments().iter().filter(|(one, _)| own.contains(one)) {
                    self.impair(*impairment, *size, own.contains(&impairment.reversed()));
                }
            }
        }
    }

    /// Ends the timed faults that a command has repaired.
    pub(in crate::sim) fn end_repaired_faults(&mut self, command: &Command) {
        if self.schedule.0.is_empty() {
            return;
        }
        let before = self.impairments();
        let mut faults = core::mem::take(&mut self.schedule.0);
        faults.retain(|fault| !self.is_repaired(fault, command));
        self.schedule.0 = faults;
        self.end_impairments(&before);
    }

    fn is_repaired(&self, fault: &ScheduledFault, command: &Command) -> bool {
        // Only one command repairs the links of clients. Otherwise they recover with the rest of their fault.
        let (mut impairments, _) = self.impairments_of(&fault.failure);
        impairments.retain(|impairment| !impairment.is_on_client_link());

        if fault.is_in_effect && !impairments.is_empty() {
            !impairments.iter().any(|impairment| self.has(*impairment))
        } else {
            fault.begins <= self.now && *command == Command::HealAll
        }
    }

    /// What all faults in effect cause together. Of two delays, the longer one counts.
    fn impairments(&self) -> BTreeMap<Impairment, u32> {
        let mut all = BTreeMap::new();
        for fault in self.schedule.0.iter().filter(|fault| fault.is_in_effect) {
            let (impairments, size) = self.impairments_of(&fault.failure);
            for impairment in impairments {
                let largest = all.entry(impairment).or_insert(size);
                *largest = size.max(*largest);
            }
        }
        all
    }

    /// Ends or reduces the impairments of `before` whose faults are no longer in effect.
    fn end_impairments(&mut self, before: &BTreeMap<Impairment, u32>) {
        let after = self.impairments();
        let ends = |impairment| before.contains_key(&impairment) && !after.contains_key(&impairment);
        for (impairment, size) in before.iter().rev() {
            match after.get(impairment) {
                None => self.end_impairment(*impairment, ends(impairment.reversed())),
                Some(smaller) if smaller < size => self.impair(*impairment, *smaller, false),
                Some(_) => {}
            }
        }
    }
}

fn check_numbers(fault: &FaultSpec) -> Result<(), TimedFaultError> {
    let check = |field, value: u32, allowed: RangeInclusive<u32>| {
        if allowed.contains(&value) { Ok(()) } else { Err(TimedFaultError::OutOfRange { field, allowed }) }
    };
    check("after_ms", fault.after_ms, 0..=MAX_TIME_MS)?;
    check("for_ms", fault.for_ms.unwrap_or(1), 1..=MAX_TIME_MS)?;

    match fault.what {
        FailureSpec::SlowDisk { delay_ms, .. }
        | FailureSpec::SlowNetwork { delay_ms, .. }
        | FailureSpec::SlowLink { delay_ms, .. } => check("delay_ms", delay_ms, 1..=MAX_DURATION_MS),
        FailureSpec::FlappingLink { down_ms, up_ms, .. } => {
            check("down_ms", down_ms, 10..=MAX_DURATION_MS).and(check("up_ms", up_ms, 10..=MAX_DURATION_MS))
        }
        FailureSpec::Reconnect { clients } => check("clients", clients, 1..=MAX_CLIENTS),
        FailureSpec::LossyNetwork { percent, .. } => check("percent", percent, 1..=MAX_LOSS_PERCENT),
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

fn millis(ms: u32) -> Duration {
    Duration::from_millis(ms.into())
}
