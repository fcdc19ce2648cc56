//! A session at one server, which reads and replaces the list of members.

use crate::client::route::Route;
use crate::client::time_limit::timeout;
use crate::client::{Events, Handle, start};
use bytes::Bytes;
use std::time::Duration;
use zebu_client::client::{HostPort, RequestError};
use zebu_protocol::config::Ensemble;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::Zxid;
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::{Request, Response};

/// How long a server that says that it serves clients may take to open a session and tell the members.
const OPEN_TIMEOUT: Duration = Duration::from_secs(5);

/// How long to wait for the end of a session, which otherwise expires.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// A session that has read `/zookeeper/config`.
pub struct MemberSession {
    client: Handle,
    _events: Events,
    pub address: HostPort,
    /// The content of the znode. It is empty on a standalone server.
    pub config: Bytes,
    /// The server's last transaction at that time.
    pub zxid: Zxid,
}

/// Why a server has not told the members.
pub enum OpenError {
    /// It refuses this client, or has no permission for it.
    Login,
    /// It has not answered, for this reason.
    Unavailable(String),
}

impl MemberSession {
    /// Opens a session at exactly this server, and reads the members as the leader has committed them.
    pub async fn open(route: &Route, address: &HostPort) -> Result<MemberSession, OpenError> {
        let (client, events) = start(route.options_at(address));
        let read = async {
            client.request(Request::Sync { path: path::CONFIG.into() }).await?;
            client.request(Request::GetData { path: path::CONFIG.into(), watch: false }).await
        };

        match timeout(OPEN_TIMEOUT, read).await {
            Ok(Ok((zxid, Response::Data(config, _)))) => {
                let config = config.unwrap_or_default();
                Ok(MemberSession { client, _events: events, address: address.clone(), config, zxid })
            }
            Ok(Ok(_)) => Err(OpenError::Unavailable(format!("{address}: unexpected response"))),
            Ok(Err(error)) if is_about_login(error) => Err(OpenError::Login),
            Ok(Err(error)) => Err(OpenError::Unavailable(format!("{address}: {error}"))),
            Err(_) => {
                let reason = client.status().connect_errors.pop();
                Err(OpenError::Unavailable(reason.unwrap_or_else(|| format!("{address}: no response"))))
            }
        }
    }

    /// Replaces the members by `next`, unless they are no longer those of `version`.
    pub async fn replace_members(&self, next: &Ensemble, version: i64) -> Result<(), RequestError> {
        let members = Some(next.lines().trim_end().replace('\n', ","));
        self.client.request(Request::Reconfig { joining: None, leaving: None, members, config: version }).await?;
        Ok(())
    }

    /// Fails as a change would if it is disabled or not permitted. Both requests have a wrong version, so they change
    /// nothing.
    pub async fn check_permission(&self, members: &Ensemble) -> Result<(), RequestError> {
        match self.replace_members(members, i64::MAX).await {
            Ok(()) | Err(RequestError::Refused(ZkError::BadVersion | ZkError::ReconfigInProgress)) => {}
            Err(error) => return Err(error),
        }

        // Zebu's leader compares the version of a reconfiguration before it looks at the login.
        let write = Request::SetData { path: path::CONFIG.into(), data: Some(self.config.clone()), version: i32::MAX };
        match self.client.request(write).await {
            Ok(_) | Err(RequestError::Refused(ZkError::BadVersion)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    pub async fn close(&self) {
        self.client.close(CLOSE_TIMEOUT).await;
    }
}

/// Whether another login would help.
pub fn is_about_login(error: RequestError) -> bool {
    matches!(error.code(), ZkError::NoAuth | ZkError::AuthFailed | ZkError::SessionClosedRequireAuth)
}
