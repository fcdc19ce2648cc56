//! Messages, transactions, requests and responses of all protocols, with as much of their contents as people look at.
//!
//! Code decides by these types. `label.rs` makes the text fields of traces and streams from them, and `reported.rs`
//! decodes those of a stream.

mod kind;
mod label;
mod reported;
mod request;
mod transaction;

use alloc::string::String;
use alloc::sync::Arc;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_protocol::wire::client::{Request, WatcherEvent};
use zebu_protocol::wire::notification::Notification;
use zebu_protocol::wire::op::OpCode;
use zebu_protocol::wire::peer::{Forwarded, PeerMsg};

pub use kind::MessageKind;
pub use reported::reported_watch_event;
pub use request::{ClientRequest, ClientResponse, path_of};
pub use transaction::Transaction;
pub use zebu_client::client::operation::Operation;

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Message {
    pub kind: MessageKind,
    pub subject: Subject,
    /// The epoch, term or proposal number that it belongs to.
    pub epoch: Option<Epoch>,
    pub is_reply: bool,
    /// It only shows that its sender runs, or asks whether its receiver does.
    pub is_heartbeat: bool,
}

/// What a message is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    Nothing,
    Unreadable,
    Zxid(Zxid),
    /// An entry of a log.
    Entry(Zxid, Transaction),
    Epoch(Epoch),
    Vote {
        candidate: ServerId,
        zxid: Zxid,
    },
    /// A vote for nobody.
    Abstention,
    /// It asks for the receiver's vote.
    Inquiry,
    Request(Arc<Request>),
    /// A request of which only the opcode is known.
    OpCode(OpCode),
    Error(ZkError),
    WatchEvent(WatcherEvent),
    Session(SessionId),
    SessionState {
        session: SessionId,
        is_valid: bool,
    },

    // Only the other protocols have the rest.
    /// A write or a value that has no place in a log yet.
    Write(Transaction),
    Response(Arc<ClientResponse>),
    /// A proposal number, an epoch, a term or an index.
    Number(u64),
    Proposal {
        number: u64,
        value: String,
    },
    /// A promise with the proposal that its sender has accepted.
    Promise {
        number: u64,
        accepted: u64,
        value: String,
    },
    Outbid {
        number: u64,
        promised: u64,
    },
    History {
        epoch: Epoch,
        last: Zxid,
    },
    Candidacy {
        term: Epoch,
        last: Zxid,
    },
    /// There are no entries after this one.
    After(Zxid),
    Entries {
        first: Zxid,
        last: Zxid,
    },
}

impl Message {
    pub fn new(kind: MessageKind, subject: Subject) -> Message {
        Message { kind, subject, epoch: None, is_reply: false, is_heartbeat: kind.is_ping() }
    }

    pub fn reply(kind: MessageKind, subject: Subject) -> Message {
        Message { is_reply: true, ..Message::new(kind, subject) }
    }

    pub fn in_epoch(self, epoch: Epoch) -> Message {
        Message { epoch: Some(epoch), ..self }
    }

    pub fn heartbeat_if(self, is_heartbeat: bool) -> Message {
        Message { is_heartbeat, ..self }
    }

    pub fn of_vote(notification: &Notification) -> Message {
        let vote = notification.vote;
        let subject = match vote.leader {
            _ if notification.is_inquiry() => Subject::Inquiry,
            ServerId::NONE => Subject::Abstention,
            candidate => Subject::Vote { candidate, zxid: vote.zxid },
        };

        let message = Message::new(MessageKind::Vote, subject).heartbeat_if(notification.is_inquiry());
        if vote.epoch.0 >= 0 { message.in_epoch(vote.epoch) } else { message }
    }

