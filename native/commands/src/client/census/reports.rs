//! Reads the four-letter words about clients, which every kind of server has, as text or as JSON.

use serde_json::Value;
use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use zebu_live::client::{Client, Connection};
use zebu_protocol::id::{ServerId, SessionId};

/// The answer to a word, from an AdminServer or from a client port. Its methods return `None` if it has another form.
pub(super) enum WordReport {
    Json(Value),
    Text(String),
}

/// A connection of a client.
#[derive(Debug, PartialEq, Eq)]
pub struct Conn {
    /// With its port.
    pub address: String,
    pub session: Option<SessionId>,
    /// 0 without a session.
    pub timeout_ms: u64,
    /// How many it has sent.
    pub packets: u64,
}

impl Conn {
    /// Its client, at this server.
    pub fn client(&self, server: ServerId) -> Option<Client> {
        let connection = Connection { address: self.address.clone(), server, is_open: true };
        Some(Client { session: self.session?, connection: Some(connection) })
    }

    /// Its address without the port.
    pub(super) fn host(&self) -> &str {
        self.address.rsplit_once(':').map_or(self.address.as_str(), |(host, _)| host).trim_matches(['[', ']'])
    }

    /// A client has a session right after its first packet. So this is a four-letter word, such as the asker's own.
    fn is_word(&self) -> bool {
        self.session.is_none() && self.packets > 0
    }
}

/// The number of a server's watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Watches {
    pub count: u64,
    /// If not, it has only those on data.
    pub has_all_kinds: bool,
}

impl WordReport {
    /// Of `cons`.
    pub(super) fn connections(&self) -> Option<Vec<Conn>> {
        let mut all: Vec<Conn> = match self {
            // It has at least the connection that asked.
            WordReport::Text(text) if !text.contains("](") => return None,
            WordReport::Text(text) => text.lines().filter_map(conn_of_line).collect(),
            WordReport::Json(json) => {
                let secure = json["secure_connections"].as_array().into_iter().flatten();
                json["connections"].as_array()?.iter().chain(secure).filter_map(conn_of_json).collect()
            }
        };
        all.retain(|conn| !conn.is_word());
        Some(all)
    }

    /// Of `dump`.
    pub(super) fn ephemerals(&self) -> Option<Vec<(SessionId, String)>> {
        let paths = match self {
            WordReport::Text(text) => {
                let (list, _) = text.split_once("\nSessions with Ephemerals")?.1.split_once("\nConnections dump")?;
                paths_of_lines(list.lines().skip(1))?
            }
            WordReport::Json(json) => paths_of_json(&json["session_id_to_ephemeral_paths"])?,
        };
        Some(paths.into_iter().map(|(owner, path)| (owner, path.into())).collect())
    }

    /// Of `conf`. The inner `None` stands for no limit.
    pub(super) fn connection_limit(&self) -> Option<Option<u64>> {
        let limit = self.number("maxClientCnxns=", "max_client_cnxns")?;
        Some(if limit > 0 { Some(limit.unsigned_abs()) } else { None })
    }

    /// Of `mntr`.
    pub(super) fn all_watches(&self) -> Option<Watches> {
        Some(Watches { count: self.number("zk_watch_count\t", "watch_count")?.unsigned_abs(), has_all_kinds: true })
    }

    /// Of `wchs`.
    pub(super) fn data_watches(&self) -> Option<Watches> {
        Some(Watches {
            count: self.number("Total watches:", "num_total_watches")?.unsigned_abs(),
            has_all_kinds: false,
        })
    }

    /// Of `wchc`.
    pub(super) fn watches_by_session(&self) -> Option<HashMap<SessionId, u64>> {
        let paths = match self {
            WordReport::Text(text) => paths_of_lines(text.lines())?,
            WordReport::Json(json) => paths_of_json(&json["session_id_to_watched_paths"])?,
        };
        Some(count_by_session(paths.into_iter().map(|(session, _)| session)))
    }

    /// Of `wchp`.
    pub(super) fn watchers(&self, path: &str) -> Option<Vec<SessionId>> {
        match self {
            WordReport::Text(text) => {
                let below = text.lines().skip_while(|line| *line != path).skip(1);
                below.map_while(|line| line.strip_prefix('\t')).map(session).collect()
            }
            WordReport::Json(json) => {
                let ids = json["path_to_session_ids"].as_object()?.get(path).and_then(Value::as_array);
                ids.into_iter().flatten().map(|id| id.as_i64().map(SessionId)).collect()
            }
        }
    }

    fn number(&self, start_of_line: &str, field: &str) -> Option<i64> {
        match self {
            WordReport::Text(text) => {
                text.lines().find_map(|line| line.strip_prefix(start_of_line))?.trim().parse().ok()
            }
            WordReport::Json(json) => json[field].as_i64(),
        }
    }
}

/// How often each session occurs.
pub(super) fn count_by_session(sessions: impl Iterator<Item = SessionId>) -> HashMap<SessionId, u64> {
    let mut counts = HashMap::new();
    for session in sessions {
        *counts.entry(session).or_default() += 1;
    }
    counts
}

fn session(hex: &str) -> Option<SessionId> {
    u64::from_str_radix(hex.strip_prefix("0x")?, 16).ok().map(|id| SessionId(id.cast_signed()))
}

/// Java writes `name/10.0.0.1:5000`, and IPv6 in full. A host must have the same name as at a Zebu server.
fn address(text: &str) -> String {
    let text = text.rsplit('/').next().unwrap_or(text).trim();
    socket_address(text).map_or_else(|| text.into(), |address| address.to_string())
}

