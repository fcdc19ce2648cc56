//! The bounded queue from the owner thread to the thread that writes the recording. Its lock is never held during I/O.

use parking_lot::{Condvar, Mutex};
use std::mem;
use std::time::Duration;
use zebu_protocol::server::{Server, Unshared};
use zebu_recording::format::Position;

/// The most bytes that wait to be written.
pub const MAX_QUEUED_BYTES: usize = 32 << 20;

/// A copy of the server's state.
pub type Checkpoint = Box<(Position, Server<Unshared>)>;

/// Whether the queue takes entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// The queue takes entries.
    #[default]
    Open,
    /// The queue takes no entries. Some were lost, so later ones could not be replayed.
    Interrupted,
    /// The writer is ready again. The queue takes entries once the owner thread has supplied a checkpoint.
    NeedsCheckpoint,
}

/// What the writer has to do next.
#[derive(Debug, PartialEq, Eq)]
pub enum WriterWork {
    /// Write these entries. They are whole batches.
    Entries(Vec<u8>),
    /// Mark a gap.
    Overflow,
    /// End, because the server has stopped.
    Stop,
}

#[derive(Default)]
struct QueueState {
    mode: Mode,
    entries: Vec<u8>,
    checkpoint: Option<Checkpoint>,
    is_closed: bool,
    is_written: bool,
}

/// The queue.
#[derive(Default)]
pub struct Queue {
    state: Mutex<QueueState>,
    changed: Condvar,
}

/// The side of the owner thread.
impl Queue {
    /// Adds a batch, and returns the mode after that. `None` stands for a batch that was not encoded. Such a batch, or
    /// one that doesn't fit, interrupts the recording.
    pub fn push(&self, batch: Option<&[u8]>) -> Mode {
        let mut state = self.state.lock();
        if state.mode == Mode::Open {
            match batch {
                Some(batch) if state.entries.len() + batch.len() <= MAX_QUEUED_BYTES => {
                    state.entries.extend_from_slice(batch)
                }
                Some(_) | None => state.mode = Mode::Interrupted,
            }
            self.changed.notify_all();
        }
        state.mode
    }

    /// Answers [`Mode::NeedsCheckpoint`].
    pub fn resume(&self, checkpoint: Checkpoint) {
        let mut state = self.state.lock();
        state.checkpoint = Some(checkpoint);
        state.mode = Mode::Open;
        self.changed.notify_all();
    }

    /// Tells the writer to end, and waits for it. Returns false after the timeout.
    pub fn close(&self, timeout: Duration) -> bool {
        let mut state = self.state.lock();
        state.is_closed = true;
        self.changed.notify_all();
        self.changed.wait_while_for(&mut state, |state| !state.is_written, timeout);
        state.is_written
    }
}

/// The side of the writer.
impl Queue {
    /// Waits for something to do.
    pub fn take(&self) -> WriterWork {
        let mut state = self.state.lock();
        loop {
            if !state.entries.is_empty() {
                return WriterWork::Entries(mem::take(&mut state.entries));
            }
            if state.mode != Mode::Open {
                return WriterWork::Overflow;
            }
            if state.is_closed {
                return WriterWork::Stop;
            }
            self.changed.wait(&mut state);
        }
    }

    /// Drops all entries, takes no more, and waits for `time`. Returns false if the server has stopped.
    pub fn pause(&self, time: Duration) -> bool {
        let mut state = self.state.lock();
        state.entries = Vec::new();
        state.mode = Mode::Interrupted;
        self.changed.wait_while_for(&mut state, |state| !state.is_closed, time);
        !state.is_closed
    }

    /// Asks the owner thread for a checkpoint after a pause, and waits for it; `None` if the server has stopped.
    pub fn request_checkpoint(&self) -> Option<Checkpoint> {
        let mut state = self.state.lock();
        state.mode = Mode::NeedsCheckpoint;
        self.changed.wait_while(&mut state, |state| state.checkpoint.is_none() && !state.is_closed);
        state.checkpoint.take()
    }

    /// Reports that nothing more will be written.
    pub fn written(&self) {
        self.state.lock().is_written = true;
        self.changed.notify_all();
    }
}
