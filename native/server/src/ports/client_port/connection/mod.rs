//! One client connection. Its task decodes frames, answers reads, submits writes to the owner thread and sends responses.
//!
//! The client port creates a `Connection` for each client that it admits. The files of this folder use these terms:
//!
//! * The *link* is the core's `ClientConn`. It has the protocol state of the connection and does no I/O: it takes
//!   frames and messages, and returns effects.
//! * The *handle* is the `ConnHandle`. Other threads put replies and watch events into its *outbox*, and the task moves
//!   them to its *inbox*.
//! * A *step* is work that waits in the task: an effect of the link, or the rest of a listing.
//! * A *listing* is a response that may be long, such as the children of a znode. It is encoded piece by piece.
//! * A *turn* is the time that the task may work before it lets the other tasks run.
//! * A request is *outstanding*, or pending, from the time that the link takes it until it is answered.

mod charset_hint;
mod closing;
mod disk_wait;
mod finishing;
mod found_read;
mod incoming;
mod kerberos;
mod long_read;
mod memory;
mod opening;
mod owner_messages;
mod password;
mod read_allowance;
mod reading;
mod sizes;
mod spare;
mod steps;
pub mod stream;
#[cfg(test)]
mod tests;
mod writing;

use super::connection_metrics::ConnectionMetrics;
use crate::audit::WriteAudit;
use crate::clients::client_conns::ConnHandle;
use crate::clients::events::frames;
use crate::clients::memory::SMALL_USAGE_BYTES;
use crate::clients::message_queue::{MessageQueue, Queued};
use crate::clients::refusal_log::Reason;
use crate::context::ServerContext;
use crate::context::trace_mask::Kind;
use crate::kerberos::{Acceptor, Exchange};
use crate::ports::turn::Turn;
use bytes::{Bytes, BytesMut};
use found_read::FoundRead;
use incoming::Incoming;
use long_read::LongRead;
use opening::Opening;
use read_allowance::ReadAllowance;
use sizes::WRITE_BYTES;
use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use steps::{ConnectionStep, Steps};
use stream::{ClientStream, SendError};
use tokio::io::AsyncReadExt as _;
use tokio::time::{sleep, sleep_until};
use tracing::{debug, trace};
use zebu_protocol::client_conn::{ClientConn, ClientConnEffect};
use zebu_protocol::effect::CloseReason;
use zebu_protocol::id::{ClientConnId, SessionId};
use zebu_protocol::input::Input;
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::tree::preload::PRELOAD_COUNT;
use zebu_protocol::wire::op::OpCode;

/// The most outstanding requests of a connection. Above this limit nothing is read from it.
const MAX_PENDING: usize = 1000;

/// The most bytes of outstanding requests of a connection. Above this limit nothing is read from it.
const MAX_PENDING_BYTES: usize = 16 << 20;

/// The longest list of effects that a connection keeps for reuse.
const MAX_KEPT_EFFECTS: usize = 4;

/// With fewer reads in a row, loading their znodes together gains nothing.
const MIN_PRELOADED_READS: usize = 3;

/// Why [`Connection::serve`] has returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Served {
    /// The connection is closed.
    Ended,
    /// It must be closed with [`Connection::finish`].
    Closing,
    /// It is no client, but asks for a command. See [`Connection::into_command`].
    Command,
}

