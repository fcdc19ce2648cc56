//! `zebu backup` and `zebu restore`.

mod denial;
mod directory;
mod download;
mod later_logs;
mod outcome;
mod output;
mod partial;
pub mod restore;
mod running;
pub mod save;
mod time;
mod upload;
