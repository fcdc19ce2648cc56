//! The options of a world.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use core::fmt;
use core::time::Duration;
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, Deserializer, IntoDeserializer, MapAccess, Visitor};
use serde::{Deserialize, Serialize};
use zebu_protocol::auth::digest;
use zebu_protocol::config::{
    AccessRules, BrokenRule, Config, DigestAlgorithm, Ensemble, Member, MemberKind, Reconfig, ServiceRules,
};
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;

/// The identity that may change the configuration.
pub(crate) const SUPERUSER: &str = "super:zebu";

/// The limits of a session timeout, as by default in Apache ZooKeeper.
const MIN_SESSION_TICKS: i32 = 2;
const MAX_SESSION_TICKS: i32 = 20;

/// A range from which random durations are drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// The shortest, microseconds.
    pub min_us: u64,
    /// The longest, microseconds.
    pub max_us: u64,
}

impl Span {
    /// From `min` to `max` milliseconds.
    pub const fn millis(min: u64, max: u64) -> Span {
        Span { min_us: min * 1000, max_us: max * 1000 }
    }

    /// Draws a duration.
    pub fn draw(self, rng: &mut Rng) -> Duration {
        Duration::from_micros(rng.between(self.min_us, self.max_us))
    }
}

/// Which servers run at the beginning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Default)]
#[serde(rename_all = "kebab-case")]
pub enum StartMode {
    /// All at time 0.
    #[default]
    All,
    /// None. They are started by commands.
    None,
    /// One after another in order of id.
    Staggered {
        /// Milliseconds between two starts.
        gap_ms: u32,
    },
}

/// Whether messages and logs go through their byte formats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Default)]
#[serde(rename_all = "kebab-case")]
pub enum Fidelity {
    /// They don't: fast.
    Types,
    /// Every packet and notification is encoded and decoded again, and each recovery reads the log in Apache's format.
    #[default]
    Bytes,
}

/// What a Paxos proposer does when another one uses a higher number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Default)]
#[serde(rename_all = "kebab-case")]
pub enum Retry {
    /// Tries again at once with a still higher number. Two such proposers may never finish.
    AtOnce,
    /// Waits for a random time that grows with each attempt.
    #[default]
    BackOff,
    /// Only the first proposer proposes. The others send their values to it.
    Leader,
}

/// Which protocol the servers run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Default)]
#[serde(rename_all = "kebab-case")]
pub enum Protocol {
    /// ZooKeeper's own, with the code of the real server.
    #[default]
    #[serde(rename = "zookeeper")]
    ZooKeeper,
    /// Two-phase commit. Server 1 has no data.
    TwoPhaseCommit,
    /// Three-phase commit. Server 1 has no data.
    ThreePhaseCommit,
    /// Paxos for one value.
    Paxos {
        /// The number of proposers. The other servers are acceptors.
        #[serde(default = "Protocol::proposers")]
        proposers: u32,
        /// What a proposer does when another one uses a higher number.
        #[serde(default)]
        retry: Retry,
    },
    /// Zab as in its paper.
    PaperZab,
    /// Raft as in its paper. In JSON, `"raft"` is enough.
    Raft {
        /// From where each server draws its election timeouts.
        #[serde(default)]
        timeout_ms: ElectionTimeout,
        /// A rule that all servers break on purpose.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        broken: Option<RaftRule>,
    },
}

/// The range of Raft's election timeouts, milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ElectionTimeout {
    /// The shortest.
    pub min: u32,
    /// The longest.
    pub max: u32,
}

impl Default for ElectionTimeout {
    /// As in the paper.
    fn default() -> ElectionTimeout {
        ElectionTimeout { min: 150, max: 300 }
    }
}

impl ElectionTimeout {
    /// Draws a timeout, at least 1 ms.
    pub fn draw(self, rng: &mut Rng) -> u64 {
        let shortest = self.min.min(self.max).max(1);
        let longest = self.min.max(self.max).max(1);
        rng.between(shortest.into(), longest.into())
    }
}

