//! Describes the machine, and what a process uses of it. Sizes are in bytes.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(not(target_os = "linux"))]
mod other;

#[cfg(target_os = "linux")]
pub use linux::*;
#[cfg(not(target_os = "linux"))]
pub use other::*;

/// The memory of a process.
#[derive(Clone, Copy, Debug)]
pub struct ProcessMemory {
    /// What it has in RAM.
    pub resident: u64,
    /// The most that it has ever had in RAM. Only known on Linux.
    pub peak_resident: Option<u64>,
    /// Its virtual memory.
    pub mapped: u64,
}
