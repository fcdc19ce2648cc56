//! The leader prepares transactions: it decides everything, such as sequential names, versions, access and errors.
//! Followers only apply the result, and so all get the same tree.
//!
//! Every request gets one zxid and becomes one transaction. A request that can't be carried out becomes an error
//! transaction, so that the client's reply has its place in the order too. The checks are in the same order as in
//! Apache's server, because the client gets the first error.

use super::overlay::{ChangeRecord, Draft, Overlay};
use super::removal::Candidate;
use crate::auth::{self, AclCache};
use crate::collections::BTreeSet;
use crate::config::{ContainerRules, Ensemble};
use crate::error::ZkError;
use crate::id::{SessionId, Zxid};
use crate::tree::node::{MAX_TTL_MS, NodeKind};
use crate::tree::quota::Excess;
use crate::tree::{Counter, Tree, digest, path};
use crate::wire::client::Request;
use crate::wire::jute::MAX_FIELD;
use crate::wire::op::{CreateMode, OpCode};
use crate::wire::record::{Acl, Id, perms};
use crate::wire::txn::{FRAME_SIZE, Txn, TxnBody, TxnDigest, TxnHeader};
use alloc::boxed::Box;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;

/// What a transaction is to be made from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PrepRequest {
    /// A client's write: create, delete, setData, setACL, multi, closeSession. Anything else is an error.
    Client(Request),
    /// A client's write whose session is local to its server. Only requests that don't need a global session are
    /// allowed.
    LocalClient(Request),
    /// A new session, the header's, with its negotiated timeout.
    CreateSession {
        /// Milliseconds.
        timeout_ms: i32,
    },
    /// The session in the header was closed or has expired. Never fails, even if the session is already gone.
    CloseSession,
    /// The leader found that a container or TTL node is due (session 0).
    DeleteContainer {
        /// Which one.
        path: String,
    },
    /// A reconfiguration. Everything but the session and the ACL has been checked.
    Reconfig {
        /// The new configuration, or the error. Its version will be the transaction's zxid.
        members: Result<Box<Ensemble>, ZkError>,
        /// Whether the session is local to its server.
        local: bool,
    },
    /// A write that was already rejected, for example because it could not be decoded. It still gets a zxid.
    Refused(ZkError),
}

/// Prepares transactions, and remembers which are in flight. Created when a server starts to lead, after its tree has
/// the whole history applied.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Prep {
    overlay: Overlay,
    extended_types: bool,
    enforce_quota: bool,
    /// The latest quota that was exceeded, until it is reported.
    exceeded: Option<OverQuota>,
    max_txn: usize,
    /// The latest counter for which a request was refused, until it is reported.
    #[cfg_attr(feature = "checkpoint", serde(skip))]
    used_up: Option<(String, Counter)>,
}

/// A request that exceeded a quota.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct OverQuota {
    /// The path with the quota.
    pub path: String,
    /// Which limit, and by how much.
    pub excess: Excess,
    /// Whether the request was rejected.
    pub refused: bool,
}

impl Prep {
    /// Nothing in flight. `extended_types` permits TTL nodes (`zookeeper.extendedTypesEnabled`).
    pub fn new(extended_types: bool) -> Prep {
        Prep {
            overlay: Overlay::default(),
            extended_types,
            enforce_quota: false,
            exceeded: None,
            max_txn: MAX_FIELD,
            used_up: None,
        }
    }

    /// Sets the largest size of a transaction in bytes, at least a few hundred. The default is what Apache's servers
    /// accept from each other.
    pub fn max_txn(mut self, bytes: usize) -> Prep {
        self.max_txn = bytes;
        self
    }

    /// Sets whether requests above a hard limit of a quota are rejected (`enforceQuota`). The default is no.
    pub fn enforce_quota(mut self, yes: bool) -> Prep {
        self.enforce_quota = yes;
        self
    }

    /// Takes over transactions in flight that were prepared elsewhere. It copies the tree, so it is for simulations.
    pub(crate) fn adopt(&mut self, tree: &Tree, txns: impl Iterator<Item = Txn>) {
        let mut future = tree.clone();
        for txn in txns {
            Draft::begin(&mut self.overlay, tree, txn.header.zxid, txn.header.time_ms).adopt(&txn, &mut future);
        }
    }

    /// Takes the latest exceeded quota, if there is one.
    pub fn take_over_quota(&mut self) -> Option<OverQuota> {
        self.exceeded.take()
    }

