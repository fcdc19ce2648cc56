//! The znodes of a server with everything that is known about them. This is more than [`WorldView`] has, and is made only
//! when somebody looks at it.
//!
//! [`WorldView`]: crate::sim::view::WorldView

use crate::sim::World;
use crate::sim::view::{ZnodeView, selection};
use alloc::string::String;
use alloc::vec::Vec;
use zebu_client::client::{access, command_line};
use zebu_protocol::id::{ServerId, SessionId, Zxid};
use zebu_protocol::tree::node::NodeKind;
use zebu_protocol::tree::{Node, Tree};
use zebu_protocol::wire::client::WatchType;

/// The most znodes or sessions that are listed for a server.
pub const MAX_LISTED: usize = 2_000;

/// The most characters of a znode's data in [`ZnodeDetails`].
const MAX_DETAILS_CHARS: usize = 80;

/// The most characters of a znode's data in a [`ZnodeView`].
const MAX_VIEW_CHARS: usize = 40;

/// A znode and all that its server knows about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZnodeDetails {
    /// Its path.
    pub path: String,
    /// Its data as text, at most 80 characters.
    pub data: String,
    /// How long it lives.
    pub kind: NodeKind,
    /// The version of its data.
    pub version: i32,
    /// The transaction that created it.
    pub created: Zxid,
    /// The transaction that last changed its data.
    pub changed: Zxid,
    /// The access control list, in the form `scheme:id:perms`.
    pub acl: Vec<String>,
    /// The watches of this server's clients.
    pub watches: Vec<WatchDetails>,
}

/// A watch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WatchDetails {
    /// The client that set it.
    pub session: SessionId,
    /// Its type.
    pub kind: WatchType,
}

/// The types that a single watch can have.
const TYPES: [WatchType; 4] =
    [WatchType::Data, WatchType::Children, WatchType::Persistent, WatchType::PersistentRecursive];

impl World {
    /// The znodes of a server in path order, at most [`MAX_LISTED`]; none while it is down.
    pub fn znodes(&self, server: ServerId) -> Vec<ZnodeDetails> {
        let Some(tree) = self.tree(server) else { return Vec::new() };
        details(tree, &|path| self.watches(server, path))
    }

    /// The whole tree of a server, while it runs.
    pub fn tree(&self, server: ServerId) -> Option<&Tree> {
        let process = self.processes().iter().find(|process| process.id == server)?;
        Some(&process.server.as_ref()?.store().0.tree)
    }

    /// The watches that the clients of a server have on a path. The znode need not exist.
    pub fn watches(&self, server: ServerId, path: &str) -> Vec<WatchDetails> {
        let Some(process) = self.processes().iter().find(|process| process.id == server) else { return Vec::new() };
        let Some(running) = &process.server else { return Vec::new() };
        let watches = &running.store().0.watches;

        let mut found = Vec::new();
        for (conn, client) in process.client_conns.iter() {
            let Some(session) = client.session() else { continue };
            for kind in TYPES {
                if watches.has(*conn, path, kind) {
                    found.push(WatchDetails { session, kind });
                }
            }
        }
        found
    }
}

/// The details of at most [`MAX_LISTED`] znodes, in path order.
pub(crate) fn details(tree: &Tree, watches: &dyn Fn(&str) -> Vec<WatchDetails>) -> Vec<ZnodeDetails> {
    let mut all = Vec::new();
    selection::visit(tree, MAX_LISTED, &mut |path, node| {
        let stat = node.stat();
        all.push(ZnodeDetails {
            path: path.into(),
            data: text(node, MAX_DETAILS_CHARS),
            kind: node.kind(),
            version: stat.version,
            created: stat.czxid,
            changed: stat.mzxid,
            acl: tree.acl_of(node).map_or_default(|list| list.iter().map(access::text).collect()),
            watches: watches(path),
        });
    });
    all
}

/// The views of at most [`MAX_LISTED`] znodes, in path order.
pub(crate) fn views(tree: &Tree, watches: &dyn Fn(&str) -> usize) -> Vec<ZnodeView> {
    views_upto(tree, MAX_LISTED, watches)
}

pub(in crate::sim) fn views_upto(tree: &Tree, most: usize, watches: &dyn Fn(&str) -> usize) -> Vec<ZnodeView> {
    let mut all = Vec::new();
    selection::visit(tree, most, &mut |path, node| {
        let stat = node.stat();
        all.push(ZnodeView {
            path: path.into(),
            data: text(node, MAX_VIEW_CHARS),
            version: stat.version,
            owner: (stat.ephemeral_owner != 0).then_some(SessionId(stat.ephemeral_owner)),
            watches: watches(path),
            mzxid: stat.mzxid,
        });
    });
    all
}

/// The first `characters` of a znode's data. A character has at most four bytes, so the rest needn't be decoded.
fn text(node: &Node, characters: usize) -> String {
    let data = node.data_slice().unwrap_or_default();
    command_line::text(data.get(..=characters * 4).unwrap_or(data), characters)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::WorldSpec;
    use crate::sim::command::{ClientId, Command};
    use core::time::Duration;

    #[test]
    fn kinds_access_lists_and_watches_are_those_of_the_server() {
        let mut world = World::new(WorldSpec::default());
        while !world.is_agreed() {
            assert!(world.step().is_some());
        }
        let client = ClientId(0);
        world.command(&Command::Connect { client, server: ServerId(1) }).unwrap();
        for line in ["create -e /mine here", "create -c /box", "create /read only world:anyone:r", "get -w /mine"] {
            world.command(&Command::Ask { client, line: line.into(), via: None }).unwrap();
            world.run_until(world.now() + Duration::from_millis(300));
        }
        let session = world.view().clients[0].session.unwrap();
        let all = world.znodes(ServerId(1));
        let find = |path: &str| all.iter().find(|z| z.path == path).unwrap();
        assert_eq!(find("/mine").kind, NodeKind::Ephemeral(session));
        assert_eq!(find("/mine").watches, [WatchDetails { session, kind: WatchType::Data }]);
        assert_eq!(find("/box").kind, NodeKind::Container);
        assert_eq!(
            (find("/read").data.as_str(), find("/read").acl.as_slice()),
            ("only", &["world:anyone:r".into()][..])
        );
        let other = world.znodes(ServerId(2));
        assert!(other.iter().all(|z| z.watches.is_empty()), "only its own clients' watches");
        assert_eq!(other.len(), all.len());
        world.command(&Command::Kill { server: ServerId(1) }).unwrap();
        assert_eq!(world.znodes(ServerId(1)), []);
    }
}
