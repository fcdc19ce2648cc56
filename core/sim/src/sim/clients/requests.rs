//! What a user or a workload tells a client to do.

use crate::sim::actor::Actor;
use crate::sim::clients::Clients;
use crate::sim::command::ClientId;
use crate::sim::context::Context;
use crate::sim::net::Net;
use crate::sim::process::Processes;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_client::client::{Credential, command_line};
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::id::ServerId;
use zebu_protocol::wire::client::Request;
use zebu_stream::message::ClientRequest;

impl Clients {
    pub fn connect(&mut self, cx: &mut Context, net: &mut Net, client: ClientId, server: ServerId) {
        if cx.options.deployed.is_some() {
            net.topology.client_sites.insert(client, cx.options.site_of(server));
        }
        self.actors.insert(client, Actor::new(client, server, cx.options.spec.session_ms));
        self.redial(cx, client, Duration::ZERO);
    }

    /// The client moves to another server, with the same session.
    pub fn move_to(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes, id: ClientId, via: ServerId) {
        let Some(actor) = self.actors.get_mut(&id) else { return };
        if actor.home == via && actor.conn.is_some() {
            return;
        }
        actor.home = via;
        self.leave_server(cx, net, processes, id);
        self.redial(cx, id, Duration::ZERO);
    }

    /// Makes a client use only these servers.
    pub fn keep_client_at(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        client: ClientId,
        allowed: &BTreeSet<ServerId>,
    ) {
        let Some(home) = self.actors.get(&client).map(|actor| actor.home) else { return };
        let next = allowed.range(home..).next().or(allowed.first());
        if let Some(server) = next.filter(|server| **server != home) {
            self.move_to(cx, net, processes, client, *server);
        }
    }

    /// A client authenticates, on this and every later connection. Does nothing if its session has ended.
    pub fn authenticate(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        client: ClientId,
        credential: Credential,
    ) {
        let now = cx.now;
        let Some(actor) = self.actors.get_mut(&client) else { return };
        let mut out = Vec::new();
        if actor.client.authenticate(now, credential, &mut out).is_ok() {
            self.carry_out(cx, net, processes, client, out);
        }
    }

    /// A client requests another session timeout from its next connection on.
    pub fn request_timeout(&mut self, client: ClientId, wished_ms: i32) {
        if let Some(actor) = self.actors.get_mut(&client) {
            actor.client.wish(wished_ms);
        }
    }

    /// A client makes a request that can't be typed, otherwise like `Command::Ask`. Does nothing if its session has
    /// ended.
    pub fn request(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        client: ClientId,
        request: Request,
        via: Option<ServerId>,
    ) {
        if self.is_over(client) {
            return;
        }
        if let Some(via) = via {
            self.move_to(cx, net, processes, client, via);
        }
        let text = format!("{} {}", command_line::name(&request), command_line::label(&request));
        self.ask(cx, net, processes, client, request, text);
    }

    /// Queues a request of a client. It is sent at once if the client is connected.
    pub fn ask(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        id: ClientId,
        request: Request,
        line: String,
    ) {
        let Some(actor) = self.actors.get_mut(&id) else { return };
        let shown = ClientRequest::new(&line, request.clone());
        actor.asked(None, shown.clone());
        actor.waiting.push_back((request, shown));
        self.flush(cx, net, processes, id);
    }
}
