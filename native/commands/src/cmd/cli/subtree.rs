//! Reads the shape of a subtree. Nothing here is recursive, since a tree can be very deep.

use super::failure::Failure;
use super::pipeline::{Pipeline, progress};
use super::session::{Session, join, odd};
use std::ops::Range;
use zebu_protocol::error::ZkError;
use zebu_protocol::wire::client::{Request, Response};

/// The number of the znode at which a subtree begins.
pub const TOP: usize = 0;

/// How many paths a message names.
const MAX_NAMED: usize = 10;

/// What the server said about a znode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Listing {
    /// It has this many bytes of data, and its children are known.
    Read(u32),
    /// The session lacks the permission READ.
    Unreadable,
    /// It was deleted after its parent was read.
    Gone,
}

/// A znode of a [`Subtree`].
#[derive(Debug)]
pub struct Znode {
    /// For the top, the whole path.
    name: Box<str>,
    pub parent: usize,
    /// Sorted by name.
    pub children: Range<usize>,
    pub listing: Listing,
}

/// A znode and all below it. They are numbered level by level, so a parent has a lower number than its children.
#[derive(Debug)]
pub struct Subtree {
    pub znodes: Vec<Znode>,
}

impl Subtree {
    /// Reads it, and with `watch` sets a watch on the children of each znode. Fails if `top` doesn't exist.
    pub async fn read(session: &Session, top: &str, watch: bool) -> Result<Subtree, Failure> {
        let (mut tree, mut pipeline, mut asked) = (Subtree::new(top), Pipeline::new(session), 0);
        let progress = progress("read");
        loop {
            while pipeline.has_room() && asked < tree.znodes.len() {
                pipeline.send(asked, Request::GetChildren2 { path: tree.path(asked), watch });
                asked += 1;
            }

            let Some((at, result)) = pipeline.receive().await? else { return Ok(tree) };
            match result {
                Ok(Response::Children2(names, stat)) => tree.fill(at, stat.data_length.unsigned_abs(), names),
                Ok(other) => return Err(odd(&other)),
                Err(ZkError::NoAuth) => tree.znodes[at].listing = Listing::Unreadable,
                Err(ZkError::NoNode) if at != TOP => tree.znodes[at].listing = Listing::Gone,
                Err(error) => return Err(Failure::Refused(error, tree.path(at))),
            }
            progress.inc(1);
        }
    }

    pub(super) fn new(top: &str) -> Subtree {
        Subtree { znodes: vec![Znode::new(top.into(), TOP)] }
    }

    pub(super) fn fill(&mut self, at: usize, bytes: u32, mut children: Vec<String>) {
        children.sort_unstable();
        let first = self.znodes.len();
        self.znodes.extend(children.into_iter().map(|name| Znode::new(name, at)));

        self.znodes[at].children = first..self.znodes.len();
        self.znodes[at].listing = Listing::Read(bytes);
    }

    pub fn path(&self, mut at: usize) -> String {
        let mut names = Vec::new();
        while at != TOP {
            names.push(&*self.znodes[at].name);
            at = self.znodes[at].parent;
        }

        names.reverse();
        let top = &self.znodes[TOP].name;
        if names.is_empty() { top.to_string() } else { join(top, &names.join("/")) }
    }

    /// The znodes that existed when they were read, parents first.
    pub fn existing(&self) -> impl DoubleEndedIterator<Item = usize> {
        (0..self.znodes.len()).filter(|at| self.znodes[*at].listing != Listing::Gone)
    }

    /// The znodes whose children are unknown.
    pub fn unreadable(&self) -> impl Iterator<Item = usize> {
        (0..self.znodes.len()).filter(|at| self.znodes[*at].listing == Listing::Unreadable)
    }

    /// The error that names the unreadable znodes, if there are any.
    pub fn refusal(&self) -> Option<Failure> {
        let mut unreadable = self.unreadable();
        let named: Vec<String> = unreadable.by_ref().take(MAX_NAMED).map(|at| self.path(at)).collect();
        let paths = match unreadable.count() {
            0 => named.join(", "),
            more => format!("{} and {more} more", named.join(", ")),
        };
        (!named.is_empty()).then_some(Failure::Refused(ZkError::NoAuth, paths))
    }

    /// All paths in the order of zkCli: first the children of a znode, then what is below each of them.
    pub fn paths(&self) -> Vec<String> {
        let (mut paths, mut parents) = (vec![self.path(TOP)], vec![TOP]);
        while let Some(parent) = parents.pop() {
            let children = self.znodes[parent].children.clone();
            paths.extend(children.clone().map(|child| self.path(child)));
            parents.extend(children.rev());
        }
        paths
    }
}

impl Znode {
    fn new(name: String, parent: usize) -> Znode {
        Znode { name: name.into(), parent, children: 0..0, listing: Listing::Gone }
    }
}
