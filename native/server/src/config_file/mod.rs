//! Reads `zoo.cfg`, the configuration file of Apache's server.
//!
//! A wrong value is an error that names the file, the line, the key, the value and what is allowed. Java properties
//! from Apache's start scripts become entries like those of the file. Unknown keys become warnings for the log.

mod apache_keys;
mod error;
mod finding;
mod https;
mod jaas;
mod java;
mod kerberos;
mod keys;
mod limits;
mod literals;
mod members;
mod membership;
mod mistakes;
mod observation;
mod operation;
mod origin;
pub mod properties;
mod quorum_security;
mod recording;
mod review;
#[cfg(test)]
mod review_tests;
mod security;
mod service;
mod settings;
mod shell;
#[cfg(test)]
mod tests;
mod text;
mod tls;
mod usage;
pub mod words;

pub use error::ConfigError;
pub use finding::{Finding, Verdict};
pub use jaas::{login, users_in};
pub use java::JavaArgs;
pub use kerberos::KerberosCfg;
use keys::{Keys, MILLIS, millis, one_host};
pub use limits::{ClientLimits, TokenRules};
pub use members::{LARGEST_ID, ServerLine, bracketed};
pub use membership::{MembershipFiles, lines, reachable_lines};
pub use observation::{Admin, Prometheus, RestorePolicy};
pub use operation::AuditTarget;
pub use properties::parse as parse_properties;
pub use quorum_security::QuorumSasl;
pub use recording::RecordingCfg;
pub use review::{Review, warnings};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
pub use tls::{ClientAuth, SecureCfg, Store, TlsCfg};
use zebu_core::config::{AccessRules, Config, Ensemble, MemberKind, Reconfig, ServiceRules};
use zebu_core::disk::names::Compression;
use zebu_core::id::ServerId;

