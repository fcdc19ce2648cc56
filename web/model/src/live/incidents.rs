//! The summary of an incident.

use crate::texts::captions::not_kept_key;
use crate::texts::{Key, Texts};
use zebu_core::protocol_event::StandDown;
use zebu_live::checkup::Resource;
use zebu_live::incidents::{Cause, Entry, Event, Incident, Kind, RoleChange, SampledRole, Stall, Writes};
use zebu_live::standing::Lack;

/// What users have felt, and why.
pub fn title(t: &Texts, incident: &Incident) -> String {
    let what = match (harm(t, incident), &incident.cause) {
        (Some(harm), Some(why)) => t.fill(Key::IncidentBecause, &[("harm", &harm), ("cause", &cause(t, why))]),
        (Some(harm), None) => harm,
        (None, _) => kind(t, incident),
    };

    if incident.expired == 0 || incident.kind == Kind::Expiry {
        return what;
    }
    t.fill(Key::IncidentAndExpired, &[("what", &what), ("n", &incident.expired)])
}

/// `None` unless writes were seen to fail or wait.
fn harm(t: &Texts, incident: &Incident) -> Option<String> {
    let least_ms = incident.least_ms.unwrap_or(0);
    let kept = incident.kept_clients();
    if kept > 0 && incident.to_ms.is_some() {
        let key = if least_ms > 0 { Key::IncidentHarmKeptAfter } else { Key::IncidentHarmKept };
        return Some(t.fill(key, &[("time", &at_least(t, least_ms)), ("n", &kept)]));
    }

    let key = match (incident.writes, incident.to_ms) {
        (Writes::LeaderStayed | Writes::Refused | Writes::Unknown, _) => return None,
        (Writes::Waited, None) => Key::IncidentStalling,
        (Writes::Waited, Some(_)) => Key::IncidentHarmWaited,
        // Files of earlier releases don't name the servers.
        (Writes::Failed | Writes::NoneCommitted | Writes::FailedAtMost, None) if incident.stopped.is_empty() => {
            Key::IncidentNoLeader
        }
        (Writes::Failed | Writes::NoneCommitted | Writes::FailedAtMost, None) => Key::IncidentHarmFailing,
        (Writes::Failed | Writes::NoneCommitted, Some(_)) if least_ms > 0 => Key::IncidentHarmFailed,
        (Writes::Failed | Writes::NoneCommitted, Some(_)) => Key::IncidentHarmPaused,
        (Writes::FailedAtMost, Some(to_ms)) => {
            let seen = length(t, to_ms.saturating_sub(incident.from_ms));
            return Some(t.fill(Key::IncidentHarmPartlySeen, &[("time", &seen)]));
        }
    };
    Some(t.fill(key, &[("time", &at_least(t, least_ms)), ("servers", &t.servers(&incident.stopped))]))
}

fn cause(t: &Texts, cause: &Cause) -> String {
    match cause {
        Cause::Gone(ids) => t.fill(Key::IncidentCauseGone, &[("servers", &t.servers(ids))]),
        Cause::Disks(ids) => t.fill(Key::IncidentCauseDisks, &[("servers", &t.servers(ids))]),
        Cause::Reconfiguration => t.t(Key::IncidentCauseReconfiguration),
        Cause::Contact(id) => t.fill(Key::IncidentCauseContact, &[("id", id)]),
        Cause::SteppedAside(lack) => about_lack(t, Key::IncidentCauseHandover, lack),
    }
}

/// What a server is short of.
pub(super) fn resource(t: &Texts, resource: Resource) -> String {
    t.t(match resource {
        Resource::Disk => Key::HealthDisk,
        Resource::Memory => Key::HealthMemory,
    })
}

fn about_lack(t: &Texts, key: Key, lack: &Lack) -> String {
    t.fill(key, &[("id", &lack.server), ("what", &resource(t, lack.resource))])
}

