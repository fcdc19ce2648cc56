//! What every part of a world works with: the time, the queue of events, the trace and the checks.

mod model;

use crate::sim::Next;
use crate::sim::check::Checks;
use crate::sim::model::Model;
use crate::sim::options::Options;
use crate::sim::queue::Queue;
use crate::sim::rule::Rule;
use crate::sim::trace::{TraceEvent, TraceRecord};
use crate::sim::view::Place;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;

#[derive(Clone)]
pub(crate) struct Context {
    pub options: Options,
    pub now: Instant,
    /// The number of events so far.
    pub executed: u64,
    pub queue: Queue,
    /// Random numbers for everything but the network and the servers, which have generators of their own.
    pub rng: Rng,
    pub checks: Checks,
    /// The reference model that checks all answers to clients, if wanted.
    pub model: Option<Box<Model>>,
    pub sweep: SweepState,
    records: Vec<TraceRecord>,
}

/// What the parts know about the driver of a sweep.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SweepState {
    /// The world has no sweep, the sweep has ended, or its driver is acting at this moment.
    Off,
    /// The driver is in the phase with faults, and waits for its next fault or request.
    Faults,
    /// The driver waits, before or after the phase with faults.
    Calm,
}

/// What a part reports about an event that it has handled.
#[derive(Clone, Copy)]
pub(crate) struct Handled {
    pub place: Place,
    /// It is a heartbeat or another event of little interest.
    pub quiet: bool,
}

impl Handled {
    pub fn quiet(place: Place) -> Handled {
        Handled { place, quiet: true }
    }

    pub fn notable(place: Place) -> Handled {
        Handled { place, quiet: false }
    }
}

impl Context {
    pub fn new(options: Options, servers: &[ServerId], rng: Rng) -> Context {
        Context {
            checks: Checks::new(&options.spec, servers),
            options,
            now: Instant::ZERO,
            executed: 0,
            queue: Queue::default(),
            rng,
            model: None,
            sweep: SweepState::Off,
            records: Vec::new(),
        }
    }

    /// Moves the time to the next event, and takes that from the queue.
    pub(super) fn advance_to(&mut self, at: Instant, next: Next) {
        self.now = self.now.max(at);
        if matches!(next, Next::Queued(_)) {
            self.queue.pop();
        }
    }

    /// Adds an event to the trace. `event` is only called if the world has a trace.
    pub fn record(&mut self, event: impl FnOnce() -> TraceEvent) {
        if self.options.spec.trace {
            self.records.push(TraceRecord { at: self.now, event_number: self.executed, event: event() });
        }
    }

    pub fn take_trace(&mut self) -> Vec<TraceRecord> {
        core::mem::take(&mut self.records)
    }

    /// Notes a violation that was found outside `Checks`, and adds it to the trace at once.
    pub fn violate(&mut self, rule: Rule, why: String) {
        self.checks.violate(rule, why);
        self.report_violations();
    }

    /// Adds the violations that were found since the last call to the trace.
    pub fn report_violations(&mut self) {
        if self.checks.has_new_violations() {
            for (rule, detail) in self.checks.take_new_violations() {
                self.record(|| TraceEvent::Violation { rule, detail });
            }
        }
    }

    pub fn is_broken(&self) -> bool {
        self.checks.first().is_some()
    }

    /// From now on, also checks expiring sessions, stuck learners and the lengths of queues (see `servers/limits.rs`),
    /// and the invariant `RealTimeOrder`.
    pub fn enable_limit_checks(&mut self) {
        self.checks.enable_limits();
    }

    /// From now on, keeps a ledger of what clients have learned from their responses, to check the invariant
    /// `ObjectsHold`.
    pub fn enable_ledger(&mut self) {
        self.checks.ledger = Some(Default::default());
    }
}
