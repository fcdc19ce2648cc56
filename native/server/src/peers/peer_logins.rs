//! How this server logs in at the others, and checks their logins: with passwords or with Kerberos.

use super::channel::Channel;
use super::quorum_sasl::{self, SaslError};
use crate::config_file::{QuorumSasl, ServerLine};
use crate::kerberos::{KerberosError, QuorumAcceptor, QuorumInitiator, TicketProblems};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use zebu_client::client::SaslUser;
use zebu_protocol::config::Secret;
use zebu_protocol::id::ServerId;

/// This server's own login.
enum OwnLogin {
    Password(SaslUser),
    Kerberos(QuorumInitiator),
}

/// What the logins of other servers are checked with.
enum LoginVerifier {
    Passwords(BTreeMap<String, Secret>),
    Kerberos(QuorumAcceptor),
}

/// Both directions of SASL between servers.
pub struct PeerLogins {
    /// `None` without `quorum.auth.learnerRequireSasl`.
    login: Option<OwnLogin>,
    verifier: LoginVerifier,
    /// `quorum.auth.serverRequireSasl`.
    pub is_required: bool,
    /// The hosts in the lines of the members.
    hosts: Mutex<BTreeMap<ServerId, String>>,
}

impl PeerLogins {
    /// This doesn't wait for the KDC. [`PeerLogins::follow`] must come next.
    ///
    /// # Errors
    /// The Kerberos library or a keytab can't be used.
    pub fn start(cfg: &QuorumSasl) -> Result<PeerLogins, KerberosError> {
        let mut login = cfg.login.clone().map(OwnLogin::Password);
        let mut verifier = LoginVerifier::Passwords(cfg.users.clone());
        if let Some(kerberos) = &cfg.kerberos {
            if let Some(server) = &kerberos.server {
                verifier = LoginVerifier::Kerberos(QuorumAcceptor::load(kerberos, server)?);
            }
            if let Some(learner) = &kerberos.learner {
                login = Some(OwnLogin::Kerberos(QuorumInitiator::start(kerberos, learner)?));
            }
        }
        Ok(PeerLogins { login, verifier, is_required: cfg.required, hosts: Mutex::default() })
    }

    /// Updates the members. Kerberos admits only their hosts, and needs a ticket for each.
    pub fn follow(&self, servers: &BTreeMap<ServerId, ServerLine>) {
        *self.hosts.lock() = servers.iter().map(|(id, line)| (*id, line.host.clone())).collect();

        let hosts: Vec<String> = servers.values().map(|line| line.host.clone()).collect();
        if let LoginVerifier::Kerberos(acceptor) = &self.verifier {
            acceptor.follow(&hosts);
        }
        if let Some(OwnLogin::Kerberos(initiator)) = &self.login {
            initiator.follow(&hosts);
        }
    }

    /// `None` unless this server logs in with Kerberos.
    pub fn ticket_problems(&self) -> Option<TicketProblems> {
        match self.login.as_ref()? {
            OwnLogin::Password(_) => None,
            OwnLogin::Kerberos(initiator) => Some(initiator.ticket_problems()),
        }
    }

    /// Logs in at the server `to`, which was reached at `host`, if this server has a login.
    ///
    /// # Errors
    /// See [`SaslError`].
    pub async fn log_in(&self, channel: &mut Channel, to: ServerId, host: &str) -> Result<(), SaslError> {
        match &self.login {
            None => Ok(()),
            Some(OwnLogin::Password(user)) => quorum_sasl::log_in_with_password(channel, user).await,
            Some(OwnLogin::Kerberos(initiator)) => {
                // A member's principal has the host of its line, even if it was reached at another address.
                let listed = self.hosts.lock().get(&to).cloned();
                quorum_sasl::log_in_with_kerberos(channel, initiator, listed.as_deref().unwrap_or(host)).await
            }
        }
    }

    /// Checks the peer's login, and tells it if that fails.
    ///
    /// # Errors
    /// See [`SaslError`].
    pub async fn verify(&self, channel: &mut Channel) -> Result<(), SaslError> {
        let result = match &self.verifier {
            LoginVerifier::Passwords(users) => quorum_sasl::verify_password(channel, users).await,
            LoginVerifier::Kerberos(acceptor) => quorum_sasl::verify_ticket(channel, acceptor).await,
        };
        if result.is_err() {
            // The peer may be gone. The first error is the one to report.
            let _ = quorum_sasl::refuse(channel).await;
        }
        result
    }
}
