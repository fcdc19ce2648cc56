//! The event loop. A transaction is a client's request, after the number of its server and of its connection.

use crate::log::Log;
use crate::socket::Socket;
use bytes::Bytes;
use foldhash::fast::RandomState;
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags, EpollTimeout};
use std::collections::{HashMap, VecDeque};
use std::io::{self, ErrorKind};
use std::net::{TcpListener, TcpStream};
use std::time::{Duration, Instant};
use zebu_core::id::SessionId;
use zebu_core::wire::client::{ConnectResponse, xid};
use zebu_core::wire::op::OpCode;

pub const LEADER: u8 = 0;

// The first byte of a packet between servers. Numbers count transactions, so one packet covers many.
const TRANSACTION: u8 = 0;
const ACK: u8 = 1;
const COMMIT: u8 = 2;

// Tokens of epoll. Those below are the peers, those above are clients.
const LISTENER: u64 = 2;
const SYNCED: u64 = 3;

/// As long as in Zebu. But this server polls under any load.
const LONGEST_POLL: Duration = Duration::from_micros(300);

const STAT: [u8; 68] = [0; 68];

/// The zxid and the error code of a response.
const SUCCESS: [u8; 12] = [0; 12];

struct Client {
    socket: Socket,
    has_session: bool,
    is_closed: bool,
    /// Requests in order: `None` for a write, or a read that waits for the writes before it.
    waiting: VecDeque<Option<Vec<u8>>>,
}

#[derive(Default)]
struct Znode {
    data: Vec<u8>,
    watchers: Vec<u64>,
}

struct Request<'a> {
    xid: &'a [u8; 4],
    op: Option<OpCode>,
    path: &'a [u8],
    /// What follows the path.
    rest: &'a [u8],
}

impl Request<'_> {
    fn parse(frame: &[u8]) -> io::Result<Request<'_>> {
        let (xid, rest) = frame.split_first_chunk().ok_or(ErrorKind::InvalidData)?;
        let (op, rest) = rest.split_first_chunk().ok_or(ErrorKind::InvalidData)?;
        let (path, rest) = field(rest).unwrap_or_default();
        Ok(Request { xid, op: OpCode::from_code(i32::from_be_bytes(*op)), path, rest })
    }
}

/// Splits off a field with a length prefix.
fn field(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    rest.split_at_checked(u32::from_be_bytes(*length) as usize)
}

fn length(field: &[u8]) -> [u8; 4] {
    (field.len() as u32).to_be_bytes()
}

pub struct Options {
    /// Whether the server polls before it sleeps.
    pub polls: bool,
    /// Whether the leader waits with new proposals until all earlier ones are committed.
    pub batches: bool,
}

pub struct Server {
    id: u8,
    epoll: Epoll,
    listener: TcpListener,
    /// The followers of the leader, or the leader of a follower.
    peers: Vec<Socket>,
    clients: HashMap<u64, Client, RandomState>,
    last_token: u64,
    /// The clients that have something to send.
    to_flush: Vec<u64>,
    log: Log,
    uncommitted: VecDeque<Vec<u8>>,
    /// On the leader, what each follower has acknowledged. On a follower, the first one is its own last ACK.
    acked: [u64; 2],
    committed: u64,
    znodes: HashMap<Vec<u8>, Znode, RandomState>,
    read_buffer: Vec<u8>,
    /// Whether a socket did not accept everything.
    must_retry: bool,
    /// On the leader, the transactions that wait for [`Server::propose_waiting`].
    unproposed: Vec<Vec<u8>>,
    options: Options,
}

impl Server {
    pub fn new(id: u8, listener: TcpListener, peers: Vec<TcpStream>, log: Log, options: Options) -> io::Result<Server> {
        let epoll = Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?;
        epoll.add(&listener, EpollEvent::new(EpollFlags::EPOLLIN, LISTENER))?;
        epoll.add(log.done(), EpollEvent::new(EpollFlags::EPOLLIN | EpollFlags::EPOLLET, SYNCED))?;
        for (token, peer) in (0..).zip(&peers) {
            epoll.add(peer, EpollEvent::new(EpollFlags::EPOLLIN, token))?;
        }
        Ok(Server {
            id,
            epoll,
            listener,
            peers: peers.into_iter().map(Socket::new).collect::<io::Result<_>>()?,
            clients: HashMap::default(),
            last_token: SYNCED,
            to_flush: Vec::new(),
            log,
            uncommitted: VecDeque::new(),
            acked: [0; 2],
            committed: 0,
            znodes: HashMap::default(),
            read_buffer: vec![0; 1 << 20],
            must_retry: false,
            unproposed: Vec::new(),
            options,
        })
    }

