//! The errors of configuration files.

use crate::origin::Origin;
use std::fmt;
use std::path::PathBuf;

/// Why the configuration can't be used. Each error names the file, and the line if there is one.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file can't be read.
    #[error("can't read {file}: {error}", file = file.display())]
    Unreadable { file: PathBuf, error: std::io::Error },
    /// The file has a syntax error.
    #[error("{file}, line {line}: {what}", file = file.display())]
    Syntax { file: PathBuf, line: usize, what: String },
    /// A value that is not allowed.
    #[error("{file}, line {line}: {key}={value} is not allowed: {key} must be {allowed}", file = file.display())]
    Value { file: PathBuf, line: usize, key: String, value: String, allowed: Allowed },
    /// A setting of Apache's server that Zebu doesn't support.
    #[error("{file}, line {line}: {key}={value} is not supported: {what}", file = file.display())]
    Unsupported { file: PathBuf, line: usize, key: String, value: String, what: String },
    /// A setting that can't be used, in `zoo.cfg` or elsewhere.
    #[error("{origin}: {setting} is refused: {why}")]
    Refused { origin: Origin, setting: String, why: String },
    /// A required key is missing.
    #[error("{file}: {key} is missing: {what}", file = file.display())]
    Missing { file: PathBuf, key: String, what: String },
    /// The file `myid` is missing or wrong.
    #[error("{file}: {what}", file = file.display())]
    MyId { file: PathBuf, what: String },
}

/// The values that a key may have, as the end of the sentence "the key must be …".
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Allowed {
    /// A whole number from `low` to `high`.
    Range { low: i64, high: i64 },
    /// Anything else, in English.
    Described(String),
}

impl fmt::Display for Allowed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Allowed::Range { low, high } => write!(f, "a whole number from {low} to {high}"),
            Allowed::Described(words) => f.write_str(words),
        }
    }
}
