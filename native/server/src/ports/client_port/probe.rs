//! Answers health checks on connections above the limits. Otherwise a full server would look dead, and be restarted.
//! It also answers the operator who asks which client has reached the limit.

use super::command::CommandCall;
use crate::clients::client_conns::Transport;
use crate::context::ServerContext;
use crate::monitoring::four_letter;
use crate::net::http::{ClientSubject, HttpStream, Scheme};
use crate::net::places::{Activity, Place};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy, sink};
use tokio::net::TcpStream;
use tokio::time::timeout;
use zebu_live::{hosts, view};
use zebu_protocol::id::ClientConnId;

/// The four-letter words that health checks and collectors of metrics send. They change nothing, and are cheap to
/// answer.
const WORDS: [&[u8; 4]; 7] = [b"conf", b"hlth", b"isro", b"mntr", b"ruok", b"srvr", b"stat"];

/// How long a probe may take to send its word, and to read the answer.
const PATIENCE: Duration = Duration::from_secs(2);

/// The most bytes that are read after the word.
const MAX_REST_BYTES: u64 = 1024;

/// No admitted connection has this id.
const UNLISTED: ClientConnId = ClientConnId(0);

/// A connection that has sent one of the words.
pub(super) struct Probe {
    stream: Box<dyn HttpStream>,
    request: Request,
}

enum Request {
    Word([u8; 4]),
    /// The server's view, for a caller who has connected in this way.
    View(Transport),
    /// A command. `start` is what has been read of its HTTP request.
    Command {
        subject: ClientSubject,
        start: Vec<u8>,
    },
}

impl Probe {
    /// Reads the first four bytes. Returns `None`, and closes the connection, unless they are one of `WORDS`, or
    /// announce a command.
    pub(super) async fn recognise(stream: TcpStream, scheme: Scheme) -> Option<Probe> {
        let reading = async {
            let Ok(Some((mut stream, ClientSubject(subject)))) = scheme.open(stream).await else { return None };
            let first = read_first_bytes(&mut stream).await?;
            if first == view::REQUEST.as_bytes() {
                // The view only depends on whether there is a certificate.
                let caller = if subject.is_some() { Transport::MutualTls } else { Transport::Plain };
                return Some(Probe { stream, request: Request::View(caller) });
            }

            if let Some(start) = first.strip_prefix(hosts::WORD.as_bytes()) {
                let request = Request::Command { subject: ClientSubject(subject), start: start.to_vec() };
                return Some(Probe { stream, request });
            }

            let word = *first.first_chunk()?;
            if !WORDS.contains(&&word) {
                return None;
            }
            Some(Probe { stream, request: Request::Word(word) })
        };
        timeout(PATIENCE, reading).await.ok()?
    }

    pub(super) async fn answer(
        mut self,
        context: &Arc<ServerContext>,
        remote: SocketAddr,
        place: Arc<Place>,
    ) -> io::Result<()> {
        place.set(Activity::Answering);
        let answer = match self.request {
            Request::Word(word) => four_letter::answer(context, word, None, UNLISTED).await,
            Request::View(caller) => four_letter::view(context, caller).await,
            Request::Command { subject, start } => {
                return CommandCall { stream: self.stream, subject, start }.answer(context, remote, place).await;
            }
        };
        place.set(Activity::Waiting);

        let sending = async {
            self.stream.write_all(answer.as_bytes()).await?;
            self.stream.shutdown().await?;
            // Closing with an unread line break would reset the connection, and could discard the answer.
            copy(&mut self.stream.take(MAX_REST_BYTES), &mut sink()).await.map(drop)
        };
        timeout(PATIENCE, sending).await?
    }
}

/// Reads a word, and the next byte if it has come with the word.
async fn read_first_bytes(stream: &mut Box<dyn HttpStream>) -> Option<Vec<u8>> {
    let mut bytes = [0; view::REQUEST.len()];
    let mut length = 0;
    while length < WORDS[0].len() {
        match stream.read(&mut bytes[length..]).await {
            Ok(0) | Err(_) => return None,
            Ok(more) => length += more,
        }
    }
    Some(bytes[..length].to_vec())
}