    /// Reads all sockets that have something, sends the results, and syncs once.
    pub fn run_batch(&mut self) -> io::Result<()> {
        let mut events = [EpollEvent::empty(); 512];
        let count = match self.wait(&mut events) {
            Err(nix::errno::Errno::EINTR) => 0,
            result => result?,
        };
        let mut buffer = std::mem::take(&mut self.read_buffer);
        for event in &events[..count] {
            match event.data() {
                peer @ ..LISTENER => self.read_peer(peer as usize, &mut buffer)?,
                LISTENER => self.accept(&mut buffer)?,
                SYNCED => {}
                client => self.read_client(client, &mut buffer)?,
            }
        }
        self.read_buffer = buffer;
        self.send_to_peers()?;
        if self.log.has_thread() {
            self.log.submit()?;
        } else {
            self.send_to_clients();
            self.log.submit()?;
            self.send_to_peers()?;
        }
        self.send_to_clients();
        Ok(())
    }

    /// Waits for events and returns their number.
    fn wait(&self, events: &mut [EpollEvent]) -> nix::Result<usize> {
        let has_work = self.must_retry || self.log.has_unsubmitted();
        let begun = Instant::now();
        while self.options.polls && begun.elapsed() < LONGEST_POLL {
            match self.epoll.wait(events, EpollTimeout::ZERO)? {
                0 if !has_work => std::thread::yield_now(),
                count => return Ok(count),
            }
        }
        self.epoll.wait(events, if has_work { EpollTimeout::ZERO } else { EpollTimeout::NONE })
    }

    /// Acknowledges or commits what is durable now, and writes to the other servers.
    fn send_to_peers(&mut self) -> io::Result<()> {
        let synced = self.log.synced();
        if self.id == LEADER {
            let mut durable = [synced, self.acked[0], self.acked[1]];
            durable.sort_unstable();
            let on_two = durable[1];
            if on_two > self.committed {
                self.peers.iter_mut().for_each(|peer| peer.put(&[&[COMMIT], &on_two.to_be_bytes()]));
                self.commit(on_two)?;
            }
            self.propose_waiting()?;
        } else if synced > std::mem::replace(&mut self.acked[0], synced) {
            self.peers[0].put(&[&[ACK], &synced.to_be_bytes()]);
        }
        self.must_retry = false;
        for peer in &mut self.peers {
            self.must_retry |= !peer.flush()?;
        }
        Ok(())
    }

    fn send_to_clients(&mut self) {
        self.to_flush.dedup();
        self.to_flush.retain(|token| {
            let Some(client) = self.clients.get_mut(token) else { return false };
            match client.socket.flush() {
                Ok(false) => return true,
                Ok(true) if !client.is_closed => {}
                // An error means that the client has gone.
                Ok(true) | Err(_) => drop(self.clients.remove(token)),
            }
            false
        });
        self.must_retry |= !self.to_flush.is_empty();
    }

    /// Accepts all waiting connections, and reads their handshakes into the current batch.
    fn accept(&mut self, buffer: &mut [u8]) -> io::Result<()> {
        loop {
            let socket = match self.listener.accept() {
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                accepted => Socket::new(accepted?.0)?,
            };
            self.last_token += 1;
            self.epoll.add(&socket.stream, EpollEvent::new(EpollFlags::EPOLLIN, self.last_token))?;
            let client = Client { socket, has_session: false, is_closed: false, waiting: VecDeque::new() };
            self.clients.insert(self.last_token, client);
            self.read_client(self.last_token, buffer)?;
        }
    }

    fn read_peer(&mut self, peer: usize, buffer: &mut [u8]) -> io::Result<()> {
        for packet in self.peers[peer].read(buffer)?.ok_or(ErrorKind::UnexpectedEof)? {
            let Some((kind, body)) = packet.split_first() else { continue };
            let number = body.first_chunk().map_or(0, |number| u64::from_be_bytes(*number));
            match *kind {
                ACK => self.acked[peer] = number,
                COMMIT => self.commit(number)?,
                _ => self.receive(body.to_vec())?,
            }
        }
        Ok(())
    }

    fn read_client(&mut self, token: u64, buffer: &mut [u8]) -> io::Result<()> {
        let Some(client) = self.clients.get_mut(&token) else { return Ok(()) };
        let Some(frames) = client.socket.read(buffer)? else {
            self.clients.remove(&token);
            return Ok(());
        };
        for frame in frames {
            let Some(client) = self.clients.get_mut(&token) else { break };
            let request = Request::parse(frame)?;
            if client.has_session && matches!(request.op, Some(OpCode::GetData | OpCode::Ping)) {
                if client.waiting.is_empty() {
                    respond_to_read(&mut client.socket, token, &request, &mut self.znodes);
                    self.to_flush.push(token);
                } else {
                    client.waiting.push_back(Some(frame.to_vec()));
                }
                continue;
            }
            client.waiting.push_back(None);
            if self.id == LEADER {
                self.receive([&[self.id][..], &token.to_be_bytes(), frame].concat())?;
            } else {
                self.peers[0].put(&[&[TRANSACTION, self.id], &token.to_be_bytes(), frame]);
            }
        }
        Ok(())
    }

