//! Starts and controls processes.

mod descendants;
#[cfg(unix)]
pub mod supervision;
#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;
#[cfg(unix)]
mod wrapper;

pub use descendants::{Descendant, Descendants};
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
