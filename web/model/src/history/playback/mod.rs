//! Plays a run in real time, at the pace of a viewer.

pub mod commentary;
pub mod pace;
pub mod player;
mod puzzle;