/// The settings of a `zoo.cfg`.
#[derive(Clone, Debug)]
pub struct ZooCfg {
    /// This server's id.
    pub id: ServerId,
    /// Whether it is a standalone server, without elections and quorum ports.
    pub standalone: bool,
    /// All servers. Exactly one if standalone.
    pub servers: BTreeMap<ServerId, ServerLine>,
    /// The ensemble for the core, with groups and weights.
    pub ensemble: Ensemble,
    /// A newer configuration that was proposed, but not committed, when this server stopped.
    pub proposed: Option<Ensemble>,
    /// `reconfigEnabled`, combined with `standaloneEnabled`.
    pub reconfig: Reconfig,
    /// The configuration file itself.
    pub file: PathBuf,
    /// `dataDir`: `myid`, snapshots and epoch files are under it.
    pub data_dir: PathBuf,
    /// `dataLogDir`: the transaction log is under it.
    pub data_log_dir: PathBuf,
    /// Host part of the client port; `None` for all addresses.
    pub client_host: Option<String>,
    /// `clientPortAddress`, which applies as long as this server's own line has no specific host for clients.
    pub client_port_address: Option<String>,
    /// The plain client port. `None` if there is only a TLS port, or no client port at all.
    pub client_port: Option<u16>,
    /// `clientPortListenBacklog`; `None` leaves it to the system.
    pub client_backlog: Option<i32>,
    /// `tickTime`, milliseconds.
    pub tick_ms: i64,
    /// `initLimit`, ticks.
    pub init_limit: u32,
    /// `syncLimit`, ticks.
    pub sync_limit: u32,
    /// `minSessionTimeout`, milliseconds.
    pub min_session_ms: i32,
    /// `maxSessionTimeout`, milliseconds.
    pub max_session_ms: i32,
    /// `maxClientCnxns`, per address; 0 for no limit.
    pub max_client_cnxns: usize,
    /// `quorumListenOnAllIPs`.
    pub quorum_listen_on_all_ips: bool,
    /// `preAllocSize` in bytes; 0 turns it off.
    pub pre_alloc: u64,
    /// `db.autocreate`: a server with empty data directories may vote without a file `initialize`.
    pub autocreate: bool,
    /// `snapshot.trust.empty`: a log without a snapshot is applied to an empty tree.
    pub trust_empty: bool,
    /// `digest.enabled`.
    pub check_digests: bool,
    /// `datadir.autocreate`: missing data directories are created.
    pub create_dirs: bool,
    /// `leaderServes`.
    pub leader_serves: bool,
    /// `observerMasterPort`.
    pub observer_master_port: Option<u16>,
    /// The audit log, if `audit.enable` is set.
    pub audit: Option<AuditTarget>,
    /// `snapCount`.
    pub snap_count: u32,
    /// `txnLogSizeLimitInKb`, in bytes; 0 for no limit. Unlike Apache's server, Zebu has a limit by default.
    pub log_limit: u64,
    /// `snapSizeLimitInKb`, in bytes; 0 for no limit.
    pub snap_size_limit: u64,
    /// `snapshot.compression.method`.
    pub compression: Compression,
    /// `commitLogCount`.
    pub commit_log_count: usize,
    /// `snapshotSizeFactor`: a learner gets log files instead of a snapshot if they are at most this many times as large as
    /// the snapshot. Never if negative.
    pub snapshot_size_factor: f64,
    /// `jute.maxbuffer`, bytes.
    pub max_buffer: usize,
    /// `4lw.commands.whitelist`.
    pub whitelist: BTreeSet<&'static str>,
    /// The AdminServer, unless it is turned off.
    pub admin: Option<Admin>,
    /// The port for Prometheus, if it is configured.
    pub prometheus: Option<Prometheus>,
    /// Where the server records its inputs, if it does.
    pub recording: Option<RecordingCfg>,
    /// The file's `key=value` lines for operators, without passwords.
    pub shown: String,
    /// The entries that are system properties in Apache's server.
    pub properties: Vec<(String, String)>,
    /// `forceSync`.
    pub force_sync: bool,
    /// `fsync.warningthresholdms`.
    pub fsync_warning: Duration,
    /// `busyPoll`. Apache's server has no such key.
    pub busy_poll: bool,
    /// `clientThreads`. Apache's server has no such key.
    pub client_threads: usize,
    /// `autopurge.snapRetainCount`.
    pub snap_retain: usize,
    /// `autopurge.purgeInterval`; `None` for never.
    pub purge_interval: Option<Duration>,
    /// The limits for clients.
    pub limits: ClientLimits,
    /// `nio.sessionlessCnxnTimeout`.
    pub sessionless_timeout: Duration,
    /// `cnxTimeout`: the timeout for connecting to another server.
    pub connect_timeout: Duration,
    /// `quorumCnxnTimeoutMs`: the timeout for the first message on the election port.
    pub handshake_timeout: Duration,
    /// `electionPortBindRetry`; `None` for no limit.
    pub bind_retries: Option<u32>,
    /// `fastleader.minNotificationInterval`.
    pub min_notification: Duration,
    /// `fastleader.maxNotificationInterval`.
    pub max_notification: Duration,
    /// The sum of `observer.election.DelayMs` and `observer.reconnectDelayMs`.
    pub observer_wait: Duration,
    /// The rules for znodes, quotas and sessions.
    pub service: ServiceRules,
    /// The rules for authentication and ACLs.
    pub access: Arc<AccessRules>,
    /// The Kerberos settings, if clients log in with Kerberos.
    pub kerberos: Option<KerberosCfg>,
    /// The TLS settings, if clients can use TLS.
    pub secure: Option<SecureCfg>,
    /// TLS and SASL between servers.
    pub quorum_security: quorum_security::QuorumSecurity,
    /// TLS for the AdminServer, if it is configured.
    pub admin_https: Option<https::AdminHttps>,
    /// TLS for the metrics, if it is configured.
    pub metrics_https: Option<https::MetricsHttps>,
    /// Warnings for the log, besides those of the findings.
    pub remarks: Vec<String>,
}

/// Settings of Apache's server that Zebu supports only partly: the key, the supported values, and the reason. All other
/// values are refused, since ignoring them would be misleading.
const ONLY: &[(&str, &[&str], &str)] = &[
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
    ("multiAddress.enabled", &["false"], "Zebu supports only one address in each server.N line"),
    ("oraclePath", &[], "Zebu has no oracle quorum, so it needs three voters to tolerate one server failure"),
    ("request_throttle_drop_stale", &["true"], "Zebu always drops requests from closed connections"),
];

