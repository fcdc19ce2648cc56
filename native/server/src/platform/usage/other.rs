//! Asks macOS or Windows, with the crate `sysinfo`.

use super::ProcessMemory;
use std::io;
use std::time::Duration;
use sysinfo::{MemoryRefreshKind, Pid, Process, ProcessRefreshKind, ProcessesToUpdate, System};

/// The machine's name.
pub fn host_name() -> io::Result<String> {
    System::host_name().map_err(io::Error::other)
}

/// The version of the kernel.
pub fn kernel_version() -> io::Result<String> {
    System::kernel_version().map_err(io::Error::other)
}

/// The machine's memory.
pub fn total_memory() -> io::Result<u64> {
    Ok(available_and_total_memory()?.1)
}

/// The available and the total memory.
pub fn available_and_total_memory() -> io::Result<(u64, u64)> {
    let mut system = System::new().map_err(io::Error::other)?;
    system.refresh_memory_specifics(MemoryRefreshKind::nothing().with_ram());
    match system.total_memory() {
        0 => Err(io::ErrorKind::Unsupported.into()),
        total => Ok((system.available_memory(), total)),
    }
}

/// How many files and sockets this process has open.
pub fn open_descriptors() -> Option<usize> {
    read(std::process::id(), ProcessRefreshKind::nothing(), Process::open_files).ok()?
}

/// The CPU time of this process.
pub fn own_cpu_time() -> io::Result<Duration> {
    cpu_time(std::process::id())
}

/// The CPU time of a process.
pub fn cpu_time(pid: u32) -> io::Result<Duration> {
    read(pid, ProcessRefreshKind::nothing().with_cpu(), Process::accumulated_cpu_time).map(Duration::from_millis)
}

/// The memory of this process.
pub fn own_memory() -> io::Result<ProcessMemory> {
    memory(std::process::id())
}

/// The memory of a process.
pub fn memory(pid: u32) -> io::Result<ProcessMemory> {
    read(pid, ProcessRefreshKind::nothing().with_memory(), |process| ProcessMemory {
        resident: process.memory(),
        peak_resident: None,
        mapped: process.virtual_memory(),
    })
}

/// What a process has read from disks and written to them. Windows also counts other devices.
pub fn disk_traffic(pid: u32) -> io::Result<u64> {
    let usage = read(pid, ProcessRefreshKind::nothing().with_disk_usage(), Process::disk_usage)?;
    Ok(usage.total_read_bytes + usage.total_written_bytes)
}

fn read<T>(pid: u32, kind: ProcessRefreshKind, get: impl FnOnce(&Process) -> T) -> io::Result<T> {
    let pid = Pid::from_u32(pid);
    let mut system = System::new().map_err(io::Error::other)?;
    system.refresh_processes_specifics(ProcessesToUpdate::Some(&[pid]), false, kind);
    system.process(pid).map(get).ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, "no such process"))
}
