//! Old names of top-level modules, so that programs that use them still compile. Other folders have a file of the same
//! name. Old methods and functions are next to the new ones.
//!
//! Not everything causes a warning: there are no aliases of traits, and re-exports can't be deprecated.

/// The old name of [`crate::client_conn`].
#[deprecated(note = "renamed to `client_conn`")]
pub mod link {
    #[deprecated(note = "renamed to `client_conn::ClientConn`")]
    pub type Link = crate::client_conn::ClientConn;
    #[deprecated(note = "renamed to `client_conn::ClientConnEffect`")]
    pub type LinkEffect = crate::client_conn::ClientConnEffect;
}

/// The old name of [`crate::protocol_event`].
#[deprecated(note = "renamed to `protocol_event`")]
pub mod note {
    #[deprecated(note = "renamed to `protocol_event::ProtocolEvent`")]
    pub type Note = crate::protocol_event::ProtocolEvent;
    #[deprecated(note = "renamed to `protocol_event::VoteCriterion`")]
    pub type Decider = crate::protocol_event::VoteCriterion;
    pub type PhaseName = crate::protocol_event::PhaseName;
    pub type StandDown = crate::protocol_event::StandDown;
    pub type SyncKind = crate::protocol_event::SyncKind;
}

/// The old name of [`crate::processor`].
#[deprecated(note = "renamed to `processor`")]
pub mod service {
    // Functions and submodules. Its types cause no warning, so they are replaced by the aliases below.
    pub use crate::processor::*;

    pub use crate::processor::eager_acl as eager;
    pub mod read {
        pub use crate::processor::read::*;

        #[deprecated(note = "renamed to `processor::Requester`")]
        pub type Asker<'a> = crate::processor::Requester<'a>;
    }

    #[deprecated(note = "renamed to `processor::Requester`")]
    pub type Asker<'a> = crate::processor::Requester<'a>;
    pub type Answer = crate::processor::Answer;
    pub type ContainerScan = crate::processor::ContainerScan;
    pub type OverQuota = crate::processor::OverQuota;
    pub type Owner = crate::processor::Owner;
    pub type Prep = crate::processor::Prep;
    pub type PrepRequest = crate::processor::PrepRequest;
    pub type ReadState = crate::processor::ReadState;
    pub type SessionIds = crate::processor::SessionIds;
    pub type SessionTracker = crate::processor::SessionTracker;
    pub type Watch = crate::processor::Watch;
    pub type WatchRegistry = crate::processor::WatchRegistry;
}

/// The old name of [`crate::sim::trace`].
#[deprecated(note = "renamed to `sim::trace`")]
pub mod trace {
    pub type LossReason = crate::sim::trace::LossReason;
    #[deprecated(note = "renamed to `sim::trace::SessionChange`")]
    pub type SessionTurn = crate::sim::trace::SessionChange;
    pub type TraceEvent = crate::sim::trace::TraceEvent;
    pub type TraceRecord = crate::sim::trace::TraceRecord;

    #[deprecated(note = "renamed to `state_hash`")]
    pub mod digest {
        #[deprecated(note = "renamed to `state_hash::StateHash`")]
        pub type Digest = crate::state_hash::StateHash;
    }
}
