//! Network formats: Jute records, client messages, quorum packets, election notifications and transactions.

pub mod client;
pub mod frame;
pub mod jute;
pub mod notification;
pub mod op;
pub mod peer;
pub mod record;
pub(crate) mod shortage;
pub mod snapshot_body;
pub mod txn;
