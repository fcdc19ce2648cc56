//! The session secret of a standalone server whose `zoo.cfg` names none, as in the package and the image.
//!
//! A server makes it in `dataDir` if that is marked as new. Any other server may have clients with Apache's passwords.

use crate::config_file::{SessionSecrets, ZooCfg};
use crate::store::new_mark::NewMark;
use crate::support::files::{self, FileError};
use std::io;
use tracing::info;

const NAME: &str = "zebu.session-secret";

/// Gives `cfg` the secret in its `dataDir`, unless it has one. A new standalone server first makes it.
pub(super) fn take(cfg: &mut ZooCfg) -> Result<(), FileError> {
    if cfg.session_secrets.is_from_file() {
        return Ok(());
    }

    let file = cfg.data_dir.join(NAME);
    if !file.exists() {
        if !cfg.standalone || !NewMark::of(&cfg.data_dir, &cfg.data_log_dir).exists() {
            return Ok(());
        }
        let text = SessionSecrets::generate().map_err(io::Error::other).map_err(FileError::new("can't make", &file))?;
        files::write_whole(&file, text.as_bytes())?;
    }

    let secrets = SessionSecrets::load(&file).map_err(io::Error::other).map_err(FileError::new("can't use", &file))?;
    info!("session secret fingerprints: {}, from {}", secrets.fingerprints(), file.display());
    // It has got other members, which have no such file. The clients from before still have its passwords.
    if !cfg.standalone {
        secrets.give_up();
    }
    cfg.session_secrets = secrets;
    Ok(())
}
