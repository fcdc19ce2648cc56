//! Marks the data directory as used when the tree first has a znode.

use crate::context::ServerContext;
use crate::store::thread::request::is_empty;
use crate::store::used_mark::UsedMark;
use tokio::runtime::Runtime;
use tracing::warn;
use zebu_protocol::server::ReadStore as _;

/// Whether the directory has been marked since the start.
#[derive(Debug, Default)]
pub struct FirstZnode {
    is_marked: bool,
}

impl FirstZnode {
    /// To be called after each batch.
    pub fn check(&mut self, context: &ServerContext, runtime: &Runtime) {
        if self.is_marked || context.tree.read(|state| is_empty(&state.tree)) {
            return;
        }
        self.is_marked = true;

        // The owner thread must not wait for a disk.
        let mark = UsedMark::of(&context.cfg.data_dir);
        runtime.spawn_blocking(move || {
            if let Err(error) = mark.write() {
                warn!("{error}; if the snapshots and logs are deleted, this server may start with an empty tree");
            }
        });
    }
}
