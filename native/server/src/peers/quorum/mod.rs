//! The quorum port: packets between the leader and the learners, in order within a connection.
//!
//! The owner thread reads and writes packets itself, because waking another thread costs more than that. It writes all
//! packets of a connection in one call at the end of each batch, or earlier if they are many. If the socket does not
//! accept everything, a task sends the rest, and also all later packets until it has finished. Handshakes and
//! connections with TLS stay on the threads of the peers, so that the owner thread never encrypts.
//!
//! A separate thread ([`history`]) produces old transactions or a snapshot for a learner, as fast as they can be sent.

mod history;
mod log_stream;
mod retention;
#[cfg(test)]
mod tests;

use super::channel::{Channel, Reader, Writer};
use super::link_check;
use super::peer_listener::{PeerListener, PeerPort};
use super::peer_security::{PeerSecurity, expect_message, within};
use crate::config_file::{ServerLine, ZooCfg};
use crate::metrics::observers::Transport;
use crate::net::descriptors::share;
use crate::net::listen::{self, ListenError, Listener};
use crate::net::refusals::Refusals;
use crate::store::backlog::{DiskBacklog, Source};
use crate::store::live_snapshot::LiveSnapshot;
use crate::store::received::Receiving;
use crate::store::shared_tree::SharedTree;
use crate::support::addresses::IpPreference;
use crate::support::mailbox::{Mailbox, packet_weight};
use crate::support::memory_limit::usable_memory;
use crate::support::task;
use bytes::{Buf as _, Bytes, BytesMut};
use history::HistoryFiles;
use parking_lot::Mutex;
use retention::Retention;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};
use std::time::{Duration, Instant};
use tokio::net::tcp::OwnedWriteHalf;
use tokio::runtime::Handle;
use tokio::sync::mpsc::{Receiver, UnboundedReceiver, UnboundedSender, channel, unbounded_channel};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::sleep;
use tracing::{debug, info, warn};
use zebu_protocol::config::Membership;
use zebu_protocol::disk::names::Compression;
use zebu_protocol::disk::txn_log::MAX_ENTRY;
use zebu_protocol::effect::DropReason;
use zebu_protocol::id::{ConnId, ServerId, Zxid};
use zebu_protocol::input::Input;
use zebu_protocol::wire::peer::{Limits, PacketDecoder, PeerMsg, Sender};
use zebu_protocol::zab::sync::{HistoryFault, HistoryRequest};

/// The most bytes that may wait for a peer. Above this limit the peer does not read, and its connection is closed. The
/// transactions of a sync are not included. Neither are writes that clients are waiting for: the limits for clients apply
/// to those, and many large ones at once must not cost the leader its quorum.
const QUEUE_BYTES: usize = 64 << 20;

/// The same limit as a part of a small memory. A stalled peer must not take the room that is left above a full tree.
const QUEUE_PARTS_OF_MEMORY: usize = 16;

/// The size up to which messages are combined into one write.
const WRITE_BYTES: usize = 256 << 10;

/// A batch's messages are written at once when they reach this size. So they are still in the CPU's cache, and a large
/// batch doesn't need the writer task.
const EARLY_WRITE_BYTES: usize = 96 << 10;

/// The buffer size for received packets.
const READ_BYTES: usize = 128 << 10;

/// How long a learner waits after a snapshot that didn't fit. Each attempt costs its leader a whole snapshot.
const PAUSE_IF_FULL: Duration = Duration::from_secs(5);

/// From this size on, a snapshot is written to a file while it arrives.
const LARGE_SNAPSHOT: usize = 2 << 20;

/// The size of its further parts. Several wait for the disk, while a server with full memory still has its old tree.
const SNAPSHOT_PART: usize = 256 << 10;

/// The initial buffer size for the messages of a batch.
const TURN_BYTES: usize = 16 << 10;

/// How long a closed connection may take to deliver its last messages.
const LINGER: Duration = Duration::from_secs(5);

/// How often the core is informed about the progress of a long transfer.
const PROGRESS: Duration = Duration::from_secs(1);

/// The most open connections on the quorum port.
const MAX_CONNECTIONS: usize = 512;

