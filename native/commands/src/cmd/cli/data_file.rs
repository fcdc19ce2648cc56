//! The files of `-f` and `-o`, which have the data of a znode.

use super::failure::Failure;
use crate::output::say_error;
use bytes::Bytes;
use std::fs::File;
use std::io::{self, IsTerminal as _, Seek as _, SeekFrom, Write as _};
use std::thread;
use tokio::sync::oneshot;
use zebu_server::platform::file::duplicate;
use zebu_server::support::user_file::SizeLimit;

/// The name of standard input and output among files.
pub const STANDARD_STREAM: &str = "-";

/// Whether a file name stands for standard input.
pub fn is_standard_input(name: &str) -> bool {
    [STANDARD_STREAM, "/dev/stdin", "/dev/fd/0"].contains(&name)
}

/// Whether a file name stands for standard output.
pub fn is_standard_output(name: &str) -> bool {
    [STANDARD_STREAM, "/dev/stdout", "/dev/fd/1"].contains(&name)
}

pub async fn read(name: &str) -> Result<Bytes, Failure> {
    if is_standard_input(name) {
        if io::stdin().is_terminal() {
            say_error!("reading the data from the terminal, until the end of the input");
        }
        let data = duplicate(&io::stdin()).and_then(read_all);
        return data.map_err(|error| Failure::Rule(format!("can't read standard input: {error}")));
    }

    let path = name.to_owned();
    let data = on_own_thread(move || File::open(path).and_then(read_all)).await;
    data.map_err(|error| Failure::Rule(format!("can't read {name}: {error}")))
}

pub async fn write(name: &str, data: Bytes) -> Result<(), Failure> {
    let path = name.to_owned();
    let written = on_own_thread(move || overwrite(&path, &data)).await;
    written.map_err(|error| Failure::Rule(format!("can't write {name}: {error}")))
}

/// A named pipe may block for ever, and Ctrl-C must still end the command. The runtime would wait for a thread of its own.
async fn on_own_thread<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> io::Result<T> {
    let (sender, result) = oneshot::channel();
    thread::Builder::new().name("zebu-file".into()).spawn(move || drop(sender.send(work())))?;
    result.await.map_err(io::Error::other)?
}

fn read_all(source: File) -> io::Result<Bytes> {
    SizeLimit::ZNODE_DATA.read_open(source).map(Bytes::from)
}

/// Grows the file first, so that it keeps its old content if the disk is full. A new file would break links and mounts.
fn overwrite(path: &str, data: &[u8]) -> io::Result<()> {
    let mut file = File::options().write(true).create(true).truncate(false).open(path)?;
    let old = file.metadata()?;
    if !old.is_file() {
        return file.write_all(data);
    }

    let (start, end) = data.split_at(usize::try_from(old.len()).unwrap_or(usize::MAX).min(data.len()));
    file.seek(SeekFrom::End(0))?;
    if let Err(error) = file.write_all(end) {
        file.set_len(old.len())?;
        return Err(error);
    }

    file.rewind()?;
    file.write_all(start)?;
    file.set_len(data.len() as u64)
}
