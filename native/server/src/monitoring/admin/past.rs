//! Decides what a caller of the AdminServer may learn about znodes that it hasn't named, that are deleted, or whose ACL
//! has changed. The commands for the Live view and the lists of paths use this.
//!
//! The transaction log, the counts of requests and the watches can all name a znode after it is deleted. They don't
//! store its ACL, so a check of the present ACL is not enough.

use super::policy::{Attempt, TreeAcls};
use crate::monitoring::introspection::changes::Shown;
use zebu_protocol::id::Zxid;
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::tree::{Tree, path};
use zebu_protocol::wire::record::perms;

/// Later than every transaction.
const NEVER: Zxid = Zxid(i64::MAX);

impl Attempt {
    /// The last transaction at which a znode may have been unreadable for the caller. After it, the caller could read
    /// every znode. The result is `NEVER` if a present ACL denies the caller. This checks every ACL, so it may take
    /// long.
    pub fn hidden_upto(&self) -> Zxid {
        if self.reads_everything() {
            return Zxid::ZERO;
        }

        // The present ACLs are checked first, and the former ones second. In the other order, an ACL that is removed
        // between the two checks would be missed by both.
        let may_read = |acl: &[_]| self.may(perms::READ, acl);
        if !TreeAcls::of(&self.context).lists.iter().all(|(_, acl)| may_read(acl)) {
            return NEVER;
        }
        self.context.tree.read(|state| state.tree.last_former_denial(may_read))
    }

    /// Which changes of `path` the caller could have seen when they happened.
    pub fn shown_changes(&self, path: &str) -> Shown {
        let all_after = self.hidden_upto();
        let own_after = match self.context.tree.read(|state| self.readable_since_creation(&state.tree, path)) {
            Some(created) => Zxid(created.0 - 1).min(all_after),
            None => all_after,
        };

        // A change of a child names the session that wrote it, and the child may have been protected.
        Shown { own_after, children_after: if self.is_bound_by_every_acl() { all_after } else { own_after } }
    }

    /// The transaction that created a znode, if the caller may read it and its ACL has never changed.
    fn readable_since_creation(&self, tree: &Tree, path: &str) -> Option<Zxid> {
        let node = tree.get(path)?;
        if !tree.permits(node, perms::READ, &self.caller.ids) {
            return None;
        }
        let stat = node.stored_stat();
        (stat.aversion == 0).then_some(stat.czxid)
    }

    /// Which names the caller may see now. This may take long.
    pub fn names(&self) -> VisibleNames<'_> {
        // No known ACL fails this test. So the result is the transaction up to which former ACLs are unknown.
        let unknown_upto = self.context.tree.read(|state| state.tree.last_former_denial(|_| true));
        VisibleNames { attempt: self, shows_missing: self.hidden_upto() <= unknown_upto }
    }

    /// Returns a test of whether `dump`, `watches` and `watches_by_path` may show a path to the caller.
    pub fn path_filter(&self) -> impl Fn(&str) -> bool {
        let names = match self.context.cfg.admin.as_ref().and_then(|admin| admin.check_every_acl) {
            Some(true) => Some(self.names()),
            // Where no ACL is known to have denied the caller, the lists are those of Apache's server.
            None => Some(self.names()).filter(|names| !names.shows_missing),
            Some(false) => None,
        };
        move |path| names.as_ref().is_none_or(|names| names.start_of(path) == path)
    }
}

/// The names that a caller could find by listing children, from the root down.
pub struct VisibleNames<'a> {
    attempt: &'a Attempt,
    /// Whether the names of znodes that don't exist may be shown. That is so if no ACL is known to have denied the
    /// caller. Otherwise the name may come from below a protected znode that was deleted and then created again with
    /// another ACL.
    shows_missing: bool,
}

impl VisibleNames<'_> {
    /// The longest prefix of `path` whose names are all visible. If the caller may list `/` but not `/app`, the result
    /// for `/app/a/b` is `/app`.
    pub fn start_of<'p>(&self, path: &'p str) -> &'p str {
        if self.attempt.reads_everything() {
            return path;
        }

        let ends = path.match_indices('/').skip(1).map(|(at, _)| at).chain([path.len()]);
        let mut found = path::ROOT;
        for child in ends.map(|end| &path[..end]) {
            if !self.attempt.context.tree.read(|state| self.lists(&state.tree, found, child)) {
                break;
            }
            found = child;
        }
        found
    }

    /// Whether the caller sees a child in the list of its parent, or would have seen it while it existed.
    fn lists(&self, tree: &Tree, parent: &str, child: &str) -> bool {
        let Some(parent) = tree.get(parent) else { return false };
        if !tree.permits(parent, perms::READ, &self.attempt.caller.ids) {
            return false;
        }
        if tree.exists(child) {
            return true;
        }

        let has_first_acl = parent.stored_stat().aversion == 0;
        self.shows_missing && has_first_acl
    }
}
