//! The summary of an incident.

use crate::texts::Texts;
use zebu_core::protocol_event::StandDown;
use zebu_live::incidents::{Entry, Event, Incident, Kind, Writes};

/// What kind of incident it was.
pub fn title(t: &Texts, incident: &Incident) -> String {
    match &incident.kind {
        Kind::Election { leader, epoch } => t.fill("incident.election", &[("id", leader), ("epoch", epoch)]),
        Kind::NoLeader if incident.writes == Writes::Unknown => t.t("incident.no-answer"),
        Kind::NoLeader => t.t("incident.no-leader"),
        Kind::Lost(id) if matches!(incident.first.event, Event::Unreachable { .. }) => {
            t.fill("incident.unreachable", &[("id", id)])
        }
        Kind::Lost(id) => t.fill("incident.lost", &[("id", id)]),
        Kind::Started(id) => t.fill("incident.started", &[("id", id)]),
        Kind::Expiry => t.fill("incident.expiry", &[("n", &incident.expired)]),
        Kind::SlowSyncs { server, longest_ms } => {
            t.fill("incident.slow-syncs", &[("id", server), ("time", &length(t, (*longest_ms).into()))])
        }
        Kind::Reconfiguration { voters, observers } => {
            let key = if observers.is_empty() { "incident.voters" } else { "incident.members" };
            t.fill(key, &[("voters", &t.ids(voters)), ("observers", &t.ids(observers))])
        }
    }
}

/// What a server has seen.
pub fn entry(t: &Texts, entry: &Entry) -> String {
    let about = |key: &str, other: &dyn std::fmt::Display| t.fill(key, &[("id", &entry.server), ("other", other)]);
    match &entry.event {
        Event::Started => about("incident.saw.started", &""),
        Event::Serving { .. } => about("incident.saw.serving", &""),
        Event::StoppedServing { leader: Some(leader), why: Some(why), .. } => about(stop_key(*why), leader),
        Event::StoppedServing { .. } => about("incident.saw.stopped", &""),
        Event::Unreachable { .. } => about("incident.saw.unreachable", &""),
        Event::LearnerLost(learner) => about("incident.saw.lost", learner),
        Event::LearnerJoined(learner) => about("incident.saw.joined", learner),
        Event::SessionsExpired { .. } => about("incident.saw.expired", &""),
        Event::SlowSync { took_ms } => about("incident.saw.slow-sync", &length(t, (*took_ms).into())),
        Event::Reconfigured { version, .. } => about("incident.saw.reconfigured", version),
    }
}

fn stop_key(why: StandDown) -> &'static str {
    match why {
        StandDown::LeaderGone | StandDown::LeaderUnreachable => "incident.saw.leader-gone",
        StandDown::LeaderSilent => "incident.saw.leader-silent",
        StandDown::LostQuorum | StandDown::NoQuorumInTime => "incident.saw.lost-quorum",
        StandDown::DiskHangs => "incident.saw.disk-hangs",
        StandDown::Reconfigured => "incident.saw.new-role",
        StandDown::CounterUsedUp => "incident.saw.counter",
        StandDown::LeaderViolation
        | StandDown::StaleLeader
        | StandDown::CannotTruncate
        | StandDown::LeaderNotEstablished
        | StandDown::NotLeading
        | StandDown::OtherLeader => "incident.saw.stopped",
    }
}

/// What it meant for writes. `from` is its start in words, and `now_ms` the end of what is known.
pub fn writes(t: &Texts, incident: &Incident, from: &str, now_ms: i64) -> String {
    let key = match (incident.writes, incident.to_ms) {
        (Writes::LeaderStayed, _) => "incident.writes.stayed",
        (Writes::Unknown, _) => "incident.writes.unknown",
        (Writes::Failed | Writes::FailedAtMost, None) => "incident.writes.failing",
        (Writes::Failed, Some(_)) => "incident.writes.failed",
        (Writes::FailedAtMost, Some(_)) => "incident.writes.at-most",
    };
    let time = length(t, incident.to_ms.unwrap_or(now_ms).saturating_sub(incident.from_ms));
    t.fill(key, &[("time", &time), ("from", &from)])
}

/// A length of time from milliseconds to hours.
pub fn length(t: &Texts, ms: i64) -> String {
    let ms = ms.max(0).unsigned_abs();
    match ms / 60_000 {
        0 | 1 => t.duration(ms * 1000),
        minutes @ 2..120 => t.fill("time.minutes", &[("n", &minutes)]),
        minutes => t.fill("time.hours", &[("n", &(minutes / 60))]),
    }
}
