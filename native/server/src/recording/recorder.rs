//! The owner thread's part of a recording: encodes inputs and computes digests. It does no I/O.

use super::memory::require_room_for_copy;
use super::queue::{MAX_QUEUED_BYTES, Mode, Queue};
use super::writer::RecordingWriter;
use crate::config_file::ZooCfg;
use std::borrow::Cow;
use std::io::{self, Write};
use std::sync::Arc;
use std::thread;
use std::time::Duration;
use tracing::{info, warn};
use zebu_protocol::effect::Effect;
use zebu_protocol::input::Input;
use zebu_protocol::server::{ReadStore, Server};
use zebu_protocol::space::Room;
use zebu_protocol::time::Now;
use zebu_recording::digest::Digest;
use zebu_recording::format::{Entry, Origin, Position, Process};

/// How long a server that has stopped waits for the end of its recording.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// The memory that is kept from one batch to the next.
const KEPT_BATCH_BYTES: usize = 1 << 20;

/// Records the inputs of a server until it is dropped.
pub struct Recorder {
    queue: Arc<Queue>,
    position: Position,
    /// `None` during a gap.
    batch: Option<EncodedBatch>,
}

/// Encoded entries, no more than fit into the queue.
#[derive(Default)]
struct EncodedBatch(Vec<u8>);

impl Recorder {
    /// Starts to record a server that has just started with `effects`; `None` if it doesn't record.
    pub fn start<R: ReadStore>(cfg: &ZooCfg, server: &Server<R>, now: Now, effects: &[Effect]) -> Option<Recorder> {
        let queue = Arc::new(Queue::default());
        let data_dirs = vec![cfg.data_dir.clone(), cfg.data_log_dir.clone()];
        let writer = RecordingWriter { cfg: cfg.recording.clone()?, data_dirs, queue: queue.clone() };

        let process = Process { server: cfg.id, started: now.mono };
        let position = Position { process, inputs: 0, now, digest: Digest::default() };
        let (first, origin) = match require_room_for_copy() {
            Ok(()) => (Some(Box::new((position, server.checkpoint()))), Origin::Start(effects.to_vec())),
            Err(error) => (None, Origin::Gap(error.to_string())),
        };
        let batch = first.is_some().then(EncodedBatch::default);

        let spawned = thread::Builder::new().name("zebu-recording".into()).spawn(move || writer.run(first, origin));
        if let Err(error) = spawned {
            warn!("can't create the thread for the recording: {error}; the server continues without recording");
            return None;
        }
        Some(Recorder { queue, position, batch })
    }

    /// Records an input. This comes before the core's step, so that an input that causes a panic is recorded too.
    pub fn input(&mut self, now: Now, input: &Input) {
        if now != self.position.now {
            self.position.now = now;
            self.add(&Entry::Time(now));
        }
        self.position.inputs += 1;
        self.add(&Entry::Input(Cow::Borrowed(input)));
    }

    /// Records what the server is told about its disk and memory. An input must follow in the same batch.
    pub fn room(&mut self, room: Room) {
        self.add(&Entry::Room(room));
    }

    /// Passes the inputs since the last call to the writer. `effects` are all effects of these inputs.
    pub fn end_batch<R: ReadStore>(&mut self, server: &Server<R>, now: Now, effects: &[Effect]) {
        if let Some(batch) = &self.batch {
            if batch.0.is_empty() {
                return;
            }
            self.position.digest.add_effects(effects);
            self.position.digest.add_state(server);
            self.add(&Entry::Digest(self.position.digest));
        }

        match self.push() {
            Mode::Open => {}
            Mode::Interrupted => self.batch = None,
            Mode::NeedsCheckpoint => {
                self.position.now = now;
                self.queue.resume(Box::new((self.position, server.checkpoint())));
                self.batch = Some(EncodedBatch::default());
            }
        }
    }

    fn add(&mut self, entry: &Entry<'_>) {
        let Some(batch) = &mut self.batch else { return };
        if rmp_serde::encode::write(batch, entry).is_err() {
            // This only fails if the batch is full. The writer then reports the gap.
            self.batch = None;
        }
    }

    fn push(&mut self) -> Mode {
        let mode = self.queue.push(self.batch.as_ref().map(|batch| &batch.0[..]));
        if let Some(EncodedBatch(bytes)) = &mut self.batch {
            bytes.clear();
            bytes.shrink_to(KEPT_BATCH_BYTES);
        }
        mode
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        // After a panic of the core, the batch ends with the input that caused it.
        let mode = self.push();
        let is_written = self.queue.close(CLOSE_TIMEOUT);
        if !is_written {
            warn!(
                "the last inputs before this shutdown may be missing from the recording, because the disk of \
                 recording.dir is too slow"
            );
        } else if mode == Mode::Open {
            info!("recording ends with digest {}", self.position.digest);
        }
    }
}

impl Write for EncodedBatch {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > MAX_QUEUED_BYTES {
            return Err(io::ErrorKind::OutOfMemory.into());
        }
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
