//! A ZooKeeper server as a deterministic state machine: inputs in, effects out.
//!
//! This crate has no I/O, clock, threads or randomness of its own. Use it through `zebu-core`, which re-exports it and
//! explains how to write a driver.
//!
//! * [`server`] takes an [`input`] and returns [`effect`]s. Start to read there.
//! * [`zab`] elects a leader and orders transactions. It knows nothing about znodes.
//! * [`processor`] turns requests into transactions, and [`tree`] applies them.
//! * [`client_conn`] is the server's side of one client connection.
//! * [`space`] decides what happens when disk or memory gets short.
//! * [`wire`] and [`disk`] are ZooKeeper's formats.
#![no_std]

extern crate alloc;
#[cfg(test)]
extern crate std;

pub mod auth;
#[cfg(feature = "checkpoint")]
mod checkpoint;
pub mod client_conn;
#[doc(hidden)]
pub mod collections;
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
#[doc(hidden)]
pub mod recovery;
#[doc(hidden)]
pub mod rng;
pub mod server;
pub mod space;
#[doc(hidden)]
pub mod state_hash;
pub mod status;
pub mod time;
pub mod tree;
pub mod wire;
pub mod zab;
