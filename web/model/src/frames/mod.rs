//! Keeps each frame of the page short.

pub mod budget;
pub mod schedule;
