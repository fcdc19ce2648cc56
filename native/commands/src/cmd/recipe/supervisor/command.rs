//! The command that a supervisor starts.

use bytes::Bytes;
use std::ffi::OsString;
use std::io::{self, Write as _};
use std::process::{Child, Command, Stdio};
use std::thread;

/// What to run.
pub struct JobCommand {
    /// The program and its arguments.
    pub words: Vec<OsString>,
    pub environment: Vec<(&'static str, String)>,
    /// Its standard input. Without any, it inherits ours.
    pub input: Option<Bytes>,
    pub leftovers: Leftovers,
}

impl JobCommand {
    /// Starts `process`, which is the command or its supervisor, with the environment and the input.
    pub fn start(self, mut process: Command) -> io::Result<Child> {
        process.envs(self.environment).stdin(if self.input.is_some() { Stdio::piped() } else { Stdio::inherit() });
        let name = process.get_program().display().to_string();
        let mut child = process.spawn().map_err(|error| io::Error::other(format!("can't start {name}: {error}")))?;

        if let Some((mut pipe, input)) = child.stdin.take().zip(self.input) {
            // This fails if the command doesn't read all of its input.
            thread::Builder::new().spawn(move || pipe.write_all(&input))?;
        }
        Ok(child)
    }
}

/// What becomes of processes that are still running when the command has succeeded. After a failure they are ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leftovers {
    /// They need the lock too.
    Await,
    /// The recipe holds nothing for them, and the command may have started a service.
    Leave,
}
