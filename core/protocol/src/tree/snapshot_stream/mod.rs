//! Writes the tree exactly as it was at one zxid, in short steps between which transactions are applied.
//!
//! The stream walks the tree once, parents before children and siblings in order. Before a transaction changes or
//! deletes a znode that the stream has not passed, the tree keeps its old version. That includes the old list of
//! children, so the stream never meets a newer znode.

use super::nodes::{OldVersions, SnapshotId};
use super::preload::PRELOAD_COUNT;
use super::{AclLists, Tree, digest, path};
use crate::collections::{Names, NamesCursor};
use crate::disk::snapshot::SnapshotDigest;
use crate::id::Zxid;
use crate::wire::snapshot_body::{END_SIZE, NODE_SIZE, put_acl, put_end, put_node, put_sessions};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::{BufMut as _, Bytes, BytesMut};
use core::fmt;

/// The body of a snapshot, piece by piece. Several streams may run on one tree.
///
/// ```
/// use zebu_protocol::tree::{SnapshotStream, Tree};
///
/// let mut tree = Tree::new();
/// let (expected, mut body) = (tree.write_body(), Vec::new());
/// let mut stream = SnapshotStream::begin(&mut tree, 64 << 20);
/// while let Some(piece) = stream.next_piece(&tree, 100)? {
///     body.extend(piece);
///     stream.release(&mut tree);
///     tree.install_config("a later change".into(), 1, 0);
/// }
/// stream.end(&mut tree);
/// assert_eq!(body, expected);
/// # Ok::<(), zebu_protocol::tree::SnapshotStreamError>(())
/// ```
#[derive(Clone, Debug)]
pub struct SnapshotStream {
    id: SnapshotId,
    digest: SnapshotDigest,
    znodes: usize,
    size: u64,
    /// Bytes that are not returned yet. At first the sessions.
    out: BytesMut,
    /// The snapshot's ACLs, and the key of the next one to write. `None` once all are written.
    acls: Option<(Arc<AclLists>, i64)>,
    /// The last znode that was written. Empty at first.
    path: String,
    /// The znodes whose children are being written, from the root down.
    parents: Vec<OpenParent>,
    /// The paths of the old versions that were written since the last call of `release`.
    written: Vec<String>,
    has_ended: bool,
}

/// A znode whose children are being written.
#[derive(Clone, Debug)]
struct OpenParent {
    /// The length of its path; 0 for the root.
    path_len: usize,
    children: Arc<Names>,
    /// The position of the next child.
    next: NamesCursor,
}

/// Why a snapshot can't be continued.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SnapshotStreamError {
    /// The tree is not the one on which the snapshot began.
    Replaced,
    /// The old versions needed more than this number of bytes.
    OverLimit(usize),
    /// A parent lists this znode, but the tree doesn't have it.
    Missing(String),
}

impl fmt::Display for SnapshotStreamError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SnapshotStreamError::Replaced => f.write_str("all data was replaced meanwhile"),
            SnapshotStreamError::OverLimit(limit) => write!(
                f,
                "the znodes that changed meanwhile need more than {} MiB; give the server more memory",
                limit >> 20
            ),
            SnapshotStreamError::Missing(path) => write!(f, "internal error: znode {path:?} is not in the tree"),
        }
    }
}

impl core::error::Error for SnapshotStreamError {}

impl Tree {
    /// The size in bytes of the body of a snapshot that begins now. The time for this doesn't depend on that size.
    pub fn snapshot_size(&self) -> u64 {
        let sessions = size_of::<i32>() + self.sessions.len() * (size_of::<i64>() + size_of::<i32>());
        let acls = size_of::<i32>() + self.acls.lists_now().bytes();
        // The root is written with an empty path.
        let znodes = self.len() * NODE_SIZE + END_SIZE - path::ROOT.len();
        (sessions + acls + znodes) as u64 + self.data_bytes
    }
}

impl SnapshotStream {
    /// Begins a snapshot of the present state. The time for this doesn't depend on the number of znodes or ACLs. Until
    /// [`SnapshotStream::end`], the tree keeps up to `limit` bytes of old versions.
    pub fn begin(tree: &mut Tree, limit: usize) -> SnapshotStream {
        let mut out = BytesMut::new();
        put_sessions(&mut out, tree.session_entries());
        out.put_i32(i32::try_from(tree.acls.len()).unwrap_or(i32::MAX));
        let acls = tree.acls.lists_now();

        SnapshotStream {
            id: tree.nodes.begin_snapshot(limit),
            digest: SnapshotDigest { zxid: tree.applied, version: digest::VERSION, tree: tree.digest },
            znodes: tree.len(),
            size: tree.snapshot_size(),
            out,
            acls: Some((acls, i64::MIN)),
            path: String::new(),
            parents: Vec::new(),
            written: Vec::new(),
            has_ended: false,
        }
    }

