//! The error response of an AdminServer.

use serde::{Deserialize, Serialize};

/// Why a command has failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorResponse {
    /// In words, for people.
    pub error: String,
    /// For programs. Only Zebu's own errors have one, and only those that need a certain reaction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<ErrorCause>,
    /// With [`ErrorCause::LoginRequired`]: the logins that the server takes, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
}

/// The errors that a caller can tell apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ErrorCause {
    /// The server serves no client without a login.
    LoginRequired,
    /// The ACL of a znode keeps the caller out.
    ProtectedZnode,
    /// No leader has confirmed that the server's data is up to date.
    NotSynced,
    /// A restore would delete znodes.
    NotEmpty,
    /// A restore may or may not have succeeded.
    Unconfirmed,
    /// One that a later version has added.
    #[serde(other)]
    Other,
}

impl ErrorResponse {
    /// An error without a remedy of its own.
    pub fn new(error: impl ToString, cause: Option<ErrorCause>) -> ErrorResponse {
        ErrorResponse { error: error.to_string(), cause, remedy: None }
    }
}
