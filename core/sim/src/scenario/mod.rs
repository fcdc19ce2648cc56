//! Scenarios as data: commands, conditions to wait for, and expectations. The same file is a scenario in the lab and a
//! native test.
//!
//! A [`Run`] holds a scenario, and [`Player::of`] plays it.

mod anchor;
mod anchoring;
mod condition;
mod facts;
mod failure_point;
mod fault;
mod locator;
mod player;
mod recipes;
mod run;
mod setup;
mod teaching;

pub use anchor::Anchor;
pub use anchoring::Relocated;
pub use condition::Condition;
pub use failure_point::{FailurePoint, LAST_MOMENT};
pub use fault::{FaultAction, MessageChoice};
pub use locator::{Locator, Moves};
pub use player::{Player, Progress, ScenarioError};
pub use recipes::{ClientAction, RecipeCondition};
pub use run::{Run, RunAction, RunStep};
pub use setup::Setup;
pub use teaching::{AllowedFault, Challenge, Question, Textbook};

use crate::sim::command::{ClientId, DiskDamage, Operation};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use zebu_protocol::config::BrokenRule;
use zebu_protocol::id::ServerId;

/// A text in the languages of the lab.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Text {
    /// English.
    pub en: String,
    /// Simplified Chinese.
    pub zh: String,
}

/// A command, with servers chosen by their role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Action {
    /// Kill servers.
    Kill(Selector),
    /// Start servers from their disks.
    Restart(Selector),
    /// Pause servers.
    Pause(Selector),
    /// Resume paused servers.
    Resume(Selector),
    /// Cut links from each of `from` to each of `to`.
    Cut {
        /// Sending side.
        from: Selector,
        /// Receiving side.
        to: Selector,
        /// Whether to cut the other direction, too.
        #[serde(default)]
        both: bool,
    },
    /// Undo a cut.
    Heal {
        /// Sending side.
        from: Selector,
        /// Receiving side.
        to: Selector,
        /// Whether to heal the other direction, too.
        #[serde(default)]
        both: bool,
    },
    /// Cut every link between different groups.
    Partition(Vec<Selector>),
    /// Undo all cuts and delays.
    HealAll,
    /// Extra one-way latency.
    Delay {
        /// Sending side.
        from: Selector,
        /// Receiving side.
        to: Selector,
        /// Milliseconds.
        ms: u32,
    },
    /// Slow down a disk.
    DiskDelay {
        /// The server.
        server: Selector,
        /// Additional time for each sync, milliseconds.
        ms: u32,
    },
    /// Make the next sync fail.
    DiskFail(Selector),
    /// Damage the disk of a stopped server.
    Damage {
        /// The server.
        server: Selector,
        /// The damage.
        what: DiskDamage,
    },
    /// Connect a new client.
    Connect {
        /// Its name.
        client: ClientName,
        /// The server.
        server: Selector,
    },
    /// Send a request of a client.
    Ask {
        /// The client.
        client: ClientName,
        /// The request as typed.
        line: String,
        /// The server that the client moves to first, if given.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        via: Option<Selector>,
    },
    /// Close a client's session.
    CloseSession(ClientName),
    /// Kill a client.
    KillClient(ClientName),
    /// Make all servers break a rule on purpose, or none.
    Break(Option<BrokenRule>),
    /// Inject a fault.
    #[serde(rename = "trouble")]
    Fault(FaultAction),
    /// A command for a client.
    Client(ClientAction),
    /// Act on the configurations or data directories of servers, as an operator.
    Operate {
        /// The servers.
        server: Selector,
        /// The action.
        what: Operation,
    },
}

/// A client by its letter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClientName(pub ClientId);

impl Serialize for ClientName {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        s.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for ClientName {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<ClientName, D::Error> {
        let text = String::deserialize(d)?;
        match text.as_bytes() {
            [letter @ b'A'..=b'Z'] => Ok(ClientName(ClientId(u32::from(letter - b'A')))),
            _ => Err(de::Error::custom(format!("\"{text}\" is not a client: use a capital letter from A to Z"))),
        }
    }
}

/// Selects servers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Selector {
    /// One server.
    Server(ServerId),
    /// Several servers.
    Servers(Vec<ServerId>),
    /// The established leader of the highest epoch.
    Leader,
    /// All followers that serve clients, without observers.
    Followers,
    /// One of these followers, counted from 1 in order of id.
    Follower(u32),
    /// All running voters.
    Voters,
    /// All running observers.
    Observers,
    /// All running servers.
    Up,
    /// All servers.
    All,
    /// The leader and so many followers that they are just no quorum, in order of id.
    Minority,
    /// All servers but the [`Selector::Minority`].
    Majority,
    /// The server remembered under this name.
    Remembered(String),
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Selector::Server(id) => write!(f, "{id}"),
            Selector::Servers(ids) => f.write_str(&ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")),
            Selector::Leader => f.write_str("leader"),
            Selector::Followers => f.write_str("followers"),
            Selector::Follower(n) => write!(f, "follower:{n}"),
            Selector::Voters => f.write_str("voters"),
            Selector::Observers => f.write_str("observers"),
            Selector::Up => f.write_str("up"),
            Selector::All => f.write_str("all"),
            Selector::Minority => f.write_str("minority"),
            Selector::Majority => f.write_str("majority"),
            Selector::Remembered(name) => write!(f, "${name}"),
        }
    }
}

