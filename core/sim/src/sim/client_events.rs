//! Carries out what simulated clients do, and delivers messages to them.

use crate::sim::World;
use crate::sim::command::ClientId;
use crate::sim::net::{ConnKind, Net, Packet, Payload};
use crate::sim::process::Process;
use crate::sim::typed::trace::{SessionChange, TraceEvent};
use crate::sim::view::Place;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_client::client::{ClientEvent, ClientOutput, Credential, RequestError};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::ServerId;
use zebu_protocol::id::Zxid;
use zebu_protocol::wire::client::{Outcome, Response};
use zebu_protocol::wire::client::{Request, xid};
use zebu_stream::message::ClientResponse;

/// How long a client waits before it connects again.
pub(super) const REDIAL: Duration = Duration::from_millis(100);

impl World {
    pub(super) fn on_client_dial(&mut self, id: ClientId, attempt: u32) -> Option<(Place, bool)> {
        let actor = self.clients.get_mut(&id)?;
        if !actor.may_dial() || actor.attempt != attempt {
            return None;
        }
        let home = actor.home;
        let conn = self.net.dial(self.now, ConnKind::Client, Place::Client(id), Place::Server(home), &mut self.queue);
        self.clients.get_mut(&id)?.conn = Some(conn);
        Some((Place::Client(id), true))
    }

    pub(super) fn client_dialled(&mut self, id: ClientId, conn: u64, up: bool) {
        let now = self.now;
        let Some(actor) = self.clients.get_mut(&id) else { return };
        if actor.paused {
            actor.dialled = Some((conn, up));
            return;
        }
        if actor.conn != Some(conn) {
            self.close(conn, Place::Client(id), false);
            return;
        }
        if !up {
            self.client_lost(id, conn);
            return;
        }
        let mut out = Vec::new();
        actor.client.on_connected(now, &mut out);
        self.client_outputs(id, out);
    }

    pub(super) fn deliver_to_client(&mut self, id: ClientId, conn: u64, packet: Packet) {
        match packet.payload {
            Payload::Frame(frame) => {
                self.check_with_model(|model| model.received(id, conn, frame.clone()));
                let now = self.now;
                let Some(actor) = self.clients.get_mut(&id).filter(|a| a.conn == Some(conn)) else { return };
                let mut out = Vec::new();
                let read = actor.client.on_frame(now, frame, &mut out);
                if let Err(error) = read {
                    self.checks.on_client_error(id, &error);
                    out.push(ClientOutput::Reconnect);
                }
                self.client_outputs(id, out);
            }
            Payload::Fin => {
                self.net.remove(conn);
                self.client_lost(id, conn);
            }
            Payload::Syn | Payload::Notification(_) | Payload::Packet(_) => {}
        }
    }

    /// A client's timer has expired. Returns whether it only sent a ping.
    pub(super) fn on_client_timer(&mut self, id: ClientId) -> bool {
        let now = self.now;
        let Some(actor) = self.clients.get_mut(&id) else { return true };
        let mut out = Vec::new();
        if actor.conn.is_some() {
            actor.client.on_time(now, &mut out);
        }
        self.client_outputs(id, out);
        !self.on_recipe_time(id)
    }

    /// A client's connection is gone, or could not be made: it tries the next server.
    pub(super) fn client_lost(&mut self, id: ClientId, conn: u64) {
        let Some(actor) = self.clients.get_mut(&id).filter(|a| a.conn == Some(conn)) else { return };
        actor.conn = None;
        let mut out = Vec::new();
        actor.client.on_disconnected(&mut out);
        self.choose_next_server(id);
        self.client_outputs(id, out);
        self.redial_later(id);
    }

    fn choose_next_server(&mut self, id: ClientId) {
        let shuffled = self.clients.get(&id).and_then(|actor| self.shuffled_server_after(id, actor.home));
        if let Some(actor) = self.clients.get_mut(&id) {
            let sides = self.clients_stay.then_some(&self.net);
            actor.home = shuffled.unwrap_or_else(|| server_after(&self.processes, sides, actor.home));
        }
    }

    /// Clients of the load wait for a random time of up to a second, like Apache's Java client.
    fn redial_later(&mut self, id: ClientId) {
        let wait = if self.is_load(Place::Client(id)) { Duration::from_millis(self.rng.below(1000)) } else { REDIAL };
        self.redial(id, wait);
    }

    /// The client closes its connection.
    pub(super) fn leave_server(&mut self, id: ClientId) {
        let Some(actor) = self.clients.get_mut(&id) else { return };
        let Some(conn) = actor.conn.take() else { return };
        let mut out = Vec::new();
        actor.client.on_disconnected(&mut out);
        self.close(conn, Place::Client(id), false);
        self.client_outputs(id, out);
    }

