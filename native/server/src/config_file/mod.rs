//! Reads `zoo.cfg`, the configuration file of Apache's server.
//!
//! A wrong value is an error that names the file, the line, the key, the value and what is allowed. Java properties
//! from Apache's start scripts become entries like those of the file. Unknown keys become warnings for the log.
//!
//! The syntax, the members and the timeouts are in [`zebu_config_file`], which the lab uses too.

mod apache_keys;
mod auth_to_local;
mod charset;
mod data_dirs;
mod edit;
#[cfg(test)]
mod empty_value_tests;
mod endpoints;
mod https;
mod identity;
mod jaas;
mod java;
mod jmx;
pub mod join_file;
mod kerberos;
mod keys;
mod limits;
mod literals;
pub(crate) mod log_dir;
#[cfg(test)]
mod manual_tests;
mod members;
mod membership;
mod observation;
mod operation;
mod parse;
mod protections;
mod quorum_security;
mod recording;
mod review;
#[cfg(test)]
mod review_tests;
mod security;
mod service;
mod session_secret;
mod settings;
mod shell;
mod storage;
#[cfg(test)]
mod switch_tests;
mod system_properties;
#[cfg(test)]
mod tests;
mod text;
mod tls;
mod verdict;
mod way_back;
pub mod words;
mod zoo_cfg;

pub use auth_to_local::AuthToLocal;
pub use charset::is_known_charset;
pub use data_dirs::DataDirs;
pub use edit::{ConfigText, escape};
pub use endpoints::{AdminTls, Endpoint, Endpoints, Stores};
pub use error::ConfigError;
pub use jaas::{login, path as jaas_path, users_in};
pub use java::{JavaArgs, JavaSettings, environment};
pub use kerberos::{KerberosCfg, KeytabLogin, QuorumKerberos, TicketSource, ticket_source};
pub use limits::{ClientLimits, TokenRules};
pub use members::{MAX_ID, ServerLine, bracketed};
pub(crate) use membership::with_known_hosts;
pub use membership::{MembershipFiles, lines, reachable_lines};
pub use observation::{Admin, Prometheus, RestorePolicy};
pub use operation::AuditTarget;
pub use properties::parse as parse_properties;
pub use quorum_security::QuorumSasl;
pub use recording::RecordingCfg;
pub use review::{Review, warnings};
pub(crate) use session_secret::Fingerprint;
pub use session_secret::{SecretFileError, SessionSecrets};
pub use storage::{RecoveryCfg, StorageCfg};
pub use text::read as read_text;
pub use tls::{ClientAuth, SecureCfg, Store, TlsCfg};
pub use verdict::{JudgedSetting, SettingVerdict};
pub use way_back::way_back;
pub use zebu_config_file::properties;
pub use zoo_cfg::ZooCfg;

use crate::support::user_file::SizeLimit;
use std::path::{Path, PathBuf};
use zebu_config_file::{error, mistakes, origin, timeouts, usage};

/// The configuration file that `path` stands for: itself, or the `zoo.cfg` in it.
pub fn file_at(path: &Path) -> PathBuf {
    if path.is_dir() { path.join("zoo.cfg") } else { path.into() }
}

impl ZooCfg {
    /// Reads and checks `path`, which is `zoo.cfg` or its directory, the Java settings, and the file `myid`.
    ///
    /// # Errors
    /// `zoo.cfg` or a script can't be read, or has a syntax error. All other errors are in the review.
    pub fn review(path: &Path, args: &JavaArgs) -> Result<Review<ZooCfg>, ConfigError> {
        let file = file_at(path);
        let bytes =
            SizeLimit::SETTINGS.read(&file).map_err(|error| ConfigError::Unreadable { file: file.clone(), error })?;
        ZooCfg::review_bytes(&file, &bytes, JavaSettings::read(&file, args, java::environment())?)
    }

    /// Checks the content of a configuration file, with exactly these Java settings.
    ///
    /// # Errors
    /// It has a syntax error. All other errors are in the review.
    pub fn review_bytes(file: &Path, bytes: &[u8], java: JavaSettings) -> Result<Review<ZooCfg>, ConfigError> {
        let entries = properties::parse(file, bytes)?;
        let properties = system_properties::SystemProperties::new(&java.properties, &entries);
        Ok(review::run(file, entries, java, |entries, usage, id| parse::parse(file, &entries, &properties, usage, id)))
    }

    /// Reads `file` without Java settings. All warnings are in the remarks.
    pub fn load(file: &Path) -> Result<ZooCfg, ConfigError> {
        let bytes =
            SizeLimit::SETTINGS.read(file).map_err(|error| ConfigError::Unreadable { file: file.into(), error })?;
        ZooCfg::from_bytes(file, &bytes)
    }

    fn from_bytes(file: &Path, bytes: &[u8]) -> Result<ZooCfg, ConfigError> {
        let review = ZooCfg::review_bytes(file, bytes, JavaSettings::default())?;
        let mut cfg = review.result?;
        cfg.remarks.extend(warnings(file, &review.findings));
        Ok(cfg)
    }
}