impl ZooCfg {
    /// Reads and checks `path`, which is `zoo.cfg` or its directory, the Java settings, and the file `myid`.
    ///
    /// # Errors
    /// `zoo.cfg` or a script can't be read, or has a syntax error. All other errors are in the review.
    pub fn review(path: &Path, args: &JavaArgs) -> Result<Review<ZooCfg>, ConfigError> {
        let file = if path.is_dir() { path.join("zoo.cfg") } else { path.into() };
        let bytes = fs::read(&file).map_err(|error| ConfigError::Unreadable { file: file.clone(), error })?;
        ZooCfg::review_bytes(&file, &bytes, java::JavaSettings::read(&file, args, java::environment())?)
    }

    fn review_bytes(file: &Path, bytes: &[u8], java: java::JavaSettings) -> Result<Review<ZooCfg>, ConfigError> {
        let entries = properties::parse(file, bytes)?;
        Ok(review::run(file, entries, java, |entries, usage, id| ZooCfg::parse(file, entries, usage, id)))
    }

    /// Reads `file` without Java settings. All warnings are in the remarks.
    pub fn load(file: &Path) -> Result<ZooCfg, ConfigError> {
        let bytes = fs::read(file).map_err(|error| ConfigError::Unreadable { file: file.into(), error })?;
        ZooCfg::from_bytes(file, &bytes)
    }

    fn from_bytes(file: &Path, bytes: &[u8]) -> Result<ZooCfg, ConfigError> {
        let review = ZooCfg::review_bytes(file, bytes, java::JavaSettings::default())?;
        let mut cfg = review.result?;
        cfg.remarks.extend(warnings(file, &review.findings));
        Ok(cfg)
    }

    fn parse(
        file: &Path,
        entries: Vec<properties::Entry>,
        usage: &usage::Usage,
        id_source: members::IdSource,
    ) -> Result<ZooCfg, ConfigError> {
        let mut keys = Keys::new(file, &entries).recorded_in(usage);
        literals::check(file, &mut keys)?;
        let mut remarks = Vec::new();
        refuse_unsupported(file, &mut keys)?;

        let data_dir = keys
            .path("dataDir")?
            .ok_or_else(|| keys.missing("dataDir", "set it to the directory that holds the data and the myid file"))?;
        let data_log_dir = keys.path("dataLogDir")?.unwrap_or_else(|| data_dir.clone());
        let changes = keys.flag("reconfigEnabled", false)?;
        let members = match membership::dynamic_file(file, &mut keys)? {
            Some(members) => members,
            None => {
                let servers = server_lines(&mut keys)?;
                membership::of_lines(file, &mut keys, servers, changes)?
            }
        };
        let membership::InitialMembers { mut servers, mut ensemble, proposed } = members;
        let standalone = stands_alone(&mut keys, &servers)?;
        let id = if standalone && servers.is_empty() {
            ServerId(1)
        } else if standalone {
            servers.keys().next().copied().unwrap_or(ServerId(1))
        } else {
            id_source.id(&data_dir, &servers, &mut keys)?
        };
        if standalone && servers.is_empty() {
            let host = "127.0.0.1".to_string();
            let kind = MemberKind::Participant;
            let line =
                ServerLine { line: 0, host, quorum_port: 2888, election_port: 3888, kind, client: None, secure: None };
            servers.insert(id, line);
            let member = zebu_core::config::Member::new(kind, "127.0.0.1:2888:3888".into());
            ensemble = Ensemble::new([(id, member)].into_iter().collect());
        }
        let reconfig = match (changes, standalone) {
            (false, _) => Reconfig::Disabled,
            (true, true) => Reconfig::Alone,
            (true, false) if keys.flag("standaloneEnabled", true)? => Reconfig::Enabled { least: 2 },
            (true, false) => Reconfig::Enabled { least: 1 },
        };
        check_peer_type(&mut keys, &servers, id, &mut remarks)?;
        let secure_address = members::secure_entries(&mut keys, servers.get(&id))?;
        keys.imply(&secure_address);
        let client_port_address = keys.host("clientPortAddress")?.flatten();
        let (client_host, client_port) = client_address(&mut keys, servers.get(&id).and_then(|s| s.client.clone()))?;

        let tick_ms = keys.number("tickTime", MILLIS)?.unwrap_or(3000);
        let ticks = |keys: &mut Keys<'_>, key: &str| match keys.number(key, 1..=i64::from(i32::MAX))? {
            Some(n) => Ok(n as u32),
            None if standalone => Ok(10),
            None => Err(keys.missing(key, "an ensemble requires it; set it to a number of ticks, for example 10")),
        };
        let init_limit = ticks(&mut keys, "initLimit")?;
        let sync_limit = ticks(&mut keys, "syncLimit")?;
        let (min_session_ms, max_session_ms) = session_limits(&mut keys, tick_ms)?;
        let (min_notification, max_notification) = notification_limits(&mut keys)?;
        let handshake_ms = match keys.number("quorumCnxnTimeoutMs", -1..=i64::from(i32::MAX))? {
            None | Some(-1) => tick_ms.saturating_mul(i64::from(sync_limit)),
            Some(ms) => ms.max(1),
        };
        keys.word("electionAlg", &["3"])?;

