//! Replaces TLS in a build without the feature `tls`. Settings that need TLS are refused, so these types have no values.

use super::client_cfg::{ClientTlsCfg, OwnServer};
use super::error::TlsError;
use super::issued::{CertifiedKey, Holder};
use super::status::{CertificateUsage, Expiry, Problem};
use crate::config_file::{Store, TlsCfg};
use bytes::BytesMut;
use std::io;
use std::path::Path;
use tokio::net::TcpStream;

/// Would be a connection after its handshake.
pub type TlsStream = TcpStream;

/// There are no errors of a TLS library to explain.
pub fn explain(error: io::Error) -> io::Error {
    error
}

/// There are no records.
pub fn record_per_packet(stream: TlsStream) -> TlsStream {
    stream
}

/// Would accept TLS connections.
#[derive(Clone)]
pub enum Tls {}

impl Tls {
    pub fn new(_: &TlsCfg, _: CertificateUsage) -> Result<Tls, TlsError> {
        Err(TlsError::Disabled)
    }

    pub(super) fn expiry(&self) -> Expiry {
        match *self {}
    }

    pub(super) fn check(_: &TlsCfg, _: CertificateUsage) -> Result<Vec<Problem>, TlsError> {
        Err(TlsError::Disabled)
    }

    pub async fn connect(&self, _: &str, _: TcpStream) -> io::Result<TlsStream> {
        match *self {}
    }

    pub async fn accept(&self, _: TcpStream) -> io::Result<(TcpStream, Option<String>)> {
        match *self {}
    }
}

/// Would open TLS connections.
#[derive(Clone, Debug)]
pub enum ClientTls {}

impl ClientTls {
    pub fn new(_: &ClientTlsCfg) -> Result<ClientTls, TlsError> {
        Err(TlsError::Disabled)
    }

    pub fn set_own_server(&mut self, _: OwnServer) {
        match *self {}
    }

    pub fn with_key_store(&self, _: &Store, _: bool) -> Result<ClientTls, TlsError> {
        match *self {}
    }

    pub fn forget_identity(&mut self) {
        match *self {}
    }

    pub fn problem(&self) -> Option<Problem> {
        match *self {}
    }

    pub async fn connect(&self, _: &str, _: TcpStream) -> io::Result<TcpStream> {
        match *self {}
    }

    pub fn codec(&self, _: &str) -> io::Result<TlsCodec> {
        match *self {}
    }
}

/// Would encrypt and decrypt the bytes of a connection.
#[derive(Debug)]
pub enum TlsCodec {}

impl TlsCodec {
    pub fn encrypt(&mut self, _: &[u8], _: &mut BytesMut) -> io::Result<()> {
        match *self {}
    }

    pub fn decrypt(&mut self, _: &[u8], _: &mut BytesMut) -> io::Result<()> {
        match *self {}
    }
}

/// Would sign certificates.
#[derive(Debug)]
pub enum Authority {}

impl Authority {
    pub fn create() -> Result<(Authority, CertifiedKey), TlsError> {
        Err(TlsError::Disabled)
    }

    pub fn load(_: &Path, _: &Path) -> Result<Authority, TlsError> {
        Err(TlsError::Disabled)
    }

    pub fn issue(&self, _: &str, _: Holder<'_>, _: u16) -> Result<CertifiedKey, TlsError> {
        match *self {}
    }
}

/// Would read stores.
pub mod inspect {
    use crate::config_file::Store;
    use crate::tls::error::TlsError;
    use crate::tls::issued::{CertificateSummary, CertifiedKey};

    pub fn own_certificate(_: &Store) -> Result<CertificateSummary, TlsError> {
        Err(TlsError::Disabled)
    }

    pub fn trusted_certificates(_: &Store) -> Result<Vec<CertificateSummary>, TlsError> {
        Err(TlsError::Disabled)
    }

    pub fn as_pem(_: &Store, _: &Store) -> Result<CertifiedKey, TlsError> {
        Err(TlsError::Disabled)
    }
}
