//! The certificates of a port. They are read again when their files change.

use super::error::TlsError;
use super::identity::Identity;
use super::store;
use super::trust::Trust;
use crate::config_file::TlsCfg;
use crate::platform::file::{FileId, change_stamp, id_at};
use jiff::Timestamp;
use parking_lot::Mutex;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::rustls::crypto::CryptoProvider;
use tracing::{info, warn};

/// How often the files are checked. Polling also notices a replaced symbolic link, as Kubernetes uses for secrets.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// What a handshake needs from the files.
#[derive(Clone)]
pub struct Material {
    pub identity: Arc<Identity>,
    pub trust: Option<Arc<Trust>>,
}

/// Reads the files. If the settings ask for it, a thread keeps the result up to date for as long as it is in use.
///
/// # Errors
/// See [`TlsError`].
pub fn load_and_watch(cfg: &TlsCfg, provider: &Arc<CryptoProvider>) -> Result<Arc<Mutex<Material>>, TlsError> {
    let files = watched_files(cfg);
    // Taken before reading, so that a change during the reading is noticed.
    let mut seen = versions(&files);
    let material = load(cfg, provider, None)?;
    announce(cfg, &material, "loaded");
    let current = Arc::new(Mutex::new(material));
    if files.is_empty() {
        return Ok(current);
    }
    let (cfg, provider, watched) = (cfg.clone(), provider.clone(), Arc::downgrade(&current));
    let watch = move || {
        let mut failure = None;
        loop {
            std::thread::sleep(POLL_INTERVAL);
            let Some(current) = watched.upgrade() else { return };
            let found = versions(&files);
            if found == seen {
                continue;
            }
            // A failure is tried again, since its cause may not be in the files.
            match reload(&cfg, &provider, &current).map_err(|e| e.to_string()) {
                Ok(()) => (seen, failure) = (found, None),
                Err(why) if failure.as_ref() == Some(&why) => {}
                Err(why) => {
                    warn!("TLS ({}): reload failed, keeping the previous certificates: {why}", cfg.prefix);
                    failure = Some(why);
                }
            }
        }
    };
    std::thread::Builder::new().name("zebu-tls".into()).spawn(watch).map_err(TlsError::Thread)?;
    Ok(current)
}

/// Reads the revocation lists, and the stores unless those of `kept` stay in use.
fn load(cfg: &TlsCfg, provider: &Arc<CryptoProvider>, kept: Option<&Material>) -> Result<Material, TlsError> {
    let identity = match kept {
        Some(kept) => kept.identity.clone(),
        None => Arc::new(Identity::new(&cfg.key_store.file, store::key_entry(&cfg.key_store)?, provider)?),
    };
    let Some(trust_store) = &cfg.trust_store else { return Ok(Material { identity, trust: None }) };
    let certificates = match kept.and_then(|kept| kept.trust.as_ref()) {
        Some(trust) => trust.certificates.clone(),
        None => store::certificates(trust_store)?,
    };
    let trust = Trust::new(&trust_store.file, certificates, cfg.crl.as_deref(), provider)?;
    Ok(Material { identity, trust: Some(Arc::new(trust)) })
}

fn reload(cfg: &TlsCfg, provider: &Arc<CryptoProvider>, current: &Mutex<Material>) -> Result<(), TlsError> {
    let old = current.lock().clone();
    let new = load(cfg, provider, (!cfg.reload).then_some(&old))?;
    let certificate = &new.identity.certificate;
    if old.identity.certificate.is_current() && !certificate.is_current() {
        let what =
            format!("the certificate is only valid from {} to {}", certificate.not_before, certificate.not_after);
        return Err(TlsError::in_file(&cfg.key_store.file, what));
    }
    *current.lock() = new.clone();
    announce(cfg, &new, "reloaded");
    Ok(())
}

fn announce(cfg: &TlsCfg, material: &Material, verb: &str) {
    let (prefix, file, certificate) = (cfg.prefix, cfg.key_store.file.display(), &material.identity.certificate);
    let (from, until) = (certificate.not_before, certificate.not_after);
    if certificate.is_current() {
        info!("TLS ({prefix}): {verb} the configured files; the certificate from {file} is valid until {until}");
    } else if until < Timestamp::now() {
        warn!("TLS ({prefix}): the certificate from {file} expired at {until}, so peers will refuse it; renew it");
    } else {
        warn!("TLS ({prefix}): the certificate from {file} is not valid before {from}; check the clock");
    }
}

fn watched_files(cfg: &TlsCfg) -> Vec<PathBuf> {
    let stores = std::iter::once(&cfg.key_store).chain(&cfg.trust_store).filter(|_| cfg.reload);
    stores.flat_map(|store| std::iter::once(&store.file).chain(&store.password_file)).chain(&cfg.crl).cloned().collect()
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
