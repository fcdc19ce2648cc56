//! Removes confidential parts from an origin: the data of znodes, or parts of ACLs.

use super::{Origin, OriginError, decode};
use alloc::vec::Vec;
use bytes::{Bytes, BytesMut};
use zebu_protocol::tree::path;
use zebu_protocol::wire::jute::DecodeError;
use zebu_protocol::wire::record::Acl;
use zebu_protocol::wire::snapshot_body::{BodyReader, BodyWriter, NodeSink};
use zebu_protocol::wire::txn::TxnBody;

type ChangeData = fn(&str, &mut Option<Bytes>);
type ChangeAcl = fn(&[Acl]) -> Vec<Acl>;

impl Origin {
    /// Removes the data of all znodes from trees and logs. Paths, versions, ACLs, sessions and quotas stay.
    ///
    /// # Errors
    /// A tree or a transaction can't be read. Some data is then still there.
    pub fn remove_contents(&mut self) -> Result<(), OriginError> {
        self.rewrite(empty_data, <[Acl]>::to_vec)
    }

    /// Replaces each ACL in trees and logs with the result of `change`.
    ///
    /// # Errors
    /// A tree or a transaction can't be read. Some ACLs are then unchanged.
    pub fn replace_acls(&mut self, change: fn(&[Acl]) -> Vec<Acl>) -> Result<(), OriginError> {
        self.rewrite(|_, _| {}, change)
    }

    fn rewrite(&mut self, change_data: ChangeData, change_acl: ChangeAcl) -> Result<(), OriginError> {
        let mut previous: Option<(Bytes, Bytes)> = None;
        for server in &mut self.servers {
            let changed = match previous {
                Some((full, changed)) if full == server.body => changed,
                _ => rewrite_body(&server.body, change_data, change_acl)
                    .map_err(|error| OriginError::Snapshot(server.id, error.into()))?,
            };
            previous = Some((core::mem::replace(&mut server.body, changed.clone()), changed));
            for entry in &mut server.entries {
                let mut txn = decode(server.id, entry)?;
                rewrite_txn(&mut txn.body, change_data, change_acl);
                entry.1 = txn.encode();
            }
        }
        Ok(())
    }
}

fn empty_data(znode: &str, data: &mut Option<Bytes>) {
    let is_quota = znode.strip_prefix(path::QUOTA).is_some_and(|rest| rest.starts_with('/'));
    if data.is_some() && !is_quota {
        *data = Some(Bytes::new());
    }
}

fn rewrite_body(body: &Bytes, change_data: ChangeData, change_acl: ChangeAcl) -> Result<Bytes, DecodeError> {
    let mut reader = BodyReader::new(body.clone())?;
    let mut out = BytesMut::new();
    let acls = reader.acls().iter().map(|(key, list)| (*key, change_acl(list)));
    let mut writer = BodyWriter::begin(&mut out, reader.sessions().iter().copied(), acls);
    while let Some(mut node) = reader.next_node()? {
        change_data(&node.path, &mut node.data);
        writer.node(&node.path, node.data.as_ref(), node.acl_key, &node.stat);
    }
    writer.finish();
    Ok(out.freeze())
}

fn rewrite_txn(body: &mut TxnBody, change_data: ChangeData, change_acl: ChangeAcl) {
    match body {
        TxnBody::Create { path, data, acl, .. }
        | TxnBody::CreateContainer { path, data, acl, .. }
        | TxnBody::CreateTtl { path, data, acl, .. } => {
            change_data(path, data);
            *acl = change_acl(acl);
        }
        TxnBody::SetData { path, data, .. } => change_data(path, data),
        TxnBody::SetAcl { acl, .. } => *acl = change_acl(acl),
        TxnBody::Multi { txns } => txns.iter_mut().for_each(|txn| rewrite_txn(txn, change_data, change_acl)),
        TxnBody::Delete { .. }
        | TxnBody::Check { .. }
        | TxnBody::CreateSession { .. }
        | TxnBody::CloseSession { .. }
        | TxnBody::Error { .. } => {}
    }
}
