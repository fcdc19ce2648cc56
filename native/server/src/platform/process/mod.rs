//! Starts and controls processes.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;
#[cfg(unix)]
mod wrapper;

#[cfg(unix)]
pub use unix::*;
#[cfg(windows)]
pub use windows::*;

/// What can be done to another process. Windows only has `Kill`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// Asks it to stop.
    Terminate,
    /// Ends it at once.
    Kill,
    /// Suspends all its threads.
    Pause,
    /// Lets it continue.
    Resume,
}
