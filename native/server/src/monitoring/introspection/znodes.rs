//! Single znodes, their children, and a search for paths. Each shows only what its reader's identities permit.

use super::pace::give_way;
use crate::context::ServerContext;
use crate::stream::Filter;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};
use zebu_live::znodes::{Data, Found, Listing, Znode, child, page};
use zebu_protocol::collections::Names;
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::tree::{Node, NodeKind, Tree};
use zebu_protocol::wire::record::{Id, perms};

/// The longest time of a search.
const MAX_SEARCH_TIME: Duration = Duration::from_secs(3);

/// How much a listing contains.
#[derive(Clone, Copy, Debug)]
pub struct Extent {
    /// The position of the first child to list. At most `children` children are listed from there.
    pub from: usize,
    pub children: usize,
    /// The most bytes of each znode's data.
    pub data_bytes: usize,
}

/// What a search finds below one path.
enum Children {
    Readable(Arc<Names>),
    Denied,
    ParentMissing,
}

impl ServerContext {
    /// A znode with some of its children.
    pub fn listing(&self, path: &str, extent: Extent, ids: &[Id]) -> Listing {
        let found = self.tree.read(|state| {
            let node = state.tree.get(path)?;
            let names = state.tree.permits(node, perms::READ, ids).then(|| node.children_now());
            Some((describe(&state.tree, path, node, extent.data_bytes, ids), names))
        });
        let Some((znode, names)) = found else { return Listing::default() };

        // There may be a million names, so they are ordered without the lock.
        let paths: Vec<String> = match &names {
            Some(names) if extent.children > 0 => {
                let shown = page(names.iter(), extent.from, extent.children);
                shown.into_iter().map(|name| child(path, name)).collect()
            }
            Some(_) | None => Vec::new(),
        };

        let children = self.tree.read(|state| {
            let nodes = paths.iter().filter_map(|path| Some((path, state.tree.get(path)?)));
            nodes.map(|(path, node)| describe(&state.tree, path, node, extent.data_bytes, ids)).collect()
        });
        Listing { znode: Some(znode), children }
    }

    /// The paths below `top` that contain `text`. The tree is locked for one block of names at a time.
    pub fn search(&self, top: &str, text: &str, ids: &[Id]) -> Found {
        let mut found = Found { is_complete: true, ..Found::default() };
        let begun = Instant::now();
        let mut parents = VecDeque::from([top.to_owned()]);

        while let Some(parent) = parents.pop_front() {
            let children = self.tree.read(|state| match state.tree.get(&parent) {
                None => Children::ParentMissing,
                Some(node) if state.tree.permits(node, perms::READ, ids) => Children::Readable(node.children_now()),
                Some(_) => Children::Denied,
            });
            let names = match children {
                Children::Readable(names) => names,
                Children::ParentMissing => continue,
                Children::Denied => {
                    found.is_complete = false;
                    continue;
                }
            };

            for block in (0..).map_while(|number| names.block(number)) {
                if begun.elapsed() > MAX_SEARCH_TIME {
                    return Found { is_complete: false, ..found };
                }
                give_way();

                let paths: Vec<String> = block.map(|name| child(&parent, name)).collect();
                for path in &paths {
                    found.look_at(path, text);
                }
                self.tree
                    .read(|state| parents.extend(paths.into_iter().filter(|path| has_children(&state.tree, path))));
            }
        }
        found
    }

    /// Whether a reader may read a path. For a znode that is gone, its nearest ancestor decides.
    pub fn may_read(&self, path: &str, ids: &[Id]) -> bool {
        self.tree.read(|state| {
            let nearest = state.tree.get(state.tree.nearest(path));
            nearest.is_some_and(|node| state.tree.permits(node, perms::READ, ids))
        })
    }
}

fn has_children(tree: &Tree, path: &str) -> bool {
    tree.get(path).is_some_and(|node| !node.children().is_empty())
}

fn describe(tree: &Tree, path: &str, node: &Node, data_bytes: usize, ids: &[Id]) -> Znode {
    let may = |permissions| tree.permits(node, permissions, ids);
    Znode {
        path: path.into(),
        stat: node.stat(),
        is_container: node.kind() == NodeKind::Container,
        ttl_ms: if let NodeKind::Ttl(ttl_ms) = node.kind() { Some(ttl_ms) } else { None },
        acl: match tree.acl_of(node) {
            Some(acl) if may(perms::READ | perms::ADMIN) => Some(Filter::without_hashes(acl)),
            Some(_) | None => None,
        },
        data: may(perms::READ).then(|| Data::start_of(node.data_slice().unwrap_or_default(), data_bytes)),
    }
}
