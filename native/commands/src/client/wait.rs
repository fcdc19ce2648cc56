//! Finds out why a client has to wait, so that a command can tell its user.

use super::dial::{EXPECTS_TLS, Stream, dial};
use super::handle::Handle;
use super::login::SaslLogin;
use super::server_status::{Role, ServerStatus, StatusError};
use super::status::ClientOptions;
use std::fmt;
use std::io;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};
use zebu_client::client::{ConnectError, HostPort};
use zebu_live::checkup::Resource;
use zebu_server::tls::ClientTls;

/// For so long, a wait is ordinary and no server is asked about it.
const ORDINARY_WAIT: Duration = Duration::from_secs(1);

/// How long the servers then have to tell their state.
const QUESTION_TIME: Duration = Duration::from_secs(1);

/// A ZooKeeper server ignores the line break. Servers of most other protocols wait for one before they complain.
const QUESTION: &[u8] = b"srvr\n";

/// The longest response that is read.
const MAX_RESPONSE: u64 = 4096;

/// What a client waits for, and what is wrong with each server in question.
#[derive(Debug)]
pub struct Wait {
    pub awaited: Awaited,
    pub servers: Vec<(HostPort, Obstacle)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Awaited {
    /// The client has no connection on which it is served.
    Connection,
    /// It has sent a request.
    Response,
}

/// Why a server keeps a client waiting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Obstacle {
    Unreachable(ConnectError),
    /// No connection is opened, and none is refused.
    SilentHost,
    /// A connection is opened, but nothing arrives.
    SilentPort,
    /// The connection is closed without a response.
    Closed,
    ExpectsTls,
    OtherProtocol,
    NoQuorum,
    SteppedAside(Resource),
    HungDisk,
    /// It reports nothing wrong.
    Slow,
    /// It reports nothing wrong, and the client needs a Kerberos ticket for it.
    SlowLogin,
}

impl Wait {
    /// Takes two seconds. Drop the future when the wait is over.
    pub async fn explain(client: &Handle, options: &ClientOptions) -> Wait {
        sleep(ORDINARY_WAIT).await;

        let status = client.status();
        let (awaited, hosts) = match status.host {
            Some(host) if status.state.is_served() => (Awaited::Response, vec![host]),
            Some(_) | None => (Awaited::Connection, options.to.hosts.clone()),
        };

        let deadline = Instant::now() + QUESTION_TIME;
        let mut questions = JoinSet::new();
        for host in hosts {
            let tls = options.tls.clone();
            questions.spawn(async move { (host.clone(), Obstacle::find(host, tls, deadline).await) });
        }
        let mut servers = questions.join_all().await;
        servers.sort_by(|(one, _), (other, _)| one.cmp(other));

        if awaited == Awaited::Connection && matches!(options.sasl, Some(SaslLogin::Kerberos(_))) {
            for (_, obstacle) in &mut servers {
                if *obstacle == Obstacle::Slow {
                    *obstacle = Obstacle::SlowLogin;
                }
            }
        }

        sleep_until(deadline).await;
        Wait { awaited, servers }
    }
}

impl Obstacle {
    async fn find(host: HostPort, tls: Option<ClientTls>, deadline: Instant) -> Obstacle {
        // Without TLS at first, to tell a silent host from a silent handshake.
        let Ok(mut dialed) = timeout_at(deadline, dial(host.clone(), None)).await else { return Obstacle::SilentHost };
        if dialed.is_ok() && tls.is_some() {
            let Ok(secure) = timeout_at(deadline, dial(host, tls)).await else { return Obstacle::SilentPort };
            dialed = secure;
        }
        let stream = match dialed {
            Ok(stream) => stream,
            Err(error) => return Obstacle::Unreachable(error),
        };

        // What has arrived counts, however the connection ends.
        let mut response = Vec::new();
        let is_silent = timeout_at(deadline, ask(stream, &mut response)).await.is_err();
        if is_silent && response.is_empty() { Obstacle::SilentPort } else { Obstacle::in_response(&response) }
    }

    fn in_response(response: &[u8]) -> Obstacle {
        match String::from_utf8_lossy(response).parse::<ServerStatus>() {
            Ok(status) if status.is_disk_hung => Obstacle::HungDisk,
            Ok(status) if status.role == Role::ReadOnly => Obstacle::NoQuorum,
            Ok(_) | Err(StatusError::NotAllowed) => Obstacle::Slow,
            Err(StatusError::NotServing(_)) => Obstacle::NoQuorum,
            Err(StatusError::SteppedAside(resource)) => Obstacle::SteppedAside(resource),
            Err(StatusError::ExpectsTls) => Obstacle::ExpectsTls,
            Err(StatusError::Unexpected) => Obstacle::OtherProtocol,
            Err(StatusError::NoAnswer) => Obstacle::Closed,
            Err(StatusError::Timeout | StatusError::Stalled) => Obstacle::SilentPort,
            Err(StatusError::Connect(error)) => Obstacle::Unreachable(error),
        }
    }
}

async fn ask(mut stream: Box<dyn Stream>, response: &mut Vec<u8>) -> io::Result<usize> {
    stream.write_all(QUESTION).await?;
    stream.flush().await?;
    stream.take(MAX_RESPONSE).read_to_end(response).await
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let awaited = match self.awaited {
            Awaited::Connection => "a connection",
            Awaited::Response => "a response",
        };
        let servers: Vec<String> = self.servers.iter().map(|(host, obstacle)| format!("{host}: {obstacle}")).collect();
        write!(f, "waiting for {awaited} ({})", servers.join("; "))
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Obstacle::Unreachable(error) => error.fmt(f),
            Obstacle::SilentHost => f.write_str("the host is silent, so it may be down or behind a firewall"),
            Obstacle::SilentPort => {
                f.write_str("nothing answers, so the server may be stalled, or this is not its client port")
            }
            Obstacle::Closed => f.write_str(
                "it closes each connection, so it may expect TLS or a certificate, have too many clients, \
                 or not be a client port",
            ),
            Obstacle::ExpectsTls => f.write_str(EXPECTS_TLS),
            Obstacle::OtherProtocol => f.write_str("this is not a client port of ZooKeeper, which is usually 2181"),
            Obstacle::NoQuorum => f.write_str("the server runs, but has no quorum"),
            Obstacle::SteppedAside(resource) => write!(f, "the server is short of {resource}, and has stepped aside"),
            Obstacle::HungDisk => f.write_str("the server's disk hangs"),
            Obstacle::Slow => f.write_str("the server runs, but is slow or waits for the other servers"),
            Obstacle::SlowLogin => f.write_str("the server runs, so a KDC in krb5.conf may be slow or down"),
        }
    }
}
