//! Reads `/proc`.

use super::ProcessMemory;
use nix::time::{ClockId, clock_gettime};
use nix::unistd::{SysconfVar, sysconf};
use std::ffi::c_long;
use std::time::Duration;
use std::{fs, io};

/// For a system that doesn't tell its unit of CPU time.
const USUAL_TICKS_PER_SECOND: c_long = 100;

/// The fields of `/proc/PID/stat` between the name and utime.
const FIELDS_BEFORE_UTIME: usize = 11;

/// The machine's name.
pub fn host_name() -> io::Result<String> {
    read("sys/kernel/hostname", |text| Some(text.trim().into()))
}

/// The version of the kernel.
pub fn kernel_version() -> io::Result<String> {
    read("sys/kernel/osrelease", |text| Some(text.trim().into()))
}

/// The machine's memory.
pub fn total_memory() -> io::Result<u64> {
    Ok(nix::sys::sysinfo::sysinfo()?.ram_total())
}

/// The available and the total memory, as tools such as `free` show them.
pub fn available_and_total_memory() -> io::Result<(u64, u64)> {
    read("meminfo", |text| Some((size_after(text, "MemAvailable:")?, size_after(text, "MemTotal:")?)))
}

/// How many files and sockets this process has open.
pub fn open_descriptors() -> Option<usize> {
    fs::read_dir("/proc/self/fd").map(Iterator::count).ok()
}

/// The CPU time of this process.
pub fn own_cpu_time() -> io::Result<Duration> {
    Ok(clock_gettime(ClockId::CLOCK_PROCESS_CPUTIME_ID)?.into())
}

/// The CPU time of a process. Its children count once they have ended.
pub fn cpu_time(pid: u32) -> io::Result<Duration> {
    let per_second = match sysconf(SysconfVar::CLK_TCK) {
        Ok(Some(ticks)) if ticks > 0 => ticks,
        _ => USUAL_TICKS_PER_SECOND,
    };
    let ticks = read(&format!("{pid}/stat"), cpu_ticks)?;
    Ok(Duration::from_secs_f64(ticks as f64 / per_second as f64))
}

/// The memory of this process.
pub fn own_memory() -> io::Result<ProcessMemory> {
    read("self/status", memory_in)
}

/// The memory of a process.
pub fn memory(pid: u32) -> io::Result<ProcessMemory> {
    read(&format!("{pid}/status"), memory_in)
}

/// What a process has read from disks and written to them.
pub fn disk_traffic(pid: u32) -> io::Result<u64> {
    read(&format!("{pid}/io"), |text| Some(number_after(text, "read_bytes:")? + number_after(text, "write_bytes:")?))
}

fn read<T>(file: &str, parse: impl FnOnce(&str) -> Option<T>) -> io::Result<T> {
    let path = format!("/proc/{file}");
    parse(&fs::read_to_string(&path)?).ok_or_else(|| io::Error::other(format!("{path} has an unknown format")))
}

fn memory_in(status: &str) -> Option<ProcessMemory> {
    let size = |key| size_after(status, key);
    Some(ProcessMemory { resident: size("VmRSS:")?, peak_resident: size("VmHWM:"), mapped: size("VmSize:")? })
}

/// The sum of utime, stime, cutime and cstime in `/proc/PID/stat`. The name in parentheses may contain any characters.
fn cpu_ticks(stat: &str) -> Option<u64> {
    let (_, after_name) = stat.rsplit_once(')')?;
    let mut fields = after_name.split_whitespace().skip(FIELDS_BEFORE_UTIME);
    (0..4).map(|_| fields.next()?.parse::<u64>().ok()).sum()
}

fn size_after(text: &str, key: &str) -> Option<u64> {
    number_after(text, key)?.checked_mul(1024)
}

fn number_after(text: &str, key: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(key))?.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_and_memory_are_parsed_from_proc() {
        let stat = "7 (a) b (c) S 1 7 7 0 -1 4194560 100 0 0 0 250 50 7 3 20 0 9 0 123 1000 200";
        assert_eq!(cpu_ticks(stat), Some(310));
        assert_eq!(cpu_ticks("7 (a"), None);
        assert_eq!(size_after("Name:\ta\nVmRSS:\t    2048 kB\n", "VmRSS:"), Some(2 << 20));
        assert_eq!(size_after("Name:\ta\n", "VmRSS:"), None);
    }
}
