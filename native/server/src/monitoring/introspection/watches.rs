//! Counts and lists watches. As in Apache's server, the lists of all watches leave out watches on children.

use super::background::{ListBudget, ListTooLong, STEP, in_steps};
use super::connections::LatestConnection;
use super::pace::give_way;
use super::sessions::PathsBySession;
use crate::context::ServerContext;
use std::sync::Arc;
use zebu_live::znodes::{WatchKind, Watcher, Watchers};
use zebu_protocol::id::SessionId;
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::WatchType;

/// The most watchers of a path that are listed.
const MAX_WATCHERS: usize = 50;

/// The only kind that a change below the watched path fires.
const RECURSIVE: (WatchType, WatchKind) = (WatchType::PersistentRecursive, WatchKind::Recursive);

const KINDS: [(WatchType, WatchKind); 4] = [
    (WatchType::Data, WatchKind::Data),
    (WatchType::Children, WatchKind::Children),
    (WatchType::Persistent, WatchKind::Persistent),
    RECURSIVE,
];

/// The number of watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WatchSummary {
    /// Connections with at least one watch.
    pub connections: usize,
    /// Watched paths.
    pub paths: usize,
    /// All watches.
    pub total: usize,
}

impl ServerContext {
    /// The number of watches.
    pub fn watch_summary(&self) -> WatchSummary {
        self.tree.read(|state| WatchSummary {
            connections: state.watches.data_conns(),
            paths: state.watches.data_paths(),
            total: state.watches.data_len(),
        })
    }

    /// The watched paths of each session, in order.
    pub fn watches_by_session(&self, budget: &mut ListBudget) -> Result<PathsBySession, ListTooLong> {
        let mut by_session = PathsBySession::new();
        for conn in self.conns.all() {
            let Some(session) = conn.session() else { continue };
            let watched = in_steps::<(Arc<str>, bool)>(
                &self.tree,
                budget,
                |(path, _)| path.len(),
                |state, last| {
                    let next = state.watches.paths_of(conn.id, last.map(|(path, _)| &**path));
                    next.take(STEP).map(|(path, is_data)| (path.clone(), is_data)).collect()
                },
            )?;

            // A session that has just reconnected may have two connections.
            let paths = by_session.entry(session).or_default();
            paths.extend(watched.into_iter().filter(|(_, is_data)| *is_data).map(|(path, _)| path));
            paths.sort();
            paths.dedup();
        }

        by_session.retain(|_, paths| !paths.is_empty());
        Ok(by_session)
    }

    /// The watches of all kinds that a change of this path can fire.
    pub fn watchers(&self, path: &str) -> Watchers {
        let own = KINDS.into_iter().map(|kinds| (path, kinds));
        let above = path::with_ancestors(path).skip(1).map(|above| (above, RECURSIVE));
        let mut wanted: Vec<_> = own.chain(above).collect();
        wanted.retain(|(path, _)| self.tree.read(|state| state.watches.count(path) > 0));

        let mut found = Watchers::default();
        for conn in self.conns.all() {
            give_way();
            let Some(session) = conn.session() else { continue };
            for (path, (watch, kind)) in &wanted {
                if !self.tree.read(|state| state.watches.has(conn.id, path, *watch)) {
                    continue;
                }
                found.watches += 1;
                if found.watchers.len() < MAX_WATCHERS {
                    let client = self.client(session, LatestConnection { remote: conn.remote, is_open: true });
                    found.watchers.push(Watcher { client, kind: *kind, path: (*path).into() });
                }
            }
        }
        found
    }

    /// All watches, in order of path and session.
    pub fn watches_by_path(&self, budget: &mut ListBudget) -> Result<Vec<(Arc<str>, SessionId)>, ListTooLong> {
        let by_session = self.watches_by_session(budget)?;
        let mut all = Vec::with_capacity(by_session.values().map(Vec::len).sum());
        for (session, paths) in by_session {
            all.extend(paths.into_iter().map(|path| (path, session)));
        }

        all.sort_unstable();
        Ok(all)
    }
}
