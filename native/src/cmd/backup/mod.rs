//! `zebu backup` and `zebu restore`.

mod download;
mod outcome;
pub mod restore;
pub mod save;
