//! Tells the system's Kerberos library where its files are.
//!
//! `libgssapi` has no function for that, so only environment variables remain. Changing them in a running process needs
//! unsafe code. The program therefore executes itself again, with the same process id and arguments.

use super::outcome::KerberosError;
use crate::config_file::KerberosCfg;
use crate::platform::process::restart_with;
use std::env;
use std::ffi::OsString;
use std::fs::File;
use std::path::Path;

/// Returns if the environment names the files of `cfg`. Otherwise restarts the program with such an environment.
///
/// # Errors
/// A file can't be read, or the program can't be executed.
pub fn ensure(cfg: &KerberosCfg) -> Result<(), KerberosError> {
    readable("keyTab in the JAAS file", &cfg.keytab)?;
    let mut keytab = OsString::from("FILE:");
    keytab.push(&cfg.keytab);
    let mut wanted = vec![("KRB5_KTNAME", keytab)];
    if let Some(file) = &cfg.krb5_conf {
        readable("java.security.krb5.conf", file)?;
        wanted.push(("KRB5_CONFIG", file.into()));
    }
    if wanted.iter().all(|(name, value)| env::var_os(name).as_ref() == Some(value)) {
        return Ok(());
    }
    restart_with(wanted).map_err(KerberosError::Restart)
}

/// The library skips a missing `krb5.conf` without an error.
fn readable(setting: &'static str, file: &Path) -> Result<(), KerberosError> {
    File::open(file).map(drop).map_err(|error| KerberosError::Unreadable { setting, file: file.into(), error })
}
