//! Connections to a server, and questions that need no session.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;
use zebu_client::client::{ConnectError, HostPort};
use zebu_server::tls::ClientTls;

/// How long a server may take to respond whether it has a quorum.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// How long one address of a host is tried alone.
const NEXT_ADDRESS_DELAY: Duration = Duration::from_millis(250);

/// The longest accepted response to a four-letter word.
const MAX_WORD_RESPONSE: u64 = 1 << 20;

/// The same for the words that list all connections, ephemeral znodes or watches.
const MAX_LONG_RESPONSE: u64 = 64 << 20;

/// What to do if a port seems to have TLS.
pub const TLS_ADVICE: &str = "if this port uses TLS, add --ca and --cert, or give -s the server's zoo.cfg";

/// What to say if a port has answered with [`TLS_ALERT`].
pub const EXPECTS_TLS: &str = "this port expects TLS, so add --ca and --cert, or give -s the server's zoo.cfg";

/// How a TLS server begins its complaint about plain text.
pub const TLS_ALERT: &[u8] = b"\x15\x03";

/// A TCP connection with or without TLS.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// Connects to the first address of the host that accepts a connection.
///
/// # Errors
/// No address accepts a connection. Contains the reason of the last one.
pub async fn dial(host: HostPort, tls: Option<ClientTls>) -> Result<Box<dyn Stream>, ConnectError> {
    dial_and_tell(host, tls, &mut false).await
}

/// Like [`dial`]. It sets `is_accepted` before the TLS handshake, for a caller that may stop waiting.
pub async fn dial_and_tell(
    host: HostPort,
    tls: Option<ClientTls>,
    is_accepted: &mut bool,
) -> Result<Box<dyn Stream>, ConnectError> {
    let unknown = |error: io::Error| ConnectError::Unreachable(format!("unknown host ({error})"));
    let addresses = tokio::net::lookup_host((host.host.as_str(), host.port)).await.map_err(unknown)?;
    let mut attempts = Attempts { waiting: addresses.collect(), running: JoinSet::new() };

    let mut last = ConnectError::Unreachable("the host name does not resolve to an IP address".into());
    while let Some(attempt) = attempts.next().await {
        match attempt {
            Ok(stream) => {
                *is_accepted = true;
                stream.set_nodelay(true).map_err(|error| ConnectError::Broken(error.to_string()))?;
                let Some(tls) = &tls else { return Ok(Box::new(stream)) };
                match tls.connect(&host.host, stream).await {
                    Ok(stream) => return Ok(Box::new(stream)),
                    Err(error) => last = connect_error(&error),
                }
            }
            Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => last = ConnectError::Refused,
            Err(error) => last = ConnectError::Broken(error.to_string()),
        }
    }
    Err(last)
}

/// Tries the addresses of a host in order. A slow one doesn't hold up the next, as in RFC 8305.
struct Attempts {
    waiting: VecDeque<SocketAddr>,
    running: JoinSet<io::Result<TcpStream>>,
}

impl Attempts {
    /// The result of the next attempt that ends. `None` after the last one.
    async fn next(&mut self) -> Option<io::Result<TcpStream>> {
        let ended = loop {
            let Some(address) = self.waiting.pop_front() else { break self.running.join_next().await };
            self.running.spawn(TcpStream::connect(address));
            if let Ok(ended) = timeout(NEXT_ADDRESS_DELAY, self.running.join_next()).await {
                break ended;
            }
        };
        Some(ended?.unwrap_or_else(|error| Err(error.into())))
    }
}

/// Classifies a connection error. A failed TLS handshake would fail again.
pub fn connect_error(error: &io::Error) -> ConnectError {
    match error.kind() {
        io::ErrorKind::InvalidData => ConnectError::TlsFailed(with_remedy(error)),
        _ => ConnectError::Broken(error.to_string()),
    }
}

/// With TLS 1.3, a client learns only at its first read that it needs a certificate.
fn with_remedy(error: &io::Error) -> String {
    let text = error.to_string();
    if text.contains("CertificateRequired") {
        return "the server requires a certificate; add --cert, or give -s the server's zoo.cfg".into();
    }
    text
}

/// Why a server was given up, with advice if it has behaved like a port with TLS toward a client without it.
pub fn explain_failure(why: &ConnectError, uses_tls: bool) -> String {
    match why {
        ConnectError::NotServing | ConnectError::Protocol(_) if !uses_tls => format!("{why}; {TLS_ADVICE}"),
        _ => why.to_string(),
    }
}

/// Asks a server whether it has a quorum.
pub async fn probe(host: HostPort, tls: Option<ClientTls>) -> (HostPort, bool) {
    let ask = async {
        let mut stream = dial(host.clone(), tls).await.ok()?;
        stream.write_all(b"isro").await.ok()?;
        stream.flush().await.ok()?;
        let mut word = [0; 2];
        stream.read_exact(&mut word).await.ok()?;
        Some(word == *b"rw")
    };
    let quorum = timeout(PROBE_TIMEOUT, ask).await.ok().flatten().unwrap_or(false);
    (host, quorum)
}

/// Sends a four-letter word and returns the response. It is empty if the server closes the connection at once.
///
/// # Errors
/// The server can't be reached, or the connection breaks before a response.
pub async fn four_letter_word(host: HostPort, tls: Option<ClientTls>, word: &str) -> Result<String, ConnectError> {
    word_on(dial(host, tls).await?, word).await
}

/// Like [`four_letter_word`], on a new connection that the caller has opened.
pub async fn word_on(stream: Box<dyn Stream>, word: &str) -> Result<String, ConnectError> {
    ask_word(stream, word, MAX_WORD_RESPONSE).await
}

/// Like [`four_letter_word`], for a long list that is of no use unless it is whole.
///
/// # Errors
/// Also if the response is too long.
pub async fn long_four_letter_word(host: HostPort, tls: Option<ClientTls>, word: &str) -> Result<String, ConnectError> {
    let response = ask_word(dial(host, tls).await?, word, MAX_LONG_RESPONSE).await?;
    if response.len() as u64 >= MAX_LONG_RESPONSE {
        return Err(ConnectError::Broken(format!(
            "the response to {word} is longer than {} MiB",
            MAX_LONG_RESPONSE >> 20
        )));
    }
    Ok(response)
}

async fn ask_word(mut stream: Box<dyn Stream>, word: &str, most: u64) -> Result<String, ConnectError> {
    let mut response = Vec::new();
    let ask = async {
        stream.write_all(word.as_bytes()).await?;
        stream.flush().await?;
        stream.take(most).read_to_end(&mut response).await
    };
    match ask.await {
        // Some servers close the connection without the end that TCP or TLS expects.
        Err(error) if response.is_empty() => Err(connect_error(&error)),
        _ => Ok(String::from_utf8_lossy(&response).into_owned()),
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;
    use tokio::net::{TcpListener, TcpSocket};

    #[tokio::test]
    async fn a_silent_address_does_not_hide_the_next() {
        // Linux doesn't answer while a listener's queue is full.
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let full = socket.listen(0).unwrap();
        let _queued = TcpStream::connect(full.local_addr().unwrap()).await.unwrap();
        let open = TcpListener::bind("127.0.0.1:0").await.unwrap();

        let waiting = [&full, &open].map(|listener| listener.local_addr().unwrap()).into();
        let stream = Attempts { waiting, running: JoinSet::new() }.next().await.unwrap().unwrap();
        assert_eq!(stream.peer_addr().unwrap(), open.local_addr().unwrap());
    }
}
