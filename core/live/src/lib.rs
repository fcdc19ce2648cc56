//! What the lab can find out about a real ensemble, besides its event stream.
//!
//! ```text
//! AdminServer ─ JSON ─┐
//!                     ├─► `zebu lab` ─ JSON ─► the page
//! client port ────────┘
//! ```
//!
//! This crate has the answers that pass along this way, and the rules that give them a meaning. It has no I/O. The field
//! names of the AdminServer's answers are public, so don't change them.

pub mod admin_error;
pub mod applications;
pub mod checkup;
pub mod client;
pub mod comparison;
pub mod health;
pub mod host_table;
pub mod hosts;
pub mod incidents;
pub mod locks;
pub mod members;
pub mod standing;
pub mod subtrees;
pub mod unknown;
pub mod view;
pub mod znodes;
