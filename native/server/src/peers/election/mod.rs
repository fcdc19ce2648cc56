//! The election port. There is one connection per pair of servers, opened by the server with the larger id. If several
//! notifications wait for a peer, only the newest is sent.
//!
//! The core calls [`Election::notify`] and doesn't manage connections. A connection is opened when there is a notification
//! to send. If that fails, it is tried again with the next notification; during an election the core repeats them with
//! growing pauses. A new connection starts with the core's current notification, never with an old one: the peer may have
//! lost its disk, and old votes may come from a time without data.
//!
//! Terms in this folder:
//!
//! * A *peer* is another server.
//! * A *notification* is the message that carries a vote. An *inquiry* is a notification that only asks for the
//!   receiver's vote.
//! * To *call* a peer is to open a connection to it. A call to a server with a larger id only asks that server to *call
//!   back*.
//! * A caller *states* its own address in its first message. That may differ from its *listed* address, the one in this
//!   server's configuration.

mod address;
mod first_start;
mod peer;
mod reach;
mod stranger;
mod trailer;

pub use first_start::await_members;

use super::channel::Channel;
use super::link_check::{self, Link};
use super::peer_listener::{PeerListener, PeerPort};
use super::peer_security::{HandshakeError, PeerSecurity, expect_message};
use crate::config_file::{ServerLine, ZooCfg, bracketed};
use crate::net::descriptors::share;
use crate::net::listen::{self, ListenError, Listener};
use crate::net::refusals::Refusals;
use crate::support::host_names::HOST_NAMES;
use crate::support::task;
use address::ElectionAddress;
use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;
use peer::{Deliver, KEEPALIVE_TIMEOUT, Peer, Rules};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use stranger::MemberList;
use tokio::net::TcpStream;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::timeout;
use tracing::{debug, info};
use zebu_live::view::{ClientPorts, View};
use zebu_protocol::config::{MAX_ID, Membership};
use zebu_protocol::id::ServerId;
use zebu_protocol::input::Input;
use zebu_protocol::wire::notification::{InitialMessage, Notification};

/// The most connections that have not identified themselves yet.
const MAX_HANDSHAKES: usize = 64;

/// The initial buffer size of an accepted connection.
const FIRST_READ_BYTES: usize = 512;

/// The election transport of one server.
pub struct Election {
    me: ServerId,
    listener: PeerListener,
    peers: Arc<Peers>,
    deliver: Arc<Deliver>,
}

/// All known peers: the members, and other servers that have connected. The other servers may be former or future
/// members, or members of a newer configuration.
struct Peers {
    known: Mutex<BTreeMap<ServerId, PeerEntry>>,
    rules: Rules,
    deliver: Arc<Deliver>,
    runtime: tokio::runtime::Handle,
}

/// A peer and the task that connects to it.
struct PeerEntry {
    peer: Arc<Peer>,
    task: AbortHandle,
}

impl Peers {
    fn get(&self, id: ServerId) -> Option<Arc<Peer>> {
        self.known.lock().get(&id).map(|known| known.peer.clone())
    }

    /// Sets the addresses of the peers, and the one that this server states to them.
    fn update(&self, servers: &BTreeMap<ServerId, ServerLine>) {
        let address = |line: &ServerLine| ElectionAddress { host: line.host.clone(), port: line.election_port };
        *self.rules.members.lock() = MemberList(servers.iter().map(|(id, line)| (*id, address(line))).collect());

        for (id, line) in servers {
            if *id == self.rules.me {
                *self.rules.initial.lock() = initial_message(*id, line);
            } else {
                // Looks up the name in advance. An observer is hardly ever called, but its certificate is checked
                // against its name.
                HOST_NAMES.prepare(&line.host);
                self.put(*id, address(line));
            }
        }
    }

    /// Sets the configured address of a peer.
    fn put(&self, id: ServerId, address: ElectionAddress) {
        let mut known = self.known.lock();
        if known.get(&id).is_some_and(|known| known.peer.is_listed_at(&address)) {
            return;
        }

        let peer = Arc::new(Peer::new(id, address));
        let calling = peer.clone().run(self.rules.clone(), self.deliver.clone());
        let task = self.runtime.spawn(task::boxed(calling)).abort_handle();
        if let Some(old) = known.insert(id, PeerEntry { peer, task }) {
            old.task.abort();
            old.peer.end();
        }
    }