/// The quorum transport of one server.
pub struct Quorum<Q> {
    shared: Arc<Shared<Q>>,
    listener: PeerListener,
    runtime: Handle,
    peers: Mutex<BTreeMap<ServerId, (String, u16)>>,
    connect_timeout: Duration,
    preference: IpPreference,
    files: HistoryFiles,
}

/// The state that all connections share.
struct Shared<Q> {
    me: ServerId,
    mailbox: Arc<Mailbox<Q>>,
    disk: Arc<DiskBacklog>,
    /// The runtime of the owner thread.
    owner: Handle,
    open: Mutex<BTreeMap<ConnId, Queue>>,
    next: AtomicU64,
    limits: Limits,
    /// Where and how a leader's large snapshot is written while it arrives. `None` to keep it in memory.
    large_snapshots: Option<(PathBuf, Compression)>,
    /// `clientMemoryLimitInKb` in bytes, which limits the requests that a learner forwards.
    client_memory: usize,
    /// How long a peer may give no sign of life. The core has shorter limits for peers that it knows.
    silence: Duration,
    security: Arc<PeerSecurity>,
    /// Connections with invalid packets. A scanner or a misdirected probe opens many.
    broken: Refusals,
}

/// A message to a connection's writer task.
enum Outgoing {
    Message(PeerMsg),
    /// Encoded messages that the socket has not accepted yet, and their number.
    Encoded(Bytes, usize),
    /// Transactions from the disk, in pieces.
    History(Receiver<Bytes>),
}

impl Outgoing {
    fn packets(&self) -> usize {
        match self {
            Outgoing::Encoded(_, count) => *count,
            Outgoing::Message(_) | Outgoing::History(_) => 1,
        }
    }

    fn weight(&self) -> usize {
        match self {
            Outgoing::Message(msg) => weight(msg),
            Outgoing::Encoded(bytes, _) => 64 + bytes.len(),
            // Only a few pieces are in memory at a time.
            Outgoing::History(_) => 64,
        }
    }
}

/// What a writer task has not written yet; 0 when it is idle.
#[derive(Default)]
struct Backlog {
    bytes: AtomicUsize,
    packets: AtomicUsize,
}

/// The send queue of a connection.
struct Queue {
    /// The socket, unless the connection uses TLS.
    socket: Option<Arc<OwnedWriteHalf>>,
    /// Encoded messages that the owner thread writes at the end of its batch.
    turn: BytesMut,
    packets_in_turn: usize,
    remote: Option<SocketAddr>,
    /// The queue of the writer task.
    messages: UnboundedSender<Outgoing>,
    backlog: Arc<Backlog>,
    limit: Limit,
    /// If the learner is in a long sync: it may still need the log after this transaction.
    needs_log_after: Option<Zxid>,
    /// Signals that the core has closed the connection.
    dropped: Arc<Notify>,
    /// Whether the socket stays open after the last message, until the peer has closed its side.
    awaits_peer: Arc<AtomicBool>,
}

/// How many bytes may wait for a peer.
#[derive(Debug)]
enum Limit {
    /// A fixed limit.
    Bytes(usize),
    /// No limit while the learner is syncing. Otherwise a learner with much to receive would be disconnected again and
    /// again.
    History,
}

impl Limit {
    /// Whether a message may be added to `waiting` bytes. `uncommitted` computes the size of all uncommitted transactions.
    fn admits(&mut self, waiting: usize, msg: &PeerMsg, uncommitted: impl FnOnce() -> usize) -> bool {
        match (&self, msg) {
            (_, PeerMsg::Diff { .. } | PeerMsg::Trunc { .. } | PeerMsg::Snap { .. }) => *self = Limit::History,
            // The sync ends here. What still waits is allowed in addition.
            (Limit::History, PeerMsg::NewLeader { .. }) => *self = Limit::Bytes(waiting.saturating_add(queue_bytes())),
            (Limit::History, _) => {}
            (Limit::Bytes(most), _) => return waiting <= *most || waiting - *most <= uncommitted(),
        }
        true
    }
}

