//! Network transports: the quorum port, the election port, and what all ports share.

mod channel;
pub mod client_conns;
pub mod conn_stats;
pub mod descriptors;
pub mod election;
pub mod events;
pub mod http;
pub mod limits;
pub mod listen;
pub mod memory;
pub mod message_queue;
mod peer_listener;
pub mod peer_security;
pub mod quorum;
mod quorum_sasl;
pub mod refusals;
