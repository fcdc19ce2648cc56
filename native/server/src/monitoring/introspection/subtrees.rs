//! Walks the whole tree to find where it is large or grows. The tree is locked for one znode at a time.

use super::pace::give_way;
use crate::context::ServerContext;
use crate::support::clock::wall_millis;
use std::sync::Arc;
use std::time::{Duration, Instant};
use zebu_live::subtrees::{Ranking, Size, Subtrees};
use zebu_protocol::collections::Names;
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::tree::path;
use zebu_protocol::wire::record::{Id, perms};

/// The longest time of a walk.
const MAX_WALK_TIME: Duration = Duration::from_secs(5);

impl ServerContext {
    /// The subtrees that stand out. A znode that `ids` may not read, and all below it, count for its parent.
    pub fn subtrees(&self, ids: &[Id]) -> Subtrees {
        let mut walk = Walk {
            context: self,
            ids,
            now_ms: wall_millis(),
            path: String::new(),
            parents: Vec::new(),
            ranking: Ranking::default(),
        };
        let is_complete = walk.run(Instant::now() + MAX_WALK_TIME);
        let mut subtrees = walk.ranking.finish(is_complete);

        // An ACL may have changed during the walk.
        for named in [&mut subtrees.by_znodes, &mut subtrees.by_bytes, &mut subtrees.by_new_znodes] {
            named.retain(|subtree| path::with_ancestors(&subtree.path).all(|path| self.may_read(path, ids)));
        }
        subtrees
    }
}

/// A depth-first walk.
struct Walk<'a> {
    context: &'a ServerContext,
    ids: &'a [Id],
    now_ms: i64,
    /// Of the latest znode. It is empty for the root.
    path: String,
    /// From the root down.
    parents: Vec<VisitedParent>,
    ranking: Ranking,
}

/// A znode whose children are being visited.
struct VisitedParent {
    path_bytes: usize,
    may_be_named: bool,
    /// The length of the start of its path that may be named.
    named_bytes: usize,
    children: Arc<Names>,
    next_block: usize,
    /// The names that are left of the block before `next_block`.
    waiting: Vec<String>,
}

impl VisitedParent {
    fn next_child(&mut self) -> Option<String> {
        if self.waiting.is_empty() {
            self.waiting.extend(self.children.block(self.next_block)?.map(String::from));
            self.next_block += 1;
        }
        self.waiting.pop()
    }
}

impl Walk<'_> {
    /// Returns whether all znodes were visited.
    fn run(&mut self, deadline: Instant) -> bool {
        self.visit(0, true);
        while let Some(parent) = self.parents.last_mut() {
            let Some(name) = parent.next_child() else {
                self.parents.pop();
                continue;
            };

            if Instant::now() > deadline {
                return false;
            }
            give_way();

            self.path.truncate(parent.path_bytes);
            self.path.push('/');
            self.path.push_str(&name);
            let VisitedParent { named_bytes, may_be_named, .. } = *parent;
            self.visit(named_bytes, may_be_named);
        }
        true
    }

    /// Counts the znode at `self.path`. `named_above` is the `named_bytes` of its parent.
    fn visit(&mut self, named_above: usize, is_listed: bool) {
        let path = if self.path.is_empty() { path::ROOT } else { &self.path };
        let found = self.context.tree.read(|state| {
            let node = state.tree.get(path)?;
            let size = Size::of_znode(node.data_len() as u64, node.stored_stat().ctime, self.now_ms);
            let may_be_named = is_listed && state.tree.permits(node, perms::READ, self.ids);
            let children = if node.children().is_empty() { None } else { Some(node.children_now()) };
            Some((size, may_be_named, children))
        });
        // It was deleted after its parent was visited.
        let Some((size, may_be_named, children)) = found else { return };

        let path_bytes = self.path.len();
        let named_bytes = if may_be_named { path_bytes } else { named_above };
        self.ranking.add(&self.path[..named_bytes], size);
        if !may_be_named {
            self.ranking.count_protected(1);
        }
        if let Some(children) = children {
            let waiting = Vec::new();
            self.parents.push(VisitedParent {
                path_bytes,
                may_be_named,
                named_bytes,
                children,
                next_block: 0,
                waiting,
            });
        }
    }
}
