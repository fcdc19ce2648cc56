//! Faults with a size and a duration.

use crate::history::event_index::Entry;
use crate::state::State;
use crate::texts::{Caption, Key, failures};
use std::time::Duration;
use zebu_core::scenario::RunAction;
use zebu_core::sim::timed_fault::{FaultChange, ScheduledFault};
use zebu_core::typed::trace::TraceEvent;

/// After this time, an event is of less interest than a fault that is still to come.
const OLD_NEWS: Duration = Duration::from_millis(500);

impl State {
    /// Real servers, other protocols and puzzles don't. The first screen keeps its menus short.
    pub fn takes_timed_faults(&self) -> bool {
        let driver = self.timeline.driver();
        driver.world().simulation().is_some() && driver.referee().is_none() && self.welcome().is_none()
    }

    /// The timed faults that have not ended.
    pub fn timed_faults(&self) -> &[ScheduledFault] {
        self.timeline.world().simulation().map_or(&[], |world| world.timed_faults())
    }

    /// Returns whether it was accepted.
    pub(super) fn fault_command(&mut self, command: FaultChange) -> bool {
        let result = self.timeline.fault_command(command);
        match &result {
            Ok(records) => {
                (self.notice, self.menu) = (None, None);
                self.intervened(records);
            }
            Err(error) => self.notify(Key::TimedRefused, vec![("why", failures::refusal(&self.texts, error))]),
        }
        result.is_ok()
    }

    /// The caption of a paused run in which nothing happens until the next timed fault.
    pub(super) fn coming_fault(&self) -> Option<Caption> {
        let now = self.timeline.world().now();
        let first = self.timed_faults().iter().min_by_key(|fault| fault.begins).filter(|fault| fault.begins > now)?;
        if self.player.is_playing() || self.caption_entry().is_some_and(|entry| now.since(entry.at) < OLD_NEWS) {
            return None;
        }

        let (time, what) =
            (self.texts.duration(first.begins.0 - now.0), failures::describe(&self.texts, &first.failure));
        let text = self.texts.fill(Key::TimedComing, &[("time", &time), ("what", &what)]);
        Some(Caption { text, why: self.texts.t(Key::TimedComingWhy) })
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
            .is_some_and(|(_, last)| !matches!(last, RunAction::Inject(_)));

        let begun = self.timed_faults().iter().filter(|fault| is_fault && !is_by_hand && fault.begins == entry.at);
        let names: Vec<String> = begun.map(|fault| failures::describe(&self.texts, &fault.failure)).collect();
        (!names.is_empty()).then(|| self.texts.fill(Key::TimedBegins, &[("what", &names.join(" · "))]))
    }
}
