//! All settings of a server.

use super::kerberos::{KerberosCfg, QuorumKerberos};
use super::keys::millis;
use super::limits::ClientLimits;
use super::members::ServerLine;
use super::observation::{Admin, Prometheus};
use super::operation::AuditTarget;
use super::recording::RecordingCfg;
use super::session_secret::SessionSecrets;
use super::storage::StorageCfg;
use super::timeouts::Timeouts;
use super::tls::SecureCfg;
use super::{https, quorum_security};
use crate::support::addresses::IpPreference;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use zebu_protocol::auth::DigestHash;
use zebu_protocol::config::{AccessRules, Config, Ensemble, Reconfig, ServiceRules};
use zebu_protocol::id::ServerId;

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
    /// The tick and the timeouts.
    pub timeouts: Timeouts,
    /// The settings for logs and snapshots.
    pub storage: StorageCfg,
    /// `maxClientCnxns`, per address; 0 for no limit.
    pub max_client_cnxns: usize,
    /// `quorumListenOnAllIPs`.
    pub quorum_listen_on_all_ips: bool,
    /// `java.net.preferIPv4Stack` and `java.net.preferIPv6Addresses`.
    pub ip_preference: IpPreference,
    /// `leaderServes`.
    pub leader_serves: bool,
    /// `observerMasterPort`.
    pub observer_master_port: Option<u16>,
    /// The audit log, if `audit.enable` is set.
    pub audit: Option<AuditTarget>,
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
    /// `busyPoll`. Apache's server has no such key.
    pub busy_poll: bool,
    /// `clientThreads`. Apache's server has no such key.
    pub client_threads: usize,
    /// The limits for clients.
    pub limits: ClientLimits,
    /// `electionPortBindRetry`; `None` for no limit.
    pub bind_retries: Option<u32>,
    /// The rules for znodes, quotas and sessions.
    pub service: ServiceRules,
    /// The rules for authentication and ACLs.
    pub access: Arc<AccessRules>,
    /// `DigestAuthenticationProvider.digestAlg` and `javaCharset`. Logins must use this, since `access` has no charset
    /// and can't name every algorithm.
    pub digest_hash: Option<DigestHash>,
    /// The content of `sessionSecretFile`. Apache's server has no such key.
    pub session_secrets: SessionSecrets,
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

impl ZooCfg {
    /// The settings for Kerberos between servers, if this server uses them.
    pub fn quorum_kerberos(&self) -> Option<&QuorumKerberos> {
        if self.standalone {
            return None;
        }
        self.quorum_security.sasl.as_ref()?.kerberos.as_ref()
    }

    /// The configuration for the core.
    pub fn core(&self) -> Config {
        let mut config = Config::new(self.id, self.ensemble.clone());
        config.proposed.clone_from(&self.proposed);
        config.reconfig = self.reconfig;
        config.tick = millis(self.timeouts.tick_ms);
        config.init_limit = self.timeouts.init_limit;
        config.sync_limit = self.timeouts.sync_limit;
        config.min_session_ms = self.timeouts.min_session_ms;
        config.max_session_ms = self.timeouts.max_session_ms;
        config.snap_count = self.storage.snap_count;
        config.snap_size_limit = self.storage.snap_size_limit;
        config.commit_log_count = self.storage.commit_log_count;
        config.min_notification = self.timeouts.min_notification;
        config.max_notification = self.timeouts.max_notification;
        config.observer_wait = self.timeouts.observer_wait;
        config.skip_finalize_wait = true;
        config.standalone = self.standalone;
        config.ignore_digests = !self.storage.recovery.check_digests;
        config.leader_refuses_clients = !self.leader_serves;
        config.service = self.service.clone();
        config.access = self.access.clone();
        if self.standalone {
            // There are no other votes to wait for.
            config.finalize_wait = Duration::ZERO;
            config.leader_refuses_clients = false;
        }
        config
    }

    /// The canonical name of `javaCharset`, or else of `-Dfile.encoding`. `None` if neither is set.
    pub fn java_charset(&self) -> Option<&str> {
        Some(self.digest_hash?.charset()?.name())
    }

    /// This server's own line.
    pub fn own_line(&self) -> Option<&ServerLine> {
        self.servers.get(&self.id)
    }
}
