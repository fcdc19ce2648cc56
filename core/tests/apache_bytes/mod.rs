//! Checks codecs and the tree against recorded bytes of Apache ZooKeeper 3.8.0 (`tests/vectors`).

mod client;
mod disk;
mod quorum;
mod tree;
mod vectors;
