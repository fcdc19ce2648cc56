//! Which znodes have room on the stage, and in which row and column each stands. The tree grows to the right.

use crate::pictures::tree::names;
use zebu_core::collections::order;
use zebu_core::tree::path;
use zebu_core::typed::view::ZnodeView;

/// The most columns after the root. Of a longer path, the znodes in the middle are left out.
const MAX_DEPTH: usize = 3;
/// The most znodes that are tried.
const MAX_TRIED: usize = 24;

pub(super) struct Node<'a> {
    pub znode: &'a ZnodeView,
    /// The index of its nearest ancestor that is shown.
    pub parent: Option<usize>,
    pub column: usize,
    pub row: f64,
}

/// The znodes of users.
pub(super) fn listed(tree: &[ZnodeView]) -> impl Iterator<Item = &ZnodeView> {
    tree.iter().filter(|znode| znode.path != "/zookeeper" && !znode.path.starts_with("/zookeeper/"))
}

/// The subject and the znodes that were written last, with their ancestors. Parents come before their children.
pub(super) fn choose<'a>(tree: &'a [ZnodeView], subject: Option<&str>, rows: usize) -> Vec<Node<'a>> {
    let mut wanted: Vec<_> = listed(tree).collect();
    order::sort_by_key(&mut wanted, |znode| (Some(znode.path.as_str()) != subject, std::cmp::Reverse(znode.mzxid)));

    let mut chosen = Vec::new();
    for znode in wanted.into_iter().take(MAX_TRIED) {
        let upper = path::with_ancestors(&znode.path).filter(|path| path.matches('/').count() < MAX_DEPTH);
        let ancestors = upper.filter_map(|path| tree.iter().find(|other| other.path == path));

        let mut with_it: Vec<_> = chosen.iter().copied().chain(ancestors).chain([znode]).collect();
        order::sort_by(&mut with_it, |one, other| names::compare(&one.path, &other.path));
        with_it.dedup_by_key(|znode| &znode.path);
        if arrange(&with_it).iter().all(|node| node.row < rows as f64 && node.column <= MAX_DEPTH) {
            chosen = with_it;
        }
    }
    arrange(&chosen)
}

/// Each leaf has a row, and a parent stands in the middle of its children.
fn arrange<'a>(znodes: &[&'a ZnodeView]) -> Vec<Node<'a>> {
    let mut nodes: Vec<Node<'a>> = Vec::new();
    let mut row = 0.0;
    for (index, znode) in znodes.iter().enumerate() {
        let parent =
            nodes.iter().rposition(|node| path::with_ancestors(&znode.path).any(|path| path == node.znode.path));
        if parent != index.checked_sub(1) {
            row += 1.0;
        }
        nodes.push(Node { znode, parent, column: parent.map_or(0, |parent| nodes[parent].column + 1), row });
    }

    for index in (0..nodes.len()).rev() {
        let mut children = nodes.iter().filter(|node| node.parent == Some(index)).map(|node| node.row);
        if let Some(first) = children.next() {
            nodes[index].row = f64::midpoint(first, children.next_back().unwrap_or(first));
        }
    }
    nodes
}
