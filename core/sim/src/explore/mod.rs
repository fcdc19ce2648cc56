//! Answers what happens to a deployment if something fails.
//!
//! An [`Exploration`] tries each [`Case`] in several [`Experiment`]s. Their [`TrialOutcome`]s make one [`Row`] of the
//! [`Report`], and the rows lead to [`Conclusion`]s.

mod case;
mod conclusion;
mod experiment;
mod exploration;
mod options;
mod report;
#[cfg(test)]
mod tests;
mod timing;
mod trial;

pub use case::{Case, RESTART_MS, RestartOrder, Scope};
pub use conclusion::{Conclusion, NOT_MODELLED};
pub use experiment::{Experiment, ExperimentError};
pub use exploration::{Exploration, ExploreError, Progress};
pub use options::Options;
pub use report::{Figure, Report, Row};
pub use trial::{Stop, TrialOutcome};

// The old name.
#[doc(hidden)]
pub use self::TrialOutcome as Outcome;
