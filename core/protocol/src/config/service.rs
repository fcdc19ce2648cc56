//! Settings for znodes, quotas and sessions. In Apache's server most of these are Java properties.

use crate::wire::jute::MAX_FIELD;
use core::time::Duration;
use serde::{Deserialize, Serialize};

/// How the *stored owner* of a znode is decoded. That is the 64-bit field `ephemeralOwner` of the Stat, as the tree and
/// snapshots store it. Apache's server uses this one field for all kinds of znodes:
///
/// * 0 is a persistent znode.
/// * `i64::MIN` is a container.
/// * Some negative values are TTL nodes, with the TTL in milliseconds in the lowest 40 bits. This setting says which.
/// * Any other value is the id of the session that owns an ephemeral znode.
///
/// The setting must be the same on all servers of an ensemble, because it decides which znodes are deleted with a
/// session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OwnerKinds {
    /// There are no TTL nodes. A stored owner whose top byte is 0xff is a session id like any other
    /// (`extendedTypesEnabled=false`).
    #[default]
    Plain,
    /// A stored owner whose top three bytes are 0xff, 0, 0 is a TTL (`extendedTypesEnabled=true`). For example,
    /// `0xff00_0000_0000_03e8` is a TTL of 1000 ms.
    Extended,
    /// Every stored owner with the top bit set is a TTL, except that of containers, as in ZooKeeper 3.5.3
    /// (`emulate353TTLNodes=true`). New TTL nodes are written as with [`OwnerKinds::Extended`].
    Emulate353,
}

impl OwnerKinds {
    /// Whether TTL nodes may be created.
    pub const fn has_ttl(self) -> bool {
        !matches!(self, OwnerKinds::Plain)
    }

    /// The largest server id whose session ids can't be mistaken for TTLs. The top byte of a session id is the lowest
    /// byte of its server's id. So the session ids of server 255 begin with 0xff, and those of server 128 have the top
    /// bit set.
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
    /// The interval between the leader's searches for znodes to remove (`znode.container.checkIntervalMs`).
    pub check_interval: Duration,
    /// The most znodes that are removed per minute (`znode.container.maxPerMinute`), at least 1.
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

/// Whether new sessions are local. A *local* session is known only to its server, and can't have ephemeral znodes. A
/// *global* session is created by a transaction, so all servers know it.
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
    /// How the field `ephemeralOwner` of stored znodes is decoded, and so whether there are TTL nodes.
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
    /// Whether a server keeps its clients through a short election (`keepClients`). Its driver must then carry out
    /// [`Effect::Hold`](crate::effect::Effect::Hold).
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub keep_clients: bool,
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
            keep_clients: false,
        }
    }
}
