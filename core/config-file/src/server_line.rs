//! The value of a `server.N` line.

use std::fmt;
use zebu_protocol::config::{Member, MemberKind};

/// One `server.N=host:quorumPort:electionPort[:role][;[clientHost:]clientPort][;[tlsHost:]tlsPort]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerLine {
    /// Its line in the file.
    pub line: usize,
    /// The host name or address, without brackets.
    pub host: String,
    /// The port where the leader accepts learners.
    pub quorum_port: u16,
    /// The port for elections.
    pub election_port: u16,
    /// Participant or observer.
    pub kind: MemberKind,
    /// The client address, if the line has one.
    pub client: Option<(Option<String>, u16)>,
    /// The client address with TLS, if the line has one.
    pub secure: Option<(Option<String>, u16)>,
}

/// The format of a `server.N` line, for error messages.
pub const SPEC: &str = "host:quorumPort:electionPort[:participant|:observer][;[host:]clientPort][;[host:]tlsPort], \
                        for example zk1:2888:3888;2181 (put IPv6 addresses in brackets; ports are 1 to 65535)";

impl ServerLine {
    /// Parses the value of a `server.N` line; `None` if it doesn't match [`SPEC`].
    pub fn parse(line: usize, value: &str) -> Option<ServerLine> {
        let (server, client) = match value.split_once(';') {
            Some((server, client)) => (server, Some(client)),
            None => (value, None),
        };
        let (host, rest) = split_host(server.trim())?;
        let mut parts = rest.split(':');
        let quorum_port = port(parts.next()?)?;
        let election_port = port(parts.next()?)?;
        let kind = match parts.next() {
            None => MemberKind::Participant,
            Some(role) if role.eq_ignore_ascii_case("participant") => MemberKind::Participant,
            Some(role) if role.eq_ignore_ascii_case("observer") => MemberKind::Observer,
            Some(_) => return None,
        };
        if parts.next().is_some() || quorum_port == election_port {
            return None;
        }
        let (client, secure) = match client.map(|text| (text, text.split_once(';'))) {
            None => (None, None),
            Some((plain, None)) => (Some(client_address(plain)?), None),
            Some((_, Some((plain, secure)))) if plain.trim().is_empty() => (None, Some(client_address(secure)?)),
            Some((_, Some((plain, secure)))) => (Some(client_address(plain)?), Some(client_address(secure)?)),
        };
        Some(ServerLine { line, host: host.to_string(), quorum_port, election_port, kind, client, secure })
    }

    /// The line for a member.
    pub fn of(member: &Member) -> Option<ServerLine> {
        ServerLine::parse(0, &member.to_string())
    }

    /// Both client addresses as in the text of a configuration; `None` if there is neither.
    pub fn clients_text(&self) -> Option<String> {
        let plain = self.client.as_ref().map(ServerLine::client_text);
        let Some(secure) = &self.secure else { return plain };
        Some(format!("{};{}", plain.unwrap_or_default(), ServerLine::client_text(secure)))
    }

    /// A client address as in the text of a configuration.
    pub fn client_text((host, port): &(Option<String>, u16)) -> String {
        format!("{}:{port}", bracketed(host.as_deref().unwrap_or("0.0.0.0")))
    }
}

impl fmt::Display for ServerLine {
    /// `host:quorumPort:electionPort`, as in the text of a configuration.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", bracketed(&self.host), self.quorum_port, self.election_port)
    }
}

/// A host as written before `:port`, with brackets around IPv6 addresses.
pub fn bracketed(host: &str) -> String {
    if host.contains(':') { format!("[{host}]") } else { host.to_string() }
}

/// Splits `host:rest` or `[ipv6]:rest`; `None` without a host or a `:` after it.
fn split_host(text: &str) -> Option<(&str, &str)> {
    let (host, rest) = match text.strip_prefix('[') {
        Some(inside) => {
            let (host, after) = inside.split_once(']')?;
            host.parse::<std::net::Ipv6Addr>().ok()?;
            (host, after.strip_prefix(':')?)
        }
        None => text.split_once(':')?,
    };
    let fits = !host.is_empty() && host.chars().all(|c| c.is_ascii_alphanumeric() || "-._:%".contains(c));
    fits.then_some((host, rest))
}

/// A port from 1 to 65535.
pub fn port(text: &str) -> Option<u16> {
    text.trim().parse().ok().filter(|p| *p > 0)
}

fn client_address(text: &str) -> Option<(Option<String>, u16)> {
    Some(match split_host(text.trim()) {
        Some((host, client_port)) => (Some(host.to_string()), port(client_port)?),
        None => (None, port(text)?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_valid_server_lines_are_parsed() {
        for (text, shown) in [
            ("h:2888:3888", Some("h:2888:3888 Participant None")),
            ("h.example.org:2888:3888:observer", Some("h.example.org:2888:3888 Observer None")),
            ("127.0.0.1:1:2:PARTICIPANT;2181", Some("127.0.0.1:1:2 Participant Some((None, 2181))")),
            ("h:1:2;0.0.0.0:2181", Some("h:1:2 Participant Some((Some(\"0.0.0.0\"), 2181))")),
            ("[::1]:1:2;[::1]:2181", Some("[::1]:1:2 Participant Some((Some(\"::1\"), 2181))")),
            ("h", None),
            ("h:2888", None),
            ("h:2888:2888", None),
            ("h:0:3888", None),
            ("h:2888:65536", None),
            ("h:2888:3888:king", None),
            ("h:2888:3888:observer:x", None),
            ("h:2888:3888;", None),
            ("h:2888:3888;x", None),
            (":2888:3888", None),
            ("::1:2888:3888", None),
            ("[::zz]:1:2", None),
            ("a|b:1:2", None),
            ("h:1:2|h:3:4", None),
            ("", None),
        ] {
            let got = ServerLine::parse(1, text).map(|s| format!("{s} {:?} {:?}", s.kind, s.client));
            assert_eq!(got.as_deref(), shown, "{text}");
        }
    }
}
