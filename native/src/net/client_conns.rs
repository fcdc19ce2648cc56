//! The open client connections. The owner thread and the shared tree send messages to them through this module.

use super::conn_stats::ConnStats;
use super::memory::{Memory, Pressure, Share};
use foldhash::fast::RandomState;
use parking_lot::Mutex;
use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tracing::warn;
use zebu_core::client_conn::Message;
use zebu_core::effect::{CloseReason, ToClient};
use zebu_core::id::{ClientConnId, SessionId};
use zebu_core::wire::client::Response;

/// The most bytes that may wait for a connection. Above this limit it is closed, since its client does not read. The
/// connection's task may hold as many again.
pub const OUTBOX_MAX: usize = 32 << 20;

/// A connection is woken at once when this many bytes wait for it. Otherwise the events of one batch could exceed
/// [`OUTBOX_MAX`] before it has had a chance to send them.
const WAKE_BYTES: usize = 64 << 10;

/// The longest empty list of messages that is kept for a connection.
pub const MESSAGES_KEPT: usize = 32;

/// A client that hardly reads anything for this long counts as stalled.
const STALL_TIMEOUT: Duration = Duration::from_secs(1);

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
    messages: VecDeque<Message>,
    bytes: usize,
    /// Bytes that the connection's task holds in addition.
    held: usize,
    /// Since when the client has hardly read anything.
    unread_since: Option<Instant>,
    /// This connection's part of the memory of all connections.
    share: Share,
    /// The connection has ended or must end, so no more messages are stored.
    is_closed: bool,
}

impl Outbox {
    fn count(&mut self, memory: &Memory) {
        let bytes = if self.is_closed { 0 } else { self.bytes + self.held };
        self.share.set(memory, bytes);
    }

    fn close(&mut self, memory: &Memory) {
        (self.is_closed, self.messages, self.bytes) = (true, VecDeque::new(), 0);
        self.count(memory);
    }
}

