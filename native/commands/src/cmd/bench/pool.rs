//! The connections of one thread. Writes many requests with one call and parses many responses from one read, without
//! allocating memory for them.

use super::error::BenchError;
use super::host::Host;
use super::login::PendingLogin;
use super::target::{BenchTarget, REQUEST_TIMEOUT, connect_request};
use bytes::{Bytes, BytesMut};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use zebu_protocol::wire::client::{ConnectResponse, Request, request_frame, xid};
use zebu_server::platform::poller::{Poller, Ready, Stream};
use zebu_server::platform::socket::raise_descriptor_limit;
use zebu_server::tls::TlsCodec;

/// The most bytes of one read.
const READ_SIZE: usize = 256 << 10;

/// How often idle connections are checked for pings to send.
const PING_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A response or an event.
#[derive(Clone, Copy, Debug)]
pub struct PoolReply<'a> {
    /// The request's xid, or [`xid::EVENT`].
    pub xid: i32,
    /// 0, or the error's code.
    pub err: i32,
    /// The encoded body.
    body: &'a [u8],
}

impl PoolReply<'_> {
    /// The error code of a multi, or 0. The header of a failed multi may report success. Its body then has 13 bytes for
    /// each operation, which begin with the type -1 and end with an error code.
    pub fn multi_err(&self) -> i32 {
        let failed = self.body.chunks(13).take_while(|result| result.starts_with(&[0xff; 4]));
        let mut codes = failed.filter_map(|result| result.last_chunk().copied().map(i32::from_be_bytes));
        codes.find(|code| *code != 0).unwrap_or(self.err)
    }
}

/// A connection and its session.
#[derive(Debug)]
pub struct Connection {
    stream: Stream,
    host: SocketAddr,
    /// Bytes that are not written yet. Append to it, then call [`Pool::flush`].
    pub out: BytesMut,
    tls: Option<TlsCodec>,
    /// With TLS, what has become of `out`, and is not written yet.
    records: BytesMut,
    written: usize,
    waits_to_write: bool,
    /// The beginning of a frame that is not complete yet.
    partial: Vec<u8>,
    next_xid: i32,
    last_sent: Instant,
    session: Option<ConnectResponse>,
    /// `None` once the connection has logged in.
    login: Option<PendingLogin>,
}

impl Connection {
    /// The xid of the next request.
    pub fn next_xid(&mut self) -> i32 {
        // Negative xids have special meanings.
        self.next_xid = if self.next_xid == i32::MAX { 1 } else { self.next_xid + 1 };
        self.next_xid
    }

    /// Writes as much as the socket accepts. Returns whether that was everything.
    fn write(&mut self) -> io::Result<bool> {
        let mut bytes = &mut self.out;
        if let Some(tls) = &mut self.tls {
            tls.encrypt(bytes, &mut self.records)?;
            bytes.clear();
            bytes = &mut self.records;
        }

        while let Some(left) = bytes.get(self.written..).filter(|left| !left.is_empty()) {
            match self.stream.write(left) {
                Ok(0) => return Err(io::Error::other("the socket accepts no more data")),
                Ok(count) => self.written += count,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(false),
                Err(error) => return Err(error),
            }
        }
        bytes.clear();
        self.written = 0;
        self.last_sent = Instant::now();
        Ok(true)
    }

    /// Takes a frame that comes before the connection is ready: the session, or the response to a step of the login.
    fn on_opening_frame(&mut self, frame: &[u8]) -> Result<(), BenchError> {
        let Some(login) = &mut self.login else { return Ok(()) };
        let host = self.host;
        let next = if self.session.is_none() {
            let granted = ConnectResponse::decode(Bytes::copy_from_slice(frame)).ok();
            let granted = granted.filter(|granted| granted.timeout_ms > 0);
            self.session = Some(granted.ok_or_else(|| BenchError::NoSession(host.to_string()))?);
            login.begin()
        } else {
            let Some(PoolReply { err, body, .. }) = reply(frame) else {
                return Err(self.broke("incomplete response header"));
            };
            login.on_reply(err, body).map_err(|source| BenchError::Login { host: host.to_string(), source })?
        };

        match next {
            Some(frame) => self.out.extend_from_slice(&frame),
            None => self.login = None,
        }
        Ok(())
    }

    /// The session, once it is open and has logged in.
    fn ready_session(&self) -> Option<&ConnectResponse> {
        if self.login.is_some() { None } else { self.session.as_ref() }
    }

    fn broke(&self, why: impl ToString) -> BenchError {
        BenchError::Broke { host: self.host.to_string(), why: why.to_string() }
    }
}

/// The connections of one thread, and a poller that waits for them.
#[derive(Debug)]
pub struct Pool {
    poller: Poller,
    /// The events of a wait that are not handled yet. Their tokens are indexes of connections.
    ready: Vec<Ready>,
    connections: Vec<Option<Connection>>,
    scratch: Vec<u8>,
    decrypted: BytesMut,
    pings_checked: Instant,
    ping: Bytes,
}

