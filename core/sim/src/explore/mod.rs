//! Answers what happens to a deployment if something fails.

mod experiment;

pub use experiment::{Experiment, ExperimentError};
