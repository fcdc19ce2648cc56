//! The client port of simulated servers.

mod lag;

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::model::users::ADDRESS;
use crate::sim::net::{Net, Payload};
use crate::sim::queue::Due;
use crate::sim::servers::Servers;
use crate::sim::view::Place;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;
use zebu_protocol::client_conn::{ClientConn, ClientConnEffect, Message};
use zebu_protocol::effect::ToClient;
use zebu_protocol::id::ClientConnId;
use zebu_protocol::input::{Input, Submission};
use zebu_protocol::processor::Requester;
use zebu_protocol::wire::client::Request;

/// A long list of children takes this fraction of the time of a whole state.
const LISTS_PER_STATE: u32 = 32;

impl Servers {
    pub fn on_client_connected(&mut self, cx: &Context, index: usize, conn: u64) {
        let link = ClientConnId(conn);
        let mut conn = ClientConn::new(link, ADDRESS).with_rules(cx.options.spec.access());
        conn.limit_submitted_reads(cx.options.spec.submitted_reads);
        self.processes[index].client_conns.insert(link, conn);
    }

    /// The client has closed the connection.
    pub fn on_client_closed(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        index: usize,
        conn: u64,
    ) {
        self.remove_client_conn(index, ClientConnId(conn));

        // A paused server gets the news later.
        if let Some(input) = self.inputs.pop_front() {
            self.drive(cx, net, clients, index, input);
        }
    }

    fn remove_client_conn(&mut self, index: usize, link: ClientConnId) {
        let process = &mut self.processes[index];
        if process.client_conns.remove(&link).is_none() {
            return;
        }
        process.client_lag.forget(link);
        if let Some(server) = &mut process.server {
            server.store_mut().0.watches.remove_conn(link);
        }
        self.inputs.push_back(Input::Submit { conn: link, request: Submission::Gone });
    }

    /// The server closes the connection, after what was written.
    fn close_client_conn(&mut self, cx: &mut Context, net: &mut Net, index: usize, link: ClientConnId) {
        net.close(cx, link.0, Place::Server(self.processes[index].id), false);
        self.remove_client_conn(index, link);
    }

    pub fn on_client_frame(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        index: usize,
        conn: u64,
        frame: Bytes,
    ) {
        let process = &mut self.processes[index];
        let link = ClientConnId(conn);
        let Some(machine) = process.client_conns.get_mut(&link) else { return };
        let mut out = Vec::new();
        match process.client_lag.stall_of(link) {
            Some(stall) => stall.frames.push(frame),
            None => machine.on_frame(frame, &mut out),
        }
        if let Some(session) = machine.session() {
            if process.touched.is_empty() {
                let (server, run) = (process.id, process.run);
                let wait = Duration::from_millis(u64::from(cx.options.spec.tick_ms) / 2);
                cx.queue.push(cx.now + wait, Due::ReportTouched { server, run });
            }
            process.touched.insert(session);
        }
        self.carry_out_client_effects(cx, net, clients, index, link, out);
        self.answer_reads(cx, net, clients, index);
        if self.inputs.is_empty() {
            self.be_busy_for_work(cx, index);
        } else {
            self.drive_all(cx, net, clients, index);
        }
    }

    pub fn pass_to_client_conn(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &Clients,
        index: usize,
        link: ClientConnId,
        msg: ToClient,
    ) {
        if cx.options.client_conns_lag() {
            self.processes[index].client_lag.hold(link, msg);
        } else {
            self.deliver_message(cx, net, clients, index, link, msg.into());
        }
    }

    fn deliver_message(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &Clients,
        index: usize,
        link: ClientConnId,
        message: Message,
    ) {
        let process = &mut self.processes[index];
        if let Some(stall) = process.client_lag.stall_of(link) {
            return stall.messages.push_back(message);
        }

        let Some(machine) = process.client_conns.get_mut(&link) else { return };
        let mut out = Vec::new();
        message.deliver(machine, &mut out);
        self.carry_out_client_effects(cx, net, clients, index, link, out);
    }

    fn carry_out_client_effects(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &Clients,
        index: usize,
        link: ClientConnId,
        out: Vec<ClientConnEffect>,
    ) {
        for effect in out {
            match effect {
                ClientConnEffect::Write(frames) => self.write_frames(cx, net, clients, index, link, frames),
                ClientConnEffect::Submit(request) => self.inputs.push_back(Input::Submit { conn: link, request }),
                ClientConnEffect::Read { xid, request } => self.processes[index].reads.push_back((link, xid, request)),
                ClientConnEffect::Identified => self.identified(index, link),
                ClientConnEffect::Close(_) => self.close_client_conn(cx, net, index, link),
            }
        }
    }

    /// A client has authenticated. From now on its watches see what its new identity may read.
    fn identified(&mut self, index: usize, link: ClientConnId) {
        let process = &mut self.processes[index];
        if let (Some(machine), Some(server)) = (process.client_conns.get(&link), &mut process.server) {
            server.store_mut().0.watches.set_auth(link, machine.auth());
        }
    }

    /// Answers pending reads, after all watch events up to the state of the tree have been sent.
    pub fn answer_reads(&mut self, cx: &mut Context, net: &mut Net, clients: &Clients, index: usize) {
        self.deliver_held(cx, net, clients, index);
        while let Some((link, xid, request)) = self.processes[index].reads.pop_front() {
            match self.draw_stall(cx, index) {
                Some(time) => self.stall(cx, index, link, (xid, request), time),
                None => self.answer_read(cx, net, clients, index, (link, xid, request), VecDeque::new()),
            }
        }
    }

    /// Answers a read of a connection for which these messages are `waiting`.
    fn answer_read(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &Clients,
        index: usize,
        (link, xid, request): (ClientConnId, i32, Request),
        mut waiting: VecDeque<Message>,
    ) {
        let process = &mut self.processes[index];
        let (Some(machine), Some(server)) = (process.client_conns.get_mut(&link), &mut process.server) else { return };
        let Some(session) = machine.session() else { return };
        let state = &mut server.store_mut().0;
        let answer = state.answer(Requester { conn: link, session, auth: machine.auth() }, &request);

        let mut out = Vec::new();
        machine.catch_up(&mut waiting, &mut out);
        machine.on_read(xid, state.tree.applied(), answer.outcome, answer.events, &mut out);

        if matches!(request, Request::GetChildren { .. } | Request::GetChildren2 { .. }) {
            self.add_work(cx, index, LISTS_PER_STATE);
        }
        self.carry_out_client_effects(cx, net, clients, index, link, out);
    }

    fn write_frames(
        &self,
        cx: &mut Context,
        net: &mut Net,
        clients: &Clients,
        index: usize,
        link: ClientConnId,
        mut frames: Bytes,
    ) {
        let server = Place::Server(self.processes[index].id);
        while let Some(head) = frames.first_chunk::<4>() {
            let length = usize::try_from(i32::from_be_bytes(*head)).unwrap_or(0);
            let mut frame = frames.split_to((4 + length).min(frames.len()));
            net.transmit(cx, &clients.actors, link.0, server, Payload::Frame(frame.split_off(4)));
        }
    }
}
