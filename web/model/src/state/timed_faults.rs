//! The captions of faults with a size and a duration.

use crate::history::event_index::Entry;
use crate::history::waves::Wave;
use crate::state::playback::Playback;
use crate::texts::{Caption, Key, Texts, failures};
use std::time::Duration;
use zebu_core::scenario::RunAction;
use zebu_core::sim::trace::TraceEvent;

/// After this time, an event is of less interest than a fault that is still to come.
const OLD_NEWS: Duration = Duration::from_millis(500);

/// The caption of a paused run in which nothing happens until the next timed fault.
pub(super) fn coming(playback: &Playback, texts: &Texts, last_event: Option<&Entry>) -> Option<Caption> {
    let now = playback.timeline.world().now();
    let first = playback.timed_faults().iter().min_by_key(|fault| fault.begins).filter(|fault| fault.begins > now)?;
    // A deployment only has to start before its failure, and that is no news.
    let has_news = playback.deployment().is_none() && last_event.is_some_and(|entry| now.since(entry.at) < OLD_NEWS);
    if playback.player.is_playing() || has_news {
        return None;
    }

    let time = texts.duration(first.begins.0 - now.0);
    let what = failures::describe(texts, &first.failure);
    let text = texts.fill(Key::TimedComing, &[("time", &time), ("what", &what)]);
    Some(Caption { text, why: texts.t(Key::TimedComingWhy) })
}

/// Names the timed faults that begin with this wave. Its event is about only one of their servers or links.
pub(super) fn beginning_with(playback: &Playback, texts: &Texts, wave: &Wave) -> Option<String> {
    let is_fault = matches!(
        *wave.event,
        TraceEvent::Command { .. } | TraceEvent::Stopped { .. } | TraceEvent::Paused { .. } | TraceEvent::Space { .. }
    );
    let is_by_hand = playback
        .timeline
        .commands()
        .iter()
        .rfind(|(at, _)| *at == wave.moment)
        .is_some_and(|(_, last)| !matches!(last, RunAction::Inject(_)));
    if !is_fault || is_by_hand {
        return None;
    }

    let begun = playback.timed_faults().iter().filter(|fault| fault.begins == wave.at);
    let names: Vec<String> = begun.map(|fault| failures::describe(texts, &fault.failure)).collect();
    (!names.is_empty()).then(|| texts.fill(Key::TimedBegins, &[("what", &names.join(" · "))]))
}
