//! The ports for clients and for Apache's observers.

pub mod client_port;
pub mod observer_port;
mod turn;
mod watch_cleanup;
