//! Which member this server is, and which ports it gets.

use super::args::InitArgs;
use super::error::InitError;
use crate::setup::join_file::JoinFile;
use std::collections::BTreeMap;
use std::net::{IpAddr, ToSocketAddrs as _, UdpSocket};
use zebu_config_file::members::lines_of;
use zebu_protocol::config::{Ensemble, MemberKind};
use zebu_protocol::id::ServerId;
use zebu_server::config_file::{ConfigText, ServerLine};

/// This server among the members.
pub struct OwnMember {
    pub id: ServerId,
    pub line: ServerLine,
    pub others: BTreeMap<ServerId, ServerLine>,
}

impl OwnMember {
    /// `None` for a standalone server.
    pub fn find(args: &InitArgs, join: &JoinFile) -> Result<Option<OwnMember>, InitError> {
        if join.members.is_empty() {
            return Ok(None);
        }
        let mut others = lines_of(&Ensemble::parse(&join.members).map_err(|error| InitError::Members(error.0))?);

        let given = args.id.and_then(|id| id.try_into().ok()).map(ServerId);
        let id = match (join.id, given) {
            (Some(id), Some(given)) if id != given => return Err(InitError::OtherId(id.0)),
            (id, given) => id.or(given),
        };
        match id.and_then(|id| others.remove_entry(&id)) {
            Some((id, line)) => Ok(Some(OwnMember { id, line, others })),
            None => {
                let choices: Vec<_> = others.iter().map(|(id, line)| format!("--id {id} for {}", line.host)).collect();
                Err(InitError::NeedsId(choices.join(", ")))
            }
        }
    }

    /// How many members vote.
    pub fn voters(&self) -> usize {
        self.others.values().chain([&self.line]).filter(|line| line.kind == MemberKind::Participant).count()
    }

    /// Another member on the same host.
    pub fn neighbour(&self) -> Option<ServerId> {
        self.others.iter().find(|(_, line)| line.host == self.line.host).map(|(id, _)| *id)
    }

    /// Whether its name is loopback on this host, as in Debian's `/etc/hosts`, while other members are elsewhere.
    pub fn has_local_name_only(&self) -> bool {
        let is_local = |host: &str| {
            let found = addresses(host);
            !found.is_empty() && found.iter().all(IpAddr::is_loopback)
        };
        let is_name = self.line.host.parse::<IpAddr>().is_err() && self.line.host != "localhost";
        // A single server is going to get others.
        is_name && is_local(&self.line.host) && self.neighbour().is_none() && !self.has_only_local_peers(is_local)
    }

    fn has_only_local_peers(&self, is_local: impl Fn(&str) -> bool) -> bool {
        !self.others.is_empty() && self.others.values().all(|line| is_local(&line.host))
    }

    /// A warning for each other member whose name is unknown here. That is often a typing mistake.
    pub fn unknown_others(&self) -> impl Iterator<Item = String> {
        let unknown = self.others.iter().filter(|(_, line)| addresses(&line.host).is_empty());
        unknown.map(|(id, line)| format!("server {id} has the name {}, which is unknown on this host", line.host))
    }

    /// Why the server could not listen at its address. It may still be right, if the files are for another machine.
    pub fn doubt(&self) -> Option<String> {
        let (id, host) = (self.id, &self.line.host);
        let found = addresses(host);
        if found.is_empty() {
            return Some(format!(
                "the name {host} is unknown on this host; add it to DNS or /etc/hosts before the start"
            ));
        }
        if found.iter().any(|address| UdpSocket::bind((*address, 0)).is_ok()) {
            return None;
        }
        Some(format!(
            "server {id} is {host}, which is no address of this host. If the id is wrong, run this again with --replace. \
             Behind NAT, set quorumListenOnAllIPs=true"
        ))
    }
}

/// None if the name is unknown.
fn addresses(host: &str) -> Vec<IpAddr> {
    (host, 0).to_socket_addrs().into_iter().flatten().map(|address| address.ip()).collect()
}

/// The client port in this server's own line.
fn listed_port(own: Option<&OwnMember>) -> Option<u16> {
    let line = &own?.line;
    line.client.as_ref().or(line.secure.as_ref()).map(|(_, port)| *port)
}

/// Refuses the ports of a join file on a host where another member probably has them.
pub fn require_own_ports(settings: &ConfigText, args: &InitArgs, own: Option<&OwnMember>) -> Result<(), InitError> {
    let Some(neighbour) = own.and_then(OwnMember::neighbour) else { return Ok(()) };
    if args.join.is_none() {
        return Ok(());
    }

    let lacks_client_port = args.client_port.or(listed_port(own)).is_none();
    let lacks_admin_port = settings.get("admin.enableServer") != Some("false") && args.admin_port.is_none();
    let options = match (lacks_client_port, lacks_admin_port) {
        (true, true) => "--client-port and --admin-port",
        (true, false) => "--client-port",
        (false, true) => "--admin-port",
        (false, false) => return Ok(()),
    };
    Err(InitError::NeedsPorts { neighbour: neighbour.0, options })
}

/// Puts this server's ports into the settings, and checks that it can open them all.
pub fn set_ports(settings: &mut ConfigText, args: &InitArgs, own: Option<&OwnMember>) -> Result<(), InitError> {
    if let Some(port) = args.admin_port {
        settings.set("admin.serverPort", &port.to_string());
    }
    match (args.client_port, listed_port(own)) {
        (Some(given), Some(listed)) if given != listed => return Err(InitError::ListedClientPort(listed)),
        (Some(given), None) => {
            let key = if settings.get("clientPort").is_some() { "clientPort" } else { "secureClientPort" };
            settings.set(key, &given.to_string());
        }
        (Some(_), Some(_)) | (None, _) => {}
    }

    // A server refuses a key that contradicts its line.
    if own.is_some_and(|own| own.line.client.is_some()) {
        settings.remove("clientPort");
    }
    if own.is_some_and(|own| own.line.secure.is_some()) {
        settings.remove("secureClientPort");
    }
    check_distinct(settings, own)
}

fn check_distinct(settings: &ConfigText, own: Option<&OwnMember>) -> Result<(), InitError> {
    let keys =
        [("--client-port", "clientPort"), ("--client-port", "secureClientPort"), ("--admin-port", "admin.serverPort")];
    let mut ports: Vec<(&str, u16)> =
        keys.into_iter().filter_map(|(option, key)| Some((option, settings.get(key)?.parse().ok()?))).collect();
    if let Some(own) = own {
        ports.extend([("--servers", own.line.quorum_port), ("--servers", own.line.election_port)]);
    }

    let mut used = BTreeMap::new();
    // With 0, the system chooses a free port.
    for (other, port) in ports.into_iter().filter(|(_, port)| *port != 0) {
        if let Some(one) = used.insert(port, other) {
            return Err(InitError::OwnPortTwice { port, one, other });
        }
    }
    Ok(())
}
