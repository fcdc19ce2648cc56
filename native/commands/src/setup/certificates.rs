//! Gets a key and a certificate for a server: from the ensemble's authority, or from the operator's files.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use zebu_server::config_file::{Store, ZooCfg};
use zebu_server::tls::{Authority, Holder, PortTls, Severity, TlsError, inspect};

/// How long a certificate is valid by default.
pub const DAYS: u16 = 730;

/// The commands on a server's own host may connect by these names.
const LOCAL_NAMES: [&str; 2] = ["localhost", "127.0.0.1"];

/// The longest host name that DNS allows.
const MAX_HOST_NAME: usize = 253;

/// Where the certificate of a server comes from.
#[derive(Debug, Default, clap::Args)]
#[command(next_help_heading = "Certificate of this server")]
pub struct CertificateFlags {
    /// Another name or address by which clients reach this server, for its certificate. Can be repeated.
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = host_name, conflicts_with = "cert")]
    pub host_name: Vec<String>,
    /// Use this certificate instead of making one (PEM with its chain, PKCS12 or JKS). It needs the host's name, and
    /// the usages serverAuth and clientAuth.
    #[arg(long, value_name = "FILE")]
    pub cert: Option<PathBuf>,
    /// Private key of that certificate, if it isn't in the --cert file.
    #[arg(long, value_name = "FILE", requires = "cert")]
    key: Option<PathBuf>,
    /// File with the password of that key. The server's copy has no password.
    #[arg(long, value_name = "FILE", requires = "cert")]
    key_password_file: Option<PathBuf>,
}

impl CertificateFlags {
    /// The operator's key and certificate as one PEM file, if they were given.
    ///
    /// # Errors
    /// A file can't be read, or lacks its part.
    pub fn own_key_store(&self) -> Result<Option<String>, TlsError> {
        let Some(cert) = &self.cert else { return Ok(None) };
        let store =
            |file: &Path| Store { password_file: self.key_password_file.clone(), ..Store::without_password(file) };
        let pem = inspect::as_pem(&store(cert), &store(self.key.as_deref().unwrap_or(cert)))?;
        Ok(Some(pem.key_store()))
    }

    /// Makes a key and a certificate as one PEM file. The first of the names is its subject.
    ///
    /// # Errors
    /// A name is not valid.
    pub fn issue(&self, authority: &Authority, names: Vec<String>, days: u16) -> Result<String, TlsError> {
        let mut hosts: Vec<String> = Vec::new();
        for name in names.into_iter().chain(self.host_name.clone()).chain(LOCAL_NAMES.map(String::from)) {
            if !hosts.iter().any(|known| known.eq_ignore_ascii_case(&name)) {
                hosts.push(name);
            }
        }
        let subject = hosts.first().map_or(LOCAL_NAMES[0], String::as_str);
        Ok(authority.issue(subject, Holder::Server(&hosts), days)?.key_store())
    }
}

fn host_name(text: &str) -> Result<String, &'static str> {
    let name = text.trim().trim_matches(['[', ']']);
    let is_name = name.chars().all(|c| c.is_ascii_alphanumeric() || ".-_*".contains(c));
    if name.parse::<IpAddr>().is_ok() || (is_name && (1..=MAX_HOST_NAME).contains(&name.len())) {
        Ok(name.into())
    } else {
        Err("expected a host name or an IP address, without a port")
    }
}

/// What the peers of a server would think of its certificates.
#[derive(Debug, Default)]
pub struct Trial {
    /// Why they would refuse one.
    pub errors: Vec<String>,
    /// Why some might.
    pub warnings: Vec<String>,
}

impl Trial {
    /// Tries the files that this configuration names.
    pub fn of(cfg: &ZooCfg) -> Trial {
        let mut trial = Trial::default();
        for port in PortTls::check_strictly(cfg) {
            match port {
                Ok(problems) => problems.into_iter().for_each(|problem| trial.add(problem.severity, problem.text)),
                Err(error) => trial.add(Severity::Invalid, error.to_string()),
            }
        }
        trial
    }

    fn add(&mut self, severity: Severity, text: String) {
        let list = if severity == Severity::Doubtful { &mut self.warnings } else { &mut self.errors };
        // Several ports use the same file.
        if !list.contains(&text) {
            list.push(text);
        }
    }

    /// Names the file that the operator knows instead of the copy that was tried.
    pub fn renamed(self, tried: &Path, known: &Path) -> Trial {
        let rename = |text: String| text.replace(&tried.display().to_string(), &known.display().to_string());
        Trial {
            errors: self.errors.into_iter().map(rename).collect(),
            warnings: self.warnings.into_iter().map(rename).collect(),
        }
    }
}