/// What kind of incident it was.
pub fn kind(t: &Texts, incident: &Incident) -> String {
    if let (Kind::Lost(_), Some(Cause::SteppedAside(lack))) = (&incident.kind, &incident.cause) {
        return about_lack(t, Key::IncidentAside, lack);
    }

    match &incident.kind {
        Kind::Election { leader, epoch } => t.fill(Key::IncidentElection, &[("id", leader), ("epoch", epoch)]),
        Kind::NoLeader if incident.writes == Writes::Unknown => t.t(Key::IncidentNoAnswer),
        Kind::NoLeader => t.t(Key::IncidentNoLeader),
        Kind::Stall => t.t(if incident.to_ms.is_some() { Key::IncidentStall } else { Key::IncidentStalling }),
        Kind::Lost(id) if incident.parts.iter().any(|part| part.event == Event::Started) => {
            t.fill(Key::IncidentRestarted, &[("id", id)])
        }
        Kind::Lost(id) if matches!(incident.first.event, Event::Unreachable { .. }) => {
            t.fill(Key::IncidentUnreachable, &[("id", id)])
        }
        Kind::Lost(id) => t.fill(Key::IncidentLost, &[("id", id)]),
        Kind::Started(id) => t.fill(Key::IncidentStarted, &[("id", id)]),
        Kind::Short(lack) => about_lack(t, Key::IncidentShort, lack),
        Kind::Refusal(lack) => about_lack(t, Key::IncidentRefusal, lack),
        Kind::Expiry => t.fill(Key::IncidentExpiry, &[("n", &incident.expired)]),
        Kind::SlowSyncs { server, longest_ms } => {
            t.fill(Key::IncidentSlowSyncs, &[("id", server), ("time", &length(t, (*longest_ms).into()))])
        }
        Kind::Reconfiguration { voters, observers } => {
            let key = if observers.is_empty() { Key::IncidentVoters } else { Key::IncidentMembers };
            t.fill(key, &[("voters", &t.ids(voters)), ("observers", &t.ids(observers))])
        }
    }
}

/// What a server has seen.
pub fn entry(t: &Texts, entry: &Entry) -> String {
    let about = |key: Key, other: &dyn std::fmt::Display| t.fill(key, &[("id", &entry.server), ("other", other)]);
    match &entry.event {
        Event::Started => about(Key::IncidentSawStarted, &""),
        Event::Serving { .. } => about(Key::IncidentSawServing, &""),
        Event::StoppedServing { leader: Some(leader), why: Some(why), .. } => about(stop_key(*why), leader),
        Event::StoppedServing { .. } => about(Key::IncidentSawStopped, &""),
        Event::Unreachable { .. } => about(Key::IncidentSawUnreachable, &""),
        Event::LearnerLost(learner) => about(Key::IncidentSawLost, learner),
        Event::LearnerJoined(learner) => about(Key::IncidentSawJoined, learner),
        Event::SessionsExpired { .. } => about(Key::IncidentSawExpired, &""),
        Event::SlowSync { took_ms } => about(Key::IncidentSawSlowSync, &length(t, (*took_ms).into())),
        Event::WritesWaited => about(Key::IncidentSawWaiting, &""),
        Event::Short(what) => about(Key::IncidentSawShort, &resource(t, *what)),
        Event::SteppedAside(what) => about(Key::IncidentSawAside, &resource(t, *what)),
        Event::Refused(_) => about(Key::IncidentSawRefused, &""),
        Event::ClientsKept(count) => t.fill(Key::EventClientsKept, &[("s", &entry.server), ("n", count)]),
        Event::ClientsNotKept(count, why) => {
            let what = t.fill(Key::EventClientsNotKept, &[("s", &entry.server), ("n", count)]);
            format!("{what} {}", t.t(not_kept_key(*why)))
        }
        Event::Reconfigured { version, .. } => about(Key::IncidentSawReconfigured, version),
    }
}

fn stop_key(why: StandDown) -> Key {
    match why {
        StandDown::LeaderGone | StandDown::LeaderUnreachable => Key::IncidentSawLeaderGone,
        StandDown::LeaderSilent => Key::IncidentSawLeaderSilent,
        StandDown::LostQuorum | StandDown::NoQuorumInTime => Key::IncidentSawLostQuorum,
        StandDown::DiskHangs => Key::IncidentSawDiskHangs,
        StandDown::NoRoom => Key::IncidentSawNoRoom,
        StandDown::Reconfigured => Key::IncidentSawNewRole,
        StandDown::CounterUsedUp => Key::IncidentSawCounter,
        StandDown::LeaderViolation
        | StandDown::StaleLeader
        | StandDown::CannotTruncate
        | StandDown::LeaderNotEstablished
        | StandDown::NotLeading
        | StandDown::OtherLeader => Key::IncidentSawStopped,
    }
}

