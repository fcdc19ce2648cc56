//! Carries out what simulated clients do, and delivers messages to them.

use crate::sim::clients::Clients;
use crate::sim::command::ClientId;
use crate::sim::context::Context;
use crate::sim::islands;
use crate::sim::net::{ConnKind, Net, Packet, Payload};
use crate::sim::options::ClientReach;
use crate::sim::process::{Process, Processes};
use crate::sim::typed::trace::{SessionChange, TraceEvent};
use crate::sim::view::Place;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_client::client::{ClientEvent, ClientOutput, Credential, Ending, RequestError};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::wire::client::{Outcome, Request, Response, xid};
use zebu_stream::message::ClientResponse;

/// How long a client waits before it connects again.
pub(super) const REDIAL: Duration = Duration::from_millis(100);

/// The longest wait of a client of the load.
const MAX_LOAD_REDIAL_MS: u64 = 1000;

impl Clients {
    pub fn on_dial(&mut self, cx: &mut Context, net: &mut Net, id: ClientId, attempt: u32) -> Option<(Place, bool)> {
        let actor = self.actors.get_mut(&id)?;
        if !actor.may_dial() || actor.attempt != attempt {
            return None;
        }
        let home = actor.home;
        let conn = net.dial(cx.now, ConnKind::Client, Place::Client(id), Place::Server(home), &mut cx.queue);
        self.actors.get_mut(&id)?.conn = Some(conn);
        Some((Place::Client(id), true))
    }

    pub fn on_dialled(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        id: ClientId,
        conn: u64,
        up: bool,
    ) {
        let now = cx.now;
        let Some(actor) = self.actors.get_mut(&id) else { return };
        if actor.paused {
            actor.dialled = Some((conn, up));
            return;
        }
        if actor.conn != Some(conn) {
            net.close(cx, conn, Place::Client(id), false);
            return;
        }
        if !up {
            self.on_connection_lost(cx, net, processes, id, conn);
            return;
        }
        let mut out = Vec::new();
        actor.client.on_connected(now, &mut out);
        self.on_heard(cx, id);
        self.carry_out(cx, net, processes, id, out);
    }

    pub fn deliver(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        id: ClientId,
        conn: u64,
        packet: Packet,
    ) {
        match packet.payload {
            Payload::Frame(frame) => {
                cx.check_with_model(|model| model.received(id, conn, frame.clone()));
                let now = cx.now;
                let Some(actor) = self.actors.get_mut(&id).filter(|a| a.conn == Some(conn)) else { return };
                let mut out = Vec::new();
                let read = actor.client.on_frame(now, frame, &mut out);
                if let Err(error) = read {
                    cx.checks.on_client_error(id, &error);
                    out.push(ClientOutput::Reconnect);
                }
                self.on_heard(cx, id);
                self.carry_out(cx, net, processes, id, out);
            }
            Payload::Fin => {
                net.remove(conn);
                self.on_connection_lost(cx, net, processes, id, conn);
            }
            Payload::Syn | Payload::Notification(_) | Payload::Packet(_) => {}
        }
    }

    /// A client's timer has expired. Returns whether it only sent a ping.
    pub fn on_timer(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes, id: ClientId) -> bool {
        let now = cx.now;
        let Some(actor) = self.actors.get_mut(&id) else { return true };
        let mut out = Vec::new();
        if actor.conn.is_some() {
            actor.client.on_time(now, &mut out);
        }
        self.carry_out(cx, net, processes, id, out);
        !self.on_recipe_time(cx, net, processes, id)
    }

    /// A client's connection is gone, or could not be made: it tries the next server.
    pub fn on_connection_lost(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        id: ClientId,
        conn: u64,
    ) {
        let Some(actor) = self.actors.get_mut(&id).filter(|a| a.conn == Some(conn)) else { return };
        actor.conn = None;
        let mut out = Vec::new();
        actor.client.on_disconnected(&mut out);
        self.choose_next_server(cx, net, processes, id);
        self.carry_out(cx, net, processes, id, out);
        self.redial_later(cx, id);
    }