    /// The peer that has connected. `named` is the address that it has stated. As in Apache's server, an unknown server
    /// is accepted if it states an address, but its vote does not count. `None` for an unknown server without an
    /// address or with an invalid id.
    fn caller(&self, id: ServerId, named: Option<ElectionAddress>) -> Option<Arc<Peer>> {
        if let Some(peer) = self.get(id) {
            return Some(peer);
        }
        if !(0..=MAX_ID).contains(&id.0) {
            return None;
        }

        let address = named?;
        info!("election port: server {id} connected from {address}, but it is not in this server's configuration");
        self.put(id, address);
        self.get(id)
    }
}

impl Election {
    /// Opens the port and starts the tasks. Must be called inside the runtime. `deliver` receives the notifications of all
    /// peers and of this server itself.
    ///
    /// # Errors
    /// The port can't be opened, after the configured number of tries.
    pub async fn start(
        cfg: &ZooCfg,
        own: &ServerLine,
        security: Arc<PeerSecurity>,
        deliver: Arc<Deliver>,
    ) -> Result<Election, ListenError> {
        let rules = Rules {
            me: cfg.id,
            initial: Arc::new(Mutex::new(initial_message(cfg.id, own))),
            client_ports: client_ports(cfg),
            secrets: cfg.session_secrets.clone(),
            members: Arc::default(),
            connect_timeout: cfg.timeouts.connect_timeout,
            preference: cfg.ip_preference,
            handshake_timeout: cfg.timeouts.handshake_timeout,
            security,
        };
        let peers = Arc::new(Peers {
            known: Mutex::default(),
            rules,
            deliver: deliver.clone(),
            runtime: tokio::runtime::Handle::current(),
        });
        peers.update(&cfg.servers);

        let accepting = peers.clone();
        let spawn = move |listener| task::spawn(accept(listener, accepting.clone()));
        let listener = PeerListener::start(PeerPort::Election, cfg, own, spawn).await?;
        Ok(Election { me: cfg.id, listener, peers, deliver })
    }

    /// Moves the port if this server has another address now.
    pub fn move_port(&self, members: &Membership, cfg: &ZooCfg) {
        self.listener.follow(members, cfg);
    }

    /// Updates the members. Former members still get responses.
    pub fn members(&self, servers: &BTreeMap<ServerId, ServerLine>) {
        self.peers.rules.security.members(servers);
        self.peers.update(servers);
    }

    /// Sends a notification. It replaces a waiting one to the same server.
    pub fn notify(&self, to: ServerId, note: Notification) {
        if to == self.me {
            (self.deliver)(Input::Notification { from: to, notification: note });
            return;
        }
        if let Some(peer) = self.peers.get(to) {
            peer.notify(&note, &self.peers.rules);
        }
    }

    /// Connects to a peer without a notification for it.
    pub fn call(&self, id: ServerId) {
        if let Some(peer) = self.peers.get(id) {
            peer.call_now();
        }
    }

    /// Connects to a peer if it has no connection, and its port accepts one within `limit`. A peer that is down leaves no
    /// trace, and delays no other call.
    pub fn call_if_listening(&self, id: ServerId, limit: Duration) {
        let Some(peer) = self.peers.get(id).filter(|peer| !peer.is_connected()) else { return };
        let preference = self.peers.rules.preference;
        self.peers.runtime.spawn(task::boxed(async move { peer.call_if_listening(preference, limit).await }));
    }

    /// The host where a peer was reached, if it differs from the configured one.
    pub fn moved_to(&self, id: ServerId) -> Option<String> {
        self.peers.get(id)?.moved_to()
    }

    /// What the connections tell about a peer that the caller has found silent.
    pub(crate) fn why_silent(&self, id: ServerId) -> Option<String> {
        self.peers.get(id)?.why_silent()
    }

    /// A way to try the ports of the peers.
    pub fn link_check(&self) -> LinkCheck {
        LinkCheck(self.peers.clone())
    }
}

/// Tries whether other servers can be reached.
#[derive(Clone)]
pub struct LinkCheck(Arc<Peers>);

