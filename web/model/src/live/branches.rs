//! The znodes that `zebu lab` has read on demand, as a tree that the pictures can draw.

use zebu_core::id::Zxid;
use zebu_core::tree::{Tree, TreeLoader};
use zebu_core::wire::record::Acl;
use zebu_core::wire::snapshot_body::{SnapshotNode, StatPersisted};
use zebu_live::unknown::{Known, Unknown};
use zebu_live::znodes::{Excerpt, Znode};

/// The key of the ACL that permits everything. The details of a znode have its real one.
const OPEN_ACL: i64 = -1;

/// A part of one server's tree.
#[derive(Debug)]
pub struct Branches {
    pub excerpt: Excerpt,
    /// Has their paths and owners. All other facts are in the excerpt.
    pub tree: Tree,
}

impl Branches {
    /// Builds the tree.
    ///
    /// # Errors
    /// The excerpt has no root.
    pub fn new(excerpt: Excerpt) -> Known<Branches> {
        let mut loader = TreeLoader::new::<Vec<Acl>>(&[], &[]);
        for znode in &excerpt.znodes {
            let stat = StatPersisted { ephemeral_owner: znode.stat.ephemeral_owner, ..StatPersisted::default() };
            // This fails if its parent was deleted between two reads. Then it is gone too.
            let _ = loader.add(&SnapshotNode { path: znode.path.clone(), data: None, acl_key: OPEN_ACL, stat });
        }

        let tree = loader.finish(Zxid::ZERO).map_err(|error| Unknown::Failed(error.to_string()))?;
        Ok(Branches { excerpt, tree })
    }

    /// What was read of a path.
    pub fn znode(&self, path: &str) -> Option<&Znode> {
        self.excerpt.znodes.iter().find(|znode| znode.path == path)
    }
}
