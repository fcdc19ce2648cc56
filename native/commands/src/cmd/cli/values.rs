//! Reads the values that several commands take.

use super::failure::Failure;
use super::parse::{Parsed, UsageError};
use zebu_client::client::access;
use zebu_protocol::wire::record::Acl;

/// The error for a value that is not valid.
pub fn wrong(text: impl Into<String>) -> Failure {
    Failure::Usage(UsageError::Value(text.into()))
}

/// The value of `-v`, or -1 for any version.
pub fn version(parsed: &Parsed) -> Result<i32, Failure> {
    Ok(parsed.number("-v")?.unwrap_or(-1))
}

pub fn acl(text: &str) -> Result<Vec<Acl>, Failure> {
    access::parse(text).map_err(|e| wrong(e.to_string()))
}
