//! What operators and their tools can ask a server.

pub mod admin;
pub mod four_letter;
mod introspection;
pub mod prometheus_http;
mod readiness;
pub mod startup_summary;
