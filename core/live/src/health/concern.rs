//! Why a server doesn't count for a quorum.

use crate::checkup::Resource;
use serde::{Deserialize, Serialize};
use std::fmt;
use zebu_protocol::id::ServerId;

/// Something that is wrong with a server, or that could not be checked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Concern {
    /// Its port refuses connections.
    Down,
    /// It doesn't answer, and is known to take no part in the ensemble.
    Missing,
    /// It runs, but has lost its links to all other voters.
    CutOff,
    /// New connections between it and all other voters fail, but nothing shows that its open ones do.
    NoNewConnections,
    NoLeader,
    /// It doesn't get the leader's transactions in time, or leads an old epoch.
    Behind,
    LeaderSilent,
    /// It leads, and writes have been waiting for at least so many milliseconds.
    WritesWait(u64),
    /// A write has not reached its disk within so many milliseconds.
    DiskWaits(u64),
    DiskFull,
    /// It is short of disk or memory, and a server that would not refuse new data for it leads or may lead.
    NoRoom,
    /// It has left the service to the others for a lack of this.
    SteppedAside(Resource),
    DiskFails,
    LacksFiles,
    CannotReach(ServerId),
    /// TLS or SASL fails on a new connection to that server. Open connections may go on.
    HandshakeFails(ServerId),
    /// It has these voters, and other servers have others.
    OtherVoters(Vec<ServerId>),
    /// Its data differs from that of the majority.
    WrongData,

    /// No address of it is known.
    NotFound,
    /// Its host refuses connections at the client port that the others have, or accepts them without an answer.
    ProbablyDown(String),
    NoAnswer,
    /// This four-letter word is disabled.
    Disabled(String),
    /// It has no figures about its disk.
    NoFigures,
    /// It can't check its disk by itself, and nobody has written.
    NoRecentWrite,
    /// It can't check whether it reaches the other followers.
    LinksUnchecked,
    /// It tells nothing about itself, like Apache's leader with `leaderServes=no`.
    TakesNoClients,
    /// Its data seems to differ from that of another server, but nothing proves which is wrong.
    DoubtfulData,
}

/// A concern, and whose it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerConcern {
    pub server: ServerId,
    pub concern: Concern,
}

impl Concern {
    /// Whether something is known to be wrong. Otherwise it could not be checked.
    pub fn is_fault(&self) -> bool {
        match self {
            Concern::Down
            | Concern::Missing
            | Concern::CutOff
            | Concern::NoNewConnections
            | Concern::NoLeader
            | Concern::Behind
            | Concern::LeaderSilent
            | Concern::WritesWait(_)
            | Concern::DiskWaits(_)
            | Concern::DiskFull
            | Concern::NoRoom
            | Concern::SteppedAside(_)
            | Concern::DiskFails
            | Concern::LacksFiles
            | Concern::CannotReach(_)
            | Concern::HandshakeFails(_)
            | Concern::OtherVoters(_)
            | Concern::WrongData => true,
            Concern::NotFound
            | Concern::ProbablyDown(_)
            | Concern::NoAnswer
            | Concern::Disabled(_)
            | Concern::NoFigures
            | Concern::NoRecentWrite
            | Concern::LinksUnchecked
            | Concern::TakesNoClients
            | Concern::DoubtfulData => false,
        }
    }

    /// Whether it comes from the server's program or settings, so that waiting doesn't help.
    pub(super) fn is_lasting(&self) -> bool {
        match self {
            // Without `srvr`, not even the role is known.
            Concern::Disabled(word) => word != "srvr",
            other => matches!(other, Concern::NoFigures | Concern::LinksUnchecked | Concern::TakesNoClients),
        }
    }

    /// What to do about one that could not be checked, on the command line.
    pub(super) fn remedy(&self) -> Option<String> {
        Some(match self {
            Concern::NotFound => "List the client address of each server. If several don't answer, only their server.N lines can tell them apart".into(),
            Concern::NoAnswer => "Check the servers that don't answer, or raise --timeout".into(),
            Concern::Disabled(word) => format!("Add {word} to 4lw.commands.whitelist"),
            Concern::NoFigures => "Check those disks yourself; ZooKeeper has the figures since 3.6".into(),
            Concern::NoRecentWrite => {
                "Add --probe to test with one write, which changes no znode. If the servers refuse that, write with your \
                 own client meanwhile"
                    .into()
            }
            Concern::LinksUnchecked => "Check yourself that they reach each other's election and quorum ports".into(),
            Concern::TakesNoClients => "Check the leader's disk yourself".into(),
            _ => return None,
        })
    }
}

impl fmt::Display for ServerConcern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (id, seconds) = (self.server, |ms: &u64| *ms as f64 / 1000.0);
        match &self.concern {
            Concern::Down => write!(f, "server {id} is down"),
            Concern::Missing => write!(f, "server {id} doesn't answer, and takes no part"),
            Concern::CutOff => write!(f, "server {id} is cut off from the others"),
            Concern::NoNewConnections => write!(f, "new connections between server {id} and the others fail"),
            Concern::NoLeader => write!(f, "server {id} has no leader"),
            Concern::Behind => write!(f, "server {id} doesn't keep up with the leader"),
            Concern::LeaderSilent => write!(f, "server {id} hears nothing from its leader"),
            Concern::WritesWait(ms) => write!(f, "writes have waited at leader {id} for {:.1} s", seconds(ms)),
            Concern::DiskWaits(ms) => write!(f, "a write has waited {:.1} s for the disk of server {id}", seconds(ms)),
            Concern::DiskFull => write!(f, "the disk of server {id} is full"),
            Concern::NoRoom => write!(f, "server {id} is short of disk or memory, so new data needs the others"),
            Concern::SteppedAside(resource) => write!(f, "server {id} has stepped aside for a lack of {resource}"),
            Concern::DiskFails => write!(f, "server {id} can't write to its disk (see its log)"),
            Concern::LacksFiles => write!(f, "server {id} has lost files (see its log)"),
            Concern::CannotReach(other) => write!(f, "server {id} can't reach server {other}"),
            Concern::HandshakeFails(other) => {
                write!(f, "server {id} can't make a new connection to server {other} (its log says why)")
            }
            Concern::OtherVoters(ids) => write!(f, "server {id} has the voters {}", listed(ids)),
            Concern::WrongData => write!(f, "the data of server {id} differs from that of the majority"),
            Concern::DoubtfulData => write!(f, "the data of server {id} seems to differ"),
            Concern::NotFound => write!(f, "the address of server {id} is unknown"),
            Concern::ProbablyDown(address) => write!(f, "server {id} doesn't answer at {address}"),
            Concern::NoAnswer => write!(f, "server {id} doesn't answer"),
            Concern::Disabled(word) => write!(f, "server {id} doesn't allow {word}"),
            Concern::NoFigures => write!(f, "server {id} has no figures about its disk"),
            Concern::NoRecentWrite => write!(f, "no write was seen to reach the disk of server {id}"),
            Concern::LinksUnchecked => write!(f, "server {id} can't tell whether it reaches the other followers"),
            Concern::TakesNoClients => write!(f, "server {id} seems to lead, but serves no clients and tells nothing"),
        }
    }
}

fn listed(ids: &[ServerId]) -> String {
    ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

pub(super) fn servers(ids: &[ServerId]) -> String {
    format!("{} {}", if ids.len() == 1 { "server" } else { "servers" }, listed(ids))
}
