//! A principal with its key in a keytab.

use super::environment;
use super::gssapi::{AcceptedTicket, Credential, CredentialUsage, GssError, Library, MemoryCache};
use super::outcome::{KerberosError, LoginError};
use crate::config_file::KeytabLogin;
use std::fs::File;
use std::path::{Path, PathBuf};

/// A principal whose key is in a keytab. The file is read at each use, so a new key needs no restart.
pub struct Key {
    library: &'static Library,
    /// With its realm.
    pub principal: String,
    keytab: PathBuf,
    /// Checks tickets. Those for other services in the same keytab are rejected.
    acceptor: Credential,
}

impl Key {
    /// Checks that the key is there, without asking the KDC. `realm` is for a principal without one. Only a
    /// server has a `data_dir`.
    pub fn load(login: &KeytabLogin, realm: Option<&str>, data_dir: Option<&Path>) -> Result<Key, KerberosError> {
        let library = Library::get()?;
        environment::readable("keyTab in the JAAS file", &login.keytab)?;
        let principal = if login.principal.contains('@') {
            login.principal.clone()
        } else {
            format!("{}@{}", login.principal, default_realm(realm)?)
        };

        let keytab = file_name("FILE:", &login.keytab);
        let replay_cache = environment::spare_replay_cache(data_dir).map(|file| file_name("file2:", &file));
        let mut places = vec![(c"keytab", &keytab[..])];
        if let Some(cache) = &replay_cache {
            places.push((c"rcache", &cache[..]));
        }

        let name = library.principal(&principal);
        match name.and_then(|name| library.credential(Some(&name), CredentialUsage::Accept, &places)) {
            Ok(acceptor) => Ok(Key { library, principal, keytab: login.keytab.clone(), acceptor }),
            Err(why) => Err(KerberosError::Key { principal, keytab: login.keytab.clone(), why: why.to_string() }),
        }
    }

    pub fn library(&self) -> &'static Library {
        self.library
    }

    /// Checks a caller's first token.
    pub fn accept(&self, token: &[u8]) -> Result<AcceptedTicket, LoginError> {
        // The library doesn't say so if it can't open the keytab.
        self.acceptor.accept(token).map_err(|why| match File::open(&self.keytab) {
            Ok(_) => LoginError::Rejected(why),
            Err(error) => LoginError::Keytab { file: self.keytab.clone(), error },
        })
    }

    /// The credential for calls. If `cache` has no login yet, or one that is half over, this asks the KDC for one.
    pub fn log_in(&self, cache: &MemoryCache) -> Result<Credential, GssError> {
        let name = self.library.principal(&self.principal)?;
        let keytab = file_name("FILE:", &self.keytab);
        let places = [(c"client_keytab", &keytab[..]), (c"ccache", cache.name())];
        self.library.credential(Some(&name), CredentialUsage::Initiate, &places)
    }
}

/// Without the prefix, the library would take the text before a colon for the kind of the file.
fn file_name(prefix: &str, path: &Path) -> Vec<u8> {
    [prefix.as_bytes(), path.as_os_str().as_encoded_bytes()].concat()
}

/// The `configured` realm, or else the default of `krb5.conf`. GSSAPI only reveals that by adding it to a name.
pub fn default_realm(configured: Option<&str>) -> Result<String, KerberosError> {
    if let Some(realm) = configured {
        return Ok(realm.into());
    }

    let name = Library::get()?.principal("zebu").and_then(|name| name.text());
    let name = name.map_err(|why| KerberosError::Realm(why.to_string()))?;
    let name = String::from_utf8_lossy(&name);
    name.strip_prefix("zebu@")
        .map(String::from)
        .ok_or_else(|| KerberosError::Realm(format!("the Kerberos library added no realm to the test name {name}")))
}
