//! The open client connections: their queues, memory, limits and statistics.

pub mod activity;
pub mod client_conns;
pub mod conn_stats;
pub mod events;
mod former;
pub mod limits;
pub mod memory;
pub mod message_queue;
pub mod refusal_log;
