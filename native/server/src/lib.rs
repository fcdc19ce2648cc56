//! Zebu's server as a library.

// Without TLS, its settings are still parsed, so that they can be refused.
#![cfg_attr(not(feature = "tls"), allow(dead_code, unused_imports))]

mod audit;
mod clients;
mod context;
mod metrics;
mod monitoring;
mod owner;
mod peers;
mod ports;

// For the program `zebu` and the fuzz targets. They can change in any release.
#[doc(hidden)]
pub mod config_file;
#[doc(hidden)]
pub mod kerberos;
#[doc(hidden)]
pub mod net;
#[doc(hidden)]
pub mod recording;
#[doc(hidden)]
pub mod run;
#[doc(hidden)]
pub mod store;
#[doc(hidden)]
pub mod stream;
#[doc(hidden)]
pub mod support;
#[doc(hidden)]
pub mod tls;
