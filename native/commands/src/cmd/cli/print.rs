//! Writes to standard output. A pipe or a file gets every byte as it is, and a terminal no control codes.

use crate::output::{for_stdout, say_error};
use std::io::{self, ErrorKind, IsTerminal as _, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};

static HAS_FAILED: AtomicBool = AtomicBool::new(false);

/// Writes data and a line break. Returns false if nobody gets it.
pub fn line(data: &[u8]) -> bool {
    write(data, "\n")
}

/// Writes only the data, except in a terminal.
pub fn exact(data: &[u8]) -> bool {
    write(data, if io::stdout().is_terminal() { "\n" } else { "" })
}

/// Whether output was lost, for example on a full disk. A reader that stops early, as `head` does, is no failure.
pub fn has_failed() -> bool {
    HAS_FAILED.load(Ordering::Relaxed)
}

fn write(data: &[u8], end: &str) -> bool {
    let mut out = io::stdout().lock();
    let is_terminal = out.is_terminal();
    let written = match is_terminal {
        true => out.write_all(for_stdout(&String::from_utf8_lossy(data)).as_bytes()),
        false => out.write_all(data),
    };
    let written = written.and_then(|()| out.write_all(end.as_bytes())).and_then(|()| out.flush());

    if is_terminal && str::from_utf8(data).is_err() {
        say_error!("the data is not UTF-8 text; to see all bytes, use get -x");
    }
    if let Err(error) = &written
        && error.kind() != ErrorKind::BrokenPipe
        && !HAS_FAILED.swap(true, Ordering::Relaxed)
    {
        say_error!("can't write to standard output: {error}");
    }
    written.is_ok()
}
