//! One peer on the election port: its connection and the waiting notifications.
//!
//! `Election` has one `Peer` for each other server. The task `Peer::run` opens connections, and each connection has a
//! task that sends and receives. The header of `mod.rs` explains the terms call, inquiry and listed address.

use super::address::{ElectionAddress, KnownAddresses, Unreachable};
use super::reach::Reach;
use super::stranger::MemberList;
use super::trailer;
use crate::config_file::SessionSecrets;
use crate::net::listen;
use crate::net::refusals::Refusals;
use crate::peers::channel::{Channel, Reader, Writer};
use crate::peers::link_check::{self, CheckError, Link, MARK};
use crate::peers::peer_security::{HandshakeError, PeerSecurity, expect_message, within};
use crate::support::addresses::IpPreference;
use crate::support::host_names::HOST_NAMES;
use crate::support::task;
use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::net::TcpStream;
use tokio::sync::Notify;
use tokio::sync::futures::Notified;
use tokio::task::AbortHandle;
use tokio::time::{sleep, timeout, timeout_at};
use tracing::{debug, info, warn};
use zebu_live::view::{ClientPorts, View};
use zebu_protocol::id::ServerId;
use zebu_protocol::input::Input;
use zebu_protocol::wire::frame::split_frame;
use zebu_protocol::wire::notification::{MAX_MESSAGE, Notification, ServerState};

/// When a connection that lasted at least this long ends, the peer is contacted to check whether it is still running.
pub const STABLE_CONNECTION_AGE: Duration = Duration::from_secs(1);

/// After this much silence, a notification is sent together with an inquiry to check the connection.
const IDLE_BEFORE_INQUIRY: Duration = Duration::from_secs(1);

/// How long the response to an inquiry may take. After that the connection is replaced, which does no harm if the peer
/// was only busy.
const INQUIRY_TIMEOUT: Duration = Duration::from_secs(1);

/// `INQUIRY_TIMEOUT` doubles, up to this limit, with each connection on which no notification arrives. Apache's server
/// looks up the names of its callers one after the other before it reads, so it may need this long.
const MAX_INQUIRY_TIMEOUT: Duration = Duration::from_secs(8);

/// How long an idle connection may give no sign of life before the system ends it.
pub const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(5);

/// After this many connections that the peer accepted without connecting back, a warning is logged.
const MAX_UNANSWERED_CALLS: u32 = 3;

/// After a call that asks a peer to connect back, this server waits this many times as long as the call took.
/// Connecting back takes about twice as long as the call.
const CALL_BACK_FACTOR: u32 = 3;

/// The least time between repeated calls. `CALL_BACK_FACTOR` is not enough behind a proxy, which accepts a call at
/// once, however long it takes to pass the call on.
pub const CALL_INTERVAL: Duration = Duration::from_millis(300);

/// The pause before connecting to a peer that has refused the last connection because of TLS or SASL.
const PAUSE_AFTER_REFUSAL: Duration = Duration::from_millis(200);

/// How long a check of a link waits. TCP repeats a lost attempt after a second, and TLS and SASL need six round trips.
const CHECK_TIMEOUT: Duration = Duration::from_millis(2300);

/// How often that check looks for the peer's notification.
const CHECK_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Receives inputs for the core: new connections, notifications and refused connections.
pub type Deliver = dyn Fn(Input) + Send + Sync;

/// The settings of all election connections.
#[derive(Clone)]
pub struct Rules {
    /// The id of this server.
    pub me: ServerId,
    /// The first message on a connection. It changes with this server's address.
    pub initial: Arc<Mutex<Bytes>>,
    /// The client ports of this server, which it tells with each notification.
    pub client_ports: ClientPorts,
    /// Its session secrets, whose fingerprints it tells too.
    pub secrets: SessionSecrets,
    /// The members, as this server lists them.
    pub members: Arc<Mutex<MemberList>>,
    /// How long a connection attempt may take.
    pub connect_timeout: Duration,
    /// Which address of a name is tried first.
    pub preference: IpPreference,
    /// How long a peer may take to identify itself.
    pub handshake_timeout: Duration,
    /// TLS and SASL.
    pub security: Arc<PeerSecurity>,
}

