//! The status of one server, from the four-letter words `srvr` and `mntr`.

use super::dial::{EXPECTS_TLS, TLS_ADVICE, TLS_ALERT, dial_and_tell, word_on};
use super::time_limit::timeout;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;
use zebu_client::client::{ConnectError, HostPort};
use zebu_live::checkup::Resource;
use zebu_live::health::Concern;
use zebu_live::standing::Standing;
use zebu_protocol::id::{Epoch, Zxid};
use zebu_server::tls::ClientTls;

/// The role in which a server serves clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Leader,
    Follower,
    Observer,
    Standalone,
    /// Without a quorum. Only clients that accept this can read.
    ReadOnly,
}

/// What a server reports about itself.
#[derive(Clone, Debug, PartialEq)]
pub struct ServerStatus {
    pub role: Role,
    /// The last transaction that it has applied.
    pub zxid: Zxid,
    /// Open client connections, including the one that asked.
    pub connections: u64,
    /// Sessions in the ensemble; `None` if the server does not answer `mntr`.
    pub sessions: Option<u64>,
    /// Time from a request to its response, in milliseconds.
    pub latency: Latency,
    pub znodes: u64,
    pub version: String,
    /// Whether it says that its disk hangs, so that it takes no writes and no new sessions. Only Zebu's `srvr` does.
    pub is_disk_hung: bool,
    /// What it says about a lack of disk or memory. Only Zebu's `srvr` does.
    pub standing: Standing,
}

/// Response times in milliseconds, since the start or the last reset of the statistics.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Latency {
    pub min: u64,
    pub average: f64,
    pub max: u64,
}

/// Why there is no status.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StatusError {
    /// The server can't be reached.
    Connect(ConnectError),
    /// It did not answer in time.
    Timeout,
    /// Its host has accepted the connection, but no answer has followed in time.
    Stalled,
    /// It runs, but has no quorum. It may also be short of something.
    NotServing(Option<Resource>),
    /// It runs, but has left the service to the others for a lack of this.
    SteppedAside(Resource),
    /// `srvr` is disabled.
    NotAllowed,
    /// It closed the connection without an answer.
    NoAnswer,
    /// It was asked without TLS, and has answered with TLS.
    ExpectsTls,
    /// The answer is not that of a ZooKeeper server.
    Unexpected,
}

impl ServerStatus {
    /// Whether the program is any version of Zebu.
    pub fn is_zebu(&self) -> bool {
        self.version.contains("zebu")
    }

    /// Its last transaction, or the start of the `epoch` in which it serves. `srvr` only shows that start for the leader,
    /// although a follower that serves in the epoch has the same history.
    pub fn zxid_in(&self, epoch: Option<Epoch>) -> Zxid {
        epoch.map_or(self.zxid, |epoch| self.zxid.max(epoch.start()))
    }

    /// How many transactions it has yet to apply. Unknown between two epochs.
    pub fn lag(&self, leader: Zxid) -> Option<u32> {
        // The servers are not asked at the same instant, so a follower can seem to be ahead.
        (leader.epoch() == self.zxid.epoch()).then(|| leader.counter().saturating_sub(self.zxid.counter()))
    }

    /// Whether a server at `zxid` lacks transactions of its leader. The start of an epoch is no transaction.
    pub fn lacks(zxid: Zxid, leader: Zxid) -> bool {
        zxid < leader && leader.counter() > 0
    }

    /// A version without its date. The text goes to a terminal.
    pub(super) fn short_version(text: &str) -> String {
        text.chars().take_while(|letter| *letter != ',').filter(char::is_ascii_graphic).take(60).collect()
    }

    /// Asks a server, but not for the number of sessions.
    ///
    /// # Errors
    /// There is no valid answer in time.
    pub async fn ask_briefly(
        host: HostPort,
        tls: Option<ClientTls>,
        limit: Duration,
    ) -> Result<ServerStatus, StatusError> {
        ServerStatus::ask_with("srvr", host, tls, limit).await
    }

    /// The same at a port that may be an AdminServer. That waits for the end of a request, and then refuses it.
    ///
    /// # Errors
    /// There is no valid answer in time.
    pub async fn ask_any_port(
        host: HostPort,
        tls: Option<ClientTls>,
        limit: Duration,
    ) -> Result<ServerStatus, StatusError> {
        ServerStatus::ask_with("srvr\r\n\r\n", host, tls, limit).await
    }

