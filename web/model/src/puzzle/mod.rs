//! Puzzles: scenarios with a goal and a set of allowed faults. After their steps, the student causes the failures.

mod facts;
pub mod ladder;
pub mod moves;
pub mod referee;
mod texts;
