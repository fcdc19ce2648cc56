//! The part that a message has in a write, an election or a recovery.

use crate::history::messages::SentMessage;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::protocol_event::SyncKind;
use zebu_core::stream::message::{Message, MessageKind, Subject};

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
    pub fn of(message: &Message) -> Meaning {
        use MessageKind as Kind;

        match (message.kind, &message.subject) {
            (Kind::Operation(operation), _) if !operation.is_write() && !operation.is_read() => Meaning::Other,
            (Kind::Operation(_) | Kind::Answer, _) if message.is_reply => Meaning::Response,
            (Kind::Operation(operation), _) if operation.is_read() => Meaning::Read,
            (Kind::Operation(_) | Kind::Write, _) => Meaning::Write,
            (Kind::Request, subject) if subject.path().is_some() => Meaning::Request,
            (Kind::Proposal, Subject::Entry(zxid, _)) => Meaning::Proposal(*zxid),
            (Kind::Ack, Subject::Zxid(zxid)) if zxid.counter() == 0 => Meaning::AckHistory,
            (Kind::Ack, Subject::Zxid(zxid)) => Meaning::Ack(*zxid),
            (Kind::Commit | Kind::Inform, Subject::Zxid(zxid) | Subject::Entry(zxid, _)) => Meaning::Commit(*zxid),
            (Kind::Vote, Subject::Vote { candidate, .. }) => Meaning::Vote(*candidate),
            (Kind::FollowerInfo | Kind::ObserverInfo, _) => Meaning::FollowerInfo,
            (Kind::LeaderInfo, _) => Meaning::LeaderInfo,
            (Kind::AckEpoch, _) => Meaning::AckEpoch,
            (Kind::Diff, _) => Meaning::Sync(SyncKind::Diff),
            (Kind::Trunc, _) => Meaning::Sync(SyncKind::Trunc),
            (Kind::Snap, _) => Meaning::Sync(SyncKind::Snap),
            (Kind::NewLeader, _) => Meaning::NewLeader,
            (Kind::UpToDate, _) => Meaning::UpToDate,
            _ => Meaning::Other,
        }
    }

    /// The transaction that it is about.
    pub fn zxid(self) -> Option<Zxid> {
        if let Meaning::Proposal(zxid) | Meaning::Ack(zxid) | Meaning::Commit(zxid) = self { Some(zxid) } else { None }
    }
}

impl SentMessage {
    pub fn meaning(&self) -> Meaning {
        Meaning::of(&self.message)
    }
}
