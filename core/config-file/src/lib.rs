//! Reads the syntax, the members and the timeouts of `zoo.cfg`, without I/O.
//!
//! The server reads its other settings itself. `zebu-scenario-file` makes deployments for the simulator with it.

pub mod dynamic;
pub mod error;
pub mod keys;
pub mod members;
pub mod mistakes;
pub mod origin;
pub mod properties;
pub mod server_line;
pub mod spelling;
pub mod text;
pub mod timeouts;
pub mod usage;