fn queue_bytes() -> usize {
    QUEUE_BYTES.min(usable_memory() / QUEUE_PARTS_OF_MEMORY)
}

impl<Q: Send + 'static> Quorum<Q> {
    /// Opens the port. Must be called inside the runtime of the peers; `owner` is that of the owner thread.
    ///
    /// # Errors
    /// The port can't be opened.
    pub async fn start(
        cfg: &ZooCfg,
        own: &ServerLine,
        security: Arc<PeerSecurity>,
        mailbox: Arc<Mailbox<Q>>,
        disk: Arc<DiskBacklog>,
        owner: Handle,
    ) -> Result<Quorum<Q>, ListenError> {
        // Apache's servers send up to twice jute.maxbuffer.
        let field = cfg.max_buffer.saturating_mul(2);
        let core = cfg.core();
        let shared = Arc::new(Shared {
            me: cfg.id,
            broken: Refusals::new(),
            mailbox,
            disk,
            owner,
            open: Mutex::default(),
            next: AtomicU64::new(0),
            limits: Limits { field, snapshot: usable_memory() },
            // A replay needs the body itself.
            large_snapshots: cfg.recording.is_none().then(|| (cfg.data_dir.join("version-2"), cfg.storage.compression)),
            client_memory: cfg.limits.memory,
            silence: core.init_time().max(core.sync_time()),
            security,
        });
        let (accepting, slots) = (shared.clone(), Arc::new(Semaphore::new(share(MAX_CONNECTIONS))));
        let spawn = move |listener| task::spawn(accept(listener, accepting.clone(), slots.clone()));
        let listener = PeerListener::start(PeerPort::Quorum, cfg, own, spawn).await?;
        let runtime = Handle::current();
        let files = HistoryFiles {
            snapshots: cfg.data_dir.join("version-2"),
            logs: cfg.data_log_dir.join("version-2"),
            size_factor: cfg.storage.snapshot_size_factor,
        };
        let quorum = Quorum {
            shared,
            listener,
            runtime,
            peers: Mutex::default(),
            connect_timeout: cfg.timeouts.connect_timeout,
            preference: cfg.ip_preference,
            files,
        };
        quorum.members(&cfg.servers);
        Ok(quorum)
    }

    /// Moves the port if this server has another address now. Open connections stay.
    pub fn move_port(&self, members: &Membership, cfg: &ZooCfg) {
        self.listener.follow(members, cfg);
    }

    /// Updates the members.
    pub fn members(&self, servers: &BTreeMap<ServerId, ServerLine>) {
        self.peers.lock().extend(servers.iter().map(|(id, line)| (*id, (line.host.clone(), line.quorum_port))));
    }

    /// Connects to a peer's quorum port. The result is an input `Connected` or `DialFailed`.
    pub fn dial(&self, to: ServerId) {
        let Some((host, port)) = self.peers.lock().get(&to).cloned() else {
            self.shared.mailbox.push(Input::DialFailed { to });
            return;
        };
        let (shared, preference, limit) = (self.shared.clone(), self.preference, self.connect_timeout);
        self.runtime.spawn(task::boxed(async move {
            match preference.connect(&host, port, limit).await {
                Ok(stream) => {
                    listen::tune(&stream, shared.silence);
                    // Apache's leader opens its port before it loads its data, and only responds after that.
                    let opened = move |conn| Input::Connected { to, conn };
                    let why = match within(shared.silence, shared.security.connect(&host, stream, &[])).await {
                        Ok(channel) => match shared.start_serving(channel, Sender::Leader, opened, None) {
                            Ok(()) => return,
                            Err(why) => why.to_string(),
                        },
                        Err(why) => why.to_string(),
                    };
                    warn!("can't connect to the quorum port of server {to} at {host}:{port}: {why}");
                    shared.mailbox.push(Input::DialFailed { to });
                }
                Err(e) => {
                    debug!("can't connect to the quorum port of server {to} at {host}:{port}: {e}");
                    shared.mailbox.push(Input::DialFailed { to });
                }
            }
        }));
    }

    /// Queues a packet, which is sent at the latest with the next [`Quorum::flush`]. It is lost if the connection has ended.
    /// `uncommitted` computes the size of all uncommitted transactions.
    pub fn send(&self, conn: ConnId, msg: PeerMsg, uncommitted: impl FnOnce() -> usize) {
        let mut open = self.shared.open.lock();
        let Some(queue) = open.get_mut(&conn) else { return };
        let waiting = queue.backlog.bytes.load(Acquire);
        if !queue.limit.admits(waiting, &msg, uncommitted) {
            warn!(
                "quorum connection {conn}: closing it, the other server is not reading ({} MiB are waiting to be sent)",
                waiting >> 20
            );
            queue.dropped.notify_one();
            open.remove(&conn);
            drop(open);
            self.shared.mailbox.push(Input::Closed { conn });
            return;
        }

        queue.needs_log_after.take_if(|_| matches!(msg, PeerMsg::UpToDate));
        if waiting == 0 && queue.turn.len() + weight(&msg) <= WRITE_BYTES {
            msg.encode(&mut queue.turn);
            queue.packets_in_turn += 1;
            if queue.turn.len() >= EARLY_WRITE_BYTES {
                queue.write_turn();
            }
        } else {
            queue.hand_over_turn();
            queue.hand_over(Outgoing::Message(msg));
        }
    }

    /// Sends a learner transactions from the disk or a snapshot of `tree`, after all messages that are already queued.
    pub fn send_history(&self, conn: ConnId, request: HistoryRequest, tree: &SharedTree) {
        // It has to begin here: later, the tree may be that of another leader.
        let snapshot =
            matches!(request, HistoryRequest::Begin { snapshot: Some(_), .. }).then(|| LiveSnapshot::begin(tree));

        let mut open = self.shared.open.lock();
        let Some(queue) = open.get_mut(&conn) else { return };
        queue.limit = Limit::History;
        let (HistoryRequest::Begin { upto: after, .. } | HistoryRequest::Continue { after, .. }) = request;
        queue.needs_log_after = Some(after);
        queue.hand_over_turn();
        let (pieces, taken) = channel(history::PIECES);
        let (files, mailbox) = (self.files.clone(), self.shared.mailbox.clone());
        let thread = std::thread::Builder::new().name("zebu-history".into()).spawn(move || {
            history::send(&files, conn, request, snapshot, &pieces, &|input| mailbox.push(input));
        });
        match thread {
            Ok(_) => queue.hand_over(Outgoing::History(taken)),
            Err(error) => {
                warn!("quorum connection {conn}: can't start a thread to read transactions for the learner: {error}");
                self.shared.mailbox.push(Input::HistoryFailed { conn, why: HistoryFault::Interrupted });
            }
        }
    }

    /// The transaction after which learners may still need the log. `None` if none is in a long sync.
    pub fn log_needed_after(&self) -> Option<Zxid> {
        self.shared.open.lock().values().filter_map(|queue| queue.needs_log_after).min()
    }

    /// The peer's address and what waits for it, if the connection is open.
    pub fn transport(&self, conn: ConnId) -> Option<Transport> {
        self.shared.open.lock().get(&conn).map(|queue| Transport {
            remote_socket_address: queue.remote,
            queued_packets: queue.backlog.packets.load(Relaxed),
            queued_packets_size: queue.backlog.bytes.load(Relaxed),
        })
    }

    /// Sends all queued packets.
    pub fn flush(&self) {
        self.shared.open.lock().values_mut().filter(|queue| !queue.turn.is_empty()).for_each(Queue::write_turn);
    }

    /// Closes a connection after its queued messages.
    pub fn drop_conn(&self, conn: ConnId, why: &DropReason) {
        if let Some(mut queue) = self.shared.open.lock().remove(&conn) {
            queue.hand_over_turn();
            queue.awaits_peer.store(matches!(why, DropReason::RoleChanged), Release);
            queue.dropped.notify_one();
            match why {
                DropReason::RoleChanged | DropReason::Replaced => {
                    debug!("quorum connection {conn}: closing it: {why}")
                }
                DropReason::Violation(v) => warn!("quorum connection {conn}: closing it: {v}"),
                why => info!("quorum connection {conn}: closing it: {why}"),
            }
        }
    }
}