    #[warn(clippy::wildcard_enum_match_arm)]
    pub fn of_packet(packet: &PeerMsg) -> Message {
        use MessageKind as Kind;
        let entry = |zxid: &Zxid, txn| Subject::Entry(*zxid, Transaction::decode(txn));

        let message = match packet {
            PeerMsg::FollowerInfo { accepted, .. } => Message::new(Kind::FollowerInfo, Subject::Epoch(*accepted)),
            PeerMsg::ObserverInfo { accepted, .. } => Message::new(Kind::ObserverInfo, Subject::Epoch(*accepted)),
            PeerMsg::LeaderInfo { epoch, .. } => Message::new(Kind::LeaderInfo, Subject::Epoch(*epoch)),
            PeerMsg::AckEpoch { last, .. } => Message::reply(Kind::AckEpoch, Subject::Zxid(*last)),
            PeerMsg::Diff { target } => Message::new(Kind::Diff, Subject::Zxid(*target)),
            PeerMsg::Trunc { to } => Message::new(Kind::Trunc, Subject::Zxid(*to)),
            PeerMsg::Snap { zxid, .. } => Message::new(Kind::Snap, Subject::Zxid(*zxid)),
            PeerMsg::NewLeader { epoch, .. } => Message::new(Kind::NewLeader, Subject::Epoch(*epoch)),
            PeerMsg::UpToDate => Message::new(Kind::UpToDate, Subject::Nothing),
            PeerMsg::Proposal { zxid, txn } => Message::new(Kind::Proposal, entry(zxid, txn)),
            PeerMsg::Ack { zxid } => Message::reply(Kind::Ack, Subject::Zxid(*zxid)),
            PeerMsg::Commit { zxid } => Message::new(Kind::Commit, Subject::Zxid(*zxid)),
            PeerMsg::Inform { zxid, txn } => Message::new(Kind::Inform, entry(zxid, txn)),
            PeerMsg::CommitAndActivate { zxid, .. } => Message::new(Kind::CommitAndActivate, Subject::Zxid(*zxid)),
            PeerMsg::InformAndActivate { zxid, txn, .. } => Message::new(Kind::InformAndActivate, entry(zxid, txn)),
            PeerMsg::Ping { .. } => Message::new(Kind::Ping, Subject::Nothing),
            PeerMsg::Pong { .. } => Message::reply(Kind::Pong, Subject::Nothing),
            PeerMsg::Request(forwarded) => Message::new(Kind::Request, Subject::of_forwarded(forwarded)),
            PeerMsg::Revalidate { session, .. } => Message::new(Kind::Revalidate, Subject::Session(*session)),
            PeerMsg::Revalidated { session, valid } => {
                Message::reply(Kind::Revalidate, Subject::SessionState { session: *session, is_valid: *valid })
            }
            PeerMsg::Sync => Message::reply(Kind::Sync, Subject::Nothing),
            PeerMsg::Shortage(_) => Message::new(Kind::Shortage, Subject::Nothing),
            PeerMsg::Claim { .. } => Message::new(Kind::Claim, Subject::Nothing),
            PeerMsg::Claimed { .. } => Message::reply(Kind::Claim, Subject::Nothing),
            PeerMsg::QuorumLost => Message::new(Kind::QuorumLost, Subject::Nothing),
            PeerMsg::Unknown { .. } => Message::new(Kind::Unknown, Subject::Nothing),
            _ => unreachable!("clippy refuses a variant without an arm"),
        };

        Message { epoch: packet.zxid().map(Zxid::epoch).filter(|epoch| epoch.0 > 0), ..message }
    }
}

impl Subject {
    fn of_forwarded(forwarded: &Forwarded) -> Subject {
        let Some(op) = OpCode::from_code(forwarded.op) else { return Subject::Unreadable };

        match Request::decode(op, forwarded.body.clone()) {
            Ok(request) => Subject::Request(Arc::new(request)),
            // A stream hides the body, and no client sends the request that opens a session.
            Err(_) => Subject::OpCode(op),
        }
    }

    /// The transaction, if it is about exactly one.
    pub fn zxid(&self) -> Option<Zxid> {
        match self {
            Subject::Zxid(zxid) | Subject::Entry(zxid, _) => Some(*zxid),
            _ => None,
        }
    }

    /// The first znode that it names.
    pub fn path(&self) -> Option<&str> {
        match self {
            Subject::Entry(_, transaction) | Subject::Write(transaction) => transaction.path(),
            Subject::Request(request) => path_of(request),
            Subject::WatchEvent(event) => Some(&event.path),
            _ => None,
        }
    }
}
