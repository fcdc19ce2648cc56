//! How a command reaches the server of a `zoo.cfg`, and the other members in it.

use super::access::Access;
use std::net::IpAddr;
use zebu_client::client::HostPort;
use zebu_server::config_file::{Endpoint, Endpoints, ServerLine, Stores};
use zebu_server::tls::{ClientTls, ClientTlsCfg, OwnServer, TlsError};

/// Why the stores of a `zoo.cfg` give no TLS.
#[derive(Debug, thiserror::Error)]
pub enum StoresError {
    #[error("it names no key store for its TLS port; give the authority with --ca")]
    NoStore,
    #[error("{0}; run this command as the server's user or as root, or give the authority with --ca")]
    Authority(TlsError),
    #[error(
        "the server needs a certificate, but {0}; run this command as the server's user or as root, or give your own \
         with --cert (`zebu cert issue NAME` makes one)"
    )]
    Certificate(TlsError),
    /// A file of the options can't be used.
    #[error(transparent)]
    Given(TlsError),
}

/// The address of a port of the server.
pub fn address(endpoints: &Endpoints, endpoint: &Endpoint) -> HostPort {
    let listed = endpoints.own_line().and_then(|line| specific(&line.host));
    let host = endpoint.host.as_deref().or(listed).unwrap_or("127.0.0.1");
    HostPort { host: host.into(), port: endpoint.port }
}

/// Whether `given` is a client port of the server, for a command on its host.
pub fn has_client_address(endpoints: &Endpoints, given: &HostPort) -> bool {
    endpoints.plain.iter().chain(&endpoints.secure).any(|endpoint| {
        let listens_on_loopback = endpoint.host.as_deref().is_none_or(is_loopback);
        let is_by_loopback = listens_on_loopback && is_loopback(&given.host) && given.port == endpoint.port;
        is_by_loopback || address(endpoints, endpoint) == *given
    })
}

/// The client addresses of the server, `own`, and then of the other members, as far as the file tells them.
pub fn with_members(endpoints: &Endpoints, own: Option<HostPort>, uses_tls: bool) -> Vec<HostPort> {
    let own_port = own.as_ref().map(|own| own.port);
    let mut all = Vec::from_iter(own);
    for (id, line) in &endpoints.servers {
        if Some(*id) != endpoints.id
            && let Some(address) = member_address(endpoints, line, own_port, uses_tls)
            && !all.contains(&address)
        {
            all.push(address);
        }
    }
    all
}

fn member_address(endpoints: &Endpoints, line: &ServerLine, own_port: Option<u16>, uses_tls: bool) -> Option<HostPort> {
    let is_tls_apart = uses_tls && endpoints.secure != endpoints.plain;
    let listed = if is_tls_apart { &line.secure } else { &line.client };
    if let Some((client_host, port)) = listed {
        let host = client_host.as_deref().and_then(specific).or(specific(&line.host))?;
        return Some(HostPort { host: host.into(), port: *port });
    }

    // Members usually have the same port, unless they share a host.
    let shares_host = endpoints.servers.values().filter(|other| other.host == line.host).count() > 1;
    if shares_host || is_loopback(&line.host) {
        return None;
    }
    Some(HostPort { host: specific(&line.host)?.into(), port: own_port? })
}

/// `None` for an address that stands for all addresses.
fn specific(host: &str) -> Option<&str> {
    if host.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified()) { None } else { Some(host) }
}

/// Whether a connection to `host` stays on this machine.
pub fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// TLS with the stores of the server at `host`, where the options give nothing else.
pub fn tls(stores: &Stores, host: &str, access: &Access) -> Result<ClientTls, StoresError> {
    let own = OwnServer { host: host.into(), is_loopback: is_loopback(host) };
    let ca = access.ca.as_ref().or(stores.trust.as_ref()).or(stores.key.as_ref()).ok_or(StoresError::NoStore)?;
    let cfg = ClientTlsCfg { ca: ca.clone(), identity: access.identity.clone(), check_names: access.check_names };
    let mut given = ClientTls::new(&cfg).map_err(|error| {
        let has_given_files = access.ca.is_some() || access.identity.is_some();
        if has_given_files { StoresError::Given(error) } else { StoresError::Authority(error) }
    })?;
    given.set_own_server(own);

    let Some(key_store) = &stores.key else { return Ok(given) };
    match given.with_key_store(key_store, access.ca.is_none()) {
        // A server that only wants a certificate still refuses one that is not made for clients.
        Ok(mut tls) if !stores.needs_certificate && access.identity.is_none() && tls.problem().is_some() => {
            tls.forget_identity();
            Ok(tls)
        }
        Ok(tls) => Ok(tls),
        Err(error) if stores.needs_certificate && access.identity.is_none() => Err(StoresError::Certificate(error)),
        // Most users may not read the server's key, and here they don't need it.
        Err(_) => Ok(given),
    }
}
