//! The keys for TLS on the HTTP ports.

use super::error::ConfigError;
use super::keys::Keys;
use super::tls::{Scope, TlsCfg, TlsKeys};
use std::path::Path;

/// TLS for the metrics.
#[derive(Clone, Debug)]
pub struct MetricsHttps {
    /// `metricsProvider.httpsPort`.
    pub port: u16,
    /// Whether `metricsProvider.httpPort` is set too. Otherwise there is no port without TLS.
    pub with_http: bool,
    /// `metricsProvider.ssl.*`.
    pub tls: TlsCfg,
}

/// Reads the settings for the metrics; `None` without `metricsProvider.httpsPort`.
///
/// # Errors
/// A value is wrong, or a store is missing.
pub fn metrics(file: &Path, keys: &mut Keys<'_>) -> Result<Option<MetricsHttps>, ConfigError> {
    let given = TlsKeys::read(file, keys, Scope::Metrics)?;
    let Some(port) = keys.number("metricsProvider.httpsPort", 1..=i64::from(u16::MAX))? else { return Ok(None) };
    let with_http = keys.find("metricsProvider.httpPort").is_some();
    Ok(Some(MetricsHttps { port: port as u16, with_http, tls: given.complete(keys)? }))
}
