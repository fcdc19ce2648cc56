//! The errors of TLS settings.

use std::io;
use std::path::PathBuf;

/// Why TLS can't be used. Each error names the file or the key in `zoo.cfg`.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file can't be read.
    #[error("can't read {file}: {error}", file = file.display())]
    Unreadable { file: PathBuf, error: io::Error },
    /// A file has the wrong content.
    #[error("{file}: {what}", file = file.display())]
    Store { file: PathBuf, what: String },
    /// A key of `zoo.cfg` has a wrong value.
    #[error("{key} in zoo.cfg: {what}")]
    Setting { key: &'static str, what: String },
    /// The program was built without TLS.
    #[cfg(not(feature = "tls"))]
    #[error("this build of zebu has no TLS; install the complete program with `cargo install --locked --path native`")]
    Disabled,
}
