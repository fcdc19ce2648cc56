//! Runs Zebu's servers and clients on a simulated network, with simulated disks and clocks.
//!
//! A seed and a list of commands determine a run completely. Use this crate through `zebu-core`, which re-exports it.
//!
//! * [`sim`] is the simulated world, with its faults and invariants.
//! * [`compare`] has teaching models of other protocols, such as Paxos and Raft.
//! * `exhaustive` tries every order of events. It needs the feature `checkpoint`.
//! * [`explore`] tries failures on a deployment.
//! * [`scenario`] plays scripted runs, such as the lab's lessons.
//! * [`shrink`] searches for a lost write, and reduces its run to a few faults.
//! * [`stream`] carries the events of a real server to the same views.
#![no_std]
// A mirror measures its links even if nothing simulates them.
#![cfg_attr(not(feature = "simulator"), allow(dead_code))]

extern crate alloc;
#[cfg(test)]
extern crate std;

#[cfg(feature = "simulator")]
pub mod compare;
#[cfg(feature = "checkpoint")]
pub mod exhaustive;
#[cfg(feature = "simulator")]
pub mod explore;
#[cfg(feature = "simulator")]
pub mod scenario;
#[cfg(feature = "simulator")]
pub mod shrink;
#[cfg(feature = "simulator")]
pub mod sim;
pub mod stream;