impl Pool {
    /// A pool without connections.
    ///
    /// # Errors
    /// The system can't create a poller.
    pub fn new() -> Result<Pool, BenchError> {
        // Thousands of connections need as many file descriptors. If the limit is too low, opening a connection fails.
        let _ = raise_descriptor_limit();
        let poller = Poller::new().map_err(BenchError::system("create a poller"))?;
        let ping = request_frame(xid::PING, &Request::Ping);
        let (connections, scratch) = (Vec::new(), vec![0; READ_SIZE]);
        Ok(Pool {
            poller,
            ready: Vec::new(),
            connections,
            scratch,
            decrypted: BytesMut::new(),
            pings_checked: Instant::now(),
            ping,
        })
    }

    /// Opens `count` sessions, spread over the target's servers, and waits until all are open.
    ///
    /// # Errors
    /// A session can't be opened.
    pub fn open(&mut self, target: &BenchTarget, count: usize) -> Result<(), BenchError> {
        let first = self.connections.len();
        for n in 0..count {
            self.begin(target.host(n), target.session_timeout_ms)?;
        }
        let deadline = Instant::now() + REQUEST_TIMEOUT;
        let mut missing = count;
        while missing > 0 {
            if Instant::now() > deadline {
                let what = format!("{missing} of {count} sessions at {}", target.name);
                return Err(BenchError::Timeout { what, seconds: REQUEST_TIMEOUT.as_secs() });
            }
            for n in self.wait(Some(deadline))? {
                if n >= first && self.session(n).is_none() {
                    self.read(n, &mut |_| {})?;
                    missing -= usize::from(self.session(n).is_some());
                }
            }
        }
        Ok(())
    }

    /// Connects, sends the handshake and returns the connection's index. [`Pool::read`] receives the response.
    ///
    /// # Errors
    /// The server can't be reached.
    pub fn begin(&mut self, host: &Host, timeout_ms: i32) -> Result<usize, BenchError> {
        let (stream, tls) = host.connect(REQUEST_TIMEOUT)?;
        let n = self.connections.iter().position(Option::is_none).unwrap_or(self.connections.len());
        let stream = self.poller.add(stream, n).map_err(BenchError::system("wait for a connection"))?;
        let connection = Connection {
            stream,
            host: host.address,
            out: BytesMut::from(&connect_request(timeout_ms, None).frame()[..]),
            tls,
            records: BytesMut::new(),
            written: 0,
            waits_to_write: false,
            partial: Vec::new(),
            next_xid: 0,
            last_sent: Instant::now(),
            session: None,
            login: Some(host.login()?),
        };
        match self.connections.get_mut(n) {
            Some(place) => *place = Some(connection),
            None => self.connections.push(Some(connection)),
        }
        self.flush(n)?;
        Ok(n)
    }

    /// Closes a connection. Its index can be used again.
    pub fn end(&mut self, n: usize) {
        if let Some(place) = self.connections.get_mut(n) {
            *place = None;
        }
    }

    /// The session of a connection, once it is open.
    pub fn session(&self, n: usize) -> Option<&ConnectResponse> {
        self.connections.get(n)?.as_ref()?.ready_session()
    }

    /// The `n`th connection.
    ///
    /// # Errors
    /// It is already closed.
    pub fn connection(&mut self, n: usize) -> Result<&mut Connection, BenchError> {
        let gone = || BenchError::Broke { host: format!("connection {n}"), why: "already closed".into() };
        self.connections.get_mut(n).and_then(Option::as_mut).ok_or_else(gone)
    }

    /// Waits until connections can be read from, at most until `until`, and returns their indexes. Meanwhile writes pending
    /// data and sends pings on idle connections.
    ///
    /// # Errors
    /// A connection fails.
    pub fn wait(&mut self, until: Option<Instant>) -> Result<Vec<usize>, BenchError> {
        let now = Instant::now();
        if now >= self.pings_checked + PING_CHECK_INTERVAL {
            self.pings_checked = now;
            self.ping_silent(now)?;
        }
        let look = self.pings_checked + PING_CHECK_INTERVAL;
        let wake_at = until.map_or(look, |until| until.min(look));
        match self.poller.wait(now, wake_at, &mut self.ready) {
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            result => result.map_err(BenchError::system("wait for connections"))?,
        }

        let mut readable = Vec::with_capacity(self.ready.len());
        for index in 0..self.ready.len() {
            let Ready { token: n, can_read, can_write } = self.ready[index];
            let Some(Some(Connection { stream, waits_to_write, .. })) = self.connections.get_mut(n) else { continue };
            self.poller.rearm(stream, n, *waits_to_write).map_err(BenchError::system("wait for a connection"))?;
            if can_write {
                self.flush(n)?;
            }
            if can_read {
                readable.push(n);
            }
        }
        self.ready.clear();
        Ok(readable)
    }

