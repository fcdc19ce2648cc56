//! The keys for monitoring: AdminServer, Prometheus and four-letter words.

use super::error::ConfigError;
use super::keys::{Keys, MILLIS, bare, millis};
use super::properties::Entry;
use super::words::WORDS;
use axum::http::Uri;
use std::collections::BTreeSet;
use std::time::Duration;

/// The settings of the AdminServer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Admin {
    /// `admin.serverAddress`. The default is loopback, unlike Apache's server, which shows its data to the whole network.
    pub host: Option<String>,
    /// `admin.serverPort`.
    pub port: u16,
    /// `admin.commandURL`. Starts with a slash and doesn't end with one.
    pub base: String,
    /// `admin.idleTimeout`: the timeout for idle connections.
    pub idle: Duration,
    /// `admin.snapshot.enabled`.
    pub snapshots: bool,
    /// The minimum time between two snapshots: `admin.snapshot.intervalInMS`, or else `admin.rateLimiterIntervalInMS`.
    pub snapshot_interval: Duration,
    /// `admin.restore.enabled`.
    pub restore: RestorePolicy,
    /// `admin.rateLimiterIntervalInMS`: the minimum time between two restores.
    pub restore_interval: Duration,
    /// `admin.checkEveryAcl`; `None` if it is not set. Snapshots and restores then work as with `true`, and the other
    /// commands leave out what their caller may not read.
    pub check_every_acl: Option<bool>,
    /// `admin.allowedHosts`: more names for the headers `Host` and `Origin`, or `*`.
    pub allowed_hosts: Vec<String>,
}

/// What the command `restore` may replace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestorePolicy {
    /// Nothing: `admin.restore.enabled=false`.
    Disabled,
    /// An empty tree. This is the default, since the root's default ACL lets everybody run the command.
    OnlyEmpty,
    /// Any tree, if the request asks for that: `admin.restore.enabled=true`.
    MayOverwrite,
}

/// The settings of the port for Prometheus.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prometheus {
    /// `metricsProvider.httpHost`; `None` for all addresses, as in Apache.
    pub host: Option<String>,
    /// `metricsProvider.httpPort`.
    pub port: u16,
}

/// Reads the `admin.` keys; `None` if the AdminServer is turned off.
pub fn admin(keys: &mut Keys<'_>) -> Result<Option<Admin>, ConfigError> {
    let enabled = keys.flag("admin.enableServer", true)?;
    let base = command_url(keys)?;
    let interval_ms = keys.at_least("admin.rateLimiterIntervalInMS", 0)?.unwrap_or(300_000);

    let admin = Admin {
        host: keys.host("admin.serverAddress")?.unwrap_or_else(|| Some("127.0.0.1".into())),
        port: keys.port("admin.serverPort")?.unwrap_or(8080),
        base,
        idle: millis(keys.number("admin.idleTimeout", MILLIS)?.unwrap_or(30_000)),
        snapshots: keys.flag("admin.snapshot.enabled", true)?,
        snapshot_interval: millis(keys.at_least("admin.snapshot.intervalInMS", 0)?.unwrap_or(interval_ms)),
        restore: restore_policy(keys)?,
        restore_interval: millis(interval_ms),
        check_every_acl: keys.optional_flag("admin.checkEveryAcl")?,
        allowed_hosts: allowed_hosts(keys)?,
    };
    Ok(enabled.then_some(admin))
}

fn restore_policy(keys: &mut Keys<'_>) -> Result<RestorePolicy, ConfigError> {
    const KEY: &str = "admin.restore.enabled";
    if let Some(entry) = keys.find_even_if_empty(KEY)
        && entry.value.is_empty()
    {
        keys.note(entry, "an empty value means false here, as in Apache ZooKeeper");
        return Ok(RestorePolicy::Disabled);
    }

    Ok(match keys.optional_flag(KEY)? {
        None => RestorePolicy::OnlyEmpty,
        Some(false) => RestorePolicy::Disabled,
        Some(true) => RestorePolicy::MayOverwrite,
    })
}

fn command_url(keys: &mut Keys<'_>) -> Result<String, ConfigError> {
    let Some(entry) = keys.find("admin.commandURL") else { return Ok("/commands".into()) };
    let base = entry.value.trim_end_matches('/');
    let is_plain = base.chars().all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c));
    if !base.starts_with('/') || base.contains("//") || !is_plain {
        let allowed = "a path such as /commands, which starts with a slash and contains only letters, digits and the \
                       characters - _ . /";
        return Err(keys.wrong(entry, allowed));
    }
    Ok(base.into())
}

