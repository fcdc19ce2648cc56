//! Reads the settings for TLS and Kerberos in a properties file of Apache's Java client (`zkCli.sh -client-configuration`).

use super::kerberos::DEFAULT_SERVICE;
use crate::output::say_error;
use std::collections::BTreeMap;
use std::path::Path;
use zebu_protocol::config::Secret;
use zebu_server::config_file::{ConfigError, Store, parse_properties};
use zebu_server::support::user_file::SizeLimit;
use zebu_server::tls::ClientTlsCfg;

/// Why the file can't be used.
#[derive(Debug, thiserror::Error)]
pub enum ClientConfigError {
    #[error(transparent)]
    File(#[from] ConfigError),
    #[error("zookeeper.{0} must be true or false")]
    NotAFlag(&'static str),
    #[error("zookeeper.ssl.trustStore.location must be set when zookeeper.client.secure=true")]
    NoTrustStore,
    #[error("{0} is not supported by this client; remove the line")]
    Unsupported(String),
}

/// What the file says.
#[derive(Default)]
pub struct ClientConfiguration {
    /// `None` unless the file turns TLS on.
    pub tls: Option<ClientTlsCfg>,
    /// The servers' Kerberos principal, in the form of `--server-principal`.
    pub server_principal: Option<String>,
}

/// The entries that have not been read yet.
struct Properties(BTreeMap<String, String>);

impl Properties {
    fn take(&mut self, key: &str) -> Option<String> {
        self.0.remove(&format!("zookeeper.{key}"))
    }

    fn flag(&mut self, key: &'static str, default: bool) -> Result<bool, ClientConfigError> {
        let text = self.take(key).map(|text| text.to_ascii_lowercase());
        text.map_or(Ok(default), |text| text.parse().map_err(|_| ClientConfigError::NotAFlag(key)))
    }

    fn server_principal(&mut self) -> Option<String> {
        let service = self.take("sasl.client.username");
        let principal = self.take("server.principal").or(service);
        let Some(realm) = self.take("server.realm") else { return principal };

        let principal = principal.unwrap_or_else(|| DEFAULT_SERVICE.into());
        if principal.contains('@') { Some(principal) } else { Some(format!("{principal}@{realm}")) }
    }

    fn store(&mut self, key: &str) -> Result<Option<Store>, ConfigError> {
        // The content of the file shows its type.
        self.take(&format!("{key}.type"));
        let mut password = self.take(&format!("{key}.password"));
        if let Some(file) = self.take(&format!("{key}.passwordPath")) {
            password = Some(String::from_utf8_lossy(&bytes_of(file.as_ref())?).trim_end_matches(['\r', '\n']).into());
        }
        let password = password.filter(|text| !text.is_empty()).map(|text| Secret::new(text.as_str()));
        Ok(self.take(&format!("{key}.location")).map(|file| Store { password_file: None, file: file.into(), password }))
    }
}

fn bytes_of(file: &Path) -> Result<Vec<u8>, ConfigError> {
    SizeLimit::SETTINGS.read(file).map_err(|error| ConfigError::Unreadable { file: file.into(), error })
}

/// Reads the file. Prints a warning for each key without an effect.
///
/// # Errors
/// The file is not valid, or asks for protection that this client doesn't have.
pub fn read(file: &Path) -> Result<ClientConfiguration, ClientConfigError> {
    let entries = parse_properties(file, &bytes_of(file)?)?;
    let mut properties = Properties(entries.into_iter().map(|entry| (entry.key, entry.value)).collect());
    let secure = properties.flag("client.secure", false)?;
    let check_names = properties.flag("ssl.hostnameVerification", true)?;
    let (ca, key) = (properties.store("ssl.trustStore")?, properties.store("ssl.keyStore")?);
    let server_principal = properties.server_principal();
    // Java needs Netty for TLS.
    properties.take("clientCnxnSocket");
    for (key, value) in properties.0 {
        if (key.contains("ssl.") || key.contains("secure")) && !value.eq_ignore_ascii_case("false") {
            return Err(ClientConfigError::Unsupported(key));
        }
        say_error!("{}: {key} is ignored", file.display());
    }

    let tls = if secure {
        let ca = ca.ok_or(ClientConfigError::NoTrustStore)?;
        Some(ClientTlsCfg { ca, identity: key.map(|store| (store.clone(), store)), check_names })
    } else {
        None
    };
    Ok(ClientConfiguration { tls, server_principal })
}