/// A rule of Raft that can be broken, to see which of its guarantees depends on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RaftRule {
    /// A server votes at most once in a term.
    OneVote,
    /// A server votes only for candidates whose log is at least as up to date as its own.
    LogCheck,
    /// A leader counts copies only of entries of its own term.
    OwnTerm,
}

impl Protocol {
    /// Raft with the timeouts of its paper.
    pub const RAFT: Protocol = Protocol::Raft { timeout_ms: ElectionTimeout { min: 150, max: 300 }, broken: None };

    const fn proposers() -> u32 {
        2
    }

    /// Reads a protocol. Raft may have no options, and is then only a name.
    fn read<'de, D: Deserializer<'de>>(from: D) -> Result<Protocol, D::Error> {
        struct Written;
        impl<'de> Visitor<'de> for Written {
            type Value = Protocol;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the name of a protocol, or an object with its options")
            }

            fn visit_str<E: de::Error>(self, name: &str) -> Result<Protocol, E> {
                if name == "raft" { Ok(Protocol::RAFT) } else { Protocol::deserialize(name.into_deserializer()) }
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Protocol, A::Error> {
                Protocol::deserialize(MapAccessDeserializer::new(map))
            }
        }
        from.deserialize_any(Written)
    }

    /// Whether it is ZooKeeper's own.
    pub fn is_zookeeper(&self) -> bool {
        *self == Protocol::ZooKeeper
    }
}

/// The first notification on a new election connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Default)]
#[serde(rename_all = "kebab-case")]
pub enum FirstVote {
    /// The current vote, like native servers.
    #[default]
    #[serde(alias = "old")]
    Present,
    /// The notification that waited for a connection, or else the last one sent, however old. Then the current vote.
    /// Apache's servers send outdated notifications too, so a server must recognise them.
    Both,
}

impl FirstVote {
    /// Whether it is the default.
    fn is_present(&self) -> bool {
        *self == FirstVote::Present
    }
}

/// Failures of machines and network beyond those that commands cause. There are none by default.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Hazards {
    /// After a power failure, any of the sectors of this size that were being written may be on the disk. With 0, the
    /// disk has a prefix of the records that were being written.
    pub sector: u32,
    /// How long a server is busy when it sends or receives a whole snapshot.
    pub work: Span,
    /// How long a machine waits for an acknowledgement before it closes a connection, milliseconds; 0: for ever.
    pub dead_after_ms: u32,
}

impl Default for Hazards {
    fn default() -> Hazards {
        Hazards { sector: 0, work: Span::millis(0, 0), dead_after_ms: 0 }
    }
}

impl Hazards {
    fn are_none(&self) -> bool {
        *self == Hazards::default()
    }
}

/// The options of a world that runs one seed of a sweep. See [`crate::sim::sweep::SweepOptions`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SweepSpec {
    /// The number of voters is given, not drawn.
    pub(crate) fixed_size: bool,
    pub(crate) model: bool,
    pub(crate) local_sessions: bool,
    /// The seed may also draw weights, groups, the default tick and a slow quorum. Links to the lab from version 0.2.0
    /// lack this field.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub(crate) varied: bool,
    /// Most seeds have `keepClients`. Links to the lab from versions up to 0.4.0 lack this field.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub(crate) may_keep_clients: bool,
    /// The `group.N` and `weight.N` lines that the seed has drawn.
    #[serde(skip)]
    pub(crate) hierarchy: String,
    /// The allowed failure modes, one bit each.
    pub(crate) failures: u32,
    /// The step at which `zebu sim --model` found a violation, or 0. The lab has no model to find it again.
    pub(crate) found_at: u64,
    /// The name of the invariant that was violated at `found_at`.
    pub(crate) found_rule: String,
    /// How it was violated.
    pub(crate) found_why: String,
}

