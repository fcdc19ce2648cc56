//! The history of an ensemble over hours. Each server keeps a [`Journal`]; together they make a [`Chronicle`].
//!
//! Incidents come only from journals, so they don't depend on when the lab was started.

mod cause;
mod grouping;
mod held_clients;
mod journal;
mod leaders;
mod load;
mod merging;
mod roles;
mod shortages;
#[cfg(test)]
mod tests;

pub use cause::Cause;
pub use journal::{Entry, Event, HeldClients, Journal, Journals, Shortage, ShortageKind, Stall};
pub use load::Load;
pub use roles::{RoleChange, SampledRole, Standstill};

use crate::client::Client;
use crate::standing::Lack;
use cause::Observations;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::{Epoch, ServerId};

/// Sessions that expire within so many milliseconds after an incident count as its victims. A new leader gives each
/// session its whole timeout, which is at most 40 s by default.
pub const AFTERMATH_MS: i64 = 45_000;

/// Servers that lose their leader within this time lose it for the same reason.
const TOGETHER_MS: i64 = 2500;

/// Trouble this shortly before an election may be its cause.
const CAUSE_MS: i64 = 15_000;

/// Expiries, slow syncs, shortages, or stalls of one cause with shorter pauses are one incident.
const PAUSE_MS: i64 = 30_000;

/// The most expired sessions that an incident names. Each entry has only a few, so these come from several moments.
const MAX_SESSIONS: usize = 100;

/// The most incidents of one kind.
const MAX_INCIDENTS: usize = 200;

/// All that is known about the past of an ensemble. Times are milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chronicle {
    /// The newest first.
    pub incidents: Vec<Incident>,
    /// What `zebu lab` has seen from outside while it ran. The newest first.
    #[serde(default)]
    pub role_changes: Vec<RoleChange>,
    pub load: Load,
    /// For which time each server has told what happened.
    pub witnesses: Vec<Witness>,
    /// The times in which the leader was a witness with a journal. In others, expired sessions are unknown.
    pub terms: Vec<(i64, i64)>,
    /// Whether `zebu lab` can show any moment of this time, because it has recordings.
    pub is_seekable: bool,
}

/// A server that has told what happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Witness {
    pub server: ServerId,
    pub from_ms: i64,
    pub to_ms: i64,
    /// It has only answered samples, so nothing but its changes of role and its writes are known.
    pub is_sampled: bool,
}

/// Something that an operator should know about.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incident {
    pub kind: Kind,
    pub from_ms: i64,
    /// `None` unless it is known to be over.
    pub to_ms: Option<i64>,
    /// What was seen first.
    pub first: Entry,
    /// What else belongs to it, oldest first.
    #[serde(default)]
    pub parts: Vec<Entry>,
    pub writes: Writes,
    /// For how long writes have failed or waited at least. Clients need more time, for example to reconnect.
    #[serde(default)]
    pub least_ms: Option<i64>,
    /// The first of the sessions that expired, and the number of all.
    pub sessions: Vec<Client>,
    pub expired: usize,
    pub first_expiry_ms: Option<i64>,
    /// Why writes failed or waited, or why a server left, if that was seen.
    #[serde(default)]
    pub cause: Option<Cause>,
    /// For [`Kind::NoLeader`], the servers that have stopped serving.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stopped: Vec<ServerId>,
}

impl Incident {
    fn beginning_with(kind: Kind, first: &Entry) -> Incident {
        Incident {
            kind,
            from_ms: first.began_ms(),
            to_ms: None,
            first: first.clone(),
            parts: Vec::new(),
            writes: Writes::LeaderStayed,
            least_ms: None,
            sessions: Vec::new(),
            expired: 0,
            first_expiry_ms: None,
            cause: None,
            stopped: Vec::new(),
        }
    }

    fn until_ms(&self) -> i64 {
        self.to_ms.unwrap_or(i64::MAX)
    }

    /// Whether the ensemble was without a leader.
    pub fn is_outage(&self) -> bool {
        matches!(self.kind, Kind::Election { .. } | Kind::NoLeader)
    }

    fn is_refusal(&self) -> bool {
        matches!(self.kind, Kind::Refusal(_))
    }
}

/// The kinds of incidents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Election {
        leader: ServerId,
        epoch: Epoch,
    },
    /// No server whose journal is read has a leader.
    NoLeader,
    /// A server was out of the ensemble.
    Lost(ServerId),
    Started(ServerId),
    /// Writes waited, and the leader stayed.
    Stall,
    Expiry,
    SlowSyncs {
        server: ServerId,
        longest_ms: u32,
    },
    Reconfiguration {
        voters: Vec<ServerId>,
        observers: Vec<ServerId>,
    },
    /// A server had too little disk or memory for more data.
    Short(Lack),
    /// The ensemble refused growth, at first because of this server.
    Refusal(Lack),
}

/// What an incident meant for writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Writes {
    /// No change of the leader was seen.
    LeaderStayed,
    /// They failed from the start of the incident to its end, or longer.
    Failed,
    /// Samples show no commit for this time. Only the saved files of earlier releases have this.
    NoneCommitted,
    /// They waited once or several times.
    Waited,
    /// The servers that were read had no leader for that time. The others may have had one sooner.
    FailedAtMost,
    /// Those that add data were refused.
    Refused,
    /// Nobody has seen the end of the previous leader.
    Unknown,
}