/// A peer.
pub struct Peer {
    pub id: ServerId,
    addresses: Mutex<KnownAddresses>,
    slot: Mutex<PeerSlot>,
    /// Signals that there is something to send or a connection to open.
    wake: Notify,
    /// Signals a new connection.
    connected: Notify,
    /// Signals that the latest call has failed, and that the next one must not wait.
    call_failed: Notify,
    reach: Reach,
    failed_checks: Refusals,
}

/// The connection to a peer and what waits to be sent.
#[derive(Default)]
struct PeerSlot {
    /// The newest notification that is not sent yet.
    waiting: Option<Bytes>,
    /// An inquiry to send in addition.
    inquiry: Option<Inquiry>,
    /// The round of this server's last notification to the peer.
    round: Option<i64>,
    connection: Option<OpenConnection>,
    /// Whether to connect now: the peer with the smaller id asked for it, or its connection ended and it has to be checked
    /// whether it is still running.
    should_call: bool,
    /// Whether a round has begun or a working connection has ended, and it is not known yet if the peer still runs.
    may_have_stopped: bool,
    /// How many connections the peer has accepted since it last connected back.
    unanswered_calls: u32,
    /// The number of connections so far, which identifies the current one.
    connections: u64,
    /// Whether a connection ended because of TLS or SASL, and no notification has arrived since.
    was_refused: bool,
    /// Whether no notification has arrived since the last connection was made.
    is_unheard: bool,
    /// How many connections were closed without having brought anything, since the last notification.
    silent_connections: u32,
    /// Whether the peer's last notification has ended with [`MARK`], which says that the peer answers checks of links.
    /// `None` before its first notification.
    answers_checks: Option<bool>,
    /// The client ports that the peer has told with its last notification.
    client_ports: Option<ClientPorts>,
}

impl PeerSlot {
    fn inquiry_timeout(&self) -> Duration {
        INQUIRY_TIMEOUT.saturating_mul(2_u32.saturating_pow(self.silent_connections)).min(MAX_INQUIRY_TIMEOUT)
    }

    fn is_current(&self, number: u64) -> bool {
        self.connection.as_ref().is_some_and(|connection| connection.number == number)
    }

    /// Whether there is a connection to a peer that has sent a notification, and doesn't refuse this server.
    fn has_known_peer(&self) -> bool {
        self.connection.is_some() && self.answers_checks.is_some() && !self.was_refused
    }

    fn end_connection(&mut self) {
        if let Some(old) = self.connection.take() {
            old.task.abort();
        }
    }
}

/// A message that the peer answers with its current notification.
struct Inquiry {
    message: Bytes,
    /// Whether the core needs the answer. Otherwise it only checks the connection.
    is_wanted: bool,
}

/// An open connection.
struct OpenConnection {
    number: u64,
    since: Instant,
    remote: Option<IpAddr>,
    task: AbortHandle,
    wake: Arc<Notify>,
}

/// Checks whether the peer still responds on a connection.
struct Pulse {
    /// When something was last received.
    heard: Mutex<Instant>,
    /// When the last inquiry was sent.
    asked: Mutex<Instant>,
    /// Signals a new inquiry.
    wake: Notify,
}

impl Peer {
    pub fn new(id: ServerId, listed: ElectionAddress) -> Peer {
        Peer {
            id,
            addresses: Mutex::new(KnownAddresses::new(listed)),
            slot: Mutex::default(),
            wake: Notify::new(),
            connected: Notify::new(),
            call_failed: Notify::new(),
            reach: Reach::new(id),
            failed_checks: Refusals::new(),
        }
    }

    /// Whether this is the configured address.
    pub fn is_listed_at(&self, address: &ElectionAddress) -> bool {
        self.addresses.lock().listed == *address
    }

    /// The host where it was reached, if it differs from the configured one.
    pub fn moved_to(&self) -> Option<String> {
        self.addresses.lock().moved().map(|address| address.host.clone())
    }

    /// What the connections tell about a peer that the caller has found silent. `None` if there was none, and no attempt
    /// has failed yet.
    pub fn why_silent(&self) -> Option<String> {
        if let Some(trouble) = self.reach.trouble() {
            return Some(trouble);
        }

        let slot = self.slot.lock();
        if slot.connections == 0 {
            None
        } else if slot.is_unheard {
            Some("it accepts connections but does not respond. Check its disk, load and name lookups".into())
        } else {
            // A busy peer can leave the next attempt open for seconds, so its failure is not known yet.
            Some("it has stopped responding. Check its host, disk, load and name lookups".into())
        }
    }