    /// Takes the latest counter for which a request was refused, with its znode.
    pub(crate) fn take_used_up_counter(&mut self) -> Option<(String, Counter)> {
        self.used_up.take()
    }

    /// Whether a container or TTL node may be removed, considering everything in flight.
    pub(super) fn is_due(&self, tree: &Tree, path: &str, rules: &ContainerRules, wall_ms: i64) -> bool {
        self.overlay.get(tree, path).is_some_and(|known| {
            let ChangeRecord { kind, stat, children, .. } = &known;
            Candidate { kind: *kind, stat, children: *children }.is_due(rules, wall_ms)
        })
    }

    /// Makes a transaction from `request`. `header` contains the session, the request number, the zxid (above all
    /// earlier ones) and the leader's wall clock. `auth` are the identities of the client.
    ///
    /// `tree` is the leader's applied state. Everything before `header.zxid` must be either in the tree or prepared by
    /// this `Prep`, in order.
    ///
    /// The transaction contains the digest that the tree will have once it is applied.
    pub fn prepare(&mut self, tree: &Tree, header: TxnHeader, auth: &[Id], request: PrepRequest) -> Txn {
        let room = self.max_txn.saturating_sub(FRAME_SIZE);
        let draft = Draft::begin(&mut self.overlay, tree, header.zxid, header.time_ms);
        let mut work = TxnBuilder {
            draft,
            session: header.session,
            local: false,
            auth,
            acl_cache: AclCache::new(tree.rules(), auth),
            room,
            extended_types: self.extended_types,
            enforce_quota: self.enforce_quota,
            exceeded: None,
            used_up: &mut self.used_up,
        };
        let before = work.draft.digest();
        let prepared = work.body(request);
        let prepared = prepared.and_then(|body| bounded(body, room).inspect_err(|_| work.draft.undo(before)));
        let exceeded = work.exceeded.take();
        let tree = work.draft.keep();
        if exceeded.is_some() {
            self.exceeded = exceeded;
        }
        match prepared {
            Ok(body) => Txn { header, body, digest: Some(TxnDigest { version: digest::VERSION, tree }) },
            // Nothing has changed: either all checks came first, or the changes were undone. Like Apache's server, send
            // no digest after an error.
            Err(error) => Txn { header, body: TxnBody::Error { code: error.code() }, digest: None },
        }
    }

    /// Everything up to `zxid` is applied to the tree. [`Prep::prepare`] notices this by itself, but this call frees
    /// memory even if no requests come.
    pub fn committed(&mut self, zxid: Zxid) {
        self.overlay.drop_upto(zxid);
    }

    /// Forgets everything in flight.
    pub fn clear(&mut self) {
        self.overlay = Overlay::default();
    }

    /// The number of transactions that are believed to be in flight.
    pub fn in_flight(&self) -> usize {
        self.overlay.len()
    }
}

/// Makes sure that a transaction's body fits into `room`. A larger one would be rejected by peers or could not be
/// logged, and would stop the ensemble.
///
/// # Errors
/// [`ZkError::BadArguments`] if it is too large. A multi or an ACL can grow beyond the size of its request.
fn bounded(body: TxnBody, room: usize) -> Result<TxnBody, ZkError> {
    let fits = matches!(body, TxnBody::CloseSession { .. }) || body.encoded_len() <= room;
    if fits { Ok(body) } else { Err(ZkError::BadArguments) }
}

/// The ephemerals that a closeSession names: all of them, if they fit into `room`.
///
/// Otherwise it names only one for each parent, and only as many as fit. Every server deletes the others too, because
/// it knows the session's ephemerals. The named ones make sure that the parents get the same Stat if the log is replayed
/// over a snapshot in which the children are already gone. So all ephemerals of a session are deleted in one
/// transaction, however many there are. (Apache's server makes a transaction that its followers then reject.)
fn named_ephemerals(paths: &[Arc<str>], room: usize) -> Vec<String> {
    if 4 + paths.iter().map(|path| 4 + path.len()).sum::<usize>() <= room {
        return paths.iter().map(ToString::to_string).collect();
    }

    let (mut left, mut parents, mut named) = (room.saturating_sub(4), BTreeSet::new(), Vec::new());
    for (parent, siblings) in path::by_parent(paths) {
        let Some(path) = siblings.first().filter(|_| parents.insert(parent)) else { continue };
        if let Some(rest) = left.checked_sub(4 + path.len()) {
            left = rest;
            named.push(path.to_string());
        }
    }
    named
}