/// What it meant for writes. `from` is its start in words, and `now_ms` the end of what is known.
pub fn writes(t: &Texts, incident: &Incident, from: &str, now_ms: i64) -> String {
    let whole_ms = incident.to_ms.unwrap_or(now_ms).saturating_sub(incident.from_ms);
    let least_ms = incident.least_ms.unwrap_or(whole_ms);
    let (key, ms) = match (incident.writes, incident.to_ms) {
        // It may have been the leader. The election is an incident of its own.
        (Writes::LeaderStayed, _) if matches!(incident.cause, Some(Cause::SteppedAside(_))) => {
            (Key::IncidentWritesLeft, 0)
        }
        (Writes::LeaderStayed, _) => (Key::IncidentWritesStayed, 0),
        (Writes::Refused, _) => (Key::IncidentWritesRefused, 0),
        (Writes::Unknown, _) => (Key::IncidentWritesUnknown, 0),
        (Writes::Waited, _) if least_ms < whole_ms - Stall::LEAST_MS => (Key::IncidentWritesWaitedOften, least_ms),
        (Writes::Waited, _) => (Key::IncidentWritesWaited, least_ms),
        (Writes::Failed | Writes::NoneCommitted | Writes::FailedAtMost, None) => (Key::IncidentWritesFailing, whole_ms),
        (Writes::Failed, Some(_)) => (Key::IncidentWritesFailed, least_ms),
        (Writes::NoneCommitted, Some(_)) if least_ms == 0 => (Key::IncidentWritesUnmeasured, 0),
        (Writes::NoneCommitted, Some(_)) => (Key::IncidentWritesNone, least_ms),
        (Writes::FailedAtMost, Some(_)) => (Key::IncidentWritesPartlySeen, 0),
    };
    let certain = t.fill(key, &[("time", &at_least(t, ms)), ("from", &from)]);

    // The leader may have gone on with the other servers, so the earlier part is not certain.
    let earlier_ms = incident.from_ms.saturating_sub(incident.first.at_ms);
    match incident.first.event {
        Event::StoppedServing { .. } if incident.writes == Writes::Failed && earlier_ms > Stall::LEAST_MS => {
            t.fill(Key::IncidentWritesPerhaps, &[("what", &certain), ("time", &length(t, earlier_ms))])
        }
        _ => certain,
    }
}

/// What two samples of a server showed.
pub fn role_change(t: &Texts, change: &RoleChange) -> String {
    let (from, to) = (role(t, change.from), role(t, change.to));
    t.fill(Key::PastRoleChange, &[("id", &change.server), ("from", &from), ("to", &to)])
}

fn role(t: &Texts, role: SampledRole) -> String {
    t.t(match role {
        SampledRole::Leader(epoch) => return t.fill(Key::PastRoleLeader, &[("epoch", &epoch)]),
        SampledRole::Follower => Key::PastRoleFollower,
        SampledRole::Observer => Key::PastRoleObserver,
        SampledRole::Standalone => Key::PastRoleStandalone,
        SampledRole::ReadOnly => Key::PastRoleReadOnly,
        SampledRole::NotServing => Key::PastRoleNotServing,
        SampledRole::Down => Key::StateDown,
        SampledRole::Silent => Key::PastRoleSilent,
    })
}

/// For how long the zxid of a server had stood before its role changed.
pub fn standstill(t: &Texts, change: &RoleChange) -> Option<String> {
    let standstill = change.standstill?;
    Some(t.fill(Key::PastStandstill, &[("zxid", &standstill.zxid), ("time", &at_least(t, standstill.least_ms))]))
}

