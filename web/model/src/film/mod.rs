//! What a film needs besides a browser.

pub mod outline;
pub mod webm;
