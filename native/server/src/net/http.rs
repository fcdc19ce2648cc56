//! The HTTP server for operators and their tools. It limits the number of connections and closes idle ones.

use super::listen::accept;
use super::refusals::Refusals;
use crate::config_file::ZooCfg;
use crate::tls::{Tls, first_byte, is_handshake};
use axum::extract::{ConnectInfo, Request};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse as _, Response};
use axum::{Extension, Router};
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_io_timeout::TimeoutStream;
use tracing::debug;

/// The most open connections. Further ones wait to be accepted.
pub const MAX_CONNECTIONS: usize = 64;

/// How long a request may take from its header until the response begins, and how long a client may stop reading the
/// response.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Whether a port uses TLS.
#[derive(Clone)]
pub enum Scheme {
    Http,
    Https(Tls),
    /// The first byte from the client decides.
    Both(Tls),
}

impl fmt::Display for Scheme {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Scheme::Http => "http",
            Scheme::Https(_) | Scheme::Both(_) => "https",
        })
    }
}

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

impl Scheme {
    /// The scheme of the AdminServer.
    pub fn for_admin(cfg: &ZooCfg, tls: Option<Tls>) -> Scheme {
        let Some(https) = &cfg.admin_https else { return Scheme::Http };
        tls.map_or(Scheme::Http, if https.required { Scheme::Https } else { Scheme::Both })
    }

    /// Performs the TLS handshake, if there has to be one. `None` if the client only checked that the port is open.
    async fn open(&self, stream: TcpStream) -> io::Result<Option<Box<dyn Stream>>> {
        let Some(first) = first_byte(&stream).await? else { return Ok(None) };
        match (self, is_handshake(first)) {
            (Scheme::Http | Scheme::Both(_), false) => Ok(Some(Box::new(stream))),
            (Scheme::Http, true) => {
                Err(io::Error::new(io::ErrorKind::InvalidData, "the client uses TLS, but this port does not"))
            }
            (Scheme::Https(tls), _) | (Scheme::Both(tls), true) => Ok(Some(Box::new(tls.accept(stream).await?.0))),
        }
    }
}

/// Serves requests forever; they carry the client's address as [`ConnectInfo`]. A connection is closed if no request
/// begins within `idle` or if a request makes no progress. `purpose` names the port in the log.
pub async fn serve(scheme: Scheme, listener: TcpListener, router: Router, idle: Duration, purpose: &'static str) {
    serve_within(scheme, listener, router, idle, REQUEST_TIMEOUT, purpose).await;
}

async fn serve_within(
    scheme: Scheme,
    listener: TcpListener,
    router: Router,
    idle: Duration,
    patience: Duration,
    purpose: &'static str,
) {
    let router = router.layer(from_fn(move |request, next| answer_within(patience, request, next)));
    let places = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    let refusals = Arc::new(Refusals::default());
    loop {
        // The semaphore is never closed.
        let Ok(place) = places.clone().acquire_owned().await else { return };
        let (stream, remote) = accept(&listener, purpose).await;
        // Otherwise a record of the event stream can wait 40 ms. This only fails on a connection that has ended.
        let _ = stream.set_nodelay(true);
        let service = TowerToHyperService::new(router.clone().layer(Extension(ConnectInfo(remote))));
        let (scheme, refusals) = (scheme.clone(), refusals.clone());
        tokio::spawn(async move {
            let stream = match timeout(idle.min(patience), scheme.open(stream)).await.unwrap_or_else(|e| Err(e.into()))
            {
                Ok(Some(stream)) => stream,
                Ok(None) => return,
                Err(e) if e.kind() == io::ErrorKind::InvalidData => {
                    return refusals.log(format_args!("{purpose}: refused connection from {remote}: {e}"));
                }
                Err(e) => return debug!("{purpose}: {remote}: {e}"),
            };
            let mut stream = Box::pin(TimeoutStream::new(stream));
            stream.as_mut().set_write_timeout_pinned(Some(patience));
            let served = http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(idle)
                .serve_connection(TokioIo::new(stream), service)
                .await;
            if let Err(e) = served {
                debug!("{purpose}: {remote}: {e}");
            }
            drop(place);
        });
    }
}

async fn answer_within(patience: Duration, request: Request, next: Next) -> Response {
    // These take as long as the size of the data requires. They check permissions first, and have their own limits.
    if matches!(request.uri().path().rsplit('/').next(), Some("snapshot" | "snap" | "restore" | "rest")) {
        return next.run(request).await;
    }
    match timeout(patience, next.run(request)).await {
        Ok(response) => response,
        Err(_) => (StatusCode::REQUEST_TIMEOUT, "request timed out\n").into_response(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::to_bytes;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    #[tokio::test]
    async fn inactive_connections_make_room_for_others() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("its address");
        let router = Router::new().fallback(|request: Request| async move {
            match request.uri().path() {
                "/large" => vec![0; 64 << 20],
                _ => to_bytes(request.into_body(), 10).await.map(Vec::from).unwrap_or_default(),
            }
        });
        let short = Duration::from_millis(200);
        let server = tokio::spawn(serve_within(Scheme::Http, listener, router, short, short, "test"));
        // A missing body, a response that is not read, silence after a response, silence from the start.
        let kinds = [
            "POST / HTTP/1.1\r\nContent-Length: 1\r\n\r\n",
            "GET /large HTTP/1.1\r\n\r\n",
            "GET / HTTP/1.1\r\n\r\n",
            "",
        ];
        for kind in kinds {
            let mut held = Vec::new();
            for _ in 0..MAX_CONNECTIONS {
                let mut stream = TcpStream::connect(address).await.expect("connects");
                stream.write_all(kind.as_bytes()).await.expect("is sent");
                held.push(stream);
            }
            let mut late = TcpStream::connect(address).await.expect("connects");
            late.write_all(b"GET / HTTP/1.1\r\nConnection: close\r\n\r\n").await.expect("is sent");
            let mut answer = String::new();
            let read = timeout(Duration::from_secs(30), late.read_to_string(&mut answer)).await;
            assert!(matches!(read, Ok(Ok(_))) && answer.starts_with("HTTP/1.1 200"), "{kind:?}: {answer:?}");
        }
        server.abort();
    }
}