    /// The last transaction in the snapshot.
    pub fn zxid(&self) -> Zxid {
        self.digest.zxid
    }

    /// The digest for the end of its file.
    pub fn digest(&self) -> SnapshotDigest {
        self.digest
    }

    /// Its number of znodes.
    pub fn znodes(&self) -> usize {
        self.znodes
    }

    /// The size of all pieces in bytes.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// The next piece of the body. ACLs and znodes are added until it has at least `size` bytes, so only the last piece
    /// may be shorter. `None` after the last piece.
    ///
    /// # Errors
    /// The snapshot can't be completed, and its pieces must not be used.
    pub fn next_piece(&mut self, tree: &Tree, size: usize) -> Result<Option<Bytes>, SnapshotStreamError> {
        let old = tree.nodes.old_versions(&self.id).ok_or(SnapshotStreamError::Replaced)?;
        if self.has_ended {
            return Ok(None);
        }
        if let Some(limit) = old.exceeded_limit() {
            return Err(SnapshotStreamError::OverLimit(limit));
        }

        let has_all_acls = self.write_acls(size);
        if !has_all_acls {
            return Ok(Some(self.out.split().freeze()));
        }
        while self.advance(tree) {
            self.write_node(tree, old)?;
            if self.out.len() >= size {
                return Ok(Some(self.out.split().freeze()));
            }
        }

        put_end(&mut self.out);
        self.has_ended = true;
        Ok(Some(self.out.split().freeze()))
    }

    /// Tells the tree which znodes are written, so that it drops their old versions and saves no more of them. This is
    /// separate from [`SnapshotStream::next_piece`] because it needs `&mut Tree`. Writing a piece takes longer, but
    /// needs only `&Tree`, so clients can read meanwhile.
    pub fn release(&mut self, tree: &mut Tree) {
        if let Some(old) = tree.nodes.old_versions_mut(&self.id) {
            old.release(&self.path, self.written.drain(..));
        }
    }

    /// Ends the snapshot, complete or not. Returns the remaining old versions, to be dropped outside of any lock.
    pub fn end(&self, tree: &mut Tree) -> impl Sized + use<> {
        tree.nodes.end_snapshot(&self.id)
    }

    /// Writes ACLs until the piece has `size` bytes. Returns whether all are written.
    fn write_acls(&mut self, size: usize) -> bool {
        let Some((acls, next)) = &mut self.acls else { return true };
        for (key, list) in acls.iter_from(*next) {
            if self.out.len() >= size.max(1) {
                *next = key;
                return false;
            }
            put_acl(&mut self.out, key, list);
        }

        self.acls = None;
        true
    }

    /// Moves on to the next znode. Returns false if all znodes are written.
    fn advance(&mut self, tree: &Tree) -> bool {
        if self.path.is_empty() {
            self.path.push_str(path::ROOT);
            return true;
        }

        while let Some(parent) = self.parents.last_mut() {
            let mut names = parent.children.iter_from(parent.next);
            let Some(name) = names.next() else {
                self.parents.pop();
                continue;
            };
            parent.next = names.cursor();

            self.path.truncate(parent.path_len);
            self.path.push('/');
            if parent.next.at.is_multiple_of(PRELOAD_COUNT) {
                tree.preload_children(&self.path, names);
            }
            self.path.push_str(name);
            return true;
        }
        false
    }

    fn write_node(&mut self, tree: &Tree, old: &OldVersions) -> Result<(), SnapshotStreamError> {
        let node = match old.get(&self.path) {
            Some(kept) => {
                self.written.push(self.path.clone());
                kept
            }
            None => tree.nodes.get(&self.path).ok_or_else(|| SnapshotStreamError::Missing(self.path.clone()))?,
        };

        let path = if self.path == path::ROOT { "" } else { &self.path };
        put_node(&mut self.out, path, node.data_slice(), node.acl_key(), &node.stored_stat());
        if !node.children().is_empty() {
            self.parents.push(OpenParent {
                path_len: path.len(),
                children: node.children_now(),
                next: NamesCursor::START,
            });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
