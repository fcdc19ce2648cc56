//! The configuration that a server gets at startup. The real server builds it from `zoo.cfg`, and the simulator from
//! its options. Names in parentheses are the keys of Apache's server.

mod access;
mod ensemble;
mod member_kind;
mod member_spec;
mod membership;
mod service;

pub use access::{AccessRules, DigestAlgorithm, Secret};
pub use ensemble::{Ensemble, MAX_ID, Member, TextError};
pub use member_kind::MemberKind;
pub use membership::{Membership, Reconfig};
pub use service::{ContainerRules, LocalSessions, OwnerKinds, ServiceRules};

// For `zebu-config-file`.
#[doc(hidden)]
pub use member_spec::{ClientSpec, MemberSpec};

use crate::id::ServerId;
use alloc::sync::Arc;
use core::time::Duration;
use serde::{Deserialize, Serialize};

/// A protocol rule that the lab and the simulator can disable, to show that their checks detect it. Never set in a real
/// server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BrokenRule {
    /// The leader commits a proposal as soon as it has logged it itself.
    CommitWithoutQuorum,
    /// Servers acknowledge proposals before they are synced.
    AckBeforeSync,
    /// Servers follow a leader with a lower epoch than they have promised, and ignore the epoch in votes.
    IgnoreEpoch,
    /// A reconfiguration only needs a quorum of the old configuration.
    OldQuorumOnly,
    /// A server that has kept its clients forwards their writes again, also those that are in the new history.
    RepeatWrites,
    /// A server without a leader keeps its clients for as long as the election takes.
    EndlessHold,
}

/// The configuration that a server gets at startup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Config {
    /// Its own id.
    pub id: ServerId,
    /// The members.
    pub ensemble: Ensemble,
    /// A proposed configuration that was found at startup and may not be committed.
    pub proposed: Option<Ensemble>,
    /// Whether the configuration can be changed while the ensemble runs.
    pub reconfig: Reconfig,
    /// The basic unit of time (`tickTime`).
    pub tick: Duration,
    /// The time limit for joining a leader, in ticks (`initLimit`).
    pub init_limit: u32,
    /// How long a leader and a learner wait to hear from each other, in ticks (`syncLimit`).
    pub sync_limit: u32,
    /// The shortest session timeout, in milliseconds.
    pub min_session_ms: i32,
    /// The longest session timeout, in milliseconds.
    pub max_session_ms: i32,
    /// The number of transactions between snapshots, before randomisation (`snapCount`).
    pub snap_count: u32,
    /// The bytes of log between snapshots, before randomisation (`snapSizeLimitInKb`). 0 means no limit.
    pub snap_size_limit: u64,
    /// The number of committed transactions kept in memory for synchronisation by DIFF (`commitLogCount`, at least 500
    /// in Apache's server).
    pub commit_log_count: usize,
    /// The first interval between notifications. It doubles up to `max_notification`.
    pub min_notification: Duration,
    /// The longest interval between notifications.
    pub max_notification: Duration,
    /// How long a decided election waits for a better vote.
    pub finalize_wait: Duration,
    /// The longest time that an observer waits before it looks for a new leader. The actual time is random, so that not
    /// all observers come at once (`observer.election.DelayMs` and `observer.reconnectDelayMs`).
    #[serde(skip)]
    pub observer_wait: Duration,
    /// Whether `finalize_wait` ends early if no better vote can come: every voter has sent the same vote, or its
    /// election port refuses connections. The real server always sets this.
    pub skip_finalize_wait: bool,
    /// Whether this is a standalone server. Its `/zookeeper/config` lists no members.
    #[serde(default)]
    pub standalone: bool,
    /// Whether the server continues if its digest differs from the leader's (`digest.enabled=false`).
    #[serde(default)]
    pub ignore_digests: bool,
    /// Whether the driver closes the connections of clients while this server leads (`leaderServes=no`).
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub leader_refuses_clients: bool,
    /// Settings of the service for clients.
    pub service: ServiceRules,
    /// The rules of access. They contain passwords, so they are never written anywhere.
    #[serde(skip)]
    pub access: Arc<AccessRules>,
    /// A disabled protocol rule, for the simulator. `None` if all rules hold.
    pub broken: Option<BrokenRule>,
}

impl Config {
    /// The defaults of Apache's server: tick 2 s, limits 10 and 5.
    pub fn new(id: ServerId, ensemble: Ensemble) -> Config {
        Config {
            id,
            ensemble,
            proposed: None,
            reconfig: Reconfig::default(),
            tick: Duration::from_millis(2000),
            init_limit: 10,
            sync_limit: 5,
            min_session_ms: 4000,
            max_session_ms: 40_000,
            snap_count: 100_000,
            snap_size_limit: 4 << 30,
            commit_log_count: 500,
            min_notification: Duration::from_millis(200),
            max_notification: Duration::from_secs(60),
            finalize_wait: Duration::from_millis(200),
            observer_wait: Duration::ZERO,
            skip_finalize_wait: false,
            standalone: false,
            ignore_digests: false,
            leader_refuses_clients: false,
            service: ServiceRules::default(),
            access: Arc::default(),
            broken: None,
        }
    }

    /// The time limit for joining: `init_limit` ticks.
    pub fn init_time(&self) -> Duration {
        self.tick * self.init_limit
    }

    /// The time limit for a response: `sync_limit` ticks.
    pub fn sync_time(&self) -> Duration {
        self.tick * self.sync_limit
    }
}
