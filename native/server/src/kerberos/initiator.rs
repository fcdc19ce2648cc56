//! The side of RFC 4752 that logs in.
//!
//! It sends a ticket, gets the offer of a security layer, and sends its choice. Only the right server can sign that
//! offer, so the caller asks for no further proof.

use super::acceptor::{LAYER_MESSAGE, NO_SECURITY_LAYER};
use super::gssapi::{Context, Credential, CredentialUsage, Initiated, Library, MemoryCache};
use super::key::Key;
use super::outcome::{KerberosError, LoginError, TicketError};
use crate::config_file::TicketSource;
use bytes::Bytes;
use std::fmt;

/// Whom a ticket is for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Service {
    /// Exactly this principal. It gets the default realm if it has none.
    Principal(String),
    /// A service on a host. `krb5.conf` decides the realm, and whether the host is looked up in the DNS.
    OnHost { name: String, host: String },
}

impl fmt::Display for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Service::Principal(principal) => f.write_str(principal),
            Service::OnHost { name, host } => write!(f, "{name}/{host}"),
        }
    }
}

/// Somebody who logs in with Kerberos.
pub struct User {
    library: &'static Library,
    tickets: Origin,
}

/// Where a user's tickets come from.
enum Origin {
    /// The library gets and renews them, and keeps them in this cache.
    Keytab(Key, MemoryCache),
    /// `kinit` has filled this cache, or else the default one.
    Cache { principal: Option<String>, cache: Option<String> },
}

impl User {
    /// Loads the library and checks the keytab, without asking the KDC.
    ///
    /// # Errors
    /// See [`KerberosError`].
    pub fn load(source: &TicketSource) -> Result<User, KerberosError> {
        let library = Library::get()?;
        let tickets = match source.clone() {
            TicketSource::Keytab(login) => Origin::Keytab(Key::load(&login, None, None)?, library.memory_cache()),
            TicketSource::Cache { principal, cache } => Origin::Cache { principal, cache },
        };
        Ok(User { library, tickets })
    }

    /// Begins a login, and returns its first token. This may wait for the KDC.
    ///
    /// # Errors
    /// See [`TicketError`].
    pub fn begin(&self, service: &Service) -> Result<(Bytes, Proof), TicketError> {
        let credential = match &self.tickets {
            Origin::Keytab(key, cache) => log_in(key, cache)?,
            Origin::Cache { principal, cache } => self.cached(principal.as_deref(), cache.as_deref())?,
        };
        match (initiate(self.library, &credential, service), &self.tickets) {
            // The library opens a cache whose login has expired, and only fails when it uses that.
            (Err(TicketError::Service { why, .. }), Origin::Cache { .. }) if why.is_expiry() => {
                Err(TicketError::Cache(why))
            }
            (result, _) => result.map(Proof::after),
        }
    }

    /// The cache is opened for each login, since `kinit` may have replaced it.
    fn cached(&self, principal: Option<&str>, cache: Option<&str>) -> Result<Credential, TicketError> {
        let name = principal.map(|text| self.library.principal(text)).transpose().map_err(TicketError::Cache)?;
        let place = cache.map(|cache| (c"ccache", cache.as_bytes()));
        self.library.credential(name.as_ref(), CredentialUsage::Initiate, place.as_slice()).map_err(TicketError::Cache)
    }
}

/// Logs in at the KDC, unless `cache` has a recent login.
pub fn log_in(key: &Key, cache: &MemoryCache) -> Result<Credential, TicketError> {
    key.log_in(cache).map_err(|why| TicketError::Keytab { principal: key.principal.clone(), why })
}

/// Makes a first token. This asks the KDC, unless the credential's cache has a valid ticket.
pub fn initiate(library: &'static Library, credential: &Credential, to: &Service) -> Result<Initiated, TicketError> {
    let name = match to {
        Service::Principal(principal) => library.principal(principal),
        Service::OnHost { name, host } => library.service(name, host),
    };
    name.and_then(|name| credential.initiate(&name))
        .map_err(|why| TicketError::Service { service: to.to_string(), why })
}

/// A login whose ticket has been sent.
pub struct Proof(Context);

impl Proof {
    pub(super) fn after(initiated: Initiated) -> (Bytes, Proof) {
        (initiated.token, Proof(initiated.context))
    }

    /// Checks the server's offer, and returns the last token. That has no authorization id.
    ///
    /// # Errors
    /// The server doesn't have the key, or insists on a security layer.
    pub fn answer(mut self, offer: &[u8]) -> Result<Bytes, LoginError> {
        match *self.0.unwrap(offer)? {
            [layers, _, _, _] if layers & NO_SECURITY_LAYER != 0 => Ok(self.0.wrap(&LAYER_MESSAGE)?),
            _ => Err(LoginError::SecurityLayer),
        }
    }
}
