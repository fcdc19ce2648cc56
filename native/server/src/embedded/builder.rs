//! Writes the configuration of a local ensemble.

use super::ensemble::{Ensemble, LocalMember};
use super::error::Error;
use super::tls_files::TlsFiles;
use crate::config_file::SessionSecrets;
use crate::support::files;
use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::PathBuf;
use std::{env, fs, io};

/// Each server takes threads and connections of this one process.
const MAX_SERVERS: usize = 15;

/// The settings that every local ensemble begins with. `maxClientCnxns` is 0, since tests connect from one address. The
/// AdminServer is off, since several servers can't share its default port.
const DEFAULTS: [(&str, &str); 9] = [
    ("tickTime", "2000"),
    ("initLimit", "10"),
    ("syncLimit", "5"),
    ("maxClientCnxns", "0"),
    ("admin.enableServer", "false"),
    ("4lw.commands.whitelist", "*"),
    ("preAllocSize", "1024"),
    ("clientThreads", "1"),
    // An application must also work with Apache's servers, which close all connections at each election.
    ("keepClients", "false"),
];

const SECRET_KEY: &str = "sessionSecretFile";

/// The keys that the user can't set, besides `server.N`. They must differ between the servers, or match the chosen
/// ports.
const RESERVED: [&str; 5] = ["dataDir", "dataLogDir", "clientPort", "clientPortAddress", "dynamicConfigFile"];

/// The further keys that the user can't set if the ensemble has TLS.
const RESERVED_FOR_TLS: [&str; 2] = ["secureClientPort", "secureClientPortAddress"];

impl Ensemble {
    /// Starts this many voters, and returns when they serve clients. [`EnsembleBuilder`] has more options.
    pub fn start(voters: usize) -> Result<Ensemble, Error> {
        EnsembleBuilder::new(voters).start()
    }
}

/// Describes an [`Ensemble`] with observers or other settings.
///
/// ```
/// let ensemble = zebu_server::EnsembleBuilder::new(3).observers(1).setting("extendedTypesEnabled", true).start()?;
/// assert_eq!(ensemble.addresses().len(), 4);
/// # Ok::<(), zebu_server::Error>(())
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct EnsembleBuilder {
    voters: usize,
    observers: usize,
    has_tls: bool,
    folder: PathBuf,
    settings: BTreeMap<String, String>,
}

impl EnsembleBuilder {
    /// An ensemble of this many voters. One voter without observers is a standalone server.
    pub fn new(voters: usize) -> EnsembleBuilder {
        let settings = DEFAULTS.map(|(key, value)| (key.into(), value.into())).into();
        EnsembleBuilder { voters, observers: 0, has_tls: false, folder: env::temp_dir(), settings }
    }

    /// Adds observers. Their ids follow those of the voters.
    pub fn observers(self, observers: usize) -> EnsembleBuilder {
        EnsembleBuilder { observers, ..self }
    }

    /// Gives each server a second client port with TLS, and makes certificates. This needs the feature `tls`.
    ///
    /// See [`Ensemble::secure_addresses`] and [`Ensemble::tls_files`].
    pub fn tls(self) -> EnsembleBuilder {
        EnsembleBuilder { has_tls: true, ..self }
    }

    /// Puts the servers' folders into this existing folder instead of the temporary directory.
    pub fn in_folder(self, folder: impl Into<PathBuf>) -> EnsembleBuilder {
        EnsembleBuilder { folder: folder.into(), ..self }
    }

    /// Sets a key of `zoo.cfg` on all servers. The value needs no escaping.
    pub fn setting(mut self, key: &str, value: impl ToString) -> EnsembleBuilder {
        self.settings.insert(key.trim().into(), value.to_string());
        self
    }

    /// Starts all servers, and returns when they serve clients.
    pub fn start(mut self) -> Result<Ensemble, Error> {
        let size = self.voters.saturating_add(self.observers);
        if self.voters == 0 || size > MAX_SERVERS {
            return Err(Error::Size { most: MAX_SERVERS });
        }
        if let Some(key) = self.settings.keys().find(|key| self.is_reserved(key)) {
            return Err(Error::ReservedSetting(key.clone()));
        }

        let members =
            (0..size).map(|_| LocalMember::new(&self.folder, self.has_tls)).collect::<io::Result<Vec<_>>>()?;
        let tls = if self.has_tls { Some(TlsFiles::create(&self.folder)?) } else { None };
        if let Some(files) = &tls {
            self.use_certificates(files);
        }

        let secret = if self.settings.contains_key(SECRET_KEY) { None } else { Some(new_secret()?) };
        let shared = self.shared_lines(&members);
        for (id, member) in (1..).zip(&members) {
            write_config(id, member, &shared, secret.as_deref())?;
        }
        Ensemble::launch(members, tls)
    }

    fn is_reserved(&self, key: &str) -> bool {
        RESERVED.contains(&key) || key.starts_with("server.") || (self.has_tls && RESERVED_FOR_TLS.contains(&key))
    }

    /// Sets the key stores and trust stores to the generated files. Stores that the user has set are kept.
    fn use_certificates(&mut self, files: &TlsFiles) {
        let between_servers = self.settings.get("sslQuorum").is_some_and(|value| value.eq_ignore_ascii_case("true"));
        let prefixes: &[&str] = if between_servers { &["ssl", "ssl.quorum"] } else { &["ssl"] };
        for prefix in prefixes {
            for (store, file) in [("keyStore", files.server_key_store()), ("trustStore", files.ca())] {
                let key = format!("{prefix}.{store}.location");
                self.settings.entry(key).or_insert_with(|| file.to_string_lossy().into());
            }
        }
    }

    /// The part of `zoo.cfg` that is equal on all servers.
    fn shared_lines(mut self, members: &[LocalMember]) -> String {
        if members.len() > 1 {
            self.settings.entry("standaloneEnabled".into()).or_insert_with(|| "false".into());
        }

        for (id, member) in (1..).zip(members) {
            let kind = if id <= self.voters { "participant" } else { "observer" };
            let quorum = member.quorum.address();
            let election_port = member.election.address().port();
            let client = member.client.address();
            self.settings.insert(format!("server.{id}"), format!("{quorum}:{election_port}:{kind};{client}"));
        }
        self.settings.iter().map(|(key, value)| line(key, value)).collect()
    }
}

/// A test may add a member that lacks it.
fn new_secret() -> io::Result<String> {
    SessionSecrets::generate_default().map_err(io::Error::other)
}

/// Writes `myid`, `zoo.cfg` and the session secret.
fn write_config(id: usize, member: &LocalMember, shared_lines: &str, secret: Option<&str>) -> io::Result<()> {
    let folder = member.folder.path();
    fs::write(folder.join("myid"), format!("{id}\n"))?;

    let mut text = line("dataDir", &folder.to_string_lossy()) + shared_lines;
    if let Some(secret) = secret {
        let file = folder.join("session-secret");
        files::data_options().create_new(true).open(&file)?.write_all(secret.as_bytes())?;
        text += &line(SECRET_KEY, &file.to_string_lossy());
    }
    if let Some(secure) = &member.secure {
        let address = secure.address();
        text += &line("secureClientPortAddress", &address.ip().to_string());
        text += &line("secureClientPort", &address.port().to_string());
    }
    files::data_options().create_new(true).open(folder.join("zoo.cfg"))?.write_all(text.as_bytes())
}

fn line(key: &str, value: &str) -> String {
    format!("{key}={value}").replace('\\', r"\\").replace('\n', r"\n").replace('\r', r"\r") + "\n"
}
