//! The supported cipher suites.

use super::error::TlsError;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};

/// The cipher suites with these names, as used in Java. All safe ones if `names` is empty.
pub fn provider(names: &[String]) -> Result<CryptoProvider, TlsError> {
    let mut provider = ring::default_provider();
    if names.is_empty() {
        return Ok(provider);
    }
    let all = std::mem::take(&mut provider.cipher_suites);
    let java = |suite: &tokio_rustls::rustls::SupportedCipherSuite| {
        format!("{:?}", suite.suite()).replacen("TLS13_", "TLS_", 1)
    };
    for name in names {
        match all.iter().find(|suite| java(suite) == *name) {
            Some(suite) => provider.cipher_suites.push(*suite),
            None => {
                let known: Vec<_> = all.iter().map(java).collect();
                let what = format!("{name} is not supported; supported values: {}", known.join(", "));
                return Err(TlsError::Setting { key: "ssl.ciphersuites", what });
            }
        }
    }
    Ok(provider)
}
