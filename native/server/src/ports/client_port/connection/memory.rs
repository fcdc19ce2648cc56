//! Counts the memory of a connection's task, for the limit that all connections share. Also shrinks the task's lists
//! after a burst of requests has enlarged them.

use super::Connection;
use super::stream::SendError;
use crate::clients::memory::{Pressure, SMALL_USAGE_BYTES, Usage};
use crate::clients::refusal_log::Reason;
use crate::context::ServerContext;
use std::time::{Duration, Instant};
use zebu_protocol::input::Input;
use zebu_protocol::processor::read::changes_watches;
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::wire::client::Request;
use zebu_protocol::wire::op::OpCode;

/// The most memory that a connection keeps in its lists for good.
const MAX_KEPT_LIST_BYTES: usize = 8 << 10;

/// How long a connection keeps larger lists. A busy connection should not allocate them again for each batch.
const TRIM_AFTER: Duration = Duration::from_secs(1);

/// A multiRead of short paths needs so many times its size for its operations and their results.
const MULTI_READ_FACTOR: usize = 8;

/// The limit on the number of watches assumes paths of up to this length. While memory is short, a watch on a longer
/// path is refused.
const MAX_WATCHED_PATH_BYTES: usize = 1 << 10;

impl Connection {
    /// Whether this read would add a watch for which the server has no room.
    pub(super) fn lacks_room_for_watch(context: &ServerContext, request: &Request) -> bool {
        let room = context.conns.memory().watch_room();
        if room == usize::MAX || !changes_watches(request) {
            return false;
        }

        let is_long = match request {
            Request::RemoveWatches { .. } => return false,
            Request::Exists { path, .. }
            | Request::GetData { path, .. }
            | Request::GetChildren { path, .. }
            | Request::GetChildren2 { path, .. }
            | Request::AddWatch { path, .. } => path.len() > MAX_WATCHED_PATH_BYTES,
            _ => false,
        };
        is_long || context.tree.read(|state| state.watches.len() >= room)
    }

    /// Closes the connection, instead of refusing only the watch. Clients know what to do after a lost connection, but
    /// may not notice a missing watch.
    pub(super) fn refuse_watch(&mut self) {
        self.refuse(Reason::TooManyWatches, "it sets one more watch, and this server is short of memory");
    }

    /// Reports how much memory this connection uses, and since when its client has hardly read anything.
    pub(super) fn report(&mut self, unread_since: Option<Instant>) {
        let usage = self.usage();
        // Messages pile up in the outbox of a client that doesn't read, however little this task holds.
        let matters = usage.total() > SMALL_USAGE_BYTES || (unread_since.is_some() && self.handle.has_messages());
        // A small usage is only reported to replace an earlier report, which would otherwise stay in the handle.
        if !matters && !self.has_reported {
            return;
        }

        self.has_reported = matters;
        self.handle.holds(usage, if matters { unread_since } else { None });
        self.context.conns.relieve_if_full();
    }

    /// Whether connections may have been closed to make room for this one. Their memory no longer counts, but they only
    /// release it when their tasks run.
    pub(super) fn may_have_evicted_others(&self) -> bool {
        self.has_reported && self.context.conns.memory().pressure() != Pressure::None
    }

    pub(super) fn stop_if_evicted(&self) -> Result<(), SendError> {
        if self.handle.is_evicted() { Err(SendError::Evicted) } else { Ok(()) }
    }

    /// Lets the other tasks run. A connection that was evicted for its memory ends instead. Its memory no longer
    /// counts, so the other tasks would allocate as much again while it is still in use.
    pub(super) async fn pass_turn(&mut self) -> Result<(), SendError> {
        self.stop_if_evicted()?;
        self.turn.pass().await;
        self.stop_if_evicted()
    }

    pub(super) fn usage(&self) -> Usage {
        // Outstanding requests may be slices of the receive buffer.
        let requests = self.incoming.peak().max(self.expected_input() + self.metrics.waiting_bytes());
        let listing = if self.steps.listing().is_some() { self.listing_bytes } else { 0 };
        let found = self.found.as_ref().map_or(0, |read| read.size);
        let own = requests + listing + found + self.out.len() + self.list_bytes();
        Usage { own, shared: self.link.waiting_event_bytes() } + self.inbox.usage() + self.steps.content()
    }

    /// The bytes that count for the received input. A large frame counts with its full length as soon as it is being
    /// read. If too many such frames arrive at once, some connections are then closed before their bytes are in memory.
    ///
    /// An incomplete frame counts `SMALL_USAGE_BYTES` more than a complete one, so that its connection is closed first.
    /// Closing a connection whose frame is complete would free nothing.
    fn expected_input(&self) -> usize {
        let received = self.incoming.bytes.len();
        let length = self.incoming.next_length();
        if received <= SMALL_USAGE_BYTES || received >= length {
            return received;
        }

        let factor = if self.incoming.next_op() == Some(OpCode::MultiRead) { MULTI_READ_FACTOR } else { 1 };
        factor * length.min(self.context.cfg.max_buffer) + SMALL_USAGE_BYTES
    }

    /// The capacity of the lists that grow with the requests in flight.
    fn list_bytes(&self) -> usize {
        self.metrics.list_bytes() + self.steps.list_bytes() + self.submits.capacity() * size_of::<Input>()
    }

    /// When [`Connection::trim`] is due.
    pub(super) fn next_trim(&mut self) -> Option<Instant> {
        if self.trim_at.is_none() && self.list_bytes() > MAX_KEPT_LIST_BYTES {
            self.trim_at = Some(Instant::now() + TRIM_AFTER);
        }
        self.trim_at
    }

    /// Releases the unused capacity of all lists.
    pub(super) fn trim(&mut self) {
        self.trim_at = None;
        self.link.shrink_to_fit();
        self.metrics.shrink_to_fit();
        self.steps.shrink_to_fit();
        self.submits.shrink_to_fit();
        self.large_waiting.shrink_to_fit();
    }
}
