//! A summary of a server's state, for operators, the simulator and the lab.

use crate::id::{Epoch, ServerId, Zxid};
use crate::protocol_event::PhaseName;
use crate::time::Instant;
use crate::wire::notification::{ServerState, Vote};
use alloc::vec::Vec;
use core::time::Duration;
use serde::{Deserialize, Serialize};

/// What a server's next deadline is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Deadline {
    /// Send the vote again.
    Notifications,
    /// A quorum agrees on a vote. Stop waiting for a better one, and end the election.
    Finalize,
    /// Give up if discovery or synchronisation takes too long.
    Join,
    /// The leader's tick.
    Tick,
    /// Give up the silent leader.
    LeaderSilent,
    /// Connect to the leader again.
    Redial,
    /// A session may expire.
    Session,
    /// Look for containers and TTL nodes to remove.
    Containers,
    /// Start read-only service, because no leader was found.
    ReadOnly,
    /// Go on counting the subtree of a new quota.
    QuotaCount,
    /// Close the connections of clients that can't wait for a leader any longer.
    Hold,
    /// Stop, although requests are still in progress.
    Stop,
}

/// What a running timer is for, as shown in the lab.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TimerKind {
    /// Until the vote is sent again.
    Votes,
    /// Until the decided election ends.
    Finalize,
    /// Until discovery and synchronisation time out.
    Join,
    /// Until the leader's next half tick.
    Tick,
    /// At a learner: until it gives up its silent leader after `syncLimit` ticks.
    LeaderSilent,
    /// At a leader: until too few servers have responded within `syncLimit` ticks for a quorum.
    QuorumSilent,
    /// Until the next attempt to connect to the leader.
    Redial,
}

/// A running timer of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timer {
    /// Its purpose.
    pub what: TimerKind,
    /// When it ends.
    pub at: Instant,
    /// Its full duration.
    pub whole: Duration,
}

/// A server's state at one moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The role.
    pub state: ServerState,
    /// Its phase.
    pub phase: PhaseName,
    /// The epoch being agreed on or established. While looking: the current epoch.
    pub epoch: Epoch,
    /// The accepted epoch, even if it is not durable yet.
    pub accepted: Epoch,
    /// The current epoch, even if it is not durable yet.
    pub current: Epoch,
    /// The leader, which may be this server. `None` while the server is looking.
    pub leader: Option<ServerId>,
    /// Whether the server serves clients.
    pub serving: bool,
    /// Its election round.
    pub round: i64,
    /// The vote. Once the election is over: the vote that decided it.
    pub vote: Vote,
    /// While looking: the votes of this round.
    pub ballots: Vec<(ServerId, Vote)>,
    /// The last transaction in the log, or in the snapshot if that is later.
    pub logged: Zxid,
    /// The last durable transaction.
    pub synced: Zxid,
    /// The last committed and applied transaction.
    pub committed: Zxid,
    /// While leading: uncommitted proposals, with the servers that have acknowledged them.
    pub outstanding: Vec<(Zxid, Vec<ServerId>)>,
    /// While leading: synchronised learners.
    pub learners: Vec<ServerId>,
    /// The number of sessions in the data tree.
    pub sessions: usize,
}
