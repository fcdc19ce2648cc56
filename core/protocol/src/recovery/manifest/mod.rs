//! The manifest: the one record of what a data directory must contain. `docs/formats.md` describes its file.
//!
//! A listing of a directory can't show that a file is missing, or that it has lost its end. So a server records how far
//! its log has been synced, and compares that with its files at the next start (see [`super::verdict`]).
//!
//! A transaction is added only after it is durable, and is removed before the log is truncated. So an older version of
//! the manifest is still true, and no client has to wait for a new one.

mod required;
mod text;

use crate::collections::BTreeSet;
use crate::config::{Ensemble, Membership};
use crate::id::{Epoch, ServerId, SessionId};
use crate::lineage::Lineage;
use alloc::string::String;
pub use required::Required;
pub use text::InvalidManifest;

/// The name of the file, in the directory of the snapshots and in that of the log.
pub const NAME: &str = "zebu.manifest";

/// What a server records about its data directories. The default is to know nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Manifest {
    /// Grows with each version that is written into both directories. Of two copies, the higher one counts.
    pub sequence: u64,
    /// Whose directories these are.
    pub claim: Claim,
    /// Whether something is open.
    pub state: FilesState,
    /// What was last written to `acceptedEpoch`.
    pub accepted: Option<RecordedEpoch>,
    /// What was last written to `currentEpoch`.
    pub current: Option<RecordedEpoch>,
    /// The transactions that the data must contain. `None` if that is unknown.
    pub required: Option<Required>,
    /// The history to which the data belongs.
    pub lineage: Lineage,
    /// The members, if the configuration files couldn't be written.
    pub members: Option<MissedMembers>,
    /// The sessions that were open when a server without znodes gave up its history. Their clients have seen zxids that
    /// the new history may never reach, and would try for ever unless they are told that their session has expired.
    pub ended_sessions: BTreeSet<SessionId>,
}

/// Whose directory this is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Claim {
    /// The server. `None` if only a tool has written the manifest.
    pub owner: Option<ServerId>,
    /// Shows that two directories belong together.
    pub data_set: Option<DataSetId>,
    /// Whether the log has a directory of its own.
    pub is_one_of_two: bool,
}

/// A random number that the two directories of a server share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DataSetId(pub u64);

/// Whether the files can be taken as they are.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum FilesState {
    /// They can.
    #[default]
    Normal,
    /// A member has begun to repair this damage, and still has the damaged files.
    Repairing(String),
    /// The files with this damage are set aside, but the copy from the leader is not complete yet.
    Copying(String),
    /// A server that has never stored a znode is removing its history.
    Clearing,
    /// This command of an operator has begun to change the files.
    Unfinished(String),
}

impl FilesState {
    /// The damage, if a repair is open.
    pub fn damage(&self) -> Option<&str> {
        match self {
            FilesState::Repairing(damage) | FilesState::Copying(damage) => Some(damage),
            FilesState::Normal | FilesState::Clearing | FilesState::Unfinished(_) => None,
        }
    }
}

/// An epoch, and the file to which it was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordedEpoch {
    /// The content of the file.
    pub epoch: Epoch,
    /// `None` if the file system can't tell files apart for certain.
    pub file: Option<FileIdentity>,
}

/// Identifies a file regardless of its content. A file that is replaced gets another identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileIdentity {
    /// The inode. It is not enough, since inodes are reused.
    pub inode: u64,
    /// The creation time in nanoseconds since 1970.
    pub born_ns: u128,
}

/// A reconfiguration that the configuration files have missed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissedMembers {
    /// What the files list. The record applies as long as they still do.
    pub listed: Ensemble,
    /// What they should list.
    pub members: Membership,
}
