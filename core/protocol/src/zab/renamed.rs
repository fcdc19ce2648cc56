//! Old names, so that programs that use them still compile.

/// The old name of [`crate::disk_integrity`].
#[deprecated(note = "renamed to `disk_integrity`")]
pub mod memory {
    #[deprecated(note = "renamed to `disk_integrity::DiskIntegrity`")]
    pub type Memory = crate::disk_integrity::DiskIntegrity;
}

pub use crate::zab::StateMachine as Host;
#[deprecated(note = "renamed to `PeerState`")]
pub type Ground = crate::zab::PeerState;