    /// Adds what is known about this peer to a view.
    pub fn add_to(&self, view: &mut View) {
        let has_failed = self.reach.trouble().is_some();
        let slot = self.slot.lock();
        if slot.connection.is_some() && !slot.is_unheard {
            view.connected.insert(self.id);
        } else if has_failed {
            view.unreached.insert(self.id);
        }
        if let Some(ports) = slot.client_ports {
            view.client_ports.insert(self.id, ports);
        }
    }

    /// Sends a notification. It replaces a waiting one.
    pub fn notify(&self, note: &Notification, rules: &Rules) {
        let marked = |note: &Notification| trailer::encode(note, rules.client_ports, &rules.secrets.announced());
        let mut slot = self.slot.lock();
        let looks = note.state == ServerState::Looking;
        // Suppose that the peer has noticed the loss of the leader first. The core has ignored its vote, and the peer
        // would repeat it only after a timeout. Only the round shows the loss: a server that joins a leader tells nobody.
        let begins_round = looks && !note.is_inquiry() && slot.round.is_some_and(|round| round != note.round);
        let is_still_wanted = slot.inquiry.as_ref().is_some_and(|inquiry| inquiry.is_wanted);
        let is_wanted = note.is_inquiry() || begins_round || is_still_wanted;

        if begins_round {
            slot.may_have_stopped = true;
        }
        if !note.is_inquiry() {
            slot.waiting = Some(marked(note));
            slot.round = Some(note.round);
        }
        // Only a server that looks for a leader needs responses.
        slot.inquiry = if looks { Some(Inquiry { message: marked(&note.inquiry()), is_wanted }) } else { None };

        match &slot.connection {
            Some(connection) => connection.wake.notify_one(),
            None => self.wake.notify_one(),
        }
    }

    /// Checks the link with new connections to the peer's election port and to its `quorum_port`.
    ///
    /// Apache's server and older versions of Zebu don't answer such checks. For them, the result is `None` if there is
    /// an election connection, and `Silent` or `Refused` if there is none.
    pub async fn check_link(&self, quorum_port: u16, rules: &Rules) -> Option<Link> {
        let deadline = tokio::time::Instant::now() + CHECK_TIMEOUT;
        if self.slot.lock().answers_checks != Some(true) {
            if timeout_at(deadline, self.await_connection()).await.is_err() {
                return Some(if self.slot.lock().was_refused { Link::Refused } else { Link::Silent });
            }
            if self.slot.lock().answers_checks != Some(true) {
                return None;
            }
        }

        let election = {
            let addresses = self.addresses.lock();
            addresses.moved().unwrap_or(&addresses.listed).clone()
        };
        let quorum = ElectionAddress { port: quorum_port, ..election.clone() };
        let both = async { tokio::try_join!(self.ask(&election, &MARK, rules), self.ask(&quorum, &[], rules)) };

        let Ok(answers) = timeout_at(deadline, both).await else { return Some(Link::Silent) };
        match answers {
            Ok(_) => Some(Link::Works),
            Err(CheckError::NoAnswer) => Some(Link::Silent),
            Err(why @ (CheckError::OtherServer(_) | CheckError::Handshake(_))) => {
                self.failed_checks.log(format_args!("a new connection to server {} fails: {why}", self.id));
                Some(Link::Refused)
            }
        }
    }

    async fn ask(&self, address: &ElectionAddress, greeting: &[u8], rules: &Rules) -> Result<Channel, CheckError> {
        let stream = address.connect(rules.preference, CHECK_TIMEOUT).await.map_err(|_| CheckError::NoAnswer)?;
        listen::tune(&stream, KEEPALIVE_TIMEOUT);
        link_check::ask(&rules.security, &address.host, stream, greeting, self.id).await
    }

    /// Waits for an election connection, and for the peer's first notification ever.
    async fn await_connection(&self) {
        self.call_unless_connected();
        while !self.slot.lock().has_known_peer() {
            sleep(CHECK_POLL_INTERVAL).await;
        }
    }

