//! Decides which clients are alive. A server hears from its own clients. Learners report to the leader which clients
//! they have heard from. The leader expires all other sessions.
//!
//! A silent client may be alive if no server could hear it. So a pause of this server doesn't count towards a session's
//! timeout, and the leader waits for the reports of its learners before it expires a session. The session of a dead
//! client may outlive its timeout by that time. The leader drops a silent learner after `syncLimit` ticks.

use super::Server;
use super::context::Context;
use super::read_store::ReadStore;
use super::service::Service;
use crate::id::SessionId;
use crate::processor::{Owner, PrepRequest};
use crate::protocol_event::ProtocolEvent;
use crate::time::Now;
use crate::zab::Peer;
use alloc::vec::Vec;
use core::time::Duration;

impl<R: ReadStore> Server<R> {
    /// Checks whether this server was paused. Must be called first in each step, since messages that clients sent
    /// meanwhile may not have been read yet.
    pub(super) fn check_standstill(&mut self, now: Now) {
        let pause = now.mono.since(self.last_step);
        self.last_step = now.mono;
        // A server that is looking for a leader may have nothing to do for a long time.
        let serves = self.service.serving().is_some_and(|serving| !serving.is_read_only());
        if !serves || pause <= self.service.config.tick {
            return;
        }

        // The machine was suspended, a step took long, or the clock jumped. No client could be heard during that time.
        self.service.postpone_expiry(pause);
        let connected: Vec<_> = self.service.connected().map(|(session, _)| session).collect();
        self.service.on_touched(&mut self.peer, &self.store, now, &connected);
    }
}

impl Service {
    fn postpone_expiry(&mut self, by: Duration) {
        self.local.sessions.postpone(by);
        if let Some(lead) = &mut self.lead {
            lead.tracker.postpone(by);
        }
    }

    /// The clients of these sessions have sent something to this server. Restarts the timeouts of local sessions, and
    /// at the leader those of all sessions. A learner notes a global session for its next report to the leader.
    pub(super) fn on_touched<R: ReadStore>(&mut self, peer: &mut Peer, store: &R, now: Now, sessions: &[SessionId]) {
        store.read(|state| {
            for session in sessions {
                let opened_with = || state.tree.session_timeout(*session);
                let Some(timeout_ms) = self.granted_timeouts.get(session).copied().or_else(opened_with) else {
                    continue;
                };
                let is_local = self.local.sessions.touch(*session, timeout_ms, Owner::Local, now.mono);
                if is_local {
                    continue;
                }
                match &mut self.lead {
                    Some(lead) => {
                        lead.tracker.touch(*session, timeout_ms, Owner::Local, now.mono);
                    }
                    None => peer.touch(*session, timeout_ms),
                }
            }
        });
    }

    /// Leader: expires each session whose timeout has passed, once all learners have reported their clients after that
    /// moment. Asks the learners for a report if necessary. Returns whether anything was proposed.
    pub(super) fn expire_sessions<R: ReadStore>(&mut self, cx: &mut Context<'_, R>) -> bool {
        let now = cx.now.mono;
        let Some(lead) = &mut self.lead else { return false };
        if lead.tracker.next_deadline().is_none_or(|at| at > now) {
            return false;
        }

        // Suppose that a learner has heard from a client just before its timeout, and has not reported that yet. So a
        // session expires only when all learners have answered a ping that was sent after its deadline.
        let is_due_since_last_ping =
            lead.tracker.next_deadline_after(cx.peer.learners_asked_at()).is_some_and(|at| at <= now);
        if is_due_since_last_ping {
            cx.peer.ask_learners(now, cx.fx);
        }
        let expired = lead.tracker.expired(cx.peer.reported_upto(now));

        for &session in &expired {
            cx.fx.report(|| ProtocolEvent::SessionExpired { session });
            self.propose_own(cx, session, PrepRequest::CloseSession);
        }
        !expired.is_empty()
    }
}
