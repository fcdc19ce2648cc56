//! Short descriptions of transactions and of messages between servers.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_client::client::command_line;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::wire::client::Request;
use zebu_protocol::wire::notification::Notification;
use zebu_protocol::wire::op::OpCode;
use zebu_protocol::wire::peer::PeerMsg;
use zebu_protocol::wire::txn::{Txn, TxnBody};

/// How a message is shown.
#[derive(Default)]
pub struct Described {
    pub kind: String,
    pub label: String,
    pub epoch: Option<Epoch>,
    pub reply: bool,
    pub heartbeat: bool,
}

/// The label of a transaction: `/x=A`, `+session`, `−/x`.
pub fn transaction(txn: &Bytes) -> String {
    match Txn::decode(txn.clone()) {
        Ok(txn) => body(&txn.body),
        Err(_) => "?".into(),
    }
}

fn body(txn: &TxnBody) -> String {
    let with_data = |path: &str, data: &Option<Bytes>| match data {
        Some(data) if !data.is_empty() => format!("{path}={}", command_line::text(data, 12)),
        _ => path.to_string(),
    };
    match txn {
        TxnBody::Create { path, data, .. }
        | TxnBody::CreateContainer { path, data, .. }
        | TxnBody::CreateTtl { path, data, .. }
        | TxnBody::SetData { path, data, .. } => with_data(path, data),
        TxnBody::Delete { path, .. } => format!("−{path}"),
        TxnBody::SetAcl { path, .. } => format!("acl {path}"),
        TxnBody::Check { path, .. } => format!("check {path}"),
        TxnBody::CreateSession { .. } => "+session".into(),
        TxnBody::CloseSession { .. } => "−session".into(),
        TxnBody::Error { .. } => "error".into(),
        TxnBody::Multi { txns } => txns.iter().map(body).collect::<Vec<_>>().join(" "),
    }
}

/// Describes a notification. An inquiry has a question mark instead of a candidate, and a vote for nobody a dash.
pub fn vote(note: &Notification) -> Described {
    let label = match note.vote.leader {
        _ if note.is_inquiry() => "?".into(),
        ServerId::NONE => "–".into(),
        leader => format!("{leader} ({})", note.vote.zxid),
    };
    let epoch = Some(note.vote.epoch).filter(|epoch| epoch.0 >= 0);
    Described { kind: "VOTE".into(), label, epoch, heartbeat: note.is_inquiry(), ..Described::default() }
}

/// Describes a packet of a quorum connection.
pub fn packet(msg: &PeerMsg) -> Described {
    let zxid = msg.zxid();
    let shown = zxid.map(|z| z.to_string()).unwrap_or_default();
    let (label, reply, heartbeat) = match msg {
        PeerMsg::Proposal { txn, .. } | PeerMsg::Inform { txn, .. } | PeerMsg::InformAndActivate { txn, .. } => {
            (format!("{shown} {}", transaction(txn)), false, false)
        }
        PeerMsg::FollowerInfo { accepted, .. } | PeerMsg::ObserverInfo { accepted, .. } => {
            (format!("epoch {accepted}"), false, false)
        }
        PeerMsg::LeaderInfo { epoch, .. } | PeerMsg::NewLeader { epoch, .. } => {
            (format!("epoch {epoch}"), false, false)
        }
        PeerMsg::Request(forwarded) => {
            let op = OpCode::from_code(forwarded.op);
            let request = op.and_then(|op| Request::decode(op, forwarded.body.clone()).ok());
            (request.map_or_else(|| op.map_or("?", OpCode::name).into(), |r| command_line::label(&r)), false, false)
        }
        PeerMsg::Revalidate { session, .. } => (format!("{session}"), false, false),
        PeerMsg::Revalidated { session, valid } => {
            (format!("{session} {}", if *valid { "valid" } else { "gone" }), true, false)
        }
        PeerMsg::Ack { .. } | PeerMsg::AckEpoch { .. } | PeerMsg::Sync => (shown, true, false),
        PeerMsg::Ping { .. } => (String::new(), false, true),
        PeerMsg::Pong { .. } => (String::new(), true, true),
        _ => (shown, false, false),
    };
    let kind = if matches!(msg, PeerMsg::Pong { .. }) { "PONG" } else { msg.name() };
    Described { kind: kind.into(), label, epoch: zxid.map(Zxid::epoch).filter(|e| e.0 > 0), reply, heartbeat }
}
