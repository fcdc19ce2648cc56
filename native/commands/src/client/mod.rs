//! A ZooKeeper client on tokio: sockets and clocks for the core's [`Connector`](zebu_client::client::Connector), which makes
//! all decisions.
//!
//! ```text
//! let (client, events) = client::start(Options::new("127.0.0.1:2181".parse()?));
//! let (zxid, response) = client.request(Request::GetData { path: "/a".into(), watch: true }).await?;
//! ```

pub mod access;
pub mod admin;
pub mod admin_route;
pub mod census;
mod client_configuration;
pub mod contact;
pub mod data_report;
mod dial;
pub mod examination;
mod handle;
pub mod health;
pub mod http;
pub mod identity;
pub mod kerberos;
pub mod login;
pub mod own_server;
pub mod remedy;
pub mod roster;
pub mod route;
mod run;
pub mod server_status;
mod status;
mod target;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod time_limit;
pub mod together;
pub mod wait;

pub use dial::{Stream, dial, four_letter_word, long_four_letter_word};
pub use handle::{Events, Handle, PendingAnswer, start};
pub use status::{ClientOptions, Incoming};

/// Why a server may answer a valid write with `BadArguments`.
pub(crate) const BAD_ARGUMENTS_NOTE: &str = "the ensemble may be short of disk or memory, which `zebu status` shows, or \
    the parent may have no sequence numbers left; see the logs of this server and the leader";
