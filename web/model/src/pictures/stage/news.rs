//! What the headline is about, and what is still news.

use super::{LOOK_BACK, StageCanvas};
use crate::action::View;
use crate::history::event_index::Entry;
use crate::history::outcomes::Outcome;
use crate::history::playback::outcome_captions;
use crate::history::waves::Wave;
use crate::islands::Island;
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::{DisplayState, Place};

impl StageCanvas<'_> {
    /// While a message is followed, the headline is about that.
    pub(super) fn told_wave(&self) -> Option<&Wave> {
        self.scene.wave.filter(|_| !self.scene.options.follows)
    }

    /// The island that the headline is about, if it is about one.
    pub(super) fn told_island<'i>(&self, islands: &'i [Island<'i>]) -> Option<&'i Island<'i>> {
        let server = match self.reaction().map(|reaction| reaction.place) {
            Some(Place::Server(followed)) => followed,
            Some(Place::Client(_)) => return None,
            None => self.scene.side?,
        };
        islands.iter().find(|island| has(island, server))
    }

    /// As the headline calls it: by its running servers. `None` unless the network is split.
    pub(super) fn side_name(&self, island: &Island<'_>) -> Option<String> {
        let running = island.servers.iter().filter(|server| server.state != DisplayState::Down && !server.paused);
        let ids: Vec<ServerId> = running.map(|server| server.id).collect();
        if ids.is_empty() || island.servers.len() == self.scene.view.servers.len() {
            return None;
        }
        Some(self.scene.texts.fill(Key::IslandSide, &[("ids", &outcome_captions::side_name(&ids))]))
    }

    /// A passage can have several faults, so what was before the last one is still recent. But it is no news.
    pub(super) fn since_last_fault(&self) -> &[Entry] {
        let recent = self.scene.recent;
        &recent[recent.iter().rposition(|entry| is_fault(&entry.what)).unwrap_or(0)..]
    }

    /// The first moment of what has come of the last request. A fault or a repair begins another story.
    pub(super) fn story_start(&self) -> u64 {
        let past = || self.scene.events.iter().rev().take(LOOK_BACK);
        let recent = self.scene.recent.first().map_or(u64::MAX, |first| first.event);
        // A lesson can take several passages for one request.
        let request = past().find(|entry| matches!(*entry.what, TraceEvent::Asked { .. }));
        let start = request.map_or(recent, |request| request.event.min(recent));
        // A read changes no log, so the enlarged logs keep their last count.
        let start = if self.scene.options.view == View::Logs { 0 } else { start };

        let mut later = past().take_while(|entry| entry.event >= start);
        // A lesson's caption explains the end of a partition by what was committed during it.
        let spans_partition = self.scene.is_passage && self.told_wave().is_none();
        let begins = |event| is_fault(event) || is_return(event) || (repairs_links(event) && !spans_partition);
        later.find(|entry| begins(&entry.what)).map_or(start, |last| last.event + 1)
    }

    /// The outcomes on an island since a moment, newest first.
    pub(super) fn outcomes_since(&self, island: &Island<'_>, start: u64) -> impl Iterator<Item = &Outcome> {
        let outcomes = self.scene.outcomes.iter().rev().take(LOOK_BACK);
        outcomes
            .take_while(move |outcome| outcome.moment >= start)
            .filter(|outcome| outcome.kind.server().is_some_and(|server| has(island, server)))
    }
}

pub(super) fn has(island: &Island<'_>, id: ServerId) -> bool {
    island.servers.iter().any(|server| server.id == id)
}

fn is_fault(event: &TraceEvent) -> bool {
    match event {
        TraceEvent::Command { command } => matches!(command, Command::Partition { .. } | Command::Cut { .. }),
        _ => matches!(event, TraceEvent::Stopped { .. } | TraceEvent::Halted { .. } | TraceEvent::Paused { .. }),
    }
}

fn is_return(event: &TraceEvent) -> bool {
    matches!(event, TraceEvent::Started { .. } | TraceEvent::Resumed { .. })
}

pub(super) fn repairs_links(event: &TraceEvent) -> bool {
    matches!(event, TraceEvent::Command { command: Command::Heal { .. } | Command::HealAll })
}