fn allowed_hosts(keys: &mut Keys<'_>) -> Result<Vec<String>, ConfigError> {
    let Some(entry) = keys.find_even_if_empty("admin.allowedHosts") else { return Ok(Vec::new()) };
    let items = entry.value.split([',', ' ', '\t']).filter(|item| !item.is_empty());
    let names: Option<Vec<String>> = items.map(host_name).collect();
    names.ok_or_else(|| keys.wrong(entry, "host names separated by commas, such as zk.example.com, or * for all names"))
}

/// The name in an item of `admin.allowedHosts`; `None` if it has none.
fn host_name(item: &str) -> Option<String> {
    if item == "*" {
        return Some(item.into());
    }

    // People also write a port or a whole URL. Only the name counts.
    let uri: Uri = item.parse().ok()?;
    let host = uri.host()?;
    let is_plain = host.chars().all(|c| c.is_ascii_alphanumeric() || "-_.[:]".contains(c));
    if is_plain { Some(host.into()) } else { None }
}

/// Reads the `metricsProvider.` keys; `None` unless Apache's Prometheus provider is configured.
pub fn prometheus(keys: &mut Keys<'_>) -> Result<Option<Prometheus>, ConfigError> {
    const DEFAULT: &str = "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider";
    const PROMETHEUS: &str = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
    let asked = keys.one_of("metricsProvider.className", &[DEFAULT, PROMETHEUS])? == Some(PROMETHEUS);
    // Checked but ignored, since there is no JVM.
    keys.flag("metricsProvider.exportJvmInfo", true)?;
    let prometheus = Prometheus {
        host: keys.host("metricsProvider.httpHost")?.flatten(),
        port: keys.port("metricsProvider.httpPort")?.unwrap_or(7000),
    };
    Ok(asked.then_some(prometheus))
}

/// Reads `4lw.commands.whitelist`. Unknown words are ignored with a remark.
pub fn whitelist(keys: &mut Keys<'_>, remarks: &mut Vec<String>) -> Result<BTreeSet<&'static str>, ConfigError> {
    // `srvr` is always allowed, because Apache's scripts need it.
    let mut allowed = BTreeSet::from(["srvr"]);
    if keys.flag("readonlymode.enabled", false)? {
        // Clients in read-only mode use `isro` to find a server with a quorum.
        allowed.insert("isro");
    }

    let Some(entry) = keys.find_even_if_empty("4lw.commands.whitelist") else { return Ok(allowed) };
    for word in entry.value.split(',').map(str::trim).filter(|w| !w.is_empty()) {
        if word == "*" {
            allowed.extend(WORDS);
        } else if let Some(known) = WORDS.into_iter().find(|known| *known == word) {
            allowed.insert(known);
        } else {
            let Entry { line, key, .. } = entry;
            let known = WORDS.join(", ");
            remarks.push(format!(
                "line {line}: {key}: unknown word {word:?} is ignored; the valid words are {known}, or * for all \
                 of them"
            ));
        }
    }
    Ok(allowed)
}

/// The entries of the file for operators, without passwords.
pub fn shown(entries: &[Entry]) -> String {
    entries.iter().map(|e| format!("{}={}\n", e.key, e.shown_value())).collect()
}

/// The entries that are system properties in Apache's server, with the names that it uses.
pub fn as_properties(entries: &[Entry]) -> Vec<(String, String)> {
    // Apache's server parses these keys itself and turns all others into system properties.
    const READ_BY_APACHE: [&str; 17] = [
        "dataDir",
        "dataLogDir",
        "clientPort",
        "localSessionsEnabled",
        "localSessionsUpgradingEnabled",
        "clientPortAddress",
        "tickTime",
        "maxClientCnxns",
        "minSessionTimeout",
        "maxSessionTimeout",
        "clientPortListenBacklog",
        "initLimit",
        "syncLimit",
        "electionAlg",
        "peerType",
        "quorumListenOnAllIPs",
        "standaloneEnabled",
    ];

    let mut properties = Vec::new();
    for entry in entries {
        let key = bare(&entry.key);
        let is_read = READ_BY_APACHE.contains(&key) || key.starts_with("server.") || key.starts_with("autopurge.");
        if !is_read {
            properties.push((format!("zookeeper.{key}"), entry.shown_value().to_string()));
        }
    }
    properties
}