impl Queue {
    /// Writes the messages of the current batch. The writer task gets what the socket doesn't accept.
    fn write_turn(&mut self) {
        // The writer task finds the same error and reports it.
        let written = self.socket.as_ref().map_or(0, |socket| socket.try_write(&self.turn).unwrap_or(0));
        self.turn.advance(written);
        self.hand_over_turn();
        // Asking for more than is left moves to the start of the buffer, unless the writer task has a part of it.
        if !self.turn.try_reclaim(self.turn.capacity() + 1) {
            self.turn.reserve(TURN_BYTES);
        }
    }

    /// Gives a message to the writer task.
    fn hand_over(&self, outgoing: Outgoing) {
        self.backlog.bytes.fetch_add(outgoing.weight(), Relaxed);
        self.backlog.packets.fetch_add(outgoing.packets(), Relaxed);
        // If the writer task has ended, it has reported that.
        let _ = self.messages.send(outgoing);
    }

    /// Gives the messages of the current batch to the writer task.
    fn hand_over_turn(&mut self) {
        let packets = std::mem::take(&mut self.packets_in_turn);
        if !self.turn.is_empty() {
            let encoded = Outgoing::Encoded(self.turn.split().freeze(), packets);
            self.hand_over(encoded);
        }
    }
}

/// The approximate memory of a message.
fn weight(msg: &PeerMsg) -> usize {
    64 + packet_weight(msg)
}

