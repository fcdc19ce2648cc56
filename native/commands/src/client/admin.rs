//! The commands of an AdminServer that answer with JSON. Works with Apache's servers too.

use super::login::{Authorization, HeaderError};
use super::server_status::{Latency, ServerStatus, StatusError};
use super::time_limit::timeout;
use super::{dial, http};
use axum::body::{Body, to_bytes};
use axum::http::{Request, StatusCode, header};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::net::IpAddr;
use std::time::Duration;
use tokio::io::AsyncWriteExt as _;
use zebu_client::client::{ConnectError, HostPort};
use zebu_live::checkup::Resource;
use zebu_live::hosts;
use zebu_live::standing::Standing;
use zebu_protocol::id::Zxid;
use zebu_server::tls::ClientTls;

/// The longest answer, bytes.
const MAX_ANSWER: usize = 64 << 20;

/// A host that runs accepts a connection within this time.
const ACCEPT_TIME: Duration = Duration::from_millis(300);

/// An AdminServer, and how to ask it.
#[derive(Clone, Debug)]
pub struct Admin {
    pub address: HostPort,
    /// Its `admin.commandURL`.
    pub command_url: String,
    pub authorization: Option<Authorization>,
    pub tls: Option<ClientTls>,
}

/// The client port of a Zebu server, which answers the commands `hosts` and `subtrees` too. Only use it for a server
/// that has told a view: any other would log the request as a mistake, and must not get the login.
#[derive(Clone, Debug)]
pub struct ClientPortAdmin {
    pub address: HostPort,
    pub authorization: Option<Authorization>,
    pub tls: Option<ClientTls>,
}

impl ClientPortAdmin {
    /// Like [`Admin::ask`]. The error is [`AdminError::Denied`] if the command needs a superuser.
    ///
    /// # Errors
    /// There is no valid answer in time.
    pub async fn ask<T: DeserializeOwned>(&self, command: &str, limit: Duration) -> Result<T, AdminError> {
        let ClientPortAdmin { address, mut authorization, tls } = self.clone();
        // In a session, SASL keeps its password off the network. The header would reveal it.
        let is_private = tls.is_some() || is_loopback(&address.host);
        if !is_private && authorization.as_ref().is_some_and(Authorization::has_sasl_password) {
            authorization = None;
        }

        let admin = Admin { address, command_url: "/commands".into(), authorization, tls };
        admin.ask_after(hosts::WORD, command, limit).await
    }
}

fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

