//! What a recipe reports to its application.

use crate::recipe::znode::text;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use serde::{Deserialize, Serialize};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::Zxid;

/// Something that the application has to know.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Event {
    /// Somebody else is first: the znode that is waited for, or the holder's name.
    Waiting {
        #[serde(rename = "behind")]
        on: String,
    },
    /// This client holds the lock, or leads. A service that compares tokens can refuse requests with older ones.
    Acquired { node: String, token: Zxid },
    /// The lock or the leadership was released, or is no longer wanted.
    Released,
    /// The lock, the leadership or the item is lost.
    Lost(Loss),
    /// The connection is gone. What is held may be lost without the client's knowledge.
    Suspended,
    /// The same session continues: everything is still held.
    Resumed,
    /// The value of a configuration; `None` if the znode does not exist.
    Value { data: Option<Bytes>, version: i32 },
    /// A unique id.
    Named { id: String },
    /// The members of the group.
    Members { names: Vec<String> },
    /// An item was added to the queue.
    #[serde(rename = "put")]
    ItemAdded { item: String },
    /// An item to work on. No other consumer gets it while this session lives.
    #[serde(rename = "item")]
    ItemTaken { item: String, data: Bytes },
    /// A finished item was removed from the queue.
    #[serde(rename = "done")]
    ItemRemoved { item: String },
    /// The barrier is open.
    Entered,
    /// The barrier, the group or the queue was left.
    #[serde(rename = "left")]
    Exited,
    /// The sources that this collector has to collect.
    Assigned { sources: Vec<String> },
    /// The assigner has changed a collector's sources.
    #[serde(rename = "given")]
    AssignedTo { collector: String, sources: Vec<String> },
    /// A server refused a request for good. The recipe has ended.
    Failed { error: ZkError },
}

impl fmt::Display for Event {
    /// Reads on from the recipe's name: "lock released".
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |list: &[String]| if list.is_empty() { "none".to_string() } else { list.join(", ") };
        match self {
            Event::Waiting { on } => write!(f, "waiting for {on}"),
            Event::Acquired { node, token } => write!(f, "acquired: znode {node}, token {token}"),
            Event::Released => f.write_str("released"),
            Event::Lost(Loss::Expired) => f.write_str("lost: the session has expired"),
            Event::Lost(Loss::Silence) => f.write_str("lost: no server answered for a whole session timeout"),
            Event::Lost(Loss::Deleted) => f.write_str("lost: its znode was deleted"),
            Event::Lost(Loss::Closed) => f.write_str("lost: the session was closed"),
            Event::Suspended => f.write_str("uncertain: the connection is lost"),
            Event::Resumed => f.write_str("certain again: the session continues"),
            Event::Value { data: Some(data), version } => {
                write!(f, "value \"{}\", version {version}", text(Some(data)))
            }
            Event::Value { data: None, .. } => f.write_str("has no value"),
            Event::Named { id } => write!(f, "id {id}"),
            Event::Members { names } => write!(f, "members: {}", list(names)),
            Event::ItemAdded { item } => write!(f, "item {item} added"),
            Event::ItemTaken { item, data } => write!(f, "item {item} taken: \"{}\"", text(Some(data))),
            Event::ItemRemoved { item } => write!(f, "item {item} removed"),
            Event::Entered => f.write_str("entered"),
            Event::Exited => f.write_str("left"),
            Event::Assigned { sources } => write!(f, "sources: {}", list(sources)),
            Event::AssignedTo { collector, sources } => write!(f, "sources of {collector}: {}", list(sources)),
            Event::Failed { error } => write!(f, "failed: {error}"),
        }
    }
}

/// Why something is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Loss {
    /// The session has expired.
    Expired,
    /// No server could be reached for so long that the session may have expired.
    Silence,
    /// Somebody deleted the znode.
    Deleted,
    /// The application closed the session.
    Closed,
}
