//! The answer to "Can I stop this server now?".

use super::concern::{ServerConcern, servers};
use serde::{Deserialize, Serialize};
use std::fmt;
use zebu_protocol::id::ServerId;

/// The answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    Yes,
    No,
    Unknown,
}

/// The reason for the answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StopVerdict {
    /// It has no vote.
    Observer,
    /// These other voters are a quorum.
    QuorumRemains(Vec<ServerId>),
    /// These other voters are a quorum, but have to elect a leader.
    Election(Vec<ServerId>),
    /// It is down or has no leader, so no write depends on it now. The others may need it back.
    AlreadyOut,
    /// There is no quorum without it, even if all other voters run.
    Indispensable,
    /// There is no quorum without it, because of these faults.
    TooFew(Vec<ServerConcern>),
    /// It depends on what could not be checked.
    Unchecked(Vec<ServerConcern>),
    /// The members of the ensemble are not known.
    NoMembers,
}

impl StopVerdict {
    /// Yes, no or unknown.
    pub fn answer(&self) -> Answer {
        match self {
            StopVerdict::Observer
            | StopVerdict::QuorumRemains(_)
            | StopVerdict::Election(_)
            | StopVerdict::AlreadyOut => Answer::Yes,
            StopVerdict::Indispensable | StopVerdict::TooFew(_) => Answer::No,
            StopVerdict::Unchecked(_) | StopVerdict::NoMembers => Answer::Unknown,
        }
    }

    /// What speaks against "yes".
    pub fn findings(&self) -> &[ServerConcern] {
        match self {
            StopVerdict::TooFew(findings) | StopVerdict::Unchecked(findings) => findings,
            StopVerdict::Observer
            | StopVerdict::QuorumRemains(_)
            | StopVerdict::Election(_)
            | StopVerdict::AlreadyOut
            | StopVerdict::Indispensable
            | StopVerdict::NoMembers => &[],
        }
    }

    /// Whether it isn't "yes", but waiting can't make it better.
    pub fn is_lasting(&self) -> bool {
        match self {
            StopVerdict::Indispensable => true,
            StopVerdict::Unchecked(all) => !all.is_empty() && all.iter().all(|finding| finding.concern.is_lasting()),
            StopVerdict::Observer
            | StopVerdict::QuorumRemains(_)
            | StopVerdict::Election(_)
            | StopVerdict::AlreadyOut
            | StopVerdict::TooFew(_)
            | StopVerdict::NoMembers => false,
        }
    }
}

impl Answer {
    /// One word.
    pub fn name(self) -> &'static str {
        match self {
            Answer::Yes => "yes",
            Answer::No => "no",
            Answer::Unknown => "unknown",
        }
    }
}

impl fmt::Display for StopVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let findings = self.findings().iter().map(ToString::to_string).collect::<Vec<_>>().join("; ");
        match self {
            StopVerdict::Observer => f.write_str("it has no vote; only its own clients have to reconnect"),
            StopVerdict::QuorumRemains(ids) => write!(f, "a quorum remains: {}", servers(ids)),
            StopVerdict::Election(ids) => {
                let clients = "All clients have to reconnect, or only its own if every server has keepClients";
                write!(f, "a quorum remains: {}. Then writes pause for an election. {clients}", servers(ids))
            }
            StopVerdict::AlreadyOut => {
                f.write_str("it is already down or without a leader. Start it again, since the others may need it")
            }
            StopVerdict::Indispensable => f.write_str("this ensemble has no quorum without it, so writes would fail"),
            StopVerdict::TooFew(_) => write!(f, "the others are no working quorum: {findings}"),
            StopVerdict::Unchecked(all) => {
                let mut remedies: Vec<String> = all.iter().filter_map(|finding| finding.concern.remedy()).collect();
                remedies.sort();
                remedies.dedup();
                write!(f, "not everything could be checked: {findings}. {}", remedies.join(". "))
            }
            StopVerdict::NoMembers => f.write_str(
                "the members of the ensemble can't be read. List all servers; one must serve clients, and allow conf \
                 or a session",
            ),
        }
    }
}
