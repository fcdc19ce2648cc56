//! The server's end of the event stream ([`zebu_stream`]), and its journal of incidents.

mod filter;
mod guard;
mod incidents;
mod observer;
mod peer_conns;
mod readers;
mod state_schedule;
mod traffic;

pub use filter::Filter;
pub use guard::{Guard, OnDenial};
pub use incidents::IncidentLog;
pub use observer::Observer;
pub use peer_conns::PeerConns;
pub use readers::{Readers, Refused, Subscription, Subscriptions};
