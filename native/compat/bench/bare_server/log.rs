//! A log that is written as cheaply as possible: past the page cache, into a file whose space is allocated and reused.

use crate::write_buffer::WriteBuffer;
use nix::fcntl::OFlag;
use nix::sys::eventfd::{EfdFlags, EventFd};
use parking_lot::{Condvar, Mutex};
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use zebu_core::disk::adler::adler32;

const BLOCK: usize = 4096;
const FILE_SIZE: usize = 64 << 20;
const BATCH_SIZE: usize = 8 << 20;

/// Records in memory that is aligned for `O_DIRECT`.
struct Batch {
    memory: WriteBuffer,
    length: usize,
    /// The number of records up to the end of this batch.
    upto: u64,
}

impl Batch {
    fn new() -> io::Result<Batch> {
        Ok(Batch { memory: WriteBuffer::new(BATCH_SIZE)?, length: 0, upto: 0 })
    }
}

struct Disk {
    file: File,
    position: usize,
}

impl Disk {
    /// Makes a batch durable and empties it.
    fn sync(&mut self, batch: &mut Batch, shared: &Shared) -> io::Result<()> {
        let length = std::mem::take(&mut batch.length).next_multiple_of(BLOCK);
        if self.position + length > FILE_SIZE {
            self.position = 0;
        }
        self.file.write_all_at(&batch.memory[..length], self.position as u64)?;
        self.position += length;
        shared.synced.store(batch.upto, Ordering::Release);
        Ok(())
    }
}

struct Shared {
    waiting: Mutex<Batch>,
    has_records: Condvar,
    synced: AtomicU64,
    done: EventFd,
}

pub struct Log {
    shared: Arc<Shared>,
    /// `None` if the log's thread has it.
    disk: Option<Disk>,
    appended: u64,
    submitted: u64,
}

impl Log {
    pub fn create(path: &Path, has_thread: bool) -> io::Result<Log> {
        let filled = File::create_new(path)?;
        filled.write_all_at(&vec![0; FILE_SIZE], 0)?;
        filled.sync_all()?;
        // With O_DSYNC, each write is durable when it returns.
        let open =
            |flags: OFlag| OpenOptions::new().write(true).custom_flags((flags | OFlag::O_DSYNC).bits()).open(path);
        let file = open(OFlag::O_DIRECT).or_else(|error| {
            eprintln!("using the page cache for {}, which is slower than O_DIRECT: {error}", path.display());
            open(OFlag::empty())
        })?;
        let disk = Disk { file, position: 0 };
        let shared = Arc::new(Shared {
            waiting: Mutex::new(Batch::new()?),
            has_records: Condvar::new(),
            synced: AtomicU64::new(0),
            done: EventFd::from_flags(EfdFlags::EFD_NONBLOCK)?,
        });
        if !has_thread {
            return Ok(Log { shared, disk: Some(disk), appended: 0, submitted: 0 });
        }
        let log = Log { shared: shared.clone(), disk: None, appended: 0, submitted: 0 };
        std::thread::spawn(move || {
            let Err(error) = sync_forever(disk, &shared);
            eprintln!("can't write the log: {error}");
            std::process::exit(1);
        });
        Ok(log)
    }

    /// Becomes readable after each sync of the log's thread.
    pub fn done(&self) -> &EventFd {
        &self.shared.done
    }

    pub fn has_thread(&self) -> bool {
        self.disk.is_none()
    }

    /// The number of durable records.
    pub fn synced(&self) -> u64 {
        self.shared.synced.load(Ordering::Acquire)
    }

    /// Whether records were appended since the last [`Log::submit`].
    pub fn has_unsubmitted(&self) -> bool {
        self.submitted < self.appended
    }

    pub fn append(&mut self, record: &[u8]) -> io::Result<()> {
        let checksum = adler32(record).to_be_bytes();
        while self.shared.waiting.lock().length > BATCH_SIZE / 2 {
            // The other two servers commit without this one, so only this limits its batch.
            self.submit()?;
            std::thread::yield_now();
        }
        let batch = &mut *self.shared.waiting.lock();
        let free = &mut batch.memory[batch.length..];
        let place = free.get_mut(..4 + record.len()).ok_or_else(|| io::Error::other("a write is too large"))?;
        place[..4].copy_from_slice(&checksum);
        place[4..].copy_from_slice(record);
        self.appended += 1;
        (batch.length, batch.upto) = (batch.length + place.len(), self.appended);
        Ok(())
    }

    /// Syncs the appended records, or tells the log's thread to do so.
    pub fn submit(&mut self) -> io::Result<()> {
        if std::mem::replace(&mut self.submitted, self.appended) == self.appended {
            return Ok(());
        }
        match &mut self.disk {
            Some(disk) => disk.sync(&mut self.shared.waiting.lock(), &self.shared)?,
            None => drop(self.shared.has_records.notify_one()),
        }
        Ok(())
    }
}

fn sync_forever(mut disk: Disk, shared: &Shared) -> io::Result<std::convert::Infallible> {
    let mut batch = Batch::new()?;
    loop {
        let mut waiting = shared.waiting.lock();
        shared.has_records.wait_while(&mut waiting, |waiting| waiting.length == 0);
        std::mem::swap(&mut *waiting, &mut batch);
        drop(waiting);
        disk.sync(&mut batch, shared)?;
        shared.done.write(1)?;
    }
}