    fn call_unless_connected(&self) {
        let mut slot = self.slot.lock();
        // A proxy may keep a connection open that it couldn't pass on. So a connection on which no notification has
        // arrived in time is replaced.
        if slot.is_unheard
            && let Some(connection) = &slot.connection
            && connection.since.elapsed() > slot.inquiry_timeout()
        {
            slot.end_connection();
        }
        if slot.connection.is_none() {
            slot.should_call = true;
            self.wake.notify_one();
        }
    }

    /// Ends its connection.
    pub fn end(&self) {
        self.slot.lock().end_connection();
    }

    /// Connects to a peer with a smaller id, which asked for it.
    pub fn call_back(&self, named: Option<ElectionAddress>) {
        if let Some(address) = named {
            self.addresses.lock().name(address);
        }
        self.reconnect();
    }

    /// Opens a connection, unless there is one.
    pub fn call_now(&self) {
        self.slot.lock().should_call = true;
        self.wake.notify_one();
    }

    /// Whether there is a connection.
    pub fn is_connected(&self) -> bool {
        self.slot.lock().connection.is_some()
    }

    /// Opens a connection, if the listed address accepts one within `limit`.
    pub async fn call_if_listening(&self, preference: IpPreference, limit: Duration) {
        let listed = self.addresses.lock().listed.clone();
        if listed.connect(preference, limit).await.is_ok() {
            self.call_now();
        }
    }

    /// Replaces its connection.
    pub fn reconnect(&self) {
        let mut slot = self.slot.lock();
        slot.end_connection();
        slot.should_call = true;
        self.wake.notify_one();
    }

    /// Whether a caller that claims to be this peer may replace the current connection. `remote` is where it calls
    /// from, and `named` is the address that it states. It may not if it comes from another address while the peer is
    /// connected and running at its configured address.
    pub async fn admits(&self, remote: IpAddr, named: Option<ElectionAddress>, rules: &Rules) -> bool {
        let Some(address) = named else { return true };
        let listed = self.addresses.lock().listed.clone();
        if address == listed {
            self.addresses.lock().name(address);
            return true;
        }

        let is_there = self.connect(&listed, rules.connect_timeout.min(STABLE_CONNECTION_AGE), rules).await.is_ok();
        let connected = self.slot.lock().connection.as_ref().and_then(|connection| connection.remote);
        if is_there && connected.is_some_and(|other| other != remote) {
            return false;
        }

        self.addresses.lock().name(address.clone());
        if !is_there {
            self.note_address(&address);
        }
        true
    }

    fn note_address(&self, address: &ElectionAddress) {
        let mut addresses = self.addresses.lock();
        let has_just_moved = addresses.reached(address);
        if has_just_moved {
            info!(
                "election port: reached server {} at {address} instead of {}; if it has moved without a reconfig, \
                 update the line server.{} in zoo.cfg",
                self.id, addresses.listed, self.id
            );
        }
    }

    /// Opens connections when they are needed.
    pub async fn run(self: Arc<Self>, rules: Rules, deliver: Arc<Deliver>) {
        let mut called_at = None;
        loop {
            self.wake.notified().await;
            // The core sends a notification on each new connection. If the peer refuses the connection, that
            // notification would cause the next call at once, in an endless loop.
            if self.slot.lock().was_refused {
                sleep(PAUSE_AFTER_REFUSAL).await;
            }
            let needs_call = self.take_need_to_call();
            if !needs_call {
                continue;
            }

            let began = Instant::now();
            let connected = self.connected.notified();
            let failed = self.call_failed.notified();
            match self.call(&rules).await {
                Ok(channel) if self.id < rules.me => {
                    debug!("election port: connected to server {}", self.id);
                    self.keep(channel, rules.clone(), deliver.clone());
                }
                // The peer has the larger id, so it opens the lasting connection. This call only asked it to do so.
                Ok(channel) => {
                    task::spawn(timeout(rules.connect_timeout, self.clone().close_call(channel)));
                    self.count_call(rules.me);

                    let is_repeated = called_at.is_some_and(|last| began - last < STABLE_CONNECTION_AGE);
                    called_at = Some(began);
                    let limit = (began.elapsed() * CALL_BACK_FACTOR).min(rules.connect_timeout);
                    tokio::select! {
                        () = await_call_back(connected, limit, is_repeated) => {}
                        () = failed => {}
                    }
                }
                Err(why) => {
                    let is_refused = matches!(why, Unreachable::Refused(_) | Unreachable::Wildcard(_));
                    self.reach.failed(why.to_string());
                    if is_refused {
                        self.slot.lock().may_have_stopped = false;
                        deliver(Input::Refused { by: self.id });
                    } else {
                        self.repeat_check(&mut self.slot.lock());
                    }
                }
            }
        }
    }

