//! The certificates of a port. They are read again when their files change.

use super::certificate::Role;
use super::error::TlsError;
use super::explain::list_expired;
use super::identity::Identity;
use super::provider::Builders;
use super::revocation::RevocationLists;
use super::status::{CertificateUsage, Expiry, Problem, Severity};
use super::store;
use super::trial::Trial;
use super::trust::Trust;
use crate::config_file::TlsCfg;
use crate::platform::file::{FileId, change_stamp, id_at};
use jiff::Timestamp;
use parking_lot::Mutex;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tracing::{info, warn};

/// How often the files are checked. Polling also notices a replaced symbolic link, as Kubernetes uses for secrets.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// What a handshake needs from the files.
#[derive(Clone)]
pub struct Material {
    pub identity: Arc<Identity>,
    pub trust: Option<Trust>,
}

impl Material {
    pub fn expiry(&self) -> Expiry {
        Expiry { certificate: self.identity.expiry, revocation_list: self.lists().and_then(|lists| lists.expiry()) }
    }

    fn lists(&self) -> Option<Arc<RevocationLists>> {
        self.trust.as_ref()?.lists.clone()
    }

    fn has_certificates_of(&self, other: &Material) -> bool {
        let trusted = |material: &Material| material.trust.as_ref().map(|trust| trust.certificates.clone());
        self.identity.itself.certificates == other.identity.itself.certificates && trusted(self) == trusted(other)
    }
}

/// Reads the files of a port, and runs a *trial* with them: handshakes in memory that show whether peers would accept
/// the certificate (see `trial.rs`).
pub struct Loader {
    pub cfg: TlsCfg,
    pub usage: CertificateUsage,
    pub builders: Builders,
}

impl Loader {
    /// Reads the files. If the settings ask for it, a thread keeps the result up to date for as long as it is in use.
    ///
    /// A failed trial is only logged: the other ports still work, and peers may have other settings.
    ///
    /// # Errors
    /// See [`TlsError`].
    pub fn load_and_watch(self) -> Result<Arc<Mutex<Material>>, TlsError> {
        // Made before reading, so that a change during the reading is noticed.
        let mut stores = Watch::new(self.reloaded_store_files());
        let mut lists = Watch::new(self.cfg.crl.iter().cloned().collect());

        let material = self.load()?;
        self.announce(&material, "loaded the configured files");
        let current = Arc::new(Mutex::new(material));
        if stores.files.is_empty() && lists.files.is_empty() {
            return Ok(current);
        }

        let watched = Arc::downgrade(&current);
        let watch = move || loop {
            std::thread::sleep(POLL_INTERVAL);
            let Some(current) = watched.upgrade() else { return };
            lists.poll(self.cfg.prefix, "revocation lists", || self.reload_lists(&current));
            stores.poll(self.cfg.prefix, "certificates", || self.reload_stores(&current));
        };
        std::thread::Builder::new().name("zebu-tls".into()).spawn(watch).map_err(TlsError::Thread)?;
        Ok(current)
    }

    /// Reads the files once.
    ///
    /// # Errors
    /// See [`TlsError`].
    pub fn load(&self) -> Result<Material, TlsError> {
        Ok(Material { identity: self.identity()?, trust: self.trust(self.lists()?)? })
    }

    /// Why handshakes would fail.
    pub fn problems(&self, material: &Material) -> Vec<Problem> {
        let mut problems = Vec::new();
        if let Some(problem) = self.trial(material) {
            problems.push(problem);
        }
        if let Some(file) = &self.cfg.crl
            && let Some(expiry) = material.expiry().revocation_list
            && expiry <= Timestamp::now()
        {
            let text = format!("{}: {}", file.display(), list_expired(expiry));
            problems.push(Problem { severity: Severity::Doubtful, text });
        }
        problems
    }

    /// The stores and their password files, if the settings ask for reloads.
    fn reloaded_store_files(&self) -> Vec<PathBuf> {
        if !self.cfg.reload {
            return Vec::new();
        }

        let mut files = Vec::new();
        for store in std::iter::once(&self.cfg.key_store).chain(&self.cfg.trust_store) {
            files.push(store.file.clone());
            if let Some(file) = &store.password_file {
                files.push(file.clone());
            }
        }
        files
    }

    fn identity(&self) -> Result<Arc<Identity>, TlsError> {
        let store = &self.cfg.key_store;
        Identity::new(&store.file, store::key_entry(store)?, self.builders.provider()).map(Arc::new)
    }

    fn trust(&self, lists: Option<Arc<RevocationLists>>) -> Result<Option<Trust>, TlsError> {
        let Some(store) = &self.cfg.trust_store else { return Ok(None) };
        let mut trust = Trust::new(&store.file, store::certificates(store)?, self.builders.provider())?;
        trust.lists = lists;
        Ok(Some(trust))
    }

    fn lists(&self) -> Result<Option<Arc<RevocationLists>>, TlsError> {
        let Some(file) = &self.cfg.crl else { return Ok(None) };
        if self.cfg.trust_store.is_none() {
            return Ok(None);
        }
        Ok(Some(Arc::new(RevocationLists::read(file)?)))
    }

