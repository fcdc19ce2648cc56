//! Settings for znodes, quotas and sessions. In Apache's server most of these are Java properties.

use crate::wire::jute::MAX_FIELD;
use core::time::Duration;
use serde::{Deserialize, Serialize};

/// How stored owners are encoded. This must be the same on all servers of an ensemble, because it decides which znodes
/// are deleted with a session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OwnerKinds {
    /// There are no TTL nodes. An owner that starts with 0xff is a session like any other
    /// (`extendedTypesEnabled=false`).
    #[default]
    Plain,
    /// An owner that starts with 0xff is a TTL (`extendedTypesEnabled=true`).
    Extended,
    /// Every owner with the top bit set is a TTL, except that of containers, as in ZooKeeper 3.5.3
    /// (`emulate353TTLNodes=true`). New TTL nodes are written as with [`OwnerKinds::Extended`].
    Emulate353,
}

impl OwnerKinds {
    /// Whether TTL nodes may be created.
    pub const fn has_ttl(self) -> bool {
        !matches!(self, OwnerKinds::Plain)
    }

    /// The largest server id whose sessions can't be mistaken for TTLs. The lowest byte of the id is the top byte of
    /// its sessions.
    pub const fn largest_server_id(self) -> i64 {
        match self {
            OwnerKinds::Plain => i64::MAX,
            OwnerKinds::Extended => 254,
            OwnerKinds::Emulate353 => 127,
        }
    }
}

/// When the leader removes containers and TTL nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ContainerRules {
    /// The interval between searches (`znode.container.checkIntervalMs`).
    pub check_interval: Duration,
    /// The most that are removed per minute (`znode.container.maxPerMinute`), at least 1.
    pub max_per_minute: u32,
    /// How long a container may exist without ever having a child (`znode.container.maxNeverUsedIntervalMs`). Zero
    /// means no limit.
    pub never_used: Duration,
}

impl Default for ContainerRules {
    fn default() -> ContainerRules {
        ContainerRules {
            check_interval: Duration::from_secs(60),
            max_per_minute: 10_000,
            never_used: Duration::from_secs(300),
        }
    }
}

/// Whether sessions are known to one server only until they need more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LocalSessions {
    /// All sessions are global.
    #[default]
    Off,
    /// New sessions are local and stay local (`localSessionsEnabled`).
    On,
    /// New sessions are local and become global when they create an ephemeral znode (with
    /// `localSessionsUpgradingEnabled`).
    Upgrading,
}

/// Settings of the service for clients. The defaults are Apache's.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ServiceRules {
    /// How stored owners are encoded.
    pub owner_kinds: OwnerKinds,
    /// When containers and TTL nodes are removed.
    pub containers: ContainerRules,
    /// Whether hard quotas are enforced (`enforceQuota`).
    pub enforce_quota: bool,
    /// Which sessions are local.
    pub local_sessions: LocalSessions,
    /// Whether a server without a leader serves reads (`readonlymode.enabled`).
    pub read_only: bool,
    /// The largest transaction, in bytes. Every server must accept it, and every log must be able to store it.
    pub max_txn: usize,
}

impl Default for ServiceRules {
    fn default() -> ServiceRules {
        ServiceRules {
            owner_kinds: OwnerKinds::default(),
            containers: ContainerRules::default(),
            enforce_quota: false,
            local_sessions: LocalSessions::Off,
            read_only: false,
            max_txn: MAX_FIELD,
        }
    }
}
