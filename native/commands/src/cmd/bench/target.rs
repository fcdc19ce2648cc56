//! The ensemble that is measured.

use super::error::BenchError;
use super::host::{BlockingStream, Host};
use super::processes::Processes;
use super::template;
use crate::client::route::Route;
use crate::client::server_status::{Role, ServerStatus};
use bytes::Bytes;
use std::io::ErrorKind;
use std::time::{Duration, Instant};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{SessionId, Zxid};
use zebu_protocol::wire::client::{ConnectRequest, ConnectResponse, ReplyHeader, Request, request_frame};
use zebu_protocol::wire::frame::split_frame;

/// How long connecting, a handshake or one request may take.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// The largest response that is accepted.
const MAX_FRAME: usize = 64 << 20;

/// An ensemble with its servers, and their processes if known.
#[derive(Clone, Debug)]
pub struct BenchTarget {
    /// Its name in the report.
    pub name: String,
    /// Its servers.
    pub hosts: Vec<Host>,
    /// The servers' processes, if given.
    pub processes: Processes,
    /// The session timeout to request.
    pub session_timeout_ms: i32,
}

impl BenchTarget {
    /// Resolves the host names.
    ///
    /// # Errors
    /// A name has no address.
    pub fn resolve(
        name: String,
        route: &Route,
        pids: Vec<u32>,
        session_timeout_ms: i32,
    ) -> Result<BenchTarget, BenchError> {
        let hosts = route.servers.hosts.iter().map(|host| Host::resolve(host, route)).collect::<Result<_, _>>()?;
        Ok(BenchTarget { name, hosts, processes: Processes { pids }, session_timeout_ms })
    }

    /// The server for the `n`th connection.
    pub fn host(&self, n: usize) -> &Host {
        &self.hosts[n % self.hosts.len()]
    }

    /// Opens a session for requests before and after a measurement.
    ///
    /// # Errors
    /// No server opens a session.
    pub fn session(&self) -> Result<BenchSession, BenchError> {
        let mut last = BenchError::NoSession(self.name.clone());
        for host in &self.hosts {
            match BenchSession::open(host, &connect_request(self.session_timeout_ms, None)) {
                Ok(session) => return Ok(session),
                Err(error) => last = error,
            }
        }
        Err(last)
    }
}

/// The handshake that opens a new session or resumes an old one.
pub fn connect_request(timeout_ms: i32, again: Option<&ConnectResponse>) -> ConnectRequest {
    let (session, passwd) = match again {
        Some(old) => (old.session, old.passwd.clone()),
        None => (SessionId(0), Bytes::from_static(&[0; 16])),
    };
    ConnectRequest { protocol: 0, last_zxid_seen: Zxid(0), timeout_ms, session, passwd, read_only: Some(false) }
}

/// A session with one request at a time.
#[derive(Debug)]
pub struct BenchSession {
    stream: BlockingStream,
    host: Host,
    xid: i32,
    /// What the server granted.
    pub granted: ConnectResponse,
}

impl BenchSession {
    /// Connects and waits for the session.
    ///
    /// # Errors
    /// The server can't be reached, or opens no session.
    pub fn open(host: &Host, request: &ConnectRequest) -> Result<BenchSession, BenchError> {
        let mut stream = BlockingStream::open(host, REQUEST_TIMEOUT)?;
        stream.send(&request.frame()).map_err(|source| BenchError::NoConnection { host: host.to_string(), source })?;
        let frame = next_frame(&mut stream, host).map_err(|error| match error {
            BenchError::Tls { .. } => error,
            _ => BenchError::NoSession(host.to_string()),
        })?;

        let granted = ConnectResponse::decode(frame).ok().filter(|granted| granted.timeout_ms > 0);
        let granted = granted.ok_or_else(|| BenchError::NoSession(host.to_string()))?;
        let mut session = BenchSession { stream, host: host.clone(), xid: 0, granted };
        session.log_in()?;
        Ok(session)
    }

    fn log_in(&mut self) -> Result<(), BenchError> {
        let host = &self.host;
        let broke = |why: String| BenchError::Broke { host: host.to_string(), why };
        let mut login = host.login()?;
        let mut next = login.begin();
        while let Some(frame) = next {
            self.stream.send(&frame).map_err(|error| broke(error.to_string()))?;
            let reply = ReplyHeader::decode(next_frame(&mut self.stream, host)?);
            let (header, body) = reply.map_err(|error| broke(error.to_string()))?;
            next = login
                .on_reply(header.err, &body)
                .map_err(|source| BenchError::Login { host: host.to_string(), source })?;
        }
        Ok(())
    }

