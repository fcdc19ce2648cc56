//! Certificates for the servers and clients of one ensemble.

use crate::tls::{Authority, Holder};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// Nobody renews these certificates.
const DAYS: u16 = 3650;

/// The PEM files with which a client connects over TLS. They are deleted with their ensemble.
#[derive(Debug)]
pub struct TlsFiles {
    folder: TempDir,
}

impl TlsFiles {
    /// The certificate of the authority that has signed those of the servers and the client.
    pub fn ca(&self) -> PathBuf {
        self.folder.path().join("ca.pem")
    }

    /// The client's certificate. Its subject is `CN=client`.
    pub fn cert(&self) -> PathBuf {
        self.folder.path().join("client.crt")
    }

    /// The client's private key, without a password.
    pub fn key(&self) -> PathBuf {
        self.folder.path().join("client.key")
    }

    /// The client's key and certificate in one file, as the Java client takes them.
    pub fn key_store(&self) -> PathBuf {
        self.folder.path().join("client.pem")
    }

    pub(super) fn server_key_store(&self) -> PathBuf {
        self.folder.path().join("server.pem")
    }

    pub(super) fn create(parent: &Path) -> io::Result<TlsFiles> {
        if !cfg!(feature = "tls") {
            return Err(io::Error::new(
                io::ErrorKind::Unsupported,
                "this build has no TLS; build it with the feature `tls`",
            ));
        }
        let (authority, own) = Authority::create().map_err(io::Error::other)?;
        let hosts = ["127.0.0.1", "localhost"].map(String::from);
        let issue = |name| authority.issue(name, Holder::Server(&hosts), DAYS).map_err(io::Error::other);
        // Tests may use the client's certificate for a mock of a server.
        let (server, client) = (issue("server")?, issue("client")?);

        let files = TlsFiles { folder: TempDir::with_prefix_in("zebu-tls-", parent)? };
        for (file, text) in [
            (files.ca(), own.certificate),
            (files.server_key_store(), server.key_store()),
            (files.key_store(), client.key_store()),
            (files.cert(), client.certificate),
            (files.key(), client.key),
        ] {
            crate::support::files::data_options().create_new(true).open(file)?.write_all(text.as_bytes())?;
        }
        Ok(files)
    }
}