    fn trial(&self, material: &Material) -> Option<Problem> {
        let trial = Trial { identity: &material.identity, builders: &self.builders };
        match (&self.usage, &material.trust) {
            (CertificateUsage::Member { host }, Some(trust)) => trial.with_members(&self.cfg, trust, host),
            _ => trial.with_strangers(Role::Server),
        }
    }

    /// New revocation lists take effect without a trial, since they may rightly revoke this server's own certificate.
    fn reload_lists(&self, current: &Mutex<Material>) -> Result<(), TlsError> {
        let mut new = current.lock().clone();
        if let Some(trust) = &mut new.trust {
            trust.lists = self.lists()?;
            self.install(current, &new, "reloaded the revocation lists");
        }
        Ok(())
    }

    /// Reads the key store and the trust store again. They take effect unless their trial is worse than that of the old
    /// ones.
    fn reload_stores(&self, current: &Mutex<Material>) -> Result<(), TlsError> {
        let old = current.lock().clone();
        let tolerated = self.trial(&old).map(|problem| problem.severity);
        let identity = self.identity();
        let trust = self.trust(old.lists());

        // Each half has one new store and the old version of the other. They are the fallback if both together fail.
        let mut halves = Vec::new();
        if let Ok(trust) = &trust {
            halves.push((Material { trust: trust.clone(), ..old.clone() }, "trust"));
        }
        if let Ok(identity) = &identity {
            halves.push((Material { identity: identity.clone(), ..old.clone() }, "key"));
        }

        let error = match (identity, trust) {
            (Ok(identity), Ok(trust)) => {
                let new = Material { identity, trust };
                let Some(problem) = self.regression(&new, tolerated) else {
                    self.install(current, &new, "reloaded the configured files");
                    return Ok(());
                };
                TlsError::Trial(problem.text)
            }
            (Err(error), _) | (_, Err(error)) => error,
        };

        // One bad store must not hold up the other, which may remove an authority or renew the certificate.
        for (new, kind) in halves {
            if !new.has_certificates_of(&old) && self.regression(&new, tolerated).is_none() {
                self.install(current, &new, &format!("reloaded only the {kind} store"));
                break;
            }
        }
        Err(error)
    }

    /// The problem of `new`, if it is worse than the `tolerated` one of the files in use.
    fn regression(&self, new: &Material, tolerated: Option<Severity>) -> Option<Problem> {
        self.trial(new).filter(|problem| tolerated.is_none_or(|tolerated| problem.severity > tolerated))
    }

    fn install(&self, current: &Mutex<Material>, new: &Material, what: &str) {
        let old = std::mem::replace(&mut *current.lock(), new.clone());
        self.announce(new, what);

        // Only the clients know which hosts they use, so no trial finds this.
        let prefix = self.cfg.prefix;
        let hosts = &new.identity.certificate.hosts;
        for host in old.identity.certificate.hosts.iter().filter(|host| !hosts.contains(host)) {
            warn!("TLS ({prefix}): the certificate no longer names {host}; if clients use that host, add it again");
        }
    }

    fn announce(&self, material: &Material, what: &str) {
        let prefix = self.cfg.prefix;
        let file = self.cfg.key_store.file.display();
        info!("TLS ({prefix}): {what}; the certificate from {file} is valid until {}", material.identity.expiry);
        for problem in self.problems(material) {
            warn!("TLS ({prefix}): handshakes may fail: {}", problem.text);
        }
    }
}

/// Files that are read again together.
struct Watch {
    files: Vec<PathBuf>,
    seen: Vec<Option<Version>>,
    failure: Option<String>,
}

impl Watch {
    fn new(files: Vec<PathBuf>) -> Watch {
        Watch { seen: versions(&files), files, failure: None }
    }

    fn poll(&mut self, prefix: &str, content: &str, reload: impl FnOnce() -> Result<(), TlsError>) {
        // A failure is tried again, since its cause may not be in the files.
        let found = versions(&self.files);
        if found == self.seen && self.failure.is_none() {
            return;
        }

        let failure = reload().err().map(|e| e.to_string());
        let is_news = failure != self.failure || found != self.seen;
        if is_news && let Some(why) = &failure {
            warn!("TLS ({prefix}): reload failed, keeping the previous {content}: {why}");
        }
        self.seen = found;
        self.failure = failure;
    }
}

/// Differs after a file was written or replaced.
#[derive(PartialEq, Eq)]
struct Version {
    id: FileId,
    size: u64,
    changed: i128,
}

/// A file that is not accessible has no version. Reading it reports the reason.
fn versions(files: &[PathBuf]) -> Vec<Option<Version>> {
    let version = |file: &PathBuf| {
        let metadata = file.metadata().ok()?;
        Some(Version { id: id_at(file).ok()?, size: metadata.len(), changed: change_stamp(&metadata) })
    };
    files.iter().map(version).collect()
}
