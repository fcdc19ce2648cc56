//! The roles, stages, facts and steps of the protocols that the lab compares with ZooKeeper: Raft, Paxos, Zab as
//! published, and two-phase and three-phase commit. Each has a stable name for translation, and an English text.

use serde::{Deserialize, Serialize};

macro_rules! names {
    ($(#[$doc:meta])* $kind:ident { $($name:ident = $code:literal, $text:literal;)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum $kind { $(#[doc = $text] $name,)* }

        impl $kind {
            /// All of them.
            pub const ALL: &[$kind] = &[$($kind::$name),*];

            /// A stable name.
            pub const fn name(self) -> &'static str {
                match self { $($kind::$name => $code,)* }
            }

            /// In English words.
            pub const fn text(self) -> &'static str {
                match self { $($kind::$name => $text,)* }
            }
        }
    };
}

names! {
    /// The role of a server in its protocol.
    Role {
        Coordinator = "coordinator", "coordinator";
        Participant = "participant", "participant";
        Proposer = "proposer", "proposer";
        Acceptor = "acceptor", "acceptor";
        Looking = "looking", "looking for a leader";
        Prospective = "prospective", "prospective leader";
        Leader = "leader", "leader";
        Follower = "follower", "follower";
        Candidate = "candidate", "candidate";
    }
}

names! {
    /// The stage that a server has reached in its protocol.
    Stage {
        Idle = "idle", "nothing to do";
        Collecting = "collecting", "collects votes";
        PreCommitting = "pre-committing", "collects acknowledgements of PRE-COMMIT";
        Prepared = "prepared", "prepared: its rows are locked, it may no longer decide alone";
        PreCommitted = "pre-committed", "pre-committed: it knows that all have voted YES";
        Blocked = "blocked", "blocked: nobody it can reach knows the decision";
        Committed = "committed", "committed";
        Aborted = "aborted", "aborted";
        Preparing = "preparing", "collects promises";
        Proposing = "proposing", "collects acceptances";
        BackingOff = "backing-off", "waits before it tries again";
        HandedOver = "handed-over", "has handed its value to the leader";
        Promised = "promised", "has promised a number";
        Accepted = "accepted", "has accepted a value";
        Chosen = "chosen", "knows the chosen value";
        Electing = "electing", "has no leader yet";
        Discovery = "discovery", "discovery";
        Synchronising = "synchronising", "synchronisation";
        Broadcast = "broadcast", "broadcast";
    }
}

names! {
    /// A fact about a server that the lab shows.
    Fact {
        Transaction = "transaction", "transaction";
        Locks = "locks", "locked rows";
        Waiting = "waiting", "waits for a lock";
        Number = "number", "its number";
        Promised = "promised", "promised";
        Accepted = "accepted", "accepted";
        Chosen = "chosen", "chosen";
        OwnValue = "own-value", "its own value";
        Heard = "heard", "answers so far";
        Attempts = "attempts", "attempts";
        PromisedEpoch = "promised-epoch", "promised epoch";
        CurrentEpoch = "current-epoch", "current epoch";
        Term = "term", "term";
        VotedFor = "voted-for", "voted for";
        Votes = "votes", "votes";
        LastEntry = "last-entry", "last entry";
        CommitIndex = "commit-index", "committed up to";
        ElectionTimeout = "election-timeout", "election timeout";
    }
}

names! {
    /// A step of Raft.
    RaftStep {
        StartsElection = "starts-election", "hears no leader and starts an election";
        SplitVote = "split-vote", "has no majority in time and starts another election";
        GrantsVote = "grants-vote", "votes";
        HasVoted = "has-voted", "refuses its vote: it has voted for another candidate";
        HasNewerLog = "has-newer-log", "refuses its vote: its own log is more up to date";
        Wins = "wins", "has a majority of the votes and leads";
        StepsDown = "steps-down", "learns of a higher term and follows";
        FollowsLeader = "follows-leader", "follows the leader";
        Appends = "appends", "appends an entry and sends it to the others";
        Rejects = "rejects", "rejects entries: it doesn't have the one before them";
        Truncates = "truncates", "deletes entries that contradict the leader's";
        Commits = "commits", "has the entry on a majority: committed";
        HoldsBack = "holds-back", "has an earlier term's entry on a majority, which doesn't commit it";
        Applies = "applies", "applies";
    }
}

impl RaftStep {
    /// The most similar step of the other protocols. The lab gives both steps the same importance, and both begin the
    /// same stage.
    pub const fn kind(self) -> StepKind {
        match self {
            RaftStep::StartsElection | RaftStep::SplitVote => StepKind::GivesUp,
            RaftStep::GrantsVote => StepKind::Promises,
            RaftStep::HasVoted | RaftStep::HasNewerLog => StepKind::RefusesPrepare,
            RaftStep::Wins => StepKind::Established,
            RaftStep::StepsDown => StepKind::Outbid,
            RaftStep::Appends => StepKind::ProposesTxn,
            RaftStep::Rejects => StepKind::RefusesAccept,
            RaftStep::Truncates => StepKind::AcceptsHistory,
            RaftStep::Commits => StepKind::IsChosen,
            RaftStep::HoldsBack => StepKind::WaitsForLock,
            RaftStep::FollowsLeader | RaftStep::Applies => StepKind::Delivers,
        }
    }
}