async fn accept<Q: Send + 'static>(listener: Listener, shared: Arc<Shared<Q>>, slots: Arc<Semaphore>) {
    let refusals = Arc::new(Refusals::new());
    loop {
        let (stream, remote) = listen::accept(&listener, "quorum port").await;
        let refusals = refusals.clone();
        let refuse =
            move |why: String| refusals.log(format_args!("quorum port: refused connection from {remote}: {why}"));
        let Ok(slot) = slots.clone().try_acquire_owned() else {
            refuse(format!("{} connections are open", share(MAX_CONNECTIONS)));
            continue;
        };
        debug!("quorum port: accepted connection from {remote}");
        let shared = shared.clone();
        task::spawn(async move {
            listen::tune(&stream, shared.silence);
            let handshake = async {
                let Some(mut channel) = shared.security.accept(stream).await? else { return Ok(None) };
                shared.security.authenticate(&mut channel).await?;
                match link_check::answer(&mut channel, shared.me, &[]).await {
                    Ok(false) => Ok(Some(channel)),
                    // A learner may give up before its first packet.
                    Ok(true) | Err(_) => Ok(None),
                }
            };
            match within(shared.silence, handshake).await {
                Ok(Some(channel)) => {
                    let opened = |conn| Input::Accepted { conn };
                    if let Err(why) = shared.start_serving(channel, Sender::Learner, opened, Some(slot)) {
                        refuse(why.to_string());
                    }
                }
                Ok(None) => {}
                Err(why) => refuse(why.to_string()),
            }
        });
    }
}