impl LinkCheck {
    /// Tries both ports of a peer. `None` if it can't be asked: it runs Apache's server or an older Zebu.
    pub async fn reaches(self, id: ServerId, quorum_port: u16) -> Option<Link> {
        self.0.get(id)?.check_link(quorum_port, &self.0.rules).await
    }

    /// Adds what is known about the peers to a view. This tries nothing.
    pub(crate) fn add_to(&self, view: &mut View) {
        for known in self.0.known.lock().values() {
            known.peer.add_to(view);
        }
    }
}

/// The client ports that a server tells the others, so that a command which knows one server can find them all.
pub(crate) fn client_ports(cfg: &ZooCfg) -> ClientPorts {
    let tls = match &cfg.secure {
        Some(secure) if secure.unified => secure.port.or(cfg.client_port),
        Some(secure) => secure.port,
        None => None,
    };
    ClientPorts { plain: cfg.client_port, tls }
}

/// The first message on a connection that this server opens.
fn initial_message(me: ServerId, own: &ServerLine) -> Bytes {
    let mut message = BytesMut::new();
    let address = format!("{}:{}", bracketed(&own.host), own.election_port);
    InitialMessage { server: me, addresses: vec![address] }.encode(&mut message);
    message.freeze()
}

/// Replaces all connections when a listener is closed, which happens when this server's address changes. Both kinds of
/// connection may be wrong then. A peer that has called is not told whom it has reached, and may have meant the server
/// that gets the address next. A peer that this server has called only knows the old address.
struct ReconnectOnClose(Arc<Peers>);

impl Drop for ReconnectOnClose {
    fn drop(&mut self) {
        for known in self.0.known.lock().values() {
            known.peer.reconnect();
        }
    }
}

async fn accept(listener: Listener, peers: Arc<Peers>) {
    let _reconnect = ReconnectOnClose(peers.clone());
    let mut handshakes = JoinSet::new();
    let most = share(MAX_HANDSHAKES);
    let refusals = Arc::new(Refusals::new());
    loop {
        let (stream, remote) = listen::accept(&listener, "election port").await;
        while handshakes.try_join_next().is_some() {}
        let refusals = refusals.clone();
        let reject =
            move |why: &str| refusals.log(format_args!("election port: rejected connection from {remote}: {why}"));
        if handshakes.len() >= most {
            reject(&format!("{most} other connections have not sent their server id yet"));
            continue;
        }

        let peers = peers.clone();
        handshakes.spawn(task::boxed(async move {
            match timeout(peers.rules.handshake_timeout, greet(stream, remote, &peers)).await {
                Ok(Ok(())) => {}
                Ok(Err(why)) => reject(&why),
                Err(_) => reject("it did not identify itself in time"),
            }
        }));
    }
}

/// Reads the peer's first message. Keeps the connection, or connects back if the peer has the smaller id.
async fn greet(stream: TcpStream, remote: SocketAddr, peers: &Peers) -> Result<(), String> {
    let rules = &peers.rules;
    listen::tune(&stream, KEEPALIVE_TIMEOUT);
    let Some(mut channel) = rules.security.accept(stream).await.map_err(|e| e.to_string())? else { return Ok(()) };
    channel.received.reserve(FIRST_READ_BYTES);
    let is_check = link_check::take_mark(&mut channel).await.map_err(|e| e.to_string())?;
    if is_check {
        return answer_check(channel, rules).await.map_err(|e| e.to_string());
    }

    let Some(initial) = read_initial_message(&mut channel).await? else { return Ok(()) };
    let from = initial.server;
    // Authenticate before anything changes. Otherwise an outsider could end the connection of a member, or give the
    // member another address.
    rules
        .security
        .authenticate(&mut channel)
        .await
        .map_err(|e| format!("it claims to be server {from}, but its authentication failed: {e}"))?;
    if from == rules.me {
        return Err(format!(
            "it claims to be server {from}, but that is this server's own id; do two servers have the same myid?"
        ));
    }

    let ip = remote.ip().to_canonical();
    let stated = || initial.addresses.iter().filter_map(|text| ElectionAddress::parse(text));
    let named = stated().find(|address| address.is_of_use(ip));
    // A new server that lists itself as 0.0.0.0 is only known by the address from which it calls.
    let calling =
        stated().find(ElectionAddress::is_wildcard).map(|address| ElectionAddress { host: ip.to_string(), ..address });
    let Some(peer) = peers.caller(from, named.clone().or(calling)) else {
        return Err(format!(
            "it claims to be server {from}, which is not in zoo.cfg, and its handshake has no usable address to \
             connect back to"
        ));
    };

    if from < rules.me {
        debug!(
            "election port: server {from} connected from {remote}; connecting back, since the server with the larger \
             id opens the connection"
        );
        peer.call_back(named);
        return Ok(());
    }

    let is_admitted = peer.admits(ip, named, rules).await;
    if !is_admitted {
        return Err(format!(
            "it claims to be server {from}, but a server with that id is already connected from another address; do \
             two servers have the same myid?"
        ));
    }
    debug!("election port: connected with server {from} at {remote}");
    peer.keep(channel, rules.clone(), peers.deliver.clone());
    Ok(())
}

