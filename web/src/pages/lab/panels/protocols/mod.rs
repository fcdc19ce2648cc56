//! The panels of the protocols that the lab compares with ZooKeeper.

pub mod model;
pub mod raft_timeouts;
