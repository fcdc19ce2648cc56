//! The web server of the lab: its files, and the events of real servers for its live mode.

pub mod capture;
pub mod collector;
pub mod data_folder;
pub mod files;
#[cfg(feature = "tools")]
pub mod link;
mod merge;
#[cfg(feature = "recording")]
pub mod recordings;
pub mod routes;
pub mod source;