/// The memory of a message. The content of a reply to a write is not included, since the number of requests is limited
/// (see `PENDING_MAX`).
pub fn size(msg: &Message) -> usize {
    let content = match &msg.content {
        ToClient::Event(event) => event.path.len(),
        ToClient::Reply { outcome: Ok(Response::Data(Some(data), _)), .. } => data.len(),
        _ => 0,
    };
    size_of::<Message>() + content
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
    overrun: AtomicBool,
    evicted: AtomicBool,
    ended: AtomicBool,
    /// 0 while there is no session.
    session: AtomicI64,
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
    pub fn push(&self, msg: impl Into<Message>) {
        self.queue(msg.into());
        self.wake.notify_one();
    }

    /// Adds a message, and returns whether the caller has to wake the connection. That is so for the first waiting
    /// message, since the connection takes all of them at once, and if the connection has to end.
    fn queue(&self, msg: Message) -> bool {
        let size = size(&msg);
        let ends = matches!(msg.content, ToClient::Close(_));
        if ends {
            self.ended.store(true, Relaxed);
        }
        let mut outbox = self.outbox.lock();
        if outbox.is_closed {
            return false;
        }
        if outbox.bytes + size > OUTBOX_MAX {
            self.overrun.store(true, Relaxed);
            self.cut_off(&mut outbox, CloseReason::BadRequest("the client does not read its watch events".into()));
            return true;
        }
        outbox.messages.push_back(msg);
        // Before any wake-up.
        self.has_messages.store(true, Relaxed);
        if outbox.bytes < WAKE_BYTES && outbox.bytes + size >= WAKE_BYTES {
            self.wake.notify_one();
        }
        outbox.bytes += size;
        outbox.count(&self.memory);
        outbox.messages.len() == 1 || ends
    }

    /// Ends the messages with a `Close`, because some are lost. The connection may be answering reads at this moment,
    /// and must not show a change whose event it never gets.
    fn cut_off(&self, outbox: &mut Outbox, why: CloseReason) {
        outbox.is_closed = true;
        outbox.count(&self.memory);
        outbox.messages.push_back(ToClient::Close(why).into());
        self.has_messages.store(true, Relaxed);
    }

    /// Takes all waiting messages.
    pub fn drain(&self) -> VecDeque<Message> {
        let mut messages = VecDeque::new();
        self.drain_into(&mut messages);
        messages
    }

    /// Appends all waiting messages to `inbox`, and returns their size in bytes.
    pub fn drain_into(&self, inbox: &mut VecDeque<Message>) -> usize {
        // A caller that must see a message was woken after the message was queued, or has taken the tree's lock since.
        if !self.has_messages.load(Relaxed) {
            return 0;
        }
        let mut outbox = self.outbox.lock();
        self.has_messages.store(false, Relaxed);
        if inbox.is_empty() {
            // The two lists take turns, so that none has to be allocated.
            let spare = std::mem::take(inbox);
            let spare = if spare.capacity() <= MESSAGES_KEPT { spare } else { VecDeque::new() };
            *inbox = std::mem::replace(&mut outbox.messages, spare);
        } else {
            inbox.extend(std::mem::take(&mut outbox.messages));
        }
        let bytes = std::mem::take(&mut outbox.bytes);
        outbox.count(&self.memory);
        bytes
    }

    /// Reports how many bytes the connection's task holds, and since when the client has hardly read anything.
    pub fn holds(&self, bytes: usize, unread_since: Option<Instant>) {
        let mut outbox = self.outbox.lock();
        (outbox.held, outbox.unread_since) = (bytes, unread_since);
        outbox.count(&self.memory);
    }

    /// Ends the connection because of its memory. False if it is already ending.
    fn evict(&self) -> bool {
        let mut outbox = self.outbox.lock();
        if outbox.is_closed {
            return false;
        }
        outbox.close(&self.memory);
        self.evicted.store(true, Relaxed);
        self.cut_off(&mut outbox, CloseReason::NotServing);
        self.wake.notify_one();
        true
    }

    /// Whether it must end because of its memory. This has already been logged.
    pub fn is_evicted(&self) -> bool {
        self.evicted.load(Relaxed)
    }

    /// Waits until there may be messages.
    pub async fn woken(&self) {
        self.wake.notified().await;
    }

    /// Whether a message was dropped, so that the connection has to be closed.
    pub fn is_overrun(&self) -> bool {
        self.overrun.load(Relaxed)
    }

    /// Whether the server has ended it. The message about it may still be waiting.
    pub fn is_ended(&self) -> bool {
        self.ended.load(Relaxed)
    }

    /// Its session, once there is one.
    pub fn session(&self) -> Option<SessionId> {
        Some(SessionId(self.session.load(Relaxed))).filter(|s| s.0 != 0)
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

/// All open client connections.
#[derive(Debug, Default)]
pub struct ClientConns {
    open: Mutex<HashMap<ClientConnId, Arc<ConnHandle>, RandomState>>,
    /// The connections that [`ClientConns::wake_queued`] has to wake.
    queued: Mutex<Vec<Arc<ConnHandle>>>,
    next: AtomicU64,
    memory: Arc<Memory>,
}

impl ClientConns {
    /// Creates an empty set whose connections may take `memory_limit` bytes in total.
    pub fn new(memory_limit: usize) -> ClientConns {
        ClientConns { memory: Arc::new(Memory::new(memory_limit)), ..ClientConns::default() }
    }

    /// Adds a new connection with a unique id.
    pub fn open(&self, remote: SocketAddr, transport: Transport) -> Arc<ConnHandle> {
        let link = Arc::new(ConnHandle {
            id: ClientConnId(self.next.fetch_add(1, Relaxed) + 1),
            remote,
            transport,
            outbox: Mutex::default(),
            has_messages: AtomicBool::new(false),
            memory: self.memory.clone(),
            wake: Notify::new(),
            overrun: AtomicBool::new(false),
            evicted: AtomicBool::new(false),
            ended: AtomicBool::new(false),
            session: AtomicI64::new(0),
            heard: AtomicBool::new(false),
            established: crate::clock::wall_millis(),
            stats: ConnStats::default(),
            pending: AtomicUsize::new(0),
        });
        self.open.lock().insert(link.id, link.clone());
        link
    }

    /// Removes a connection.
    pub fn close(&self, id: ClientConnId) {
        let link = self.open.lock().remove(&id);
        if let Some(link) = link {
            link.outbox.lock().close(&self.memory);
        }
    }

    /// Queues a message for a connection; false if it has ended. [`ClientConns::wake_queued`] must follow.
    pub fn queue(&self, id: ClientConnId, msg: impl Into<Message>) -> bool {
        let open = self.open.lock();
        let Some(link) = open.get(&id) else { return false };
        if link.queue(msg.into()) {
            self.queued.lock().push(link.clone());
        }
        drop(open);
        self.relieve_if_full();
        true
    }

    /// Wakes the connections that have got messages. After a whole batch, each sends its responses in one write.
    pub fn wake_queued(&self) {
        self.queued.lock().drain(..).for_each(|link| link.wake.notify_one());
    }

    /// Calls [`ClientConns::relieve`] if the memory limit is reached.
    pub fn relieve_if_full(&self) {
        if self.memory.pressure() == Pressure::Full {
            self.relieve();
        }
    }

    /// Closes connections that take much memory while all together take too much.
    pub fn relieve(&self) {
        loop {
            let pressure = self.memory.pressure();
            if pressure == Pressure::None {
                return;
            }
            let Some((is_stalled, bytes, link)) = self.worst().filter(|worst| worst.0 || pressure == Pressure::Full)
            else {
                return;
            };
            let [bytes, used, limit] = [bytes, self.memory.used(), self.memory.limit()].map(|bytes| bytes >> 10);
            if link.evict() {
                let why = if is_stalled { " and the client is not reading its responses" } else { "" };
                warn!(
                    "client {}: closing connection, it uses {bytes} KiB of memory{why}; all connections together use \
                     {used} of {limit} KiB (clientMemoryLimitInKb)",
                    link.remote
                );
            }
        }
    }

    /// The connection to close first: stalled ones come first, and among them the one with the most memory. Also returns
    /// whether it is stalled and its memory in bytes.
    fn worst(&self) -> Option<(bool, usize, Arc<ConnHandle>)> {
        let now = Instant::now();
        let open = self.open.lock();
        let all = open.values().map(|link| {
            let outbox = link.outbox.lock();
            let is_stalled = outbox.unread_since.is_some_and(|since| now.duration_since(since) > STALL_TIMEOUT);
            (is_stalled, outbox.share.bytes(), link)
        });
        let worst = all.filter(|(_, bytes, _)| *bytes > 0).max_by_key(|(is_stalled, bytes, _)| (*is_stalled, *bytes));
        worst.map(|(is_stalled, bytes, link)| (is_stalled, bytes, link.clone()))
    }

    /// Closes all connections.
    pub fn close_all(&self, why: &CloseReason) {
        for link in self.all() {
            link.push(ToClient::Close(why.clone()));
        }
    }

    /// The open connections in the order of their ids.
    pub fn all(&self) -> Vec<Arc<ConnHandle>> {
        let mut all: Vec<_> = self.open.lock().values().cloned().collect();
        all.sort_by_key(|l| l.id);
        all
    }

    /// The number of open connections.
    pub fn len(&self) -> usize {
        self.open.lock().len()
    }

    /// The sessions that were active since the last call.
    pub fn take_touched(&self) -> Vec<SessionId> {
        let open = self.open.lock();
        let mut touched: Vec<_> =
            open.values().filter(|l| l.heard.swap(false, Relaxed)).filter_map(|l| l.session()).collect();
        touched.sort_unstable();
        touched.dedup();
        touched
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::id::Zxid;
    use zebu_core::wire::client::{EventKind, WatcherEvent};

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
        assert_eq!((a.drain().len(), b.drain().len()), (1, 0));
        a.heard();
        assert_eq!(links.take_touched(), [], "no session yet");
        a.set_session(SessionId(7));
        a.heard();
        assert_eq!((links.take_touched(), links.take_touched()), (vec![SessionId(7)], vec![]));
        links.close(a.id);
        assert!(!links.queue(a.id, event()), "it is gone");
        links.close_all(&CloseReason::NotServing);
        assert_eq!((a.drain().len(), b.drain().len(), links.len()), (0, 1, 1));
    }

    #[test]
    fn messages_follow_those_in_the_inbox_and_long_lists_are_not_kept() {
        let links = ClientConns::default();
        let link = links.open(SocketAddr::from(([127, 0, 0, 1], 1)), Transport::Plain);
        let reply = |xid| ToClient::Reply { xid, zxid: Zxid(1), outcome: Ok(Response::Empty) };
        let mut inbox = VecDeque::new();
        for xids in [0..100, 100..102, 102..102] {
            xids.clone().for_each(|xid| link.push(reply(xid)));
            assert_eq!(link.drain_into(&mut inbox), xids.len() * size_of::<Message>());
        }
        assert!(inbox.drain(..).map(|msg| msg.content).eq((0..102).map(reply)));
        link.push(event());
        link.drain_into(&mut inbox);
        assert!(inbox.capacity().max(link.outbox.lock().messages.capacity()) <= MESSAGES_KEPT);
    }

    #[test]
    fn a_connection_is_overrun_when_too_many_bytes_wait() {
        let links = ClientConns::default();
        let remote = SocketAddr::from(([127, 0, 0, 1], 1));
        let of = |length: usize| {
            let path = "p".repeat(length).into();
            ToClient::Event(WatcherEvent { kind: EventKind::Created, path })
        };
        for length in [10, 1000, 1 << 20] {
            let link = links.open(remote, Transport::Plain);
            let each = size_of::<Message>() + length;
            let (event, fit) = (of(length), OUTBOX_MAX / each);
            (0..fit).for_each(|_| link.push(event.clone()));
            assert!(!link.is_overrun());
            link.push(event.clone());
            assert!(link.is_overrun());
            assert_eq!(link.drain().len(), fit + 1, "{length}: a Close follows");
            link.push(event);
            assert!(link.drain().is_empty(), "nothing may follow a lost event");
        }
    }

    #[test]
    fn stalled_connections_with_much_memory_are_closed_first() {
        const MIB: usize = 1 << 20;
        let links = ClientConns::new(10 * MIB);
        let remote = SocketAddr::from(([127, 0, 0, 1], 1));
        let long_ago = Instant::now().checked_sub(2 * STALL_TIMEOUT);
        let open = |bytes: usize, unread_since| {
            let link = links.open(remote, Transport::Plain);
            link.holds(bytes, unread_since);
            link
        };
        let reads = open(4 * MIB, Some(Instant::now()));
        let (little, more) = (open(MIB / 2, long_ago), open(MIB, long_ago));
        let evicted = || [&reads, &little, &more].map(|link| link.is_evicted());
        links.relieve();
        assert_eq!(evicted(), [false, false, true], "half of the limit is enough then");
        assert_eq!(links.memory.used(), 4 * MIB + MIB / 2);
        reads.holds(11 * MIB, None);
        links.queue(little.id, event());
        assert_eq!(evicted(), [true, true, true], "the limit holds for all");
        assert!(more.drain().len() == 1 && links.memory.used() == 0, "only a Close is left");
        links.close(reads.id);
        reads.holds(MIB, None);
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
            assert_eq!(link.drain().len(), 2);
        }
        while link.outbox.lock().bytes < WAKE_BYTES {
            assert!(!is_woken().await);
            links.queue(link.id, event());
        }
        assert!(is_woken().await, "much data doesn't wait for the end of the batch");
        link.drain();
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
        assert_eq!(link.drain().len(), 2);
    }
}
