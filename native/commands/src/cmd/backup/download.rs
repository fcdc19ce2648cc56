//! Downloads a snapshot from the AdminServer of Zebu, or of Apache ZooKeeper 3.9 and later.

use super::denial;
use crate::client::admin::BuildError;
use crate::client::admin_route::{AdminRoute, NEEDS_ADMIN_PORT};
use crate::client::http::{error_of, next_bytes, send};
use crate::client::server_status::{Role, ServerStatus, StatusError};
use axum::body::{Body, to_bytes};
use axum::http::{Request, Response, StatusCode};
use serde::Deserialize as _;
use std::io::{self, Write};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::error::Elapsed;
use tokio::time::timeout;
use zebu_live::admin_error::{ErrorCause, ErrorResponse};

/// How long connecting may take, so that the next server is tried soon.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a client port may take to answer a four-letter word.
const WORD_TIMEOUT: Duration = Duration::from_secs(3);

/// The longest response with JSON that is read.
const MAX_JSON: usize = 64 << 10;

/// Why a download failed.
#[derive(Debug, thiserror::Error)]
pub enum DownloadError {
    /// There is no Kerberos ticket, or the request is invalid.
    #[error(transparent)]
    Request(#[from] BuildError),
    #[error(
        "can't connect: {0}. Is the server running? Its AdminServer listens on loopback by default, so run this command \
         on its host, with -s and its zoo.cfg"
    )]
    Connect(io::Error),
    #[error("TLS handshake failed: {0}. Use --ca only if the server enables admin.forceHttps or admin.portUnification")]
    Handshake(io::Error),
    #[error(
        "no valid HTTP response ({0}); check that this is the port of the AdminServer, or give -s the server's zoo.cfg. \
         If the server enables admin.forceHttps, use --ca. If it also enables admin.needClientAuth, use --cert with a \
         certificate that the server trusts"
    )]
    Http(axum::Error),
    #[error("this is a client port, but {NEEDS_ADMIN_PORT}")]
    ClientPort,
    #[error(
        "this is not an AdminServer; give -s the port in admin.serverPort (`zebu demo` has 8081, and its lab 8080)"
    )]
    OtherService,
    #[error("the server did not respond in time")]
    Timeout(#[from] Elapsed),
    #[error("access denied: {0}")]
    Denied(String),
    #[error("the server sent no snapshot: {0}")]
    Refused(String),
    #[error(
        "skipping this server: it has no leader that confirms its data, which may be out of date. If it has the only \
         copy, use --allow-stale"
    )]
    NoLeader,
    #[error(
        "this server has not served clients since its start, or is older than Zebu 0.3.0, or is Apache's; back up its \
         files with --from"
    )]
    NoStaleSnapshot,
    #[error("the download ended after {received} of {expected} bytes")]
    Incomplete { received: u64, expected: u64 },
    #[error("can't write the backup: {0}")]
    Write(io::Error),
}

/// Whether a snapshot has all writes that were acknowledged before its download.
#[derive(Clone, Copy, Debug)]
pub enum Freshness {
    /// Yes, as the leader has confirmed.
    Synced,
    /// The server has no leader, or got no answer from it.
    Stale,
    /// The server is a follower or an observer that doesn't ask its leader.
    Unknown,
}

/// A client of one AdminServer.
pub struct AdminClient<'a> {
    pub route: &'a AdminRoute,
    /// How long the server may be silent.
    pub patience: Duration,
}

