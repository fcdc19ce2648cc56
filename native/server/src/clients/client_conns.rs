//! The open client connections. The owner thread and the shared tree send messages to them through this module.
//!
//! Each connection has a `ConnHandle` with an *outbox*, from which the connection's task takes the messages. If all
//! connections together use too much memory, this module *evicts* some: it discards their messages and ends them.

use super::conn_stats::ConnStats;
use super::events::RunBuilder;
use super::former::{FormerConns, SessionConn};
use super::memory::{Memory, Pressure, SMALL_USAGE_BYTES, Share, Usage};
use super::message_queue::{MessageQueue, Queued};
use super::refusal_log::{Reason, RefusalLog};
use super::session_ends::SessionEnds;
use crate::support::clock::wall_millis;
use foldhash::fast::RandomState;
use parking_lot::Mutex;
use std::cmp::Reverse;
use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use zebu_protocol::effect::{CloseReason, ToClient};
use zebu_protocol::id::{ClientConnId, SessionId, Zxid};

/// A connection is woken at once when this many bytes wait for it, so that it sends while a large batch is applied.
const WAKE_BYTES: usize = 64 << 10;

/// A client that hardly reads anything for this long counts as stalled. The socket shows the progress of a steady reader
/// only in steps of a megabyte or more.
const STALL_TIMEOUT: Duration = Duration::from_secs(5);

/// The shorter `STALL_TIMEOUT` that holds while the memory limit is exceeded, and some connection has to be closed.
const STALL_TIMEOUT_IF_FULL: Duration = Duration::from_secs(1);

/// Whether a connection uses TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transport {
    /// No TLS.
    Plain,
    /// TLS without a client certificate.
    Tls,
    /// TLS with a client certificate.
    MutualTls,
}

/// The messages that wait for a connection.
#[derive(Debug, Default)]
struct Outbox {
    messages: MessageQueue,
    /// The memory that the connection's task uses in addition to `messages`, as of its last report.
    held: Usage,
    /// Since when the client has hardly read anything. `None` if the task has reported no write that waits.
    unread_since: Option<Instant>,
    /// This connection's part of the memory of all connections.
    share: Share,
    /// The connection has ended or must end, so no more messages are stored.
    is_closed: bool,
}

impl Outbox {
    fn usage(&self) -> Usage {
        if self.is_closed { Usage::default() } else { self.messages.usage() + self.held }
    }

    fn count(&mut self, memory: &Memory) {
        self.share.set(memory, self.usage().own);
    }

    /// Discards the messages. `leaving` is the bytes of shared events that the connection's task still has, and will
    /// drop when it ends.
    fn close(&mut self, memory: &Memory, leaving: usize) {
        self.is_closed = true;
        self.messages = MessageQueue::default();
        self.count(memory);
        self.share.set_leaving(memory, leaving);
    }
}

/// A handle to a connection, for other threads.
#[derive(Debug)]
pub struct ConnHandle {
    /// The connection's id.
    pub id: ClientConnId,
    /// The client's address.
    pub remote: SocketAddr,
    /// Whether it uses TLS.
    pub transport: Transport,
    outbox: Mutex<Outbox>,
    /// False if the outbox is empty. Changed only while it is locked.
    has_messages: AtomicBool,
    memory: Arc<Memory>,
    wake: Notify,
    evicted: AtomicBool,
    ended: AtomicBool,
    /// 0 while there is no session.
    session: AtomicI64,
    /// Whether its session began with this connection.
    is_first: AtomicBool,
    /// Whether the client was active since the last call of `ClientConns::take_touched`.
    heard: AtomicBool,
    /// When it was accepted, milliseconds since 1970.
    pub established: i64,
    /// Its statistics.
    pub stats: ConnStats,
    /// The number of outstanding requests.
    pub pending: AtomicUsize,
}

impl ConnHandle {
    /// Sends the connection a message. Messages keep their order.
    pub fn push(&self, msg: ToClient) {
        self.queue(msg.into());
        self.wake.notify_one();
    }