    fn receive(&mut self, transaction: Vec<u8>) -> io::Result<()> {
        if self.id == LEADER && self.options.batches {
            self.unproposed.push(transaction);
            return Ok(());
        }
        self.store(transaction)
    }

    /// Proposes the next batch if the last one is committed.
    fn propose_waiting(&mut self) -> io::Result<()> {
        if !self.uncommitted.is_empty() {
            return Ok(());
        }
        std::mem::take(&mut self.unproposed).into_iter().try_for_each(|transaction| self.store(transaction))
    }

    /// Logs a transaction. The leader also proposes it.
    fn store(&mut self, transaction: Vec<u8>) -> io::Result<()> {
        if self.id == LEADER {
            self.peers.iter_mut().for_each(|peer| peer.put(&[&[TRANSACTION], &transaction]));
        }
        self.log.append(&transaction)?;
        self.uncommitted.push_back(transaction);
        Ok(())
    }

    fn commit(&mut self, upto: u64) -> io::Result<()> {
        while self.committed < upto {
            let transaction = self.uncommitted.pop_front().ok_or(ErrorKind::InvalidData)?;
            let ([server, token @ ..], frame) = transaction.split_first_chunk::<9>().ok_or(ErrorKind::InvalidData)?;
            let request = Request::parse(frame)?;
            self.apply(&request);
            if *server == self.id {
                self.respond_to_write(u64::from_be_bytes(*token), &request)?;
            }
            self.committed += 1;
        }
        Ok(())
    }

    fn apply(&mut self, request: &Request<'_>) {
        match request.op {
            Some(OpCode::Create) => drop(self.znodes.insert(request.path.to_vec(), Znode::default())),
            Some(OpCode::Delete) => drop(self.znodes.remove(request.path)),
            Some(OpCode::SetData) => {}
            _ => return,
        }
        let Some(znode) = self.znodes.get_mut(request.path) else { return };
        let (data, _) = field(request.rest).unwrap_or_default();
        znode.data.clear();
        znode.data.extend_from_slice(data);
        // Every server needs this for the digest of its tree.
        std::hint::black_box(crc32fast::hash(data));
        for token in znode.watchers.drain(..) {
            let Some(client) = self.clients.get_mut(&token) else { continue };
            // "Data changed", and "connected".
            let kind_and_state = [0, 0, 0, 3, 0, 0, 0, 3];
            let path = request.path;
            client.socket.put(&[&xid::EVENT.to_be_bytes(), &SUCCESS, &kind_and_state, &length(path), path]);
            self.to_flush.push(token);
        }
    }

    /// Responds to a client's oldest write, and to the reads after it.
    fn respond_to_write(&mut self, token: u64, request: &Request<'_>) -> io::Result<()> {
        let Some(client) = self.clients.get_mut(&token) else { return Ok(()) };
        self.to_flush.push(token);
        client.waiting.pop_front();
        if !std::mem::replace(&mut client.has_session, true) {
            let passwd = Bytes::from_static(&[0; 16]);
            let granted = ConnectResponse { timeout_ms: 40_000, session: SessionId(1), passwd, read_only: Some(false) };
            client.socket.put(&[&granted.frame()[4..]]);
            return Ok(());
        }
        client.is_closed = request.op == Some(OpCode::CloseSession);
        match request.op {
            Some(OpCode::Create) => client.socket.put(&[request.xid, &SUCCESS, &length(request.path), request.path]),
            Some(OpCode::SetData) => client.socket.put(&[request.xid, &SUCCESS, &STAT]),
            _ => client.socket.put(&[request.xid, &SUCCESS]),
        }
        while let Some(read) = client.waiting.pop_front_if(|next| next.is_some()).flatten() {
            respond_to_read(&mut client.socket, token, &Request::parse(&read)?, &mut self.znodes);
        }
        Ok(())
    }
}

fn respond_to_read(
    socket: &mut Socket,
    token: u64,
    request: &Request<'_>,
    znodes: &mut HashMap<Vec<u8>, Znode, RandomState>,
) {
    let Some(znode) = znodes.get_mut(request.path) else { return socket.put(&[request.xid, &SUCCESS]) };
    if request.rest == [1] {
        znode.watchers.push(token);
    }
    socket.put(&[request.xid, &SUCCESS, &length(&znode.data), &znode.data, &STAT]);
}
