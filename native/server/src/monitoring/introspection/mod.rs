//! The facts about a running server for the four-letter words and AdminServer, which only format them. Each subject has
//! its own file.

pub mod background;
pub mod changes;
mod checkup;
pub mod configuration;
pub mod connections;
mod disk_space;
pub mod environment;
mod hosts;
pub mod monitor;
pub mod pace;
pub mod quorum;
pub mod sessions;
pub mod statistics;
mod subtrees;
pub mod version;
mod view;
pub mod watches;
pub mod znodes;

/// The response while no clients are served.
pub const NOT_SERVING: &str = "This ZooKeeper instance is not currently serving requests";