/// The options of a world. Equal options and equal commands at equal moments give equal runs, on every target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WorldSpec {
    /// Voting servers, with ids from 1.
    pub servers: u32,
    /// Observers, with the next ids.
    pub observers: u32,
    /// The seed of all random numbers.
    pub seed: u64,
    /// Which servers run at the beginning.
    pub start: StartMode,
    /// One-way latency between servers.
    pub latency: Span,
    /// One-way latency between clients and servers.
    pub client_latency: Span,
    /// How long a disk takes for a sync.
    pub disk_sync: Span,
    /// The tick (`tickTime`), milliseconds.
    pub tick_ms: u32,
    /// The number of ticks that a server may take to join a leader (`initLimit`).
    pub init_limit: u32,
    /// The number of ticks without a message after which a connection is closed (`syncLimit`).
    pub sync_limit: u32,
    /// The longest time between two notifications, milliseconds.
    pub max_notification_ms: u32,
    /// The session timeout that clients request, milliseconds.
    pub session_ms: i32,
    /// Transactions between snapshots.
    pub snap_count: u32,
    /// The number of committed transactions kept in memory for DIFF. The lab may go below Apache's minimum of 500.
    pub commit_log_count: usize,
    /// A connection that was cut for this long is reset when the link heals, milliseconds.
    pub reset_after_ms: u32,
    /// The largest drift of a server's clock, in parts per million. Each server has its own.
    pub drift_ppm: u32,
    /// The share of kills that are power failures, in parts per million. The other servers notice those only by their
    /// own timeouts.
    pub power_loss_ppm: u32,
    /// The rules for znodes and quotas.
    pub service: ServiceRules,
    /// With `keep_clients` in `service`: a server that lacks it, and closes its connections as Apache's server does.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub closing_server: Option<ServerId>,
    /// Whether messages and logs go through their byte formats.
    pub fidelity: Fidelity,
    /// Whether [`crate::sim::World::trace`] gets records.
    pub trace: bool,
    /// A rule that all servers break on purpose.
    pub broken: Option<BrokenRule>,
    /// Which protocol the servers run.
    #[serde(skip_serializing_if = "Protocol::is_zookeeper", deserialize_with = "Protocol::read")]
    pub protocol: Protocol,
    /// Whether the configuration can be changed at runtime.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub reconfig: bool,
    /// See [`Config::skip_finalize_wait`].
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub settles_early: bool,
    /// The first notification on a new election connection.
    #[serde(skip_serializing_if = "FirstVote::is_present")]
    pub first_vote: FirstVote,
    /// Failures of machines and network.
    #[serde(skip_serializing_if = "Hazards::are_none")]
    pub hazards: Hazards,
    /// A learner that misses more than the leader has in memory gets the transactions from the leader's disk. Otherwise
    /// it gets a snapshot at once, as the lab's scenarios explain it.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub history_from_disk: bool,
    /// The limit for [`zebu_protocol::client_conn::ClientConn::limit_submitted_reads`]. With 0, a write waits for all
    /// reads before it.
    #[serde(skip_serializing_if = "is_zero")]
    pub submitted_reads: usize,
    /// The world gets the faults and clients of its seed in a sweep, until a violation or a command from outside.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sweep: Option<Box<SweepSpec>>,
}

fn is_zero(number: &usize) -> bool {
    *number == 0
}

impl Default for WorldSpec {
    /// Five servers that start at once, slow enough to watch: latencies of 8 to 12 ms, a sync in 4 to 8 ms, a tick of
    /// 500 ms.
    fn default() -> WorldSpec {
        WorldSpec {
            servers: 5,
            observers: 0,
            seed: 1,
            start: StartMode::All,
            latency: Span::millis(8, 12),
            client_latency: Span::millis(8, 12),
            disk_sync: Span::millis(4, 8),
            tick_ms: 500,
            init_limit: 10,
            sync_limit: 5,
            max_notification_ms: 2000,
            session_ms: 6000,
            snap_count: 1000,
            commit_log_count: 500,
            reset_after_ms: 8000,
            drift_ppm: 0,
            power_loss_ppm: 0,
            service: ServiceRules::default(),
            closing_server: None,
            fidelity: Fidelity::Bytes,
            trace: true,
            broken: None,
            protocol: Protocol::ZooKeeper,
            reconfig: false,
            settles_early: false,
            first_vote: FirstVote::Present,
            hazards: Hazards::default(),
            history_from_disk: false,
            submitted_reads: 0,
            sweep: None,
        }
    }
}