    /// Repeats a failed call once, if it had to show whether the peer still runs.
    ///
    /// The system closes the sockets of a killed process one after the other. So its port may take the call, and then
    /// reset it. Only the next call is refused. Without that refusal, an election would wait for the peer's vote.
    fn repeat_check(&self, slot: &mut PeerSlot) {
        if !slot.may_have_stopped {
            return;
        }

        slot.may_have_stopped = false;
        slot.should_call = true;
        self.call_failed.notify_waiters();
        self.wake.notify_one();
    }

    /// Whether a connection has to be opened. A request for one only counts once.
    fn take_need_to_call(&self) -> bool {
        let mut slot = self.slot.lock();
        let is_wanted = slot.waiting.is_some() || slot.inquiry.is_some() || slot.should_call;
        slot.should_call = false;
        is_wanted && slot.connection.is_none()
    }

    /// Counts a connection that the peer has accepted, and warns if it never connects back.
    fn count_call(&self, me: ServerId) {
        let mut slot = self.slot.lock();
        slot.unanswered_calls += 1;
        if slot.unanswered_calls >= MAX_UNANSWERED_CALLS && slot.connection.is_none() {
            self.reach.failed(format!(
                "it accepts connections but does not connect back. Check that its zoo.cfg lists server {me} and that \
                 no firewall blocks connections to this server's election port"
            ));
        }
    }

    /// Closes a connection that only asked the peer to connect back. If the peer refuses, it sends the reason first.
    async fn close_call(self: Arc<Self>, channel: Channel) {
        let Channel { mut reader, writer, mut received, .. } = channel;
        // The peer may have closed the connection first.
        let _ = writer.close().await;
        match reader.read_buf(&mut received).await {
            Ok(_) => {
                if let Err(why) = expect_message(&received) {
                    self.refused(&why);
                }
            }
            Err(e) if e.kind() == io::ErrorKind::InvalidData => self.refused(&e.into()),
            Err(e) => {
                debug!("election port: server {} closed the connection: {e}", self.id);
                self.repeat_check(&mut self.slot.lock());
            }
        }
    }

    /// Records that a connection ended because of TLS or SASL.
    fn refused(&self, why: &HandshakeError) {
        self.reach.failed(why.to_string());
        let mut slot = self.slot.lock();
        slot.was_refused = true;
        slot.unanswered_calls = 0;
    }

    /// Connects to the peer at one of its known addresses and identifies this server.
    async fn call(&self, rules: &Rules) -> Result<Channel, Unreachable> {
        let to_try = self.addresses.lock().to_try(rules.connect_timeout);
        let mut failed = None;
        for (address, limit) in to_try {
            match self.connect(&address, limit, rules).await {
                Ok(stream) => {
                    listen::tune(&stream, KEEPALIVE_TIMEOUT);
                    let initial = rules.initial.lock().clone();
                    let handshake = rules.security.connect(self.id, &address.host, stream, &initial);
                    let channel = within(rules.handshake_timeout, handshake).await;
                    let channel = channel.map_err(|e| Unreachable::Failed(address.clone(), e.to_string()))?;
                    self.note_address(&address);
                    return Ok(channel);
                }
                // The first error is what an operator needs to know. It is that of the configured address, unless the
                // peer was last reached at another one.
                Err(why) => failed = failed.or(Some(why)),
            }
        }
        Err(failed.unwrap_or_else(|| Unreachable::Refused(self.addresses.lock().listed.clone())))
    }

