//! Writes a backup to a file or a stream, and verifies it on the way.
//!
//! A file gets its name only when it is complete. A stream can't be taken back, so its last bytes are held until the
//! backup is verified. Without them, the reader has no valid backup.

use super::partial::remove_when_stopped;
use std::fs::File;
use std::io::{self, IsTerminal as _, PipeWriter, Seek as _, Write};
use std::path::{Path, PathBuf};
use std::thread;
use zebu_protocol::disk::names;
use zebu_server::platform::file::{self, SyncExt as _};
use zebu_server::store::backup::BackupFacts;
use zebu_server::store::snapshots::{SnapshotParts, Unusable};
use zebu_server::support::files::{self, FileError};
use zebu_server::support::{entropy, user_file};

/// How many bytes are held back. It is more than the digest and the zxid at the end, without which a snapshot is valid.
const HELD_BYTES: usize = 16 << 10;

/// Why a backup can't be written.
#[derive(Debug, thiserror::Error)]
pub enum OutputError {
    #[error("{} exists; choose another name, or use --overwrite", .0.display())]
    Exists(PathBuf),
    #[error("{} is not a regular file or a pipe; give the name of a new file, or - for standard output", .0.display())]
    NotAFile(PathBuf),
    #[error("a server would take {} for one of its own files; choose another directory or name", .0.display())]
    AmongDataFiles(PathBuf),
    #[error("standard output is a terminal, which would alter the backup; redirect it, as in `zebu backup - > FILE`")]
    Terminal,
    #[error(transparent)]
    File(#[from] FileError),
    #[error("can't start to verify the backup: {0}")]
    Checker(io::Error),
    #[error("the snapshot is not usable: {0}")]
    Invalid(#[from] Unusable),
}

/// Whether the name stands for standard output: it is `-`, or a link such as `/dev/stdout`.
pub fn is_stdout(path: &Path) -> bool {
    let stdout = file::duplicate(&io::stdout()).and_then(|stdout| file::id(&stdout));
    let leads_there = stdout.is_ok_and(|stdout| file::id_at(path).is_ok_and(|id| id == stdout));
    user_file::is_dash(path) || (path.is_symlink() && leads_there)
}

/// Where a backup goes. Call [`BackupOutput::finish`] or [`BackupOutput::discard`] at the end.
pub struct BackupOutput {
    path: PathBuf,
    file: File,
    /// The name of the file until it is complete. `None` for a stream.
    partial: Option<PathBuf>,
    /// The last bytes, which `file` doesn't have yet.
    held: Vec<u8>,
    is_begun: bool,
}

impl BackupOutput {
    /// Opens a new file, a pipe or standard output.
    pub fn open(path: &Path, may_overwrite: bool) -> Result<BackupOutput, OutputError> {
        let (file, partial) = if is_stdout(path) {
            (file::duplicate(&io::stdout()).map_err(FileError::new("can't open", path))?, None)
        } else if path.metadata().is_ok_and(|found| file::is_pipe(&found)) {
            (File::options().write(true).open(path).map_err(FileError::new("can't open", path))?, None)
        } else {
            let partial = partial_name(path, may_overwrite)?;
            (create_private(&partial)?, Some(partial))
        };

        if file.is_terminal() {
            return Err(OutputError::Terminal);
        }
        Ok(BackupOutput { path: path.into(), file, partial, held: Vec::new(), is_begun: false })
    }

    /// Takes the backup that `fill` writes, and verifies it. Returns what it contains, and the result of `fill`.
    pub fn receive<T, E: From<OutputError>>(
        &mut self,
        fill: impl FnOnce(&mut dyn Write) -> Result<T, E>,
    ) -> Result<(BackupFacts, T), E> {
        let (bytes, to_checker) = io::pipe().map_err(OutputError::Checker)?;
        let name = self.path.clone();
        let check = move || BackupFacts::gather(SnapshotParts::of_stream(bytes, &name)?);
        let checker = thread::Builder::new().spawn(check).map_err(OutputError::Checker)?;

        let mut both = Both { output: self, to_checker, has_checker_ended: false };
        let filled = fill(&mut both);
        let has_checker_ended = both.has_checker_ended;
        drop(both);
        let checked = checker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));

        // If one side fails, the other one does too. The first failure is the cause.
        match (filled, checked) {
            (Ok(filled), Ok(facts)) => Ok((facts, filled)),
            (Err(_), Err(why)) if has_checker_ended => Err(OutputError::Invalid(why).into()),
            (Err(error), _) => Err(error),
            (Ok(_), Err(why)) => Err(OutputError::Invalid(why).into()),
        }
    }

