//! The supported cipher suites.

use super::error::TlsError;
use crate::config_file::TlsCfg;
use tokio_rustls::rustls::SupportedCipherSuite;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
use tracing::warn;

/// The configured cipher suites, or all safe ones. Lists for Java often include old suites, which are left out.
///
/// # Errors
/// None of the configured suites is supported.
pub fn provider(cfg: &TlsCfg) -> Result<CryptoProvider, TlsError> {
    let mut provider = ring::default_provider();
    if cfg.cipher_suites.is_empty() {
        return Ok(provider);
    }
    let all = std::mem::take(&mut provider.cipher_suites);
    let java = |suite: &SupportedCipherSuite| format!("{:?}", suite.suite()).replacen("TLS13_", "TLS_", 1);
    let mut left_out = Vec::new();
    for name in &cfg.cipher_suites {
        match all.iter().find(|suite| java(suite) == *name) {
            Some(suite) => provider.cipher_suites.push(*suite),
            None => left_out.push(name.as_str()),
        }
    }
    let (key, left_out) = (format!("{}.ciphersuites", cfg.prefix), left_out.join(", "));
    let names = |suites: &[SupportedCipherSuite]| suites.iter().map(java).collect::<Vec<_>>().join(", ");
    if provider.cipher_suites.is_empty() {
        let what = format!("none of these cipher suites is supported: {left_out}; supported values: {}", names(&all));
        return Err(TlsError::Setting { key, what });
    }
    if !left_out.is_empty() {
        warn!(
            "{key}: ignoring values that are not supported: {left_out}; using only {}",
            names(&provider.cipher_suites)
        );
    }
    Ok(provider)
}
