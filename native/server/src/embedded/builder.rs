//! Writes the configuration of a local ensemble.

use super::ensemble::{Ensemble, Member};
use super::error::Error;
use crate::support::files;
use std::collections::BTreeMap;
use std::io::Write as _;
use std::{fs, io};

/// Each server takes threads and connections of this one process.
const MAX_SERVERS: usize = 15;

/// Tests connect from one address, and several AdminServers can't share the default port.
const DEFAULTS: [(&str, &str); 8] = [
    ("tickTime", "2000"),
    ("initLimit", "10"),
    ("syncLimit", "5"),
    ("maxClientCnxns", "0"),
    ("admin.enableServer", "false"),
    ("4lw.commands.whitelist", "*"),
    ("preAllocSize", "1024"),
    ("clientThreads", "1"),
];

/// Besides `server.N`, these must differ between the servers or match the ports.
const RESERVED: [&str; 5] = ["dataDir", "dataLogDir", "clientPort", "clientPortAddress", "dynamicConfigFile"];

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
    settings: BTreeMap<String, String>,
}

impl EnsembleBuilder {
    /// An ensemble of this many voters. One voter without observers is a standalone server.
    pub fn new(voters: usize) -> EnsembleBuilder {
        let settings = DEFAULTS.map(|(key, value)| (key.into(), value.into())).into();
        EnsembleBuilder { voters, observers: 0, settings }
    }

    /// Adds observers. Their ids follow those of the voters.
    pub fn observers(self, observers: usize) -> EnsembleBuilder {
        EnsembleBuilder { observers, ..self }
    }

    /// Sets a key of `zoo.cfg` on all servers. The value needs no escaping.
    pub fn setting(mut self, key: &str, value: impl ToString) -> EnsembleBuilder {
        self.settings.insert(key.trim().into(), value.to_string());
        self
    }

    /// Starts all servers, and returns when they serve clients.
    pub fn start(self) -> Result<Ensemble, Error> {
        let size = self.voters.saturating_add(self.observers);
        if self.voters == 0 || size > MAX_SERVERS {
            return Err(Error::Size { most: MAX_SERVERS });
        }
        if let Some(key) = self.settings.keys().find(|key| RESERVED.contains(&&key[..]) || key.starts_with("server.")) {
            return Err(Error::ReservedSetting(key.clone()));
        }

        let members = (0..size).map(|_| Member::new()).collect::<io::Result<Vec<_>>>()?;
        let shared = self.shared_lines(&members);
        for (id, member) in (1..).zip(&members) {
            let folder = member.folder.path();
            fs::write(folder.join("myid"), format!("{id}\n"))?;
            let text = line("dataDir", &folder.to_string_lossy()) + &shared;
            files::data_options().create_new(true).open(folder.join("zoo.cfg"))?.write_all(text.as_bytes())?;
        }
        Ensemble::launch(members)
    }

    /// The part of `zoo.cfg` that is equal on all servers.
    fn shared_lines(mut self, members: &[Member]) -> String {
        if members.len() > 1 {
            self.settings.entry("standaloneEnabled".into()).or_insert_with(|| "false".into());
        }

        for (id, member) in (1..).zip(members) {
            let kind = if id <= self.voters { "participant" } else { "observer" };
            let (quorum, election) = (member.quorum.address(), member.election.address().port());
            self.settings
                .insert(format!("server.{id}"), format!("{quorum}:{election}:{kind};{}", member.client.address()));
        }
        self.settings.iter().map(|(key, value)| line(key, value)).collect()
    }
}

fn line(key: &str, value: &str) -> String {
    format!("{key}={value}").replace('\\', r"\\").replace('\n', r"\n").replace('\r', r"\r") + "\n"
}