    /// Forgets the backup so far, to take another one. Returns false if a stream has a part of it already.
    pub fn start_again(&mut self) -> Result<bool, OutputError> {
        self.held.clear();
        let Some(partial) = &self.partial else { return Ok(!self.is_begun) };
        self.file.set_len(0).and_then(|()| self.file.rewind()).map_err(FileError::new("can't empty", partial))?;
        Ok(true)
    }

    /// Completes a backup that was verified and accepted.
    pub fn finish(&mut self) -> Result<(), OutputError> {
        self.file.write_all(&self.held).map_err(FileError::new("can't write", &self.path))?;
        if self.file.metadata().map_err(FileError::new("can't sync", &self.path))?.is_file() {
            self.file.fsync().map_err(FileError::new("can't sync", &self.path))?;
        }
        Ok(self.partial.iter().try_for_each(|partial| files::rename(partial, &self.path))?)
    }

    /// Removes the file, unless it was completed.
    pub fn discard(self) -> Result<(), FileError> {
        drop(self.file);
        self.partial.iter().try_for_each(|partial| files::remove(partial))
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.held.extend(bytes);
        let due = self.held.len().saturating_sub(HELD_BYTES);
        self.is_begun |= due > 0;
        self.file.write_all(&self.held[..due])?;
        self.held.drain(..due);
        Ok(())
    }
}

/// Creates a file that only its owner can read: a backup contains all znodes, whatever their ACLs are.
pub fn create_private(path: &Path) -> Result<File, FileError> {
    remove_when_stopped(path)?;
    file::with_mode(0o600).write(true).create_new(true).open(path).map_err(FileError::new("can't create", path))
}

/// Checks the name of a new backup, and returns its name until it is complete.
fn partial_name(path: &Path, may_overwrite: bool) -> Result<PathBuf, OutputError> {
    if is_among_data_files(path) {
        return Err(OutputError::AmongDataFiles(path.into()));
    }
    match path.symlink_metadata() {
        Ok(found) if !found.is_file() => return Err(OutputError::NotAFile(path.into())),
        Ok(_) if !may_overwrite => return Err(OutputError::Exists(path.into())),
        // Creating the file reports other errors.
        Ok(_) | Err(_) => {}
    }

    // The name is random, so that two runs never write to the same file.
    Ok(path.with_added_extension(format!("{:x}.tmp", entropy::seed())))
}

/// In `snapshot.20260101`, a start or a purge would read the date as the newest zxid.
fn is_among_data_files(file: &Path) -> bool {
    let (name, folder) = (file.file_name().unwrap_or_default().to_string_lossy(), files::folder_of(file));
    names::parse(&name).is_some()
        && folder.canonicalize().is_ok_and(|folder| folder.ends_with("version-2"))
        && files::data_files(folder).is_ok_and(|found| !found.is_empty())
}

/// Writes to the output, and to the thread that verifies it.
struct Both<'a> {
    output: &'a mut BackupOutput,
    to_checker: PipeWriter,
    has_checker_ended: bool,
}

impl Write for Both<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.to_checker.write_all(bytes).inspect_err(|_| self.has_checker_ended = true)?;
        self.output.append(bytes)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
