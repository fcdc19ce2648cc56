//! Downloads a snapshot from the AdminServer of Zebu, or of Apache ZooKeeper 3.9 and later.

use crate::client::http::{next_bytes, reason, send};
use crate::client::server_status::{ServerStatus, StatusError};
use axum::body::{Body, to_bytes};
use axum::http::{HeaderValue, Request, Response, StatusCode, Uri, header};
use std::fmt;
use std::io::{self, Write};
use std::str::FromStr;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::error::Elapsed;
use tokio::time::timeout;
use zebu_client::client::HostPort;
use zebu_server::tls::ClientTls;

/// How long connecting may take, so that the next server is tried soon.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a client port may take to answer a four-letter word.
const WORD_TIMEOUT: Duration = Duration::from_secs(3);

/// The longest response with JSON that is read.
const MAX_JSON: usize = 64 << 10;

/// The address of an AdminServer.
#[derive(Clone, Debug)]
pub struct AdminUrl {
    /// `None` if the address has no scheme.
    https: Option<bool>,
    host: String,
    port: u16,
    /// `admin.commandURL`.
    base: String,
}

impl FromStr for AdminUrl {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<AdminUrl, &'static str> {
        const EXPECTED: &str = "expected host:port, or a URL such as https://zk1:8080/commands";
        let uri: Uri = text.parse().map_err(|_| EXPECTED)?;
        let https = match uri.scheme_str() {
            None => None,
            Some("http") => Some(false),
            Some("https") => Some(true),
            Some(_) => return Err(EXPECTED),
        };
        let authority = uri.authority().filter(|_| uri.query().is_none()).ok_or(EXPECTED)?;
        let host = authority.host();
        let port = match authority.as_str().strip_prefix(host).ok_or(EXPECTED)? {
            "" => 8080,
            _ => authority.port_u16().ok_or(EXPECTED)?,
        };
        let base = Some(uri.path().trim_end_matches('/')).filter(|path| !path.is_empty()).unwrap_or("/commands");
        Ok(AdminUrl { https, host: host.into(), port, base: base.into() })
    }
}

impl fmt::Display for AdminUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}

/// Why a download failed.
#[derive(Debug, thiserror::Error)]
pub enum DownloadError {
    #[error("an https:// URL requires --ca, and an http:// URL can't be used with --ca")]
    Scheme,
    #[error("can't connect: {0}; check admin.serverAddress and admin.serverPort of the server")]
    Connect(io::Error),
    #[error("TLS handshake failed: {0}. Use --ca only if the server enables admin.forceHttps or admin.portUnification")]
    Handshake(io::Error),
    #[error(
        "no valid HTTP response ({0}); check that this is the port of the AdminServer. If the server enables \
         admin.forceHttps, use --ca. If it also enables admin.needClientAuth, use --cert with a certificate that the \
         server trusts"
    )]
    Http(axum::Error),
    #[error(
        "this is a client port, but snapshots come from the AdminServer; give -s the port in admin.serverPort (8080 by \
         default, 8081 in `zebu demo`)"
    )]
    ClientPort,
    #[error(
        "this is not an AdminServer; give -s the port in admin.serverPort (`zebu demo` has 8081, and its lab 8080)"
    )]
    OtherService,
    #[error("the server did not respond in time")]
    Timeout(#[from] Elapsed),
    #[error("access denied ({0}); use --auth-file with an identity that has all permissions on the znode /")]
    Denied(String),
    #[error("the server sent no snapshot: {0}")]
    Refused(String),
    #[error(
        "skipping this server: it has no leader, so its data may be out of date. If it has the only copy, use \
         --allow-stale"
    )]
    NoLeader,
    #[error(
        "this server has not served clients since its start, or is older than Zebu 0.3.0, or is Apache's; back up its \
         files with --from"
    )]
    NoStaleSnapshot,
    #[error("the download ended after {received} of {expected} bytes")]
    Incomplete { received: u64, expected: u64 },
    #[error("can't write the backup file: {0}")]
    Write(io::Error),
}

/// A client for AdminServers.
pub struct AdminClient {
    /// The header `Authorization`.
    pub authorization: HeaderValue,
    /// The settings for HTTPS.
    pub tls: Option<ClientTls>,
    /// How long a server may be silent.
    pub patience: Duration,
    /// Whether a server without a leader is asked too.
    pub allow_stale: bool,
}

