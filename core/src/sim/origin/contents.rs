//! Removes the data of znodes from an origin.

use super::state::{Origin, OriginError, decode};
use crate::tree::path;
use crate::wire::jute::DecodeError;
use crate::wire::snapshot_body::{BodyReader, BodyWriter, NodeSink};
use crate::wire::txn::TxnBody;
use bytes::{Bytes, BytesMut};

impl Origin {
    /// Removes the data of all znodes from trees and logs. Paths, versions, ACLs, sessions and quotas stay.
    ///
    /// # Errors
    /// A tree or a transaction can't be read. Some data is then still there.
    pub fn remove_contents(&mut self) -> Result<(), OriginError> {
        let mut previous: Option<(Bytes, Bytes)> = None;
        for server in &mut self.servers {
            let emptied = match previous {
                Some((full, emptied)) if full == server.body => emptied,
                _ => empty_body(&server.body).map_err(|error| OriginError::Snapshot(server.id, error.into()))?,
            };
            previous = Some((core::mem::replace(&mut server.body, emptied.clone()), emptied));
            for entry in &mut server.entries {
                let mut txn = decode(server.id, entry)?;
                empty_txn(&mut txn.body);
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

fn empty_body(body: &Bytes) -> Result<Bytes, DecodeError> {
    let mut reader = BodyReader::new(body.clone())?;
    let mut out = BytesMut::new();
    let acls = reader.acls().iter().map(|(key, list)| (*key, list));
    let mut writer = BodyWriter::begin(&mut out, reader.sessions().iter().copied(), acls);
    while let Some(mut node) = reader.next_node()? {
        empty_data(&node.path, &mut node.data);
        writer.node(&node.path, node.data.as_ref(), node.acl_key, &node.stat);
    }
    writer.finish();
    Ok(out.freeze())
}

fn empty_txn(body: &mut TxnBody) {
    match body {
        TxnBody::Create { path, data, .. }
        | TxnBody::CreateContainer { path, data, .. }
        | TxnBody::CreateTtl { path, data, .. }
        | TxnBody::SetData { path, data, .. } => empty_data(path, data),
        TxnBody::Multi { txns } => txns.iter_mut().for_each(empty_txn),
        TxnBody::Delete { .. }
        | TxnBody::SetAcl { .. }
        | TxnBody::Check { .. }
        | TxnBody::CreateSession { .. }
        | TxnBody::CloseSession { .. }
        | TxnBody::Error { .. } => {}
    }
}
