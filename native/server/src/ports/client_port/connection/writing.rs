//! Sends responses to a client that may read slowly, and keeps receiving meanwhile.

use super::sizes::{LARGE_BACKLOG, LINGER, WRITE_SIZE};
use super::stream::{Moved, Stream, WriteError, poll_move};
use super::{Connection, spare};
use std::future::poll_fn;
use std::time::{Duration, Instant};
use tokio::time::sleep_until;
use zebu_protocol::wire::client::Listing;

/// How often the memory of a response that is sent in pieces is measured. It grows while the znode changes.
const MEMORY_CHECK_INTERVAL: Duration = Duration::from_secs(1);

impl Connection {
    /// Writes all pending responses. Meanwhile the connection is also read from, so that the pings of a client with a slow
    /// network keep its session alive; requests are only buffered. Returns whether there is new input to process.
    ///
    /// # Errors
    /// The connection broke, or the client neither read nor sent anything for too long.
    pub(super) async fn write(&mut self, stream: &mut impl Stream) -> Result<bool, WriteError> {
        let silence_limit = self.silence_limit().max(LINGER);
        let (mut written, mut since, mut end) = (0, Instant::now(), None);
        let (mut came, mut woken, mut is_over) = (false, false, false);
        // Since when the client has hardly read anything, and how much it had read then.
        let (mut unread_since, mut taken) = (since, 0);
        self.report(Some(unread_since));
        loop {
            let limit = end.map_or(since + silence_limit, |end| (since + silence_limit).min(end));
            let wake = self.steps.listing().map_or(limit, |_| self.look_at.min(limit));
            let is_heard = !is_over && self.incoming.has_room();
            let mut ahead = Some(&mut self.incoming.bytes).filter(|_| is_heard);
            let moving = poll_fn(|cx| {
                let moved = poll_move(stream, &self.out, &mut written, ahead.as_deref_mut(), cx);
                if moved.is_pending() {
                    spare::shrink(&mut self.out);
                }
                moved
            });
            tokio::select! {
                biased;
                moved = moving => match moved? {
                    Moved::Sent => break,
                    Moved::Written => {
                        since = Instant::now();
                        if written >= taken + WRITE_SIZE {
                            (unread_since, taken) = (since, written);
                            self.report(Some(unread_since));
                        }
                        if !is_heard && !is_over {
                            // The client reads, so it is alive, although nothing is read from it.
                            self.incoming.heard = since;
                            self.handle.heard();
                        }
                    }
                    // The next read finds the same end or error; the responses may still arrive.
                    Moved::Read(0) => is_over = true,
                    Moved::Read(count) => {
                        self.received(count);
                        came = true;
                        if self.handle.backlog() <= LARGE_BACKLOG + self.out.len() {
                            since = self.incoming.heard;
                        }
                    }
                },
                () = self.handle.woken() => {
                    woken = true;
                    self.stop_if_evicted()?;
                    self.report(Some(unread_since));
                    if end.is_none() && self.handle.is_ended() {
                        end = Some(Instant::now() + LINGER);
                    }
                }
                // Most writes don't wait, and then no timer is created.
                () = async { sleep_until(wake.into()).await } => {
                    if Instant::now() >= limit {
                        return Err(WriteError::SlowReader);
                    }
                    // A client that reads soon lets go of what it shares with the tree. It may be the one that makes room.
                    let is_stalled = unread_since.elapsed() >= MEMORY_CHECK_INTERVAL;
                    let measure = if is_stalled { Listing::held } else { Listing::allocated };
                    self.listing_bytes = self.steps.listing().map_or(0, measure);
                    self.look_at = Instant::now() + MEMORY_CHECK_INTERVAL;
                    self.report(Some(unread_since));
                }
            }
        }
        self.out.clear();
        if self.steps.is_empty() {
            spare::give_back(&mut self.out);
        }
        if woken {
            self.take_messages();
        }
        Ok(came || woken)
    }
}
