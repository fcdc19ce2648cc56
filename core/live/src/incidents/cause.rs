//! Finds what has stopped the writes.
//!
//! A server is named only for what was seen of itself, since each side of a cut link reports the other as lost. That must
//! also explain the harm: it was at the same time, and the server is the leader, or the others were no quorum.

use super::leaders::leader_before;
use super::{CAUSE_MS, Entry, Event, Incident, Kind, TOGETHER_MS, Witness, Writes};
use crate::standing::Lack;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;
use zebu_protocol::protocol_event::StandDown;

/// A server that still worked so many milliseconds into an outage has not caused it by going away.
const STILL_THERE_MS: i64 = 1000;

/// A server that is back may need so many milliseconds for the election.
const RETURN_MS: i64 = 5000;

/// Why writes failed or waited.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// The processes of these servers had ended, and new ones have started since.
    Gone(Vec<ServerId>),
    /// The disks of these servers were slow, or hung.
    Disks(Vec<ServerId>),
    Reconfiguration,
    /// This leader and its followers have lost each other. The fault may be on either side, or between them.
    Contact(ServerId),
    /// This server has left the service to the others. In an outage, it was the leader.
    SteppedAside(Lack),
}

/// All that a cause can rest on.
pub(super) struct Observations<'a> {
    /// In order of time.
    pub entries: &'a [Entry],
    pub witnesses: &'a [Witness],
    /// The newest members.
    pub members: Option<&'a Ensemble>,
}

