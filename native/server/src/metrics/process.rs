//! CPU time and memory of this process, with the standard names of Prometheus's client libraries.

use super::report::{Number, Report};
use nix::time::{ClockId, clock_gettime};
use std::time::Duration;

/// Adds the values that the system provides.
pub fn write_to(out: &mut Report) {
    if let Ok(used) = clock_gettime(ClockId::CLOCK_PROCESS_CPUTIME_ID) {
        out.real_counter("process_cpu_seconds_total", Number::rounded(Duration::from(used).as_secs_f64()));
    }
    resident_bytes().into_iter().for_each(|bytes| out.gauge("process_resident_memory_bytes", bytes));
    status_bytes("VmSize:").into_iter().for_each(|bytes| out.gauge("process_virtual_memory_bytes", bytes));
}

/// The memory that this process uses.
pub fn resident_bytes() -> Option<usize> {
    status_bytes("VmRSS:")
}

fn status_bytes(key: &str) -> Option<usize> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let kib = status.lines().find_map(|line| line.strip_prefix(key)?.strip_suffix(" kB"))?;
    kib.trim().parse::<usize>().ok()?.checked_mul(1024)
}
