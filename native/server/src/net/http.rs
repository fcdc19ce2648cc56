//! The HTTP server behind the AdminServer and the metrics ports. It limits the number of connections and closes idle
//! ones.

use super::descriptors::{PER_PORT, share};
use super::listen::{Listener, accept};
use super::places::{Activity, Grace, Place, Places};
use super::refusals::Refusals;
use crate::config_file::ZooCfg;
use crate::support::task;
use crate::tls::{Tls, first_byte, is_handshake};
use axum::body::HttpBody as _;
use axum::extract::{ConnectInfo, Request};
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse as _, Response};
use axum::{Extension, Router};
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_io_timeout::TimeoutStream;
use tracing::debug;

/// How old a connection must be before a new one may replace it on a full port. `waiting` is short, since it delays
/// health checks. With 64 places, a check behind 640 idle connections waits ten times that long.
const GRACE: Grace = Grace { waiting: Duration::from_millis(100), answering: Duration::from_secs(2) };

/// How long a request may take from its header until the response begins, and how long a client may stop reading the
/// response.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// How long a connection that serves only one request waits for its header.
const ONLY_REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The subject of the client's verified certificate, if it has one. Every request carries it.
#[derive(Clone, Debug)]
pub struct ClientSubject(pub Option<String>);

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

/// A connection with or without TLS.
pub trait HttpStream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send> HttpStream for S {}

impl Scheme {
    /// The scheme of the AdminServer.
    pub fn for_admin(cfg: &ZooCfg, tls: Option<Tls>) -> Scheme {
        let Some(https) = &cfg.admin_https else { return Scheme::Http };
        let Some(tls) = tls else { return Scheme::Http };
        if https.required { Scheme::Https(tls) } else { Scheme::Both(tls) }
    }

    /// Performs the TLS handshake, if there has to be one. `None` if the client only checked that the port is open.
    pub async fn open(&self, stream: TcpStream) -> io::Result<Option<(Box<dyn HttpStream>, ClientSubject)>> {
        let Some(first) = first_byte(&stream).await? else { return Ok(None) };
        match (self, is_handshake(first)) {
            (Scheme::Http | Scheme::Both(_), false) => Ok(Some((Box::new(stream), ClientSubject(None)))),
            (Scheme::Http, true) => {
                Err(io::Error::new(io::ErrorKind::InvalidData, "the client uses TLS, but this port does not"))
            }
            (Scheme::Https(tls), _) | (Scheme::Both(tls), true) => {
                let (stream, subject) = tls.accept(stream).await?;
                Ok(Some((Box::new(stream), ClientSubject(subject))))
            }
        }
    }
}

/// Serves requests forever; they carry the client's address as [`ConnectInfo`]. A connection is closed if no request
/// begins within `idle` or if a request makes no progress. `purpose` names the port in the log.
pub async fn serve(scheme: Scheme, listener: Listener, router: Router, idle: Duration, purpose: &'static str) {
    HttpPort { scheme, router, idle, patience: REQUEST_TIMEOUT, purpose, refusals: Refusals::default() }
        .run(listener)
        .await;
}

/// What the connections of a port share.
struct HttpPort {
    scheme: Scheme,
    router: Router,
    idle: Duration,
    patience: Duration,
    purpose: &'static str,
    refusals: Refusals,
}

impl HttpPort {
    async fn run(self, listener: Listener) {
        let port = Arc::new(self);
        let places = Places::new(share(PER_PORT), GRACE);
        loop {
            let (stream, remote) = accept(&listener, port.purpose).await;
            let place = Arc::new(places.take(remote.ip()).await);

            let port = port.clone();
            task::spawn(async move {
                let HttpPort { purpose, refusals, .. } = &*port;
                match place.hold(port.serve(stream, remote, place.clone())).await {
                    Some(Ok(())) => {}
                    Some(Err(e)) if e.kind() == io::ErrorKind::InvalidData => {
                        refusals.log(format_args!("{purpose}: refused connection from {remote}: {e}"));
                    }
                    Some(Err(e)) => debug!("{purpose}: {remote}: {e}"),
                    None => refusals.log(format_args!("{purpose}: too many connections, closed one from {remote}")),
                }
            });
        }
    }

    async fn serve(&self, stream: TcpStream, remote: SocketAddr, place: Arc<Place>) -> io::Result<()> {
        let HttpPort { idle, patience, .. } = *self;
        // Otherwise a record of the event stream can wait 40 ms.
        stream.set_nodelay(true)?;
        let Some((stream, subject)) = timeout(idle.min(patience), self.scheme.open(stream)).await?? else {
            return Ok(());
        };

        let mut http = http1::Builder::new();
        http.header_read_timeout(idle);
        Accepted { stream, subject, remote, place }.serve(http, self.router.clone(), patience).await
    }
}

