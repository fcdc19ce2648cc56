//! Runs as addresses and files. What comes back from outside is bounded and checked.

pub mod export;
pub mod links;
pub mod qr_code;
