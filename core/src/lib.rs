//! ZooKeeper's consensus as a deterministic state machine: events in, effects out.
//!
//! The core has no I/O, clock, threads or randomness of its own. A driver (the native server, the simulator or the
//! browser) reports events to [`server::Server::step`] and carries out the resulting effects.
#![no_std]

mod renamed;

pub use zebu_client::{client, recipe};
pub use zebu_protocol::{
    auth, client_conn, collections, config, disk, disk_integrity, effect, error, id, input, lineage, processor,
    protocol_event, rng, server, state_hash, status, time, tree, wire, zab,
};
pub use zebu_sim::{compare, scenario, sim, stream};

#[allow(deprecated)]
pub use renamed::{link, note, service, trace};
