//! The library's interface: servers that run on threads of the calling program.

mod builder;
mod ensemble;
mod error;
mod free_port;
mod server;
mod sessions;
#[cfg(test)]
mod tests;
mod tls_files;

pub use builder::EnsembleBuilder;
pub use ensemble::Ensemble;
pub use error::Error;
pub use free_port::FreePort;
pub use server::Server;
pub use tls_files::TlsFiles;
