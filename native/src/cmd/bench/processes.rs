//! Reads the CPU time, memory and disk traffic of the servers' processes from /proc.

use super::error::BenchError;
use nix::unistd::{SysconfVar, sysconf};
use std::fs;
use std::time::Duration;

/// The processes of one target.
#[derive(Clone, Debug, Default)]
pub struct Processes {
    /// Their ids, in the order of the target's hosts.
    pub pids: Vec<i32>,
}

impl Processes {
    /// User and system time of all of them so far, in seconds. Child processes count once they have ended.
    ///
    /// # Errors
    /// A process has ended.
    pub fn cpu_seconds(&self) -> Result<f64, BenchError> {
        let tick = sysconf(SysconfVar::CLK_TCK).ok().flatten().filter(|ticks| *ticks > 0).unwrap_or(100);
        let mut ticks = 0;
        for pid in &self.pids {
            let text = read(*pid, "stat")?;
            ticks += cpu_ticks(&text).ok_or_else(|| odd(*pid, "stat"))?;
        }
        Ok(ticks as f64 / tick as f64)
    }

    /// Resident memory of each, in bytes.
    ///
    /// # Errors
    /// A process has ended.
    pub fn resident(&self) -> Result<Vec<u64>, BenchError> {
        self.pids.iter().map(|pid| Ok(1024 * number(*pid, "status", "VmRSS:")?)).collect()
    }

    /// The most resident memory that one of them has ever had, in bytes.
    pub(super) fn peak_resident(&self) -> Result<Option<u64>, BenchError> {
        self.pids.iter().try_fold(None, |most, pid| Ok(most.max(Some(1024 * number(*pid, "status", "VmHWM:")?))))
    }

    /// The bytes that all of them have read from disks and written to disks so far.
    pub(super) fn disk_bytes(&self) -> Result<u64, BenchError> {
        self.pids.iter().flat_map(|pid| ["read_bytes:", "write_bytes:"].map(|key| number(*pid, "io", key))).sum()
    }

    /// Waits until they use less than a tenth of a core. Gives up after 30 s, since they may have other clients.
    pub(super) fn await_idle(&self) -> Result<(), BenchError> {
        for _ in 0..30 {
            let before = self.cpu_seconds()?;
            std::thread::sleep(Duration::from_secs(1));
            if self.cpu_seconds()? - before < 0.1 {
                break;
            }
        }
        Ok(())
    }
}

fn number(pid: i32, file: &str, key: &str) -> Result<u64, BenchError> {
    number_after(&read(pid, file)?, key).ok_or_else(|| odd(pid, file))
}

fn read(pid: i32, file: &str) -> Result<String, BenchError> {
    fs::read_to_string(format!("/proc/{pid}/{file}")).map_err(|e| BenchError::Process { pid, why: e.to_string() })
}

fn odd(pid: i32, file: &str) -> BenchError {
    BenchError::Process { pid, why: format!("/proc/{pid}/{file} has an unknown format") }
}

/// The sum of utime, stime, cutime and cstime in `/proc/PID/stat`. The name in parentheses may contain any characters.
fn cpu_ticks(stat: &str) -> Option<u64> {
    let mut fields = stat.get(stat.rfind(')')? + 1..)?.split_whitespace().skip(11);
    (0..4).map(|_| fields.next()?.parse::<u64>().ok()).sum()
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
        assert_eq!(number_after("Name:\ta\nVmRSS:\t    2048 kB\n", "VmRSS:"), Some(2048));
        assert_eq!(number_after("Name:\ta\n", "VmRSS:"), None);
    }

    #[test]
    fn a_missing_process_is_an_error() {
        let own = Processes { pids: vec![std::process::id() as i32] };
        assert!(own.resident().is_ok_and(|bytes| bytes[0] > 1 << 20) && own.cpu_seconds().is_ok());
        assert!(matches!(Processes { pids: vec![i32::MAX] }.cpu_seconds(), Err(BenchError::Process { .. })));
    }
}
