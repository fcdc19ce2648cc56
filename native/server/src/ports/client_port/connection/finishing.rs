//! Sends the last responses of a connection, and makes sure that closing it doesn't discard them.

use super::sizes::LINGER;
use super::stream::{Stream, send};
use super::{Connection, spare};
use crate::clients::client_conns::Transport;
use std::time::Instant;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;
use zebu_protocol::effect::CloseReason;
use zebu_protocol::wire::op::OpCode;

/// No ping is expected before the session's timeout divided by this has passed. Clients send the first one after about a
/// third of the timeout.
const NO_PING_DIVISOR: u32 = 10;

impl Connection {
    /// Records a request. After a closeSession, only a ping can follow.
    pub(super) fn expect_after(&mut self, op: Option<OpCode>) {
        let closes = op == Some(OpCode::CloseSession) && self.link.session().is_some();
        self.silent_until = closes.then(|| self.opened + self.silence_limit() / NO_PING_DIVISOR);
    }

    /// Sends the remaining bytes. If the client may still send something, then waits a moment for it to close the
    /// connection. Closing a connection with unread bytes would reset it and could discard the response.
    pub async fn finish(&mut self, stream: &mut impl Stream) {
        spare::shrink(&mut self.out);
        let must_linger = !self.has_sent_everything();
        let ending = async {
            send(stream, &self.out).await?;
            stream.shutdown().await?;
            let mut rest = [0; 1024];
            let mut budget = 1 << 20;
            while must_linger && budget > 0 {
                match stream.read(&mut rest).await? {
                    0 => break,
                    n => budget -= n.min(budget),
                }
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