    /// Adds a message, and returns whether the caller has to wake the connection. Only the first waiting message needs
    /// a wake-up, since the connection takes all messages at once. A message that ends the connection always needs one.
    fn queue(&self, msg: Queued) -> bool {
        let ends = matches!(msg, Queued::Own(ToClient::Close(_)));
        if ends {
            self.ended.store(true, Relaxed);
        }
        let mut outbox = self.outbox.lock();
        if outbox.is_closed {
            return false;
        }

        let is_first = outbox.messages.is_empty();
        let bytes_before = outbox.messages.usage().total();
        outbox.messages.push_back(msg);
        outbox.count(&self.memory);
        // The flag must be set before any wake-up, or the woken task could skip the outbox.
        self.has_messages.store(true, Relaxed);

        if bytes_before < WAKE_BYTES && outbox.messages.usage().total() >= WAKE_BYTES {
            self.wake.notify_one();
        }
        is_first || ends
    }

    /// Whether messages wait.
    pub fn has_messages(&self) -> bool {
        self.has_messages.load(Relaxed)
    }

    /// Appends all waiting messages to `inbox`.
    pub fn drain_into(&self, inbox: &mut MessageQueue) {
        // The flag is read without the lock, but it misses no message that matters. A caller that must see a message
        // was woken after the message was queued, or has taken the tree's lock since.
        if !self.has_messages() {
            return;
        }

        let mut outbox = self.outbox.lock();
        self.has_messages.store(false, Relaxed);
        inbox.append(&mut outbox.messages);
        // The events now count as memory of the task, even before its next report. Otherwise other connections could be
        // closed because of them.
        outbox.held.shared = outbox.held.shared.max(inbox.usage().shared);
        outbox.count(&self.memory);
    }

    /// The bytes of the messages that wait, and those that the connection's task holds.
    pub fn backlog(&self) -> usize {
        self.outbox.lock().usage().total()
    }

    /// Reports how many bytes the connection's task holds, and since when the client has hardly read anything.
    pub fn holds(&self, bytes: Usage, unread_since: Option<Instant>) {
        let mut outbox = self.outbox.lock();
        outbox.held = bytes;
        outbox.unread_since = unread_since;
        outbox.count(&self.memory);
    }

    /// Ends the connection because of its memory. False if it is already ending.
    fn evict(&self) -> bool {
        let mut outbox = self.outbox.lock();
        if outbox.is_closed {
            return false;
        }

        let leaving = outbox.held.shared;
        outbox.close(&self.memory, leaving);
        self.evicted.store(true, Relaxed);

        // The connection may be answering reads at this moment. It must not show a change whose event was just
        // discarded. So a `Close` takes the place of the events, and no read is answered after it.
        outbox.messages.push_back(ToClient::Close(CloseReason::NotServing).into());
        self.has_messages.store(true, Relaxed);
        self.wake.notify_one();
        true
    }

    /// Whether the connection must end because of its memory. The reason has already been logged.
    pub fn is_evicted(&self) -> bool {
        self.evicted.load(Relaxed)
    }

    /// Waits until there may be messages.
    pub async fn woken(&self) {
        self.wake.notified().await;
    }

    /// Whether the server has ended the connection. The `Close` message may still be in the outbox.
    pub fn is_ended(&self) -> bool {
        self.ended.load(Relaxed)
    }

    /// Its session, once there is one.
    pub fn session(&self) -> Option<SessionId> {
        match self.session.load(Relaxed) {
            0 => None,
            id => Some(SessionId(id)),
        }
    }

    /// Describes it as an open connection of its session, once there is one.
    pub fn session_conn(&self) -> Option<SessionConn> {
        Some(SessionConn {
            session: self.session()?,
            remote: self.remote,
            timeout_ms: self.stats.timeout.load(Relaxed),
            is_first: self.is_first.load(Relaxed),
            connected_ms: self.established,
            disconnected_ms: None,
        })
    }

    /// Sets the session.
    pub fn set_session(&self, session: SessionId) {
        self.session.store(session.0, Relaxed);
    }

    /// Records that the client is active.
    pub fn heard(&self) {
        self.heard.store(true, Relaxed);
    }
}

