//! The audit log: who changed which znode, with the fields of Apache's server.

mod ephemerals;
mod log;
mod writes;

pub use ephemerals::{EphemeralAudit, EphemeralWriter};
pub use log::{AuditLog, AuditResult, ServerAudit};
pub use writes::WriteAudit;
