//! The invariants: their names and texts.

use serde::{Deserialize, Serialize};

macro_rules! rules {
    ($($(#[$doc:meta])* $name:ident = $code:literal, $text:literal;)*) => {
        /// An invariant that must hold in every run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Rule { $(#[doc = $text] $name,)* }

        impl Rule {
            /// All invariants, in the order in which they are shown.
            pub const ALL: &[Rule] = &[$(Rule::$name),*];

            /// A stable name.
            pub const fn name(self) -> &'static str {
                match self { $(Rule::$name => $code,)* }
            }

            /// The invariant in words.
            pub const fn text(self) -> &'static str {
                match self { $(Rule::$name => $text,)* }
            }
        }
    };
}
rules! {
    OneLeaderPerEpoch = "one-leader-per-epoch", "an epoch has at most one established leader";
    OneCandidatePerEpoch = "one-candidate-per-epoch", "a quorum promises an epoch to one leader only";
    EpochsOnlyGrow = "epochs-only-grow", "a server's accepted and current epochs never decrease";
    Agreement = "agreement", "no two servers commit different transactions at the same position";
    TotalOrder = "total-order", "all servers commit in the same order, with increasing zxids";
    PrefixConsistency = "prefix-consistency", "each server's committed transactions are a prefix of one common history";
    Integrity = "integrity", "only transactions that a leader proposed are committed, and they are not changed";
    PrimaryOrder = "primary-order", "a leader's proposals follow each other in order, one epoch after another";
    LocalPrimaryOrder = "local-primary-order", "transactions of one leader are delivered in the order in which it broadcast them";
    GlobalPrimaryOrder = "global-primary-order", "a transaction of an earlier leader is never delivered after one of a later leader";
    LeaderIsComplete = "leader-is-complete", "a new leader's history holds every committed transaction";
    DurableBeforeAck = "durable-before-ack", "a server acknowledges only data that is durable on its disk";
    QuorumBeforeCommit = "quorum-before-commit", "a committed transaction is durable on a majority of the voters' disks";
    CommittedStays = "committed-stays", "a committed transaction is never removed from a log or lost in a restart";
    AnswerIsCommitted = "answer-is-committed", "a write that was confirmed to a client is committed";
    SameStateAtSameZxid = "same-state-at-same-zxid", "servers at the same zxid have the same tree";
    SessionOrder = "session-order", "a client gets responses in request order, and never sees the state go back";
    EphemeralsFollowSessions = "ephemerals-follow-sessions", "an ephemeral znode lives exactly as long as its session";
    WatchOnce = "watch-once", "a watch fires at most once, and before its client sees the new data";
    Progress = "progress", "soon after all faults have ended, a new write is committed and all servers agree";
    NoHalt = "no-halt", "a server exits only if its disk failed";
    CodecRoundTrip = "codec-round-trip", "messages and log records are unchanged after encoding and decoding";
    AnswersAreRight = "answers-are-right", "every response matches a reference model of the tree at its zxid";
    WatchesTellAll = "watches-tell-all", "every watch reports every change once, in order, and before a response shows it";
    RealTimeOrder = "real-time-order", "a write or sync sees all that any client saw before the request was sent";
    SessionsLiveOn = "sessions-live-on", "a session does not end while its client is connected and sends pings";
    ObjectsHold = "objects-hold", "sequential names are unique, no item is taken twice, and no increment is lost";
    SessionsEnd = "sessions-end", "the session of a client that is gone ends within its timeout and a few ticks";
    WaitingEnds = "waiting-ends", "a leader disconnects learners that its messages no longer reach";
    SpaceIsBounded = "space-is-bounded", "logs in memory, logs on disk and queues stay within their limits";
    ForeignStaysOut = "foreign-stays-out", "the data of another ensemble is neither served nor changed";
    WriteOnce = "write-once", "a write is carried out at most once, and is answered unless its connection ends";
    HoldEnds = "hold-ends", "a server without a leader disconnects a client well before its session can expire";
}

impl Rule {
    /// The invariant of Apache's `Zab.tla` that this one checks in a running world, if it is one of the nine.
    pub const fn tla(self) -> Option<&'static str> {
        Some(match self {
            Rule::OneLeaderPerEpoch => "Leadership1",
            Rule::OneCandidatePerEpoch => "Leadership2",
            Rule::PrefixConsistency => "PrefixConsistency",
            Rule::Integrity => "Integrity",
            Rule::Agreement => "Agreement",
            Rule::TotalOrder => "TotalOrder",
            Rule::LocalPrimaryOrder => "LocalPrimaryOrder",
            Rule::GlobalPrimaryOrder => "GlobalPrimaryOrder",
            // A leader that serves has every committed transaction before it broadcasts its own.
            Rule::LeaderIsComplete => "PrimaryIntegrity",
            _ => return None,
        })
    }

    /// The invariant with this name.
    pub fn named(name: &str) -> Option<Rule> {
        Rule::ALL.iter().copied().find(|rule| rule.name() == name)
    }
}
