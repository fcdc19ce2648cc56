//! Answers what happens to a deployment if something fails.
//!
//! An [`Exploration`] tries each [`Situation`] in several [`ExperimentSpec`]s. Their [`TrialOutcome`]s make the
//! [`Line`]s of the [`Report`], and the lines lead to [`Finding`]s.

mod apache;
mod conclusion;
mod experiment;
mod exploration;
mod finding;
mod line;
mod options;
mod outcomes;
mod plan;
mod report;
mod role;
mod side_by_side;
mod situation;
#[cfg(test)]
mod tests;
mod timing;
mod trial;

pub use apache::{Apache, ApacheRun, Difference, apache_key};
pub use conclusion::{Conclusion, NOT_MODELLED};
pub use experiment::{ExperimentError, ExperimentSpec};
pub use exploration::{Exploration, ExploreError, ReportProgress, Task};
pub use finding::{Finding, HOLDS_FOR};
pub use line::Line;
pub use options::ReportOptions;
pub use outcomes::{Figure, Measure, Outcomes};
pub use report::Report;
pub use role::{AnyServer, Article, Mention, Role};
pub use side_by_side::{SharedLine, side_by_side};
pub use situation::{RESTART_MS, RestartOrder, Scope, Situation};
pub use trial::{KeptOutcome, Stop, TrialOutcome};