    async fn ask_with(
        request: &str,
        host: HostPort,
        tls: Option<ClientTls>,
        limit: Duration,
    ) -> Result<ServerStatus, StatusError> {
        let mut is_accepted = false;
        let asking = async { word_on(dial_and_tell(host, tls, &mut is_accepted).await?, request).await };
        match timeout(limit, asking).await {
            Ok(answer) => answer.map_err(StatusError::Connect)?.parse(),
            Err(_) if is_accepted => Err(StatusError::Stalled),
            Err(_) => Err(StatusError::Timeout),
        }
    }
}

impl FromStr for ServerStatus {
    type Err = StatusError;

    /// Parses the response to `srvr`.
    fn from_str(text: &str) -> Result<ServerStatus, StatusError> {
        if text.trim().is_empty() {
            return Err(StatusError::NoAnswer);
        }
        if text.as_bytes().starts_with(TLS_ALERT) {
            return Err(StatusError::ExpectsTls);
        }
        if text.contains("not currently serving requests") {
            let Standing { short_of, aside, .. } = Standing::in_srvr(text);
            return Err(aside.map_or(StatusError::NotServing(short_of), StatusError::SteppedAside));
        }
        if text.contains("not in the whitelist") {
            return Err(StatusError::NotAllowed);
        }
        fields(text).ok_or(StatusError::Unexpected)
    }
}

fn fields(text: &str) -> Option<ServerStatus> {
    let field = |name: &str| text.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
    let role = field("Mode:")?.parse().ok()?;
    let mut latency = field("Latency min/avg/max:")?.split('/');
    Some(ServerStatus {
        role,
        zxid: Zxid(i64::from_str_radix(field("Zxid:")?.strip_prefix("0x")?, 16).ok()?),
        connections: field("Connections:")?.parse().ok()?,
        sessions: None,
        latency: Latency {
            min: latency.next()?.parse().ok()?,
            average: latency.next()?.parse().ok()?,
            max: latency.next()?.parse().ok()?,
        },
        znodes: field("Node count:")?.parse().ok()?,
        version: ServerStatus::short_version(field("Zookeeper version:")?),
        is_disk_hung: field("Disk:") == Some("hung"),
        standing: Standing::in_srvr(text),
    })
}

impl Role {
    /// Whether it orders the writes.
    pub fn leads(self) -> bool {
        matches!(self, Role::Leader | Role::Standalone)
    }
}

impl FromStr for Role {
    type Err = StatusError;

    fn from_str(text: &str) -> Result<Role, StatusError> {
        let all = [Role::Leader, Role::Follower, Role::Observer, Role::Standalone, Role::ReadOnly];
        all.into_iter().find(|role| role.to_string() == text).ok_or(StatusError::Unexpected)
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Role::Leader => "leader",
            Role::Follower => "follower",
            Role::Observer => "observer",
            Role::Standalone => "standalone",
            Role::ReadOnly => "read-only",
        })
    }
}

impl StatusError {
    /// Whether it shows a wrong port or certificate, and no server that is down.
    pub fn is_mistake(&self) -> bool {
        match self {
            StatusError::Connect(error) => matches!(error, ConnectError::TlsFailed(_)),
            StatusError::ExpectsTls | StatusError::Unexpected => true,
            StatusError::Timeout
            | StatusError::Stalled
            | StatusError::NotServing(_)
            | StatusError::SteppedAside(_)
            | StatusError::NotAllowed
            | StatusError::NoAnswer => false,
        }
    }

    /// Whether it comes from a server that runs.
    pub fn is_answer(&self) -> bool {
        match self {
            StatusError::NotServing(_) | StatusError::SteppedAside(_) | StatusError::NotAllowed => true,
            StatusError::Connect(_)
            | StatusError::Timeout
            | StatusError::Stalled
            | StatusError::NoAnswer
            | StatusError::ExpectsTls
            | StatusError::Unexpected => false,
        }
    }
}

