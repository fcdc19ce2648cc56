//! The quorum port: packets between the leader and the learners, in order within a connection.
//!
//! The owner thread, which runs the core, reads and writes packets itself, because waking another thread costs more
//! than that. It writes all packets of a connection in one call at the end of each batch of inputs, or earlier if they
//! are many. If the socket does not accept everything, a task sends the rest, and also all later packets until it has
//! finished. Handshakes and connections with TLS stay on the threads `zebu-peers`, so that the owner thread never
//! encrypts.
//!
//! A separate thread ([`history`]) produces old transactions or a snapshot for a learner, as fast as they can be sent.

mod history;
mod log_stream;
mod receive;
mod redials;
mod retention;
mod send_queue;
#[cfg(test)]
mod tests;

use super::channel::Channel;
use super::link_check;
use super::peer_listener::{PeerListener, PeerPort};
use super::peer_security::{HandshakeError, PeerSecurity, within};
use crate::config_file::{ServerLine, ZooCfg};
use crate::metrics::observers::QuorumStatistics;
use crate::net::descriptors::share;
use crate::net::listen::{self, ListenError, Listener};
use crate::net::refusals::Refusals;
use crate::store::live_snapshot::LiveSnapshot;
use crate::store::manifest::keeper::ManifestKeeper;
use crate::store::shared_tree::SharedTree;
use crate::store::thread::backlog::DiskBacklog;
use crate::support::addresses::IpPreference;
use crate::support::mailbox::Mailbox;
use crate::support::memory_limit::usable_memory;
use crate::support::task;
use bytes::BytesMut;
use history::HistoryFiles;
use parking_lot::Mutex;
use redials::Redials;
use send_queue::{Backlog, Outgoing, QueueLimit, SendQueue, max_queue_bytes, send};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::{Duration, Instant};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::mpsc::{channel, unbounded_channel};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::sleep;
use tracing::{debug, info, warn};
use zebu_protocol::config::Membership;
use zebu_protocol::disk::names::Compression;
use zebu_protocol::effect::DropReason;
use zebu_protocol::id::{ConnId, ServerId, Zxid};
use zebu_protocol::input::Input;
use zebu_protocol::wire::peer::{Limits, PeerMsg, Sender};
use zebu_protocol::zab::sync::{HistoryFault, HistoryRequest};

/// How long a closed connection may take to deliver its last messages.
const LINGER: Duration = Duration::from_secs(5);

/// How often the core is informed about the progress of a long transfer.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

/// The most open connections on the quorum port.
const MAX_CONNECTIONS: usize = 512;

/// The quorum transport of one server. `Q` is the type of the other requests in the owner thread's mailbox, which this
/// module doesn't use.
pub struct Quorum<Q> {
    shared: Arc<Connections<Q>>,
    listener: PeerListener,
    runtime: Handle,
    peers: Mutex<BTreeMap<ServerId, (String, u16)>>,
    connect_timeout: Duration,
    preference: IpPreference,
    files: HistoryFiles,
}

