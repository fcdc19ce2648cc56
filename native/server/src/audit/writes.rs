//! Audits the writes of one client connection. Only this server knows the client's identities.

use super::log::{AuditLog, AuditResult, users};
use bytes::Bytes;
use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;
use zebu_client::client::access;
use zebu_protocol::auth;
use zebu_protocol::effect::ToClient;
use zebu_protocol::id::SessionId;
use zebu_protocol::input::{ClientWrite, Submission};
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::{OpResult, Outcome, Request, Response};
use zebu_protocol::wire::op::{CreateMode, OpCode};
use zebu_protocol::wire::record::Acl;

/// The unanswered writes of a connection. Those that remain when it is dropped may still be committed, so they are
/// logged too.
#[derive(Debug)]
pub struct WriteAudit {
    log: Arc<AuditLog>,
    ip: String,
    /// The xid of each submitted request, in order, with the request if it is a write. Syncs and reads are listed with
    /// `None`: a client may use an xid twice, and their responses must not be taken for that of a write.
    pending: VecDeque<(i32, Option<SubmittedWrite>)>,
}

#[derive(Debug)]
struct SubmittedWrite {
    session: SessionId,
    users: String,
    op: OpCode,
    body: Bytes,
}

impl WriteAudit {
    /// For a client at this address.
    pub fn new(log: Arc<AuditLog>, ip: IpAddr) -> WriteAudit {
        WriteAudit { log, ip: ip.to_string(), pending: VecDeque::new() }
    }

    /// Remembers a request until it is answered.
    pub fn submitted(&mut self, submission: &Submission) {
        let Some(xid) = submission.xid() else { return };
        let write = submission.write().map(|ClientWrite { session, op, body, auth }| SubmittedWrite {
            session,
            users: users(auth),
            op,
            body: body.clone(),
        });
        self.pending.push_back((xid, write));
    }

    /// Logs the write that a message answers.
    pub fn answered(&mut self, msg: &ToClient) {
        let ToClient::Reply { xid, outcome, .. } = msg else { return };
        let answered = self.pending.pop_front_if(|(waiting, _)| waiting == xid);
        if let Some((_, Some(write))) = answered {
            self.record(&write, Some(outcome));
        }
    }

    fn record(&self, write: &SubmittedWrite, outcome: Option<&Outcome>) {
        // A request that can't be decoded needs no line. The leader can't decode it either, so it changes nothing.
        let Ok(request) = Request::decode(write.op, write.body.clone()) else { return };
        let result = result_of(outcome);
        match &request {
            Request::Multi { ops } if result != AuditResult::Failure => {
                for (index, op) in ops.iter().enumerate() {
                    self.operation(write, op, created_path_in_multi(outcome, index), result);
                }
            }
            request => self.operation(write, request, created_path(outcome), result),
        }
    }

    /// `created` is the path of a new znode, with its sequence number.
    fn operation(&self, write: &SubmittedWrite, request: &Request, created: Option<&String>, result: AuditResult) {
        let (operation, znode, detail) = match request {
            Request::Create { path, flags, .. } | Request::CreateTtl { path, flags, .. } => {
                let mode = CreateMode::from_flags(*flags).map(|mode| ("znode_type", mode_name(mode).to_string()));
                ("create", Some(created.unwrap_or(path).as_str()), mode)
            }
            Request::Delete { path, .. } => ("delete", Some(path.as_str()), None),
            Request::SetData { path, .. } => ("setData", Some(path.as_str()), None),
            Request::SetAcl { path, acl, .. } => ("setAcl", Some(path.as_str()), Some(("acl", acl_text(acl)))),
            Request::Multi { .. } => ("multiOperation", None, None),
            Request::Reconfig { .. } => ("reconfig", Some(path::CONFIG), None),
            // The ephemerals of a session get their lines when it has ended.
            Request::Check { .. } | Request::CloseSession => return,
            Request::Exists { .. }
            | Request::GetData { .. }
            | Request::GetAcl { .. }
            | Request::GetChildren { .. }
            | Request::GetChildren2 { .. }
            | Request::GetEphemerals { .. }
            | Request::GetAllChildrenNumber { .. }
            | Request::MultiRead { .. }
            | Request::SetWatches { .. }
            | Request::SetWatches2(_)
            | Request::AddWatch { .. }
            | Request::CheckWatches { .. }
            | Request::RemoveWatches { .. }
            | Request::Sync { .. }
            | Request::Ping
            | Request::Auth { .. }
            | Request::Sasl { .. }
            | Request::WhoAmI => return,
        };

        let session = format!("{:#x}", write.session.0);
        let mut fields =
            vec![("session", &*session), ("user", &write.users), ("ip", &self.ip), ("operation", operation)];
        if let Some(znode) = znode {
            fields.push(("znode", znode));
        }
        if let Some((name, value)) = &detail {
            fields.push((name, value));
        }
        self.log.write(&fields, result);
    }
}

impl Drop for WriteAudit {
    fn drop(&mut self) {
        for (_, write) in &self.pending {
            if let Some(write) = write {
                self.record(write, None);
            }
        }
    }
}

/// `outcome` is `None` for a write that was not answered.
fn result_of(outcome: Option<&Outcome>) -> AuditResult {
    match outcome {
        None => AuditResult::Invoked,
        Some(Err(_)) => AuditResult::Failure,
        Some(Ok(Response::Multi(all))) if all.iter().any(|one| matches!(one, OpResult::Error(_))) => {
            AuditResult::Failure
        }
        Some(Ok(_)) => AuditResult::Success,
    }
}

/// The path of the znode that a single request has created.
fn created_path(outcome: Option<&Outcome>) -> Option<&String> {
    match outcome? {
        Ok(Response::Path(path) | Response::PathStat(path, _)) => Some(path),
        _ => None,
    }
}

/// The same for one operation of a `multi`.
fn created_path_in_multi(outcome: Option<&Outcome>, index: usize) -> Option<&String> {
    let Ok(Response::Multi(all)) = outcome? else { return None };
    match all.get(index)? {
        OpResult::Create(path) | OpResult::Create2(path, _) => Some(path),
        _ => None,
    }
}

fn mode_name(mode: CreateMode) -> &'static str {
    match mode {
        CreateMode::Persistent => "persistent",
        CreateMode::Ephemeral => "ephemeral",
        CreateMode::PersistentSequential => "persistent_sequential",
        CreateMode::EphemeralSequential => "ephemeral_sequential",
        CreateMode::Container => "container",
        CreateMode::PersistentTtl => "persistent_with_ttl",
        CreateMode::PersistentSequentialTtl => "persistent_sequential_with_ttl",
    }
}

/// An ACL without secrets. Apache's server has no separator between the entries either.
fn acl_text(list: &[Acl]) -> String {
    let entry = |acl: &Acl| {
        // The scheme `auth` ignores its id, but people often write user:password there.
        let id = if acl.id.scheme == "auth" { "" } else { &acl.id.id };
        format!("{}:{id}:{}", acl.id.scheme, access::letters(acl.perms))
    };
    auth::masked(list).iter().map(entry).collect()
}
