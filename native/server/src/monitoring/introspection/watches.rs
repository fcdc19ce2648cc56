//! Data watches. As in Apache's server, watches on children are not included.

use super::background::{STEP, in_steps};
use crate::context::ServerContext;
use std::collections::BTreeMap;
use std::sync::Arc;
use zebu_core::id::SessionId;
use zebu_core::server::ReadStore as _;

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
        self.tree.read(|s| WatchSummary {
            connections: s.watches.data_conns(),
            paths: s.watches.data_paths(),
            total: s.watches.data_len(),
        })
    }

    /// The watched paths of each session, in order.
    pub fn watches_by_session(&self) -> BTreeMap<SessionId, Vec<Arc<str>>> {
        let mut by_session: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for conn in self.conns.all() {
            let Some(session) = conn.session() else { continue };
            let watched = in_steps::<(Arc<str>, bool)>(&self.tree, |s, last| {
                let next = s.watches.paths_of(conn.id, last.map(|(path, _)| &**path));
                next.take(STEP).map(|(path, is_data)| (path.clone(), is_data)).collect()
            });

            // A session that has just reconnected may have two connections.
            let paths = by_session.entry(session).or_default();
            paths.extend(watched.into_iter().filter_map(|(path, is_data)| is_data.then_some(path)));
            paths.sort();
            paths.dedup();
        }

        by_session.retain(|_, paths| !paths.is_empty());
        by_session
    }

    /// All watches, in order of path and session.
    pub fn watches_by_path(&self) -> Vec<(Arc<str>, SessionId)> {
        let mut all = Vec::new();
        for (session, paths) in self.watches_by_session() {
            all.extend(paths.into_iter().map(|path| (path, session)));
        }
        all.sort();
        all
    }
}
