//! Zebu's server as a library. A Rust program gets a real ZooKeeper ensemble for its tests, without Java or Docker.
//!
//! ```
//! let mut ensemble = zebu_server::Ensemble::start(3)?;
//! println!("connect any ZooKeeper client to {}", ensemble.connect_string());
//! let leader = ensemble.wait_for_leader()?;
//! ensemble.stop(leader)?;
//! assert_ne!(ensemble.wait_for_leader()?, leader);
//! # Ok::<(), zebu_server::Error>(())
//! ```
//!
//! [`Ensemble`] chooses free ports and temporary directories. [`Server`] runs one server with your own `zoo.cfg`.
//!
//! The servers run on their own threads. All calls block, and work with or without an asynchronous runtime. The log goes
//! to `tracing`. The features `tls` and `recording` enable the settings of those names.

// Without TLS, its settings are still parsed, so that they can be refused.
#![cfg_attr(not(feature = "tls"), allow(dead_code, unused_imports))]

mod audit;
mod clients;
mod context;
mod embedded;
mod metrics;
mod monitoring;
mod owner;
mod peers;
mod ports;
mod space;

// For the program `zebu` and the fuzz targets. They can change in any release.
#[doc(hidden)]
pub mod config_file;
#[doc(hidden)]
pub mod kerberos;
#[doc(hidden)]
pub mod net;
#[doc(hidden)]
pub mod platform;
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

#[doc(hidden)]
pub use embedded::FreePort;
pub use embedded::{Ensemble, EnsembleBuilder, Error, Server, TlsFiles};
