//! A few plain words for every message of every protocol.

use super::message::Meaning;
use super::wording::Wording;
use crate::texts::{Key, messages};
use zebu_core::stream::message::{Message, MessageKind as Kind, Operation, Subject};
use zebu_core::wire::client::Request;

impl Wording<'_> {
    /// The text on a message. Like messages have the same.
    pub fn label(self, message: &Message) -> String {
        let key = match message.kind {
            Kind::Append | Kind::Appended if message.is_heartbeat => Key::FollowLabelHeartbeat,
            Kind::Operation(Operation::Ping) | Kind::Ping | Kind::Pong | Kind::Alive => Key::FollowLabelHeartbeat,
            Kind::Operation(_) if message.is_reply => Key::FollowLabelResponse,
            Kind::Operation(_) | Kind::Write => return self.request(message).trim_end().into(),
            Kind::Answer | Kind::Reply => Key::FollowLabelResponse,
            Kind::Connect => Key::FollowLabelConnect,
            Kind::Connected => Key::FollowLabelConnected,
            Kind::Close => Key::FollowLabelClose,
            Kind::WatchEvent => return self.about(message),
            Kind::Revalidate if message.is_reply => Key::FollowLabelSession,
            Kind::Revalidate => Key::FollowLabelAskSession,
            Kind::Sync => Key::FollowLabelSynced,
            Kind::Shortage => Key::FollowLabelShortage,
            Kind::Claim => Key::FollowLabelClaim,
            Kind::QuorumLost => Key::FollowLabelQuorumLost,
            Kind::Unknown | Kind::Frame | Kind::Unreadable => Key::FollowLabelUnknown,

            Kind::Vote if message.subject == Subject::Inquiry => Key::FollowLabelAskVote,
            Kind::Vote if message.subject == Subject::Abstention => Key::FollowLabelNoVote,
            Kind::Vote => Key::FollowLabelVote,
            Kind::FollowerInfo | Kind::ObserverInfo | Kind::CurrentEpoch => Key::FollowLabelLastPromise,
            Kind::LeaderInfo | Kind::NewEpoch => Key::FollowLabelEpoch,
            Kind::AckEpoch | Kind::AckNewEpoch | Kind::Promise => Key::FollowLabelPromise,
            Kind::Diff => Key::FollowLabelDiff,
            Kind::Trunc => Key::FollowLabelTrunc,
            Kind::Snap => Key::FollowLabelSnap,
            Kind::NewLeader if self.is_zookeeper() => Key::FollowLabelComplete,
            Kind::NewLeader => Key::FollowLabelHistory,
            Kind::Ack if Meaning::of(message) == Meaning::AckHistory => Key::FollowLabelStored,
            Kind::AckLeader | Kind::Appended => Key::FollowLabelStored,
            Kind::UpToDate | Kind::CommitLeader => Key::FollowLabelServe,

            Kind::Request if is_sync(message) => return Operation::Sync.name().into(),
            Kind::Request if matches!(message.subject, Subject::OpCode(_)) => Key::FollowLabelRequest,
            Kind::Request | Kind::HandOver => Key::FollowLabelForwarded,
            Kind::Proposal | Kind::Propose => Key::FollowLabelProposal,
            Kind::Ack => Key::FollowLabelAck,
            Kind::Commit | Kind::Inform | Kind::CommitAndActivate | Kind::InformAndActivate => Key::FollowLabelCommit,

            Kind::Prepare if matches!(message.subject, Subject::Number(_)) => Key::FollowLabelAskPromise,
            Kind::Prepare => Key::FollowLabelPrepare,
            Kind::Yes | Kind::Granted => Key::FollowLabelYes,
            Kind::No | Kind::Denied => Key::FollowLabelNo,
            Kind::PreCommit => Key::FollowLabelPreCommit,
            Kind::PreCommitted => Key::FollowLabelPreCommitted,
            Kind::Abort => Key::FollowLabelAbort,
            Kind::AskDecision | Kind::AskState => Key::FollowLabelAskState,
            Kind::Uncertain => Key::FollowLabelUncertain,

            Kind::Refused => Key::FollowLabelTooLow,
            Kind::Accept => Key::FollowLabelAccept,
            Kind::Accepted => Key::FollowLabelAccepted,
            Kind::Chosen => Key::FollowLabelChosen,

            Kind::RequestVote => Key::FollowLabelCandidacy,
            Kind::Append => Key::FollowLabelAppend,
            Kind::Rejected => Key::FollowLabelMismatch,
            Kind::Committed => Key::FollowLabelCommitted,
        };
        self.texts.fill(key, &[("what", &self.about(message))]).trim_end().into()
    }

    /// The write, the server or the number that a message names.
    fn about(self, message: &Message) -> String {
        match &message.subject {
            Subject::Zxid(zxid) => self.write(*zxid),
            Subject::Entry(_, transaction) => self.entry(transaction),
            Subject::Epoch(_) => self.number(message),
            Subject::Proposal { value, .. } => value.clone(),
            other => messages::brief_subject(self.texts, other),
        }
    }
}

/// A follower passes a sync on like a write, but it is none.
fn is_sync(message: &Message) -> bool {
    matches!(&message.subject, Subject::Request(request) if matches!(**request, Request::Sync { .. }))
}