    fn ping_silent(&mut self, now: Instant) -> Result<(), BenchError> {
        for n in 0..self.connections.len() {
            let Some(Some(connection)) = self.connections.get_mut(n) else { continue };
            let Some(session) = connection.ready_session() else { continue };
            let third = Duration::from_millis(u64::try_from(session.timeout_ms / 3).unwrap_or(0));
            if now.saturating_duration_since(connection.last_sent) >= third {
                connection.out.extend_from_slice(&self.ping);
                self.flush(n)?;
            }
        }
        Ok(())
    }

    /// Writes as much as the socket accepts now. [`Pool::wait`] writes the rest later.
    ///
    /// # Errors
    /// The connection fails.
    pub fn flush(&mut self, n: usize) -> Result<(), BenchError> {
        let Some(Some(connection)) = self.connections.get_mut(n) else { return Ok(()) };
        let is_done = connection.write().map_err(|error| connection.broke(error))?;
        if connection.waits_to_write == is_done {
            connection.waits_to_write = !is_done;
            self.poller
                .modify(&mut connection.stream, n, !is_done)
                .map_err(BenchError::system("wait for a connection"))?;
        }
        Ok(())
    }

    /// Reads once and passes each complete response and event to `each`, except responses to pings.
    ///
    /// # Errors
    /// The connection fails, or the server sends invalid data.
    pub fn read(&mut self, n: usize, each: &mut dyn FnMut(PoolReply<'_>)) -> Result<(), BenchError> {
        let Some(Some(connection)) = self.connections.get_mut(n) else { return Ok(()) };
        let held = connection.partial.len();
        if self.scratch.len() < held + READ_SIZE {
            self.scratch.resize(held + READ_SIZE, 0);
        }
        let (head, tail) = self.scratch.split_at_mut(held);
        let count = match connection.stream.read(tail) {
            Ok(0) if connection.session.is_none() => return Err(BenchError::NoSession(connection.host.to_string())),
            Ok(0) => return Err(connection.broke("closed by the server")),
            Ok(count) => count,
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => return Ok(()),
            Err(error) => return Err(connection.broke(error)),
        };

        let mut rest = if let Some(tls) = &mut connection.tls {
            self.decrypted.clear();
            self.decrypted.extend_from_slice(&connection.partial);
            tls.decrypt(&tail[..count], &mut self.decrypted).map_err(|error| connection.broke(error))?;
            &self.decrypted[..]
        } else {
            head.copy_from_slice(&connection.partial);
            &self.scratch[..held + count]
        };
        while let Some((length, after)) = rest.split_first_chunk::<4>() {
            let length = i32::from_be_bytes(*length);
            let size =
                usize::try_from(length).map_err(|_| connection.broke(format!("invalid frame length {length}")))?;
            let Some((frame, after)) = after.split_at_checked(size) else { break };
            rest = after;
            if connection.login.is_some() {
                connection.on_opening_frame(frame)?;
                continue;
            }
            let reply = reply(frame).ok_or_else(|| connection.broke("incomplete response header"))?;
            if reply.xid != xid::PING {
                each(reply);
            }
        }
        connection.partial.clear();
        connection.partial.extend_from_slice(rest);

        // A TLS handshake and a login need answers.
        if connection.login.is_some() { self.flush(n) } else { Ok(()) }
    }
}

/// Parses a [`zebu_protocol::wire::client::ReplyHeader`] without copying.
fn reply(frame: &[u8]) -> Option<PoolReply<'_>> {
    let (xid, rest) = frame.split_first_chunk::<4>()?;
    let (_zxid, rest) = rest.split_first_chunk::<8>()?;
    let (err, body) = rest.split_first_chunk::<4>()?;
    Some(PoolReply { xid: i32::from_be_bytes(*xid), err: i32::from_be_bytes(*err), body })
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_protocol::error::ZkError;
    use zebu_protocol::id::Zxid;
    use zebu_protocol::wire::client::{Response, reply_frame};

    #[test]
    fn reply_headers_are_parsed_as_encoded() {
        for (outcome, err, body) in [
            (Ok(Response::Number(7)), 0, &[0, 0, 0, 7][..]),
            (Ok(Response::Empty), 0, &[]),
            (Err(ZkError::NoNode), ZkError::NoNode.code(), &[]),
        ] {
            let frame = reply_frame(5, Zxid(9), &outcome);
            let reply = reply(&frame[4..]).expect("a reply");
            assert_eq!((reply.xid, reply.err, reply.body), (5, err, body));
        }
        assert!(reply(&[0; 15]).is_none());
    }
}
