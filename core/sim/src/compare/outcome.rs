//! The outcome of a run, to compare protocols: who got a response, who is waiting, who disagrees.

use crate::sim::command::ClientId;
use crate::sim::view::protocol::Stage;
use crate::sim::view::{ClientView, DisplayState, ServerView, WorldView};
use alloc::string::String;
use alloc::vec::Vec;
use zebu_protocol::id::ServerId;

/// The outcome for one request and one value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestOutcome {
    /// The client's last response, and whether it is an error; `None` while the request is pending, or if there was
    /// none.
    pub answer: Option<(String, bool)>,
    /// Running servers that can't continue: they have no leader, or are bound by a vote.
    pub waiting: Vec<ServerId>,
    /// The value of the path at each running server. For Paxos, which has no paths, the chosen value.
    pub values: Vec<(ServerId, Option<String>)>,
    /// The name of the first violated invariant, and how it was violated.
    pub broken: Option<(String, String)>,
}

impl RequestOutcome {
    /// The outcome for the last request of `client` and for `path`.
    pub fn of(view: &WorldView, client: ClientId, path: &str) -> RequestOutcome {
        let last = view.clients.iter().find(|c| c.id == client).and_then(ClientView::last_request);
        let up = || view.servers.iter().filter(|s| s.state != DisplayState::Down);
        RequestOutcome {
            answer: last.and_then(|t| Some((t.response_text()?, t.has_failed()))),
            waiting: up().filter(|s| waits(s)).map(|s| s.id).collect(),
            values: up().map(|s| (s.id, value(s, path))).collect(),
            broken: view.checks.iter().find_map(|c| Some((c.name.clone(), c.broken.clone()?))),
        }
    }
}

fn waits(s: &ServerView) -> bool {
    let bound = |stage| matches!(stage, Stage::Prepared | Stage::PreCommitted | Stage::Blocked);
    s.paused || !s.serving || s.protocol.as_ref().is_some_and(|m| bound(m.stage))
}

fn value(s: &ServerView, path: &str) -> Option<String> {
    let row = s.tree.iter().find(|z| z.path == path);
    // Paxos chooses a value that has no path.
    let one = || s.tree.first().filter(|z| z.path == "/" && s.protocol.is_some() && !z.data.is_empty());
    row.or_else(one).map(|z| z.data.clone())
}