        let voters = servers.values().filter(|s| s.kind == MemberKind::Participant).count();
        let max_buffer = keys.number("jute.maxbuffer", 1024..=1 << 30)?.unwrap_or(0xf_ffff) as usize;
        let secure = tls::secure(file, &mut keys)?;
        if client_port.is_none() && secure.as_ref().is_none_or(|secure| secure.port.is_none()) {
            if standalone {
                return Err(keys.missing(
                    "clientPort",
                    "set it to the port for clients, for example 2181 (or secureClientPort for TLS)",
                ));
            }
            remarks.push("there is no clientPort or secureClientPort, so this server accepts no clients".to_string());
        }
        let cfg = ZooCfg {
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
            client_backlog: keys
                .number("clientPortListenBacklog", -1..=i64::from(i32::MAX))?
                .filter(|n| *n > 0)
                .map(|n| n as i32),
            tick_ms,
            init_limit,
            sync_limit,
            min_session_ms,
            max_session_ms,
            max_client_cnxns: keys.count("maxClientCnxns", 0, 0)?.unwrap_or(60) as usize,
            quorum_listen_on_all_ips: keys.flag("quorumListenOnAllIPs", false)?,
            pre_alloc: keys.number("preAllocSize", 0..=4 << 20)?.unwrap_or(65536) as u64 * 1024,
            autocreate: keys.flag("db.autocreate", true)?,
            trust_empty: keys.flag("snapshot.trust.empty", false)?,
            check_digests: keys.flag("digest.enabled", true)?,
            create_dirs: keys.flag("datadir.autocreate", true)?,
            leader_serves: operation::unless_no(&mut keys, "leaderServes")?,
            observer_master_port: operation::observer_master_port(&mut keys)?,
            audit: operation::audit(&mut keys)?,
            snap_count: keys.count("snapCount", 2, 2)?.unwrap_or(100_000),
            log_limit: match keys.number("txnLogSizeLimitInKb", i64::from(i32::MIN)..=1 << 40)? {
                None => 256 << 20,
                Some(limit) => u64::try_from(limit).unwrap_or(0) << 10,
            },
            snap_size_limit: match keys.number("snapSizeLimitInKb", i64::from(i32::MIN)..=1 << 40)? {
                Some(kib) => u64::try_from(kib).unwrap_or(0) << 10,
                None => 4 << 30,
            },
            compression: compression(&mut keys)?,
            commit_log_count: keys.number("commitLogCount", 1..=10_000_000)?.unwrap_or(500) as usize,
            snapshot_size_factor: keys.decimal("snapshotSizeFactor")?.unwrap_or(0.33),
            max_buffer,
            whitelist: observation::whitelist(&mut keys, &mut remarks)?,
            admin: observation::admin(&mut keys)?,
            prometheus: observation::prometheus(&mut keys)?,
            recording: recording::settings(file, &mut keys)?,
            shown: observation::shown(&entries),
            properties: observation::as_properties(&entries),
            force_sync: operation::unless_no(&mut keys, "forceSync")?,
            fsync_warning: millis(keys.number("fsync.warningthresholdms", MILLIS)?.unwrap_or(1000)),
            busy_poll: keys.flag("busyPoll", false)?,
            client_threads: operation::client_threads(&mut keys)?,
            snap_retain: keys.count("autopurge.snapRetainCount", 3, 3)?.unwrap_or(3) as usize,
            purge_interval: operation::purge_interval(&mut keys)?,
            limits: limits::limits(&mut keys, voters)?,
            sessionless_timeout: millis(keys.number("nio.sessionlessCnxnTimeout", MILLIS)?.unwrap_or(10_000)),
            connect_timeout: millis(keys.number("cnxTimeout", MILLIS)?.unwrap_or(5000)),
            handshake_timeout: millis(handshake_ms),
            bind_retries: Some(keys.count("electionPortBindRetry", 0, 3)?.unwrap_or(3)).filter(|n| *n > 0),
            min_notification,
            max_notification,
            observer_wait: observer_wait(&mut keys)?,
            service: service::rules(&mut keys, id, max_buffer)?,
            access: Arc::new(security::access(file, &mut keys, secure.is_some(), &mut remarks)?),
            kerberos: kerberos::read(file, &mut keys)?,
            secure,
            quorum_security: quorum_security::read(file, &mut keys, &mut remarks)?,
            admin_https: https::admin(file, &mut keys, &mut remarks)?,
            metrics_https: https::metrics(file, &mut keys)?,
            remarks: Vec::new(),
        };
        check_observer_port(&cfg, &mut keys)?;
        remarks.extend(service::size_remark(&mut keys, max_buffer).filter(|_| !standalone));
        if !cfg.force_sync {
            remarks.push("forceSync=no: a power failure can lose acknowledged writes".to_string());
        }
        if cfg.servers.values().filter(|s| s.kind == MemberKind::Participant).count() == 2 {
            remarks.push(
                "the ensemble has only two voting servers and stops if either one fails; add a third".to_string(),
            );
        }
        if !cfg.leader_serves && !cfg.standalone && cfg.servers.len() == 1 {
            remarks.push(
                "no client can connect, because leaderServes=no is set and the only server is the leader".to_string(),
            );
        }
        // Java properties have no line.
        let remarks = remarks.iter().map(|remark| remark.trim_start_matches("line 0: ").to_string()).collect();
        Ok(ZooCfg { remarks, ..cfg })
    }

    /// The configuration for the core.
    pub fn core(&self) -> Config {
        let mut config = Config::new(self.id, self.ensemble.clone());
        config.proposed.clone_from(&self.proposed);
        config.reconfig = self.reconfig;
        config.tick = millis(self.tick_ms);
        config.init_limit = self.init_limit;
        config.sync_limit = self.sync_limit;
        config.min_session_ms = self.min_session_ms;
        config.max_session_ms = self.max_session_ms;
        config.snap_count = self.snap_count;
        config.snap_size_limit = self.snap_size_limit;
        config.commit_log_count = self.commit_log_count;
        config.min_notification = self.min_notification;
        config.max_notification = self.max_notification;
        config.observer_wait = self.observer_wait;
        config.skip_finalize_wait = true;
        config.standalone = self.standalone;
        config.ignore_digests = !self.check_digests;
        config.service = self.service.clone();
        config.access = self.access.clone();
        if self.standalone {
            // There are no other votes to wait for.
            config.finalize_wait = Duration::ZERO;
        }
        config
    }

    /// This server's own line.
    pub fn own_line(&self) -> Option<&ServerLine> {
        self.servers.get(&self.id)
    }
}

