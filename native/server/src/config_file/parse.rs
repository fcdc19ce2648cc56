//! Turns the entries of a file into settings.

use super::error::ConfigError;
use super::identity::ServerIdentity;
use super::keys::{Keys, MIN_INT, is_one_of, one_host, unsupported};
use super::members::{self, IdSource, ServerLine};
use super::membership::InitialMembers;
use super::properties::Entry;
use super::system_properties::SystemProperties;
use super::usage::Usage;
use super::zoo_cfg::ZooCfg;
use super::{
    charset, https, kerberos, limits, literals, observation, operation, protections, quorum_security, recording,
    security, service, session_secret, storage, timeouts, tls,
};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use zebu_protocol::config::MemberKind;

/// Settings of Apache's server that Zebu supports only partly: the key, the supported values, and the reason. All other
/// values are refused, since ignoring them would be misleading.
pub const ONLY: &[(&str, &[&str], &str)] = &[
    ("ssl.authProvider", &["x509"], "Zebu can't load Java classes, so x509 is the only provider"),
    (
        "ssl.quorum.context.supplier.class",
        &[],
        "Zebu can't load Java classes and uses ssl.quorum.keyStore.location instead",
    ),
    ("ssl.context.supplier.class", &[], "Zebu can't load Java classes and uses ssl.keyStore.location instead"),
    (
        "X509AuthenticationProvider.clientCertIdType",
        &["SUBJECT"],
        "clients are identified by the subject of their certificate, so x509 ACLs must name the subject",
    ),
    ("oraclePath", &[], "Zebu has no oracle quorum, so it needs three voters to tolerate one server failure"),
];

/// Switches of Apache's server whose value is fixed in Zebu: the key, that value, and the warning for the other value.
/// They don't affect security, so a warning is enough.
const FIXED: [(&str, bool, &str); 2] = [
    ("multiAddress.enabled", false, "it has no effect, since Zebu takes only one address in each server.N line"),
    ("request_throttle_drop_stale", true, "it has no effect, since Zebu always drops requests from closed connections"),
];

