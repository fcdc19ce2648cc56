//! Decides what a caller may learn about znodes that are gone, or that had another ACL.
//!
//! The log, the counts of requests and the watches all outlive a znode, but don't have its ACL.

use super::policy::{Attempt, TreeAcls};
use crate::monitoring::introspection::changes::Shown;
use zebu_protocol::id::Zxid;
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::tree::{Tree, path};
use zebu_protocol::wire::record::perms;

/// Later than every transaction.
const NEVER: Zxid = Zxid(i64::MAX);

impl Attempt {
    /// After this transaction, the caller could read every znode. This may take long.
    pub fn hidden_upto(&self) -> Zxid {
        if self.reads_everything() {
            return Zxid::ZERO;
        }

        // In this order, so that an ACL which goes meanwhile is not missed.
        let may_read = |acl: &[_]| self.may(perms::READ, acl);
        if !TreeAcls::of(&self.context).lists.iter().all(|(_, acl)| may_read(acl)) {
            return NEVER;
        }
        self.context.tree.read(|state| state.tree.last_former_denial(may_read))
    }

    /// Which changes of `path` the caller could have seen when they happened.
    pub fn shown_changes(&self, path: &str) -> Shown {
        let all_after = self.hidden_upto();
        let since_creation = self.context.tree.read(|state| {
            let node = state.tree.get(path).filter(|node| state.tree.permits(node, perms::READ, &self.caller.ids))?;
            Some(node.stored_stat()).filter(|stat| stat.aversion == 0).map(|stat| Zxid(stat.czxid.0 - 1))
        });

        // A change of a child names the session that wrote it, and the child may have been protected.
        let own_after = since_creation.map_or(all_after, |before| before.min(all_after));
        Shown { own_after, children_after: if self.is_bound_by_every_acl() { all_after } else { own_after } }
    }

    /// Whether an answer may have a path that a client has named. The caller must have passed the check of every ACL.
    pub fn may_name(&self, path: &str) -> bool {
        !self.is_bound_by_every_acl() || self.context.tree.read(|state| is_listable(&state.tree, path))
    }
}

/// Whether whoever may read all znodes sees this name, or would have seen it while it existed.
fn is_listable(tree: &Tree, path: &str) -> bool {
    let parent = path::split(path).and_then(|(parent, _)| tree.get(parent));
    tree.exists(path) || parent.is_some_and(|parent| parent.stored_stat().aversion == 0)
}
