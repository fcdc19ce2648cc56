//! The state of one simulated client, called an actor. An actor is the real client session plus its queued requests and
//! its transcript. Its requests come from typed commands, a workload or a recipe. The code in `clients` drives it.

use crate::sim::command::ClientId;
use crate::sim::view::{ClientView, TranscriptEntry};
use alloc::collections::VecDeque;
use alloc::sync::Arc;
use serde::Serialize;
use zebu_client::client::Client;
use zebu_client::recipe::Recipe;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::Request;
use zebu_protocol::wire::client::WatcherEvent;
use zebu_stream::message::{ClientRequest, ClientResponse};

/// The number of transcript entries that are kept for the view.
const MAX_TRANSCRIPT: usize = 20;

/// All clients of a world.
pub(crate) type Actors = BTreeMap<ClientId, Actor>;

/// One simulated client.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Actor {
    pub id: ClientId,
    pub client: Client,
    /// The client's home: the server that it is connected to, or tries to reach.
    pub home: ServerId,
    /// The id of its connection in `Net`, from the moment at which it dials.
    pub conn: Option<u64>,
    /// Counts connection attempts, to recognise outdated ones.
    pub attempt: u32,
    /// The client was killed, without closing its session.
    pub dead: bool,
    /// Requests that wait for a connection.
    pub waiting: VecDeque<(Request, ClientRequest)>,
    /// The requests that were sent and not answered, by xid.
    pub pending_requests: BTreeMap<i32, ClientRequest>,
    pub transcript: VecDeque<Exchange>,
    /// Paused by command.
    pub paused: bool,
    /// A connection attempt that ended while the client was paused: the connection's id, and whether it succeeded.
    pub dialled: Option<(u64, bool)>,
    /// Cut off by command.
    pub cut: bool,
    pub recipe: Option<Recipe>,
    /// The xid of the recipe's pending request.
    pub recipe_xid: Option<i32>,
    timer: Option<Instant>,
}

/// An entry of the transcript: a request with its response, or a watch event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Exchange {
    /// Finds the entry when the response comes. `None` for a watch event, and for a request that wasn't sent yet.
    pub xid: Option<i32>,
    pub entry: TranscriptEntry,
}

impl Actor {
    /// A client without a session. It will ask the server `home` for a session timeout of `wished_ms`.
    pub fn new(id: ClientId, home: ServerId, wished_ms: i32) -> Actor {
        Actor {
            id,
            client: Client::new(wished_ms),
            home,
            conn: None,
            attempt: 0,
            dead: false,
            waiting: VecDeque::new(),
            pending_requests: BTreeMap::new(),
            transcript: VecDeque::new(),
            paused: false,
            dialled: None,
            cut: false,
            recipe: None,
            recipe_xid: None,
            timer: None,
        }
    }

    /// When its session or its recipe has something to do.
    pub fn timer(&self) -> Option<Instant> {
        self.timer
    }

    /// Updates the timer. To be called after every change of the session or the recipe.
    pub fn set_timer(&mut self) {
        if self.dead || self.paused {
            self.timer = None;
            return;
        }

        let session = if self.conn.is_some() { self.client.deadline() } else { None };
        let recipe = self.recipe.as_ref().and_then(Recipe::deadline);
        self.timer = match (session, recipe) {
            (Some(session), Some(recipe)) => Some(session.min(recipe)),
            (only, None) | (None, only) => only,
        };
    }

    /// Whether it may connect to a server.
    pub fn may_dial(&self) -> bool {
        !self.is_over() && !self.paused && !self.cut && self.conn.is_none()
    }

    /// Whether its session has ended, or it was killed.
    pub fn is_over(&self) -> bool {
        self.dead || self.client.ending().is_some()
    }

    /// Whether it has a recipe that has not ended.
    pub fn runs_recipe(&self) -> bool {
        self.recipe.as_ref().is_some_and(|recipe| !recipe.is_over())
    }

    /// Adds a request to the transcript. `xid` is `None` if the request wasn't sent yet.
    pub fn asked(&mut self, xid: Option<i32>, request: ClientRequest) {
        self.remember(Exchange { xid, entry: TranscriptEntry::Request(request, None) });
    }

    /// Records a watch event.
    pub fn watch_event(&mut self, event: WatcherEvent) {
        self.remember(Exchange { xid: None, entry: TranscriptEntry::WatchEvent(event) });
    }

    fn remember(&mut self, exchange: Exchange) {
        while self.transcript.len() >= MAX_TRANSCRIPT {
            self.transcript.pop_front();
        }
        self.transcript.push_back(exchange);
    }

    /// A queued request was sent. Gives its xid to the oldest pending request of the transcript that has none.
    pub fn numbered(&mut self, xid: i32) {
        if let Some(exchange) = self.transcript.iter_mut().find(|e| e.xid.is_none() && e.entry.is_pending()) {
            exchange.xid = Some(xid);
        }
    }

    /// Records the response to the request with this xid, or without an xid to a request that was never sent.
    pub fn answered(&mut self, xid: Option<i32>, response: Arc<ClientResponse>) {
        if let Some(exchange) = self.transcript.iter_mut().find(|e| e.xid == xid && e.entry.is_pending()) {
            exchange.entry.answer(response);
        }
    }

    /// The client as the view of a world shows it.
    pub fn view(&self) -> ClientView {
        ClientView {
            id: self.id,
            server: if self.is_over() { None } else { Some(self.home) },
            connected: self.client.is_served() && !self.dead,
            session: self.client.session(),
            ended: self.is_over(),
            paused: self.paused && !self.is_over(),
            cut: self.cut && !self.is_over(),
            recipe: if self.dead { None } else { self.recipe.as_ref().map(Recipe::view) },
            waiting: self.transcript.iter().find(|e| e.entry.is_pending()).and_then(|e| e.entry.request().cloned()),
            transcript: self.transcript.iter().map(|e| e.entry.clone()).collect(),
        }
    }
}
