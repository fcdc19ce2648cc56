//! The leader proposes new and ending sessions in batches. While one batch is uncommitted, the requests for the next one
//! wait.
//!
//! Clients connect one by one. Otherwise each would get its own packets and its own sync on every server, and that costs
//! more CPU time than the session itself.
//!
//! Only ACKs, finished disk syncs and timers overtake a waiting request, as if it had been sent a moment later. Any other
//! message ends the wait, so all requests keep their order and no other write is delayed.
//!
//! The wait needs no timer. A request can't be committed before the batch that it waits for anyway.

use crate::mailbox::OwnerMessage;
use std::time::Duration;
use zebu_core::id::Zxid;
use zebu_core::input::{Input, Submission};
use zebu_core::time::Instant;
use zebu_core::wire::op::OpCode;
use zebu_core::wire::peer::PeerMsg;

/// Requests wait only while commits take at most this long. With a slower disk or network, waiting would cost the clients
/// more than it saves.
const QUICK_COMMIT: Duration = Duration::from_millis(2);

/// So many requests are a full batch, which doesn't wait.
const FULL_BATCH: usize = 64;

/// How far a leader's log is.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// The last proposal.
    pub proposed: Zxid,
    /// The last commit.
    pub committed: Zxid,
}

/// A batch that is proposed.
#[derive(Clone, Copy, Debug)]
struct Proposed {
    last: Zxid,
    at: Instant,
}

/// The requests that wait for the next batch.
#[derive(Debug)]
pub struct SessionBatches<Q> {
    waiting: Vec<OwnerMessage<Q>>,
    /// Whether requests for sessions have been passed on since the last [`SessionBatches::release`].
    has_passed: bool,
    /// The batch whose commit ends the wait.
    uncommitted: Option<Proposed>,
    /// Whether the batch before it took too long.
    was_slow: bool,
}

/// What a message means for the waiting requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Waits,
    Overtakes,
    EndsWait,
}

fn kind<Q>(message: &OwnerMessage<Q>) -> Kind {
    let OwnerMessage::Input(input) = message else { return Kind::EndsWait };
    let is_for_session = |op| matches!(OpCode::from_code(op), Some(OpCode::CreateSession | OpCode::CloseSession));
    match input {
        Input::Submit { request: Submission::Connect(request), .. } if request.session.0 == 0 => Kind::Waits,
        // Each closeSession is followed by a `Gone`, which therefore must not end the wait.
        Input::Submit { request: Submission::Write { op: OpCode::CloseSession, .. } | Submission::Gone, .. } => {
            Kind::Waits
        }
        Input::Packet { msg: PeerMsg::Request(request), .. } if is_for_session(request.op) => Kind::Waits,
        Input::Packet { msg: PeerMsg::Ack { .. }, .. } | Input::Synced { .. } => Kind::Overtakes,
        _ => Kind::EndsWait,
    }
}

impl<Q> SessionBatches<Q> {
    /// Begins without waiting requests.
    pub fn new() -> SessionBatches<Q> {
        SessionBatches { waiting: Vec::new(), has_passed: false, uncommitted: None, was_slow: false }
    }

    /// Takes the requests that wait out of `messages`. If one of the messages ends the wait, puts the earlier requests
    /// before them instead.
    pub fn hold(&mut self, messages: &mut Vec<OwnerMessage<Q>>) {
        let may_wait = self.uncommitted.is_some() || !self.waiting.is_empty();
        if may_wait && messages.iter().all(|message| kind(message) != Kind::EndsWait) {
            self.waiting.extend(messages.extract_if(.., |message| kind(message) == Kind::Waits));
            return;
        }
        if !self.waiting.is_empty() {
            messages.splice(..0, self.waiting.drain(..));
        }
        self.has_passed |= messages.iter().any(|message| kind(message) == Kind::Waits);
    }

    /// Called after the core has processed messages. Adds the waiting requests to `messages` if it is their turn, and
    /// returns whether it did. `progress` is `None` if no request may wait on this server.
    pub fn release(&mut self, progress: Option<Progress>, now: Instant, messages: &mut Vec<OwnerMessage<Q>>) -> bool {
        if let Some(Proposed { last, at }) = self.uncommitted {
            let is_slow = now.since(at) > QUICK_COMMIT;
            let is_over = progress.is_none_or(|progress| progress.committed >= last);
            // Only a quick commit clears it.
            self.was_slow = is_slow || (self.was_slow && !is_over);
            self.uncommitted.take_if(|_| is_over);
        }
        if std::mem::take(&mut self.has_passed) && self.uncommitted.is_none() {
            let open = progress.filter(|progress| progress.proposed > progress.committed);
            self.uncommitted = open.map(|progress| Proposed { last: progress.proposed, at: now });
        }
        let must_wait = self.uncommitted.is_some() && !self.was_slow && self.waiting.len() < FULL_BATCH;
        if must_wait || self.waiting.is_empty() {
            return false;
        }
        messages.append(&mut self.waiting);
        self.has_passed = true;
        true
    }
}

#[cfg(test)]
mod tests;