/// Reads the message with the caller's id and address. `None` if the caller closes the connection without having sent
/// anything.
async fn read_initial_message(channel: &mut Channel) -> Result<Option<InitialMessage>, String> {
    let buf = &mut channel.received;
    loop {
        expect_message(buf).map_err(|e| e.to_string())?;
        if let Some(initial) = InitialMessage::decode(buf).map_err(|e| e.to_string())? {
            return Ok(Some(initial));
        }
        match channel.reader.read_buf(buf).await {
            Ok(0) if buf.is_empty() => return Ok(None),
            Ok(0) => return Err("the connection was closed during the handshake".into()),
            Ok(_) => {}
            Err(e) => return Err(e.to_string()),
        }
    }
}

async fn answer_check(mut channel: Channel, rules: &Rules) -> Result<(), HandshakeError> {
    rules.security.authenticate(&mut channel).await?;
    let members = rules.members.lock().encode();
    link_check::answer(&mut channel, rules.me, &members).await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use peer::{CALL_INTERVAL, STABLE_CONNECTION_AGE};
    use std::time::Duration;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;
    use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
    use tokio::time::sleep;
    use zebu_protocol::config::Ensemble;
    use zebu_protocol::id::{Epoch, Zxid};
    use zebu_protocol::wire::frame::split_frame;
    use zebu_protocol::wire::notification::{MAX_MESSAGE, ServerState, Vote};

    const TEST_TIMEOUT: Duration = Duration::from_secs(30);

    fn note(round: i64) -> Notification {
        let vote = Vote { epoch: Epoch(0), zxid: Zxid::ZERO, leader: ServerId(1) };
        Notification { state: ServerState::Looking, vote, round, version: 2, config: "version=0".into() }
    }

    /// The configuration of servers 1 to 3 on these ports.
    async fn config(id: i64, ports: [u16; 3]) -> ZooCfg {
        let dir = tempfile::tempdir().expect("a folder");
        std::fs::write(dir.path().join("myid"), id.to_string()).expect("written");
        let servers: String =
            (1..).zip(ports).map(|(n, port)| format!("server.{n}=127.0.0.1:{}:{port}\n", n + 1)).collect();
        let text = format!(
            "dataDir={}\nclientPort=1\ninitLimit=5\nsyncLimit=5\ncnxTimeout=2000\n{servers}",
            dir.path().display()
        );
        let file = dir.path().join("zoo.cfg");
        std::fs::write(&file, text).expect("written");
        ZooCfg::load(&file).expect("valid")
    }

    async fn free_ports() -> [u16; 3] {
        let mut held = Vec::new();
        for _ in 0..3 {
            held.push(TcpListener::bind("127.0.0.1:0").await.expect("a port"));
        }
        [0, 1, 2].map(|n: usize| held[n].local_addr().expect("bound").port())
    }

    type Heard = UnboundedReceiver<Input>;

    /// The current notification of the simulated core.
    type Says = Arc<Mutex<Notification>>;

    /// A transport with a simulated core, which sends its notification on new connections.
    struct Speaker {
        election: Arc<Election>,
        says: Says,
    }

    impl Speaker {
        fn notify(&self, to: ServerId, note: Notification) {
            *self.says.lock() = note.clone();
            self.election.notify(to, note);
        }
    }

    async fn start(cfg: &ZooCfg) -> (Speaker, Heard) {
        let (heard, hear) = unbounded_channel();
        let (connected, mut connections) = unbounded_channel();
        let deliver = Arc::new(move |input| {
            if let Input::ElectionConnected { with } = input {
                let _ = connected.send(with);
            }
            drop(heard.send(input));
        });
        let started =
            Election::start(cfg, cfg.own_line().expect("listed"), Arc::default(), deliver).await.expect("started");
        let speaker = Speaker { election: Arc::new(started), says: Arc::new(Mutex::new(note(0))) };
        let (election, says) = (speaker.election.clone(), speaker.says.clone());
        tokio::spawn(async move {
            while let Some(with) = connections.recv().await {
                let note = says.lock().clone();
                election.notify(with, note);
            }
        });
        (speaker, hear)
    }

    async fn next(heard: &mut Heard) -> (i64, i64) {
        loop {
            match timeout(TEST_TIMEOUT, heard.recv()).await.expect("in time").expect("the transport lives") {
                Input::Notification { from, notification } => return (from.0, notification.round),
                // Nobody was there yet.
                Input::Refused { .. } | Input::ElectionConnected { .. } => {}
                other => panic!("{other:?} comes from no peer"),
            }
        }
    }

    /// Waits for a notification; what the other side said when the connection came up may be before it.
    async fn hear(heard: &mut Heard, what: (i64, i64)) {
        while next(heard).await != what {}
    }

    async fn refused(heard: &mut Heard) -> ServerId {
        loop {
            match timeout(TEST_TIMEOUT, heard.recv()).await.expect("in time").expect("the transport lives") {
                Input::Refused { by } => return by,
                Input::Notification { .. } | Input::ElectionConnected { .. } => {}
                other => panic!("{other:?} comes from no peer"),
            }
        }
    }

    #[tokio::test]
    async fn calls_that_a_proxy_accepts_at_once_are_not_repeated_at_once() {
        const CALLS: u32 = 5;
        let ports = free_ports().await;
        let proxy = TcpListener::bind(("127.0.0.1", ports[1])).await.expect("free");
        let (one, _heard) = start(&config(1, ports).await).await;

        let began = std::time::Instant::now();
        let mut calls = Vec::new();
        for round in 0..CALLS {
            one.notify(ServerId(2), note(round.into()));
            calls.push(timeout(TEST_TIMEOUT, proxy.accept()).await.expect("in time").expect("accepted"));
        }
        assert!(began.elapsed() >= CALL_INTERVAL * (CALLS - 2));
    }

    #[tokio::test]
    async fn a_refused_connection_is_reported() {
        let ports = free_ports().await;
        let (two, mut heard) = start(&config(2, ports).await).await;
        two.notify(ServerId(1), note(1));
        assert_eq!(refused(&mut heard).await, ServerId(1));
        // It runs, speaks, and is gone: its end alone is reason to look, whatever was said on the connection.
        let at_1 = TcpListener::bind(("127.0.0.1", ports[0])).await.expect("server 1's port");
        two.notify(ServerId(1), note(2));
        let (stream, _) = timeout(TEST_TIMEOUT, at_1.accept()).await.expect("in time").expect("called");
        sleep(STABLE_CONNECTION_AGE + Duration::from_millis(100)).await;
        drop((at_1, stream));
        assert_eq!(refused(&mut heard).await, ServerId(1));
    }

    /// The system closes the sockets of a killed process one after the other, so its port may still take a call.
    #[tokio::test]
    async fn a_killed_peer_that_resets_the_next_call_is_reported() {
        for peer in [1, 3] {
            let ports = free_ports().await;
            let listener = TcpListener::bind(("127.0.0.1", ports[peer - 1])).await.expect("the peer's port");
            let accept = async || timeout(TEST_TIMEOUT, listener.accept()).await.expect("in time").expect("called").0;
            let (two, mut heard) = start(&config(2, ports).await).await;
            let connection = if peer == 1 {
                two.notify(ServerId(1), Notification { state: ServerState::Following, ..note(1) });
                accept().await
            } else {
                as_three(ports[1]).await
            };
            sleep(STABLE_CONNECTION_AGE + Duration::from_millis(100)).await;

            drop(connection);
            let call = accept().await;
            // The core's notification on the new connection must have left, since it would cause a call too.
            sleep(Duration::from_millis(100)).await;
            call.set_zero_linger().expect("set");
            drop((listener, call));
            assert_eq!(refused(&mut heard).await, ServerId(peer as i64));
        }
    }

    /// The vote goes into the connection just before it ends, so nothing waits that would cause a call.
    #[tokio::test]
    async fn a_killed_leader_is_reported_although_its_connection_was_new() {
        let ports = free_ports().await;
        let (one, mut heard) = start(&config(1, ports).await).await;
        *one.says.lock() = note(1);
        let (mut stream, mut buf) = (as_three(ports[0]).await, BytesMut::new());
        assert_eq!(read_note(&mut stream, &mut buf).await, 1);
        stream.write_all(&note(1).frame()).await.expect("sent");
        hear(&mut heard, (3, 1)).await;

        one.notify(ServerId(3), note(2));
        assert_eq!(read_note(&mut stream, &mut buf).await, 2);
        drop(stream);
        assert_eq!(refused(&mut heard).await, ServerId(3));
    }

    #[tokio::test]
    async fn a_peer_that_accepts_connections_has_a_reason_for_its_silence() {
        let ports = free_ports().await;
        let at_1 = TcpListener::bind(("127.0.0.1", ports[0])).await.expect("server 1's port");
        let (two, mut heard) = start(&config(2, ports).await).await;
        let why_silent = || two.election.why_silent(ServerId(1)).expect("a reason");

        // A server with a leader sends no inquiries, so it keeps the silent connection.
        let following = Notification { state: ServerState::Following, ..note(1) };
        two.notify(ServerId(1), following);
        let (mut stream, _) = timeout(TEST_TIMEOUT, at_1.accept()).await.expect("in time").expect("called");
        let input = timeout(TEST_TIMEOUT, heard.recv()).await.expect("in time");
        assert!(matches!(input, Some(Input::ElectionConnected { .. })), "{input:?}");
        assert!(why_silent().starts_with("it accepts connections but does not respond"));

        stream.write_all(&trailer::encode(&note(7), ClientPorts::default(), &[])).await.expect("sent");
        hear(&mut heard, (1, 7)).await;
        assert!(why_silent().starts_with("it has stopped responding"));
    }

    #[tokio::test]
    async fn notifications_arrive_in_both_directions_and_at_the_sender() {
        for first in [1, 2] {
            let ports = free_ports().await;
            let (cfg_1, cfg_2) = (config(1, ports).await, config(2, ports).await);
            let ((one, mut at_1), (two, mut at_2)) = (start(&cfg_1).await, start(&cfg_2).await);
            if first == 1 {
                one.notify(ServerId(2), note(7));
                hear(&mut at_2, (1, 7)).await;
            }
            two.notify(ServerId(1), note(8));
            hear(&mut at_1, (2, 8)).await;
            one.notify(ServerId(2), note(9));
            hear(&mut at_2, (1, 9)).await;
            one.notify(ServerId(1), note(10));
            hear(&mut at_1, (1, 10)).await;
        }
    }

    /// A peer made by hand: what it reads after having introduced itself as server 3, which keeps its connections.
    async fn as_three(port: u16) -> TcpStream {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).await.expect("it listens");
        let mut hello = BytesMut::new();
        InitialMessage { server: ServerId(3), addresses: vec!["127.0.0.1:1".into()] }.encode(&mut hello);
        stream.write_all(&hello).await.expect("sent");
        stream
    }

    async fn read_note(stream: &mut TcpStream, buf: &mut BytesMut) -> i64 {
        loop {
            if let Some(payload) = split_frame(buf, MAX_MESSAGE).expect("a frame") {
                return Notification::decode(payload).expect("a notification").round;
            }
            let read = timeout(TEST_TIMEOUT, stream.read_buf(buf)).await.expect("in time").expect("readable");
            assert_ne!(read, 0, "the connection ended");
        }
    }

    #[tokio::test]
    async fn a_connection_starts_with_the_current_notification() {
        let ports = free_ports().await;
        let (one, mut heard) = start(&config(1, ports).await).await;
        // Nobody is there yet.
        for round in 1..=5 {
            one.notify(ServerId(3), note(round));
        }
        let (mut stream, mut buf) = (as_three(ports[0]).await, BytesMut::new());
        assert_eq!(read_note(&mut stream, &mut buf).await, 5);
        stream.write_all(&note(20).frame()).await.expect("sent");
        assert_eq!(next(&mut heard).await, (3, 20));
        // A message that can't be understood is skipped, the connection stays.
        stream.write_all(&[0, 0, 0, 4, 1, 2, 3, 4]).await.expect("sent");
        stream.write_all(&note(21).frame()).await.expect("sent");
        assert_eq!(next(&mut heard).await, (3, 21));
        // The same server anew: the old connection goes, and what was said on it does not come again.
        *one.says.lock() = note(6);
        let (mut again, mut buf_again) = (as_three(ports[0]).await, BytesMut::new());
        assert_eq!(read_note(&mut again, &mut buf_again).await, 6);
        assert_eq!(read_note(&mut again, &mut buf_again).await, note(6).inquiry().round, "the round is new");
        let ended = timeout(TEST_TIMEOUT, stream.read_buf(&mut buf)).await.expect("in time");
        assert!(matches!(ended, Ok(0) | Err(_)), "{ended:?}");
        // A length that no message has ends it.
        again.write_all(&[0, 0, 0, 0]).await.expect("sent");
        let ended = timeout(TEST_TIMEOUT, again.read_buf(&mut buf_again)).await.expect("in time");
        assert!(matches!(ended, Ok(0) | Err(_)), "{ended:?}");
    }

    /// Both have lost their leader. The peer has noticed that first, and its vote came while this server still followed.
    #[tokio::test]
    async fn a_server_that_begins_to_look_asks_for_the_vote_that_it_has_ignored() {
        let ports = free_ports().await;
        let (one, mut heard) = start(&config(1, ports).await).await;
        *one.says.lock() = Notification { state: ServerState::Following, ..note(1) };
        let (mut stream, mut buf) = (as_three(ports[0]).await, BytesMut::new());
        assert_eq!(read_note(&mut stream, &mut buf).await, 1);
        stream.write_all(&note(2).frame()).await.expect("sent");
        hear(&mut heard, (3, 2)).await;

        one.notify(ServerId(3), note(2));
        assert_eq!(read_note(&mut stream, &mut buf).await, 2);
        assert_eq!(read_note(&mut stream, &mut buf).await, note(2).inquiry().round);
    }

    fn hello(id: i64, at: &str) -> BytesMut {
        let mut hello = BytesMut::new();
        InitialMessage { server: ServerId(id), addresses: vec![at.into()] }.encode(&mut hello);
        hello
    }

    async fn greeting(stream: &mut TcpStream, buf: &mut BytesMut) -> InitialMessage {
        loop {
            if let Some(initial) = InitialMessage::decode(buf).expect("well formed") {
                return initial;
            }
            stream.read_buf(buf).await.expect("readable");
        }
    }

    async fn call(port: u16, hello: &[u8]) -> TcpStream {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).await.expect("it listens");
        stream.write_all(hello).await.expect("sent");
        stream
    }

    #[tokio::test]
    async fn a_server_with_a_smaller_id_is_connected_back() {
        let ports = free_ports().await;
        let at_1 = TcpListener::bind(("127.0.0.1", ports[0])).await.expect("server 1's port");
        let (two, _heard) = start(&config(2, ports).await).await;
        // Its own id, and invalid ids.
        for invalid in [2, 256, -1] {
            let mut stream = call(ports[1], &hello(invalid, "127.0.0.1:1")).await;
            let ended = timeout(TEST_TIMEOUT, stream.read(&mut [0; 8])).await.expect("in time");
            assert!(matches!(ended, Ok(0) | Err(_)), "{invalid}: {ended:?}");
        }
        call(ports[1], &hello(1, "127.0.0.1:1")).await;
        let (mut back, _) = timeout(TEST_TIMEOUT, at_1.accept()).await.expect("in time").expect("called back");
        let mut buf = BytesMut::new();
        let initial = greeting(&mut back, &mut buf).await;
        assert_eq!((initial.server, initial.addresses), (ServerId(2), vec![format!("127.0.0.1:{}", ports[1])]));
        assert_eq!(read_note(&mut back, &mut buf).await, 0, "what it says at the moment");
        two.notify(ServerId(1), note(3));
        assert_eq!(read_note(&mut back, &mut buf).await, 3);
    }

    #[tokio::test]
    #[cfg_attr(target_os = "macos", ignore = "needs a second loopback address")]
    async fn a_server_that_has_moved_is_reached_at_its_new_address() {
        let ports = free_ports().await;
        let (two, _heard) = start(&config(2, ports).await).await;
        let moved = TcpListener::bind("127.0.0.9:0").await.expect("its new place");
        let place = moved.local_addr().expect("bound").to_string();
        call(ports[1], &hello(1, &place)).await;
        let (mut back, _) = timeout(TEST_TIMEOUT, moved.accept()).await.expect("in time").expect("called back");
        assert_eq!(greeting(&mut back, &mut BytesMut::new()).await.server, ServerId(2));
        assert_eq!(two.election.moved_to(ServerId(1)).as_deref(), Some("127.0.0.9"));
        // While a server is running at the configured address, that one is server 1.
        let listed = TcpListener::bind(("127.0.0.1", ports[0])).await.expect("server 1's port");
        call(ports[1], &hello(1, &format!("127.0.0.1:{}", ports[0]))).await;
        timeout(TEST_TIMEOUT, listed.accept()).await.expect("in time").expect("called back");
        call(ports[1], &hello(1, &place)).await;
        timeout(TEST_TIMEOUT, listed.accept()).await.expect("in time").expect("called back");
        assert_eq!(two.election.moved_to(ServerId(1)), None);
    }

    /// Server 1 has the proposal first, so it hears the old address when it already lists the new one.
    #[tokio::test]
    async fn the_old_address_is_forgotten_after_a_reconfiguration() {
        let [first, old, new] = free_ports().await;
        let (before, after) = (config(2, [first, old, 1]).await, config(2, [first, new, 1]).await);
        let (one, mut heard) = start(&config(1, [first, new, 1]).await).await;
        let (two, _heard) = start(&before).await;
        two.notify(ServerId(1), note(1));
        hear(&mut heard, (2, 1)).await;
        assert!(one.election.moved_to(ServerId(2)).is_some());

        let list = format!("server.1=127.0.0.1:2:{first}\nserver.2=127.0.0.1:3:{new}");
        let members = Membership { committed: Ensemble::parse(&list).expect("valid"), proposed: None };
        two.election.members(&after.servers);
        two.election.move_port(&members, &after);

        let forgotten = async {
            while one.election.moved_to(ServerId(2)).is_some() {
                sleep(Duration::from_millis(10)).await;
            }
        };
        timeout(TEST_TIMEOUT, forgotten).await.expect("in time");
    }

    /// A server that has restarted with a longer list of members calls those that have the old one.
    #[tokio::test]
    async fn notifications_of_unlisted_servers_are_accepted() {
        let ports = free_ports().await;
        let (one, mut heard) = start(&config(1, ports).await).await;
        let (mut four, mut buf) = (call(ports[0], &hello(4, "127.0.0.1:1")).await, BytesMut::new());
        four.write_all(&note(7).frame()).await.expect("sent");
        assert_eq!(next(&mut heard).await, (4, 7));
        one.notify(ServerId(4), note(8));
        while read_note(&mut four, &mut buf).await != 8 {}
    }

    /// The network forgets a connection without telling either end.
    #[tokio::test]
    async fn a_connection_without_responses_is_replaced() {
        let ports = free_ports().await;
        let at_1 = TcpListener::bind(("127.0.0.1", ports[0])).await.expect("server 1's port");
        let (two, _heard) = start(&config(2, ports).await).await;
        two.notify(ServerId(1), note(1));
        let (silent, _) = timeout(TEST_TIMEOUT, at_1.accept()).await.expect("in time").expect("called");
        sleep(STABLE_CONNECTION_AGE + Duration::from_millis(100)).await;
        two.notify(ServerId(1), note(2));
        let (mut fresh, _) = timeout(TEST_TIMEOUT, at_1.accept()).await.expect("in time").expect("called again");
        let mut buf = BytesMut::new();
        greeting(&mut fresh, &mut buf).await;
        assert_eq!(read_note(&mut fresh, &mut buf).await, 2);
        drop(silent);
    }
}
