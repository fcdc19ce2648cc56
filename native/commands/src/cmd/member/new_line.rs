//! Makes the `server.N` line of a new or moved server look like those of the members.

use super::error::MemberError;
use super::hosts;
use super::name::PeerPorts;
use super::report::titled;
use super::survey::Survey;
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::net::TcpListener;
use zebu_client::client::HostPort;
use zebu_config_file::members::lines_of;
use zebu_protocol::config::{Ensemble, MemberKind};
use zebu_protocol::id::ServerId;
use zebu_server::config_file::ServerLine;

/// The ports between servers, as in Apache's documentation.
pub const USUAL_PORTS: PeerPorts = PeerPorts { quorum: 2888, election: 3888 };

/// What the operator has said about the line.
pub struct Wish<'a> {
    pub host: &'a str,
    pub ports: Option<PeerPorts>,
    pub client_port: Option<u16>,
    /// Whether the servers have only a client port for TLS.
    pub has_only_tls: bool,
}

impl Wish<'_> {
    /// The line of a new observer.
    pub fn like_members(&self, members: &Ensemble) -> ServerLine {
        let lines = lines_of(members);
        let ports = most_common_ports(&lines);
        let mut model = match lines.into_values().find(|line| line.clients_text().is_some()) {
            Some(line) => line,
            None => line_at(self.host, ports),
        };
        model.kind = MemberKind::Observer;
        model.quorum_port = ports.quorum;
        model.election_port = ports.election;
        self.applied_to(model)
    }

    /// `line` with what the operator has said.
    pub fn applied_to(&self, mut line: ServerLine) -> ServerLine {
        if !line.host.eq_ignore_ascii_case(self.host) {
            line.host = self.host.into();
            for (client_host, _) in line.client.iter_mut().chain(&mut line.secure) {
                // All addresses and loopback mean the same on each machine. Any other host is that of the old one.
                if client_host.as_deref().is_some_and(|host| !hosts::is_wildcard(host) && !hosts::is_localhost(host)) {
                    *client_host = Some(self.host.into());
                }
            }
        }
        if let Some(ports) = self.ports {
            line.quorum_port = ports.quorum;
            line.election_port = ports.election;
        }

        if let Some(wanted) = self.client_port {
            match line.client.as_mut().or(line.secure.as_mut()) {
                Some((_, port)) => *port = wanted,
                // Apache's Java client can't parse a line with a port for TLS. The server's zoo.cfg has this port.
                None if self.has_only_tls => {}
                None => line.client = Some((None, wanted)),
            }
        }
        line
    }
}

/// The line of a voter without client ports.
pub fn line_at(host: &str, ports: PeerPorts) -> ServerLine {
    ServerLine {
        line: 0,
        host: host.into(),
        quorum_port: ports.quorum,
        election_port: ports.election,
        kind: MemberKind::Participant,
        client: None,
        secure: None,
    }
}

fn most_common_ports(lines: &BTreeMap<ServerId, ServerLine>) -> PeerPorts {
    let all: Vec<PeerPorts> = lines.values().map(PeerPorts::of).collect();
    let count = |ports: &PeerPorts| all.iter().filter(|other| *other == ports).count();
    // Of equal counts, the last one wins.
    all.iter().rev().copied().max_by_key(count).unwrap_or(USUAL_PORTS)
}

/// Refuses the line of server `id` if another member on its host has one of its ports.
pub async fn check_ports(
    id: ServerId,
    line: &ServerLine,
    members: &Ensemble,
    survey: &Survey,
) -> Result<(), MemberError> {
    let ports = all_ports(line);
    for (other_id, other) in lines_of(members) {
        let mut other_ports = all_ports(&other);
        // Its client port may be only in its own zoo.cfg.
        other_ports.extend(survey.client_address(other_id).map(|address| address.port));

        let shares_port = other_ports.iter().any(|port| ports.contains(port));
        if other_id != id && shares_port && hosts::are_same(&line.host, &other.host).await {
            return Err(MemberError::SharedPort(titled(members, other_id)));
        }
    }
    Ok(())
}

/// Refuses to move a server of this machine to a port that another program has. It would close its old port, and have
/// none. `old` is its present line, and `client` its present client address.
pub async fn check_free(line: &ServerLine, old: &ServerLine, client: Option<&HostPort>) -> Result<(), MemberError> {
    let mut own = all_ports(old);
    own.extend(client.map(|address| address.port));

    for address in hosts::resolve(&line.host).await? {
        for port in all_ports(line).into_iter().filter(|port| !own.contains(port)) {
            // Another error means that the address is that of another machine, whose ports can't be tried here.
            let is_taken = TcpListener::bind((address, port)).is_err_and(|error| error.kind() == ErrorKind::AddrInUse);
            if is_taken {
                return Err(MemberError::TakenPort { host: line.host.clone(), port });
            }
        }
    }
    Ok(())
}

fn all_ports(line: &ServerLine) -> Vec<u16> {
    let client_ports = line.client.iter().chain(&line.secure).map(|(_, port)| *port);
    client_ports.chain([line.quorum_port, line.election_port]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_line_has_the_form_of_the_others() {
        for (theirs, client_port, has_only_tls, expected) in [
            ("", None, false, None),
            ("", Some(9), false, Some("0.0.0.0:9")),
            ("", Some(9), true, None),
            (";2181", None, false, Some("0.0.0.0:2181")),
            (";10.0.0.1:2181;127.0.0.1:2281", None, false, Some("new:2181;127.0.0.1:2281")),
            (";;old:2281", Some(9), true, Some(";new:9")),
        ] {
            let text = format!("server.1=old:7:8{theirs}\nserver.2=b:1:2\nserver.3=c:1:2");
            let wish = Wish { host: "new", ports: None, client_port, has_only_tls };
            let line = wish.like_members(&Ensemble::parse(&text).unwrap());
            assert_eq!((line.to_string().as_str(), line.clients_text().as_deref()), ("new:1:2", expected), "{theirs}");
        }
    }
}
