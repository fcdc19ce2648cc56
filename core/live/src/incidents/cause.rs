//! Finds what has stopped the writes. A server is named only for what was seen of itself, since each side of a cut link
//! reports the other as lost.

use super::{CAUSE_MS, Entry, Event, Incident, Kind, TOGETHER_MS, Witness, Writes};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use zebu_protocol::id::ServerId;
use zebu_protocol::protocol_event::StandDown;

/// A server that still worked so many milliseconds into an outage has not caused it by going away.
const STILL_THERE_MS: i64 = 1000;

/// Why writes failed or waited.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// These servers had stopped answering, or have started anew since.
    Gone(Vec<ServerId>),
    /// The disks of these servers were slow, or hung.
    Disks(Vec<ServerId>),
    Reconfiguration,
    /// This leader and its followers have lost each other. The fault may be on either side, or between them.
    Contact(ServerId),
}

/// The cause of an outage or a stall. The entries are in order of time.
pub(super) fn find(incident: &Incident, entries: &[Entry], witnesses: &[Witness]) -> Option<Cause> {
    if incident.writes == Writes::Unknown || !(incident.is_outage() || incident.kind == Kind::Stall) {
        return None;
    }

    let position = |at_ms: i64| entries.partition_point(|entry| entry.at_ms < at_ms);
    let since = |before_ms: i64| {
        let end = position(incident.until_ms().saturating_add(TOGETHER_MS));
        entries.get(position(incident.from_ms.saturating_sub(before_ms))..end).unwrap_or_default()
    };
    let leader = entries[..position(incident.from_ms)].iter().rev().find_map(|entry| match entry.event {
        Event::Serving { leader } => leader.map(|(leader, _)| leader),
        _ => None,
    });

    let has_stopped = |reason| since(TOGETHER_MS).iter().any(|entry| has_stopped_for(entry, reason));
    let mut gone = gone(incident, since(CAUSE_MS), witnesses);
    if let Some(leader) = leader
        && has_ended(leader, incident, witnesses)
    {
        gone.insert(leader, incident.from_ms);
    }
    let gone = to_blame(&gone, incident, leader, witnesses);
    let disks: BTreeSet<ServerId> =
        since(0).iter().filter(|entry| is_about_disk(entry)).map(|one| one.server).collect();
    if !gone.is_empty() {
        Some(Cause::Gone(gone))
    } else if !disks.is_empty() {
        Some(Cause::Disks(disks.into_iter().collect()))
    } else if has_stopped(StandDown::Reconfigured) {
        Some(Cause::Reconfiguration)
    } else if incident.is_outage() && !has_stopped(StandDown::CounterUsedUp) {
        leader.map(Cause::Contact)
    } else {
        None
    }
}

/// The servers that were gone, and since when.
///
/// An operator may restart a healthy server during an outage, so what counts is when a server was last there.
fn gone(incident: &Incident, entries: &[Entry], witnesses: &[Witness]) -> BTreeMap<ServerId, i64> {
    let limit_ms = incident.from_ms.saturating_add(STILL_THERE_MS).min(incident.until_ms());

    let mut gone = BTreeMap::new();
    for Entry { at_ms, since_ms, server, event, .. } in entries {
        let is_gone = match event {
            Event::Unreachable { .. } => since_ms.unwrap_or(*at_ms) <= limit_ms,
            Event::Started => {
                *at_ms <= incident.until_ms() && !has_run_on(*server, incident.from_ms, limit_ms, witnesses)
            }
            _ => false,
        };

        if is_gone {
            gone.entry(*server).or_insert(*at_ms);
        } else if matches!(event, Event::Serving { .. }) && *at_ms < incident.from_ms {
            gone.remove(server);
        }
    }
    gone
}

/// Whether a server's process ended with the outage, and another one has followed. An election is quicker than a restart.
fn has_ended(server: ServerId, incident: &Incident, witnesses: &[Witness]) -> bool {
    let limit_ms = incident.from_ms.saturating_add(STILL_THERE_MS);
    let soon = incident.from_ms..=incident.until_ms().saturating_add(CAUSE_MS);

    let has_started = processes(server, witnesses).any(|one| soon.contains(&one.from_ms));
    has_started && !has_run_on(server, incident.from_ms, limit_ms, witnesses)
}

/// Whether one process of a server ran through all of this time.
fn has_run_on(server: ServerId, from_ms: i64, to_ms: i64, witnesses: &[Witness]) -> bool {
    processes(server, witnesses).any(|one| one.from_ms <= from_ms && one.to_ms > to_ms)
}

fn processes(server: ServerId, witnesses: &[Witness]) -> impl Iterator<Item = &Witness> {
    witnesses.iter().filter(move |one| one.server == server && !one.is_sampled)
}

/// Writes went on after a follower had gone earlier, and perhaps only the lab had lost it. Such followers are the cause
/// only if nobody else is, and they are many: samples show late that their leader has given up.
fn to_blame(
    gone: &BTreeMap<ServerId, i64>,
    incident: &Incident,
    leader: Option<ServerId>,
    witnesses: &[Witness],
) -> Vec<ServerId> {
    let began_ms = incident.from_ms.saturating_sub(TOGETHER_MS);
    let is_last = |server: &ServerId| Some(*server) == leader || gone[server] >= began_ms;
    let last: Vec<ServerId> = gone.keys().copied().filter(is_last).collect();

    let known: BTreeSet<ServerId> = witnesses.iter().map(|one| one.server).collect();
    if last.is_empty() && gone.len() * 2 >= known.len() { gone.keys().copied().collect() } else { last }
}

fn is_about_disk(entry: &Entry) -> bool {
    matches!(entry.event, Event::SlowSync { .. }) || has_stopped_for(entry, StandDown::DiskHangs)
}

fn has_stopped_for(entry: &Entry, reason: StandDown) -> bool {
    matches!(entry.event, Event::StoppedServing { why, .. } if why == Some(reason))
}
