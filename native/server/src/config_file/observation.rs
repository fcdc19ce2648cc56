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
    /// `admin.checkEveryAcl`; `None` if the operator hasn't decided. Apache's commands then work as with `false`.
    pub check_every_acl: Option<bool>,
    /// `admin.allowedHosts`: more names for the headers `Host` and `Origin`, or `*`.
    pub allowed_hosts: Vec<String>,
}

impl Admin {
    /// The warning for a configuration that lets the AdminServer pass over ACLs without saying so.
    pub fn acl_warning(&self) -> Option<String> {
        const WARNING: &str = "admin.checkEveryAcl is not set, so the AdminServer gives access to all znodes, whatever \
            their ACLs, to everybody with all permissions on /. Let backup jobs log in as a superuser and set \
            admin.checkEveryAcl=true, or set it to false to keep this";
        let reaches_data = self.snapshots || self.restore == RestorePolicy::MayOverwrite;
        (reaches_data && self.check_every_acl.is_none()).then(|| WARNING.into())
    }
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
    let base = match keys.find("admin.commandURL") {
        None => "/commands".to_string(),
        Some(entry) => {
            let plain = |c: char| c.is_ascii_alphanumeric() || "-_./".contains(c);
            let base = entry.value.trim_end_matches('/');
            if !base.starts_with('/') || base.contains("//") || !base.chars().all(plain) {
                return Err(keys.wrong(
                    entry,
                    "a path such as /commands, which starts with a slash and contains only letters, digits and the \
                     characters - _ . /",
                ));
            }
            base.to_string()
        }
    };
    let interval = keys.number("admin.rateLimiterIntervalInMS", 0..=i64::from(i32::MAX))?.unwrap_or(300_000);
    let admin = Admin {
        host: keys.host("admin.serverAddress")?.unwrap_or_else(|| Some("127.0.0.1".into())),
        port: keys.port("admin.serverPort")?.unwrap_or(8080),
        base,
        idle: millis(keys.number("admin.idleTimeout", MILLIS)?.unwrap_or(30_000)),
        snapshots: keys.flag("admin.snapshot.enabled", true)?,
        snapshot_interval: millis(
            keys.number("admin.snapshot.intervalInMS", 0..=i64::from(i32::MAX))?.unwrap_or(interval),
        ),
        restore: match keys.word("admin.restore.enabled", &["false", "true"])? {
            None => RestorePolicy::OnlyEmpty,
            Some(0) => RestorePolicy::Disabled,
            Some(_) => RestorePolicy::MayOverwrite,
        },
        restore_interval: millis(interval),
        check_every_acl: keys.word("admin.checkEveryAcl", &["false", "true"])?.map(|index| index == 1),
        allowed_hosts: allowed_hosts(keys)?,
    };
    Ok(enabled.then_some(admin))
}

/// People also write a port or a whole URL. Only the name counts.
fn allowed_hosts(keys: &mut Keys<'_>) -> Result<Vec<String>, ConfigError> {
    let Some(entry) = keys.find("admin.allowedHosts") else { return Ok(Vec::new()) };
    let is_plain = |name: &&str| name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.[:]".contains(c));
    let name = |text: &str| match text {
        "*" => Some(text.to_string()),
        _ => text.parse::<Uri>().ok()?.host().filter(is_plain).map(String::from),
    };

    let names: Option<_> = entry.value.split([',', ' ', '\t']).filter(|text| !text.is_empty()).map(name).collect();
    names.ok_or_else(|| keys.wrong(entry, "host names separated by commas, such as zk.example.com, or * for all names"))
}

/// Reads the `metricsProvider.` keys; `None` unless Apache's Prometheus provider is configured.
pub fn prometheus(keys: &mut Keys<'_>) -> Result<Option<Prometheus>, ConfigError> {
    const CLASSES: [&str; 2] = [
        "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider",
        "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
    ];
    let asked = keys.word("metricsProvider.className", &CLASSES)? == Some(1);
    // Checked but ignored, since there is no JVM.
    keys.flag("metricsProvider.exportJvmInfo", true)?;
    let prometheus = Prometheus {
        host: keys.host("metricsProvider.httpHost")?.flatten(),
        port: keys.port("metricsProvider.httpPort")?.unwrap_or(7000),
    };
    Ok(asked.then_some(prometheus))
}

/// Reads `4lw.commands.whitelist`. `srvr` is always allowed, since Apache's scripts need it. With read-only mode `isro`
/// is allowed too: clients use it to find a server with a quorum. Unknown words are ignored with a remark.
pub fn whitelist(keys: &mut Keys<'_>, remarks: &mut Vec<String>) -> Result<BTreeSet<&'static str>, ConfigError> {
    let mut allowed = BTreeSet::from(["srvr"]);
    if keys.flag("readonlymode.enabled", false)? {
        allowed.insert("isro");
    }
    let Some(entry) = keys.find("4lw.commands.whitelist") else { return Ok(allowed) };
    for word in entry.value.split(',').map(str::trim).filter(|w| !w.is_empty()) {
        match WORDS.iter().find(|w| **w == word) {
            Some(word) => drop(allowed.insert(*word)),
            None if word == "*" => allowed.extend(WORDS),
            None => {
                let (line, key, known) = (entry.line, &entry.key, WORDS.join(", "));
                remarks.push(format!(
                    "line {line}: {key}: unknown word {word:?} is ignored; the valid words are {known}, or * for all \
                     of them"
                ));
            }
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
    let read = |key: &str| READ_BY_APACHE.contains(&key) || key.starts_with("server.") || key.starts_with("autopurge.");
    let handed_on = entries.iter().filter(|e| !read(bare(&e.key)));
    handed_on.map(|e| (format!("zookeeper.{}", bare(&e.key)), e.shown_value().to_string())).collect()
}
