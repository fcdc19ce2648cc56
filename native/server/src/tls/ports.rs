//! The certificates of all ports of a server.

#[cfg(not(feature = "tls"))]
use super::disabled::Tls;
#[cfg(feature = "tls")]
use super::endpoint::Tls;
use super::error::TlsError;
use super::status::{CertificateUsage, Expiry, Problem};
use crate::config_file::{TlsCfg, ZooCfg};

/// The TLS state of each port. A field is `None` if its port has no TLS.
#[derive(Default)]
pub struct PortTls {
    pub client: Option<Tls>,
    pub quorum: Option<Tls>,
    pub admin: Option<Tls>,
    pub metrics: Option<Tls>,
}

impl PortTls {
    /// Reads the files, and logs why peers would refuse a certificate.
    ///
    /// # Errors
    /// See [`TlsError`].
    pub fn load(cfg: &ZooCfg) -> Result<PortTls, TlsError> {
        let [client, quorum, admin, metrics] =
            settings(cfg).map(|port| port.map(|(cfg, usage)| Tls::new(cfg, usage)).transpose());
        Ok(PortTls { client: client?, quorum: quorum?, admin: admin?, metrics: metrics? })
    }

    /// For each port with TLS: why its files can't be read, or why peers would refuse them.
    pub fn check(cfg: &ZooCfg) -> impl Iterator<Item = Result<Vec<Problem>, TlsError>> {
        settings(cfg).into_iter().flatten().map(|(cfg, usage)| Tls::check(cfg, usage))
    }

    /// Like [`PortTls::check`], and a standalone server's certificate must also do for the ports between servers. The
    /// commands connect with the same trust store, and the server may become a member.
    pub fn check_strictly(cfg: &ZooCfg) -> impl Iterator<Item = Result<Vec<Problem>, TlsError>> {
        let unused = if cfg.standalone { cfg.quorum_security.tls.as_ref() } else { None };
        // Its future name is unknown, and this one fits every certificate.
        let as_member = unused.map(|tls| Tls::check(tls, CertificateUsage::Member { host: "0.0.0.0".into() }));
        PortTls::check(cfg).chain(as_member)
    }

    /// When the files in use expire, by the name of their port.
    pub fn expiries(&self) -> impl Iterator<Item = (&'static str, Expiry)> {
        [("client", &self.client), ("quorum", &self.quorum), ("admin", &self.admin), ("metrics", &self.metrics)]
            .into_iter()
            .filter_map(|(name, tls)| Some((name, tls.as_ref()?.expiry())))
    }
}

/// The settings of the ports, in the order of the fields of [`PortTls`].
fn settings(cfg: &ZooCfg) -> [Option<(&TlsCfg, CertificateUsage)>; 4] {
    let client = cfg.secure.as_ref().map(|secure| (&secure.tls, CertificateUsage::Server));
    let quorum = match (&cfg.quorum_security.tls, cfg.own_line()) {
        (Some(tls), Some(own)) if !cfg.standalone => Some((tls, CertificateUsage::Member { host: own.host.clone() })),
        _ => None,
    };
    let admin = cfg.admin_https.as_ref().map(|https| (&https.tls, CertificateUsage::Server));
    let metrics = match &cfg.metrics_https {
        Some(https) if cfg.prometheus.is_some() => Some((&https.tls, CertificateUsage::Server)),
        _ => None,
    };
    [client, quorum, admin, metrics]
}
