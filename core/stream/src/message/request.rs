//! The requests of clients, and what they get back.

use alloc::string::String;
use alloc::sync::Arc;
use serde::{Serialize, Serializer};
use zebu_client::client::Ending;
use zebu_client::client::operation::Operation;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::Zxid;
use zebu_protocol::wire::client::{OpResult, Outcome, Request, Response};

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClientRequest {
    /// As the user has typed it.
    pub line: Arc<str>,
    /// `None` if a stream has a line that is no request.
    pub parsed: Option<Arc<Request>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientResponse {
    Success(Response),
    Error(ZkError),
    /// The session ended before the request was sent.
    NotSent(Ending),
    /// A stream has only these words.
    Reported {
        text: String,
        has_failed: bool,
    },

    // Only the other protocols have the rest.
    Committed(Zxid),
    Aborted(Zxid),
    /// It may be the value of another client.
    Chosen(String),
    NoProposer,
    LeaderLost,
    NoMajority,
}

impl ClientRequest {
    pub fn new(line: &str, request: Request) -> ClientRequest {
        ClientRequest { line: line.into(), parsed: Some(Arc::new(request)) }
    }

    pub fn operation(&self) -> Option<Operation> {
        self.parsed.as_deref().map(Operation::of)
    }

    pub fn is(&self, operation: Operation) -> bool {
        self.operation() == Some(operation)
    }

    /// The first znode that it names.
    pub fn path(&self) -> Option<&str> {
        path_of(self.parsed.as_ref()?)
    }
}

/// The digest of a world has only the line.
impl Serialize for ClientRequest {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.line)
    }
}

impl ClientResponse {
    pub fn has_failed(&self) -> bool {
        match self {
            ClientResponse::Success(_) | ClientResponse::Committed(_) | ClientResponse::Chosen(_) => false,
            ClientResponse::Reported { has_failed, .. } => *has_failed,
            ClientResponse::Error(_)
            | ClientResponse::NotSent(_)
            | ClientResponse::Aborted(_)
            | ClientResponse::NoProposer
            | ClientResponse::LeaderLost
            | ClientResponse::NoMajority => true,
        }
    }

    pub fn error(&self) -> Option<ZkError> {
        if let ClientResponse::Error(error) = self { Some(*error) } else { None }
    }

    /// Why nothing of a multi was done. Its response is a success on the wire, with an error for each operation.
    pub fn rollback(&self) -> Option<ZkError> {
        let ClientResponse::Success(Response::Multi(results)) = self else { return None };

        let mut cause = None;
        for result in results {
            let OpResult::Error(code) = result else { return None };
            // Those before the cause have the code 0.
            cause = cause.or(ZkError::from_code(*code));
        }
        cause
    }

    /// The transaction that another protocol has decided.
    pub fn decided(&self) -> Option<Zxid> {
        if let ClientResponse::Committed(id) | ClientResponse::Aborted(id) = self { Some(*id) } else { None }
    }

    /// The path in it, such as that of a new znode.
    pub fn path(&self) -> Option<&str> {
        match self {
            ClientResponse::Success(Response::Path(path) | Response::PathStat(path, _)) => Some(path),
            _ => None,
        }
    }

    /// The data that was read.
    pub fn data(&self) -> Option<&[u8]> {
        match self {
            ClientResponse::Success(Response::Data(data, _)) => Some(data.as_deref().unwrap_or_default()),
            _ => None,
        }
    }
}

impl From<Outcome> for ClientResponse {
    fn from(outcome: Outcome) -> ClientResponse {
        outcome.map_or_else(ClientResponse::Error, ClientResponse::Success)
    }
}

/// The first znode that a request names.
pub fn path_of(request: &Request) -> Option<&str> {
    match request {
        Request::Create { path, .. }
        | Request::CreateTtl { path, .. }
        | Request::SetData { path, .. }
        | Request::Delete { path, .. }
        | Request::Exists { path, .. }
        | Request::GetData { path, .. }
        | Request::GetAcl { path }
        | Request::SetAcl { path, .. }
        | Request::GetChildren { path, .. }
        | Request::GetChildren2 { path, .. }
        | Request::Sync { path }
        | Request::Check { path, .. }
        | Request::CheckWatches { path, .. }
        | Request::RemoveWatches { path, .. }
        | Request::GetAllChildrenNumber { path }
        | Request::AddWatch { path, .. } => Some(path),
        Request::GetEphemerals { prefix } => prefix.as_deref(),
        Request::Multi { ops } | Request::MultiRead { ops } => ops.iter().find_map(path_of),
        Request::Reconfig { .. }
        | Request::Auth { .. }
        | Request::Ping
        | Request::Sasl { .. }
        | Request::SetWatches { .. }
        | Request::SetWatches2(_)
        | Request::WhoAmI
        | Request::CloseSession => None,
    }
}
