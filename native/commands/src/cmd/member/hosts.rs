//! Checks that the members can reach each other under the hosts in their lines.

use super::error::MemberError;
use crate::client::time_limit::timeout;
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, UdpSocket};
use std::time::Duration;
use zebu_protocol::id::ServerId;
use zebu_server::config_file::{ServerLine, ZooCfg};
use zebu_server::platform::usage;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);

/// The addresses of a host.
pub async fn resolve(host: &str) -> Result<Vec<IpAddr>, MemberError> {
    let unresolved = |error| MemberError::Unresolved { host: host.into(), error };
    match timeout(LOOKUP_TIMEOUT, tokio::net::lookup_host((host, 0))).await {
        Ok(found) => Ok(found.map_err(unresolved)?.map(|address| address.ip()).collect()),
        Err(_) => Err(unresolved(io::Error::other("the name server doesn't answer"))),
    }
}

/// The addresses of a host whose name may be gone, such as that of a dead member.
async fn known_addresses(host: &str) -> Vec<IpAddr> {
    resolve(host).await.unwrap_or_default()
}

/// Whether two hosts have the same name, or an address in common.
pub async fn are_same(one: &str, other: &str) -> bool {
    if one.eq_ignore_ascii_case(other) {
        return true;
    }
    let (ones, others) = tokio::join!(known_addresses(one), known_addresses(other));
    ones.iter().any(|address| others.contains(address))
        || (is_own_name(one, &ones) && has_own_public_address(&others))
        || (is_own_name(other, &others) && has_own_public_address(&ones))
}

/// Debian gives the machine's own name a loopback address, which hides its real one.
fn is_own_name(host: &str, addresses: &[IpAddr]) -> bool {
    !is_localhost(host) && !addresses.is_empty() && is_loopback(addresses)
}

fn has_own_public_address(addresses: &[IpAddr]) -> bool {
    let is_public = |address: &IpAddr| !address.is_loopback() && !address.is_unspecified();
    addresses.iter().any(|address| is_public(address) && UdpSocket::bind((*address, 0)).is_ok())
}

pub fn is_wildcard(host: &str) -> bool {
    host.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified())
}

/// Whether a host means each machine itself, whatever its `/etc/hosts` says.
pub fn is_localhost(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

fn is_loopback(addresses: &[IpAddr]) -> bool {
    addresses.iter().all(IpAddr::is_loopback)
}

/// Refuses a host that doesn't resolve, or that is on the other side of loopback than one of the `members`.
pub async fn check_new(host: &str, members: &BTreeMap<ServerId, ServerLine>, cfg: &ZooCfg) -> Result<(), MemberError> {
    if is_wildcard(host) {
        return Err(MemberError::WildcardHost(host.into()));
    }
    let is_new_local = is_loopback(&resolve(host).await?);

    for (id, member) in members {
        let addresses = known_addresses(&member.host).await;
        if addresses.is_empty() || is_wildcard(&member.host) || is_loopback(&addresses) == is_new_local {
            continue;
        }
        if is_new_local {
            return Err(MemberError::Loopback { local: host.into(), remote: member.host.clone() });
        }

        // Debian gives the machine's own name a loopback address. That does no harm if the server listens on all.
        let is_reachable = *id == cfg.id && cfg.quorum_listen_on_all_ips && !is_localhost(&member.host);
        if !is_reachable {
            return Err(MemberError::Loopback { local: member.host.clone(), remote: host.into() });
        }
    }
    Ok(())
}

/// The name of this machine.
pub fn machine_name() -> Result<String, MemberError> {
    usage::host_name().map_err(MemberError::HostName)
}

/// Whether a host has an address that other machines can reach.
pub async fn is_public(host: &str) -> bool {
    !is_wildcard(host) && !is_loopback(&known_addresses(host).await)
}