impl<Q: Send + 'static> Shared<Q> {
    /// Starts the task of a connection, on the owner thread unless it uses TLS. `slot` is released when it ends.
    fn start_serving(
        self: &Arc<Self>,
        channel: Channel,
        other: Sender,
        opened: impl FnOnce(ConnId) -> Input + Send + 'static,
        slot: Option<OwnedSemaphorePermit>,
    ) -> std::io::Result<()> {
        let (channel, is_moved) = channel.move_to(&self.owner)?;
        let runtime = if is_moved { self.owner.clone() } else { Handle::current() };
        let shared = self.clone();
        runtime.spawn(task::boxed(async move {
            shared.serve(channel, other, opened).await;
            drop(slot);
        }));
        Ok(())
    }

    /// Runs a connection until it ends. `other` is the role of the peer.
    async fn serve(&self, channel: Channel, other: Sender, opened: impl FnOnce(ConnId) -> Input) {
        let conn = ConnId(self.next.fetch_add(1, Relaxed) + 1);
        let Channel { reader, writer, received, remote } = channel;
        let (messages, queue) = unbounded_channel();
        let backlog = Arc::<Backlog>::default();
        let dropped = Arc::new(Notify::new());
        let awaits_peer = Arc::new(AtomicBool::new(false));
        let limit = Limit::Bytes(match other {
            Sender::Learner => queue_bytes(),
            Sender::Leader => queue_bytes().saturating_add(self.client_memory),
        });
        let opening = Queue {
            socket: writer.socket(),
            turn: BytesMut::new(),
            messages,
            backlog: backlog.clone(),
            packets_in_turn: 0,
            remote,
            limit,
            needs_log_after: None,
            dropped: dropped.clone(),
            awaits_peer: awaits_peer.clone(),
        };
        self.open.lock().insert(conn, opening);
        self.mailbox.push(opened(conn));
        let remote = remote.map_or("?".into(), |a| a.to_string());
        let progress = || self.mailbox.push(Input::Progress { conn });
        // The last packet of a leader can be the commit that names its successor, so neither side may lose it.
        let sending = async {
            match send(queue, writer, &backlog, &progress).await {
                // A packet that reaches a closed socket resets the connection, which discards what is not sent yet.
                Ok(()) if awaits_peer.load(Acquire) => {}
                Ok(()) => return,
                // What the peer sent before it closed the connection can still be read.
                Err(why) => debug!("quorum connection {conn} with {remote}: {why}"),
            }
            sleep(LINGER).await;
        };
        tokio::select! {
            ended = self.receive(conn, reader, received, other) => match ended {
                Ok(()) => debug!("quorum connection {conn} with {remote} ended"),
                Err(why) => self.broken.log(format_args!("quorum connection {conn} with {remote}: closing it: {why}")),
            },
            () = sending => {}
            () = async { dropped.notified().await; sleep(LINGER).await } => {}
        }
        self.open.lock().remove(&conn);
        self.mailbox.push(Input::Closed { conn });
    }

    /// A learner forwards client requests, so the limit of client frames applies. A leader's transaction may be larger, since
    /// it may list all ephemeral znodes of a session.
    fn limits_for(&self, sender: Sender) -> Limits {
        match sender {
            Sender::Learner => self.limits,
            Sender::Leader => Limits { field: self.limits.field.max(MAX_ENTRY), ..self.limits },
        }
    }

    /// The body of a SNAP for the core: `rest` itself, or the reference to a file.
    async fn end_snapshot(&self, receiving: Option<Receiving>, rest: Bytes) -> Result<Bytes, String> {
        let Some(receiving) = receiving else { return Ok(rest) };
        match receiving.finish(rest).await {
            Ok(body) => Ok(body),
            Err(failure) if failure.is_full() => {
                // The old files are unchanged, and the new one is removed.
                warn!(
                    "the leader's snapshot doesn't fit: {failure}. Enlarge the disk or free some space; trying again \
                     in {} s",
                    PAUSE_IF_FULL.as_secs()
                );
                tokio::time::sleep(PAUSE_IF_FULL).await;
                Err("the leader's snapshot doesn't fit on the disk".into())
            }
            Err(failure) => {
                let what = format!("{failure} ({})", failure.advice());
                self.mailbox.push(Input::StorageFailed { what: what.clone() });
                Err(what)
            }
        }
    }

    async fn receive(&self, conn: ConnId, mut read: Reader, mut buf: BytesMut, other: Sender) -> Result<(), String> {
        let mut decoder = PacketDecoder::new(other, self.limits_for(other));
        let source = match other {
            Sender::Leader => Source::Leader,
            Sender::Learner => Source::Learner,
        };
        let mut is_first = true;
        let (mut packets, mut retention) = (Vec::new(), Retention::default());
        let (mut reported, mut receiving) = (Instant::now(), None);
        loop {
            if is_first && !buf.is_empty() {
                is_first = false;
                expect_message(&buf).map_err(|e| e.to_string())?;
            }
            let malformed = loop {
                match decoder.next(&mut buf) {
                    Ok(Some(PeerMsg::Snap { zxid, body })) => {
                        let body = self.end_snapshot(receiving.take(), body).await?;
                        packets.push(Input::Packet { conn, msg: PeerMsg::Snap { zxid, body } });
                    }
                    Ok(Some(msg)) => packets.push(Input::Packet { conn, msg }),
                    Ok(None) => break None,
                    Err(e) => break Some(e.to_string()),
                }
            };
            if !packets.is_empty() {
                retention.detach(&mut packets, &mut buf);
                let proposed = packets.iter().map(proposed_bytes).sum();
                self.mailbox.push_all(packets.drain(..));
                self.disk.pace(proposed).await;
                self.mailbox.room().await;
                self.disk.room_for(source).await;
                reported = Instant::now();
            } else if reported.elapsed() >= PROGRESS {
                // A snapshot, which is a single packet.
                self.mailbox.push(Input::Progress { conn });
                reported = Instant::now();
            }
            if let Some(why) = malformed {
                return Err(why);
            }
            let part_bytes = if receiving.is_some() { SNAPSHOT_PART } else { LARGE_SNAPSHOT };
            if let Some((dir, compression)) = self.large_snapshots.as_ref().filter(|_| buf.len() >= part_bytes)
                && let Some(part) = decoder.take_snapshot_part(&mut buf)
            {
                receiving.get_or_insert_with(|| Receiving::begin(dir, *compression, conn)).add(part).await;
            }
            if buf.capacity() - buf.len() < READ_BYTES / 4 {
                buf.reserve(READ_BYTES);
            }
            match read.read_buf(&mut buf).await {
                Ok(0) if buf.is_empty() => return Ok(()),
                Ok(0) => return Err("the connection ended in the middle of a packet".into()),
                Ok(_) => {}
                Err(e) if e.kind() == std::io::ErrorKind::ConnectionReset => return Ok(()),
                Err(e) => return Err(e.to_string()),
            }
        }
    }
}

