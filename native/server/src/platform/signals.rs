//! Receives requests to stop this process.

use std::io;
#[cfg(unix)]
use tokio::signal::unix::{Signal, SignalKind, signal};
#[cfg(windows)]
use tokio::signal::windows::{CtrlBreak, CtrlC, CtrlClose, ctrl_break, ctrl_c, ctrl_close};

/// Why the process should stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// The user has pressed Ctrl-C.
    Interrupt,
    /// Another process asks for it, or the terminal was closed.
    Terminate,
}

impl Stop {
    /// Its name for the log.
    pub fn name(self) -> &'static str {
        match self {
            Stop::Interrupt if cfg!(windows) => "Ctrl-C",
            Stop::Terminate if cfg!(windows) => "a request to stop",
            Stop::Interrupt => "SIGINT",
            Stop::Terminate => "SIGTERM",
        }
    }
}

/// Handlers for SIGINT and SIGTERM.
#[cfg(unix)]
#[derive(Debug)]
pub struct StopSignals {
    interrupt: Signal,
    terminate: Signal,
    hangup: Option<Signal>,
}

#[cfg(unix)]
impl StopSignals {
    /// Installs the handlers. Needs a Tokio runtime.
    pub fn new() -> io::Result<StopSignals> {
        let (interrupt, terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
        Ok(StopSignals { interrupt, terminate, hangup: None })
    }

    /// Also handles the closing of the terminal.
    pub fn with_hangup() -> io::Result<StopSignals> {
        Ok(StopSignals { hangup: Some(signal(SignalKind::hangup())?), ..StopSignals::new()? })
    }

    /// Waits for the next request. Can be cancelled at any time.
    pub async fn recv(&mut self) -> Stop {
        tokio::select! {
            _ = self.interrupt.recv() => Stop::Interrupt,
            _ = self.terminate.recv() => Stop::Terminate,
            Some(()) = async { self.hangup.as_mut()?.recv().await } => Stop::Terminate,
        }
    }
}

/// Handlers for Ctrl-C, Ctrl-Break and the closing of the console.
#[cfg(windows)]
#[derive(Debug)]
pub struct StopSignals {
    interrupt: CtrlC,
    terminate: CtrlBreak,
    hangup: CtrlClose,
}

#[cfg(windows)]
impl StopSignals {
    /// Installs the handlers. Needs a Tokio runtime.
    pub fn new() -> io::Result<StopSignals> {
        Ok(StopSignals { interrupt: ctrl_c()?, terminate: ctrl_break()?, hangup: ctrl_close()? })
    }

    /// The same as `new`, since a process can't outlive its console.
    pub fn with_hangup() -> io::Result<StopSignals> {
        StopSignals::new()
    }

    /// Waits for the next request. Can be cancelled at any time.
    pub async fn recv(&mut self) -> Stop {
        tokio::select! {
            _ = self.interrupt.recv() => Stop::Interrupt,
            _ = self.terminate.recv() => Stop::Terminate,
            _ = self.hangup.recv() => Stop::Terminate,
            () = INPUT_CLOSED.notified() => Stop::Terminate,
        }
    }
}

#[cfg(windows)]
static INPUT_CLOSED: tokio::sync::Notify = tokio::sync::Notify::const_new();

/// Reports that the demo has closed this server's standard input. On Windows, that takes the place of SIGTERM.
pub fn demo_closed_input() {
    #[cfg(windows)]
    INPUT_CLOSED.notify_one();
}
