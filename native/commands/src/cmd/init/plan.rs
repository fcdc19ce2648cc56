//! The files of this server. They are made and tried before anything is written to its directories.

use super::args::InitArgs;
use super::error::InitError;
use super::own_member::{OwnMember, require_own_ports, set_ports};
use super::place::absolute;
use super::predecessor::Predecessor;
use crate::setup::certificates::{DAYS, Trial};
use crate::setup::files::{self, Readers};
use crate::setup::join_file::JoinFile;
use crate::setup::names;
use std::path::Path;
use tempfile::TempDir;
use zebu_server::config_file::{JavaArgs, ZooCfg};
use zebu_server::platform::usage;
use zebu_server::support::files::{FileError, folder_of};
use zebu_server::tls::Authority;

/// The keys without an option of this command, whose values two servers on one host can't share.
const UNSHARED_KEYS: [&str; 3] = ["recording.dir", "audit.file", "metricsProvider.httpPort"];

/// See the [module](self).
pub struct InitPlan {
    /// The shared settings and files, with what only this server has.
    pub setup: JoinFile,
    /// `None` for a standalone server.
    pub own: Option<OwnMember>,
    pub warnings: Vec<String>,
}

impl InitPlan {
    /// Makes the files of one server from what all of them share.
    pub fn new(args: &InitArgs, shared: JoinFile, predecessor: &Predecessor) -> Result<InitPlan, InitError> {
        let own = OwnMember::find(args, &shared)?;
        let mut plan = InitPlan { setup: shared, own, warnings: Vec::new() };
        predecessor.keep_ports(&mut plan.setup.settings);
        if !predecessor.has_ports() {
            require_own_ports(&plan.setup.settings, args, plan.own.as_ref())?;
        }
        set_ports(&mut plan.setup.settings, args, plan.own.as_ref())?;

        let is_first_of_several = plan.own.as_ref().is_some_and(|own| own.id.0 == 1 && !own.others.is_empty());
        if is_first_of_several && args.join.is_none() {
            let text = plan.setup.text();
            plan.setup.files.insert(names::JOIN_FILE.into(), text.into());
        }
        if let Some(file) = &args.session_secret_file {
            plan.setup.files.remove(names::SESSION_SECRET);
            plan.setup.settings.set("sessionSecretFile", &absolute(file)?.to_string_lossy());
        }
        plan.check_names();
        plan.check_neighbour();
        plan.check_audit_file();
        plan.check_kerberos();
        plan.add_key_store(args, predecessor)?;
        plan.warnings.extend(predecessor.lost_settings(&plan.setup));
        Ok(plan)
    }

    fn check_names(&mut self) {
        let Some(own) = &self.own else { return };
        self.warnings.extend(own.unknown_others());
        if own.has_local_name_only() {
            self.setup.settings.set("quorumListenOnAllIPs", "true");
            let host = &own.line.host;
            self.warnings.push(format!("{host} is a loopback address here, so the server listens on all addresses"));
        } else if self.setup.settings.get("quorumListenOnAllIPs") != Some("true") {
            self.warnings.extend(own.doubt());
        }
    }

    /// A join file has the settings of another server, which may be on the same host.
    fn check_neighbour(&mut self) {
        let Some(neighbour) = self.own.as_ref().and_then(OwnMember::neighbour) else { return };
        for key in UNSHARED_KEYS {
            if let Some(value) = self.setup.settings.get(key) {
                self.warnings.push(format!(
                    "server {neighbour} is on this host too, and may also have {key}={value}; before the start, give \
                     this server another value in its zoo.cfg"
                ));
            }
        }
    }

    /// The server doesn't start without that directory, and only the operator knows which owner it needs.
    fn check_audit_file(&mut self) {
        let Some(file) = self.setup.settings.get("audit.file") else { return };
        let dir = folder_of(Path::new(file));
        if !dir.exists() {
            self.warnings
                .push(format!("audit.file needs the directory {}; create it for the server's user", dir.display()));
        }
    }

    /// A join file has the principals of the host that made it, and no keytab.
    fn check_kerberos(&mut self) {
        let Some(name) = self.setup.settings.get("java.security.auth.login.config") else { return };
        let Some(jaas) = self.setup.files.get(name) else { return };
        if String::from_utf8_lossy(jaas).contains("Krb5LoginModule") {
            self.warnings.push(format!(
                "{name} comes from another server; before the start, write this host's Kerberos principals into it, \
                 and provide its keytab and krb5.conf"
            ));
        }
    }

