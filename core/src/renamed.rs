//! Old names of modules and types, so that programs that use them still compile. Each module in here is re-exported by
//! the module whose path it has. Old methods and functions are next to the new ones.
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

pub(crate) mod auth {
    #[deprecated(note = "renamed to `AclCache`")]
    pub type Verdicts<'a> = crate::auth::AclCache<'a>;
}

pub(crate) mod client {
    /// The old name of [`crate::client::command_line`].
    #[deprecated(note = "renamed to `command_line`")]
    pub mod line {
        pub use crate::client::command_line::*;

        #[deprecated(note = "renamed to `CommandLineError`")]
        pub type LineError = crate::client::command_line::CommandLineError;
    }

    #[deprecated(note = "renamed to `ClientState`")]
    pub type Standing = crate::client::ClientState;
    #[deprecated(note = "renamed to `ConnectError`")]
    pub type Trouble = crate::client::ConnectError;
    #[deprecated(note = "renamed to `RequestId`")]
    pub type Ticket = crate::client::RequestId;
    pub use constructors::*;
    /// A type alias has no constructor, so that comes from here.
    mod constructors {
        pub use crate::client::RequestId as Ticket;
    }
}

pub(crate) mod compare {
    /// The old name of [`crate::sim::view::protocol`].
    #[deprecated(note = "renamed to `sim::view::protocol`")]
    pub mod note {
        #[deprecated(note = "renamed to `sim::view::protocol::ProtocolStep`")]
        pub type ModelNote = crate::sim::view::protocol::ProtocolStep;
        #[deprecated(note = "renamed to `sim::view::protocol::StepKind`")]
        pub type Turn = crate::sim::view::protocol::StepKind;
        pub type Fact = crate::sim::view::protocol::Fact;
        pub type Role = crate::sim::view::protocol::Role;
        pub type Stage = crate::sim::view::protocol::Stage;
    }
}

pub(crate) mod effect {
    #[deprecated(note = "renamed to `CloseReason`")]
    pub type LinkClose = crate::effect::CloseReason;
    #[deprecated(note = "renamed to `ToClient`")]
    pub type ToLink = crate::effect::ToClient;
}

pub(crate) mod id {
    #[deprecated(note = "renamed to `ClientConnId`")]
    pub type LinkId = crate::id::ClientConnId;
    pub use constructors::*;
    /// A type alias has no constructor, so that comes from here.
    mod constructors {
        pub use crate::id::ClientConnId as LinkId;
    }
}

pub(crate) mod recipe {
    #[deprecated(note = "renamed to `RecipeCommand`")]
    pub type Order = crate::recipe::RecipeCommand;
}

pub(crate) mod scenario {
    #[deprecated(note = "renamed to `Question`")]
    pub type Predict = crate::scenario::Question;
    #[deprecated(note = "renamed to `FaultAction`")]
    pub type TroubleAction = crate::scenario::FaultAction;
    #[deprecated(note = "renamed to `StepAction`")]
    pub type What = crate::scenario::StepAction;
}

pub(crate) mod server {
    /// The old name of [`crate::server::service`].
    #[deprecated(note = "renamed to `service`")]
    pub mod clients {
        pub type Service = crate::server::service::Service;
    }

    /// The old name of [`crate::server::read_store`].
    #[deprecated(note = "renamed to `read_store`")]
    pub mod read_side {
        #[allow(deprecated)]
        pub use super::{Plain, ReadSide};
        pub type Fired = crate::server::read_store::Fired;
    }

    pub use crate::server::ReadStore as ReadSide;
    #[deprecated(note = "renamed to `Unshared`")]
    pub type Plain = crate::server::Unshared;
    pub use constructors::*;
    /// A type alias has no constructor, so that comes from here.
    mod constructors {
        pub use crate::server::Unshared as Plain;
    }
}

pub(crate) mod sim {
    /// The old name of a part of [`crate::sim::fault`].
    #[deprecated(note = "renamed to `fault`")]
    pub mod faults {
        pub use crate::sim::fault::{bound, draw_spec};

        #[deprecated(note = "renamed to `fault::RandomFaults`")]
        pub type Faults = crate::sim::fault::RandomFaults;
    }

    /// The old name of a part of [`crate::sim::fault`].
    #[deprecated(note = "renamed to `fault`")]
    pub mod trouble {
        pub use crate::sim::fault::{LONGEST_MS, MOST_RULES};

        #[deprecated(note = "renamed to `fault::Fault`")]
        pub type Trouble = crate::sim::fault::Fault;
        #[deprecated(note = "renamed to `fault::FaultyServer`")]
        pub type TroubledServer = crate::sim::fault::FaultyServer;
        #[deprecated(note = "renamed to `fault::ActiveFaults`")]
        pub type Troubles = crate::sim::fault::ActiveFaults;
        pub type MessageAct = crate::sim::fault::MessageAct;
        pub type MessageRule = crate::sim::fault::MessageRule;
        pub type TimerAct = crate::sim::fault::TimerAct;
        pub type UnsteadyLink = crate::sim::fault::UnsteadyLink;
        pub type Upcoming = crate::sim::fault::Upcoming;
    }
}

pub(crate) mod sim_view {
    #[deprecated(note = "renamed to `ServerDetails`")]
    pub type Inside = crate::sim::view::ServerDetails;
    #[deprecated(note = "renamed to `ProtocolView`")]
    pub type ModelView = crate::sim::view::ProtocolView;
    #[deprecated(note = "renamed to `DisplayState`")]
    pub type Shown = crate::sim::view::DisplayState;
    #[deprecated(note = "renamed to `TranscriptEntry`")]
    pub type Talk = crate::sim::view::TranscriptEntry;
}

pub(crate) mod tree {
    #[deprecated(note = "renamed to `NodeKind`")]
    pub type Keeper = crate::tree::NodeKind;
}

pub(crate) mod zab {
    /// The old name of [`crate::disk_integrity`].
    #[deprecated(note = "renamed to `disk_integrity`")]
    pub mod memory {
        #[deprecated(note = "renamed to `disk_integrity::DiskIntegrity`")]
        pub type Memory = crate::disk_integrity::DiskIntegrity;
    }

    pub use crate::zab::StateMachine as Host;
    #[deprecated(note = "renamed to `PeerState`")]
    pub type Ground = crate::zab::PeerState;
}
