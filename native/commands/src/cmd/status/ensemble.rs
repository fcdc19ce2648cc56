//! The status of several servers together, as a table and as JSON.

use crate::client::server_status::{Latency, Role, ServerStatus, StatusError};
use serde_json::{Value, json};
use std::fmt::Write as _;
use zebu_client::client::HostPort;
use zebu_live::standing::Lack;

/// The servers in the order in which the user named them.
#[derive(Clone, Debug, PartialEq)]
pub struct EnsembleStatus {
    pub servers: Vec<(HostPort, Result<ServerStatus, StatusError>)>,
}

impl EnsembleStatus {
    /// All servers that call themselves leader. A leader that has been replaced may take until `syncLimit` to notice.
    fn leaders(&self) -> Vec<(&HostPort, &ServerStatus)> {
        let all = self.servers.iter().filter_map(|(host, status)| Some((host, status.as_ref().ok()?)));
        let mut leaders: Vec<_> = all.filter(|(_, status)| status.role == Role::Leader).collect();
        leaders.sort_by_key(|(_, status)| std::cmp::Reverse(status.zxid));
        leaders
    }

    /// Whether all servers serve clients, with at most one leader. A list of only followers has none. Several standalone
    /// servers are no ensemble.
    ///
    /// A shortage doesn't count. Readiness probes use this, and clients need the servers to delete znodes.
    pub fn is_healthy(&self) -> bool {
        let serves = |status: &Result<ServerStatus, StatusError>| {
            status.as_ref().is_ok_and(|status| match status.role {
                _ if status.is_disk_hung => false,
                Role::Leader | Role::Follower | Role::Observer => true,
                Role::Standalone => self.servers.len() == 1,
                Role::ReadOnly => false,
            })
        };
        self.servers.iter().all(|(_, status)| serves(status)) && self.leaders().len() <= 1
    }

    /// Whether it is a standalone server, or a leader with other servers that all serve clients.
    pub fn looks_whole(&self) -> bool {
        let is_standalone = matches!(&self.servers[..], [(_, Ok(status))] if status.role == Role::Standalone);
        is_standalone || (self.is_healthy() && self.leaders().len() == 1 && self.servers.len() > 1)
    }

    /// Whether all servers answer, with or without a quorum.
    pub fn is_alive(&self) -> bool {
        self.servers.iter().all(|(_, status)| {
            matches!(
                status,
                Ok(_) | Err(StatusError::NotServing | StatusError::SteppedAside(_) | StatusError::NotAllowed)
            )
        })
    }

    /// Why the ensemble refuses growth. Each server that serves knows it.
    fn refusal(&self) -> Option<Lack> {
        self.servers.iter().find_map(|(_, status)| status.as_ref().ok()?.standing.refusal)
    }

    /// How many transactions the server has yet to apply. Unknown without a leader, and between two epochs.
    fn lag(&self, status: &ServerStatus) -> Option<u32> {
        let (_, leader) = *self.leaders().first()?;
        status.lag(leader.zxid)
    }

    /// One object for all servers.
    pub fn json(&self) -> Value {
        let server = |(host, status): &(HostPort, Result<ServerStatus, StatusError>)| match status {
            Ok(s) => json!({
                "server": host.to_string(),
                "role": s.role.to_string(),
                "epoch": s.zxid.epoch().0,
                "zxid": format!("0x{:x}", s.zxid.0),
                "lag": self.lag(s),
                "sessions": s.sessions,
                "connections": s.connections,
                "latencyMs": { "min": s.latency.min, "average": s.latency.average, "max": s.latency.max },
                "znodes": s.znodes,
                "version": s.version,
                "diskHung": s.is_disk_hung,
                "shortOf": s.standing.short_of,
                "steppedAside": s.standing.aside.is_some(),
            }),
            Err(error @ StatusError::SteppedAside(resource)) => json!({
                "server": host.to_string(),
                "error": error.to_string(),
                "shortOf": resource,
                "steppedAside": true,
            }),
            Err(error) => json!({ "server": host.to_string(), "error": error.to_string() }),
        };
        json!({
            "healthy": self.is_healthy(),
            "leader": self.leaders().first().map(|(host, _)| host.to_string()),
            "growthRefused": self.refusal().map(|lack| json!({ "serverId": lack.server, "shortOf": lack.resource })),
            "servers": self.servers.iter().map(server).collect::<Vec<_>>(),
        })
    }

