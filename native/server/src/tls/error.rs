//! The errors of TLS settings.

use crate::config_file::ConfigError;
use std::io;
use std::path::{Path, PathBuf};

/// Why TLS can't be used. Each error names the file or the key in `zoo.cfg`.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file can't be read.
    #[error("can't read {file}: {error}", file = file.display())]
    Unreadable { file: PathBuf, error: io::Error },
    /// A file has the wrong content.
    #[error("{file}: {what}", file = file.display())]
    Store { file: PathBuf, what: String },
    /// Peers would refuse a renewed certificate.
    #[error("{0}")]
    Trial(String),
    /// A key of `zoo.cfg` has a wrong value.
    #[error("{key} in zoo.cfg: {what}")]
    Setting { key: String, what: String },
    /// A password file can't be read.
    #[error(transparent)]
    Password(#[from] ConfigError),
    /// A certificate can't be made.
    #[error("can't make a certificate: {0}")]
    Issue(String),
    /// The system has no thread left.
    #[error("can't start the thread that reloads certificates: {0}")]
    Thread(io::Error),
    /// The program was built without TLS.
    #[cfg(not(feature = "tls"))]
    #[error(
        "this build of zebu has no TLS support; install a build with TLS by running `cargo install --locked --path \
         native`"
    )]
    Disabled,
}

impl TlsError {
    /// `file` has the wrong content.
    pub(super) fn in_file(file: &Path, what: impl ToString) -> TlsError {
        TlsError::Store { file: file.into(), what: what.to_string() }
    }
}
