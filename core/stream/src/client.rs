//! The clients of the demo, as its stream reports them.

use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use zebu_client::recipe::RecipeView;
use zebu_protocol::id::{ServerId, SessionId};

/// A simulated client: `A`, `B` …
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ClientId(pub u32);

impl core::fmt::Display for ClientId {
    /// `A` to `Z`, then `C27` and so on.
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match u8::try_from(self.0) {
            Ok(n) if n < 26 => write!(f, "{}", char::from(b'A' + n)),
            _ => write!(f, "C{}", self.0 + 1),
        }
    }
}

/// One client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportedClient {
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
    /// The oldest pending request, as typed.
    pub waiting: Option<String>,
    /// Its last requests and events, newest last.
    #[serde(rename = "talk")]
    pub transcript: Vec<TranscriptLine>,
}

/// A request with its response, or a watch event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TranscriptLine {
    /// The request as typed, or the event.
    pub line: String,
    /// The response in words; `None` while it is pending.
    pub answer: Option<String>,
    /// Whether the response is an error.
    pub failed: bool,
    /// Whether it is a watch event.
    pub event: bool,
}
