//! The thread that writes the recording. After an error it pauses, and then starts a new file.

use super::error::RecordError;
use super::file::RecordingFile;
use super::folder::Folder;
use super::memory::{MemoryCheck, require_room_for_copy};
use super::queue::{Checkpoint, Queue, WriterWork};
use super::rotation::Rotation;
use crate::config_file::RecordingCfg;
use parking_lot::Mutex;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};
use tracing::{info, warn};
use zebu_recording::format::{Entry, Head, Origin};

/// The time between two writes. While the writer sleeps, the owner thread doesn't have to wake it for each batch.
/// Larger pieces also compress better.
const WRITE_INTERVAL: Duration = Duration::from_millis(2);

/// The pause after an error. It doubles while errors continue, because the owner thread has to copy its state each time
/// that the recording resumes.
const MIN_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(300);

/// What the thread needs.
pub struct RecordingWriter {
    /// Where to write.
    pub cfg: RecordingCfg,
    /// The server's own directories, whose disks must not become full.
    pub data_dirs: Vec<PathBuf>,
    /// What to write.
    pub queue: Arc<Queue>,
}

impl RecordingWriter {
    /// Records until the server stops. `first` is its state after the start, if there was room for a copy.
    pub fn run(&self, mut first: Option<Checkpoint>, mut origin: Origin) {
        let mut pause = MIN_PAUSE;
        loop {
            let begun = Instant::now();
            let Err(error) = self.record(first.take(), origin) else { break };
            if begun.elapsed() > MAX_PAUSE {
                pause = MIN_PAUSE;
            }

            let dir = self.cfg.dir.display();
            let seconds = pause.as_secs();
            warn!(
                "recording to {dir} is interrupted: {error}. The server keeps running and will try to record again in \
                 {seconds} s"
            );
            let is_running = self.queue.pause(pause);
            if !is_running {
                break;
            }

            origin = Origin::Gap(error.to_string());
            pause = MAX_PAUSE.min(2 * pause);
        }
        self.queue.written();
    }

    /// Records until the server stops or there is a gap.
    fn record(&self, first: Option<Checkpoint>, origin: Origin) -> Result<(), RecordError> {
        let folder = Arc::new(Mutex::new(Folder::open(&self.cfg, &self.data_dirs)?));
        // This comes first, so that the owner thread doesn't copy its state for a disk that still fails.
        let mut file = RecordingFile::create(&folder)?;
        let checkpoint = match first {
            Some(checkpoint) => checkpoint,
            None => {
                require_room_for_copy()?;
                let Some(checkpoint) = self.queue.request_checkpoint() else { return Ok(()) };
                checkpoint
            }
        };

        let (position, server) = *checkpoint;
        file.write_checkpoint(&Head { position, origin }, &server)?;
        file.publish()?;
        drop(server);
        info!("recording inputs to {} (size limit: {} MiB)", self.cfg.dir.display(), self.cfg.max_size >> 20);
        self.write_entries(file, &folder)
    }

    /// Writes what the queue has, and begins the next file whenever one is full.
    fn write_entries(&self, mut file: RecordingFile, folder: &Arc<Mutex<Folder>>) -> Result<(), RecordError> {
        thread::scope(|scope| {
            let mut rotation: Option<Rotation<'_>> = None;
            let mut memory = MemoryCheck::default();
            loop {
                memory.run()?;
                match self.queue.take() {
                    WriterWork::Entries(entries) => file.append(&entries)?,
                    WriterWork::Overflow => {
                        file.append(&rmp_serde::to_vec(&Entry::Overflow)?)?;
                        return Err(RecordError::Overflow);
                    }
                    WriterWork::Stop => {
                        // The current file has everything, so the server doesn't have to wait for a rotation.
                        self.queue.written();
                        return Ok(());
                    }
                }

                if let Some(ready) = rotation.take_if(|rotation| rotation.is_ready()) {
                    file = ready.finish(file)?;
                } else if rotation.is_none() && file.is_full() {
                    rotation = Some(Rotation::start(scope, &file, folder)?);
                }
                thread::sleep(WRITE_INTERVAL);
            }
        })
    }
}