    /// Connects to `address`. If the host name no longer resolves, its last known IP address is used. This fails if a
    /// *stranger* answers there: a server with another id, or of another ensemble.
    async fn connect(
        &self,
        address: &ElectionAddress,
        limit: Duration,
        rules: &Rules,
    ) -> Result<TcpStream, Unreachable> {
        let stream = address.connect(rules.preference, limit).await?;
        let has_resolved = !HOST_NAMES.has_failed(&address.host);
        if has_resolved || self.slot.lock().answers_checks == Some(false) {
            return Ok(stream);
        }

        match timeout(CHECK_TIMEOUT, self.is_stranger(address, stream, rules)).await {
            Ok(Ok(true) | Err(CheckError::OtherServer(_))) => return Err(Unreachable::Stranger(address.host.clone())),
            Ok(Ok(false)) => {}
            // Apache's server answers no check, and must still be reached.
            Ok(Err(why)) => debug!("election port: can't tell who has the last address of {address}: {why}"),
            Err(_) => debug!("election port: can't tell who has the last address of {address}: there is no answer"),
        }
        address.connect(rules.preference, limit).await
    }

    async fn is_stranger(
        &self,
        address: &ElectionAddress,
        stream: TcpStream,
        rules: &Rules,
    ) -> Result<bool, CheckError> {
        listen::tune(&stream, KEEPALIVE_TIMEOUT);
        let mut channel = link_check::ask(&rules.security, &address.host, stream, &MARK, self.id).await?;
        let theirs = MemberList::read(&mut channel).await.map_err(HandshakeError::from)?;
        Ok(rules.members.lock().is_unrelated_to(&theirs, self.id))
    }

    /// Uses a new connection instead of the current one.
    pub fn keep(self: &Arc<Self>, channel: Channel, rules: Rules, deliver: Arc<Deliver>) {
        let Channel { reader, writer, received, remote } = channel;
        let remote = remote.map(|address| address.ip().to_canonical());
        // After a refusal, only a notification shows that the peer accepts this server.
        if !self.slot.lock().was_refused {
            self.reach.succeeded();
        }

        let mut slot = self.slot.lock();
        slot.end_connection();
        slot.connections += 1;
        slot.is_unheard = true;
        slot.unanswered_calls = 0;
        // Waiting messages may be outdated. The core sends its current notification.
        slot.waiting = None;
        slot.inquiry = None;
        let number = slot.connections;
        let wake = Arc::new(Notify::new());
        deliver(Input::ElectionConnected { with: self.id });

        let peer = self.clone();
        let woken = wake.clone();
        let since = Instant::now();
        let task = task::spawn(async move {
            let pulse = Pulse { heard: Mutex::new(since), asked: Mutex::new(since), wake: Notify::new() };
            let ended = tokio::select! {
                ended = peer.receive(number, reader, received, &rules, deliver, &pulse) => ended,
                ended = peer.send(writer, &woken, &pulse) => ended,
                () = peer.stops_responding(&pulse) => Err("it does not respond".into()),
            };
            match ended {
                Ok(()) => debug!("election port: server {} closed the connection", peer.id),
                Err(why) => info!("election port: closing the connection to server {}: {why}", peer.id),
            }
            peer.connection_ended(number, since);
        });
        slot.connection = Some(OpenConnection { number, since, remote, task: task.abort_handle(), wake });
        self.connected.notify_waiters();
    }

    /// Forgets a connection that was opened at `since`, unless it was replaced.
    fn connection_ended(&self, number: u64, since: Instant) {
        let mut slot = self.slot.lock();
        if !slot.is_current(number) {
            return;
        }

        slot.connection = None;
        // The peer may have stopped. Then it refuses the call, and the core learns of that before its timeout.
        let is_stable = since.elapsed() >= STABLE_CONNECTION_AGE;
        // A young connection only counts when a round has just begun. Otherwise two servers with one id would displace
        // each other without a pause.
        if is_stable || (slot.may_have_stopped && !slot.is_unheard) {
            slot.should_call = true;
        }
        if is_stable || !slot.is_unheard {
            slot.may_have_stopped = true;
        } else {
            self.repeat_check(&mut slot);
        }
        if slot.waiting.is_some() || slot.should_call {
            self.wake.notify_one();
        }
    }

