//! Old names, so that programs that use them still compile.

#[cfg(feature = "checkpoint")]
pub use crate::exhaustive;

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

pub mod label {
    pub use crate::sim::typed::view::TransactionCache as Labels;
}