impl Observations<'_> {
    /// The cause of an outage or of one stall. An outage may already have that of the stall with which it began.
    pub fn cause(&self, incident: &Incident) -> Option<Cause> {
        if incident.writes == Writes::Unknown || !(incident.is_outage() || incident.kind == Kind::Stall) {
            return None;
        }

        let leader = leader_before(self.entries, incident.from_ms);
        if let Some(lack) = self.handover(incident, leader) {
            return Some(Cause::SteppedAside(lack));
        }

        let has_lasted = |cause: &Cause| match cause {
            Cause::Gone(servers) => !servers.iter().any(|server| self.was_soon_back(*server, incident)),
            Cause::Disks(_) | Cause::Reconfiguration | Cause::Contact(_) | Cause::SteppedAside(_) => true,
        };
        if let Some(cause) = self.failed_servers(incident, leader).or_else(|| incident.cause.clone().filter(has_lasted))
        {
            return Some(cause);
        }

        let has_stopped =
            |reason| self.around(incident, TOGETHER_MS).iter().any(|entry| has_stopped_for(entry, reason));
        if has_stopped(StandDown::Reconfigured) {
            Some(Cause::Reconfiguration)
        } else if incident.is_outage() && !has_stopped(StandDown::CounterUsedUp) {
            self.lost_contact(incident, leader?)
        } else {
            None
        }
    }

    fn lost_contact(&self, outage: &Incident, leader: ServerId) -> Option<Cause> {
        // The leader may be working well with servers whose journals are not read.
        let may_still_lead = outage.kind == Kind::NoLeader && !outage.stopped.contains(&leader);
        if may_still_lead || self.was_soon_back(leader, outage) {
            return None;
        }
        Some(Cause::Contact(leader))
    }

    /// What the leader lacked, if the outage began because it stepped aside.
    fn handover(&self, incident: &Incident, leader: Option<ServerId>) -> Option<Lack> {
        if !incident.is_outage() {
            return None;
        }
        self.around(incident, TOGETHER_MS).iter().find_map(|entry| match entry.event {
            Event::SteppedAside(resource) if Some(entry.server) == leader => {
                Some(Lack { server: entry.server, resource })
            }
            _ => None,
        })
    }

    /// Whether a server was away, and the outage went on long after its return. Its absence doesn't explain that.
    fn was_soon_back(&self, server: ServerId, incident: &Incident) -> bool {
        let half_ms = incident.to_ms.map_or(0, |to_ms| to_ms.saturating_sub(incident.from_ms) / 2);
        let early_ms = self.end_ms(incident).saturating_sub(half_ms.max(RETURN_MS));

        let early = self.between(incident.from_ms.saturating_sub(TOGETHER_MS), early_ms);
        early.iter().any(|entry| entry.server == server && entry.event == Event::Started)
    }

    /// The end of an incident, or of what is known about it.
    fn end_ms(&self, incident: &Incident) -> i64 {
        let witnessed = self.witnesses.iter().map(|one| one.to_ms);
        incident.to_ms.or_else(|| witnessed.max()).unwrap_or(0)
    }

    fn failed_servers(&self, incident: &Incident, leader: Option<ServerId>) -> Option<Cause> {
        let (mut gone, mut slow) = (self.gone(incident), self.slow_disks(incident));
        if let Some(leader) = leader.filter(|leader| self.has_ended(*leader, incident)) {
            gone.insert(leader, incident.from_ms);
        }
        gone.retain(|server, _| !self.was_soon_back(*server, incident));

        let failed: BTreeSet<ServerId> = gone.keys().chain(&slow).copied().collect();
        let needed = self.needed(&failed, incident);
        gone.retain(|server, _| Some(*server) == leader || needed.contains(server));
        slow.retain(|server| Some(*server) == leader || needed.contains(server));

        // Writes went on after a follower had gone earlier.
        let began_ms = incident.from_ms.saturating_sub(TOGETHER_MS);
        gone.retain(|server, at_ms| Some(*server) == leader || *at_ms >= began_ms);

        if !gone.is_empty() {
            Some(Cause::Gone(gone.into_keys().collect()))
        } else if !slow.is_empty() {
            Some(Cause::Disks(slow.into_iter().collect()))
        } else {
            None
        }
    }

    /// The voters among these failed servers, if the others that served were no quorum.
    fn needed(&self, failed: &BTreeSet<ServerId>, incident: &Incident) -> BTreeSet<ServerId> {
        let later = self.between(incident.from_ms, i64::MAX);
        let has_changed = later.iter().any(|entry| matches!(entry.event, Event::Reconfigured { .. }));
        let Some(members) = self.members.filter(|_| !has_changed) else { return BTreeSet::new() };

        let serving = self.serving_at(incident.from_ms.saturating_sub(TOGETHER_MS));
        if members.has_quorum(&serving.difference(failed).copied().collect()) {
            return BTreeSet::new();
        }
        members.voters().filter(|voter| failed.contains(voter)).collect()
    }

    fn serving_at(&self, at_ms: i64) -> BTreeSet<ServerId> {
        let mut serving = BTreeSet::new();
        for entry in self.between(i64::MIN, at_ms) {
            match entry.event {
                Event::Serving { .. } => _ = serving.insert(entry.server),
                Event::LearnerJoined(learner) => _ = serving.insert(learner),
                Event::LearnerLost(learner) => _ = serving.remove(&learner),
                Event::Started | Event::StoppedServing { .. } => _ = serving.remove(&entry.server),
                Event::Unreachable { .. }
                | Event::SessionsExpired { .. }
                | Event::SlowSync { .. }
                | Event::Reconfigured { .. }
                | Event::WritesWaited
                | Event::Short(_)
                | Event::SteppedAside(_)
                | Event::Refused(_)
                | Event::ClientsKept(_)
                | Event::ClientsNotKept(..) => {}
            }
        }

        // The journal of a server that is killed just ends.
        serving.retain(|server| !self.has_ended_before(*server, at_ms));
        serving
    }

    /// Whether a server has journals, and none of them covers this time.
    fn has_ended_before(&self, server: ServerId, at_ms: i64) -> bool {
        self.processes(server).next().is_some() && !self.has_run_on(server, at_ms, at_ms)
    }

    /// The servers that were gone, and when they started again.
    ///
    /// An operator may restart a healthy server during an outage, so what counts is when a server was last there.
    fn gone(&self, incident: &Incident) -> BTreeMap<ServerId, i64> {
        let limit_ms = incident.from_ms.saturating_add(STILL_THERE_MS).min(incident.until_ms());

        let mut gone = BTreeMap::new();
        for Entry { at_ms, server, event, .. } in self.around(incident, CAUSE_MS) {
            let has_started = *event == Event::Started && *at_ms <= incident.until_ms();
            if has_started && !self.has_run_on(*server, incident.from_ms, limit_ms) {
                gone.entry(*server).or_insert(*at_ms);
            } else if matches!(event, Event::Serving { .. }) && *at_ms < incident.from_ms {
                gone.remove(server);
            }
        }
        gone
    }

    /// The servers whose disks hung, or were busy with one write for half of the time.
    fn slow_disks(&self, incident: &Incident) -> BTreeSet<ServerId> {
        let to_ms = self.end_ms(incident);
        let half_ms = to_ms.saturating_sub(incident.from_ms) / 2;

        let is_long = |entry: &&Entry| {
            let shared_ms = entry.at_ms.min(to_ms).saturating_sub(entry.began_ms().max(incident.from_ms));
            matches!(entry.event, Event::SlowSync { .. }) && shared_ms >= half_ms.max(1)
        };
        let slow = self.between(incident.from_ms, i64::MAX).iter().filter(is_long);
        let hung = self.around(incident, 0).iter().filter(|entry| has_stopped_for(entry, StandDown::DiskHangs));
        slow.chain(hung).map(|entry| entry.server).collect()
    }

    /// Whether a server's process ended with the outage, and another one has followed. An election is quicker than a
    /// restart.
    fn has_ended(&self, server: ServerId, incident: &Incident) -> bool {
        let limit_ms = incident.from_ms.saturating_add(STILL_THERE_MS);
        let soon = incident.from_ms..=incident.until_ms().saturating_add(CAUSE_MS);

        let has_started = self.processes(server).any(|one| soon.contains(&one.from_ms));
        has_started && !self.has_run_on(server, incident.from_ms, limit_ms)
    }

    /// Whether one process of a server ran through all of this time.
    fn has_run_on(&self, server: ServerId, from_ms: i64, to_ms: i64) -> bool {
        self.processes(server).any(|one| one.from_ms <= from_ms && one.to_ms > to_ms)
    }

    fn processes(&self, server: ServerId) -> impl Iterator<Item = &Witness> {
        self.witnesses.iter().filter(move |one| one.server == server)
    }

    /// The entries from so many milliseconds before an incident until shortly after it.
    fn around(&self, incident: &Incident, before_ms: i64) -> &[Entry] {
        self.between(incident.from_ms.saturating_sub(before_ms), incident.until_ms().saturating_add(TOGETHER_MS))
    }

    fn between(&self, from_ms: i64, to_ms: i64) -> &[Entry] {
        let position = |at_ms: i64| self.entries.partition_point(|entry| entry.at_ms < at_ms);
        self.entries.get(position(from_ms)..position(to_ms)).unwrap_or_default()
    }
}

fn has_stopped_for(entry: &Entry, reason: StandDown) -> bool {
    matches!(entry.event, Event::StoppedServing { why, .. } if why == Some(reason))
}