/// The state of a connection's task.
pub struct Connection {
    link: ClientConn,
    handle: Arc<ConnHandle>,
    context: Arc<ServerContext>,
    opened: Instant,
    /// Whether the first bytes may still turn out to be a four-letter word.
    is_new: bool,
    incoming: Incoming,
    /// Responses that are not written yet.
    out: BytesMut,
    steps: Steps,
    /// An empty list for the link's effects, so that none has to be allocated for each request.
    effects: Vec<ClientConnEffect>,
    /// Messages from the server that are not processed yet.
    inbox: MessageQueue,
    /// A read whose response follows the messages in `inbox`, and precedes all later ones.
    found: Option<Box<FoundRead>>,
    /// A read that needs more than one step. It continues when the responses before it are written.
    long_read: Option<Box<LongRead>>,
    turn: Turn,
    /// The memory of the listing that is being sent.
    listing_bytes: usize,
    /// When `listing_bytes` is measured again.
    look_at: Instant,
    /// Whether the last report to the handle showed much memory or unread messages. It must then be replaced by a new
    /// one.
    has_reported: bool,
    /// When the unused capacity of the lists is released. `None` while they are small.
    trim_at: Option<Instant>,
    /// The requests for the owner thread. They are passed on together at the end of `process`.
    submits: Vec<Input>,
    allowance: ReadAllowance,
    metrics: ConnectionMetrics,
    audit: Option<WriteAudit>,
    kerberos: Option<Exchange>,
    /// Whether the client has sent a digest login that `javaCharset` would change, and that key is not set.
    may_need_charset: bool,
    /// How many of this connection's requests are included in the server's total of outstanding requests.
    counted: usize,
    /// The bytes of this connection's large requests that are included in the server's total for
    /// `largeRequestMaxBytes`.
    large: usize,
    /// The counted bytes of each outstanding request; empty if there is no limit.
    large_waiting: VecDeque<usize>,
    /// The counted bytes of the frame that is being received, once its size has been checked.
    announced: Option<usize>,
    /// If the last request was a closeSession, the time until which the client is expected to send nothing more.
    silent_until: Option<Instant>,
    /// Whether the next frame was left unprocessed because of the disk.
    waits_for_disk: bool,
    /// Until when the next frame has to keep to the ensemble's write rate. `None` if it has not waited for the disk.
    slowed_until: Option<Instant>,
    /// The session that the client wants to resume, if it has sent the right password. `None` again once the session is
    /// open.
    resuming: Option<SessionId>,
    /// Why the connection has to be closed. `None` while it stays open.
    closing: Option<CloseReason>,
}

impl Drop for Connection {
    fn drop(&mut self) {
        if let Some(audit) = &mut self.audit {
            self.handle.drain_into(&mut self.inbox);
            for msg in self.inbox.own() {
                audit.answered(msg);
            }
        }
        if self.context.limits.throttles() {
            self.context.metrics.counters.stale_requests_dropped.fetch_add(self.incoming.frames(), Relaxed);
        }
        self.context.metrics.outstanding.fetch_sub(self.counted as i64, Relaxed);
        self.context.limits.release(self.large);
    }
}

impl Connection {
    /// Creates a connection whose link already has these `effects`.
    pub fn new(
        link: ClientConn,
        effects: Vec<ClientConnEffect>,
        handle: Arc<ConnHandle>,
        context: Arc<ServerContext>,
    ) -> Connection {
        let now = Instant::now();
        let mut steps = Steps::default();
        steps.extend(effects);
        Connection {
            audit: context.audit.clone().map(|log| WriteAudit::new(log, handle.remote.ip())),
            kerberos: context.kerberos.as_ref().map(Acceptor::exchange),
            allowance: ReadAllowance::new(context.cfg.max_buffer),
            may_need_charset: false,
            link,
            handle,
            context,
            opened: now,
            is_new: true,
            incoming: Incoming::new(now),
            out: BytesMut::new(),
            steps,
            effects: Vec::new(),
            inbox: MessageQueue::default(),
            found: None,
            long_read: None,
            turn: Turn::default(),
            listing_bytes: 0,
            look_at: now,
            has_reported: false,
            trim_at: None,
            submits: Vec::new(),
            metrics: ConnectionMetrics::new(now),
            counted: 0,
            large: 0,
            large_waiting: VecDeque::new(),
            announced: None,
            silent_until: None,
            waits_for_disk: false,
            slowed_until: None,
            resuming: None,
            closing: None,
        }
    }

    fn id(&self) -> ClientConnId {
        self.link.id()
    }

