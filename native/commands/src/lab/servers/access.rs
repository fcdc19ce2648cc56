//! How the lab reads all servers.

use crate::client::ClientOptions;
use crate::client::admin::Admin;
use crate::client::login::{Authorization, SaslLogin};
use axum::http::HeaderValue;
use std::time::Duration;
use zebu_client::client::{Credential, HostPort, SaslUser};
use zebu_protocol::config::Secret;
use zebu_server::stream::Filter;
use zebu_server::tls::ClientTls;

/// How long a server may take to answer: the default of `zebu status --timeout`.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// The user's credentials and options.
#[derive(Clone, Debug)]
pub struct LabAccess {
    /// The servers' `admin.commandURL`.
    pub command_url: String,
    /// The header `Authorization`.
    pub authorization: HeaderValue,
    /// For client ports.
    pub tls: Option<ClientTls>,
    /// For AdminServers.
    pub admin_tls: Option<ClientTls>,
    pub filter: Filter,
    /// Whether the demo runs the servers. Then it is no problem if one is down or paused.
    pub is_in_demo: bool,
}

impl LabAccess {
    /// How the demo reads its own servers.
    pub fn of_demo() -> LabAccess {
        let (command_url, authorization) = ("/commands".into(), HeaderValue::from_static("ip"));
        LabAccess {
            command_url,
            authorization,
            tls: None,
            admin_tls: None,
            filter: Filter::default(),
            is_in_demo: true,
        }
    }

    /// The AdminServer at an address, with the user's credentials.
    pub fn admin(&self, address: &HostPort) -> Admin {
        Admin { authorization: Some(Authorization::Fixed(self.authorization.clone())), ..self.anonymous(address) }
    }

    /// The same without them, for an address that may belong to somebody else.
    pub(super) fn anonymous(&self, address: &HostPort) -> Admin {
        Admin {
            address: address.clone(),
            command_url: self.command_url.clone(),
            authorization: None,
            tls: self.admin_tls.clone(),
        }
    }

    /// The options of a session with the user's credentials.
    pub fn session(&self, address: &HostPort) -> ClientOptions {
        let options = ClientOptions::to(address, self.tls.clone());
        let login = String::from_utf8_lossy(self.authorization.as_bytes());
        match login.split_once(' ') {
            Some(("sasl", login)) => {
                let user =
                    |(user, password): (&str, &str)| SaslUser { user: user.into(), password: Secret::new(password) };
                ClientOptions { sasl: login.split_once(':').map(user).map(SaslLogin::Password), ..options }
            }
            Some((scheme, auth)) => {
                let credential = Credential { scheme: scheme.into(), auth: Some(auth.to_owned().into()) };
                ClientOptions { credentials: vec![credential], ..options }
            }
            // Every connection has its address and its certificate as identities.
            None => options,
        }
    }

    /// The most bytes of a value that the user wants to be shown, and the option that says so.
    pub fn value_limit(&self) -> Option<(usize, &'static str)> {
        match self.filter.data_bytes {
            0 => Some((0, "--no-contents")),
            bytes if bytes == Filter::default().data_bytes => None,
            bytes => Some((bytes as usize, "--data-bytes")),
        }
    }
}