/// What a packet adds to a learner's log.
fn proposed_bytes(packet: &Input) -> usize {
    match packet {
        Input::Packet { msg: PeerMsg::Proposal { txn, .. } | PeerMsg::Inform { txn, .. }, .. } => txn.len(),
        _ => 0,
    }
}

/// Writes queued messages, as many as possible in one call, until the queue is closed or the socket fails. `progress` is
/// called during long writes.
async fn send(
    mut queue: UnboundedReceiver<Outgoing>,
    mut writer: Writer,
    backlog: &Backlog,
    progress: &(dyn Fn() + Sync),
) -> std::io::Result<()> {
    let mut buf = BytesMut::new();
    while let Some(first) = queue.recv().await {
        let mut next = Some(first);
        let (mut taken, mut packets) = (0, 0);
        let mut reported = Instant::now();
        while let Some(outgoing) = next {
            taken += outgoing.weight();
            packets += outgoing.packets();
            match outgoing {
                Outgoing::Message(msg) => msg.encode(&mut buf),
                Outgoing::Encoded(bytes, _) => buf.extend_from_slice(&bytes),
                Outgoing::History(mut pieces) => {
                    write(&mut writer, &mut buf, &mut reported, progress).await?;
                    while let Some(mut piece) = pieces.recv().await {
                        write(&mut writer, &mut piece, &mut reported, progress).await?;
                    }
                }
            }
            next = if buf.len() < WRITE_BYTES { queue.try_recv().ok() } else { None };
        }
        write(&mut writer, &mut buf, &mut reported, progress).await?;
        // Only now may the owner thread write again.
        backlog.bytes.fetch_sub(taken, Release);
        backlog.packets.fetch_sub(packets, Relaxed);
        buf = BytesMut::new();
    }
    writer.close().await
}

async fn write(
    writer: &mut Writer,
    buf: &mut (impl bytes::Buf + AsRef<[u8]>),
    reported: &mut Instant,
    progress: &(dyn Fn() + Sync),
) -> std::io::Result<()> {
    while buf.has_remaining() {
        let written = writer.write(buf.as_ref()).await?;
        buf.advance(written);
        if reported.elapsed() >= PROGRESS {
            *reported = Instant::now();
            progress();
        }
    }
    Ok(())
}
