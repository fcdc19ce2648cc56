//! ZooKeeper's consensus as a deterministic state machine: events in, effects out.
//!
//! The core has no I/O, clock, threads or randomness of its own. A driver (the native server, the simulator or the
//! browser) reports events to [`server::Server::step`] and carries out the resulting effects.
#![no_std]

extern crate alloc;
#[cfg(test)]
extern crate std;

pub mod auth;
#[cfg(feature = "checkpoint")]
mod checkpoint;
pub mod client;
pub mod client_conn;
pub mod collections;
pub mod compare;
pub mod config;
pub mod disk;
pub mod disk_integrity;
pub mod effect;
pub mod error;
pub mod id;
pub mod input;
pub mod lineage;
pub mod processor;
pub mod protocol_event;
pub mod recipe;
mod renamed;
pub mod rng;
pub mod scenario;
pub mod server;
pub mod sim;
pub mod state_hash;
pub mod status;
pub mod stream;
pub mod time;
pub mod tree;
pub mod wire;
pub mod zab;

#[allow(deprecated)]
pub use renamed::{link, note, service, trace};
