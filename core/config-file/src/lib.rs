//! Reads the syntax, the members and the timeouts of `zoo.cfg`, without I/O.
//!
//! The server uses the modules, and reads its other settings itself. The lab and `zebu explore` call [`deployment`].

pub mod dynamic;
pub mod error;
mod import;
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

pub use import::{CLIENTS_PER_SERVER, Import, ImportError, LARGEST, Remark, deployment, simulated_timeouts};