/// What has happened last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Latest<'a> {
    Incident(&'a Incident),
    RoleChange(&'a RoleChange),
}

impl Chronicle {
    /// An outage that goes on, or else the newest incident, or a later change of role that no journal tells.
    pub fn latest(&self) -> Option<Latest<'_>> {
        if let Some(outage) = self.incidents.iter().find(|one| one.is_outage() && one.to_ms.is_none()) {
            return Some(Latest::Incident(outage));
        }

        let incident = self.incidents.first();
        let told_ms = incident.map_or(i64::MIN, |one| one.to_ms.unwrap_or(one.from_ms).saturating_add(TOGETHER_MS));
        let change = self.role_changes.iter().find(|one| one.since_ms > told_ms && !self.has_journal(one.server));
        change.map(Latest::RoleChange).or(incident.map(Latest::Incident))
    }

    fn has_journal(&self, server: ServerId) -> bool {
        self.witnesses.iter().any(|witness| witness.server == server && !witness.is_sampled)
    }

    /// The sessions that expired in an incident or shortly after it, as far as they are named, and the number of all.
    pub fn expired_with<'a>(&'a self, incident: &'a Incident) -> (Vec<&'a Client>, usize) {
        // Neither ends a session.
        if matches!(incident.kind, Kind::Short(_) | Kind::Refusal(_)) {
            return (Vec::new(), 0);
        }

        let aftermath = incident.from_ms..=incident.from_ms.saturating_add(AFTERMATH_MS);
        let follows = |other: &&Incident| {
            other.kind == Kind::Expiry && incident.expired == 0 && aftermath.contains(&other.from_ms)
        };

        let all = || self.incidents.iter().filter(follows).chain([incident]);
        (
            all().flat_map(|one| &one.sessions).collect(),
            all().fold(0, |sum: usize, one| sum.saturating_add(one.expired)),
        )
    }

    /// The end of the newest journal. Samples may go on after it.
    pub fn journaled_until_ms(&self) -> Option<i64> {
        self.witnesses.iter().filter(|witness| !witness.is_sampled).map(|witness| witness.to_ms).max()
    }

    /// Since when it is unknown whether a lost server is still away. If it has no journal, only its leader could have
    /// told of its return.
    pub fn lost_track_ms(&self, incident: &Incident) -> Option<i64> {
        let (Kind::Lost(server), None) = (&incident.kind, incident.to_ms) else { return None };
        let has_answered = self.witnesses.iter().any(|witness| witness.server == *server);
        if self.has_journal(*server) || !has_answered {
            return None;
        }

        let terms = self.terms.iter().filter(|(_, to_ms)| *to_ms >= incident.from_ms);
        let led_until_ms = terms.map(|(_, to_ms)| *to_ms).max()?;
        let newest_ms = self.witnesses.iter().map(|witness| witness.to_ms).max()?;
        (newest_ms.saturating_sub(led_until_ms) > TOGETHER_MS).then_some(led_until_ms)
    }

    /// When servers ceased to answer the lab around an incident, oldest first. No journal can tell that its server was
    /// killed or paused.
    pub fn silences_around(&self, incident: &Incident) -> Vec<&RoleChange> {
        let began_ms = incident.from_ms.min(incident.first.at_ms);
        let time = began_ms.saturating_sub(TOGETHER_MS)..=incident.from_ms.saturating_add(TOGETHER_MS);
        let is_near = |change: &RoleChange| change.at_ms >= *time.start() && change.since_ms <= *time.end();
        let is_silence = |change: &RoleChange| change.from.is_answer() && !change.to.is_answer();
        self.role_changes.iter().rev().filter(|change| is_silence(change) && is_near(change)).collect()
    }

    /// Its form in a saved file.
    pub fn to_json(&self) -> Vec<u8> {
        // This fails only for maps whose keys are no strings.
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Combines the journals of several servers, or of several processes of one. Without the newest `members`, no follower is
    /// named as a cause.
    pub fn of<'a>(journals: impl Iterator<Item = &'a Journal>, members: Option<&Ensemble>) -> Chronicle {
        let (mut chronicle, mut entries, mut stalls) = (Chronicle::default(), Vec::new(), Vec::new());
        let journals: Vec<&Journal> = journals.collect();
        let now_ms = journals.iter().map(|journal| journal.witness.to_ms).max().unwrap_or(0);
        for journal in &journals {
            // Nobody knows how a stall went on after the end of its journal.
            let is_open = journal.is_stalled && now_ms.saturating_sub(journal.witness.to_ms) <= TOGETHER_MS;
            let goes_on = |stall| is_open && Some(stall) == journal.stalls.last();
            stalls.extend(journal.stalls.iter().map(|stall| (journal.witness.server, *stall, goes_on(stall))));

            entries.extend(shortages::steps_aside(journal));
            entries.extend_from_slice(&journal.entries);
            chronicle.load.merge(&journal.load);
            chronicle.witnesses.push(journal.witness);
            chronicle.terms.extend_from_slice(&journal.terms);
        }

        grouping::sort(&mut entries);
        let mut incidents = grouping::incidents(&entries, &chronicle.witnesses);
        let seen = Observations { entries: &entries, witnesses: &chronicle.witnesses, members };
        stalls.sort_by_key(|(_, stall, _)| stall.from_ms);
        merging::add_stalls(&mut incidents, &stalls, &seen);
        for outage in incidents.iter_mut().filter(|incident| incident.is_outage()) {
            outage.cause = seen.cause(outage);
        }

        incidents.extend(shortages::incidents(&journals, now_ms));
        chronicle.incidents = newest(merging::merge(incidents));
        held_clients::add(&mut chronicle.incidents, &journals);
        chronicle
    }
}

/// The newest of each kind, in that order.
fn newest(mut incidents: Vec<Incident>) -> Vec<Incident> {
    incidents.sort_by_key(|incident| std::cmp::Reverse(incident.from_ms));
    let mut counts = HashMap::new();
    incidents.retain(|incident| {
        let count = counts.entry(std::mem::discriminant(&incident.kind)).or_insert(0);
        *count += 1;
        *count <= MAX_INCIDENTS
    });
    incidents
}
