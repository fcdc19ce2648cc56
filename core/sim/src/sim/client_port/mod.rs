//! The client port of simulated servers.

pub(super) mod lag;

use crate::sim::World;
use crate::sim::model::users::ADDRESS;
use crate::sim::net::Payload;
use crate::sim::queue::Due;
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

impl World {
    pub(super) fn on_client_connected(&mut self, index: usize, conn: u64) {
        let link = ClientConnId(conn);
        let mut conn = ClientConn::new(link, ADDRESS).with_rules(self.spec.access());
        conn.limit_submitted_reads(self.spec.submitted_reads);
        self.processes[index].client_conns.insert(link, conn);
    }

    /// The client has closed the connection.
    pub(super) fn on_client_closed(&mut self, index: usize, conn: u64) {
        let mut inputs = VecDeque::new();
        self.remove_client_conn(index, ClientConnId(conn), &mut inputs);
        for input in inputs {
            self.drive(index, input);
        }
    }

    fn remove_client_conn(&mut self, index: usize, link: ClientConnId, inputs: &mut VecDeque<Input>) {
        let process = &mut self.processes[index];
        if process.client_conns.remove(&link).is_none() {
            return;
        }
        process.client_lag.forget(link);
        if let Some(server) = &mut process.server {
            server.store_mut().0.watches.remove_conn(link);
        }
        inputs.push_back(Input::Submit { conn: link, request: Submission::Gone });
    }

    /// The server closes the connection, after what was written.
    fn close_client_conn(&mut self, index: usize, link: ClientConnId, inputs: &mut VecDeque<Input>) {
        self.close(link.0, Place::Server(self.processes[index].id), false);
        self.remove_client_conn(index, link, inputs);
    }

    pub(super) fn on_client_frame(&mut self, index: usize, conn: u64, frame: Bytes) {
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
                let wait = Duration::from_millis(u64::from(self.spec.tick_ms) / 2);
                self.queue.push(self.now + wait, Due::ReportTouched { server, run });
            }
            process.touched.insert(session);
        }
        let mut inputs = VecDeque::new();
        self.carry_out_client_effects(index, link, out, &mut inputs);
        self.answer_reads(index, &mut inputs);
        if inputs.is_empty() {
            self.be_busy_for_work(index);
        } else {
            self.drive_all(index, inputs);
        }
    }

    pub(super) fn pass_to_client_conn(
        &mut self,
        index: usize,
        link: ClientConnId,
        msg: ToClient,
        inputs: &mut VecDeque<Input>,
    ) {
        if self.client_conns_lag() {
            self.processes[index].client_lag.hold(link, msg);
        } else {
            self.deliver_message(index, link, msg.into(), inputs);
        }
    }

    fn deliver_message(&mut self, index: usize, link: ClientConnId, message: Message, inputs: &mut VecDeque<Input>) {
        let process = &mut self.processes[index];
        if let Some(stall) = process.client_lag.stall_of(link) {
            return stall.messages.push_back(message);
        }

        let Some(machine) = process.client_conns.get_mut(&link) else { return };
        let mut out = Vec::new();
        message.deliver(machine, &mut out);
        self.carry_out_client_effects(index, link, out, inputs);
    }

    fn carry_out_client_effects(
        &mut self,
        index: usize,
        link: ClientConnId,
        out: Vec<ClientConnEffect>,
        inputs: &mut VecDeque<Input>,
    ) {
        for effect in out {
            match effect {
                ClientConnEffect::Write(frames) => self.write_frames(index, link, frames),
                ClientConnEffect::Submit(request) => inputs.push_back(Input::Submit { conn: link, request }),
                ClientConnEffect::Read { xid, request } => self.processes[index].reads.push_back((link, xid, request)),
                ClientConnEffect::Identified => self.identified(index, link),
                ClientConnEffect::Close(_) => self.close_client_conn(index, link, inputs),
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
    pub(super) fn answer_reads(&mut self, index: usize, inputs: &mut VecDeque<Input>) {
        self.deliver_held(index, inputs);
        while let Some((link, xid, request)) = self.processes[index].reads.pop_front() {
            match self.draw_stall(index) {
                Some(time) => self.stall(index, link, (xid, request), time),
                None => self.answer_read(index, link, (xid, request), VecDeque::new(), inputs),
            }
        }
    }

    /// Answers a read of a connection for which these messages are `waiting`.
    fn answer_read(
        &mut self,
        index: usize,
        link: ClientConnId,
        (xid, request): (i32, Request),
        mut waiting: VecDeque<Message>,
        inputs: &mut VecDeque<Input>,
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
            self.add_work(index, LISTS_PER_STATE);
        }
        self.carry_out_client_effects(index, link, out, inputs);
    }

    fn write_frames(&mut self, index: usize, link: ClientConnId, mut frames: Bytes) {
        let server = Place::Server(self.processes[index].id);
        while let Some(head) = frames.first_chunk::<4>() {
            let length = usize::try_from(i32::from_be_bytes(*head)).unwrap_or(0);
            let mut frame = frames.split_to((4 + length).min(frames.len()));
            self.send(link.0, server, Payload::Frame(frame.split_off(4)));
        }
    }
}
