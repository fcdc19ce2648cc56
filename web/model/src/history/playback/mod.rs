//! Plays a run in real time, at the pace of a viewer.

pub mod headline;
pub mod pace;
pub mod player;
mod puzzle;
pub mod stride;
