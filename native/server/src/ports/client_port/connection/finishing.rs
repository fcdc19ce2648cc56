//! Sends the last responses of a connection, and makes sure that closing it doesn't discard them.

use super::sizes::LINGER;
use super::stream::{ClientStream, send};
use super::{Connection, spare};
use crate::clients::client_conns::Transport;
use std::time::Instant;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;
use zebu_protocol::effect::CloseReason;
use zebu_protocol::wire::op::OpCode;

/// A new connection is expected to send no ping during the session's timeout divided by this: 3 s for a timeout of 30
/// s. Clients send their first ping after about a third of the timeout.
const NO_PING_DIVISOR: u32 = 10;

/// The most bytes that are read from a closed connection, and how many at once.
const MAX_DISCARDED_BYTES: usize = 1 << 20;
const DISCARD_BUFFER_BYTES: usize = 1 << 10;

impl Connection {
    /// Records until when the client will send nothing after this request. That is only known for a closeSession: only
    /// a ping can follow it, and no ping comes soon after the opening of the connection.
    pub(super) fn expect_after(&mut self, op: Option<OpCode>) {
        let closes = op == Some(OpCode::CloseSession) && self.link.session().is_some();
        self.silent_until = if closes { Some(self.opened + self.silence_limit() / NO_PING_DIVISOR) } else { None };
    }

    /// Sends the remaining bytes. If the client may still send something, then waits a moment for it to close the
    /// connection. Closing a connection with unread bytes would reset it and could discard the response.
    pub async fn finish(&mut self, stream: &mut impl ClientStream) {
        spare::shrink(&mut self.out);
        let must_linger = !self.has_sent_everything();
        let ending = async {
            send(stream, &self.out).await?;
            stream.shutdown().await?;
            if must_linger {
                discard_input(stream).await?;
            }
            std::io::Result::Ok(())
        };
        // A timeout or an error no longer matters.
        let _ = timeout(LINGER, ending).await;
    }

    /// Whether the client has closed its session, and neither a ping nor the end of TLS will follow. Waiting for such a
    /// client would only wake the thread once more.
    fn has_sent_everything(&self) -> bool {
        self.silent_until.is_some_and(|until| Instant::now() < until)
            && matches!(self.closing, Some(CloseReason::SessionEnded(_)))
            && self.incoming.bytes.is_empty()
            && self.handle.transport == Transport::Plain
    }
}

/// Reads until the client closes the connection, or has sent too much.
async fn discard_input(stream: &mut impl ClientStream) -> std::io::Result<()> {
    let mut buffer = [0; DISCARD_BUFFER_BYTES];
    let mut discarded = 0;
    while discarded < MAX_DISCARDED_BYTES {
        match stream.read(&mut buffer).await? {
            0 => break,
            count => discarded += count,
        }
    }
    Ok(())
}
