//! Short descriptions of messages and transactions, for the stage and the trace.

use crate::sim::net::Payload;
use alloc::format;
use alloc::string::{String, ToString};
use bytes::Bytes;
use zebu_client::client::command_line;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::effect::Record;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::Zxid;
use zebu_protocol::wire::client::{ReplyHeader, Request, RequestHeader, WatcherEvent, xid};
use zebu_protocol::wire::op::OpCode;
use zebu_stream::label::{packet, vote};

pub(crate) use zebu_stream::label::{Described, transaction};

/// A cache of the labels of transactions. Making them is most of the work of a view, and the logs of all servers hold
/// the same transactions.
#[derive(Debug, Default)]
pub struct Labels {
    known: BTreeMap<Zxid, (Bytes, String)>,
}

/// The size of the cache. When it is full, it is emptied.
const REMEMBERED: usize = 16_384;

impl Labels {
    /// The label of a transaction. In another branch of a run the same zxid may name another transaction.
    pub(crate) fn of(&mut self, zxid: Zxid, txn: &Bytes) -> String {
        match self.known.get(&zxid) {
            Some((known, text)) if known == txn => text.clone(),
            _ => {
                let text = transaction(txn);
                if self.known.len() >= REMEMBERED {
                    self.known.clear();
                }
                self.known.insert(zxid, (txn.clone(), text.clone()));
                text
            }
        }
    }
}

/// The label of a record that is written to a disk.
pub(crate) fn record(record: &Record) -> String {
    match record {
        Record::Txn { zxid, .. } => zxid.to_string(),
        Record::Truncate { to } => format!("TRUNC {to}"),
        Record::Install { zxid, .. } => format!("SNAP {zxid}"),
        Record::AcceptedEpoch(epoch) => format!("acceptedEpoch {epoch}"),
        Record::CurrentEpoch(epoch) => format!("currentEpoch {epoch}"),
        Record::DiskIntact => "whole".into(),
        Record::Membership(members) => format!("config {}", Zxid(members.last_seen().version())),
    }
}

/// Describes a message between servers.
pub(crate) fn between_servers(payload: &Payload) -> Described {
    match payload {
        Payload::Notification(note) => vote(note),
        Payload::Packet(msg) => packet(msg),
        Payload::Syn => Described { kind: "CONNECT".into(), ..Described::default() },
        Payload::Fin => Described { kind: "CLOSE".into(), ..Described::default() },
        Payload::Frame(_) => Described::default(),
    }
}

/// Describes a frame from a client. The first one is the handshake.
pub(crate) fn from_client(frame: &Bytes, first: bool) -> Described {
    if first {
        return Described { kind: "CONNECT".into(), ..Described::default() };
    }
    let Ok((header, rest)) = RequestHeader::decode(frame.clone()) else { return unreadable() };
    let Some(op) = OpCode::from_code(header.op) else { return unreadable() };
    let heartbeat = op == OpCode::Ping;
    match Request::decode(op, rest) {
        Ok(request) => Described {
            kind: command_line::name(&request).into(),
            label: command_line::label(&request),
            heartbeat,
            ..Described::default()
        },
        Err(_) => unreadable(),
    }
}

/// Describes a frame to a client. The first one is the response to the handshake. `asked` finds the request that a
/// response belongs to.
pub(crate) fn to_client(frame: &Bytes, first: bool, asked: impl FnOnce(i32) -> Option<&'static str>) -> Described {
    if first {
        return Described { kind: "CONNECTED".into(), reply: true, ..Described::default() };
    }
    let Ok((header, rest)) = ReplyHeader::decode(frame.clone()) else { return unreadable() };
    match header.xid {
        xid::EVENT => Described {
            kind: "EVENT".into(),
            label: WatcherEvent::decode(rest).map_or_else(|_| "?".into(), |e| command_line::event(&e)),
            ..Described::default()
        },
        xid::PING => Described { kind: "PONG".into(), reply: true, heartbeat: true, ..Described::default() },
        number => Described {
            kind: asked(number).unwrap_or("reply").into(),
            label: match (header.err, ZkError::from_code(header.err)) {
                (0, _) => header.zxid.to_string(),
                (_, Some(error)) => error.text().into(),
                (code, None) => format!("error {code}"),
            },
            reply: true,
            ..Described::default()
        },
    }
}

fn unreadable() -> Described {
    Described { kind: "?".into(), ..Described::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cached_label_is_used_only_for_the_same_transaction() {
        let mut labels = Labels::default();
        let (one, other) = (Bytes::from_static(b"damaged"), Bytes::from_static(b"also damaged"));
        assert_eq!(labels.of(Zxid(1), &one), transaction(&one));
        labels.known.insert(Zxid(1), (one.clone(), "remembered".into()));
        assert_eq!(labels.of(Zxid(1), &one), "remembered");
        assert_eq!(labels.of(Zxid(1), &other), "?", "another one at the same place");
        for zxid in 0..2 * REMEMBERED as i64 {
            labels.of(Zxid(zxid), &one);
        }
        assert!(labels.known.len() <= REMEMBERED);
    }
}
