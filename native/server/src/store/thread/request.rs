//! Requests of operators that change the files of a running server.

use crate::store::thread::snapshot_thread::Written;
use crate::support::files::FileError;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::LazyLock;
use tokio::sync::oneshot;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::lineage::RESTORED_COUNTER;
use zebu_protocol::tree::Tree;

/// A request that the owner thread passes to the storage thread, in order with the core's effects.
pub enum StoreRequest {
    /// Write a snapshot.
    Snapshot(SnapshotReply),
    /// Replace all data.
    Restore(Box<StagedBackup>, RestoreReply),
}

/// Where an operator waits for a snapshot.
pub type SnapshotReply = oneshot::Sender<Result<Written, SnapshotFailure>>;

/// Where an operator waits for a restore.
pub type RestoreReply = oneshot::Sender<Result<(), RestoreRefusal>>;

/// Why there is no snapshot.
#[derive(Clone, Debug, thiserror::Error)]
pub enum SnapshotFailure {
    /// It is unknown what is committed.
    #[error("this server has no leader; try again when it has one")]
    NoLeader,
    /// The server had something else to do.
    #[error("the server is busy, is stopping, or has replaced its data; try again")]
    Cancelled,
    /// It would take the log's reserve.
    #[error("the disk of dataDir has no room for a snapshot; free some space, or download the snapshot instead")]
    NoRoom,
    /// The file can't be written.
    #[error(transparent)]
    File(Arc<FileError>),
}

/// A backup that is ready to replace all data.
pub struct StagedBackup {
    /// The new state, at a zxid of the leader's epoch that no transaction has.
    pub tree: Tree,
    /// The same state as a durable file in the folder of snapshots.
    pub file: PathBuf,
    /// The next epoch has to be above this one.
    pub accepted: Epoch,
    /// The version of the configuration in the new state.
    pub config_version: i64,
    /// Whether existing znodes may be lost.
    pub overwrite: bool,
}

/// Why the data was not replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreRefusal {
    /// The backup was staged for another leader or configuration.
    #[error("the leader or the ensemble's members changed during the request, so nothing was restored; try again")]
    EnsembleChanged,
    /// A member would not get the new state at once.
    #[error(
        "server {0} is not in sync with the leader; make sure that it is running and try again, or stop all servers \
         and use zebu restore without --running"
    )]
    MemberMissing(ServerId),
    /// There are znodes, and the request doesn't allow their loss.
    #[error(
        "this server has znodes that a restore would delete. To replace them, set admin.restore.enabled=true in \
         zoo.cfg and add ?overwrite=true to the request"
    )]
    NotEmpty,
}

/// The zxid of a state that the leader of `epoch` restores.
pub fn restored_zxid(epoch: Epoch) -> Zxid {
    Zxid::new(epoch, RESTORED_COUNTER)
}

/// Whether a tree has only the built-in znodes, without data.
pub fn is_empty(tree: &Tree) -> bool {
    static BUILT_IN: LazyLock<usize> = LazyLock::new(|| Tree::new().len());
    tree.len() == *BUILT_IN && tree.stat("/").is_none_or(|root| root.data_length == 0)
}