/// Reads all settings, and returns the first error.
pub fn parse(
    file: &Path,
    entries: &[Entry],
    properties: &SystemProperties,
    usage: &Usage,
    id_source: IdSource,
) -> Result<ZooCfg, ConfigError> {
    let keys = &mut Keys::new(file, entries).recorded_in(usage);
    keys.properties = properties.recorded_in(usage);
    let mut remarks = Vec::new();

    literals::check(file, keys)?;
    charset::check_directories(keys)?;
    refuse_unsupported(file, keys)?;
    protections::check_switches(keys)?;
    warn_of_fixed_switches(keys)?;

    let data_dir = data_dir(keys)?;
    let data_log_dir = data_log_dir(keys, &data_dir)?;
    let ServerIdentity { id, standalone, members, reconfig } =
        ServerIdentity::read(file, keys, &data_dir, id_source, &mut remarks)?;
    let InitialMembers { servers, ensemble, proposed } = members;

    let secure_address = members::secure_entries(keys, servers.get(&id))?;
    keys.imply(&secure_address);
    let client_port_address = keys.host("clientPortAddress")?.flatten();
    let (client_host, client_port) = client_address(keys, servers.get(&id))?;

    let timeouts = timeouts::read(keys, standalone)?;
    check_election_algorithm(keys)?;
    let voters = servers.values().filter(|s| s.kind == MemberKind::Participant).count();
    let max_buffer = limits::max_buffer(keys)?;
    let secure = tls::secure(file, keys)?;
    let has_secure_port = secure.as_ref().is_some_and(|secure| secure.port.is_some());
    if client_port.is_none() && !has_secure_port {
        if standalone {
            let what = "set it to the port for clients, for example 2181 (or secureClientPort for TLS)";
            return Err(keys.missing("clientPort", what));
        }
        // A member of an ensemble can vote without a client port.
        remarks.push("there is no clientPort or secureClientPort, so this server accepts no clients".to_string());
    }

    let mut cfg = ZooCfg {
        id,
        standalone,
        servers,
        ensemble,
        proposed,
        reconfig,
        file: file.into(),
        data_dir,
        data_log_dir,
        client_host,
        client_port_address,
        client_port,
        client_backlog: client_backlog(keys)?,
        max_client_cnxns: keys.count("maxClientCnxns", 0, 0)?.unwrap_or(60) as usize,
        quorum_listen_on_all_ips: keys.flag("quorumListenOnAllIPs", false)?,
        ip_preference: operation::ip_preference(keys),
        leader_serves: keys.yes_or_no("leaderServes", true)?,
        observer_master_port: operation::observer_master_port(keys)?,
        audit: operation::audit(keys)?,
        timeouts,
        storage: storage::read(keys)?,
        max_buffer,
        whitelist: observation::whitelist(keys, &mut remarks)?,
        admin: observation::admin(keys)?,
        prometheus: observation::prometheus(keys)?,
        recording: recording::settings(file, keys)?,
        shown: String::new(),
        properties: Vec::new(),
        busy_poll: keys.flag("busyPoll", false)?,
        client_threads: operation::client_threads(keys)?,
        limits: limits::limits(keys, voters)?,
        bind_retries: bind_retries(keys)?,
        service: service::rules(keys, id, max_buffer)?,
        access: Arc::new(security::access(file, keys, secure.as_ref(), &mut remarks)?),
        digest_hash: security::digest_hash_with_charset(keys)?,
        session_secrets: session_secret::read(keys, &mut remarks)?,
        kerberos: kerberos::read(keys)?,
        secure,
        quorum_security: quorum_security::read(file, keys, &mut remarks)?,
        admin_https: https::admin(file, keys, &mut remarks)?,
        metrics_https: https::metrics(file, keys)?,
        remarks,
    };

    show_entries(&mut cfg, entries, usage);
    check_observer_port(&cfg, keys)?;
    service::drop_local_sessions_if_standalone(&mut cfg);
    add_remarks(&mut cfg, keys, voters);
    Ok(cfg)
}

/// Lists the entries for monitoring. Those that the JAAS file uses are left out, since they may be passwords.
fn show_entries(cfg: &mut ZooCfg, entries: &[Entry], usage: &Usage) {
    let public: Vec<Entry> = entries.iter().filter(|entry| !usage.is_expanded(entry)).cloned().collect();
    cfg.shown = observation::shown(&public);
    cfg.properties = observation::as_properties(&public);
}

pub(super) fn data_dir(keys: &mut Keys<'_>) -> Result<PathBuf, ConfigError> {
    let dir = keys.path("dataDir")?;
    dir.ok_or_else(|| keys.missing("dataDir", "set it to the directory that holds the data and the myid file"))
}

pub(super) fn data_log_dir(keys: &mut Keys<'_>, data_dir: &Path) -> Result<PathBuf, ConfigError> {
    Ok(keys.path("dataLogDir")?.unwrap_or_else(|| data_dir.into()))
}

fn check_election_algorithm(keys: &mut Keys<'_>) -> Result<(), ConfigError> {
    match keys.find("electionAlg") {
        Some(entry) if entry.value.parse() != Ok(3) => Err(keys.wrong(entry, "3")),
        Some(_) | None => Ok(()),
    }
}

fn client_backlog(keys: &mut Keys<'_>) -> Result<Option<i32>, ConfigError> {
    match keys.at_least("clientPortListenBacklog", MIN_INT)? {
        Some(length @ 1..) => Ok(Some(length as i32)),
        _ => Ok(None),
    }
}

/// `None` for no limit.
fn bind_retries(keys: &mut Keys<'_>) -> Result<Option<u32>, ConfigError> {
    const DEFAULT: u32 = 3;
    let retries = keys.count("electionPortBindRetry", 0, DEFAULT)?.unwrap_or(DEFAULT);
    Ok((retries > 0).then_some(retries))
}

