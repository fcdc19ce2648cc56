//! The servers' copies of the tree, and how they differ.

use super::TreeLine;
use crate::live::branches::Branches;
use crate::live::knowledge;
use crate::pictures::Scene;
use crate::texts::Key;
use std::cmp::Ordering;
use zebu_core::id::ServerId;
use zebu_core::sim::view::{ServerView, ZnodeView};
use zebu_core::tree::Tree;

/// The tree of a running server.
#[derive(Clone, Copy)]
pub(super) struct Replica<'a> {
    pub server: &'a ServerView,
    pub tree: &'a Tree,
    /// A real server may have reported only a part.
    pub is_whole: bool,
    /// The facts of its znodes, if they were read on demand.
    pub branches: Option<&'a Branches>,
}

impl<'a> Replica<'a> {
    pub fn of(scene: &Scene<'a>, id: ServerId) -> Option<Replica<'a>> {
        let branches = scene.branches.filter(|branches| branches.excerpt.server == id);
        let is_reported_whole =
            scene.mirror.and_then(|mirror| mirror.server(id)).is_none_or(|server| server.has_whole_tree());
        Some(Replica {
            server: scene.view.servers.iter().find(|server| server.id == id)?,
            tree: branches.map(|branches| &branches.tree).or(scene.world.tree(id))?,
            is_whole: is_reported_whole && branches.is_none(),
            branches,
        })
    }

    pub fn all(scene: &Scene<'a>) -> Vec<Replica<'a>> {
        scene.view.servers.iter().filter_map(|server| Replica::of(scene, server.id)).collect()
    }

    /// The one that the others are compared with: the one that was read on demand, the leader's, or else the
    /// newest.
    pub fn newest(scene: &Scene<'a>) -> Option<Replica<'a>> {
        let leader = scene.world.leader();
        let rank = |one: &Replica<'_>| {
            (one.branches.is_some(), one.is_whole, Some(one.server.id) == leader, one.server.committed)
        };
        Replica::all(scene).into_iter().max_by_key(rank)
    }

    pub fn znode_count(&self, scene: &Scene<'_>) -> usize {
        let reported = scene.mirror.and_then(|mirror| knowledge::znode_count(mirror, self.server.id));
        reported.map_or(self.tree.len(), |count| count as usize)
    }

    /// Whether the two are known to differ in this znode.
    pub fn differs(&self, other: &Replica<'_>, path: &str) -> bool {
        let state = |tree: &Tree| tree.stat(path).map(|stat| (stat.mzxid, stat.version, stat.aversion));
        self.is_whole && other.is_whole && state(self.tree) != state(other.tree)
    }

    /// The first `most` listed znodes in which the two differ.
    pub fn differences(&self, other: &Replica<'a>, most: usize) -> Vec<&'a str> {
        if self.tree.digest() == other.tree.digest() {
            return Vec::new();
        }
        let paths = unequal(&self.server.tree, &other.server.tree).into_iter();
        paths.filter(|path| self.differs(other, path)).take(most).collect()
    }

    /// How it stands against the newest, in a few words.
    pub fn status(&self, scene: &Scene<'_>, newest: &Replica<'_>) -> TreeLine {
        let (texts, leader) = (scene.texts, scene.world.leader());
        if Some(self.server.id) == leader {
            return TreeLine::new("epoch-text", texts.t(Key::ZnodesLeader));
        }
        if !self.is_whole || !newest.is_whole {
            return TreeLine::new("soft-text", texts.t(Key::ZnodesNotCompared));
        }
        if self.tree.digest() == newest.tree.digest() {
            let key = if leader.is_some() { Key::ZnodesSame } else { Key::ZnodesNoLeader };
            return TreeLine::new("soft-text", texts.t(key)).or(texts.t(Key::ZnodesSameShort));
        }

        // The changes can be counted only while the log reaches back far enough.
        let log = &newest.server.log;
        let lacking = log.iter().rev().take_while(|entry| entry.zxid > self.server.committed);
        let count = lacking.filter(|entry| entry.committed).count();
        let (key, short) = match count {
            0 => (Key::ZnodesDiffers, Key::ZnodesDiffers),
            _ if log.first().is_some_and(|first| first.zxid > self.server.committed) => {
                (Key::ZnodesBehind, Key::ZnodesBehind)
            }
            1 => (Key::ZnodesBehindOne, Key::ZnodesBehind),
            _ => (Key::ZnodesBehindMany, Key::ZnodesBehind),
        };
        TreeLine::new("bold-text", texts.fill(key, &[("n", &count)])).or(texts.t(short))
    }
}

/// The paths that are not the same in two lists, both in path order.
pub(super) fn unequal<'a>(one: &'a [ZnodeView], other: &'a [ZnodeView]) -> Vec<&'a str> {
    let (mut one, mut other, mut found) = (one.iter().peekable(), other.iter().peekable(), Vec::new());
    while let (Some(&left), Some(&right)) = (one.peek(), other.peek()) {
        found.extend(match path_order(&left.path, &right.path) {
            Ordering::Less => one.next(),
            Ordering::Greater => other.next(),
            Ordering::Equal => one.next().and(other.next()).filter(|_| left.mzxid != right.mzxid),
        });
    }
    found.into_iter().chain(one).chain(other).map(|znode| znode.path.as_str()).collect()
}

/// A znode of a list in path order.
pub(super) fn listed<'a>(list: &'a [ZnodeView], path: &str) -> Option<&'a ZnodeView> {
    list.get(list.binary_search_by(|znode| path_order(&znode.path, path)).ok()?)
}

fn path_order(one: &str, other: &str) -> Ordering {
    if one == other { Ordering::Equal } else { one.split('/').cmp(other.split('/')) }
}

/// The number of a server's znodes that differ from the leader's, and the leader. `None` if they can't be compared.
pub fn differences(scene: &Scene<'_>, server: ServerId) -> Option<(usize, ServerId)> {
    let leader = Replica::of(scene, scene.world.leader().filter(|leader| *leader != server)?)?;
    let own = Replica::of(scene, server).filter(|own| own.is_whole && leader.is_whole)?;
    Some((own.differences(&leader, usize::MAX).len(), leader.server.id))
}
