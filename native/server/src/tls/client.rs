//! The client's side of TLS, for programs that connect to a server.

use super::certificate::{Host, Role};
use super::client_cfg::{ClientTlsCfg, OwnServer};
use super::codec::TlsCodec;
use super::endpoint::{TlsStream, established};
use super::error::TlsError;
use super::explain::explain;
use super::host_check::HostCheck;
use super::identity::Identity;
use super::key_limit::LimitedSocket;
use super::provider::Builders;
use super::status::Problem;
use super::store;
use super::trial::Trial;
use super::trust::{Trust, Verifier};
use crate::config_file::Store;
use std::io;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, ClientConnection};

/// Opens TLS connections.
#[derive(Clone)]
pub struct ClientTls {
    builders: Arc<Builders>,
    trust: Arc<Trust>,
    identity: Option<Arc<Identity>>,
    check_names: bool,
    own_server: Option<OwnServer>,
    /// The hosts in the certificate of `own_server`, if its key store could be read.
    own_hosts: Vec<Host>,
}

impl std::fmt::Debug for ClientTls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ClientTls")
    }
}

impl ClientTls {
    /// Reads the certificates and the key.
    ///
    /// # Errors
    /// See [`TlsError`].
    pub fn new(cfg: &ClientTlsCfg) -> Result<ClientTls, TlsError> {
        let builders = Arc::new(Builders::new(None)?);
        let trust = Arc::new(Trust::new(&cfg.ca.file, trusted_in(&cfg.ca)?, builders.provider())?);
        let identity = match &cfg.identity {
            None => None,
            Some((certificate, key)) => {
                let mut entry = store::key_entry(key)?;
                if certificate.file != key.file {
                    entry.chain = store::certificates(certificate)?;
                }
                Some(Arc::new(Identity::new(&certificate.file, entry, builders.provider())?))
            }
        };
        Ok(ClientTls {
            builders,
            trust,
            identity,
            check_names: cfg.check_names,
            own_server: None,
            own_hosts: Vec::new(),
        })
    }

    /// Names the server whose `zoo.cfg` the client has read.
    pub fn set_own_server(&mut self, server: OwnServer) {
        self.own_server = Some(server);
    }

    /// A copy with the key store of that server. The client shows its certificate unless it has one of its own. With
    /// `trusts_chain`, it also trusts the certificates in there, since a server's trust store may only know its clients.
    ///
    /// # Errors
    /// The store can't be used.
    pub fn with_key_store(&self, key_store: &Store, trusts_chain: bool) -> Result<ClientTls, TlsError> {
        let provider = self.builders.provider();
        let entry = store::key_entry(key_store)?;
        let mut tls = self.clone();
        if trusts_chain {
            let certificates = [&self.trust.certificates[..], &entry.chain].concat();
            tls.trust = Arc::new(Trust::new(&key_store.file, certificates, provider)?);
        }

        let identity = Identity::new(&key_store.file, entry, provider)?;
        tls.own_hosts.clone_from(&identity.certificate.hosts);
        tls.identity.get_or_insert(Arc::new(identity));
        Ok(tls)
    }

    /// Shows no certificate from now on.
    pub fn forget_identity(&mut self) {
        self.identity = None;
    }

    /// Why servers would refuse the client's certificate. This is no error, since a server may not ask for it.
    pub fn problem(&self) -> Option<Problem> {
        Trial { identity: self.identity.as_ref()?, builders: &self.builders }.with_strangers(Role::Client)
    }

    /// Performs the handshake with the server `host`.
    ///
    /// # Errors
    /// The server doesn't use TLS, or is not trusted ([`io::ErrorKind::InvalidData`]).
    pub async fn connect(&self, host: &str, stream: TcpStream) -> io::Result<TlsStream> {
        let (config, name) = self.config(host)?;
        let connected = TlsConnector::from(config).connect(name, LimitedSocket::new(stream)).await;
        match connected {
            Ok(stream) => Ok(established(stream.into())),
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                let why = "the server closed the connection during the TLS handshake; is this a TLS port?";
                Err(io::Error::new(error.kind(), why))
            }
            Err(error) => Err(explain(error)),
        }
    }

    /// Begins a connection to the server `host`, for a caller that reads and writes the socket itself.
    ///
    /// # Errors
    /// `host` is neither a host name nor an address.
    pub fn codec(&self, host: &str) -> io::Result<TlsCodec> {
        let (config, name) = self.config(host)?;
        Ok(TlsCodec::new(ClientConnection::new(config, name).map_err(io::Error::other)?))
    }

    fn config(&self, host: &str) -> io::Result<(Arc<ClientConfig>, ServerName<'static>)> {
        let name = ServerName::try_from(host.to_owned()).map_err(|e| io::Error::new(io::ErrorKind::InvalidData, e))?;
        let verifier = Verifier { trust: Trust::clone(&self.trust), host: self.host_check(host), is_mandatory: true };

        let builder = self.builders.client.clone().dangerous().with_custom_certificate_verifier(Arc::new(verifier));
        let config = match &self.identity {
            Some(identity) => builder.with_client_cert_resolver(identity.key.clone()),
            None => builder.with_no_client_auth(),
        };
        Ok((Arc::new(config), name))
    }

    fn host_check(&self, host: &str) -> Option<HostCheck> {
        let own = self.own_server.as_ref().filter(|own| own.host == host);
        if !self.check_names || own.is_some_and(|own| own.is_loopback) {
            return None;
        }

        let mut known = vec![Host::parse(host)];
        if own.is_some() {
            known.extend(self.own_hosts.iter().cloned());
        }
        Some(HostCheck { known, look_up: None, switch: "--insecure-no-hostname".into() })
    }
}

/// The certificates of a trust store. A key store stands for its chain.
fn trusted_in(store: &Store) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    store::certificates(store).or_else(|error| store::key_entry(store).map(|entry| entry.chain).map_err(|_| error))
}