/// Prepares one transaction.
struct TxnBuilder<'a> {
    draft: Draft<'a>,
    session: SessionId,
    /// Whether the session is local to its server.
    local: bool,
    auth: &'a [Id],
    acl_cache: AclCache<'a>,
    /// The largest size of the transaction's body.
    room: usize,
    extended_types: bool,
    enforce_quota: bool,
    exceeded: Option<OverQuota>,
    used_up: &'a mut Option<(String, Counter)>,
}

impl TxnBuilder<'_> {
    fn body(&mut self, request: PrepRequest) -> Result<TxnBody, ZkError> {
        match request {
            PrepRequest::Client(Request::Multi { ops }) => self.multi(ops),
            PrepRequest::Client(Request::SetAcl { path, acl, version }) => self.set_acl(path, acl, version),
            PrepRequest::Client(Request::CloseSession) | PrepRequest::CloseSession => Ok(self.close_session()),
            // Only valid in a multi. (Apache's server 3.8 accepts it, but never answers.)
            PrepRequest::Client(Request::Check { .. }) => Err(ZkError::Unimplemented),
            PrepRequest::Client(Request::Reconfig { .. }) => Err(ZkError::ReconfigDisabled),
            PrepRequest::Reconfig { members, local } => {
                self.local = local;
                self.reconfig(members)
            }
            PrepRequest::Client(request) => self.op(request),
            PrepRequest::LocalClient(request) => {
                self.local = true;
                self.body(PrepRequest::Client(request))
            }
            PrepRequest::CreateSession { timeout_ms } => {
                self.draft.set_session(self.session, true);
                Ok(TxnBody::CreateSession { timeout_ms })
            }
            PrepRequest::DeleteContainer { path } => self.delete_container(path),
            PrepRequest::Refused(error) => Err(error),
        }
    }

    /// An operation that can be a request of its own or a part of a multi.
    fn op(&mut self, request: Request) -> Result<TxnBody, ZkError> {
        match request {
            Request::Create { op, path, data, acl, flags } => self.create(op, path, data, acl, flags, None),
            Request::CreateTtl { path, data, acl, flags, ttl_ms } => {
                self.create(OpCode::CreateTtl, path, data, acl, flags, Some(ttl_ms))
            }
            Request::Delete { path, version } => self.delete(path, version),
            Request::SetData { path, data, version } => self.set_data(path, data, version),
            Request::Check { path, version } => self.check(path, version),
            _ => Err(ZkError::MarshallingError),
        }
    }

    /// Prepares a multi: all operations or none. Each is checked against the result of those before it. If one fails,
    /// all are undone. In the log, the operations before it stay as they are, and the others become errors.
    ///
    /// # Errors
    /// [`ZkError::BadArguments`] as soon as the transaction is too large, as in [`bounded`]. The ACL of each operation
    /// can become as large as any field.
    fn multi(&mut self, ops: Vec<Request>) -> Result<TxnBody, ZkError> {
        self.draft.tree.preload_with_parents(ops.iter().filter_map(|op| match op {
            Request::Create { path, .. } | Request::Delete { path, .. } | Request::SetData { path, .. } => {
                Some(&**path)
            }
            _ => None,
        }));

        let digest = self.draft.digest();
        let mut failed = false;
        let mut size = 0;
        let mut txns = Vec::with_capacity(ops.len());
        for op in ops {
            let error = if failed { Err(ZkError::RuntimeInconsistency) } else { self.op(op) };
            failed |= error.is_err();
            let mut txn = error.unwrap_or_else(|error| TxnBody::Error { code: error.code() });
            if let TxnBody::Create { v2, .. } = &mut txn {
                // Apache's server before 3.7.2 and 3.8.2 would drop a create2 here, and all operations after it.
                *v2 = false;
            }
            size += txn.encoded_len();
            if size > self.room {
                self.draft.undo(digest);
                return Err(ZkError::BadArguments);
            }
            txns.push(txn);
        }
        if failed {
            self.draft.undo(digest);
        }
        Ok(TxnBody::Multi { txns })
    }

    fn check_session(&self) -> Result<(), ZkError> {
        if self.local { Ok(()) } else { self.check_global_session() }
    }

    fn check_global_session(&self) -> Result<(), ZkError> {
        if self.draft.is_live(self.session) { Ok(()) } else { Err(ZkError::SessionExpired) }
    }

    fn check_access(&mut self, node: &ChangeRecord, perms: i32) -> Result<(), ZkError> {
        if self.acl_cache.permits(&node.acl, perms) { Ok(()) } else { Err(ZkError::NoAuth) }
    }

    /// Checks whether the nearest quota allows this many more znodes, and data of `now` bytes instead of `before`. As
    /// in Apache's server, only committed data counts, so requests in flight may exceed the limit.
    fn check_quota(&mut self, path: &str, znodes: i64, now: usize, before: usize) -> Result<(), ZkError> {
        let Some((of, quota)) = self.draft.tree.quota_above(path) else { return Ok(()) };
        let bytes = i64::try_from(now).unwrap_or(i64::MAX) - i64::try_from(before).unwrap_or(i64::MAX);
        let Some(excess) = quota.excess(znodes, bytes) else { return Ok(()) };
        let refused = excess.hard && self.enforce_quota;
        self.exceeded = Some(OverQuota { path: of.into(), excess, refused });
        if refused { Err(ZkError::QuotaExceeded) } else { Ok(()) }
    }

    /// The number for a sequential child. If none is left, the error is one after which clients don't try again.
    fn sequence_number(&mut self, path: &str, parent: &ChangeRecord) -> Result<i32, ZkError> {
        let number = Counter::sequence_number(&parent.stat);
        if number.is_none() {
            *self.used_up = Some((path.into(), Counter::Creates));
        }
        number.ok_or(ZkError::BadArguments)
    }

    fn node(&self, path: &str) -> Result<ChangeRecord, ZkError> {
        self.draft.get(path).ok_or(ZkError::NoNode)
    }

    /// The kind of znode that a create makes, and whether a number is appended to its name.
    fn kind(&self, op: OpCode, flags: i32, ttl_ms: Option<i64>) -> Result<(NodeKind, bool), ZkError> {
        let mode = CreateMode::from_flags(flags).ok_or(ZkError::BadArguments)?;
        let is_ttl = matches!(mode, CreateMode::PersistentTtl | CreateMode::PersistentSequentialTtl);
        if is_ttl && !self.extended_types {
            return Err(ZkError::Unimplemented);
        }
        let kind = match (op, ttl_ms) {
            (_, Some(ttl)) if is_ttl && (1..=MAX_TTL_MS).contains(&ttl) => NodeKind::Ttl(ttl),
            // A TTL needs its own opcode, and that opcode a TTL.
            _ if is_ttl || ttl_ms.is_some() => return Err(ZkError::BadArguments),
            (OpCode::CreateContainer, _) => NodeKind::Container,
            _ if mode.is_ephemeral() => NodeKind::Ephemeral(self.session),
            _ => NodeKind::Persistent,
        };
        Ok((kind, mode.is_sequential()))
    }

    fn create(
        &mut self,
        op: OpCode,
        mut path: String,
        data: Option<Bytes>,
        acl: Vec<Acl>,
        flags: i32,
        ttl_ms: Option<i64>,
    ) -> Result<TxnBody, ZkError> {
        let (kind, sequential) = self.kind(op, flags, ttl_ms)?;
        match kind {
            NodeKind::Ephemeral(_) => self.check_global_session()?,
            _ => self.check_session()?,
        }
        let (parent_path, _) = path::split(&path).filter(|_| !path.contains('\0')).ok_or(ZkError::BadArguments)?;
        let acl = auth::fix_up(self.draft.tree.rules(), acl, self.auth)?;
        let parent = self.node(parent_path)?;
        self.check_access(&parent, perms::CREATE)?;
        let parent_len = parent_path.len();
        if sequential {
            // Before the name is looked up: an Apache leader may have given out the last number.
            let number = self.sequence_number(parent_path, &parent)?;
            path.push_str(&format!("{number:010}"));
        }
        path::validate(&path)?;
        if self.draft.exists(&path) {
            return Err(ZkError::NodeExists);
        }
        if matches!(parent.kind, NodeKind::Ephemeral(_)) {
            return Err(ZkError::NoChildrenForEphemerals);
        }
        self.check_quota(&path, 1, data.as_ref().map_or(0, Bytes::len), 0)?;
        let parent_path = &path[..parent_len];
        let parent_cversion = Counter::Creates.next(&parent.stat);
        let content = (data.as_deref(), self.shared(&acl));
        self.draft.create(&path, (parent_path, parent), content, kind, parent_cversion);
        Ok(match kind {
            NodeKind::Container => TxnBody::CreateContainer { path, data, acl, parent_cversion },
            NodeKind::Ttl(ttl_ms) => TxnBody::CreateTtl { path, data, acl, parent_cversion, ttl_ms },
            NodeKind::Persistent | NodeKind::Ephemeral(_) => TxnBody::Create {
                v2: op == OpCode::Create2,
                path,
                data,
                acl,
                ephemeral: kind != NodeKind::Persistent,
                parent_cversion,
            },
        })
    }

    fn shared(&self, list: &[Acl]) -> Arc<[Acl]> {
        self.draft.tree.acls().find(list).cloned().unwrap_or_else(|| list.into())
    }

    fn delete(&mut self, path: String, version: i32) -> Result<TxnBody, ZkError> {
        self.check_session()?;
        let (parent_path, _) = path::split(&path)
            .filter(|_| !path.contains('\0') && !path::is_special(&path))
            .ok_or(ZkError::BadArguments)?;
        let parent = self.node(parent_path)?;
        self.check_access(&parent, perms::DELETE)?;
        let node = self.node(&path)?;
        check_version(node.stat.version, version)?;
        if node.children > 0 {
            return Err(ZkError::NotEmpty);
        }
        self.draft.delete(&path, &node, (parent_path, parent));
        Ok(TxnBody::Delete { container: false, path })
    }

    fn delete_container(&mut self, path: String) -> Result<TxnBody, ZkError> {
        let (parent_path, _) = path::split(&path).filter(|_| !path::is_special(&path)).ok_or(ZkError::BadArguments)?;
        let node = self.node(&path)?;
        if node.children > 0 {
            return Err(ZkError::NotEmpty);
        }
        if !node.kind.is_container_or_ttl() {
            return Err(ZkError::BadVersion);
        }
        let parent = self.node(parent_path)?;
        self.draft.delete(&path, &node, (parent_path, parent));
        Ok(TxnBody::Delete { container: true, path })
    }

    fn set_data(&mut self, path: String, data: Option<Bytes>, version: i32) -> Result<TxnBody, ZkError> {
        self.check_session()?;
        path::validate(&path)?;
        let node = self.node(&path)?;
        self.check_access(&node, perms::WRITE)?;
        self.check_quota(&path, 0, data.as_ref().map_or(0, Bytes::len), node.length)?;
        check_version(node.stat.version, version)?;
        let version = Counter::Version.next(&node.stat);
        self.draft.set_data(&path, node, data.as_deref(), version);
        Ok(TxnBody::SetData { reconfig: false, path, data, version })
    }

    /// The configuration is written like the data of any znode, so its ACL applies.
    fn reconfig(&mut self, members: Result<Box<Ensemble>, ZkError>) -> Result<TxnBody, ZkError> {
        if members == Err(ZkError::ReconfigDisabled) {
            return Err(ZkError::ReconfigDisabled);
        }
        self.check_session()?;
        let members = members?.with_version(self.draft.zxid.0);
        let node = self.node(path::CONFIG)?;
        self.check_access(&node, perms::WRITE)?;
        let text = Bytes::from(members.text());
        self.draft.set_data(path::CONFIG, node, Some(&text), -1);
        Ok(TxnBody::SetData { reconfig: true, path: path::CONFIG.into(), data: Some(text), version: -1 })
    }

    fn set_acl(&mut self, path: String, acl: Vec<Acl>, version: i32) -> Result<TxnBody, ZkError> {
        self.check_session()?;
        path::validate(&path)?;
        let acl = auth::fix_up(self.draft.tree.rules(), acl, self.auth)?;
        let node = self.node(&path)?;
        self.check_access(&node, perms::ADMIN)?;
        check_version(node.stat.aversion, version)?;
        let version = Counter::AclVersion.next(&node.stat);
        let shared = self.shared(&acl);
        self.draft.set_acl(&path, node, shared, version);
        Ok(TxnBody::SetAcl { path, acl, version })
    }

    fn check(&mut self, path: String, version: i32) -> Result<TxnBody, ZkError> {
        self.check_session()?;
        path::validate(&path)?;
        let node = self.node(&path)?;
        self.check_access(&node, perms::READ)?;
        check_version(node.stat.version, version)?;
        // The log contains the version plus one, as with Apache's server. No znode gets it.
        Ok(TxnBody::Check { path, version: node.stat.version.wrapping_add(1) })
    }

    fn close_session(&mut self) -> TxnBody {
        let paths = self.draft.close_session(self.session);
        TxnBody::CloseSession { paths: Some(named_ephemerals(&paths, self.room)) }
    }
}

/// Checks that `expected` is `current` or -1.
fn check_version(current: i32, expected: i32) -> Result<(), ZkError> {
    if expected == -1 || expected == current { Ok(()) } else { Err(ZkError::BadVersion) }
}