/// A connection that may be closed for its memory.
struct LargeConn {
    /// For how long its client has hardly read anything.
    unread: Duration,
    bytes: usize,
    handle: Arc<ConnHandle>,
}

/// All open client connections.
#[derive(Debug, Default)]
pub struct ClientConns {
    /// Says why the server closes connections.
    pub refusals: RefusalLog,
    /// How the latest sessions have ended.
    pub session_ends: SessionEnds,
    open: Mutex<HashMap<ClientConnId, Arc<ConnHandle>, RandomState>>,
    /// The connections that [`ClientConns::wake_queued`] has to wake.
    queued: Mutex<Vec<Arc<ConnHandle>>>,
    /// Locked before `open`, while a connection moves from there to here.
    former: Mutex<FormerConns>,
    /// Locked while `relieve` runs.
    relieving: Mutex<()>,
    next: AtomicU64,
    /// Whether the server keeps its clients while it has no leader.
    is_holding: AtomicBool,
    /// How many of the open connections have sent a four-letter word.
    words: AtomicUsize,
    memory: Arc<Memory>,
}

impl ClientConns {
    /// Creates an empty set whose connections may take `memory_limit` bytes in total.
    pub fn new(memory_limit: usize) -> ClientConns {
        ClientConns { memory: Arc::new(Memory::new(memory_limit)), ..ClientConns::default() }
    }

    /// Adds a new connection with a unique id.
    pub fn open(&self, remote: SocketAddr, transport: Transport) -> Arc<ConnHandle> {
        let handle = Arc::new(ConnHandle {
            id: ClientConnId(self.next.fetch_add(1, Relaxed) + 1),
            remote,
            transport,
            outbox: Mutex::default(),
            has_messages: AtomicBool::new(false),
            memory: self.memory.clone(),
            wake: Notify::new(),
            evicted: AtomicBool::new(false),
            ended: AtomicBool::new(false),
            session: AtomicI64::new(0),
            is_first: AtomicBool::new(false),
            heard: AtomicBool::new(false),
            established: wall_millis(),
            stats: ConnStats::default(),
            pending: AtomicUsize::new(0),
        });
        self.open.lock().insert(handle.id, handle.clone());
        handle
    }

    /// Removes a connection.
    pub fn close(&self, id: ClientConnId) {
        let mut former = self.former.lock();
        let Some(handle) = self.open.lock().remove(&id) else { return };
        if handle.stats.has_sent_word.load(Relaxed) {
            self.words.fetch_sub(1, Relaxed);
        }
        if let Some(conn) = handle.session_conn() {
            former.add(SessionConn { disconnected_ms: Some(wall_millis()), ..conn }, handle.stats.requests());
        }
        drop(former);

        handle.outbox.lock().close(&self.memory, 0);
    }

    /// Records that a connection has opened a new session.
    pub fn count_opened(&self, handle: &ConnHandle) {
        handle.is_first.store(true, Relaxed);
        self.former.lock().count_opened(handle.remote.ip(), wall_millis());
    }

    /// Records that an open connection has sent a four-letter word, so it is no client.
    pub fn count_word(&self, handle: &ConnHandle) {
        let has_sent_one = handle.stats.has_sent_word.swap(true, Relaxed);
        if !has_sent_one {
            self.words.fetch_add(1, Relaxed);
        }
    }

    /// The number of open connections that have sent no four-letter word.
    pub fn clients(&self) -> usize {
        self.len().saturating_sub(self.words.load(Relaxed))
    }

    /// The connections that have ended, and the open ones in the order of their ids. None is in both.
    pub fn former_and_open(&self) -> (FormerConns, Vec<Arc<ConnHandle>>) {
        let guard = self.former.lock();
        let former = guard.clone();
        let open = self.open_with_ids();
        drop(guard);

        (former, in_order_of_ids(open))
    }

    fn open_with_ids(&self) -> Vec<(ClientConnId, Arc<ConnHandle>)> {
        self.open.lock().iter().map(|(id, handle)| (*id, handle.clone())).collect()
    }