impl AdminClient {
    /// Writes a snapshot of the server's current state to `out`.
    ///
    /// # Errors
    /// See [`DownloadError`].
    pub async fn snapshot(&self, url: &AdminUrl, out: &mut impl Write) -> Result<(), DownloadError> {
        if !self.has_leader(url).await? && !self.allow_stale {
            return Err(DownloadError::NoLeader);
        }

        let response = self.get(url, &format!("snapshot?streaming=true&allowStale={}", self.allow_stale)).await?;
        let size = response.headers().get("snapshot_size").and_then(|size| size.to_str().ok()?.parse().ok());
        let Some(expected) = size.filter(|_| response.status().is_success()) else {
            return Err(match self.json(response).await {
                Ok(_) => DownloadError::Refused("the response has no valid snapshot_size header".into()),
                Err(DownloadError::NoLeader) if self.allow_stale => DownloadError::NoStaleSnapshot,
                Err(error) => error,
            });
        };

        let (mut body, mut received) = (response.into_body(), 0);
        // A broken connection shows in the size.
        while let Ok(Some(piece)) = timeout(self.patience, next_bytes(&mut body)).await? {
            received += piece.len() as u64;
            if received > expected {
                break;
            }
            out.write_all(&piece).map_err(DownloadError::Write)?;
        }
        if received == expected { Ok(()) } else { Err(DownloadError::Incomplete { received, expected }) }
    }

    /// This also finds out whether the address is that of an AdminServer.
    async fn has_leader(&self, url: &AdminUrl) -> Result<bool, DownloadError> {
        let response = match self.get(url, "is_read_only").await {
            Err(DownloadError::Http(_)) if self.is_client_port(url).await => return Err(DownloadError::ClientPort),
            response => response?,
        };
        match self.json(response).await {
            Ok(fields) => fields["read_only"].as_bool().map(|read_only| !read_only).ok_or(DownloadError::OtherService),
            Err(DownloadError::NoLeader) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// The other commands take client ports. The AdminServer's port is not guessed, since it would get the credentials.
    async fn is_client_port(&self, url: &AdminUrl) -> bool {
        let address = HostPort { host: url.host.trim_matches(['[', ']']).into(), port: url.port };
        let status = ServerStatus::ask_briefly(address, self.tls.clone(), WORD_TIMEOUT).await;
        matches!(status, Ok(_) | Err(StatusError::NotServing | StatusError::SteppedAside(_) | StatusError::NotAllowed))
    }

    /// The fields of a successful response. AdminServer reports some errors with the status 200.
    async fn json(&self, response: Response<Body>) -> Result<serde_json::Value, DownloadError> {
        let status = response.status();
        if matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) {
            return Err(DownloadError::Denied(timeout(self.patience, reason(response)).await?));
        }
        let body = timeout(self.patience, to_bytes(response.into_body(), MAX_JSON)).await?;
        let fields: serde_json::Value = serde_json::from_slice(&body.map_err(DownloadError::Http)?).unwrap_or_default();
        match fields["error"].as_str() {
            Some(error) if error.contains("not currently serving") => Err(DownloadError::NoLeader),
            Some(error) => Err(DownloadError::Refused(error.into())),
            None if status.is_success() => Ok(fields),
            None => Err(DownloadError::Refused(status.to_string())),
        }
    }

    async fn get(&self, url: &AdminUrl, command: &str) -> Result<Response<Body>, DownloadError> {
        if url.https.is_some_and(|https| https != self.tls.is_some()) {
            return Err(DownloadError::Scheme);
        }
        let request = Request::get(format!("{}/{command}", url.base))
            .header(header::HOST, url.to_string())
            .header(header::AUTHORIZATION, &self.authorization)
            .body(Body::empty())
            .map_err(|error| DownloadError::Http(axum::Error::new(error)))?;
        let host = url.host.trim_matches(['[', ']']);
        let stream =
            timeout(CONNECT_TIMEOUT, TcpStream::connect((host, url.port))).await?.map_err(DownloadError::Connect)?;
        let exchange = async {
            let response = match &self.tls {
                Some(tls) => send(tls.connect(host, stream).await.map_err(DownloadError::Handshake)?, request).await,
                None => send(stream, request).await,
            };
            response.map_err(DownloadError::Http)
        };
        timeout(self.patience, exchange).await?
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_get_the_default_port_and_path() {
        for (text, expected) in [
            ("zk1", Some("zk1:8080/commands")),
            ("[::1]:9", Some("[::1]:9/commands")),
            ("https://zk1:9/admin/", Some("zk1:9/admin")),
            ("zk1:99999", None),
            ("ftp://zk1", None),
            ("http://user:password@zk1:9", None),
            ("/commands", None),
        ] {
            let url = text.parse::<AdminUrl>().ok().map(|url| format!("{url}{}", url.base));
            assert_eq!(url.as_deref(), expected, "{text}");
        }
    }
}
