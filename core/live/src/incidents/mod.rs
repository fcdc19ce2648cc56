//! The history of an ensemble over hours. Each server keeps a [`Journal`]; together they make a [`Chronicle`].

mod grouping;
mod journal;
mod load;
#[cfg(test)]
mod tests;

pub use journal::{Entry, Event, Journal};
pub use load::Load;

use crate::client::Client;
use serde::{Deserialize, Serialize};
use zebu_protocol::id::{Epoch, ServerId};

/// Sessions that expire within so many milliseconds after an incident count as its victims. A new leader gives each
/// session its whole timeout, which is at most 40 s by default.
pub const AFTERMATH_MS: i64 = 45_000;

/// All that is known about the past of an ensemble. Times are milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chronicle {
    /// The newest first.
    pub incidents: Vec<Incident>,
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
    /// Only its role was sampled, so expired sessions, slow syncs and short events are missing.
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
    pub writes: Writes,
    /// The first of the sessions that expired, and the number of all.
    pub sessions: Vec<Client>,
    pub expired: usize,
    pub first_expiry_ms: Option<i64>,
}

impl Incident {
    /// When it happened. An election ends its outage.
    pub fn at_ms(&self) -> i64 {
        self.to_ms.filter(|_| matches!(self.kind, Kind::Election { .. })).unwrap_or(self.from_ms)
    }

    /// Whether the ensemble was without a leader.
    pub fn is_outage(&self) -> bool {
        matches!(self.kind, Kind::Election { .. } | Kind::NoLeader)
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
    /// No server that is read has a leader.
    NoLeader,
    /// A server was out of the ensemble.
    Lost(ServerId),
    Started(ServerId),
    Expiry,
    SlowSyncs {
        server: ServerId,
        longest_ms: u32,
    },
    Reconfiguration {
        voters: Vec<ServerId>,
        observers: Vec<ServerId>,
    },
}

/// What an incident meant for writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Writes {
    /// No change of the leader was seen.
    LeaderStayed,
    /// They failed from the start of the incident to its end.
    Failed,
    /// They failed for that time or less.
    FailedAtMost,
    /// Nobody has seen the end of the previous leader.
    Unknown,
}

impl Chronicle {
    /// The sessions that expired in an incident or shortly after it, as far as they are named, and the number of all.
    pub fn expired_with<'a>(&'a self, incident: &'a Incident) -> (Vec<&'a Client>, usize) {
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

    /// Its form in a saved file.
    pub fn to_json(&self) -> Vec<u8> {
        // This fails only for maps whose keys are no strings.
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Combines the journals of several servers, or of several processes of one.
    pub fn of<'a>(journals: impl Iterator<Item = &'a Journal>) -> Chronicle {
        let (mut chronicle, mut entries) = (Chronicle::default(), Vec::new());
        for journal in journals {
            entries.extend_from_slice(&journal.entries);
            chronicle.load.merge(&journal.load);
            chronicle.witnesses.push(journal.witness);
            chronicle.terms.extend_from_slice(&journal.terms);
        }
        Chronicle { incidents: grouping::incidents(entries), ..chronicle }
    }
}