fn socket_address(text: &str) -> Option<SocketAddr> {
    let (host, port) = text.rsplit_once(':')?;
    let without_zone = host.trim_matches(['[', ']']).split('%').next()?;
    Some(SocketAddr::new(without_zone.parse::<IpAddr>().ok()?.to_canonical(), port.parse().ok()?))
}

fn conn_of_line(line: &str) -> Option<Conn> {
    let (place, fields) = line.rsplit_once("](")?;
    let field = |name: &str| fields.split([',', ')']).find_map(|field| field.strip_prefix(name));
    Some(Conn {
        address: address(place.rsplit_once('[')?.0),
        session: field("sid=").and_then(session),
        timeout_ms: field("to=").and_then(|ms| ms.parse().ok()).unwrap_or(0),
        packets: field("recved=")?.parse().ok()?,
    })
}

fn conn_of_json(conn: &Value) -> Option<Conn> {
    Some(Conn {
        address: address(conn["remote_socket_address"].as_str()?),
        session: conn["session_id"].as_i64().filter(|id| *id != 0).map(SessionId),
        timeout_ms: conn["session_timeout"].as_u64().unwrap_or(0),
        packets: conn["packets_received"].as_u64()?,
    })
}

/// Each session has a line, and its paths follow with a tab before them.
fn paths_of_lines<'a>(lines: impl Iterator<Item = &'a str>) -> Option<Vec<(SessionId, &'a str)>> {
    let mut all = Vec::new();
    let mut owner = None;
    for line in lines {
        match line.strip_prefix('\t') {
            Some(path) => all.push((owner?, path)),
            None => owner = session(line.trim_end_matches(':')),
        }
    }
    Some(all)
}

fn paths_of_json(by_session: &Value) -> Option<Vec<(SessionId, &str)>> {
    let mut all = Vec::new();
    for (owner, paths) in by_session.as_object()? {
        let owner = SessionId(owner.parse().ok()?);
        all.extend(paths.as_array()?.iter().filter_map(Value::as_str).map(|path| (owner, path)));
    }
    Some(all)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const HIGH: SessionId = SessionId(0xc800_0000_0000_0001_u64.cast_signed());

    fn both(text: &str, json: Value) -> [WordReport; 2] {
        [WordReport::Text(text.into()), WordReport::Json(json)]
    }

    #[test]
    fn cons_has_silent_connections_but_not_the_one_that_asks() {
        let text = " /[0:0:0:0:0:0:0:1]:50684[1](queued=0,recved=6,sent=6,sid=0xc800000000000001,lop=PING,to=6000)\n \
                    /10.0.0.1:4[1](queued=0,recved=0,sent=0)\n /127.0.0.1:5[0](queued=0,recved=1,sent=0)\n";
        let json = json!({ "connections": [
            { "session_id": HIGH.0, "remote_socket_address": "[::1]:50684", "packets_received": 6, "session_timeout": 6000 },
            { "session_id": 0, "remote_socket_address": "10.0.0.1:4", "packets_received": 0 },
        ] });
        for report in both(text, json) {
            let expected = vec![
                Conn { address: "[::1]:50684".into(), session: Some(HIGH), timeout_ms: 6000, packets: 6 },
                Conn { address: "10.0.0.1:4".into(), session: None, timeout_ms: 0, packets: 0 },
            ];
            assert_eq!(report.connections(), Some(expected));
        }
        assert_eq!(WordReport::Text(String::new()).connections(), None);
    }

    #[test]
    fn a_dump_that_is_cut_short_does_not_free_a_lock() {
        let text = "ephemeral nodes dump:\nSessions with Ephemerals (1):\n0xc800000000000001:\n\t/a b\n\t/c\nConnections dump:\n";
        for report in both(text, json!({ "session_id_to_ephemeral_paths": { HIGH.0.to_string(): ["/a b", "/c"] } })) {
            assert_eq!(report.ephemerals(), Some(vec![(HIGH, "/a b".into()), (HIGH, "/c".into())]));
        }
        assert_eq!(WordReport::Text(text[..text.len() - 20].into()).ephemerals(), None);
    }

    #[test]
    fn wchc_is_counted_by_session() {
        let json = json!({ "session_id_to_watched_paths": { HIGH.0.to_string(): ["/a", "/b"], "2": ["/a"] } });
        for report in both("0xc800000000000001\n\t/a\n\t/b\n0x2\n\t/a\n\n", json) {
            assert_eq!(report.watches_by_session(), Some(HashMap::from([(HIGH, 2), (SessionId(2), 1)])));
        }
    }

    #[test]
    fn wchp_has_the_watchers_of_exactly_one_path() {
        let text = "/a/b\n\t0x7\n/a\n\t0xc800000000000001\n\t0x2\n/c\n\t0x3\n";
        for report in both(text, json!({ "path_to_session_ids": { "/a": [HIGH.0, 2] } })) {
            assert_eq!(report.watchers("/a"), Some(vec![HIGH, SessionId(2)]));
            assert_eq!(report.watchers("/b"), Some(Vec::new()));
        }
    }

    #[test]
    fn a_limit_of_zero_is_none() {
        for (limit, expected) in [(60, Some(60)), (0, None), (-1, None)] {
            for report in both(&format!("clientPort=1\nmaxClientCnxns={limit}\n"), json!({ "max_client_cnxns": limit }))
            {
                assert_eq!(report.connection_limit(), Some(expected));
            }
        }
    }
}
