//! CPU time and memory of this process, with the standard names of Prometheus's client libraries.

use super::report::{Number, Report};
use nix::time::{ClockId, clock_gettime};
use std::time::Duration;

/// Adds the values that the system provides.
pub fn write_to(out: &mut Report) {
    if let Ok(used) = clock_gettime(ClockId::CLOCK_PROCESS_CPUTIME_ID) {
        out.real_counter("process_cpu_seconds_total", Number::rounded(Duration::from(used).as_secs_f64()));
    }
    let Ok(status) = std::fs::read_to_string("/proc/self/status") else { return };
    for (name, key) in [("process_resident_memory_bytes", "VmRSS:"), ("process_virtual_memory_bytes", "VmSize:")] {
        let text = status.lines().find_map(|line| line.strip_prefix(key)?.strip_suffix(" kB"));
        if let Some(kib) = text.and_then(|text| text.trim().parse::<u64>().ok()) {
            out.gauge(name, kib << 10);
        }
    }
}