/// How long a server was away. In files of earlier releases that may rest on samples, which are late by up to a second.
pub fn absence(t: &Texts, incident: &Incident) -> String {
    let Some(ms) = incident.to_ms.map(|to_ms| to_ms.saturating_sub(incident.from_ms)) else {
        return t.t(Key::PastNotBack);
    };
    match incident.first.since_ms {
        Some(since_ms) => {
            let late_ms = incident.first.at_ms.saturating_sub(since_ms);
            let [least, most] = [ms.saturating_sub(late_ms), ms.saturating_add(late_ms)].map(|ms| length(t, ms));
            t.fill(Key::PastBackBetween, &[("least", &least), ("most", &most)])
        }
        None => t.fill(Key::PastBack, &[("time", &length(t, ms))]),
    }
}

/// When a shortage or a refusal ended. `clock` words a time of day.
pub fn end(t: &Texts, incident: &Incident, clock: impl Fn(i64) -> String) -> String {
    let Some(to_ms) = incident.to_ms else { return t.t(Key::PastGoesOn) };
    t.fill(Key::PastEnded, &[("at", &clock(to_ms)), ("time", &length(t, to_ms.saturating_sub(incident.from_ms)))])
}

/// An age in whole seconds, so that it doesn't flicker.
pub fn age(t: &Texts, ms: i64) -> String {
    if ms < 120_000 { t.fill(Key::TimeS, &[("n", &(ms.max(0) / 1000))]) } else { length(t, ms) }
}

/// A lower bound must not be rounded up.
fn at_least(t: &Texts, ms: i64) -> String {
    length(t, if ms >= 1000 { ms - ms % 100 } else { ms })
}

/// A length of time from milliseconds to hours.
pub fn length(t: &Texts, ms: i64) -> String {
    let ms = ms.max(0).unsigned_abs();
    match ms / 60_000 {
        0 | 1 => t.duration(ms * 1000),
        minutes @ 2..120 => t.fill(Key::TimeMinutes, &[("n", &minutes)]),
        minutes => t.fill(Key::TimeHours, &[("n", &(minutes / 60))]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;
    use zebu_core::id::ServerId;
    use zebu_live::incidents::Chronicle;

    /// As release 0.3.0 has saved it, after it had lost all servers.
    const SAMPLED: &str = r#"{"incidents":[{"kind":"no_leader","from_ms":9000,"to_ms":null,
        "first":{"at_ms":9000,"since_ms":8000,"server":1,"is_sampled":true,"event":{"unreachable":{"stalled_ms":0}}},
        "parts":[{"at_ms":9500,"server":2,"is_sampled":true,"event":{"serving":{"leader":null}}}],
        "writes":"none_committed","least_ms":null,"sessions":[],"expired":0,"first_expiry_ms":null,
        "cause":{"gone":[1,2,3]}}],"load":{"from_ms":0,"periods":[]},
        "witnesses":[{"server":1,"from_ms":0,"to_ms":8000,"is_sampled":true}],"terms":[],"is_seekable":false}"#;

    fn outage() -> Incident {
        serde_json::from_str::<Chronicle>(SAMPLED).unwrap().incidents.remove(0)
    }

    #[test]
    fn a_sampled_incident_of_an_earlier_release_is_still_told() {
        let t = Texts::load(Lang::En);
        assert_eq!(title(&t, &outage()), "No server that the lab reads has a leader: loss of servers 1, 2 and 3");
        assert_eq!(entry(&t, &outage().first), "Server 1 no longer answered the lab.");
    }

    #[test]
    fn the_title_of_an_outage_says_whom_it_has_hit() {
        let t = Texts::load(Lang::En);
        let open = Incident { writes: Writes::FailedAtMost, stopped: vec![ServerId(2)], cause: None, ..outage() };
        assert_eq!(title(&t, &open), "Writes are failing at server 2");

        for (writes, least_ms) in [(Writes::Failed, Some(25)), (Writes::Failed, Some(0)), (Writes::FailedAtMost, None)]
        {
            let over = Incident { to_ms: Some(9025), writes, least_ms, cause: None, ..outage() };
            assert!(title(&t, &over).contains("all clients were disconnected"), "{over:?}");
        }
    }
}