impl AdminClient<'_> {
    /// Writes a snapshot of the server's current state to `out`. With `allow_stale`, the server needs no leader.
    ///
    /// # Errors
    /// See [`DownloadError`].
    pub async fn snapshot(&self, allow_stale: bool, out: &mut dyn Write) -> Result<Freshness, DownloadError> {
        let has_leader = self.has_leader().await?;
        if !has_leader && !allow_stale {
            return Err(DownloadError::NoLeader);
        }

        let response = self.get(&format!("snapshot?streaming=true&allowStale={allow_stale}")).await?;
        let size = response.headers().get("snapshot_size").and_then(|size| size.to_str().ok()?.parse().ok());
        let Some(expected) = size.filter(|_| response.status().is_success()) else {
            return Err(match self.json(response).await {
                Ok(_) => DownloadError::Refused("the response has no valid snapshot_size header".into()),
                Err(DownloadError::NoLeader) if allow_stale => DownloadError::NoStaleSnapshot,
                Err(error) => error,
            });
        };

        let is_synced = response.headers().get("synced").map(|synced| synced == "true");
        let (mut body, mut received) = (response.into_body(), 0);
        // A broken connection shows in the size.
        while let Ok(Some(piece)) = timeout(self.patience, next_bytes(&mut body)).await? {
            received += piece.len() as u64;
            if received > expected {
                break;
            }
            out.write_all(&piece).map_err(DownloadError::Write)?;
        }
        if received != expected {
            return Err(DownloadError::Incomplete { received, expected });
        }

        Ok(match is_synced {
            Some(true) => Freshness::Synced,
            Some(false) => Freshness::Stale,
            None if !has_leader => Freshness::Stale,
            None if self.leads().await => Freshness::Synced,
            None => Freshness::Unknown,
        })
    }

    /// Whether the server says that it is the leader or standalone.
    async fn leads(&self) -> bool {
        let status = self.route.admin.status(WORD_TIMEOUT).await;
        status.is_ok_and(|status| matches!(status.role, Role::Leader | Role::Standalone))
    }

    /// This also finds out whether the address is that of an AdminServer.
    pub async fn has_leader(&self) -> Result<bool, DownloadError> {
        let response = match self.get("is_read_only").await {
            Err(DownloadError::Http(_)) if self.is_client_port().await => return Err(DownloadError::ClientPort),
            response => response?,
        };
        match self.json(response).await {
            Ok(fields) => fields["read_only"].as_bool().map(|read_only| !read_only).ok_or(DownloadError::OtherService),
            Err(DownloadError::NoLeader) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// The other commands take client ports. The AdminServer's port is not guessed, since it would get the credentials.
    async fn is_client_port(&self) -> bool {
        let admin = &self.route.admin;
        let status = ServerStatus::ask_briefly(admin.address.clone(), admin.tls.clone(), WORD_TIMEOUT).await;
        matches!(
            status,
            Ok(_) | Err(StatusError::NotServing(_) | StatusError::SteppedAside(_) | StatusError::NotAllowed)
        )
    }

    /// The fields of a successful response. AdminServer reports some errors with the status 200.
    async fn json(&self, response: Response<Body>) -> Result<serde_json::Value, DownloadError> {
        let status = response.status();
        if matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) {
            let denial = timeout(self.patience, error_of(response)).await?;
            return Err(DownloadError::Denied(denial::explain(&denial, &self.route.who)));
        }
        let body = timeout(self.patience, to_bytes(response.into_body(), MAX_JSON)).await?;
        let fields: serde_json::Value = serde_json::from_slice(&body.map_err(DownloadError::Http)?).unwrap_or_default();
        match ErrorResponse::deserialize(&fields) {
            Ok(failure) if failure.cause == Some(ErrorCause::NotSynced) => Err(DownloadError::NoLeader),
            // These are the words of Apache's server.
            Ok(failure) if failure.error.contains("not currently serving") => Err(DownloadError::NoLeader),
            Ok(failure) => Err(DownloadError::Refused(failure.error)),
            Err(_) if status.is_success() => Ok(fields),
            Err(_) => Err(DownloadError::Refused(status.to_string())),
        }
    }

    async fn get(&self, command: &str) -> Result<Response<Body>, DownloadError> {
        self.send(self.request(command, Body::empty()).await?).await
    }

    /// A request for a command, with the login.
    pub async fn request(&self, command: &str, body: Body) -> Result<Request<Body>, DownloadError> {
        Ok(self.route.admin.request(command, body).await?)
    }

    /// Sends a request on a new connection, and waits for the head of the response.
    pub async fn send(&self, request: Request<Body>) -> Result<Response<Body>, DownloadError> {
        let admin = &self.route.admin;
        let (host, port) = (admin.address.host.as_str(), admin.address.port);
        let stream =
            timeout(CONNECT_TIMEOUT, TcpStream::connect((host, port))).await?.map_err(DownloadError::Connect)?;
        let exchange = async {
            let response = match &admin.tls {
                Some(tls) => send(tls.connect(host, stream).await.map_err(DownloadError::Handshake)?, request).await,
                None => send(stream, request).await,
            };
            response.map_err(DownloadError::Http)
        };
        timeout(self.patience, exchange).await?
    }
}
