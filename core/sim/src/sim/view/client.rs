//! The view of one client.

use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use zebu_client::client::command_line;
use zebu_client::recipe::RecipeView;
use zebu_protocol::id::{ServerId, SessionId};
use zebu_protocol::wire::client::WatcherEvent;
use zebu_stream::message::{ClientRequest, ClientResponse};
use zebu_stream::{ClientId, TranscriptLine};

/// One client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientView {
    /// Its name.
    pub id: ClientId,
    /// The server that it is connected to, or tries to reach.
    pub server: Option<ServerId>,
    /// Whether it is connected and has a session.
    pub connected: bool,
    /// Its session, once it has one.
    pub session: Option<SessionId>,
    /// Whether its session has expired or was closed.
    pub ended: bool,
    /// Frozen by command.
    pub paused: bool,
    /// Cut off from all servers by command.
    pub cut: bool,
    /// Its current or last recipe.
    pub recipe: Option<RecipeView>,
    /// The oldest pending request.
    pub waiting: Option<ClientRequest>,
    /// Its last requests and events, newest last.
    pub transcript: Vec<TranscriptEntry>,
}

/// What a client has asked or was told. The digest of a world has it in words.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(into = "TranscriptLine")]
pub enum TranscriptEntry {
    /// A request, with its response unless it is pending.
    Request(ClientRequest, Option<Arc<ClientResponse>>),
    WatchEvent(WatcherEvent),
}

impl ClientView {
    /// The entry of its last request.
    pub fn last_request(&self) -> Option<&TranscriptEntry> {
        self.transcript.iter().rfind(|entry| entry.request().is_some())
    }

    /// A client that has done nothing yet.
    pub fn blank(id: ClientId) -> ClientView {
        ClientView {
            id,
            server: None,
            connected: false,
            session: None,
            ended: false,
            paused: false,
            cut: false,
            recipe: None,
            waiting: None,
            transcript: Vec::new(),
        }
    }
}

impl TranscriptEntry {
    /// The response in words.
    pub fn response_text(&self) -> Option<String> {
        self.response().map(ClientResponse::label)
    }

    pub fn request(&self) -> Option<&ClientRequest> {
        if let TranscriptEntry::Request(request, _) = self { Some(request) } else { None }
    }

    pub fn response(&self) -> Option<&ClientResponse> {
        if let TranscriptEntry::Request(_, response) = self { response.as_deref() } else { None }
    }

    pub fn is_pending(&self) -> bool {
        matches!(self, TranscriptEntry::Request(_, None))
    }

    pub fn has_failed(&self) -> bool {
        self.response().is_some_and(ClientResponse::has_failed)
    }

    pub fn is_rolled_back(&self) -> bool {
        self.response().and_then(ClientResponse::rollback).is_some()
    }

    /// The request, if the client knows that it has succeeded.
    pub fn confirmed(&self) -> Option<&ClientRequest> {
        if self.response()?.has_failed() || self.is_rolled_back() { None } else { self.request() }
    }

    pub(crate) fn answer(&mut self, response: Arc<ClientResponse>) {
        if let TranscriptEntry::Request(_, pending) = self {
            *pending = Some(response);
        }
    }
}

impl From<TranscriptEntry> for TranscriptLine {
    fn from(entry: TranscriptEntry) -> Self {
        let failed = entry.has_failed();
        match entry {
            TranscriptEntry::Request(request, response) => {
                let answer = response.map(|response| response.label());
                Self { line: request.line.to_string(), answer, failed, event: false }
            }
            TranscriptEntry::WatchEvent(event) => {
                Self { line: command_line::event(&event), answer: Some(String::new()), failed, event: true }
            }
        }
    }
}