    /// Serves the client until either side closes the connection. Leaves the last responses to the caller.
    pub async fn serve(&mut self, stream: &mut impl ClientStream) -> Served {
        let remote = self.handle.remote;
        // One timer for the whole connection. Moving it to a later time is cheap, and setting a new one is not.
        let mut timer = pin!(sleep_until(self.opened.into()));
        loop {
            let limit = self.silence_deadline();
            let wake_at = self.next_trim().map_or(limit, |at| at.min(limit));
            if timer.deadline() != wake_at.into() {
                timer.as_mut().reset(wake_at.into());
            }

            let stalled = self.is_stalled();
            // While requests are throttled, a little is read ahead to detect closed connections and to know how long
            // requests wait.
            let only_reads_ahead = stalled || self.waits_for_disk || self.is_paused();
            let may_read = if only_reads_ahead { self.incoming.has_room() } else { self.may_read() };
            if may_read {
                self.incoming.make_room();
            }
            self.report(None);

            let source = self.source();
            tokio::select! {
                biased;
                () = self.handle.woken() => {}
                read = stream.read_buf(&mut self.incoming.bytes), if may_read => match read {
                    Ok(0) => {
                        self.count_drop();
                        break;
                    }
                    Ok(count) => self.received(count),
                    Err(e) => {
                        debug!("client {remote}: {e}");
                        self.count_drop();
                        break;
                    }
                },
                () = async { sleep(self.context.limits.rules.stall).await }, if stalled => {
                    if !self.incoming.bytes.is_empty() {
                        self.context.metrics.counters.request_throttle_wait_count.fetch_add(1, Relaxed);
                    }
                }
                () = disk_wait::turn_of(&self.context.disk, source, self.slowed_until), if self.waits_for_disk => {}
                () = &mut timer => {
                    if wake_at < limit {
                        self.trim();
                        continue;
                    }
                    self.timed_out();
                    break;
                }
            }

            if self.is_new {
                match self.inspect_opening() {
                    Opening::Other => {}
                    Opening::Tls => return Served::Ended,
                    Opening::Command => return Served::Command,
                    Opening::WordWithoutArgument => continue,
                    Opening::View => {
                        self.answer_view(stream).await;
                        return Served::Ended;
                    }
                    Opening::Word { word, argument } => {
                        self.answer_word(stream, word, argument).await;
                        return Served::Ended;
                    }
                }
            }

            if let Err(error) = self.work(stream).await {
                self.write_failed(error);
                return Served::Ended;
            }
            if let Some(why) = &self.closing {
                if *why == CloseReason::NotServing && self.link.session().is_none() {
                    self.context.metrics.counters.cnxn_closed_without_zk_server_running.fetch_add(1, Relaxed);
                }
                debug!("client {remote}: closed: {why}");
                return Served::Closing;
            }
        }
        Served::Ended
    }

    fn write_failed(&self, error: SendError) {
        match error {
            SendError::Io(e) => {
                debug!("client {}: {e}", self.handle.remote);
                self.count_drop();
            }
            SendError::Evicted => {}
            SendError::SlowReader => self.log_refusal(Reason::SlowReader, error),
        }
    }

    /// Does all that can be done without more input.
    async fn work(&mut self, stream: &mut impl ClientStream) -> Result<(), SendError> {
        self.turn.resume();
        self.stop_if_evicted()?;
        if self.may_have_evicted_others() {
            self.pass_turn().await?;
        }

        self.take_messages();
        loop {
            self.process();
            if self.closing.is_some() {
                return Ok(());
            }

            let mut has_more = self.out.len() >= WRITE_BYTES || !self.steps.is_empty() || !self.inbox.is_empty();
            if !self.out.is_empty() {
                let has_new_input = self.write(stream).await?;
                has_more = has_more || has_new_input;
            }

            if self.is_paused() {
                return Ok(());
            }
            if let Some(read) = self.long_read.take() {
                self.finish_read(*read).await;
            } else if self.turn.is_over() {
                self.pass_turn().await?;
            } else if !has_more {
                return Ok(());
            }
        }
    }

