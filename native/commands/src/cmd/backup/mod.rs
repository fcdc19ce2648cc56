//! `zebu backup` and `zebu restore`.

mod directory;
mod download;
mod outcome;
mod partial;
pub mod restore;
pub mod save;
mod time;
