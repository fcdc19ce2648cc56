//! Removes the watches of closed connections in steps. The owner thread would remove them all at once, while it holds
//! the lock of the tree.

use crate::context::ServerContext;
use crate::store::shared_tree::SharedTree;
use crate::support::task;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};
use tracing::debug;
use zebu_protocol::id::ClientConnId;
use zebu_protocol::input::{Input, Submission};
use zebu_protocol::server::ReadStore as _;

/// The watches on this many paths are left to the owner thread.
const FEW: usize = 64;

/// After this many paths, requests have the tree for a [`PAUSE`].
const STEP: usize = 2048;
const PAUSE: Duration = Duration::from_millis(1);

/// After this time the owner thread removes the rest. Otherwise clients could leave watches faster than they go.
const MAX_DURATION: Duration = Duration::from_secs(10);

/// Tells the owner thread that a connection has ended, once few of its watches are left.
pub fn connection_ended(context: &Arc<ServerContext>, conn: ClientConnId) {
    let gone = Input::Submit { conn, request: Submission::Gone };
    if context.tree.read(|state| state.watches.paths_of(conn, None).nth(FEW).is_none()) {
        return context.owner.push(gone);
    }

    let context = context.clone();
    task::spawn(async move {
        if timeout(MAX_DURATION, remove_in_steps(&context.tree, conn)).await.is_err() {
            debug!("a closed connection still has watches after {MAX_DURATION:?}, removing them at once");
        }
        context.owner.push(gone);
    });
}

async fn remove_in_steps(tree: &SharedTree, conn: ClientConnId) {
    // Connections share a step, since thousands may close at once.
    static LEFT_OF_STEP: Mutex<usize> = Mutex::const_new(STEP);

    let mut left = LEFT_OF_STEP.lock().await;
    loop {
        *left -= tree.remove_watches(conn, *left);
        if *left > 0 {
            return;
        }
        *left = STEP;
        sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::client_conns::ClientConns;
    use crate::metrics::Metrics;
    use std::task::{Context, Waker};
    use zebu_protocol::processor::Watch;

    #[tokio::test]
    async fn the_tree_is_free_between_the_steps() {
        let mut tree = SharedTree::new(Arc::new(ClientConns::new(usize::MAX)), Arc::new(Metrics::new()));
        let conn = ClientConnId(1);
        tree.apply(|state, _| (0..3 * STEP).for_each(|n| state.watches.add(conn, &format!("/{n}"), Watch::Data)));

        let mut removal = std::pin::pin!(remove_in_steps(&tree, conn));
        assert!(removal.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        assert!(tree.read(|state| state.watches.len()) >= 2 * STEP);

        removal.await;
        assert!(tree.read(|state| state.watches.is_empty()));
    }
}
