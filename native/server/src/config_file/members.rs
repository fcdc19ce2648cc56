//! The `server.N` lines and the file `myid`.

use super::error::ConfigError;
use super::keys::{Keys, one_host};
use super::properties::Entry;
use super::text;
use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;
use zebu_core::config::{Member, MemberKind};
use zebu_core::id::ServerId;

pub use zebu_core::config::LARGEST_ID;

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
}

impl ServerLine {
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

fn port(text: &str) -> Option<u16> {
    text.trim().parse().ok().filter(|p| *p > 0)
}

fn client_address(text: &str) -> Option<(Option<String>, u16)> {
    Some(match split_host(text.trim()) {
        Some((host, client_port)) => (Some(host.to_string()), port(client_port)?),
        None => (None, port(text)?),
    })
}

/// The entries that the TLS address in this server's own line stands for.
///
/// # Errors
/// `secureClientPort` is another port.
pub fn secure_entries(keys: &mut Keys<'_>, own: Option<&ServerLine>) -> Result<Vec<Entry>, ConfigError> {
    let Some((host, own_port)) = own.and_then(|own| own.secure.as_ref()) else { return Ok(Vec::new()) };
    if let Some(entry) =
        keys.find("secureClientPort").filter(|entry| entry.value != "0" && port(&entry.value) != Some(*own_port))
    {
        return Err(keys.wrong(entry, format_args!("{own_port}, as in the server.N line of this server")));
    }
    let entry = |key: &str, value| Entry { line: 0, key: key.into(), value };
    let host = host.as_deref().and_then(one_host).map(|host| entry("secureClientPortAddress", host));
    Ok(host.into_iter().chain([entry("secureClientPort", own_port.to_string())]).collect())
}

/// Where the id of this server comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IdSource {
    /// From the file `myid`.
    MyId,
    /// Any id that fits `clientPort`. Only for checking the other settings when `myid` is wrong.
    Guess,
}

impl IdSource {
    /// This server's id.
    ///
    /// # Errors
    /// As [`my_id`].
    pub fn id(
        self,
        data_dir: &Path,
        servers: &BTreeMap<ServerId, ServerLine>,
        keys: &mut Keys<'_>,
    ) -> Result<ServerId, ConfigError> {
        match self {
            IdSource::MyId => my_id(data_dir, servers),
            IdSource::Guess => {
                let wanted = keys.find("clientPort").and_then(|entry| port(&entry.value));
                let best = servers.iter().min_by_key(|(_, line)| line.client.as_ref().map(|c| c.1) != wanted);
                Ok(best.map_or(ServerId(1), |(id, _)| *id))
            }
        }
    }
}

/// Reads this server's id from `<data_dir>/myid`.
///
/// # Errors
/// The file is missing, or has no id from the server list.
pub fn my_id(data_dir: &Path, servers: &BTreeMap<ServerId, ServerLine>) -> Result<ServerId, ConfigError> {
    let file = data_dir.join("myid");
    let ids: Vec<String> = servers.keys().map(ToString::to_string).collect();
    let ids = ids.join(", ");
    let wrong = |what: String| ConfigError::MyId { file: file.clone(), what };
    let text = text::read(&file).map_err(|e| {
        wrong(match e.kind() {
            std::io::ErrorKind::NotFound => {
                format!("the file does not exist; create it and write this server's id into it (one of {ids})")
            }
            _ => format!("can't read the file: {e}"),
        })
    })?;
    let first = text.lines().next().unwrap_or_default().trim();
    let id = first.parse::<i64>().ok().filter(|id| (0..=LARGEST_ID).contains(id)).ok_or_else(|| {
        let shown: String = first.chars().take(40).collect();
        wrong(format!("the first line is {shown:?}, but must be this server's id, one of {ids}"))
    })?;
    if !servers.contains_key(&ServerId(id)) {
        return Err(wrong(format!(
            "the id is {id}, but there is no server.{id} line; the configured server ids are {ids}"
        )));
    }
    Ok(ServerId(id))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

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

    #[test]
    fn myid_must_be_in_the_server_list() {
        let dir = tempfile::tempdir().expect("a folder");
        let servers =
            (1..=3).map(|i| (ServerId(i), ServerLine::parse(1, &format!("h{i}:1:2")).expect("valid"))).collect();
        let refusal = |what: &str| {
            let error = my_id(dir.path(), &servers).expect_err(what).to_string();
            assert!(error.contains("myid") && error.contains(what) && error.contains("1, 2, 3"), "{error}");
        };
        refusal("does not exist");
        for (content, what) in [
            (&b""[..], "\"\""),
            (b"two\n", "\"two\""),
            (b"-1", "\"-1\""),
            (b"256", "\"256\""),
            (b"\xff\xfe2", "must be this server's id"),
            (b"99999999999999999999", "must be this server's id"),
            (b"4\n", "no server.4 line"),
        ] {
            fs::write(dir.path().join("myid"), content).expect("written");
            refusal(what);
        }
        for content in ["2", "2\n", " 2 \nsecond line\n", "2\r\n", "\u{feff}2", "2\0\r\0\n\0"] {
            fs::write(dir.path().join("myid"), content).expect("written");
            assert_eq!(my_id(dir.path(), &servers).expect(content), ServerId(2));
        }
    }
}