/// The state that all connections share.
struct Connections<Q> {
    me: ServerId,
    mailbox: Arc<Mailbox<Q>>,
    disk: Arc<DiskBacklog>,
    /// The runtime of the owner thread.
    owner: Handle,
    open: Mutex<BTreeMap<ConnId, SendQueue>>,
    next: AtomicU64,
    limits: Limits,
    /// Where and how a leader's large snapshot is written while it arrives. `None` to keep it in memory.
    large_snapshots: Option<(PathBuf, Compression)>,
    /// `clientMemoryLimitInKb` in bytes, which limits the requests that a learner forwards.
    client_memory: usize,
    /// How long a peer may give no sign of life. The core has shorter limits for peers that it knows.
    silence: Duration,
    security: Arc<PeerSecurity>,
    /// Limits how often connections with invalid packets are logged. A port scanner or a misdirected health check opens
    /// many.
    broken: Refusals,
    redials: Mutex<Redials>,
    /// Limits the warnings about a loop of connections.
    looping: Refusals,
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
        manifest: Arc<ManifestKeeper>,
        owner: Handle,
    ) -> Result<Quorum<Q>, ListenError> {
        // Apache's servers send up to twice jute.maxbuffer.
        let field = cfg.max_buffer.saturating_mul(2);
        let core = cfg.core();
        let large_snapshots = match cfg.recording {
            // A replay needs the body itself.
            Some(_) => None,
            None => Some((cfg.data_dir.join("version-2"), cfg.storage.compression)),
        };
        let shared = Arc::new(Connections {
            me: cfg.id,
            broken: Refusals::new(),
            redials: Mutex::default(),
            looping: Refusals::new(),
            mailbox,
            disk,
            owner,
            open: Mutex::default(),
            next: AtomicU64::new(0),
            limits: Limits { field, snapshot: usable_memory() },
            large_snapshots,
            client_memory: cfg.limits.memory,
            silence: core.init_time().max(core.sync_time()),
            security,
        });

        let accepting = shared.clone();
        let slots = Arc::new(Semaphore::new(share(MAX_CONNECTIONS)));
        let spawn = move |listener| task::spawn(accept(listener, accepting.clone(), slots.clone()));
        let listener = PeerListener::start(PeerPort::Quorum, cfg, own, spawn).await?;

        let runtime = Handle::current();
        let files = HistoryFiles { manifest, size_factor: cfg.storage.snapshot_size_factor };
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

        let shared = self.shared.clone();
        let preference = self.preference;
        let limit = self.connect_timeout;
        self.runtime.spawn(task::boxed(async move {
            shared.pause_if_looping(to, limit).await;
            let stream = match preference.connect(&host, port, limit).await {
                Ok(stream) => stream,
                Err(e) => {
                    debug!("can't connect to the quorum port of server {to} at {host}:{port}: {e}");
                    shared.mailbox.push(Input::DialFailed { to });
                    return;
                }
            };
            if let Err(why) = shared.open_to_leader(to, &host, stream).await {
                warn!("can't connect to the quorum port of server {to} at {host}:{port}: {why}");
                shared.mailbox.push(Input::DialFailed { to });
            }
        }));
    }

    /// Queues a packet, which is sent at the latest with the next [`Quorum::flush`]. It is lost if the connection has ended.
    /// `uncommitted` computes the size of all uncommitted transactions.
    pub fn send(&self, conn: ConnId, msg: PeerMsg, uncommitted: impl FnOnce() -> usize) {
        // A learner sends this once, in answer to the leader's first packet.
        if matches!(msg, PeerMsg::AckEpoch { .. }) {
            self.shared.redials.lock().admitted(Instant::now());
        }

        let mut open = self.shared.open.lock();
        let Some(queue) = open.get_mut(&conn) else { return };
        let waiting = queue.backlog.bytes.load(Acquire);
        let is_admitted = queue.limit.admits(waiting, &msg, uncommitted);
        if !is_admitted {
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

        queue.push(msg, waiting);
    }

    /// Sends a learner transactions from the disk or a snapshot of `tree`, after all messages that are already queued.
    pub fn send_history(&self, conn: ConnId, request: HistoryRequest, tree: &SharedTree) {
        // The snapshot has to begin here, on the owner thread. When the other thread starts, the tree may already be
        // that of another leader.
        let snapshot = match request {
            HistoryRequest::Begin { snapshot: Some(_), .. } => Some(LiveSnapshot::begin(tree)),
            HistoryRequest::Begin { snapshot: None, .. } | HistoryRequest::Continue { .. } => None,
        };

        let mut open = self.shared.open.lock();
        let Some(queue) = open.get_mut(&conn) else { return };
        queue.limit = QueueLimit::History;
        queue.needs_log_after = match request {
            HistoryRequest::Begin { upto, .. } => Some(upto),
            HistoryRequest::Continue { after, .. } => Some(after),
        };
        queue.hand_over_turn();

        let (pieces, taken) = channel(history::MAX_WAITING_PIECES);
        let files = self.files.clone();
        let mailbox = self.shared.mailbox.clone();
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

    /// The transaction after which learners may still need the log. `None` if no learner is in a *long sync*, which
    /// lasts from `send_history` until UPTODATE.
    pub fn log_needed_after(&self) -> Option<Zxid> {
        self.shared.open.lock().values().filter_map(|queue| queue.needs_log_after).min()
    }

    /// The peer's address and what waits for it, if the connection is open.
    pub fn transport(&self, conn: ConnId) -> Option<QuorumStatistics> {
        self.shared.open.lock().get(&conn).map(|queue| QuorumStatistics {
            remote_socket_address: queue.remote,
            queued_packets: queue.backlog.packets.load(Relaxed),
            queued_packets_size: queue.backlog.bytes.load(Relaxed),
        })
    }

    /// Sends all queued packets.
    pub fn flush(&self) {
        for queue in self.shared.open.lock().values_mut() {
            if !queue.turn.is_empty() {
                queue.write_turn();
            }
        }
    }

    /// Closes a connection after its queued messages.
    pub fn drop_conn(&self, conn: ConnId, why: &DropReason) {
        let mut open = self.shared.open.lock();
        let Some(mut queue) = open.remove(&conn) else { return };
        queue.hand_over_turn();
        queue.awaits_peer.store(matches!(why, DropReason::RoleChanged), Release);
        queue.dropped.notify_one();

        match why {
            DropReason::RoleChanged | DropReason::Replaced => debug!("quorum connection {conn}: closing it: {why}"),
            DropReason::Violation(violation) => warn!("quorum connection {conn}: closing it: {violation}"),
            why => info!("quorum connection {conn}: closing it: {why}"),
        }
    }
}

async fn accept<Q: Send + 'static>(listener: Listener, shared: Arc<Connections<Q>>, slots: Arc<Semaphore>) {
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
            match within(shared.silence, shared.greet_learner(stream)).await {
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

impl<Q: Send + 'static> Connections<Q> {
    /// Performs the handshake on a connection that this server has opened, and starts its task.
    async fn open_to_leader(
        self: &Arc<Self>,
        to: ServerId,
        host: &str,
        stream: TcpStream,
    ) -> Result<(), HandshakeError> {
        listen::tune(&stream, self.silence);
        // Apache's leader opens its port before it loads its data, and only responds after that.
        let channel = within(self.silence, self.security.connect(to, host, stream, &[])).await?;

        let opened = move |conn| Input::Connected { to, conn };
        self.start_serving(channel, Sender::Leader, opened, None)?;
        Ok(())
    }

    /// `limit` is the time that a connection may take.
    async fn pause_if_looping(&self, leader: ServerId, limit: Duration) {
        let must_pause = self.redials.lock().must_pause(leader, Instant::now());
        if !must_pause {
            return;
        }

        self.looping.log(format_args!(
            "server {leader} drops this server again and again; connecting more slowly. Check whether another server also \
             has {} in its myid",
            self.me
        ));
        // With short timeouts, the core must not give up meanwhile.
        sleep(redials::PAUSE.min(limit / 4)).await;
    }

    /// Performs the handshake on an accepted connection. `None` if the connection was only a check of the link, or has
    /// ended.
    async fn greet_learner(&self, stream: TcpStream) -> Result<Option<Channel>, HandshakeError> {
        let Some(mut channel) = self.security.accept(stream).await? else { return Ok(None) };
        self.security.authenticate(&mut channel).await?;

        match link_check::answer(&mut channel, self.me, &[]).await {
            Ok(was_check) if !was_check => Ok(Some(channel)),
            // A learner may give up before its first packet.
            Ok(_) | Err(_) => Ok(None),
        }
    }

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
        let limit = QueueLimit::Bytes(match other {
            Sender::Learner => max_queue_bytes(),
            Sender::Leader => max_queue_bytes().saturating_add(self.client_memory),
        });
        let opening = SendQueue {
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

        let remote = remote.map_or("?".into(), |address| address.to_string());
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
        let dropping = async {
            dropped.notified().await;
            sleep(LINGER).await;
        };
        tokio::select! {
            ended = self.receive(conn, reader, received, other) => match ended {
                Ok(()) => debug!("quorum connection {conn} with {remote} ended"),
                Err(why) => self.broken.log(format_args!("quorum connection {conn} with {remote}: closing it: {why}")),
            },
            () = sending => {}
            () = dropping => {}
        }

        self.open.lock().remove(&conn);
        self.mailbox.push(Input::Closed { conn });
    }
}