    async fn receive(
        &self,
        number: u64,
        mut read: Reader,
        mut buf: BytesMut,
        rules: &Rules,
        deliver: Arc<Deliver>,
        pulse: &Pulse,
    ) -> Result<(), String> {
        loop {
            if let Err(why) = expect_message(&buf) {
                self.refused(&why);
                return Ok(());
            }
            while let Some(payload) = split_frame(&mut buf, MAX_MESSAGE).map_err(|e| e.to_string())? {
                if payload.is_empty() {
                    return Err("it sent an empty message".into());
                }
                self.compare_secrets(&payload, rules);
                self.on_message(number, payload, &*deliver);
            }

            match read.read_buf(&mut buf).await {
                Ok(0) => return Ok(()),
                Ok(_) => *pulse.heard.lock() = Instant::now(),
                Err(e) if e.kind() == io::ErrorKind::ConnectionReset => return Ok(()),
                Err(e) if e.kind() == io::ErrorKind::InvalidData => {
                    self.refused(&e.into());
                    return Ok(());
                }
                Err(e) => return Err(e.to_string()),
            }
        }
    }

    /// A member without this server's secret would tell its clients that their sessions have expired.
    fn compare_secrets(&self, payload: &[u8], rules: &Rules) {
        let must_yield = trailer::session_secrets(payload).is_some_and(|theirs| rules.secrets.must_yield_to(theirs));
        if must_yield && rules.members.lock().0.contains_key(&self.id) && rules.secrets.give_up() {
            warn!(
                "server {} lacks this server's session secret, so this server hands out Apache's passwords, and sessions \
                 can be taken over by their id. To give all servers one secret, see \"Session secret\" in docs/security.md",
                self.id
            );
        }
    }

    /// Passes on a message that has arrived on the connection with this number.
    fn on_message(&self, number: u64, payload: Bytes, deliver: &Deliver) {
        let is_marked = payload.ends_with(&MARK);
        let client_ports = trailer::client_ports(&payload);
        let notification = match Notification::decode(payload) {
            Ok(notification) => notification,
            Err(e) => {
                warn!("election port: ignoring an invalid message from server {}: {e}", self.id);
                return;
            }
        };

        let mut slot = self.slot.lock();
        slot.is_unheard = false;
        slot.may_have_stopped = false;
        slot.silent_connections = 0;
        if slot.was_refused {
            slot.was_refused = false;
            self.reach.succeeded();
        }
        slot.answers_checks = Some(is_marked);
        slot.client_ports = client_ports;

        // A message from a replaced connection must not count for the new one.
        if slot.is_current(number) {
            deliver(Input::Notification { from: self.id, notification });
        }
    }

    async fn send(&self, mut write: Writer, wake: &Notify, pulse: &Pulse) -> Result<(), String> {
        loop {
            wake.notified().await;
            let (message, inquiry) = {
                let mut slot = self.slot.lock();
                (slot.waiting.take(), slot.inquiry.take())
            };
            if let Some(message) = message {
                write.write_all(&message).await.map_err(|e| e.to_string())?;
            }

            let is_quiet = pulse.heard.lock().elapsed() >= IDLE_BEFORE_INQUIRY;
            if let Some(inquiry) = inquiry
                && (inquiry.is_wanted || is_quiet)
            {
                *pulse.asked.lock() = Instant::now();
                pulse.wake.notify_one();
                write.write_all(&inquiry.message).await.map_err(|e| e.to_string())?;
            }
        }
    }

    /// Returns when the peer has not responded to an inquiry in time.
    async fn stops_responding(&self, pulse: &Pulse) {
        loop {
            pulse.wake.notified().await;
            let asked = *pulse.asked.lock();
            let timeout = self.slot.lock().inquiry_timeout();

            sleep(timeout).await;
            if *pulse.heard.lock() < asked {
                break;
            }
        }

        let mut slot = self.slot.lock();
        if slot.is_unheard {
            slot.silent_connections += 1;
        }
    }
}

/// Delays the next call to a peer that was asked to connect back.
async fn await_call_back(connected: Notified<'_>, limit: Duration, is_repeated: bool) {
    // Another call would make the peer replace the connection that it is opening. On a slow link, that could go on for
    // ever.
    tokio::select! {
        () = connected => {}
        () = sleep(limit) => {}
    }

    // Suppose that a call reaches the peer after the peer has connected back. The peer then replaces the new
    // connection, which would cause the next call. A pause ends that cycle.
    if is_repeated {
        sleep(CALL_INTERVAL).await;
    }
}