    /// Sets how long a response may take.
    ///
    /// # Errors
    /// The socket is closed.
    pub fn set_timeout(&self, timeout: Duration) -> Result<(), BenchError> {
        self.stream.socket.set_read_timeout(Some(timeout)).map_err(BenchError::system("set a timeout"))
    }

    /// Sends a request and waits for the response. Returns the error code, or 0.
    ///
    /// # Errors
    /// The connection fails, or there is no response in time.
    pub fn ask(&mut self, request: &Request) -> Result<i32, BenchError> {
        self.xid += 1;
        let broke = |why: String| BenchError::Broke { host: self.host.to_string(), why };
        self.stream.send(&request_frame(self.xid, request)).map_err(|error| broke(error.to_string()))?;
        loop {
            let frame = next_frame(&mut self.stream, &self.host)?;
            let (header, _) = ReplyHeader::decode(frame).map_err(|error| broke(error.to_string()))?;
            if header.xid == self.xid {
                return Ok(header.err);
            }
        }
    }

    /// Sends a request that must succeed. The errors in `fine` count as success.
    ///
    /// # Errors
    /// As [`BenchSession::ask`], and any other error of the server.
    pub fn must(&mut self, what: &'static str, request: &Request, fine: &[ZkError]) -> Result<(), BenchError> {
        match self.ask(request)? {
            0 => Ok(()),
            code if fine.iter().any(|error| error.code() == code) => Ok(()),
            code => Err(BenchError::Refused { host: self.host.to_string(), what, error: error_name(code) }),
        }
    }

    /// Creates a znode and its parents if they don't exist.
    ///
    /// # Errors
    /// As [`BenchSession::must`].
    pub fn ensure(&mut self, path: &str) -> Result<(), BenchError> {
        let ends = path.match_indices('/').map(|(at, _)| at).skip(1).chain([path.len()]);
        for end in ends {
            let part = path.get(..end).unwrap_or(path).to_string();
            self.must("create", &template::create(part, Bytes::new()), &[ZkError::NodeExists])?;
        }
        Ok(())
    }

    /// Closes the session.
    ///
    /// # Errors
    /// As [`BenchSession::must`].
    pub fn close(mut self) -> Result<(), BenchError> {
        self.must("close a session", &Request::CloseSession, &[])
    }
}

/// The name of an error code.
pub fn error_name(code: i32) -> String {
    ZkError::from_code(code).map_or_else(|| format!("error {code}"), |error| error.to_string())
}

fn next_frame(stream: &mut BlockingStream, host: &Host) -> Result<Bytes, BenchError> {
    let broke = |why: String| BenchError::Broke { host: host.to_string(), why };
    loop {
        if let Some(frame) = split_frame(&mut stream.incoming, MAX_FRAME).map_err(|error| broke(error.to_string()))? {
            return Ok(frame);
        }
        match stream.receive() {
            Ok(false) => return Err(broke("closed by the server".into())),
            Ok(true) => {}
            Err(error) => match error.kind() {
                ErrorKind::Interrupted => {}
                ErrorKind::WouldBlock | ErrorKind::TimedOut => return Err(broke("no response in time".into())),
                ErrorKind::InvalidData => return Err(BenchError::Tls { host: host.to_string(), source: error }),
                _ => return Err(broke(error.to_string())),
            },
        }
    }
}

/// The role in which a server serves clients; `None` while it doesn't.
fn role(host: &Host) -> Option<Role> {
    let mut stream = BlockingStream::open(host, Duration::from_secs(2)).ok()?;
    stream.send(b"srvr").ok()?;
    while stream.receive().is_ok_and(|is_open| is_open) {}
    str::from_utf8(&stream.incoming).ok()?.parse().ok().map(|status: ServerStatus| status.role)
}

/// Waits until all servers serve clients, and returns the index of the leader.
///
/// # Errors
/// It takes too long.
pub fn leader(target: &BenchTarget) -> Result<usize, BenchError> {
    let deadline = Instant::now() + 2 * REQUEST_TIMEOUT;
    loop {
        let roles: Vec<_> = target.hosts.iter().map(role).collect();
        let leads = |role: &Option<Role>| matches!(role, Some(Role::Leader | Role::Standalone));
        let mut leaders = roles.iter().enumerate().filter(|(_, role)| leads(role));
        if let (Some((leader, _)), None) = (leaders.next(), leaders.next())
            && roles.iter().all(Option::is_some)
        {
            return Ok(leader);
        }
        if Instant::now() > deadline {
            let serving = roles.iter().flatten().count();
            let what = format!(
                "all servers of {} to serve clients under one leader ({serving} of {} are serving)",
                target.name,
                roles.len()
            );
            return Err(BenchError::Timeout { what, seconds: 2 * REQUEST_TIMEOUT.as_secs() });
        }
        std::thread::sleep(Duration::from_millis(50));
    }
}