names! {
    /// A step of a compared protocol.
    StepKind {
        Begins = "begins", "begins a transaction and asks all participants to prepare";
        VotesYes = "votes-yes", "locks the row, writes its vote and votes YES";
        VotesNo = "votes-no", "votes NO";
        WaitsForLock = "waits-for-lock", "waits: the row is locked";
        DecidesCommit = "decides-commit", "decides COMMIT";
        DecidesAbort = "decides-abort", "decides ABORT";
        PreCommits = "pre-commits", "sends PRE-COMMIT: all have voted YES";
        HasPreCommitted = "has-pre-committed", "is pre-committed";
        Commits = "commits", "commits and frees the row";
        Aborts = "aborts", "aborts and frees the row";
        AsksPeers = "asks-peers", "hears nothing and asks the others for the decision";
        IsBlocked = "is-blocked", "is blocked: all answers were UNCERTAIN";
        Finishes = "finishes", "learns the decision from another participant";
        PresumesAbort = "presumes-abort", "finds no decision in its log: ABORT";
        ResendsDecision = "resends-decision", "finds its decision in its log and sends it again";
        TakesOver = "takes-over", "hears nothing and ends the transaction in the coordinator's place";
        SomePreCommitted = "some-pre-committed", "finds somebody pre-committed: COMMIT";
        NonePreCommitted = "none-pre-committed", "finds nobody pre-committed: ABORT";
        Prepares = "prepares", "asks for promises";
        Promises = "promises", "promises";
        RefusesPrepare = "refuses-prepare", "refuses to promise";
        Adopts = "adopts", "must propose a value that was accepted before, not its own";
        FreeToPropose = "free-to-propose", "has a majority of promises and may propose its own value";
        Accepts = "accepts", "accepts";
        RefusesAccept = "refuses-accept", "refuses to accept";
        IsChosen = "is-chosen", "has a majority: the value is chosen";
        Learns = "learns", "learns the chosen value";
        Outbid = "outbid", "was outbid and will try again";
        BacksOff = "backs-off", "was outbid and waits for a random time";
        HandsOver = "hands-over", "hands its value to the fixed leader";
        Prospect = "prospect", "is taken for the prospective leader";
        FollowsProspect = "follows-prospect", "follows a prospective leader";
        NewEpoch = "new-epoch", "proposes a new epoch";
        AcksEpoch = "acks-epoch", "promises the epoch and sends its whole history";
        TakesHistory = "takes-history", "takes over the best history it was sent";
        KeepsHistory = "keeps-history", "has the best history itself";
        AcceptsHistory = "accepts-history", "replaces its history by the new leader's";
        Established = "established", "is established as leader";
        Delivers = "delivers", "delivers";
        ProposesTxn = "proposes-txn", "proposes";
        GivesUp = "gives-up", "gives up its role and looks for a leader";
    }
}

impl StepKind {
    /// The stage that starts with this step; `None` if the stage stays the same.
    pub const fn stage(self) -> Option<Stage> {
        Some(match self {
            StepKind::Begins => Stage::Collecting,
            StepKind::VotesYes => Stage::Prepared,
            StepKind::PreCommits => Stage::PreCommitting,
            StepKind::HasPreCommitted => Stage::PreCommitted,
            StepKind::IsBlocked => Stage::Blocked,
            StepKind::DecidesCommit | StepKind::Commits => Stage::Committed,
            StepKind::DecidesAbort | StepKind::PresumesAbort | StepKind::VotesNo | StepKind::Aborts => Stage::Aborted,
            StepKind::Prepares => Stage::Preparing,
            StepKind::Promises => Stage::Promised,
            StepKind::Adopts | StepKind::FreeToPropose => Stage::Proposing,
            StepKind::Accepts => Stage::Accepted,
            StepKind::IsChosen | StepKind::Learns => Stage::Chosen,
            StepKind::BacksOff => Stage::BackingOff,
            StepKind::HandsOver => Stage::HandedOver,
            StepKind::Prospect | StepKind::FollowsProspect | StepKind::NewEpoch | StepKind::AcksEpoch => {
                Stage::Discovery
            }
            StepKind::TakesHistory | StepKind::KeepsHistory | StepKind::AcceptsHistory => Stage::Synchronising,
            StepKind::Established | StepKind::Delivers => Stage::Broadcast,
            StepKind::GivesUp => Stage::Electing,
            StepKind::WaitsForLock
            | StepKind::AsksPeers
            | StepKind::Finishes
            | StepKind::ResendsDecision
            | StepKind::TakesOver
            | StepKind::SomePreCommitted
            | StepKind::NonePreCommitted
            | StepKind::RefusesPrepare
            | StepKind::RefusesAccept
            | StepKind::Outbid
            | StepKind::ProposesTxn => return None,
        })
    }
}

impl Stage {
    /// Whether the server is bound by its vote and has to wait for the decision.
    pub const fn binds(self) -> bool {
        matches!(self, Stage::Prepared | Stage::PreCommitted | Stage::Blocked)
    }
}