/// Why a request can't be made.
#[derive(Debug, thiserror::Error)]
pub enum BuildError {
    #[error(transparent)]
    Login(#[from] HeaderError),
    #[error(transparent)]
    Http(#[from] axum::http::Error),
}

/// Why a command has no result.
#[derive(Clone, Debug, thiserror::Error)]
pub enum AdminError {
    #[error("{0}")]
    Connect(ConnectError),
    #[error("no answer in time")]
    Timeout,
    #[error("the answer is not that of an AdminServer")]
    Unexpected,
    #[error("the server doesn't have this command")]
    UnknownCommand,
    /// With what it lacks, if it has stepped aside.
    #[error("the server has no quorum")]
    NotServing(Option<Resource>),
    #[error("access denied")]
    Denied,
    #[error("{0}")]
    Refused(String),
}

impl Admin {
    /// Runs a command, which may have a query.
    ///
    /// # Errors
    /// There is no valid answer in time.
    pub async fn ask<T: DeserializeOwned>(&self, command: &str, limit: Duration) -> Result<T, AdminError> {
        self.ask_after("", command, limit).await
    }

    /// Sends `word` before the request.
    async fn ask_after<T: DeserializeOwned>(
        &self,
        word: &str,
        command: &str,
        limit: Duration,
    ) -> Result<T, AdminError> {
        #[derive(Default, Deserialize)]
        struct CommandResult {
            error: Option<String>,
            stepped_aside: Option<Resource>,
        }
        let (status, body) = timeout(limit, self.get(word, command)).await.map_err(|_| AdminError::Timeout)??;

        // Apache's older commands report errors with the status 200.
        let CommandResult { error, stepped_aside } = serde_json::from_slice(&body).unwrap_or_default();
        match (status, error) {
            (StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN, _) => Err(AdminError::Denied),
            (_, Some(error)) if error.starts_with("Unknown command") => Err(AdminError::UnknownCommand),
            (_, Some(error)) if error.contains("not currently serving") => Err(AdminError::NotServing(stepped_aside)),
            (_, Some(error)) => Err(AdminError::Refused(error)),
            (StatusCode::NOT_FOUND, None) => Err(AdminError::UnknownCommand),
            (_, None) => serde_json::from_slice(&body).map_err(|_| AdminError::Unexpected),
        }
    }

    /// A request for a command, which may have a query.
    pub async fn request(&self, command: &str, body: Body) -> Result<Request<Body>, BuildError> {
        let mut request = Request::get(format!("{}/{command}", self.command_url.trim_end_matches('/')))
            .header(header::HOST, self.address.to_string())
            .header(header::CONNECTION, "close");
        if let Some(authorization) = &self.authorization {
            request = request.header(header::AUTHORIZATION, authorization.header().await?);
        }
        Ok(request.body(body)?)
    }

    async fn get(&self, word: &str, command: &str) -> Result<(StatusCode, bytes::Bytes), AdminError> {
        let request =
            self.request(command, Body::empty()).await.map_err(|error| AdminError::Refused(error.to_string()))?;
        let mut stream = dial(self.address.clone(), self.tls.clone()).await.map_err(AdminError::Connect)?;
        stream.write_all(word.as_bytes()).await.map_err(|_| AdminError::Unexpected)?;
        let response = http::send(stream, request).await.map_err(|_| AdminError::Unexpected)?;
        let status = response.status();
        let body = to_bytes(response.into_body(), MAX_ANSWER).await;
        Ok((status, body.map_err(|error| AdminError::Refused(format!("can't read the answer: {error}")))?))
    }

    /// What `srvr` tells on the client port.
    ///
    /// # Errors
    /// There is no valid answer in time.
    pub async fn status(&self, limit: Duration) -> Result<ServerStatus, StatusError> {
        let answer = self.ask("server_stats", limit).await;
        // The host of a frozen server still accepts connections.
        if matches!(answer, Err(AdminError::Timeout))
            && matches!(timeout(ACCEPT_TIME, dial(self.address.clone(), None)).await, Ok(Ok(_)))
        {
            return Err(StatusError::Stalled);
        }

        let answer: Stats = answer.map_err(|error| match error {
            AdminError::Connect(error) => StatusError::Connect(error),
            AdminError::Timeout => StatusError::Timeout,
            AdminError::NotServing(None) => StatusError::NotServing(None),
            AdminError::NotServing(Some(resource)) => StatusError::SteppedAside(resource),
            _ => StatusError::Unexpected,
        })?;

        let stats = answer.server_stats;
        Ok(ServerStatus {
            role: stats.server_state.parse()?,
            zxid: stats.last_processed_zxid,
            connections: stats.num_alive_client_connections,
            sessions: None,
            latency: Latency { min: stats.min_latency, average: stats.avg_latency, max: stats.max_latency },
            znodes: answer.node_count,
            version: ServerStatus::short_version(&answer.version),
            is_disk_hung: false,
            standing: Standing::default(),
        })
    }
}

#[derive(Deserialize)]
struct Stats {
    version: String,
    node_count: u64,
    server_stats: ServerStats,
}

#[derive(Deserialize)]
struct ServerStats {
    server_state: String,
    last_processed_zxid: Zxid,
    num_alive_client_connections: u64,
    min_latency: u64,
    avg_latency: f64,
    max_latency: u64,
}
