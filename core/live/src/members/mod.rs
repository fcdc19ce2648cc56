//! "Can the members change like this now, and in which steps?"
//!
//! A caller finds out the [`Situation`], asks it for the next [`Step`] of a [`Change`], and repeats that until the change is
//! done. Nothing is remembered between two steps, so a change that was interrupted goes on where it is.

mod list;
mod situation;
#[cfg(test)]
mod tests;

pub use situation::{Change, Condition, Refusal, Situation, Step};
