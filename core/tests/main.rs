//! The tests of the core as a whole. They are one program, because each program is linked with all crates.

mod apache_bytes;
mod codec_properties;
mod elections;
mod failures;
mod faults;
mod leases;
mod member_changes;
mod model;
mod operator;
mod origin;
mod protocol_comparison;
mod questions;
mod recipes;
mod reconfig;
mod regressions;
mod rollback;
mod scenarios;
mod script;
mod sweep;
mod transitions;
mod world;