/// Reads `snapshot.compression.method`. The values are case-sensitive, as in Apache's server.
fn compression(keys: &mut Keys<'_>) -> Result<Compression, ConfigError> {
    let Some(entry) = keys.find("snapshot.compression.method") else { return Ok(Compression::None) };
    match entry.value.as_str() {
        "" => Ok(Compression::None),
        "gz" => Ok(Compression::Gzip),
        "snappy" => Ok(Compression::Snappy),
        _ => Err(keys.wrong(entry, "gz or snappy, or empty for uncompressed snapshots")),
    }
}

fn refuse_unsupported(file: &Path, keys: &mut Keys<'_>) -> Result<(), ConfigError> {
    let unsupported = |e: &properties::Entry, what: String| {
        let (key, value) = (e.key.clone(), e.shown_value().into());
        Err(ConfigError::Unsupported { file: file.into(), line: e.line, key, value, what })
    };
    for &(key, allowed, why) in ONLY {
        if let Some(entry) = keys.find(key).filter(|e| !allowed.iter().any(|a| e.value.eq_ignore_ascii_case(a))) {
            let what_to_do = match allowed {
                [""] | [] => "remove this setting".to_string(),
                _ => format!("use {key}={}", allowed.join(" or ")),
            };
            return unsupported(entry, format!("{why}; {what_to_do}"));
        }
    }
    Ok(())
}