    fn choose_next_server(&mut self, cx: &Context, net: &Net, processes: &Processes, id: ClientId) {
        let shuffled = self.actors.get(&id).and_then(|actor| self.shuffled_server_after(cx, processes, id, actor.home));
        if let Some(actor) = self.actors.get_mut(&id) {
            actor.home = shuffled.unwrap_or_else(|| server_after(processes, net, cx.options.client_reach, actor.home));
        }
    }

    /// Clients of the load wait for a random time of up to a second, like Apache's Java client.
    fn redial_later(&mut self, cx: &mut Context, id: ClientId) {
        let wait = if cx.options.is_load(Place::Client(id)) {
            Duration::from_millis(cx.rng.below(MAX_LOAD_REDIAL_MS))
        } else {
            REDIAL
        };
        self.redial(cx, id, wait);
    }

    /// The client closes its connection.
    pub(super) fn leave_server(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes, id: ClientId) {
        let Some(actor) = self.actors.get_mut(&id) else { return };
        let Some(conn) = actor.conn.take() else { return };
        let mut out = Vec::new();
        actor.client.on_disconnected(&mut out);
        net.close(cx, conn, Place::Client(id), false);
        self.carry_out(cx, net, processes, id, out);
    }

    /// Sends the requests that waited for a connection.
    pub(super) fn flush(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes, id: ClientId) {
        let now = cx.now;
        loop {
            let Some(actor) = self.actors.get_mut(&id) else { return };
            if !actor.client.is_served() {
                return;
            }
            // `addauth` packets have no xid of their own, so only one may be pending.
            let proof = actor.waiting.front().is_some_and(|(request, _)| matches!(request, Request::Auth { .. }));
            if proof && actor.pending_requests.contains_key(&xid::AUTH) {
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
                    cx.checks.on_request(id, xid, request);
                }
                actor.numbered(xid);
                actor.pending_requests.insert(xid, shown.clone());
                let server = Some(actor.home);
                cx.record(|| TraceEvent::Asked { client: id, server, request: shown });
            }
            self.carry_out(cx, net, processes, id, out);
        }
    }

    pub(super) fn carry_out(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        id: ClientId,
        outputs: Vec<ClientOutput>,
    ) {
        for output in outputs {
            match output {
                ClientOutput::Send(frame) => {
                    let Some(conn) = self.actors.get(&id).and_then(|a| a.conn) else { continue };
                    cx.check_with_model(|model| model.sent(id, conn, frame.slice(4..)));
                    net.transmit(cx, &self.actors, conn, Place::Client(id), Payload::Frame(frame.slice(4..)));
                }
                ClientOutput::Reconnect => {
                    self.leave_server(cx, net, processes, id);
                    self.choose_next_server(cx, net, processes, id);
                    self.redial_later(cx, id);
                }
                ClientOutput::Event(event) => self.on_event(cx, net, processes, id, event),
            }
        }
        if let Some(actor) = self.actors.get_mut(&id) {
            actor.set_timer();
        }
    }

    fn record_response(&mut self, cx: &mut Context, id: ClientId, xid: i32, outcome: Outcome, zxid: Option<Zxid>) {
        let Some(actor) = self.actors.get_mut(&id) else { return };
        // Credentials that are repeated on a later connection were answered before.
        let Some(request) = actor.pending_requests.remove(&xid) else { return };

        let response = Arc::new(ClientResponse::from(outcome));
        actor.answered(Some(xid), response.clone());
        cx.record(|| TraceEvent::answered(id, request, response, zxid));
    }

    fn on_event(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes, id: ClientId, event: ClientEvent) {
        let is_load = cx.options.is_load(Place::Client(id));
        let Some(actor) = self.actors.get_mut(&id) else { return };
        let home = actor.home;
        cx.checks.on_client_event(cx.now, id, home, &event);
        if is_load {
            return self.on_load_event(cx, net, processes, id, event);
        }

        match event {
            ClientEvent::Connected { session, fresh, .. } => {
                let what = if fresh { SessionChange::Opened } else { SessionChange::Resumed { server: home } };
                cx.record(|| TraceEvent::Session { client: id, session, what });
                self.flush(cx, net, processes, id);
                self.recipe(cx, net, processes, id, |recipe, now, out| recipe.on_connected(now, session, fresh, out));
            }
            ClientEvent::Answer { xid, zxid, outcome, .. } => {
                self.record_response(cx, id, xid, outcome.clone(), Some(zxid));
                self.on_recipe_answer(
                    cx,
                    net,
                    processes,
                    id,
                    xid,
                    outcome.map(|r| (zxid, r)).map_err(RequestError::Refused),
                );
            }
            ClientEvent::Unanswered { xid, .. } => {
                self.record_response(cx, id, xid, Err(ZkError::ConnectionLoss), None);
                self.on_recipe_answer(cx, net, processes, id, xid, Err(RequestError::Lost));
            }
            ClientEvent::Watch { event, .. } => {
                actor.watch_event(event.clone());
                cx.record(|| TraceEvent::WatchFired { client: id, kind: event.kind, path: event.path.as_ref().into() });
                self.recipe(cx, net, processes, id, |recipe, now, out| recipe.on_watch(now, &event, out));
            }
            ClientEvent::Auth { accepted, .. } => {
                let outcome = if accepted { Ok(Response::Empty) } else { Err(ZkError::AuthFailed) };
                self.record_response(cx, id, xid::AUTH, outcome, None);
                self.flush(cx, net, processes, id);
            }
            ClientEvent::Disconnected => {
                let trusted = actor.client.trusted_until();
                if let Some(session) = actor.client.session() {
                    cx.record(|| TraceEvent::Session { client: id, session, what: SessionChange::Disconnected });
                }
                self.recipe(cx, net, processes, id, |recipe, now, out| recipe.on_disconnected(now, trusted, out));
            }
            ClientEvent::Over(ending) => {
                for _ in core::mem::take(&mut actor.waiting) {
                    actor.answered(None, Arc::new(ClientResponse::NotSent(ending)));
                }
                let session = actor.client.session();
                let conn = actor.conn.take();
                if let Some(conn) = conn {
                    net.close(cx, conn, Place::Client(id), false);
                }
                let what = match ending {
                    Ending::Expired => SessionChange::Expired,
                    Ending::Closed => SessionChange::Closed,
                    Ending::AuthFailed => SessionChange::Disconnected,
                };
                if let Some(session) = session {
                    cx.record(|| TraceEvent::Session { client: id, session, what });
                }
                self.recipe(cx, net, processes, id, |recipe, now, out| recipe.on_over(now, ending, out));
                self.reopen_session(cx, id, ending);
            }
        }
    }
}

/// The server that a client tries after this one.
fn server_after(processes: &[Process], net: &Net, reach: ClientReach, server: ServerId) -> ServerId {
    let is_cut = |from, to| net.is_cut(Place::Server(from), Place::Server(to));
    let are_linked = |a, b| !is_cut(a, b) || !is_cut(b, a);
    let ids = |wanted: &dyn Fn(&Process) -> bool| -> Vec<ServerId> {
        processes.iter().filter(|process| wanted(process)).map(|process| process.id).collect()
    };

    let reached = match reach {
        ClientReach::All => ids(&|_| true),
        ClientReach::Linked => ids(&|process| are_linked(server, process.id)),
        ClientReach::Island => {
            let islands = islands::of(&ids(&Process::is_running), &ids(&|process| !process.is_running()), &are_linked);
            islands.into_iter().find(|island| island.contains(&server)).unwrap_or_default()
        }
    };
    *reached.iter().find(|id| **id > server).or(reached.iter().min()).unwrap_or(&server)
}