    /// A table with one line per server, and a summary.
    pub fn text(&self) -> String {
        let unknown = || "-".to_string();
        let header =
            ["SERVER", "ROLE", "EPOCH", "ZXID", "LAG", "SESSIONS", "CONNECTIONS", "AVG/MAX MS", "ZNODES", "VERSION"];
        let mut rows = vec![header.map(String::from).to_vec()];
        for (host, status) in &self.servers {
            rows.push(match status {
                Ok(s) => vec![
                    host.to_string(),
                    s.role.to_string(),
                    s.zxid.epoch().to_string(),
                    format!("0x{:x}", s.zxid.0),
                    self.lag(s).map_or_else(unknown, |lag| lag.to_string()),
                    s.sessions.map_or_else(unknown, |sessions| sessions.to_string()),
                    s.connections.to_string(),
                    format!("{}/{}", s.latency.average, longest_ms(&s.latency)),
                    s.znodes.to_string(),
                    s.version.clone(),
                ],
                Err(error) => vec![host.to_string(), error.to_string()],
            });
        }
        let width = |column: usize| {
            // An error goes across the columns.
            let cells = rows.iter().filter(|row| column == 0 || row.len() == header.len());
            cells.filter_map(|row| row.get(column)).map(|cell| cell.chars().count()).max().unwrap_or_default()
        };
        let widths: Vec<_> = (0..header.len()).map(width).collect();
        let mut text = String::new();
        for row in &rows {
            let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:width$}"));
            text.push_str(cells.collect::<Vec<_>>().join("  ").trim_end());
            text.push('\n');
        }
        text + "\n" + &self.summary() + "\n"
    }

    fn summary(&self) -> String {
        let serving = self.servers.iter().filter(|(_, status)| status.is_ok()).count();
        let mut text = format!("servers serving clients: {serving} of {}", self.servers.len());
        // Writing to a string can't fail.
        let _ = match *self.leaders() {
            [] => Ok(()),
            [(host, _)] => write!(text, "; the leader is {host}"),
            [(host, _), ..] => {
                write!(text, ". Several servers claim to be the leader; {host} has the latest epoch")
            }
        };

        for (host, status) in &self.servers {
            let Ok(status) = status else { continue };
            if self.servers.len() > 1 && status.role == Role::Standalone {
                let _ = write!(text, ". {host} is standalone, so it shares no data with the others");
            }
            if status.role == Role::ReadOnly {
                let _ = write!(text, ". {host} has no leader, so it only serves reads, which may be old");
            }
            if status.is_disk_hung {
                let _ = write!(text, ". The disk of {host} hangs, so writes and new sessions wait; check that disk");
            }
            if let Some(resource) = status.standing.aside {
                let _ = write!(text, ". {host} has stepped aside for a lack of {resource}; see its log");
            } else if let Some(resource) = status.standing.short_of {
                let _ = write!(text, ". {host} is short of {resource}; see its log");
            }
        }
        if let Some(lack) = self.refusal() {
            let _ = write!(text, "\nnew data is refused: {lack}, and no quorum has room. Reads and deletes go on");
        }
        text
    }
}

/// A server rounds its maximum down to whole milliseconds, which can be less than its average.
fn longest_ms(latency: &Latency) -> u64 {
    latency.max.max(latency.average.ceil() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_live::standing::Standing;
    use zebu_protocol::id::Zxid;

    fn server(role: Role, zxid: i64) -> Result<ServerStatus, StatusError> {
        let latency = Latency { min: 0, average: 0.4, max: 12 };
        let version = "3.8.0".into();
        Ok(ServerStatus {
            role,
            zxid: Zxid(zxid),
            connections: 1,
            sessions: Some(2),
            latency,
            znodes: 5,
            version,
            is_disk_hung: false,
            standing: Standing::default(),
        })
    }

    fn ensemble(servers: Vec<Result<ServerStatus, StatusError>>) -> EnsembleStatus {
        let hosts = (1..).map(|port| HostPort { host: "zk".into(), port });
        EnsembleStatus { servers: hosts.zip(servers).collect() }
    }

    #[test]
    fn the_table_shows_lag_and_reasons() {
        let status = ensemble(vec![
            server(Role::Follower, 0x2_0000_0003),
            server(Role::Leader, 0x2_0000_0005),
            Err(StatusError::NotServing),
            server(Role::Observer, 0x1_0000_0009),
        ]);
        let expected = "\
SERVER  ROLE      EPOCH  ZXID         LAG  SESSIONS  CONNECTIONS  AVG/MAX MS  ZNODES  VERSION
zk:1    follower  2      0x200000003  2    2         1            0.4/12      5       3.8.0
zk:2    leader    2      0x200000005  0    2         1            0.4/12      5       3.8.0
zk:3    running, but without a quorum
zk:4    observer  1      0x100000009  -    2         1            0.4/12      5       3.8.0

servers serving clients: 3 of 4; the leader is zk:2
";
        assert_eq!(status.text(), expected);
        assert!(!status.is_healthy());
        let json = status.json();
        assert_eq!((&json["leader"], &json["healthy"]), (&json!("zk:2"), &json!(false)));
        assert_eq!(json["servers"][0]["lag"], 2);
        assert_eq!(json["servers"][2], json!({ "server": "zk:3", "error": "running, but without a quorum" }));
    }

    #[test]
    fn the_summary_names_a_standalone_server_among_others() {
        assert_eq!(ensemble(vec![server(Role::Standalone, 1)]).summary(), "servers serving clients: 1 of 1");

        let summary = ensemble(vec![server(Role::Standalone, 1), server(Role::Leader, 1)]).summary();
        assert!(summary.contains("the leader is zk:2. zk:1 is standalone"), "{summary}");
    }

    #[test]
    fn the_summary_names_a_read_only_server() {
        let summary = ensemble(vec![server(Role::ReadOnly, 1), server(Role::Leader, 1)]).summary();
        assert!(summary.contains("the leader is zk:2. zk:1 has no leader"), "{summary}");
    }

    #[test]
    fn an_ensemble_is_healthy_if_all_serve_and_one_leads() {
        for (servers, healthy) in [
            (vec![server(Role::Standalone, 1)], true),
            (vec![server(Role::Standalone, 1), server(Role::Standalone, 1)], false),
            (vec![server(Role::Follower, 1)], true),
            (vec![server(Role::Follower, 1), server(Role::Leader, 1)], true),
            (vec![server(Role::Leader, 1), server(Role::Leader, 0x1_0000_0000)], false),
            (vec![server(Role::ReadOnly, 1)], false),
            (vec![server(Role::Leader, 1), Err(StatusError::Timeout)], false),
        ] {
            assert_eq!(ensemble(servers.clone()).is_healthy(), healthy, "{servers:?}");
        }
    }
}
