//! The client port of simulated servers.
//!
//! Each client connection has a `ClientConn`, the same state machine as in a real server. This file passes frames and
//! the server's messages to it, and carries out its effects. Here `link` is the id of a client connection, and
//! `machine` its `ClientConn`.

mod hold;
mod lag;

use crate::sim::model::users::ADDRESS;
use crate::sim::net::{FRAME_LENGTH_BYTES, Payload};
use crate::sim::process::PendingRead;
use crate::sim::queue::Due;
use crate::sim::servers::ServerDriver;
use crate::sim::servers::stall::Work;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;
use zebu_protocol::client_conn::{ClientConn, ClientConnEffect, Message};
use zebu_protocol::effect::ToClient;
use zebu_protocol::id::{ClientConnId, SessionId};
use zebu_protocol::input::{Input, Submission};
use zebu_protocol::processor::Requester;
use zebu_protocol::wire::client::Request;

impl ServerDriver<'_> {
    pub(super) fn on_client_connected(&mut self, link: ClientConnId) {
        let spec = &self.cx.options.spec;
        let mut machine = ClientConn::new(link, ADDRESS).with_rules(spec.access());
        machine.limit_submitted_reads(spec.submitted_reads);
        self.process_mut().client_conns.insert(link, machine);
    }

    /// The client has closed the connection.
    pub(super) fn on_client_closed(&mut self, link: ClientConnId) {
        self.remove_client_conn(link);

        // `remove_client_conn` has queued an input. It goes through `drive`, which defers it while the server is
        // paused.
        if let Some(input) = self.inputs.pop_front() {
            self.drive(input);
        }
    }

    fn remove_client_conn(&mut self, link: ClientConnId) {
        let process = self.process_mut();
        if process.client_conns.remove(&link).is_none() {
            return;
        }
        process.client_lag.forget(link);
        process.held_conns.remove(&link);
        if let Some(server) = &mut process.server {
            server.store_mut().0.watches.remove_conn(link);
        }
        self.inputs.push_back(Input::Submit { conn: link, request: Submission::Gone });
    }

    /// The server closes the connection, after what was written.
    fn close_client_conn(&mut self, link: ClientConnId) {
        self.close(link.0);
        self.remove_client_conn(link);
    }

    pub(super) fn on_client_frame(&mut self, link: ClientConnId, frame: Bytes) {
        if !self.process().client_conns.contains_key(&link) {
            return;
        }
        self.pass_frame(link, frame);
        self.answer_reads();
        if self.inputs.is_empty() {
            self.be_busy_for_work();
        } else {
            self.drive_all();
        }
    }

    /// Passes a frame to its connection, or keeps it if that is paused or stalled.
    fn pass_frame(&mut self, link: ClientConnId, frame: Bytes) {
        let process = self.process_mut();
        let Some(machine) = process.client_conns.get_mut(&link) else { return };
        let mut out = Vec::new();
        match (process.held_conns.get_mut(&link), process.client_lag.stall_of(link)) {
            (Some(held), _) => held.frames.push(frame),
            (None, Some(stall)) => stall.frames.push(frame),
            (None, None) => machine.on_frame(frame, &mut out),
        }
        if let Some(session) = machine.session() {
            self.touch(session);
        }
        self.carry_out_client_effects(link, out);
    }

    /// Notes that a session's client was heard from. Such sessions are collected, and reported to the server half a
    /// tick after the first of them.
    fn touch(&mut self, session: SessionId) {
        let process = &mut self.processes[self.index];
        if process.touched.is_empty() {
            let wait = Duration::from_millis(u64::from(self.cx.options.spec.tick_ms) / 2);
            self.cx.queue.push(self.cx.now + wait, Due::ReportTouched { server: process.id, run: process.run });
        }
        process.touched.insert(session);
    }

    pub(super) fn pass_to_client_conn(&mut self, link: ClientConnId, msg: ToClient) {
        if self.cx.options.client_conns_lag() {
            self.process_mut().client_lag.hold(link, msg);
        } else {
            self.deliver_message(link, msg.into());
        }
    }

    fn deliver_message(&mut self, link: ClientConnId, message: Message) {
        if matches!(message.content, ToClient::Close(_)) {
            self.deliver_last_messages(link);
        }

        let process = self.process_mut();
        if let Some(held) = process.held_conns.get_mut(&link) {
            held.messages.push(message);
            return;
        }
        if let Some(stall) = process.client_lag.stall_of(link) {
            stall.messages.push_back(message);
            return;
        }

        let Some(machine) = process.client_conns.get_mut(&link) else { return };
        let mut out = Vec::new();
        message.deliver(machine, &mut out);
        self.carry_out_client_effects(link, out);
    }

    #[warn(clippy::wildcard_enum_match_arm)]
    fn carry_out_client_effects(&mut self, link: ClientConnId, out: Vec<ClientConnEffect>) {
        for effect in out {
            match effect {
                ClientConnEffect::Write(frames) => self.write_frames(link, frames),
                ClientConnEffect::Submit(request) => self.inputs.push_back(Input::Submit { conn: link, request }),
                ClientConnEffect::Read { xid, request } => {
                    self.process_mut().reads.push_back(PendingRead { link, xid, request });
                }
                ClientConnEffect::Identified => self.identified(link),
                ClientConnEffect::Close(_) => self.close_client_conn(link),
                _ => unreachable!("clippy refuses a variant without an arm"),
            }
        }
    }

    /// A client has authenticated. From now on its watches see what its new identity may read.
    fn identified(&mut self, link: ClientConnId) {
        let process = self.process_mut();
        let Some(machine) = process.client_conns.get(&link) else { return };
        let Some(server) = &mut process.server else { return };
        server.store_mut().0.watches.set_auth(link, machine.auth());
    }

    /// Answers pending reads, after all watch events up to the state of the tree have been sent.
    pub(super) fn answer_reads(&mut self) {
        self.deliver_held();
        while let Some(read) = self.process_mut().reads.pop_front() {
            match self.draw_stall() {
                Some(time) => self.stall(read, time),
                None => self.answer_read(read, VecDeque::new()),
            }
        }
    }

    /// Answers a read from the server's tree. `waiting` are the server's messages that the connection has missed during
    /// a stall.
    fn answer_read(&mut self, read: PendingRead, mut waiting: VecDeque<Message>) {
        let PendingRead { link, xid, request } = read;
        let process = self.process_mut();
        let Some(machine) = process.client_conns.get_mut(&link) else { return };
        let Some(server) = &mut process.server else { return };
        let Some(session) = machine.session() else { return };
        let state = &mut server.store_mut().0;
        let answer = state.answer(Requester { conn: link, session, auth: machine.auth() }, &request);

        let mut out = Vec::new();
        machine.catch_up(&mut waiting, &mut out);
        machine.on_read(xid, state.tree.applied(), answer.outcome, answer.events, &mut out);

        if matches!(request, Request::GetChildren { .. } | Request::GetChildren2 { .. }) {
            self.add_work(Work::ListOfChildren);
        }
        self.carry_out_client_effects(link, out);
    }

    /// Sends each frame as a message of its own, without its length.
    fn write_frames(&mut self, link: ClientConnId, mut frames: Bytes) {
        while let Some(head) = frames.first_chunk::<FRAME_LENGTH_BYTES>() {
            let length = usize::try_from(i32::from_be_bytes(*head)).unwrap_or(0);
            let mut frame = frames.split_to((FRAME_LENGTH_BYTES + length).min(frames.len()));
            self.transmit(link.0, Payload::Frame(frame.split_off(FRAME_LENGTH_BYTES)));
        }
    }
}
