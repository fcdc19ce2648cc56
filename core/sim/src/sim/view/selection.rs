//! Selects the znodes that a view of a large tree lists.

use alloc::string::String;
use alloc::vec::Vec;
use zebu_protocol::tree::{Node, Tree, path};

/// Visits at most `most` znodes, parents before children, siblings in order. In a larger tree the parents take turns
/// to add a child, so that one parent with many children doesn't hide the rest.
pub(super) fn visit(tree: &Tree, most: usize, each: &mut dyn FnMut(&str, &Node)) {
    if tree.len() <= most {
        return tree.walk().for_each(|(path, node)| each(path, node));
    }
    let Some(root) = tree.get(path::ROOT) else { return };
    let select = |path, node| Selected { path, node, rest: Node::children(node).iter(), children: Vec::new() };
    let mut selected = Vec::from([select(String::new(), root)]);
    let mut turns = alloc::collections::VecDeque::from([0]);
    while selected.len() < most
        && let Some(turn) = turns.pop_front()
    {
        let index = selected.len();
        let parent = &mut selected[turn];
        let Some(name) = parent.rest.next() else { continue };
        let path = [&parent.path, "/", name].concat();
        let Some(node) = tree.get(&path) else { continue };
        parent.children.push(index);
        selected.push(select(path, node));
        turns.push_back(turn);
        turns.push_back(index);
    }
    turns.clear();
    turns.push_back(0);
    while let Some(index) = turns.pop_back() {
        let znode = &selected[index];
        each(path::key(&znode.path), znode.node);
        znode.children.iter().rev().for_each(|child| turns.push_back(*child));
    }
}

struct Selected<'a> {
    path: String,
    node: &'a Node,
    /// The children that aren't selected.
    rest: zebu_protocol::collections::NamesIter<'a>,
    /// The indexes of those that are.
    children: Vec<usize>,
}
