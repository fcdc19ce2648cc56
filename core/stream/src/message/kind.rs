//! The kinds of messages of all protocols. Scenario files, traces and streams contain their names, so these never change.

use core::fmt;
use zebu_client::client::operation::Operation;

macro_rules! kinds {
    ($($kind:ident = $name:literal,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum MessageKind {
            /// A request of ZooKeeper's client, or the response to it.
            Operation(Operation),
            $($kind,)*
        }

        impl MessageKind {
            pub fn name(self) -> &'static str {
                match self {
                    MessageKind::Operation(operation) => operation.name(),
                    $(MessageKind::$kind => $name,)*
                }
            }

            /// The kind of a message between servers.
            pub(crate) fn named(name: &str) -> MessageKind {
                let mut kinds = [$(MessageKind::$kind),*].into_iter();
                kinds.find(|kind| kind.name() == name).unwrap_or(MessageKind::Unknown)
            }
        }
    };
}

kinds! {
    // Between ZooKeeper's servers. The other protocols use some of these too.
    Vote = "VOTE",
    FollowerInfo = "FOLLOWERINFO",
    ObserverInfo = "OBSERVERINFO",
    LeaderInfo = "LEADERINFO",
    AckEpoch = "ACKEPOCH",
    Diff = "DIFF",
    Trunc = "TRUNC",
    Snap = "SNAP",
    NewLeader = "NEWLEADER",
    UpToDate = "UPTODATE",
    Proposal = "PROPOSAL",
    Ack = "ACK",
    Commit = "COMMIT",
    Inform = "INFORM",
    Ping = "PING",
    Pong = "PONG",
    Request = "REQUEST",
    Revalidate = "REVALIDATE",
    Sync = "SYNC",
    CommitAndActivate = "COMMITANDACTIVATE",
    InformAndActivate = "INFORMANDACTIVATE",
    Shortage = "SHORTAGE",
    Claim = "CLAIM",
    QuorumLost = "QUORUMLOST",
    Unknown = "UNKNOWN",

    // Connections and clients
    Connect = "CONNECT",
    Connected = "CONNECTED",
    Close = "CLOSE",
    WatchEvent = "EVENT",
    Reply = "reply",
    Frame = "frame",
    Unreadable = "?",

    // Clients of the other protocols
    Write = "write",
    Answer = "answer",

    // Two-phase and three-phase commit
    Prepare = "PREPARE",
    Yes = "YES",
    No = "NO",
    PreCommit = "PRE-COMMIT",
    PreCommitted = "PRE-COMMITTED",
    Abort = "ABORT",
    AskDecision = "DECISION?",
    AskState = "STATE?",
    Uncertain = "UNCERTAIN",

    // Paxos
    Promise = "PROMISE",
    Refused = "REFUSED",
    Accept = "ACCEPT",
    Accepted = "ACCEPTED",
    Chosen = "CHOSEN",
    HandOver = "HAND OVER",

    // Zab as published
    Alive = "ALIVE",
    CurrentEpoch = "CEPOCH",
    NewEpoch = "NEWEPOCH",
    AckNewEpoch = "ACK-E",
    AckLeader = "ACK-LD",
    CommitLeader = "COMMIT-LD",
    Propose = "PROPOSE",

    // Raft
    RequestVote = "VOTE?",
    Granted = "GRANTED",
    Denied = "DENIED",
    Append = "APPEND",
    Appended = "APPENDED",
    Rejected = "REJECTED",
    Committed = "COMMITTED",
}

impl MessageKind {
    /// Whether it is a ping or the answer to one.
    pub fn is_ping(self) -> bool {
        matches!(self, MessageKind::Ping | MessageKind::Pong | MessageKind::Operation(Operation::Ping))
    }
}

impl fmt::Display for MessageKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