impl WorldSpec {
    /// The access rules. If the configuration can change, there is a superuser.
    pub(crate) fn access(&self) -> Arc<AccessRules> {
        if !self.reconfig {
            return Arc::default();
        }
        Arc::new(AccessRules {
            super_digest: Some(digest::id_of(DigestAlgorithm::Sha1, SUPERUSER)),
            ..AccessRules::default()
        })
    }

    /// Draws the drift of a server's clock, from `-drift_ppm` to `drift_ppm`.
    pub(crate) fn drift(&self, rng: &mut Rng) -> i32 {
        let span = u64::from(self.drift_ppm);
        i32::try_from(rng.between(0, span * 2)).unwrap_or(0) - i32::try_from(span).unwrap_or(0)
    }

    /// The initial configuration.
    pub fn ensemble(&self) -> Ensemble {
        let voters = i64::from(self.servers);
        let all = voters + i64::from(self.observers);
        let member = |id: i64| {
            let kind = if id <= voters { MemberKind::Participant } else { MemberKind::Observer };
            (ServerId(id), WorldSpec::member(ServerId(id), kind, self.reconfig))
        };
        let equal = Ensemble::new((1..=all).map(member).collect());

        match self.sweep.as_ref().filter(|sweep| !sweep.hierarchy.is_empty()) {
            // The `group.N` and `weight.N` lines may not parse if the number of servers was changed after they were
            // drawn. All voters then count equally.
            Some(sweep) => Ensemble::parse(&(equal.lines() + &sweep.hierarchy)).unwrap_or(equal),
            None => equal,
        }
    }

    /// A member as in a configuration. If the configuration can change, it has a client port.
    pub(crate) fn member(id: ServerId, kind: MemberKind, with_client_port: bool) -> Member {
        let client = if with_client_port { Some(format!("10.0.0.{id}:2181")) } else { None };
        Member { client, ..Member::new(kind, format!("10.0.0.{id}:2888:3888")) }
    }

    /// The longest session timeout that servers grant, milliseconds.
    pub(crate) fn longest_session_ms(&self) -> i32 {
        i32::try_from(self.tick_ms).unwrap_or(i32::MAX).saturating_mul(MAX_SESSION_TICKS)
    }

    /// Whether the servers keep their clients through an election. They must, to break a rule of that.
    fn keeps_clients(&self) -> bool {
        self.service.keep_clients || matches!(self.broken, Some(BrokenRule::RepeatWrites | BrokenRule::EndlessHold))
    }

    /// The configuration of server `id`.
    pub fn config(&self, id: ServerId) -> Config {
        let tick_ms = i32::try_from(self.tick_ms).unwrap_or(i32::MAX);
        let keep_clients = self.keeps_clients() && self.closing_server != Some(id);
        Config {
            tick: Duration::from_millis(self.tick_ms.into()),
            init_limit: self.init_limit,
            sync_limit: self.sync_limit,
            min_session_ms: tick_ms.saturating_mul(MIN_SESSION_TICKS),
            max_session_ms: self.longest_session_ms(),
            snap_count: self.snap_count,
            commit_log_count: self.commit_log_count,
            max_notification: Duration::from_millis(self.max_notification_ms.into()),
            service: ServiceRules { keep_clients, ..self.service.clone() },
            broken: self.broken,
            reconfig: if self.reconfig { Reconfig::Enabled { least: 2 } } else { Reconfig::Disabled },
            access: self.access(),
            skip_finalize_wait: self.settles_early,
            ..Config::new(id, self.ensemble())
        }
    }
}