    /// Queues a message for a connection; false if it has ended. [`ClientConns::wake_queued`] must follow.
    pub fn queue(&self, id: ClientConnId, msg: ToClient) -> bool {
        let open = self.open.lock();
        let Some(handle) = open.get(&id) else { return false };
        let must_wake = handle.queue(msg.into());
        if must_wake {
            self.queued.lock().push(handle.clone());
        }
        drop(open);
        self.relieve_if_full();
        true
    }

    /// Ends the run of events that `events` has collected, and queues it for each connection that watches. `fired_by`
    /// is the transaction that has caused the events. [`ClientConns::wake_queued`] must follow.
    pub fn queue_events(&self, fired_by: Zxid, events: &mut RunBuilder) {
        let Some((run, watchers)) = events.finish(fired_by, &self.memory) else { return };
        let run = Arc::new(run);
        let open = self.open.lock();
        // If a connection is closed, its watches are about to be removed.
        for handle in watchers.iter().filter_map(|id| open.get(id)) {
            let must_wake = handle.queue(Queued::Events(run.clone()));
            if must_wake {
                self.queued.lock().push(handle.clone());
            }
        }

        drop(run);
        drop(open);
        self.relieve_if_full();
    }

    /// Wakes the connections that have got messages. After a whole batch, each sends its responses in one write.
    pub fn wake_queued(&self) {
        for handle in self.queued.lock().drain(..) {
            handle.wake.notify_one();
        }
    }

    /// The memory of all connections.
    pub fn memory(&self) -> &Arc<Memory> {
        &self.memory
    }

    /// Calls [`ClientConns::relieve`] if the memory limit is reached.
    pub fn relieve_if_full(&self) {
        if self.memory.pressure() == Pressure::Full {
            self.relieve();
        }
    }

    /// Closes connections that take much memory while all together take too much.
    pub fn relieve(&self) {
        // A second thread would close connections for memory that the first is already releasing.
        let _alone = self.relieving.lock();
        let stall_timeout = match self.memory.pressure() {
            Pressure::None => return,
            Pressure::Some => STALL_TIMEOUT,
            Pressure::Full => STALL_TIMEOUT_IF_FULL,
        };

        for LargeConn { unread, bytes, handle } in self.worst_first(stall_timeout) {
            match self.memory.pressure() {
                Pressure::None => return,
                Pressure::Some if unread <= STALL_TIMEOUT => continue,
                Pressure::Some | Pressure::Full => {}
            }

            let own_kib = bytes >> 10;
            let used_kib = self.memory.used() >> 10;
            let limit_kib = self.memory.limit() >> 10;
            let is_evicted = handle.evict();
            if is_evicted {
                let why = if unread > stall_timeout { " and the client is not reading its responses" } else { "" };
                let what = format_args!(
                    "it uses {own_kib} KiB of memory{why}; all connections together use {used_kib} of {limit_kib} KiB \
                     (clientMemoryLimitInKb)"
                );
                self.refusals.add(handle.remote, Reason::TooMuchMemory, what);
            }
        }
    }

    /// The connections in the order in which to close them: stalled ones first, then by memory.
    fn worst_first(&self, stall_timeout: Duration) -> Vec<LargeConn> {
        let now = Instant::now();
        let mut large = Vec::new();
        for handle in self.open.lock().values() {
            let outbox = handle.outbox.lock();
            let unread = outbox.unread_since.map_or(Duration::ZERO, |since| now.duration_since(since));
            let bytes = outbox.share.bytes() + outbox.usage().shared;
            if bytes > SMALL_USAGE_BYTES {
                large.push(LargeConn { unread, bytes, handle: handle.clone() });
            }
        }

        large.sort_unstable_by_key(|conn| Reverse((conn.unread > stall_timeout, conn.bytes)));
        large
    }

    /// Pauses the connections that have a session, until [`ClientConns::end_hold`].
    pub fn begin_hold(&self) {
        self.is_holding.store(true, Relaxed);
    }

    /// Whether the connections that have a session are paused.
    pub fn is_holding(&self) -> bool {
        self.is_holding.load(Relaxed)
    }

