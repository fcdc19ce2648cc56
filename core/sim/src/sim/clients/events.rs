//! Carries out what simulated clients do, and delivers messages to them.

use crate::sim::clients::ClientDriver;
use crate::sim::context::Handled;
use crate::sim::islands;
use crate::sim::net::{ConnKind, FRAME_LENGTH_BYTES, Net, Packet, Payload};
use crate::sim::options::ClientReach;
use crate::sim::process::Process;
use crate::sim::trace::{SessionChange, TraceEvent};
use crate::sim::view::Place;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;
use zebu_client::client::{ClientEvent, ClientOutput, Credential, Ending, RequestError};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{ServerId, SessionId, Zxid};
use zebu_protocol::wire::client::{Outcome, Request, Response, xid};
use zebu_stream::message::ClientResponse;

/// How long a client waits before it connects again.
pub(super) const REDIAL: Duration = Duration::from_millis(100);

/// The longest wait of a client of the load.
const MAX_LOAD_REDIAL_MS: u64 = 1000;

impl ClientDriver<'_> {
    pub fn on_dial(&mut self, attempt: u32) -> Option<Handled> {
        let place = self.place();
        let actor = self.clients.actors.get_mut(&self.id)?;
        if !actor.may_dial() || actor.attempt != attempt {
            return None;
        }

        let conn = self.net.dial(self.cx.now, ConnKind::Client, place, Place::Server(actor.home), &mut self.cx.queue);
        actor.conn = Some(conn);
        Some(Handled::quiet(place))
    }

    pub fn on_dialled(&mut self, conn: u64, up: bool) {
        let now = self.cx.now;
        let Some(actor) = self.actor_mut() else { return };
        if actor.paused {
            actor.dialled = Some((conn, up));
            return;
        }
        if actor.conn != Some(conn) {
            self.close(conn);
            return;
        }
        if !up {
            self.on_connection_lost(conn);
            return;
        }

        let mut out = Vec::new();
        actor.client.on_connected(now, &mut out);
        self.on_heard();
        self.carry_out(out);
    }

    pub fn deliver(&mut self, conn: u64, packet: Packet) {
        match packet.payload {
            Payload::Frame(frame) => self.on_frame(conn, frame),
            Payload::Fin => {
                self.net.remove(conn);
                self.on_connection_lost(conn);
            }
            Payload::Syn | Payload::Notification(_) | Payload::Packet(_) => {}
        }
    }

    fn on_frame(&mut self, conn: u64, frame: Bytes) {
        self.cx.check_with_model(|model| model.received(self.id, conn, frame.clone()));
        let now = self.cx.now;
        let Some(actor) = self.actor_mut().filter(|actor| actor.conn == Some(conn)) else { return };

        let mut out = Vec::new();
        if let Err(error) = actor.client.on_frame(now, frame, &mut out) {
            self.cx.checks.on_client_error(self.id, &error);
            out.push(ClientOutput::Reconnect);
        }
        self.on_heard();
        self.carry_out(out);
    }

    /// The client's timer has expired.
    pub fn on_timer(&mut self) -> Handled {
        let now = self.cx.now;
        let Some(actor) = self.actor_mut() else { return Handled::quiet(self.place()) };
        let mut out = Vec::new();
        if actor.conn.is_some() {
            actor.client.on_time(now, &mut out);
        }
        self.carry_out(out);

        if !self.clients.is_recipe_time(self.id, now) {
            return Handled::quiet(self.place());
        }
        self.with_recipe(|recipe, now, out| recipe.on_time(now, out));
        Handled::notable(self.place())
    }

    /// The client's connection is gone, or could not be made: it tries the next server.
    pub fn on_connection_lost(&mut self, conn: u64) {
        let Some(actor) = self.actor_mut().filter(|actor| actor.conn == Some(conn)) else { return };
        actor.conn = None;
        let mut out = Vec::new();
        actor.client.on_disconnected(&mut out);

        self.choose_next_server();
        self.carry_out(out);
        self.redial_later();
    }

    pub(super) fn choose_next_server(&mut self) {
        let Some(home) = self.actor().map(|actor| actor.home) else { return };
        let next = match self.shuffled_server_after(home) {
            Some(shuffled) => shuffled,
            None => server_after(self.processes, self.net, self.cx.options.client_reach, home),
        };
        if let Some(actor) = self.actor_mut() {
            actor.home = next;
        }
    }

    /// Clients of the load wait for a random time of up to a second, like Apache's Java client.
    fn redial_later(&mut self) {
        let wait = if self.cx.options.is_load(self.place()) {
            Duration::from_millis(self.cx.rng.below(MAX_LOAD_REDIAL_MS))
        } else {
            REDIAL
        };
        self.redial(wait);
    }

    /// The client closes its connection.
    pub(super) fn leave_server(&mut self) {
        let Some(actor) = self.actor_mut() else { return };
        let Some(conn) = actor.conn.take() else { return };
        let mut out = Vec::new();
        actor.client.on_disconnected(&mut out);
        self.close(conn);
        self.carry_out(out);
    }

    /// Sends the requests that waited for a connection.
    pub(super) fn flush(&mut self) {
        let now = self.cx.now;
        while let Some(actor) = self.clients.actors.get_mut(&self.id) {
            if !actor.client.is_served() {
                return;
            }
            // `addauth` packets have no xid of their own, so only one may be pending.
            let is_auth = matches!(actor.waiting.front(), Some((Request::Auth { .. }, _)));
            if is_auth && actor.pending_requests.contains_key(&xid::AUTH) {
                return;
            }
            let Some((request, shown)) = actor.waiting.pop_front() else { return };

            let mut out = Vec::new();
            let asked = match request {
                // The client also repeats it on every later connection.
                Request::Auth { scheme, auth } => {
                    actor.client.authenticate(now, Credential { scheme, auth }, &mut out).map(|()| xid::AUTH)
                }
                request => actor.client.ask(now, request, &mut out),
            };
            if let Ok(xid) = asked {
                if let Some((_, request)) = actor.client.pending().last() {
                    self.cx.checks.on_request(self.id, xid, request);
                }
                actor.numbered(xid);
                actor.pending_requests.insert(xid, shown.clone());
                self.cx.record(|| TraceEvent::Asked { client: self.id, server: Some(actor.home), request: shown });
            }
            self.carry_out(out);
        }
    }

    pub(super) fn carry_out(&mut self, outputs: Vec<ClientOutput>) {
        for output in outputs {
            match output {
                ClientOutput::Send(frame) => self.send_frame(&frame),
                ClientOutput::Reconnect => {
                    self.leave_server();
                    self.choose_next_server();
                    self.redial_later();
                }
                ClientOutput::Event(event) => self.on_event(event),
            }
        }
        if let Some(actor) = self.actor_mut() {
            actor.set_timer();
        }
    }

    /// Sends a frame without its length.
    fn send_frame(&mut self, frame: &Bytes) {
        let Some(conn) = self.actor().and_then(|actor| actor.conn) else { return };
        let body = frame.slice(FRAME_LENGTH_BYTES..);
        self.cx.check_with_model(|model| model.sent(self.id, conn, body.clone()));
        self.net.transmit(self.cx, &self.clients.actors, conn, self.place(), Payload::Frame(body));
    }

    fn record_response(&mut self, xid: i32, outcome: Outcome, zxid: Option<Zxid>) {
        let Some(actor) = self.actor_mut() else { return };
        // Credentials that are repeated on a later connection were answered before.
        let Some(request) = actor.pending_requests.remove(&xid) else { return };

        let response = Arc::new(ClientResponse::from(outcome));
        actor.answered(Some(xid), response.clone());
        self.cx.record(|| TraceEvent::answered(self.id, request, response, zxid));
    }

    fn record_session(&mut self, session: SessionId, what: SessionChange) {
        self.cx.record(|| TraceEvent::Session { client: self.id, session, what });
    }

    fn on_event(&mut self, event: ClientEvent) {
        let client = self.id;
        let Some(actor) = self.clients.actors.get_mut(&client) else { return };
        self.cx.checks.on_client_event(self.cx.now, client, actor.home, &event);
        if self.cx.options.is_load(Place::Client(client)) {
            self.on_load_event(event);
            return;
        }

        match event {
            ClientEvent::Connected { session, fresh, .. } => {
                let what = if fresh { SessionChange::Opened } else { SessionChange::Resumed { server: actor.home } };
                self.record_session(session, what);
                self.flush();
                self.with_recipe(|recipe, now, out| recipe.on_connected(now, session, fresh, out));
            }
            ClientEvent::Answer { xid, zxid, outcome, .. } => {
                self.record_response(xid, outcome.clone(), Some(zxid));
                self.on_recipe_answer(xid, outcome.map(|response| (zxid, response)).map_err(RequestError::Refused));
            }
            ClientEvent::Unanswered { xid, .. } => {
                self.record_response(xid, Err(ZkError::ConnectionLoss), None);
                self.on_recipe_answer(xid, Err(RequestError::Lost));
            }
            ClientEvent::Watch { event, .. } => {
                actor.watch_event(event.clone());
                self.cx.record(|| TraceEvent::WatchFired {
                    client,
                    kind: event.kind,
                    path: event.path.as_ref().into(),
                });
                self.with_recipe(|recipe, now, out| recipe.on_watch(now, &event, out));
            }
            ClientEvent::Auth { accepted, .. } => {
                let outcome = if accepted { Ok(Response::Empty) } else { Err(ZkError::AuthFailed) };
                self.record_response(xid::AUTH, outcome, None);
                self.flush();
            }
            ClientEvent::Disconnected => {
                let trusted = actor.client.trusted_until();
                if let Some(session) = actor.client.session() {
                    self.record_session(session, SessionChange::Disconnected);
                }
                self.with_recipe(|recipe, now, out| recipe.on_disconnected(now, trusted, out));
            }
            ClientEvent::Over(ending) => self.on_session_over(ending),
        }
    }

    fn on_session_over(&mut self, ending: Ending) {
        let Some(actor) = self.actor_mut() else { return };
        for _ in core::mem::take(&mut actor.waiting) {
            actor.answered(None, Arc::new(ClientResponse::NotSent(ending)));
        }
        let session = actor.client.session();
        if let Some(conn) = actor.conn.take() {
            self.close(conn);
        }

        if let Some(session) = session {
            let what = match ending {
                Ending::Expired => SessionChange::Expired,
                Ending::Closed => SessionChange::Closed,
                Ending::AuthFailed => SessionChange::Disconnected,
            };
            self.record_session(session, what);
        }
        self.with_recipe(|recipe, now, out| recipe.on_over(now, ending, out));
        self.reopen_session(ending);
    }
}

/// The server that a client tries after `server`: the next higher id within its `reach`, or else the lowest.
fn server_after(processes: &[Process], net: &Net, reach: ClientReach, server: ServerId) -> ServerId {
    let is_cut = |from, to| net.is_cut(Place::Server(from), Place::Server(to));
    let are_linked = |a, b| !is_cut(a, b) || !is_cut(b, a);

    let reached = match reach {
        ClientReach::All => ids_where(processes, &|_| true),
        ClientReach::Linked => ids_where(processes, &|process| are_linked(server, process.id)),
        ClientReach::Island => {
            let running = ids_where(processes, &Process::is_running);
            let stopped = ids_where(processes, &|process| !process.is_running());
            let islands = islands::of(&running, &stopped, &are_linked);
            islands.into_iter().find(|island| island.contains(&server)).unwrap_or_default()
        }
    };
    *reached.iter().find(|id| **id > server).or(reached.iter().min()).unwrap_or(&server)
}

fn ids_where(processes: &[Process], is_wanted: &dyn Fn(&Process) -> bool) -> Vec<ServerId> {
    processes.iter().filter(|process| is_wanted(process)).map(|process| process.id).collect()
}
