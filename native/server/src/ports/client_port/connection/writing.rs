//! Sends responses to a client that may read slowly, and keeps receiving meanwhile.

use super::sizes::{LARGE_BACKLOG_BYTES, LINGER, WRITE_BYTES};
use super::stream::{ClientStream, Moved, SendError, poll_move};
use super::{Connection, spare};
use std::future::poll_fn;
use std::time::{Duration, Instant};
use tokio::time::sleep_until;

/// How often the memory of a response that is sent in pieces is measured. The response shares memory with the tree, and
/// has more of it to itself when the znode changes.
const MEMORY_CHECK_INTERVAL: Duration = Duration::from_secs(1);

impl Connection {
    /// Writes all pending responses. Meanwhile the connection is also read from, so that the pings of a client with a slow
    /// network keep its session alive; requests are only buffered. Returns whether there is new input to process.
    ///
    /// # Errors
    /// The connection broke, or the client neither read nor sent anything for too long.
    pub(super) async fn write(&mut self, stream: &mut impl ClientStream) -> Result<bool, SendError> {
        let silence_limit = self.silence_limit().max(LINGER);
        let mut written = 0;
        let mut last_progress = Instant::now();
        // Once the server has ended the connection, until when the client may still read.
        let mut linger_until: Option<Instant> = None;
        // Since when the client has hardly read anything, and how much it had read then.
        let mut unread_since = last_progress;
        let mut written_then = 0;
        let mut has_received = false;
        let mut was_woken = false;
        let mut has_input_ended = false;

        self.report(Some(unread_since));
        loop {
            let mut limit = last_progress + silence_limit;
            if let Some(until) = linger_until {
                limit = limit.min(until);
            }
            let wake_at = if self.steps.listing().is_some() { self.look_at.min(limit) } else { limit };

            let reads_ahead = !has_input_ended && self.incoming.has_room();
            let mut ahead = if reads_ahead { Some(&mut self.incoming.bytes) } else { None };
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
                        last_progress = Instant::now();
                        if written >= written_then + WRITE_BYTES {
                            unread_since = last_progress;
                            written_then = written;
                            self.report(Some(unread_since));
                        }
                        if !reads_ahead && !has_input_ended {
                            // The client reads, so it is alive, although nothing is read from it.
                            self.incoming.heard = last_progress;
                            self.handle.heard();
                        }
                    }
                    // The input has ended or failed, but the client may still get its responses. The next read in
                    // `serve` finds the same end or error.
                    Moved::Read(0) => has_input_ended = true,
                    Moved::Read(count) => {
                        self.received(count);
                        has_received = true;
                        // With a large backlog, pings are not enough: the client has to read.
                        if self.handle.backlog() <= LARGE_BACKLOG_BYTES + self.out.len() {
                            last_progress = self.incoming.heard;
                        }
                    }
                },
                () = self.handle.woken() => {
                    was_woken = true;
                    self.stop_if_evicted()?;
                    self.report(Some(unread_since));
                    if linger_until.is_none() && self.handle.is_ended() {
                        linger_until = Some(Instant::now() + LINGER);
                    }
                }
                // Most writes don't wait, and then no timer is created.
                () = async { sleep_until(wake_at.into()).await } => {
                    if Instant::now() >= limit {
                        return Err(SendError::SlowReader);
                    }
                    self.measure_listing(unread_since);
                    self.report(Some(unread_since));
                }
            }
        }

        self.out.clear();
        if self.steps.is_empty() {
            spare::give_back(&mut self.out);
        }
        if was_woken {
            self.take_messages();
        }
        Ok(has_received || was_woken)
    }

    /// Measures the memory of the response that is being sent in pieces.
    fn measure_listing(&mut self, unread_since: Instant) {
        let is_stalled = unread_since.elapsed() >= MEMORY_CHECK_INTERVAL;
        self.listing_bytes = match self.steps.listing() {
            Some(listing) if is_stalled => listing.held(),
            // A client that is reading will soon release what its response shares with the tree, so that part doesn't
            // count. The client may be the one that is making room on this server, and should not be closed.
            Some(listing) => listing.allocated(),
            None => 0,
        };
        self.look_at = Instant::now() + MEMORY_CHECK_INTERVAL;
    }
}