    /// Lets the paused connections go on.
    pub fn end_hold(&self) {
        let was_holding = self.is_holding.swap(false, Relaxed);
        if was_holding {
            for handle in self.open.lock().values() {
                handle.wake.notify_one();
            }
        }
    }

    /// Whether any connection has a session.
    pub fn has_sessions(&self) -> bool {
        self.open.lock().values().any(|handle| handle.session().is_some())
    }

    /// Closes all connections.
    pub fn close_all(&self, why: &CloseReason) {
        for handle in self.all() {
            handle.push(ToClient::Close(why.clone()));
        }
    }

    /// The open connections in the order of their ids.
    pub fn all(&self) -> Vec<Arc<ConnHandle>> {
        in_order_of_ids(self.open_with_ids())
    }

    /// The number of open connections.
    pub fn len(&self) -> usize {
        self.open.lock().len()
    }

    /// The sessions that were active since the last call.
    pub fn take_touched(&self) -> Vec<SessionId> {
        let open = self.open.lock();
        let mut touched = Vec::new();
        for handle in open.values() {
            let was_heard = handle.heard.swap(false, Relaxed);
            if was_heard && let Some(session) = handle.session() {
                touched.push(session);
            }
        }

        touched.sort_unstable();
        touched.dedup();
        touched
    }
}

