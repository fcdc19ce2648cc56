//! The side of RFC 4752 that checks a login.

use super::environment;
use super::gssapi::{AcceptedTicket, Context, Library};
use super::key::{self, Key};
use super::names::NameRules;
use super::outcome::{KerberosError, LoginError, LoginStep};
use super::principal::Principal;
use crate::config_file::KerberosCfg;
use std::sync::Arc;

/// Tickets from Active Directory list the user's groups, and can have 64 KiB.
const MAX_TOKEN_BYTES: usize = 128 << 10;

/// ZooKeeper's protocol neither signs nor encrypts anything after the login.
pub const NO_SECURITY_LAYER: u8 = 1;

/// The offer and the choice of that layer. The other bytes are the size of its buffer.
pub const LAYER_MESSAGE: [u8; 4] = [NO_SECURITY_LAYER, 0, 0, 0];

/// Gives an authenticated principal its name, or refuses it.
pub type Judge = dyn Fn(&Principal) -> Result<String, LoginError> + Send + Sync;

/// A server's key, and what it makes of the principals that log in.
#[derive(Clone)]
pub struct Acceptor {
    key: Arc<Key>,
    judge: Arc<Judge>,
}

impl Acceptor {
    /// The acceptor for clients. Checks that the keytab has a key for the principal. This may restart the program, so
    /// call it before anything is printed or changed.
    ///
    /// # Errors
    /// See [`KerberosError`].
    pub fn load_or_restart(cfg: &KerberosCfg) -> Result<Acceptor, KerberosError> {
        // Without a library, a restart is of no use.
        Library::get()?;
        environment::ensure(cfg.system.krb5_conf.as_deref())?;

        let default_realm = key::default_realm(cfg.system.realm.as_deref())?;
        let key = Key::load(&cfg.login, Some(&default_realm), cfg.system.data_dir.as_deref())?;
        let KerberosCfg { remove_host, remove_realm, .. } = *cfg;
        let names = NameRules { rules: cfg.rules.clone(), default_realm, remove_host, remove_realm };
        Ok(Acceptor::new(key, Arc::new(move |principal| Ok(names.user(principal)))))
    }

    pub(super) fn new(key: Key, judge: Arc<Judge>) -> Acceptor {
        Acceptor { key: Arc::new(key), judge }
    }

    /// Begins a login.
    pub fn exchange(&self) -> Exchange {
        Exchange { acceptor: self.clone(), awaited: Awaited::Ticket }
    }

    /// Checks a login that consists of only a ticket, as in HTTP. Returns the caller's name.
    ///
    /// # Errors
    /// See [`LoginError`].
    pub fn verify(&self, token: &[u8]) -> Result<String, LoginError> {
        Ok(self.accept(token)?.1)
    }

    fn accept(&self, token: &[u8]) -> Result<(AcceptedTicket, String), LoginError> {
        if token.is_empty() {
            return Err(LoginError::NoTicket);
        }
        let accepted = self.key.accept(token)?;
        if accepted.is_anonymous {
            return Err(LoginError::Anonymous);
        }

        let principal = Principal::parse(&accepted.principal)
            .ok_or_else(|| LoginError::Principal(String::from_utf8_lossy(&accepted.principal).into()))?;
        let name = (self.judge)(&principal)?;
        Ok((accepted, name))
    }
}

/// The next token of a caller.
enum Awaited {
    Ticket,
    /// An empty token, after the server has proved its own identity.
    Acknowledgement(TicketHolder),
    SecurityLayer(TicketHolder),
    /// The login has succeeded or failed. A connection has one attempt.
    Nothing,
}

/// Somebody who has shown a valid ticket.
struct TicketHolder {
    context: Context,
    name: String,
}

/// One login.
pub struct Exchange {
    acceptor: Acceptor,
    awaited: Awaited,
}

impl Exchange {
    /// Processes a token. This reads the keytab and writes the replay cache, but doesn't contact the KDC.
    ///
    /// # Errors
    /// See [`LoginError`].
    pub fn respond(&mut self, token: &[u8]) -> Result<LoginStep, LoginError> {
        let awaited = std::mem::replace(&mut self.awaited, Awaited::Nothing);
        if token.len() > MAX_TOKEN_BYTES {
            return Err(LoginError::TooLarge(token.len()));
        }

        match awaited {
            Awaited::Ticket => self.on_ticket(token),
            Awaited::Acknowledgement(caller) if token.is_empty() => self.offer_layer(caller),
            Awaited::SecurityLayer(caller) if !token.is_empty() => on_layer(caller, token),
            Awaited::Acknowledgement(_) | Awaited::SecurityLayer(_) | Awaited::Nothing => Err(LoginError::Unexpected),
        }
    }

    fn on_ticket(&mut self, ticket: &[u8]) -> Result<LoginStep, LoginError> {
        let (AcceptedTicket { context, token: proof, .. }, name) = self.acceptor.accept(ticket)?;
        let caller = TicketHolder { context, name };
        if proof.is_empty() {
            return self.offer_layer(caller);
        }

        self.awaited = Awaited::Acknowledgement(caller);
        Ok(LoginStep::Challenge(proof))
    }

    fn offer_layer(&mut self, mut caller: TicketHolder) -> Result<LoginStep, LoginError> {
        let offer = caller.context.wrap(&LAYER_MESSAGE)?;
        self.awaited = Awaited::SecurityLayer(caller);
        Ok(LoginStep::Challenge(offer))
    }
}

fn on_layer(mut caller: TicketHolder, token: &[u8]) -> Result<LoginStep, LoginError> {
    // A buffer size and an authorization id follow. The caller chooses that id freely, so it is never used.
    match *caller.context.unwrap(token)? {
        [NO_SECURITY_LAYER, _, _, _, ..] => Ok(LoginStep::Authenticated(caller.name)),
        _ => Err(LoginError::SecurityLayer),
    }
}