/// A voter forwards `observerMasterPort`, so neither side sees the address that the other's certificate names.
fn check_observer_port(cfg: &ZooCfg, keys: &mut Keys<'_>) -> Result<(), ConfigError> {
    let security = &cfg.quorum_security;
    let verifies_hosts = security.connects_with_tls && security.tls.as_ref().is_some_and(|tls| tls.hosts.servers);
    let forwards = cfg.observer_master_port.is_some() && !cfg.standalone && cfg.ensemble.is_voter(cfg.id);
    let Some(entry) = keys.find("observerMasterPort").filter(|_| forwards && verifies_hosts) else { return Ok(()) };
    let what = "Zebu forwards connections on this port to the leader, so host name verification for sslQuorum would \
                fail. Remove this setting on all servers, starting with the observers";
    Err(tls::unsupported(&cfg.file, entry, what.into()))
}

fn server_lines(keys: &mut Keys<'_>) -> Result<BTreeMap<ServerId, ServerLine>, ConfigError> {
    let mut servers = BTreeMap::new();
    for entry in keys.with_prefix("server.") {
        let number = entry.key.rsplit_once("server.").map_or("", |(_, number)| number);
        let id = number.parse::<i64>().ok().filter(|id| (0..=members::LARGEST_ID).contains(id)).ok_or_else(|| {
            keys.wrong(entry, format_args!("named server.N with a number N from 0 to {}", members::LARGEST_ID))
        })?;
        let line = ServerLine::parse(entry.line, &entry.value).ok_or_else(|| keys.wrong(entry, members::SPEC))?;
        servers.insert(ServerId(id), line);
    }
    let mut taken: BTreeMap<(String, u16), ServerId> = BTreeMap::new();
    for (id, server) in &servers {
        for port in [server.quorum_port, server.election_port] {
            if let Some(other) = taken.insert((server.host.clone(), port), *id) {
                let value = server.to_string();
                let entry = properties::Entry { line: server.line, key: format!("server.{id}"), value };
                return Err(
                    keys.wrong(&entry, format_args!("given its own ports; server.{other} also uses port {port}"))
                );
            }
        }
    }
    Ok(servers)
}

fn stands_alone(keys: &mut Keys<'_>, servers: &BTreeMap<ServerId, ServerLine>) -> Result<bool, ConfigError> {
    let allowed = keys.flag("standaloneEnabled", true)?;
    let voters = servers.values().filter(|s| s.kind == MemberKind::Participant).count();
    match (voters, servers.len()) {
        (0, 0) if allowed => Ok(true),
        (0, 0) => Err(keys.missing("server.1", "standaloneEnabled=false requires server.N lines")),
        (0, _) => Err(keys.missing("a voting server", "all servers are observers, so there can't be a leader")),
        (1, 1) => Ok(allowed),
        (1, _) if allowed => Err(keys
            .missing("standaloneEnabled=false", "add this line, since the ensemble has observers but only one voter")),
        _ => Ok(false),
    }
}

