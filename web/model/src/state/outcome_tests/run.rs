//! Plays one run with random actions to its end, at which all is repaired and at rest.

use super::person::{self, Person};
use super::reading::Reader;
use crate::history::driver::Driver;
use crate::history::outcomes::Outcome;
use crate::history::preparation;
use crate::history::timeline::Timeline;
use crate::settings::{free_setup, new_world};
use std::time::Duration;
use zebu_core::scenario::Setup;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::command::Command;
use zebu_core::sim::trace::{TraceEvent, TraceRecord};
use zebu_core::sim::view::{TransactionCache, WorldView};

const ACTIONS: usize = 30;

/// Longer than a failover, and than the timeout of a session.
const REST: Duration = Duration::from_secs(8);

pub(super) struct Run {
    pub timeline: Timeline,
    pub person: Person,
    pub reader: Reader,
    /// The number of outcomes that the preparation has had.
    prepared: usize,
    cache: TransactionCache,
}

/// Three to seven voters, sometimes with an observer.
pub(super) fn setup(seed: u64) -> Setup {
    let servers = 3 + u32::try_from(seed % 5).unwrap();
    free_setup(WorldSpec { seed, servers, observers: u32::from(seed.is_multiple_of(7)), ..new_world() })
}

impl Run {
    pub fn play(seed: u64) -> Run {
        let mut run = Run::new(seed);
        for _ in 0..ACTIONS {
            run.hesitate();
            let view = run.view();
            let command = run.person.command(&view);
            run.give(command);
        }

        run.hesitate();
        for command in person::repairs(&run.view()) {
            run.give(command);
        }
        run.wait(REST);
        run
    }

    fn new(seed: u64) -> Run {
        let mut timeline = Timeline::new(Driver::of(&setup(seed)));
        // Released links begin before the first election.
        if !seed.is_multiple_of(8) {
            preparation::play(&mut timeline);
        }

        let reader = Reader::new(timeline.world().view());
        let prepared = timeline.history().outcomes().all().len();
        Run { timeline, person: Person::new(seed), reader, prepared, cache: TransactionCache::default() }
    }

    /// Those after the preparation.
    pub fn outcomes(&self) -> &[Outcome] {
        &self.timeline.history().outcomes().all()[self.prepared..]
    }

    /// Lets the next action come at once, within a write, within an election, or after a timeout.
    fn hesitate(&mut self) {
        let dice = &mut self.person.dice;
        let (moves, millis) = match dice.below(8) {
            0 => (0, 0),
            1..=3 => (dice.between(1, 14), 0),
            4 | 5 => (dice.between(15, 120), 0),
            6 => (0, dice.between(50, 600)),
            _ => (0, dice.between(600, 3000)),
        };
        for _ in 0..moves {
            self.step();
        }
        self.wait(Duration::from_millis(millis));
    }

    fn wait(&mut self, time: Duration) {
        let end = self.timeline.world().now() + time;
        while self.timeline.world().now() < end && self.step() {}
    }

    /// False if nothing will ever happen.
    fn step(&mut self) -> bool {
        let Some(step) = self.timeline.step() else { return false };
        // A view after every heartbeat would take most of the time.
        if !step.records.iter().all(is_heartbeat) {
            self.read();
        }
        true
    }

    fn give(&mut self, command: Command) {
        // The reader compares two views, so the first must be fresh.
        self.read();
        if self.timeline.command(command).is_ok() {
            self.read();
        }
    }

    fn read(&mut self) {
        let view = self.view();
        self.reader.read(self.timeline.moment(), view);
    }

    fn view(&mut self) -> WorldView {
        self.timeline.world().view_with(Vec::new(), &mut self.cache)
    }
}

fn is_heartbeat(record: &TraceRecord) -> bool {
    matches!(&record.event, TraceEvent::Sent { message, .. } | TraceEvent::Delivered { message, .. } if message.kind.is_ping())
}