/// A connection whose next bytes are an HTTP request.
pub struct Accepted {
    pub stream: Box<dyn HttpStream>,
    pub subject: ClientSubject,
    pub remote: SocketAddr,
    pub place: Arc<Place>,
}

impl Accepted {
    /// Serves one request that is sent at once, and closes the connection.
    pub async fn serve_one(self, router: Router) -> io::Result<()> {
        self.place.set(Activity::Waiting);
        let mut http = http1::Builder::new();
        // As after a four-letter word, a caller such as `nc` may close its half of the connection.
        http.header_read_timeout(ONLY_REQUEST_TIMEOUT).keep_alive(false).half_close(true);
        self.serve(http, router, REQUEST_TIMEOUT).await
    }

    async fn serve(self, mut http: http1::Builder, router: Router, patience: Duration) -> io::Result<()> {
        let Accepted { stream, subject, remote, place } = self;
        let mut stream = Box::pin(TimeoutStream::new(stream));
        stream.as_mut().set_write_timeout_pinned(Some(patience));

        let limits = from_fn(move |request, next| answer_within(patience, place.clone(), request, next));
        let router = router.layer(limits).layer(Extension(ConnectInfo(remote))).layer(Extension(subject));
        http.timer(TokioTimer::new())
            .serve_connection(TokioIo::new(stream), TowerToHyperService::new(router))
            .await
            .map_err(io::Error::other)
    }
}

async fn answer_within(patience: Duration, place: Arc<Place>, request: Request, next: Next) -> Response {
    // A snapshot and a restore get no timeout, since they take as long as the size of the data requires. They check
    // permissions first, and have their own limits.
    let is_long = matches!(request.uri().path().rsplit('/').next(), Some("snapshot" | "snap" | "restore" | "rest"));
    let mut response = if is_long {
        place.set(Activity::Transfer);
        next.run(request).await
    } else {
        place.set(if request.body().is_end_stream() { Activity::Answering } else { Activity::Waiting });
        let answered = timeout(patience, next.run(request)).await;
        answered.unwrap_or_else(|_| (StatusCode::REQUEST_TIMEOUT, "request timed out\n").into_response())
    };

    let has_known_length = response.body().size_hint().exact().is_some();
    if has_known_length {
        place.set(Activity::Waiting);
    } else {
        // The response is a stream. A transfer is protected from being replaced, and the connection must not keep that
        // protection afterwards. So it is closed after the stream.
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
        place.set(Activity::Transfer);
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::to_bytes;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    #[tokio::test]
    async fn inactive_connections_make_room_for_others() {
        let listener = Listener::from(TcpListener::bind("127.0.0.1:0").await.expect("a port"));
        let address = listener.local_addr().expect("its address");
        let router = Router::new().fallback(|request: Request| async move {
            match request.uri().path() {
                "/large" => vec![0; 64 << 20],
                _ => to_bytes(request.into_body(), 10).await.map_or_default(Vec::from),
            }
        });
        let (long, refusals) = (Duration::from_secs(600), Refusals::default());
        let port = HttpPort { scheme: Scheme::Http, router, idle: long, patience: long, purpose: "test", refusals };
        let server = tokio::spawn(port.run(listener));
        // A missing body, a response that is not read, silence after a response, silence from the start.
        let kinds = [
            "POST / HTTP/1.1\r\nContent-Length: 1\r\n\r\n",
            "GET /large HTTP/1.1\r\n\r\n",
            "GET / HTTP/1.1\r\n\r\n",
            "",
        ];
        for kind in kinds {
            let mut held = Vec::new();
            for _ in 0..PER_PORT {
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

    #[tokio::test]
    async fn inactive_connections_are_closed() {
        let listener = Listener::from(TcpListener::bind("127.0.0.1:0").await.expect("a port"));
        let address = listener.local_addr().expect("its address");
        let router = Router::new().fallback(|body: String| async { body });
        let (short, refusals) = (Duration::from_millis(200), Refusals::default());
        let port = HttpPort { scheme: Scheme::Http, router, idle: short, patience: short, purpose: "test", refusals };
        let server = tokio::spawn(port.run(listener));

        for kind in ["POST / HTTP/1.1\r\nContent-Length: 1\r\n\r\n", "GET / HTTP/1.1\r\n\r\n", ""] {
            let mut stream = TcpStream::connect(address).await.expect("connects");
            stream.write_all(kind.as_bytes()).await.expect("is sent");
            assert!(timeout(Duration::from_secs(30), stream.read_to_end(&mut Vec::new())).await.is_ok(), "{kind:?}");
        }
        server.abort();
    }
}
