//! One server: its ports as far as they are known, and the ways to ask it.

use super::access::LabAccess;
use super::journals::Journals;
use super::role_log::RoleLog;
use crate::client::admin::{Admin, AdminError};
use crate::client::contact::Contact;
use crate::client::server_status::{Role, ServerStatus, StatusError, concern_of};
use crate::client::{self, ClientOptions, Handle};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, Semaphore};
use tokio::time::Instant;
use zebu_client::client::{ClientState, HostPort};
use zebu_live::unknown::{Known, Unknown};
use zebu_protocol::id::{ServerId, SessionId};
use zebu_server::support::task;

/// How long a server may take for a question of the page.
pub const PATIENCE: Duration = Duration::from_secs(8);

/// A session is closed when it wasn't needed for so long.
const SESSION_IDLE: Duration = Duration::from_secs(15);

/// The most requests to one AdminServer at a time.
const MAX_REQUESTS: usize = 4;

/// One server.
pub struct Remote {
    pub id: ServerId,
    pub(super) access: Arc<LabAccess>,
    pub(super) facts: Mutex<Facts>,
    pub(super) journals: Mutex<Journals>,
    pub(super) roles: Mutex<RoleLog>,
    /// Asks for a sample at once.
    pub(super) wake: Notify,
    session: Mutex<Option<(Handle, Instant)>>,
    requests: Semaphore,
}

/// What is known about it.
#[derive(Clone, Default)]
pub(super) struct Facts {
    pub admin: Option<Port>,
    pub client: Option<Port>,
    /// Changes whenever its stream begins or ends.
    pub stream_changes: u64,
    pub is_streaming: bool,
    /// Whether its AdminServer has answered a command for Live; `None` until it was asked.
    pub has_live_commands: Option<bool>,
    /// Whether it has shown that it lacks Zebu's commands. Apache 3.9 logs a warning for each command that it doesn't know.
    pub is_apache: bool,
    pub lacks_checkup: Arc<Mutex<Option<Instant>>>,
    /// The result of the last sample. `None` before it, and while there is no way to ask.
    pub status: Option<Result<ServerStatus, StatusError>>,
}

/// An address at which the server has answered.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Port {
    pub address: HostPort,
    /// Whether the user gave it.
    pub is_given: bool,
}

impl Remote {
    pub(super) fn new(id: ServerId, access: Arc<LabAccess>) -> Remote {
        Remote {
            id,
            access,
            facts: Mutex::default(),
            journals: Mutex::default(),
            roles: Mutex::new(RoleLog::new(id)),
            wake: Notify::new(),
            session: Mutex::default(),
            requests: Semaphore::new(MAX_REQUESTS),
        }
    }

    /// Whether the last sample has shown that it may serve.
    pub fn is_readable(&self) -> bool {
        match &self.facts.lock().status {
            Some(Ok(status)) => status.role != Role::ReadOnly,
            Some(Err(error)) => *error == StatusError::NotAllowed,
            None => false,
        }
    }

    /// Whether the last sample has shown that it has no clients: it is down, or has no leader.
    pub fn is_out(&self) -> bool {
        match &self.facts.lock().status {
            Some(Ok(status)) => status.role == Role::ReadOnly,
            Some(Err(error)) => concern_of(error).is_fault(),
            None => false,
        }
    }

    /// Whether it was the leader then.
    pub fn leads(&self) -> bool {
        matches!(&self.facts.lock().status, Some(Ok(status)) if status.role.leads())
    }

    /// Whether [`Remote::command`] works. Otherwise it is an Apache server or an old one, or refuses the user.
    pub fn has_live_commands(&self) -> bool {
        self.facts.lock().has_live_commands == Some(true)
    }

    /// Whether it is Apache's server, which should not be asked for Zebu's commands again.
    pub(super) fn is_apache(&self) -> bool {
        self.facts.lock().is_apache
    }

    /// Its ports, as far as they are known.
    pub fn contact(&self) -> Contact {
        let (client, admin) = (self.client_address(), self.admin());
        let facts = self.facts.lock();
        let (is_apache, lacks_checkup) = (facts.is_apache, facts.lacks_checkup.clone());
        Contact { client, tls: self.access.tls.clone(), admin, is_apache, lacks_checkup, silence: None }
    }

    /// The same for a caller who would only wait as long as the last sample has, with the same result.
    pub(super) fn contact_for_roster(&self) -> Contact {
        let silence = match &self.facts.lock().status {
            Some(Err(error @ (StatusError::Timeout | StatusError::Stalled))) => Some(error.clone()),
            Some(Ok(_) | Err(_)) | None => None,
        };
        Contact { silence, ..self.contact() }
    }

    /// The options of a session with the user's credentials, if the client port is known.
    pub fn session_options(&self) -> Option<ClientOptions> {
        self.client_address().map(|address| self.access.session(&address))
    }

    /// The lab's session at this server.
    pub(super) fn own_session(&self) -> Option<SessionId> {
        self.session.lock().as_ref()?.0.status().session
    }

    pub(super) fn set_streaming(&self, is_streaming: bool) {
        let mut facts = self.facts.lock();
        if std::mem::replace(&mut facts.is_streaming, is_streaming) != is_streaming {
            facts.stream_changes += 1;
            self.wake.notify_one();
        }
    }

    pub(super) fn admin(&self) -> Option<Admin> {
        self.facts.lock().admin.as_ref().map(|port| self.access.admin(&port.address))
    }

    pub(super) fn client_address(&self) -> Option<HostPort> {
        self.facts.lock().client.as_ref().map(|port| port.address.clone())
    }

    /// Runs a command of its AdminServer.
    ///
    /// # Errors
    /// There is no valid answer.
    pub async fn command<T: DeserializeOwned>(&self, name: &str, query: &[(&str, &str)]) -> Known<T> {
        let admin = self.admin().ok_or(Unknown::NeedsZebu)?;
        let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(query).finish();

        // The semaphore is never closed.
        let _turn = self.requests.acquire().await;
        admin.ask(&format!("{name}?{query}"), PATIENCE).await.map_err(|error| match error {
            AdminError::UnknownCommand => Unknown::NeedsZebu,
            AdminError::Denied => Unknown::Denied,
            other => Unknown::Failed(other.to_string()),
        })
    }

    /// A session with the user's credentials. It stays open while it is used.
    ///
    /// # Errors
    /// The client port is not known.
    pub fn session(&self) -> Known<Handle> {
        let options = self.session_options().ok_or(Unknown::NoAddress)?;
        let mut session = self.session.lock();
        session.take_if(|(handle, _)| matches!(handle.status().state, ClientState::Closed | ClientState::AuthFailed));

        let (handle, used) = session.get_or_insert_with(|| (client::start(options).0, Instant::now()));
        *used = Instant::now();
        Ok(handle.clone())
    }

    pub(super) fn close_idle_session(&self) {
        if let Some((handle, _)) = self.session.lock().take_if(|(_, used)| used.elapsed() > SESSION_IDLE) {
            task::spawn(async move { handle.close(PATIENCE).await });
        }
    }
}
