//! Exports a run for other tools: JSON, ShiViz, Mermaid.

use std::fmt::Write;
use zebu_core::collections::{BTreeMap, order};
use zebu_core::sim::trace::{TraceEvent, TraceRecord};
use zebu_core::sim::view::Place;
use zebu_scenario_file::saved_run::SavedRun;

/// The messages in a Mermaid diagram: more can't be read.
const MERMAID_MESSAGES: usize = 200;

/// The run as JSON, and everything that happened in it: microseconds, the number of the event, words.
pub fn json(run: &SavedRun, records: &[TraceRecord]) -> String {
    let event = |r: &TraceRecord| serde_json::json!({ "at": r.at.0, "n": r.event_number, "what": line(&r.event) });
    let events: Vec<serde_json::Value> = records.iter().map(event).collect();
    let mut whole = run.to_file();
    whole["events"] = events.into();

    let mut text = serde_json::to_string_pretty(&whole).unwrap_or_default();
    text.push('\n');
    text
}

/// A name without spaces.
fn host(place: Place) -> String {
    match place {
        Place::Server(id) => format!("server{id}"),
        Place::Client(id) => format!("client{id}"),
    }
}

/// Where something happened, and the message in it: sent here, or arrived here.
enum ExportedEvent {
    Sent(u64),
    Arrived(u64),
    Local,
}

/// An event as `zebu sim --trace` prints it.
fn line(event: &TraceEvent) -> String {
    event.to_string()
}

fn happening(event: &TraceEvent) -> Option<(Place, ExportedEvent)> {
    let server = |id| Some((Place::Server(id), ExportedEvent::Local));
    match event {
        TraceEvent::Sent { id, from, .. } => Some((*from, ExportedEvent::Sent(*id))),
        TraceEvent::Delivered { id, to, .. } => Some((*to, ExportedEvent::Arrived(*id))),
        TraceEvent::Started { server: id }
        | TraceEvent::Stopped { server: id, .. }
        | TraceEvent::Halted { server: id, .. }
        | TraceEvent::Paused { server: id }
        | TraceEvent::Resumed { server: id }
        | TraceEvent::Note { server: id, .. }
        | TraceEvent::Synced { server: id, .. } => server(*id),
        TraceEvent::Asked { client, .. } | TraceEvent::Answered { client, .. } => {
            Some((Place::Client(*client), ExportedEvent::Local))
        }
        _ => None,
    }
}

/// A log for ShiViz with its default parser: a host and its vector clock, then the event on a separate line.
pub fn shiviz(records: &[TraceRecord]) -> String {
    let mut clocks: BTreeMap<Place, BTreeMap<Place, u64>> = BTreeMap::new();
    let mut messages: BTreeMap<u64, BTreeMap<Place, u64>> = BTreeMap::new();
    let mut out = String::new();
    for record in records {
        let Some((place, what)) = happening(&record.event) else { continue };
        let sent = match what {
            ExportedEvent::Arrived(id) => messages.remove(&id),
            _ => None,
        };
        let clock = clocks.entry(place).or_default();
        for (of, n) in sent.into_iter().flatten() {
            let known = clock.entry(of).or_default();
            *known = n.max(*known);
        }
        *clock.entry(place).or_default() += 1;
        if let ExportedEvent::Sent(id) = what {
            messages.insert(id, clock.clone());
        }
        let parts: Vec<String> = clock.iter().map(|(of, n)| format!("\"{}\":{n}", host(*of))).collect();
        let event = line(&record.event).replace('\n', " ");
        // Writing into a string never fails.
        let _ = writeln!(out, "{} {{{}}}\n{event}", host(place), parts.join(","));
    }
    out
}

/// The last messages as a sequence diagram for Mermaid, without heartbeats.
pub fn mermaid(records: &[TraceRecord]) -> String {
    let plain = |text: &str| text.replace([';', '#', '\n', ':'], " ");
    let mut lines: Vec<(Place, Place, String)> = Vec::new();
    for record in records {
        match &record.event {
            TraceEvent::Delivered { from, to, message, .. } if !message.kind.is_ping() => {
                let (kind, label) = (message.kind, &message.subject.label());
                lines.push((*from, *to, format!("{}->>{}: {kind} {}", host(*from), host(*to), plain(label))));
            }
            TraceEvent::Lost { from, to, kind, .. } if !kind.is_ping() => {
                lines.push((*from, *to, format!("{}-x{}: {kind}", host(*from), host(*to))));
            }
            _ => {}
        }
    }
    let last = lines.get(lines.len().saturating_sub(MERMAID_MESSAGES)..).unwrap_or_default();
    let mut places: Vec<Place> = last.iter().flat_map(|(from, to, _)| [*from, *to]).collect();
    order::sort(&mut places);
    places.dedup();
    let mut out = String::from("sequenceDiagram\n");
    for place in places {
        let _ = writeln!(out, "    participant {}", host(place));
    }
    for (_, _, line) in last {
        let _ = writeln!(out, "    {}", line.trim_end());
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::driver::Driver;
    use crate::history::timeline::Timeline;
    use zebu_core::sim::WorldSpec;

    fn records(moves: usize) -> Vec<TraceRecord> {
        let mut t = Timeline::new(Driver::free(WorldSpec::default()));
        (0..moves).flat_map(|_| t.step().unwrap().records).collect()
    }

    #[test]
    fn shiviz_gets_clocks_that_only_grow_and_know_what_caused_what() {
        let text = shiviz(&records(600));
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines.len() % 2, 0);
        let mut last: BTreeMap<String, BTreeMap<String, u64>> = BTreeMap::new();
        for pair in lines.chunks(2) {
            let (name, clock) = pair[0].split_once(' ').unwrap();
            let clock: BTreeMap<String, u64> = serde_json::from_str(clock).unwrap();
            let before = last.entry(name.into()).or_default();
            assert_eq!(clock[name], before.get(name).unwrap_or(&0) + 1, "{pair:?}");
            assert!(before.iter().all(|(of, n)| clock[of] >= *n));
            assert!(!pair[1].is_empty());
            *before = clock;
        }
        // No vector clock is ahead of the host's own.
        for clock in last.values() {
            assert!(clock.iter().all(|(of, n)| *n <= last[of][of]));
        }
        assert!(last.len() == 5 && last.values().any(|c| c.len() > 1));
    }

    #[test]
    fn mermaid_draws_the_messages() {
        let text = mermaid(&records(300));
        assert!(text.starts_with("sequenceDiagram\n    participant server1\n"), "{text}");
        assert!(text.contains("->>") && !text.contains("PING"));
        assert!(text.lines().count() <= MERMAID_MESSAGES + 20);
    }
}
