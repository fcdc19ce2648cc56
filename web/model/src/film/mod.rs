//! What a film needs besides a browser.

pub mod line_break;
pub mod outline;
pub mod webm;