/// Warns about settings that are valid but risky.
fn add_remarks(cfg: &mut ZooCfg, keys: &mut Keys<'_>, voters: usize) {
    let remarks = &mut cfg.remarks;
    if !cfg.standalone
        && let Some(remark) = service::size_remark(keys, cfg.max_buffer)
    {
        remarks.push(remark);
    }
    if !cfg.storage.force_sync {
        remarks.push("forceSync=no: a power failure can lose acknowledged writes".to_string());
    }
    // With weights, one of two voters can be a quorum alone.
    if voters == 2 && !cfg.ensemble.voters().any(|voter| cfg.ensemble.has_quorum(&[voter].into())) {
        remarks.push("the ensemble has only two voting servers and stops if either one fails; add a third".to_string());
    }
    if !cfg.leader_serves && !cfg.standalone && cfg.servers.len() == 1 {
        remarks.push(
            "no client can connect, because leaderServes=no is set and the only server is the leader".to_string(),
        );
    }

    // Java properties have no line.
    *remarks = remarks.iter().map(|remark| remark.trim_start_matches("line 0: ").to_string()).collect();
}

fn refuse_unsupported(file: &Path, keys: &mut Keys<'_>) -> Result<(), ConfigError> {
    for &(key, allowed, why) in ONLY {
        let Some(entry) = keys.find(key) else { continue };
        if is_one_of(entry, allowed) {
            continue;
        }
        let what_to_do = match allowed {
            [""] | [] => "remove this setting".to_string(),
            _ => format!("use {key}={}", allowed.join(" or ")),
        };
        return Err(unsupported(file, entry, format!("{why}; {what_to_do}")));
    }
    Ok(())
}

fn warn_of_fixed_switches(keys: &mut Keys<'_>) -> Result<(), ConfigError> {
    for (key, fixed, warning) in FIXED {
        let Some(entry) = keys.find_even_if_empty(key) else { continue };
        if keys.flag(key, fixed)? != fixed {
            keys.note(entry, warning);
        }
    }
    Ok(())
}

/// Refuses `observerMasterPort` together with host name verification. A voter forwards connections on that port to the
/// leader. So the observer and the leader both see the voter's address, which is not in the other's certificate.
fn check_observer_port(cfg: &ZooCfg, keys: &mut Keys<'_>) -> Result<(), ConfigError> {
    let security = &cfg.quorum_security;
    let verifies_hosts = security.connects_with_tls && security.tls.as_ref().is_some_and(|tls| tls.hosts.servers);
    let forwards = cfg.observer_master_port.is_some() && !cfg.standalone && cfg.ensemble.is_voter(cfg.id);
    if forwards
        && verifies_hosts
        && let Some(entry) = keys.find("observerMasterPort")
    {
        let what = "Zebu forwards connections on this port to the leader, so host name verification for sslQuorum \
                    would fail. Remove this setting on all servers, starting with the observers";
        return Err(unsupported(&cfg.file, entry, what.into()));
    }
    Ok(())
}

/// The client address: from `clientPort` and `clientPortAddress`, or from after the `;` of the server's own line.
pub(super) fn client_address(
    keys: &mut Keys<'_>,
    own: Option<&ServerLine>,
) -> Result<(Option<String>, Option<u16>), ConfigError> {
    let port = keys.port("clientPort")?;
    let address = keys.host("clientPortAddress")?;
    let Some((line_host, line_port)) = own.and_then(|line| line.client.as_ref()) else {
        if port.is_none() && address.is_some() {
            return Err(keys.missing("clientPort", "it is required when clientPortAddress is set"));
        }
        return Ok((address.flatten(), port));
    };

    let contradicts_line = port.is_some_and(|port| port != 0 && port != *line_port);
    if contradicts_line && let Some(entry) = keys.find("clientPort") {
        let allowed = format_args!(
            "{line_port}, the client port in this server's server.N line. If that port is unexpected, check the id in \
             the myid file"
        );
        return Err(keys.wrong(entry, allowed));
    }

    let host = line_host.as_deref().and_then(one_host).or(address.flatten());
    Ok((host, Some(*line_port)))
}