    /// Processes messages and frames until there is enough to write, or the turn is over.
    fn process(&mut self) {
        spare::borrow(&mut self.out);
        self.execute_steps();
        self.waits_for_disk = false;

        let mut frames = 0;
        let mut preloaded = 0;
        while self.admit_next_frame() {
            if frames >= preloaded && self.link.pending() == 0 {
                preloaded = frames + self.preload();
            }
            frames += 1;
            match self.incoming.take(self.context.cfg.max_buffer) {
                Ok(None) => break,
                Ok(Some((frame, _))) if frame.is_empty() => {
                    self.refuse(Reason::InvalidRequest, "the client sent an empty frame");
                }
                Ok(Some((frame, arrived))) => {
                    self.slowed_until = None;
                    self.on_frame(frame, arrived);
                }
                Err(e) => self.refuse(Reason::RequestTooLarge, e),
            }
        }

        if !self.submits.is_empty() {
            self.context.owner.push_all(self.submits.drain(..));
        }
        if self.out.is_empty() {
            spare::give_back(&mut self.out);
        }
        if self.metrics.take_denied() && self.may_need_charset {
            charset_hint::log_denial(self.handle.remote);
        }
        self.count();
        self.metrics.flush(&self.handle, &self.context.metrics);
    }

    /// Decides whether the next frame is processed now. If not, it may start to wait for the disk, or be refused.
    fn admit_next_frame(&mut self) -> bool {
        if !self.may_continue() {
            return false;
        }
        let has_earlier_work = self.long_read.is_some() || !self.steps.is_empty();
        if has_earlier_work || !self.may_read() {
            return false;
        }
        if !self.disk_admits_next() {
            return false;
        }
        self.announce()
    }

    /// Whether there is room and time for more responses.
    fn may_continue(&mut self) -> bool {
        self.closing.is_none() && self.out.len() < WRITE_BYTES && !self.is_paused() && self.turn.has_time()
    }

    /// Whether the client must hear nothing, because the server keeps it through an election. Not even a ping is answered:
    /// that would restart the client's timeout without renewing its session.
    fn is_paused(&self) -> bool {
        self.context.conns.is_holding() && self.link.session().is_some() && !self.handle.is_ended()
    }

    /// Loads the znodes of the next getData requests into the CPU's cache, if there are enough of them. Returns the
    /// number of those requests.
    fn preload(&self) -> usize {
        let reads = || self.incoming.next_bodies(OpCode::GetData).take(PRELOAD_COUNT);
        let count = reads().count();
        if count >= MIN_PRELOADED_READS {
            self.context.tree.read(|state| state.tree.preload_with_data(reads()));
        }
        count
    }

    fn traces(&self, kind: Kind) -> bool {
        self.context.trace.includes(kind)
    }

    /// The time at which the connection is closed if nothing arrives. Until there is a session, the time counts from
    /// the opening of the connection, whatever arrives.
    fn silence_deadline(&self) -> Instant {
        match self.link.session() {
            Some(_) => self.incoming.heard + self.silence_limit(),
            None => self.opened + self.silence_limit(),
        }
    }

    /// How long the client may be silent.
    fn silence_limit(&self) -> Duration {
        match self.link.session_timeout_ms() {
            Some(ms) => Duration::from_millis(u64::try_from(ms).unwrap_or(0)),
            None => self.context.cfg.timeouts.sessionless_timeout,
        }
    }

    /// Records that `count` bytes were received.
    fn received(&mut self, count: usize) {
        let now = Instant::now();
        self.incoming.came(count, now);
        self.metrics.heard(now);
        self.handle.heard();
    }

    /// Counts a connection that the client closed or lost.
    fn count_drop(&self) {
        self.context.metrics.counters.connection_drop_count.fetch_add(1, Relaxed);
    }