    /// Sends the requests that waited for a connection.
    pub(super) fn flush_client(&mut self, id: ClientId) {
        let now = self.now;
        loop {
            let Some(actor) = self.clients.get_mut(&id) else { return };
            if !actor.client.is_served() {
                return;
            }
            // `addauth` packets have no xid of their own, so only one may be pending.
            let proof = actor.waiting.front().is_some_and(|(request, _)| matches!(request, Request::Auth { .. }));
            if proof && actor.lines.contains_key(&xid::AUTH) {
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
                    self.checks.on_request(id, xid, request);
                }
                actor.numbered(xid);
                actor.lines.insert(xid, shown.clone());
                let server = Some(actor.home);
                self.record(|| TraceEvent::Asked { client: id, server, request: shown });
            }
            self.client_outputs(id, out);
        }
    }

    pub(super) fn client_outputs(&mut self, id: ClientId, outputs: Vec<ClientOutput>) {
        for output in outputs {
            match output {
                ClientOutput::Send(frame) => {
                    let Some(conn) = self.clients.get(&id).and_then(|a| a.conn) else { continue };
                    self.check_with_model(|model| model.sent(id, conn, frame.slice(4..)));
                    self.send(conn, Place::Client(id), Payload::Frame(frame.slice(4..)));
                }
                ClientOutput::Reconnect => {
                    self.leave_server(id);
                    self.choose_next_server(id);
                    self.redial_later(id);
                }
                ClientOutput::Event(event) => self.client_event(id, event),
            }
        }
        if let Some(actor) = self.clients.get_mut(&id) {
            actor.set_timer();
        }
    }

    fn record_response(&mut self, id: ClientId, xid: i32, outcome: Outcome, zxid: Option<Zxid>) {
        let Some(actor) = self.clients.get_mut(&id) else { return };
        // Credentials that are repeated on a later connection were answered before.
        let Some(request) = actor.lines.remove(&xid) else { return };

        let response = Arc::new(ClientResponse::from(outcome));
        actor.answered(Some(xid), response.clone());
        self.record(|| TraceEvent::answered(id, request, response, zxid));
    }

    fn client_event(&mut self, id: ClientId, event: ClientEvent) {
        let is_load = self.is_load(Place::Client(id));
        let Some(actor) = self.clients.get_mut(&id) else { return };
        let home = actor.home;
        self.checks.on_client_event(self.now, id, home, &event);
        if is_load {
            return self.on_load_event(id, event);
        }

        match event {
            ClientEvent::Connected { session, fresh, .. } => {
                let what = if fresh { SessionChange::Opened } else { SessionChange::Resumed { server: home } };
                self.record(|| TraceEvent::Session { client: id, session, what });
                self.flush_client(id);
                self.recipe(id, |recipe, now, out| recipe.on_connected(now, session, fresh, out));
            }
            ClientEvent::Answer { xid, zxid, outcome, .. } => {
                self.record_response(id, xid, outcome.clone(), Some(zxid));
                self.on_recipe_answer(id, xid, outcome.map(|r| (zxid, r)).map_err(RequestError::Refused));
            }
            ClientEvent::Unanswered { xid, .. } => {
                self.record_response(id, xid, Err(ZkError::ConnectionLoss), None);
                self.on_recipe_answer(id, xid, Err(RequestError::Lost));
            }
            ClientEvent::Watch { event, .. } => {
                actor.watch_event(event.clone());
                self.record(|| TraceEvent::WatchFired {
                    client: id,
                    kind: event.kind,
                    path: event.path.as_ref().into(),
                });
                self.recipe(id, |recipe, now, out| recipe.on_watch(now, &event, out));
            }
            ClientEvent::Auth { accepted, .. } => {
                let outcome = if accepted { Ok(Response::Empty) } else { Err(ZkError::AuthFailed) };
                self.record_response(id, xid::AUTH, outcome, None);
                self.flush_client(id);
            }
            ClientEvent::Disconnected => {
                let trusted = actor.client.trusted_until();
                if let Some(session) = actor.client.session() {
                    self.record(|| TraceEvent::Session { client: id, session, what: SessionChange::Disconnected });
                }
                self.recipe(id, |recipe, now, out| recipe.on_disconnected(now, trusted, out));
            }
            ClientEvent::Over(ending) => {
                for _ in core::mem::take(&mut actor.waiting) {
                    actor.answered(None, Arc::new(ClientResponse::NotSent(ending)));
                }
                let session = actor.client.session();
                let conn = actor.conn.take();
                if let Some(conn) = conn {
                    self.close(conn, Place::Client(id), false);
                }
                let what = match ending {
                    zebu_client::client::Ending::Expired => SessionChange::Expired,
                    zebu_client::client::Ending::Closed => SessionChange::Closed,
                    zebu_client::client::Ending::AuthFailed => SessionChange::Disconnected,
                };
                if let Some(session) = session {
                    self.record(|| TraceEvent::Session { client: id, session, what });
                }
                self.recipe(id, |recipe, now, out| recipe.on_over(now, ending, out));
                self.reopen_session(id, ending);
            }
        }
    }
}

/// The server that a client tries after this one. With `sides`, it skips those that are cut off from this one.
fn server_after(processes: &[Process], sides: Option<&Net>, server: ServerId) -> ServerId {
    let is_cut = |from, to| sides.is_some_and(|net| net.is_cut(Place::Server(from), Place::Server(to)));
    let reached = processes.iter().map(|process| process.id).filter(|id| !(is_cut(server, *id) && is_cut(*id, server)));
    reached.clone().find(|id| *id > server).or(reached.min()).unwrap_or(server)
}
