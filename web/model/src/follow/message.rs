//! What a message means. The trace has only its name in the protocol and a label.

use crate::history::messages::SentMessage;
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::protocol_event::SyncKind;
use zebu_core::sim::view::{Flight, Place};

/// The operations of clients that are followed.
const WRITES: [&str; 6] = ["write", "create", "set", "delete", "multi", "setAcl"];
const READS: [&str; 3] = ["get", "ls", "stat"];

/// A message of ZooKeeper's protocol, or between a client and a server of any protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    Write,
    Read,
    Response,
    /// A write on its way from a follower to the leader.
    Request,
    Proposal(Zxid),
    Ack(Zxid),
    Commit(Zxid),
    Vote(ServerId),
    FollowerInfo,
    LeaderInfo,
    AckEpoch,
    Sync(SyncKind),
    NewLeader,
    /// The ACK of NEWLEADER or UPTODATE.
    AckHistory,
    UpToDate,
    /// Sessions, connections, inquiries, and the messages of other protocols.
    Other,
}

impl Meaning {
    pub fn of(message: &SentMessage) -> Meaning {
        Meaning::read(message.from, message.to, &message.kind, &message.label)
    }

    pub fn of_flight(flight: &Flight) -> Meaning {
        Meaning::read(flight.from, flight.to, &flight.kind, &flight.label)
    }

    fn read(from: Place, to: Place, kind: &str, label: &str) -> Meaning {
        let is_operation = WRITES.contains(&kind) || READS.contains(&kind);
        match (from, to) {
            (Place::Client(_), _) if WRITES.contains(&kind) => Meaning::Write,
            (Place::Client(_), _) if READS.contains(&kind) => Meaning::Read,
            (_, Place::Client(_)) if is_operation || kind == "answer" => Meaning::Response,
            (Place::Client(_), _) | (_, Place::Client(_)) => Meaning::Other,
            (Place::Server(_), Place::Server(_)) => Meaning::between_servers(kind, label).unwrap_or(Meaning::Other),
        }
    }

    fn between_servers(kind: &str, label: &str) -> Option<Meaning> {
        let first = label.split(' ').next()?;
        Some(match kind {
            "REQUEST" if label.contains('/') => Meaning::Request,
            "PROPOSAL" => Meaning::Proposal(zxid(first)?),
            "ACK" if zxid(first)?.counter() == 0 => Meaning::AckHistory,
            "ACK" => Meaning::Ack(zxid(first)?),
            "COMMIT" | "INFORM" => Meaning::Commit(zxid(first)?),
            "VOTE" => Meaning::Vote(ServerId(first.parse().ok()?)),
            "FOLLOWERINFO" | "OBSERVERINFO" => Meaning::FollowerInfo,
            "LEADERINFO" => Meaning::LeaderInfo,
            "ACKEPOCH" => Meaning::AckEpoch,
            "DIFF" => Meaning::Sync(SyncKind::Diff),
            "TRUNC" => Meaning::Sync(SyncKind::Trunc),
            "SNAP" => Meaning::Sync(SyncKind::Snap),
            "NEWLEADER" => Meaning::NewLeader,
            "UPTODATE" => Meaning::UpToDate,
            _ => return None,
        })
    }

    /// The transaction that it is about.
    pub fn zxid(self) -> Option<Zxid> {
        if let Meaning::Proposal(zxid) | Meaning::Ack(zxid) | Meaning::Commit(zxid) = self { Some(zxid) } else { None }
    }
}

/// Reads `2:5`.
pub fn zxid(text: &str) -> Option<Zxid> {
    let (epoch, counter) = text.split_once(':')?;
    Some(Zxid::new(Epoch(epoch.parse().ok()?), counter.parse().ok()?))
}

/// Whether a transaction with this label only opens or closes a session.
pub fn is_session(label: &str) -> bool {
    label.ends_with("+session") || label.ends_with("−session")
}