    /// Moves the messages from the outbox to the inbox. While `found` has a read, they stay in the outbox, since they
    /// must follow its response.
    fn take_messages(&mut self) {
        if self.found.is_none() {
            self.handle.drain_into(&mut self.inbox);
        }
    }

    fn may_read(&self) -> bool {
        let pending = self.link.pending();
        let all = self.outstanding();
        let has_room = pending < MAX_PENDING && self.may_hold(self.metrics.waiting_bytes());
        let is_within_limits = pending == 0 || (has_room && all < self.context.limits.rules.outstanding);
        is_within_limits && !self.context.limits.stalls(all)
    }

    /// Whether the connection may take more requests, if its outstanding requests have `bytes` bytes. A client that
    /// writes much is slowed down this way, before it has to be closed for its memory.
    fn may_hold(&self, bytes: usize) -> bool {
        bytes <= SMALL_USAGE_BYTES || (bytes < MAX_PENDING_BYTES && self.context.conns.memory().has_room_for_writes())
    }

    /// The number of outstanding requests of all connections, including recent changes of this one.
    fn outstanding(&self) -> usize {
        let uncounted = self.link.pending() as i64 - self.counted as i64;
        usize::try_from(self.context.metrics.outstanding.load(Relaxed) + uncounted).unwrap_or(0)
    }

    /// Whether requests of all connections are throttled now.
    fn is_stalled(&self) -> bool {
        self.context.limits.stalls(self.outstanding())
    }

    /// Counts the next frame towards the limit for large requests, before memory is allocated for it. Returns false if
    /// the frame is refused, which closes the connection.
    fn announce(&mut self) -> bool {
        if self.announced.is_some() || self.context.limits.rules.large_threshold.is_none() {
            return true;
        }
        let Some(length) = self.incoming.bytes.first_chunk::<4>() else { return true };
        let length = usize::try_from(i32::from_be_bytes(*length)).unwrap_or(0);

        match self.context.limits.announce(length) {
            Some(bytes) => {
                self.large += bytes;
                self.announced = Some(bytes);
                true
            }
            None => {
                self.context.metrics.counters.large_requests_rejected.fetch_add(1, Relaxed);
                self.refuse(Reason::TooManyLargeRequests, "large requests already use too much memory");
                false
            }
        }
    }

    /// Updates the total of outstanding requests.
    fn count(&mut self) {
        let pending = self.link.pending();
        if pending != self.counted {
            self.context.metrics.outstanding.fetch_add(pending as i64 - self.counted as i64, Relaxed);
            self.handle.pending.store(pending, Relaxed);
            self.counted = pending;
        }
        while self.large_waiting.len() > pending {
            let bytes = self.large_waiting.pop_front().unwrap_or(0);
            self.release_large(bytes);
        }
    }

    fn release_large(&mut self, bytes: usize) {
        self.large -= bytes;
        self.context.limits.release(bytes);
    }

    /// Processes a frame that arrived at `arrived`.
    fn on_frame(&mut self, frame: Bytes, arrived: Instant) {
        let op = self.metrics.frame(&frame);
        self.expect_after(op);
        self.observe_request(op, &frame, arrived);

        let pending = self.link.pending();
        let mut effects = std::mem::take(&mut self.effects);
        self.pass_to_link(op, frame, arrived, &mut effects);

        let is_queued = self.link.pending() > pending;
        self.metrics.taken(is_queued);
        match self.announced.take() {
            Some(bytes) if is_queued => self.large_waiting.push_back(bytes),
            Some(bytes) => self.release_large(bytes),
            None => {}
        }
        if matches!(op, Some(OpCode::Auth | OpCode::Sasl)) {
            self.link.limit_submitted_reads(self.allowance.of(self.link.auth()));
        }

        self.start_steps(effects);
        self.execute_steps();
    }

