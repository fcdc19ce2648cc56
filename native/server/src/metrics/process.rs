//! CPU time and memory of this process, with the standard names of Prometheus's client libraries.

use super::report::{Number, Report};
use crate::platform::usage;
use crate::support::memory_limit::usable_memory;

/// Adds the values that the system provides.
pub fn write_to(out: &mut Report) {
    if let Ok(used) = usage::own_cpu_time() {
        let seconds = Number::rounded(used.as_secs_f64());
        out.real_counter("process_cpu_seconds_total", seconds, "CPU time of the server, with that of `busyPoll`.");
    }
    out.gauge(
        "memory_limit_bytes",
        usable_memory(),
        "The memory that the server may use. Growth is refused when its resident memory reaches 80 % of this.",
    );
    if let Ok(memory) = usage::own_memory() {
        out.gauge("process_resident_memory_bytes", memory.resident, "The physical memory that the server uses.");
        out.gauge("process_virtual_memory_bytes", memory.mapped, "The address space that the server has mapped.");
    }
}

/// The memory that this process uses.
pub fn resident_bytes() -> Option<usize> {
    usage::own_memory().ok()?.resident.try_into().ok()
}
