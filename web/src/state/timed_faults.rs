//! Faults with a size and a duration.

use crate::history::event_index::Entry;
use crate::history::intervention::Intervention;
use crate::state::State;
use crate::texts::failures;
use zebu_core::sim::timed_fault::{FaultCommand, ScheduledFault};
use zebu_core::sim::trace::TraceEvent;

impl State {
    /// Real servers, other protocols and puzzles don't. The first screen keeps its menus short.
    pub fn takes_timed_faults(&self) -> bool {
        let driver = self.timeline.driver();
        driver.world().simulation().is_some() && driver.referee().is_none() && self.welcome.is_none()
    }

    /// The timed faults that have not ended.
    pub fn timed_faults(&self) -> &[ScheduledFault] {
        self.timeline.world().simulation().map_or(&[], |world| world.timed_faults())
    }

    /// Returns whether it was accepted.
    pub(super) fn fault_command(&mut self, command: FaultCommand) -> bool {
        let result = self.timeline.fault_command(command);
        match &result {
            Ok(records) => {
                (self.notice, self.menu) = (None, None);
                self.intervened(records);
            }
            Err(error) => self.notify("timed.refused", vec![("why", failures::refusal(&self.texts, error))]),
        }
        result.is_ok()
    }

    /// Names the timed faults that begin with this entry. The entry is about only one of their servers or links.
    pub(super) fn timed_faults_of(&self, entry: &Entry) -> Option<String> {
        let is_fault =
            matches!(*entry.what, TraceEvent::Command { .. } | TraceEvent::Stopped { .. } | TraceEvent::Paused { .. });
        let is_by_hand = self
            .timeline
            .commands()
            .iter()
            .rfind(|(at, _)| *at == entry.event)
            .is_some_and(|(_, last)| !matches!(last, Intervention::Timed(FaultCommand::Inject(_))));

        let begun = self.timed_faults().iter().filter(|fault| is_fault && !is_by_hand && fault.begins == entry.at);
        let names: Vec<String> = begun.map(|fault| failures::describe(&self.texts, &fault.what)).collect();
        (!names.is_empty()).then(|| names.join(" · "))
    }
}
