//! Reads the CPU time, memory and disk traffic of the servers' processes.

use super::error::BenchError;
use std::io;
use std::time::Duration;
use zebu_server::platform::usage;

/// The processes of one target.
#[derive(Clone, Debug, Default)]
pub struct Processes {
    /// Their ids, in the order of the target's hosts.
    pub pids: Vec<u32>,
}

impl Processes {
    /// User and system time of all of them so far, in seconds.
    ///
    /// # Errors
    /// A process has ended.
    pub fn cpu_seconds(&self) -> Result<f64, BenchError> {
        Ok(self.each(usage::cpu_time)?.iter().sum::<Duration>().as_secs_f64())
    }

    /// Resident memory of each, in bytes.
    ///
    /// # Errors
    /// A process has ended.
    pub fn resident(&self) -> Result<Vec<u64>, BenchError> {
        self.each(|pid| Ok(usage::memory(pid)?.resident))
    }

    /// The most resident memory that one of them has ever had, in bytes.
    pub(super) fn peak_resident(&self) -> Result<Option<u64>, BenchError> {
        Ok(self.each(usage::memory)?.iter().filter_map(|memory| memory.peak_resident).max())
    }

    /// The bytes that all of them have read from disks and written to disks so far.
    pub(super) fn disk_bytes(&self) -> Result<u64, BenchError> {
        Ok(self.each(usage::disk_traffic)?.iter().sum())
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

    fn each<T>(&self, read: impl Fn(u32) -> io::Result<T>) -> Result<Vec<T>, BenchError> {
        let read = |&pid| read(pid).map_err(|error| BenchError::Process { pid, why: error.to_string() });
        self.pids.iter().map(read).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_process_is_an_error() {
        let own = Processes { pids: vec![std::process::id()] };
        assert!(own.resident().is_ok_and(|bytes| bytes[0] > 1 << 20) && own.cpu_seconds().is_ok());
        assert!(matches!(Processes { pids: vec![u32::MAX / 2] }.cpu_seconds(), Err(BenchError::Process { .. })));
    }
}