/// Why a server without a status doesn't count.
pub fn concern_of(error: &StatusError) -> Concern {
    match error {
        StatusError::NotServing(_) => Concern::NoLeader,
        StatusError::SteppedAside(resource) => Concern::SteppedAside(*resource),
        StatusError::NotAllowed => Concern::Disabled("srvr".into()),
        StatusError::Connect(ConnectError::Refused) => Concern::Down,
        StatusError::Connect(_)
        | StatusError::Timeout
        | StatusError::Stalled
        | StatusError::NoAnswer
        | StatusError::ExpectsTls
        | StatusError::Unexpected => Concern::NoAnswer,
    }
}

impl fmt::Display for StatusError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StatusError::Connect(error) => write!(f, "down: {error}"),
            StatusError::Timeout => {
                f.write_str("down: the request timed out; the host may be off, or behind a firewall")
            }
            // Apache's port for TLS waits for more than four bytes.
            StatusError::Stalled => f.write_str(
                "down: the request timed out on an open connection; the server may be frozen, or this is no client \
                 port, or one that needs --ca",
            ),
            StatusError::NotServing(None) => f.write_str("running, but without a quorum"),
            StatusError::NotServing(Some(resource)) => {
                write!(f, "running, but without a quorum, and short of {resource} (see its log)")
            }
            StatusError::SteppedAside(resource) => {
                write!(f, "running, but stepped aside: short of {resource}; it returns when it has room (see its log)")
            }
            StatusError::NotAllowed => f.write_str("status unknown: add srvr to the server's 4lw.commands.whitelist"),
            StatusError::NoAnswer => {
                write!(f, "down: the server closed the connection without a response; {TLS_ADVICE}")
            }
            StatusError::ExpectsTls => f.write_str(EXPECTS_TLS),
            StatusError::Unexpected => f.write_str("the response is not from a ZooKeeper server; check the port"),
        }
    }
}

#[cfg(test)]
impl ServerStatus {
    /// The status of a healthy server.
    pub fn example(role: Role, zxid: i64) -> ServerStatus {
        ServerStatus {
            role,
            zxid: Zxid(zxid),
            connections: 1,
            sessions: Some(2),
            latency: Latency { min: 0, average: 0.4123, max: 12 },
            znodes: 5,
            version: "3.8.0".into(),
            is_disk_hung: false,
            standing: Standing::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const APACHE: &str = "Zookeeper version: 3.8.4-9316c2a7a97e1666d8f4593f34dd6fc36ecc436c, built on 2024-02-12 22:16 \
                          UTC\nLatency min/avg/max: 0/1.5/17\nReceived: 24\nSent: 29\nConnections: 2\nOutstanding: 0\n\
                          Zxid: 0x500000009\nMode: leader\nNode count: 20\nProposal sizes last/min/max: 36/36/96\n";

    #[test]
    fn a_server_of_apache_is_understood() {
        let expected = ServerStatus {
            role: Role::Leader,
            zxid: Zxid(0x5_0000_0009),
            connections: 2,
            sessions: None,
            latency: Latency { min: 0, average: 1.5, max: 17 },
            znodes: 20,
            version: "3.8.4-9316c2a7a97e1666d8f4593f34dd6fc36ecc436c".into(),
            is_disk_hung: false,
            standing: Standing::default(),
        };
        assert_eq!(APACHE.parse(), Ok(expected));
    }

    #[test]
    fn other_answers_have_a_reason() {
        for (text, expected) in [
            ("", StatusError::NoAnswer),
            ("This ZooKeeper instance is not currently serving requests\n", StatusError::NotServing(None)),
            (
                "This ZooKeeper instance is not currently serving requests\nShort of: disk\n",
                StatusError::NotServing(Some(Resource::Disk)),
            ),
            (
                "This ZooKeeper instance is not currently serving requests\nShort of: disk\nStepped aside: disk\n",
                StatusError::SteppedAside(Resource::Disk),
            ),
            ("srvr is not executed because it is not in the whitelist.\n", StatusError::NotAllowed),
            ("HTTP/1.1 400 Bad Request\r\n\r\n", StatusError::Unexpected),
            (&APACHE.replace("leader", "\x1b[31mking"), StatusError::Unexpected),
        ] {
            assert_eq!(text.parse::<ServerStatus>(), Err(expected), "{text}");
        }
    }
}
