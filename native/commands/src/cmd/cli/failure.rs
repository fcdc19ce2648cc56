//! Errors of commands. They have the same text as in zkCli where it has one.

use super::parse::UsageError;
use serde_json::{Value, json};
use std::fmt;
use zebu_client::client::RequestError;
use zebu_protocol::error::ZkError;

/// Why a command failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The command is not valid. Nothing was sent.
    Usage(UsageError),
    /// The server refused the request for this path.
    Refused(ZkError, String),
    /// There is no response, with the errors of the servers that were tried.
    NoAnswer(RequestError, Vec<String>),
    /// The session has ended, so nothing was sent.
    NotConnected,
    /// Any other error of the client.
    Rule(String),
    /// A failure with its cause, its effect or a remedy.
    Noted(Box<Failure>, String),
}

impl Failure {
    /// Adds a note after the message. Scripts still find zkCli's text at its start.
    pub fn with_note(self, note: impl Into<String>) -> Failure {
        Failure::Noted(Box::new(self), note.into())
    }

    /// A server gives no reason if it has no room for a write.
    pub fn with_note_on_room(self) -> Failure {
        if self.error() == Some(ZkError::BadArguments) {
            self.with_note("the ensemble may be short of disk or memory, which `zebu status` shows")
        } else {
            self
        }
    }

    /// As one JSON object.
    pub fn json(&self) -> Value {
        json!({ "code": self.error().map(ZkError::code), "message": self.to_string() })
    }

    /// The error that ZooKeeper's clients would report.
    pub fn error(&self) -> Option<ZkError> {
        match self {
            Failure::Noted(failure, _) => failure.error(),
            Failure::Refused(error, _) => Some(*error),
            Failure::NoAnswer(error, _) => Some(error.code()),
            Failure::Usage(_) | Failure::NotConnected | Failure::Rule(_) => None,
        }
    }

    /// Whether the command was understood, and its result is known. A script may allow only such a failure: after any
    /// other, `-create /a` would not mean that `/a` exists.
    pub fn is_result(&self) -> bool {
        match self {
            Failure::Noted(failure, _) => failure.is_result(),
            Failure::Refused(error, _) => !matches!(error, ZkError::SessionExpired | ZkError::AuthFailed),
            Failure::Rule(_) => true,
            Failure::Usage(_) | Failure::NoAnswer(..) | Failure::NotConnected => false,
        }
    }
}

impl From<UsageError> for Failure {
    fn from(error: UsageError) -> Failure {
        Failure::Usage(error)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Usage(error) => error.fmt(f),
            Failure::NotConnected => {
                f.write_str("Not connected: the session has ended. Use \"connect\" to open a new one.")
            }
            Failure::Rule(text) => f.write_str(text),
            Failure::Noted(failure, note) => write!(f, "{failure} ({note})"),
            Failure::NoAnswer(error, connect_errors) if connect_errors.is_empty() => error.fmt(f),
            Failure::NoAnswer(error, connect_errors) => write!(f, "{error} ({})", connect_errors.join("; ")),
            Failure::Refused(error, path) => match error {
                ZkError::NoNode => write!(f, "Node does not exist: {path}"),
                ZkError::NoChildrenForEphemerals => write!(f, "Ephemerals cannot have children: {path}"),
                ZkError::NodeExists => write!(f, "Node already exists: {path}"),
                ZkError::NotEmpty => write!(f, "Node not empty: {path}"),
                ZkError::NotReadOnly => write!(f, "Not a read-only call: {path}"),
                ZkError::InvalidAcl => write!(f, "Acl is not valid : {path}"),
                ZkError::NoAuth => write!(f, "Insufficient permission : {path}"),
                ZkError::BadArguments => write!(f, "Arguments are not valid : {path}"),
                ZkError::BadVersion => write!(f, "version No is not valid : {path}"),
                ZkError::QuotaExceeded => write!(f, "Quota has exceeded : {path}"),
                ZkError::NoWatcher => write!(f, "No such watch: {path}"),
                other if path.is_empty() => other.fmt(f),
                other => write!(f, "{other}: {path}"),
            },
        }
    }
}
impl std::error::Error for Failure {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_failure_has_a_message_and_a_code() {
        let refused = |error| Failure::Refused(error, "/a".into());
        let nobody = Failure::NoAnswer(RequestError::NotServed, vec!["h:1: connection refused".into()]);
        for (failure, text, code) in [
            (refused(ZkError::NoNode), "Node does not exist: /a", json!(-101)),
            (refused(ZkError::BadVersion), "version No is not valid : /a", json!(-103)),
            (refused(ZkError::ReconfigDisabled), "reconfiguration is disabled: /a", json!(-123)),
            (nobody, "no server could be reached; nothing was sent (h:1: connection refused)", json!(-4)),
            (Failure::Rule("no".into()), "no", json!(null)),
        ] {
            assert_eq!(failure.to_string(), text);
            assert_eq!(failure.json(), json!({ "code": code, "message": text }));
        }
    }
}
