//! Why files give no deployment.

use zebu_config_file::dynamic::BEFORE_QUOTE;
use zebu_config_file::error::ConfigError;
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
    /// A server would refuse the file with this message.
    #[error("{0}")]
    Invalid(String),
    /// The configuration can't be simulated.
    #[error(transparent)]
    Deployment(#[from] DeploymentError),
}

impl From<ConfigError> for ImportError {
    fn from(error: ConfigError) -> ImportError {
        ImportError::Invalid(match error {
            ConfigError::Value { file, line, key, allowed, .. } => {
                format!("{}, line {line}: {} must be {allowed}", file.display(), shown_key(&key))
            }
            ConfigError::Syntax { file, line, what } => {
                format!("{}, line {line}: {}", file.display(), what.split(BEFORE_QUOTE).next().unwrap_or_default())
            }
            other => other.to_string(),
        })
    }
}

/// A known key for a message. After the prefix of a member's key, any text can follow.
pub(super) fn shown_key(key: &str) -> String {
    let has_text = |prefix: &&str| bare(key).strip_prefix(prefix).is_some_and(|rest| rest.parse::<u8>().is_err());
    PREFIXES.into_iter().find(has_text).map_or_else(|| key.into(), |prefix| format!("{prefix}N"))
}