    /// Counts and logs a request.
    fn observe_request(&mut self, op: Option<OpCode>, frame: &Bytes, arrived: Instant) {
        if let Some(op) = op {
            self.handle.stats.count(op);
        }
        if self.context.activity.is_on()
            && let Some(session) = self.link.session()
            && let Some(op) = op
        {
            self.context.activity.count(session, op, frame, arrived);
        }
        if self.context.limits.throttles() {
            self.metrics.throttled(arrived);
        }
        if op == Some(OpCode::Auth) && self.context.cfg.java_charset().is_none() {
            self.may_need_charset |= charset_hint::depends_on_charset(frame.clone());
        }

        let kind = if op == Some(OpCode::Ping) { Kind::ClientPing } else { Kind::ClientRequest };
        if self.traces(kind) {
            trace!("client {}: {}", self.handle.remote, op.map_or("an unknown operation", OpCode::name));
        }
    }

    fn pass_to_link(
        &mut self,
        op: Option<OpCode>,
        frame: Bytes,
        arrived: Instant,
        effects: &mut Vec<ClientConnEffect>,
    ) {
        if op == Some(OpCode::Sasl)
            && let Some(exchange) = &mut self.kerberos
        {
            let rules = &self.context.cfg.access;
            kerberos::on_sasl(exchange, &mut self.link, rules, self.handle.remote, frame, effects);
            return;
        }

        if self.context.limits.waited_too_long(arrived) {
            let is_rejected = self.link.reject_late(&frame, effects);
            if is_rejected {
                return;
            }
        }
        self.link.on_frame(frame, effects);
    }

    /// Like [`Connection::add_steps`], but executes a single effect at once if it is next anyway. That is the usual case.
    fn start_steps(&mut self, mut effects: Vec<ClientConnEffect>) {
        let is_next =
            effects.len() == 1 && self.steps.is_empty() && self.closing.is_none() && self.out.len() < WRITE_BYTES;
        let only = if is_next { effects.pop() } else { None };
        self.add_steps(effects);
        if let Some(effect) = only {
            self.carry_out(effect);
        }
    }

    /// Queues the link's effects, and keeps the list for the next ones unless it is long.
    fn add_steps(&mut self, mut effects: Vec<ClientConnEffect>) {
        if !effects.is_empty() {
            self.steps.extend(effects.drain(..));
        }
        if effects.capacity() <= MAX_KEPT_EFFECTS {
            self.effects = effects;
        }
    }

    /// Executes the link's effects and passes it the server's messages, one at a time: a message may unblock a read, which
    /// has to be answered before the next message. Stops when there is enough to write; the rest follows after the write.
    fn execute_steps(&mut self) {
        while self.may_continue() {
            match self.steps.take() {
                Some(ConnectionStep::Link(effect)) => self.carry_out(effect),
                Some(ConnectionStep::List(mut listing)) => {
                    let is_complete = listing.append(&mut self.out, WRITE_BYTES);
                    if !is_complete {
                        self.steps.put_back(ConnectionStep::List(listing));
                    }
                }
                None => match self.inbox.pop_front() {
                    Some(Queued::Events(run)) => self.on_events(&run),
                    Some(Queued::Own(msg)) => self.on_server(msg),
                    None => {
                        let Some(read) = self.found.take() else { return };
                        self.answer_found(*read);
                    }
                },
            }
        }
    }

    #[warn(clippy::wildcard_enum_match_arm)]
    fn carry_out(&mut self, effect: ClientConnEffect) {
        match effect {
            ClientConnEffect::Write(bytes) => {
                for frame in frames(&bytes) {
                    self.metrics.wrote(frame);
                }
                self.out.extend_from_slice(&bytes);
            }
            ClientConnEffect::Submit(request) => self.submit(request),
            ClientConnEffect::Read { xid, request } => self.read(xid, request),
            ClientConnEffect::Identified => self.context.tree.identified(self.id(), self.link.auth()),
            ClientConnEffect::Close(why) => self.close(why),
            _ => unreachable!("clippy refuses a variant without an arm"),
        }
    }
}
