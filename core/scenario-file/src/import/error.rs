//! Why files give no deployment.

use zebu_config_file::dynamic::BEFORE_QUOTE;
use zebu_config_file::error::{Allowed, ConfigError};
use zebu_config_file::keys::bare;
use zebu_config_file::members::PREFIXES;
use zebu_core::sim::deployment::DeploymentError;

/// Why files give no deployment. It never quotes them, since a password can end up in any line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ImportError {
    /// The members are in a file that wasn't given.
    #[error("the servers are listed in the file that dynamicConfigFile names; add that file")]
    NeedsDynamicFile,
    /// No file has a key of `zoo.cfg`.
    #[error("this is not a zoo.cfg: it has no line such as tickTime=2000 or server.1=zk1:2888:3888")]
    NotAConfiguration,
    /// It is unclear which file is meant.
    #[error("there are several configurations; use one zoo.cfg, and its dynamic file if it names one")]
    SeveralConfigurations,
    /// A file exceeds a limit.
    #[error("the file is too large for a zoo.cfg; the limits are 1 MB and 5000 settings")]
    TooLarge,
    /// A server would refuse the file for this reason.
    #[error(transparent)]
    Invalid(Invalid),
    /// The configuration can't be simulated.
    #[error(transparent)]
    Deployment(#[from] DeploymentError),
}

/// Why a server would refuse a file. The texts are English.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Invalid {
    #[error("{file}, line {line}: {key} must be {allowed}")]
    Value { file: String, line: usize, key: String, allowed: Allowed },
    #[error("{file}, line {line}: {what}")]
    Line { file: String, line: usize, what: String },
    #[error("{file}: {key} is missing: {what}")]
    Missing { file: String, key: String, what: String },
    #[error("{0}")]
    Other(String),
}

impl From<ConfigError> for ImportError {
    fn from(error: ConfigError) -> ImportError {
        ImportError::Invalid(match error {
            ConfigError::Value { file, line, key, allowed, .. } => {
                Invalid::Value { file: file.display().to_string(), line, key: shown_key(&key), allowed }
            }
            ConfigError::Syntax { file, line, what } => {
                let what = what.split(BEFORE_QUOTE).next().unwrap_or_default().into();
                Invalid::Line { file: file.display().to_string(), line, what }
            }
            ConfigError::Missing { file, key, what } => {
                Invalid::Missing { file: file.display().to_string(), key, what }
            }
            other => Invalid::Other(other.to_string()),
        })
    }
}

/// A known key for a message. After the prefix of a member's key, any text can follow.
pub(super) fn shown_key(key: &str) -> String {
    let has_text = |prefix: &&str| bare(key).strip_prefix(prefix).is_some_and(|rest| rest.parse::<u8>().is_err());
    PREFIXES.into_iter().find(has_text).map_or_else(|| key.into(), |prefix| format!("{prefix}N"))
}
