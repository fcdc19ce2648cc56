//! Runs as addresses and files. What comes back from outside is bounded and checked.

pub mod address;
pub mod deployments;
pub mod experiment;
pub mod export;
pub mod handout;
pub mod links;
pub mod qr_code;
pub mod run_text;
pub mod scenario_file;
