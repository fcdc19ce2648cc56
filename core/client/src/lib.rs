//! A ZooKeeper client as a state machine, without I/O, clock or threads.
//!
//! [`client`] keeps a session across connections. [`recipe`] has locks, queues, barriers and other recipes. The same
//! code runs in the `zebu` commands and in the simulator. Use it through `zebu-core`, which re-exports it.
#![no_std]

extern crate alloc;

pub mod client;
pub mod recipe;