    fn add_key_store(&mut self, args: &InitArgs, predecessor: &Predecessor) -> Result<(), InitError> {
        let flags = &args.certificate;
        if !self.setup.has_tls() {
            let has_flags = flags.cert.is_some() || !flags.host_name.is_empty();
            return if has_flags { Err(InitError::NoTls) } else { Ok(()) };
        }

        let key_store = if let Some(given) = flags.own_key_store()? {
            given
        } else if let Some(authority) = self.authority()? {
            let names = [self.host_names()?, predecessor.host_names.clone()].concat();
            flags.issue(&authority, names, DAYS)?
        } else {
            predecessor.key_store.clone().ok_or(InitError::NeedsCertificate)?
        };
        self.setup.files.insert(names::KEY_STORE.into(), key_store.into());
        Ok(())
    }

    /// `None` if the certificates come from elsewhere.
    fn authority(&self) -> Result<Option<Authority>, InitError> {
        if [names::AUTHORITY, names::AUTHORITY_KEY].iter().any(|name| !self.setup.files.contains_key(*name)) {
            return Ok(None);
        }
        let copy = self.temporary_copy()?;
        Ok(Some(Authority::load(&copy.path().join(names::AUTHORITY), &copy.path().join(names::AUTHORITY_KEY))?))
    }

    /// The names that its certificate needs in any case.
    fn host_names(&self) -> Result<Vec<String>, InitError> {
        match &self.own {
            Some(own) => Ok(vec![own.line.host.clone()]),
            None => Ok(vec![usage::host_name().map_err(InitError::HostName)?]),
        }
    }

    /// Whether it is among the first servers, which have nobody to copy data from.
    pub fn is_founder(&self) -> bool {
        self.setup.is_new
    }

    /// The content of `zoo.cfg` for these directories.
    pub fn config(&self, dir: &Path, data_dir: &Path, log_dir: Option<&Path>) -> Vec<u8> {
        let mut text = self.setup.settings.clone();
        for (key, name) in self.setup.file_entries() {
            if self.setup.files.contains_key(&name) {
                text.set(&key, &dir.join(name).to_string_lossy());
            }
        }

        text.set("dataDir", &data_dir.to_string_lossy());
        if let Some(log_dir) = log_dir {
            text.set("dataLogDir", &log_dir.to_string_lossy());
        }
        if !self.setup.members.is_empty() {
            text.append(&self.setup.members);
        }
        text.to_bytes()
    }

    /// Loads the files as a server would. Messages name them as they would be in `dir`.
    pub fn try_out(&mut self, args: &InitArgs, dir: &Path) -> Result<(), InitError> {
        let copy = self.temporary_copy()?;
        let write = |name: &str, content: &[u8]| files::write(&copy.path().join(name), content, Readers::Owner, None);
        write(names::CONFIG, &self.config(copy.path(), copy.path(), None))?;
        if let Some(own) = &self.own {
            write("myid", own.id.to_string().as_bytes())?;
        }

        let mut trial = match ZooCfg::review(copy.path(), &JavaArgs::default()).and_then(|review| review.result) {
            Ok(cfg) => Trial::of(&cfg),
            Err(error) => Trial { errors: vec![error.to_string()], warnings: Vec::new() },
        };
        if let Some(cert) = &args.certificate.cert {
            trial = trial.renamed(&copy.path().join(names::KEY_STORE), cert);
        }
        let Trial { mut errors, warnings } = trial.renamed(copy.path(), dir);

        // With --secure, all servers get the same trust store, so a doubt is a fault.
        if args.secure {
            errors.extend(warnings);
        } else {
            self.warnings.extend(warnings);
        }
        if errors.is_empty() { Ok(()) } else { Err(InitError::Unusable(errors)) }
    }

    fn temporary_copy(&self) -> Result<TempDir, FileError> {
        let parent = std::env::temp_dir();
        let copy = TempDir::with_prefix_in("zebu-init-", &parent).map_err(FileError::new("can't write to", &parent))?;
        for (name, content) in &self.setup.files {
            files::write(&copy.path().join(name), content, Readers::Owner, None)?;
        }
        Ok(copy)
    }
}