/// Warns if `peerType` contradicts the server list, which takes precedence as in Apache's server.
fn check_peer_type(
    keys: &mut Keys<'_>,
    servers: &BTreeMap<ServerId, ServerLine>,
    id: ServerId,
    remarks: &mut Vec<String>,
) -> Result<(), ConfigError> {
    let said = keys.word("peerType", &["participant", "observer"])?;
    let kind = servers.get(&id).map(|s| s.kind);
    let (said, kind) = match (said, kind) {
        (Some(0), Some(MemberKind::Observer)) => ("participant", "an observer"),
        (Some(1), Some(MemberKind::Participant)) => ("observer", "a participant"),
        _ => return Ok(()),
    };
    remarks.push(format!("peerType={said} is ignored, since server.{id} is {kind} in the server list"));
    Ok(())
}

/// The client address: from `clientPort` and `clientPortAddress`, or from after the `;` of the server's own line.
fn client_address(
    keys: &mut Keys<'_>,
    in_line: Option<(Option<String>, u16)>,
) -> Result<(Option<String>, Option<u16>), ConfigError> {
    let port = keys.number("clientPort", 1..=i64::from(u16::MAX))?.map(|p| p as u16);
    let given = keys.host("clientPortAddress")?;
    let has_host = given.is_some();
    let host = given.flatten();
    let one = |host: Option<String>| host.as_deref().and_then(one_host);
    match (port, in_line) {
        (None, None) if has_host => Err(keys.missing("clientPort", "it is required when clientPortAddress is set")),
        (port, None) => Ok((host, port)),
        (None, Some((line_host, port))) => Ok((one(line_host).or(host), Some(port))),
        (Some(port), Some((line_host, line_port))) if port == line_port => Ok((one(line_host).or(host), Some(port))),
        (Some(_), Some((_, line_port))) => {
            let entry = keys.find("clientPort").cloned();
            let entry = entry.unwrap_or(properties::Entry { line: 0, key: "clientPort".into(), value: String::new() });
            Err(keys.wrong(
                &entry,
                format_args!(
                    "{line_port}, the client port in this server's server.N line. If that port is unexpected, \
                     check the id in the myid file"
                ),
            ))
        }
    }
}

fn session_limits(keys: &mut Keys<'_>, tick_ms: i64) -> Result<(i32, i32), ConfigError> {
    let limit = |keys: &mut Keys<'_>, key: &str, ticks: i64| {
        let given = keys.number(key, -1..=i64::from(i32::MAX))?.filter(|n| *n != -1);
        Ok(given.unwrap_or_else(|| tick_ms.saturating_mul(ticks)).clamp(1, i64::from(i32::MAX)) as i32)
    };
    let min = limit(keys, "minSessionTimeout", 2)?;
    let max = limit(keys, "maxSessionTimeout", 20)?;
    if min > max {
        let entry = keys.find("minSessionTimeout").or(keys.find("maxSessionTimeout")).cloned();
        let entry = entry.unwrap_or(properties::Entry { line: 0, key: "tickTime".into(), value: tick_ms.to_string() });
        return Err(keys.wrong(
            &entry,
            format_args!("set so that minSessionTimeout ({min} ms) is not above maxSessionTimeout ({max} ms)"),
        ));
    }
    Ok((min, max))
}

fn observer_wait(keys: &mut Keys<'_>) -> Result<Duration, ConfigError> {
    let whole = 0..=i64::from(i32::MAX);
    let election = keys.number("observer.election.DelayMs", whole.clone())?.unwrap_or(200);
    let reconnect = keys.number("observer.reconnectDelayMs", whole)?.unwrap_or(0);
    Ok(millis(election + reconnect))
}

fn notification_limits(keys: &mut Keys<'_>) -> Result<(Duration, Duration), ConfigError> {
    let min = keys.number("fastleader.minNotificationInterval", MILLIS)?.unwrap_or(200);
    // Only a repeated vote opens a new connection. With Apache's default, an ensemble could stay without a leader for a
    // minute after a long partition has ended.
    let default_max = min.clamp(200, 6000) * 10;
    let max = keys.number("fastleader.maxNotificationInterval", MILLIS)?.unwrap_or(default_max);
    if min > max {
        let entry = keys.find("fastleader.minNotificationInterval").or(keys.find("fastleader.maxNotificationInterval"));
        if let Some(entry) = entry {
            return Err(keys
                .wrong(entry, format_args!("set so that the minimum ({min} ms) is not above the maximum ({max} ms)")));
        }
    }
    Ok((millis(min), millis(max)))
}
