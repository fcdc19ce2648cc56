//! A copy of a run that goes ahead of it. Runs are deterministic, so it shows what will happen.

use crate::history::driver::{Driver, Moved};
use crate::history::load::without_routine;
use crate::history::story::Story;
use crate::history::waves::Wave;
use std::collections::VecDeque;
use zebu_core::collections::BTreeSet;
use zebu_core::scenario::RunAction;
use zebu_core::sim::trace::{TraceEvent, TraceRecord};

pub struct Ahead {
    driver: Driver,
    moment: u64,
    /// Commands that were given later on this branch, with their moments.
    commands: VecDeque<(u64, RunAction)>,
    visible_messages: BTreeSet<u64>,
    story: Story,
}

impl Ahead {
    pub(super) fn new(
        driver: Driver,
        moment: u64,
        commands: Vec<(u64, RunAction)>,
        visible_messages: BTreeSet<u64>,
        story: Story,
    ) -> Ahead {
        Ahead { driver, moment, commands: commands.into(), visible_messages, story }
    }

    /// The run at this moment.
    pub fn driver(&self) -> &Driver {
        &self.driver
    }

    /// Moves up to now.
    pub fn moment(&self) -> u64 {
        self.moment
    }

    /// Whether a message other than a heartbeat is in transit.
    pub fn is_busy(&self) -> bool {
        !self.visible_messages.is_empty()
    }

    /// The next move and its records; `None` when nothing will ever happen without a command.
    pub fn step(&mut self) -> Option<(Moved, Vec<TraceRecord>)> {
        let moved = self.driver.advance()?;
        self.moment += 1;
        let mut records = self.take_records();

        while self.commands.front().is_some_and(|(at, _)| *at <= self.moment) {
            let Some((_, command)) = self.commands.pop_front() else { break };
            if !self.driver.repeat(&command) {
                // The run itself reports it.
                self.commands.clear();
            }
            records.extend(self.take_records());
        }
        Some((moved, without_routine(records, self.driver.world())))
    }

    fn take_records(&mut self) -> Vec<TraceRecord> {
        let records = self.driver.trace();
        listen(&mut self.visible_messages, &records);
        self.story.record(&self.driver, &records, self.moment);
        records
    }

    /// The outcomes since it has left the run.
    #[cfg(test)]
    pub fn outcomes(&self) -> &[crate::history::outcomes::Outcome] {
        self.story.outcomes.all()
    }

    /// The waves that the last move has begun, the weightiest first.
    pub fn new_waves(&self) -> impl Iterator<Item = &Wave> {
        self.story.waves.upto(self.moment).iter().rev().take_while(|wave| wave.moment == self.moment)
    }
}

/// Updates the messages in transit that a viewer sees.
pub(super) fn listen(visible_messages: &mut BTreeSet<u64>, records: &[TraceRecord]) {
    for record in records {
        match &record.event {
            TraceEvent::Sent { id, message, .. } if !message.kind.is_ping() => {
                visible_messages.insert(*id);
            }
            TraceEvent::Delivered { id, .. } | TraceEvent::Lost { id, .. } => {
                visible_messages.remove(id);
            }
            _ => {}
        }
    }
}