impl core::str::FromStr for Selector {
    type Err = String;

    fn from_str(text: &str) -> Result<Selector, String> {
        Ok(match text {
            "leader" => Selector::Leader,
            "followers" => Selector::Followers,
            "voters" => Selector::Voters,
            "observers" => Selector::Observers,
            "up" => Selector::Up,
            "all" => Selector::All,
            "minority" => Selector::Minority,
            "majority" => Selector::Majority,
            _ => {
                let unknown = || {
                    format!(
                        "invalid server selector \"{text}\": use an id, a list of ids (1,2), or one of leader, \
                         followers, follower:1, voters, observers, up, all, minority, majority or $name"
                    )
                };
                if let Some(name) = text.strip_prefix('$') {
                    Selector::Remembered(name.into())
                } else if let Some(number) = text.strip_prefix("follower:") {
                    Selector::Follower(number.parse().map_err(|_| unknown())?)
                } else {
                    let ids: Result<Vec<ServerId>, _> =
                        text.split(',').map(|n| n.trim().parse().map(ServerId)).collect();
                    match ids.map_err(|_| unknown())?.as_slice() {
                        [one] => Selector::Server(*one),
                        several => Selector::Servers(several.to_vec()),
                    }
                }
            }
        })
    }
}

impl Serialize for Selector {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        match self {
            Selector::Server(id) => id.serialize(s),
            other => s.collect_str(other),
        }
    }
}

impl<'de> Deserialize<'de> for Selector {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Selector, D::Error> {
        struct Visitor;
        impl de::Visitor<'_> for Visitor {
            type Value = Selector;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a server's number or a word like leader, followers, minority, $name")
            }
            fn visit_i64<E: de::Error>(self, n: i64) -> Result<Selector, E> {
                Ok(Selector::Server(ServerId(n)))
            }
            fn visit_u64<E: de::Error>(self, n: u64) -> Result<Selector, E> {
                i64::try_from(n).map(|n| Selector::Server(ServerId(n))).map_err(E::custom)
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Selector, E> {
                text.parse().map_err(E::custom)
            }
        }
        d.deserialize_any(Visitor)
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Action::Kill(s) => write!(f, "kill {s}"),
            Action::Restart(s) => write!(f, "restart {s}"),
            Action::Pause(s) => write!(f, "freeze {s}"),
            Action::Resume(s) => write!(f, "resume {s}"),
            Action::Cut { from, to, .. } => write!(f, "cut {from} from {to}"),
            Action::Heal { from, to, .. } => write!(f, "heal {from} to {to}"),
            Action::Partition(groups) => {
                write!(f, "partition {}", groups.iter().map(ToString::to_string).collect::<Vec<_>>().join(" | "))
            }
            Action::HealAll => f.write_str("heal all"),
            Action::Delay { from, to, ms } => write!(f, "slow the link from {from} to {to} by {ms} ms"),
            Action::DiskDelay { server, ms } => write!(f, "slow the disk of {server} by {ms} ms"),
            Action::DiskFail(s) => write!(f, "fail the disk of {s}"),
            Action::Damage { server, what } => write!(f, "damage {what:?} on the disk of {server}"),
            Action::Connect { client, server } => write!(f, "connect client {} to {server}", client.0),
            Action::Ask { client, line, .. } => write!(f, "client {} asks: {line}", client.0),
            Action::CloseSession(client) => write!(f, "client {} closes its session", client.0),
            Action::KillClient(client) => write!(f, "client {} dies", client.0),
            Action::Break(rule) => write!(f, "break {rule:?}"),
            Action::Fault(fault) => fault.fmt(f),
            Action::Client(action) => action.fmt(f),
            Action::Operate { server, what } => write!(f, "operator at {server}: {what}"),
        }
    }
}
