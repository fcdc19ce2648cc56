//! `zebu backup` and `zebu restore`.

mod directory;
mod download;
mod outcome;
pub mod restore;
pub mod save;
mod time;
