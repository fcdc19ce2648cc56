//! What a connection submits to the owner thread, and the replies and events that it gets back.

use super::{Connection, password};
use crate::clients::events::EventRun;
use crate::clients::refusal_log::Reason;
use crate::context::trace_mask::Kind;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;
use tracing::{Level, enabled, trace};
use zebu_protocol::client_conn::{ClientConnEffect, Message};
use zebu_protocol::effect::{CloseReason, ToClient};
use zebu_protocol::id::{SessionId, Zxid};
use zebu_protocol::input::{Input, Submission};
use zebu_protocol::wire::client::{ConnectRequest, put_reply, reply_frame};

impl Connection {
    /// Queues a request for the owner thread, unless it is a handshake that is refused.
    #[warn(clippy::wildcard_enum_match_arm)]
    pub(super) fn submit(&mut self, mut request: Submission) {
        match &mut request {
            Submission::Connect(connect) => {
                let is_admitted = self.admit_session(connect);
                if !is_admitted {
                    return;
                }
                self.prepare_connect(connect);
            }
            Submission::Read { read, .. } => self.metrics.submitted_read(&read.path),
            Submission::Write { .. }
            | Submission::Sync { .. }
            | Submission::Gone
            | Submission::Refused { .. }
            | Submission::Filler => self.metrics.submitted(),
            _ => unreachable!("clippy refuses a variant without an arm"),
        }

        if let Some(audit) = &mut self.audit {
            audit.submitted(&request);
        }
        self.submits.push(Input::Submit { conn: self.id(), request });
    }

    /// Returns whether the client may create or resume a session now. Otherwise closes the connection.
    fn admit_session(&mut self, request: &ConnectRequest) -> bool {
        if self.refuse_as_leader() {
            return false;
        }

        let has_tokens = self.context.limits.admits(request);
        if !has_tokens {
            self.context.metrics.counters.connection_rejected.fetch_add(1, Relaxed);
            self.refuse(Reason::Throttled, "too many clients are connecting at once");
        }
        has_tokens
    }

    /// Turns a client's handshake into one for the core, and counts it.
    fn prepare_connect(&mut self, request: &mut ConnectRequest) {
        if self.context.ended_sessions.contains(&request.session) {
            // The client's zxid belongs to a history that this server has given up. With that zxid, the client would be
            // refused without a response, and try for ever. With 0, it learns that its session has expired.
            request.last_zxid_seen = Zxid::ZERO;
        }
        self.resuming = password::to_core(&self.context, request, self.handle.remote);

        let deficit = self.context.limits.token_deficit();
        self.context.metrics.clients.with(|group| group.connection_token_deficit.add(deficit));
        let counters = &self.context.metrics.counters;
        counters.connection_request_count.fetch_add(1, Relaxed);
        if request.session.0 != 0 {
            counters.connection_revalidate_count.fetch_add(1, Relaxed);
        }
    }

    pub(super) fn on_events(&mut self, run: &EventRun) {
        if self.traces(Kind::EventDelivery) && enabled!(Level::TRACE) {
            for event in run.events() {
                trace!("client {}: sending {:?}", self.handle.remote, ToClient::Event(event));
            }
        }

        let mut effects = std::mem::take(&mut self.effects);
        self.link.on_encoded_event(run.fired_by, run.frames.clone(), &mut effects);
        self.start_steps(effects);
    }

    pub(super) fn on_server(&mut self, mut msg: ToClient) {
        if let Some(audit) = &mut self.audit {
            audit.answered(&msg);
        }

        let connects = matches!(msg, ToClient::Connected(_));
        match &mut msg {
            ToClient::Reply { outcome, .. } => {
                if let Some(size) = self.metrics.replied(outcome) {
                    self.read_answered(size);
                }
            }
            ToClient::Connected(response) => {
                password::to_client(&self.context.cfg.session_secrets, response);
                // The server may have become the leader since the request was submitted.
                if self.refuse_as_leader() {
                    return;
                }
                if self.resuming.is_none() {
                    self.context.activity.count_opened(self.handle.remote.ip(), Instant::now());
                }
            }
            ToClient::Close(CloseReason::SessionEnded(session)) => self.log_ended(*session),
            _ => {}
        }

        let mut effects = std::mem::take(&mut self.effects);
        match &msg {
            ToClient::Reply { xid, zxid, outcome } if self.steps.is_empty() => {
                self.link.on_reply_with(*xid, *zxid, outcome, &mut effects, |earlier| {
                    // If nothing has to be sent before the reply, it is encoded directly into `out`.
                    if earlier.is_empty() {
                        let start = self.out.len();
                        put_reply(&mut self.out, *xid, *zxid, outcome);
                        self.metrics.wrote(&self.out[start..]);
                    } else {
                        earlier.push(ClientConnEffect::Write(reply_frame(*xid, *zxid, outcome)));
                    }
                });
            }
            _ => Message::from(msg).deliver(&mut self.link, &mut effects),
        }
        self.metrics.completed_to(self.link.pending());

        if connects && let Some(session) = self.link.session() {
            self.session_opened(session);
        }
        self.start_steps(effects);
    }

    fn session_opened(&mut self, session: SessionId) {
        let timeout_ms = i64::from(self.link.session_timeout_ms().unwrap_or(0));
        self.handle.stats.timeout.store(timeout_ms, Relaxed);
        if self.resuming.is_none() {
            self.context.conns.count_opened(&self.handle);
        }
        self.handle.set_session(session);
        self.resuming = None;
        self.handle.heard();
    }
}
