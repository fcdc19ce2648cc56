//! Ends a connection, and logs why.

use super::Connection;
use crate::clients::refusal_log::Reason;
use crate::clients::session_ends::SessionEnd;
use crate::support::clock::wall_millis;
use std::fmt;
use std::sync::atomic::Ordering::Relaxed;
use zebu_protocol::effect::CloseReason;
use zebu_protocol::id::SessionId;
use zebu_protocol::wire::notification::ServerState;

impl Connection {
    pub(super) fn log_refusal(&self, reason: Reason, what: impl fmt::Display) {
        self.context.conns.refusals.add(self.handle.remote, reason, what);
    }

    /// Closes the connection for a reason that the core doesn't know.
    pub(super) fn refuse(&mut self, reason: Reason, what: impl fmt::Display) {
        self.log_refusal(reason, &what);
        self.closing = Some(CloseReason::BadRequest(what.to_string()));
    }

    /// Closes the connection if `leaderServes=no` keeps sessions off this server now. Returns whether it does.
    pub(super) fn refuse_as_leader(&mut self) -> bool {
        let context = &self.context;
        let refuses = !context.cfg.leader_serves && context.serving().is_some_and(|serving| context.leads(&serving));
        if refuses {
            self.log_refusal(Reason::LeaderDoesNotServe, "this server is the leader, and has leaderServes=no");
            self.closing = Some(CloseReason::NotServing);
        }
        refuses
    }

    /// Closes the connection as the core wants.
    pub(super) fn close(&mut self, why: CloseReason) {
        match &why {
            CloseReason::NotServing => self.log_not_serving(),
            CloseReason::ClientIsAhead(zxid) => {
                let leads = self.context.serving().is_some_and(|serving| serving.role == ServerState::Leading);
                let reason = if leads { Reason::AheadOfEnsemble } else { Reason::AheadOfServer };
                self.log_refusal(reason, format_args!("it has seen zxid {zxid}, which this server doesn't have"));
            }
            CloseReason::SessionMoved => self.log_refusal(Reason::SessionMoved, &why),
            CloseReason::SessionEnded(ended) => {
                // Only the connection knows that its client has closed a local session, which has no transaction.
                let has_asked_to_close = self.silent_until.is_some();
                if has_asked_to_close {
                    self.context.conns.session_ends.add(*ended, SessionEnd::Closed { at_ms: wall_millis() });
                }
                // Only a failed attempt to resume a session is logged here. In the other cases the client has closed
                // its session, or the cause is logged already.
                if let Some(session) = self.resuming {
                    self.log_ended(session);
                }
            }
            CloseReason::BadRequest(_) => self.log_refusal(Reason::InvalidRequest, &why),
            CloseReason::NoReserve => self.log_refusal(Reason::NoReserve, &why),
            CloseReason::UnsupportedOperation(_) => self.log_refusal(Reason::UnsupportedOperation, &why),
            CloseReason::LoginRequired(_) => self.log_refusal(Reason::LoginRequired, &why),
            CloseReason::LoginFailed(_) => self.log_refusal(Reason::LoginFailed, &why),
            CloseReason::SaslFailed(_) => self.log_refusal(Reason::SaslFailed, &why),
            CloseReason::TooManyIdentities => self.log_refusal(Reason::TooManyIdentities, &why),
            CloseReason::WrongEnsemble => self.log_refusal(Reason::WrongEnsemble, &why),
        }
        self.closing = Some(why);
    }

    pub(super) fn log_ended(&self, session: SessionId) {
        self.log_refusal(Reason::SessionEnded, CloseReason::SessionEnded(session));
    }

    fn log_not_serving(&self) {
        // If the connection has a session, all connections are being closed, and the code that does so logs it once. If
        // it is new, it has sent no request, and may be a health check.
        if self.handle.session().is_some() || self.is_new {
            return;
        }

        match self.context.serving() {
            None => self.log_refusal(Reason::NotServing, "this server has no leader, or is stopping"),
            Some(serving) if serving.is_read_only() => self.log_refusal(Reason::ReadOnly, "this server is read-only"),
            // The server has found a leader meanwhile.
            Some(_) => {}
        }
    }

    /// Logs that the client has sent nothing, or no complete handshake, for too long.
    pub(super) fn timed_out(&self) {
        let ms = self.silence_limit().as_millis();
        if self.link.session().is_some() {
            return self.log_refusal(Reason::Silent, format_args!("it has sent nothing for {ms} ms"));
        }

        self.context.metrics.counters.sessionless_connections_expired.fetch_add(1, Relaxed);
        // A health check may keep its connection open without sending anything. That is not logged.
        if !self.is_new || !self.incoming.bytes.is_empty() {
            self.log_refusal(Reason::NoSessionInTime, format_args!("it has no session after {ms} ms"));
        }
    }
}