/// The ids stand beside the handles, since reading thousands of handles would miss the CPU's cache each time.
fn in_order_of_ids(mut conns: Vec<(ClientConnId, Arc<ConnHandle>)>) -> Vec<Arc<ConnHandle>> {
    conns.sort_unstable_by_key(|(id, _)| *id);
    conns.into_iter().map(|(_, handle)| handle).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_protocol::wire::client::{EventKind, WatcherEvent};

    /// Takes the waiting messages, and returns their number.
    fn drain(link: &ConnHandle) -> usize {
        let mut inbox = MessageQueue::default();
        link.drain_into(&mut inbox);
        std::iter::from_fn(|| inbox.pop_front()).count()
    }

    fn own(own: usize) -> Usage {
        Usage { own, shared: 0 }
    }

    /// New connections, for which one event of this size waits.
    fn watchers_of(links: &ClientConns, count: usize, bytes: usize) -> Vec<Arc<ConnHandle>> {
        let open = |_| links.open(SocketAddr::from(([127, 0, 0, 1], 1)), Transport::Plain);
        let watchers: Vec<_> = (0..count).map(open).collect();
        let event = WatcherEvent { kind: EventKind::Created, path: "p".repeat(bytes).into() };
        let mut run = RunBuilder::default();
        run.add(Zxid(1), &watchers.iter().map(|link| (link.id, event.clone())).collect::<Vec<_>>());
        links.queue_events(Zxid(1), &mut run);
        watchers
    }

    fn event() -> ToClient {
        ToClient::Event(WatcherEvent { kind: EventKind::Created, path: "/a".into() })
    }

    #[test]
    fn connections_get_messages_and_report_active_sessions() {
        let links = ClientConns::default();
        let remote = SocketAddr::from(([127, 0, 0, 1], 1));
        let (a, b) = (links.open(remote, Transport::Plain), links.open(remote, Transport::Plain));
        assert_ne!(a.id, b.id);
        assert!(links.queue(a.id, event()));
        assert_eq!((drain(&a), drain(&b)), (1, 0));
        a.heard();
        assert_eq!(links.take_touched(), [], "no session yet");
        a.set_session(SessionId(7));
        a.heard();
        assert_eq!((links.take_touched(), links.take_touched()), (vec![SessionId(7)], vec![]));
        links.close(a.id);
        assert!(!links.queue(a.id, event()), "it is gone");
        links.close_all(&CloseReason::NotServing);
        assert_eq!((drain(&a), drain(&b), links.len()), (0, 1, 1));
    }

    #[test]
    fn events_count_once_until_their_last_watcher_has_them() {
        let links = ClientConns::new(2 << 20);
        let watchers = watchers_of(&links, 60, 1 << 20);
        for link in watchers {
            assert!(!link.is_evicted() && links.memory.used() > 1 << 20);
            drain(&link);
        }
        assert_eq!(links.memory.used(), 0);
    }

    #[test]
    fn no_client_is_closed_for_the_events_of_one_that_is_ending() {
        let links = ClientConns::new(2 << 20);
        let (slow, mut inbox) = (watchers_of(&links, 1, 3 << 19).remove(0), MessageQueue::default());
        slow.drain_into(&mut inbox);
        let other = watchers_of(&links, 1, 1 << 19).remove(0);
        assert!(slow.is_evicted() && !other.is_evicted());

        let used = links.memory.used();
        drop(inbox);
        links.close(slow.id);
        assert!((1 << 19..=used).contains(&links.memory.used()));
    }

    #[test]
    fn stalled_connections_with_much_memory_are_closed_first() {
        const MIB: usize = 1 << 20;
        let links = ClientConns::new(10 * MIB);
        let remote = SocketAddr::from(([127, 0, 0, 1], 1));
        let long_ago = Instant::now().checked_sub(2 * STALL_TIMEOUT);
        let open = |bytes: usize, unread_since| {
            let link = links.open(remote, Transport::Plain);
            link.holds(own(bytes), unread_since);
            link
        };
        let reads = open(4 * MIB, Some(Instant::now()));
        let (little, more) = (open(MIB / 2, long_ago), open(MIB, long_ago));
        let evicted = || [&reads, &little, &more].map(|link| link.is_evicted());
        links.relieve();
        assert_eq!(evicted(), [false, false, true], "half of the limit is enough then");
        assert_eq!(links.memory.used(), 4 * MIB + MIB / 2);
        reads.holds(own(11 * MIB), None);
        links.queue(little.id, event());
        assert_eq!(evicted(), [true, true, true], "the limit holds for all");
        assert!(drain(&more) == 1 && links.memory.used() == 0, "only a Close is left");
        links.close(reads.id);
        reads.holds(own(MIB), None);
        assert_eq!(links.memory.used(), 0, "what is gone does not count any more");
    }

    #[tokio::test]
    async fn a_connection_is_woken_once_after_a_batch() {
        let links = ClientConns::default();
        let link = links.open(SocketAddr::from(([127, 0, 0, 1], 1)), Transport::Plain);
        let is_woken = async || tokio::time::timeout(Duration::ZERO, link.woken()).await.is_ok();
        for _ in 0..2 {
            assert!(links.queue(link.id, event()) && links.queue(link.id, event()));
            assert!(!is_woken().await);
            links.wake_queued();
            assert!(is_woken().await && !is_woken().await);
            assert_eq!(drain(&link), 2);
        }
        while link.backlog() < WAKE_BYTES {
            assert!(!is_woken().await);
            links.queue(link.id, event());
        }
        assert!(is_woken().await, "much data doesn't wait for the end of the batch");
        drain(&link);
        // A connection that waits for a slow client doesn't take its messages, but it has to notice its end.
        for message in [event(), ToClient::Close(CloseReason::NotServing)] {
            links.queue(link.id, message);
            links.wake_queued();
            assert!(is_woken().await);
        }
    }

    #[test]
    fn a_closed_connection_is_marked_at_once() {
        let links = ClientConns::default();
        let link = links.open(SocketAddr::from(([127, 0, 0, 1], 1)), Transport::Plain);
        link.push(event());
        assert!(!link.is_ended());
        link.push(ToClient::Close(CloseReason::NotServing));
        assert!(link.is_ended());
        assert_eq!(drain(&link), 2);
    }

    #[test]
    fn the_connection_of_a_word_is_no_client() {
        let conns = ClientConns::new(usize::MAX);
        let [client, word] = [1, 2].map(|port| conns.open(SocketAddr::from(([127, 0, 0, 1], port)), Transport::Plain));
        conns.count_word(&word);
        assert_eq!((conns.len(), conns.clients()), (2, 1));

        conns.close(word.id);
        assert_eq!(conns.clients(), 1);
        conns.close(client.id);
        assert_eq!(conns.clients(), 0);
    }
}
