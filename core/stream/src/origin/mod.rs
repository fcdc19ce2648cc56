//! The state of a real ensemble, and why it may be refused.

mod contents;

use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use zebu_protocol::collections::order;
use zebu_protocol::config::MemberKind;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::tree::SnapshotError;
use zebu_protocol::wire::txn::Txn;

/// The largest `tickTime`, `initLimit` and `syncLimit`.
const MAX_SETTING: u32 = 1_000_000;

/// The largest number of servers in a world.
pub const MAX_SERVERS: usize = 11;

/// The state of a real ensemble.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    /// All members, in any order.
    pub servers: Vec<OriginServer>,
    /// `tickTime`, milliseconds.
    pub tick_ms: u32,
    /// `initLimit`, ticks.
    pub init_limit: u32,
    /// `syncLimit`, ticks.
    pub sync_limit: u32,
}

/// The state of a real server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OriginServer {
    /// Its id in the real ensemble.
    pub id: ServerId,
    /// Whether it votes.
    pub kind: MemberKind,
    /// Its `acceptedEpoch`.
    pub accepted: Epoch,
    /// Its `currentEpoch`.
    pub current: Epoch,
    /// The zxid of `body`, which is committed.
    pub snapshot: Zxid,
    /// Its tree, from [`zebu_protocol::tree::Tree::write_body`].
    pub body: Bytes,
    /// Its log, ascending. It may begin before `snapshot`. Later transactions may be uncommitted.
    pub entries: Vec<(Zxid, Bytes)>,
    /// It stays down until a command starts it.
    pub is_down: bool,
}

/// Why a world can't start from an [`Origin`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OriginError {
    /// No member votes.
    NoVoter,
    /// There are this many members, which is too many.
    TooManyServers(usize),
    /// Two members have this id.
    DuplicateId(ServerId),
    /// The setting with this key is out of range.
    Setting(&'static str),
    /// An epoch or zxid of this server is out of range.
    Epoch(ServerId),
    /// The tree of this server can't be read.
    Snapshot(ServerId, SnapshotError),
    /// A transaction of this server can't be read.
    Transaction(ServerId, Zxid),
}

impl fmt::Display for OriginError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OriginError::NoVoter => f.write_str("the ensemble has no voting server; add one"),
            OriginError::TooManyServers(count) => {
                write!(f, "the ensemble has {count} servers, but at most {MAX_SERVERS} can be simulated")
            }
            OriginError::DuplicateId(id) => write!(f, "server {id} is listed twice; list each server once"),
            OriginError::Setting(key) => write!(f, "{key} must be from 1 to {MAX_SETTING}"),
            OriginError::Epoch(id) => write!(f, "server {id}: an epoch or zxid is out of range"),
            OriginError::Snapshot(id, error) => write!(f, "server {id}: {error}"),
            OriginError::Transaction(id, zxid) => write!(f, "server {id}: transaction {zxid} can't be read"),
        }
    }
}
impl core::error::Error for OriginError {}

impl Origin {
    /// The members in the order in which a world numbers them from 1: voters by id, then observers by id.
    pub fn in_order(&self) -> Vec<&OriginServer> {
        let mut servers: Vec<&OriginServer> = self.servers.iter().collect();
        order::sort_by_key(&mut servers, |server| (server.kind == MemberKind::Observer, server.id));
        servers
    }

    #[doc(hidden)]
    pub fn validate(&self) -> Result<(), OriginError> {
        if self.servers.len() > MAX_SERVERS {
            return Err(OriginError::TooManyServers(self.servers.len()));
        }
        if self.servers.iter().all(|server| server.kind == MemberKind::Observer) {
            return Err(OriginError::NoVoter);
        }
        for (key, value) in [("tickTime", self.tick_ms), ("initLimit", self.init_limit), ("syncLimit", self.sync_limit)]
        {
            if !(1..=MAX_SETTING).contains(&value) {
                return Err(OriginError::Setting(key));
            }
        }
        let is_valid = |epoch: Epoch| (Epoch(0)..Epoch::LAST).contains(&epoch);
        for (index, server) in self.servers.iter().enumerate() {
            if self.servers[..index].iter().any(|other| other.id == server.id) {
                return Err(OriginError::DuplicateId(server.id));
            }
            if ![server.accepted, server.current, server.snapshot.epoch()].into_iter().all(is_valid)
                || !server.entries.iter().all(|(zxid, _)| is_valid(zxid.epoch()))
            {
                return Err(OriginError::Epoch(server.id));
            }
        }
        Ok(())
    }
}

/// Decodes a transaction of a server and drops its digest, which only matches the complete real tree.
#[doc(hidden)]
pub fn decode(server: ServerId, (zxid, bytes): &(Zxid, Bytes)) -> Result<Txn, OriginError> {
    match Txn::decode(bytes.clone()) {
        Ok(txn) if txn.header.zxid == *zxid => Ok(Txn { digest: None, ..txn }),
        Ok(_) | Err(_) => Err(OriginError::Transaction(server, *zxid)),
    }
}
