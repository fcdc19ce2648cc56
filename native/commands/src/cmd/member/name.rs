//! How the operator names a server.

use super::error::MemberError;
use super::hosts;
use super::report::{listed, titled};
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;
use zebu_config_file::members::lines_of;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;
use zebu_server::config_file::{ServerLine, bracketed};

/// An id, a host, or a host with its ports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberName {
    Id(ServerId),
    Address(Address),
}

/// A host, with or without its ports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    pub host: String,
    pub ports: Option<PeerPorts>,
}

/// The ports between servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PeerPorts {
    pub quorum: u16,
    pub election: u16,
}

#[derive(Debug, thiserror::Error)]
#[error("expected HOST or HOST:QUORUMPORT:ELECTIONPORT; put an IPv6 address in brackets")]
pub struct InvalidAddress;

impl PeerPorts {
    pub fn of(line: &ServerLine) -> PeerPorts {
        PeerPorts { quorum: line.quorum_port, election: line.election_port }
    }
}

impl FromStr for MemberName {
    type Err = InvalidAddress;

    fn from_str(word: &str) -> Result<MemberName, InvalidAddress> {
        match word.trim().parse::<u32>() {
            Ok(id) => Ok(MemberName::Id(ServerId(id.into()))),
            Err(_) => word.parse().map(MemberName::Address),
        }
    }
}

impl FromStr for Address {
    type Err = InvalidAddress;

    fn from_str(word: &str) -> Result<Address, InvalidAddress> {
        let word = word.trim();
        if word.contains(';') {
            return Err(InvalidAddress);
        }

        // The parser takes only one role, so the word has none if this succeeds.
        if let Some(line) = ServerLine::parse(0, &format!("{word}:observer")) {
            return Ok(Address { ports: Some(PeerPorts::of(&line)), host: line.host });
        }
        let line = ServerLine::parse(0, &format!("{word}:1:2")).ok_or(InvalidAddress)?;
        Ok(Address { host: line.host, ports: None })
    }
}

impl fmt::Display for MemberName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MemberName::Id(id) => write!(f, "server {id}"),
            MemberName::Address(Address { host, ports: None }) => f.write_str(host),
            MemberName::Address(Address { host, ports: Some(ports) }) => {
                write!(f, "{}:{}:{}", bracketed(host), ports.quorum, ports.election)
            }
        }
    }
}

impl MemberName {
    /// The member with this name, if there is one.
    ///
    /// # Errors
    /// The name fits several members, or is another name for the host of one.
    pub async fn find(&self, members: &Ensemble) -> Result<Option<ServerId>, MemberError> {
        let (host, ports) = match self {
            MemberName::Id(id) => return Ok(members.member(*id).map(|_| *id)),
            MemberName::Address(Address { host, ports }) => (host, ports),
        };
        let mut lines = lines_of(members);
        lines.retain(|_, line| ports.is_none_or(|ports| ports == PeerPorts::of(line)));

        let ids: Vec<ServerId> =
            lines.iter().filter(|(_, line)| line.host.eq_ignore_ascii_case(host)).map(|(id, _)| *id).collect();
        match ids[..] {
            [] => {}
            [id] => return Ok(Some(id)),
            _ => return Err(MemberError::Ambiguous { host: bracketed(host), ids: listed(&ids) }),
        }

        // "Not a member" would be a wrong answer for the full name or the address of a member.
        match self.sharing_an_address(members).await.first() {
            Some(id) => Err(MemberError::OtherName { host: host.clone(), member: titled(members, *id) }),
            None => Ok(None),
        }
    }

    /// Like [`MemberName::find`], but a member that is listed by its host name is also known by its IP address.
    pub async fn identify(&self, members: &Ensemble) -> Result<Option<ServerId>, MemberError> {
        match self.find(members).await {
            Err(MemberError::OtherName { host, .. }) if host.parse::<IpAddr>().is_ok() => {
                match &self.sharing_an_address(members).await[..] {
                    [id] => Ok(Some(*id)),
                    ids => Err(MemberError::Ambiguous { host: bracketed(&host), ids: listed(ids) }),
                }
            }
            found => found,
        }
    }

    async fn sharing_an_address(&self, members: &Ensemble) -> Vec<ServerId> {
        let MemberName::Address(Address { host, ports }) = self else { return Vec::new() };
        let mut ids = Vec::new();
        for (id, line) in lines_of(members) {
            if ports.is_none_or(|ports| ports == PeerPorts::of(&line)) && hosts::are_same(host, &line.host).await {
                ids.push(id);
            }
        }
        ids
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_an_id_or_a_host_with_both_ports_or_none() {
        for (word, shown) in [("4", "server 4"), (" zk4 ", "zk4"), ("[::1]", "::1"), ("[::1]:1:2", "[::1]:1:2")] {
            assert_eq!(word.parse::<MemberName>().unwrap().to_string(), shown);
        }
        for word in ["", "zk4:2181", "zk4:1:1", "zk4:1:2:participant", "zk4:observer", "::1", "zk4,zk5", "zk4;2181"] {
            assert!(word.parse::<MemberName>().is_err(), "{word}");
        }
    }
}
