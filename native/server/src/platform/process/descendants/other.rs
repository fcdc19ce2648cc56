//! Asks macOS or Windows for the processes, with the crate `sysinfo`.

use super::Descendant;
use std::io;
use sysinfo::{Process, ProcessRefreshKind, ProcessStatus, ProcessesToUpdate, System};

/// These systems have no call for that.
pub fn adopt_orphans() -> io::Result<()> {
    Ok(())
}

pub fn processes() -> io::Result<Vec<Descendant>> {
    let mut system = System::new().map_err(io::Error::other)?;
    system.refresh_processes_specifics(ProcessesToUpdate::All, true, ProcessRefreshKind::nothing());

    let describe = |process: &Process| {
        // Windows keeps the id of a parent that has ended, and a later process may have it now.
        let parent = process.parent().and_then(|pid| system.process(pid));
        let parent = parent.filter(|parent| parent.start_time() <= process.start_time());
        Descendant {
            pid: process.pid().as_u32(),
            name: process.name().to_string_lossy().into_owned(),
            parent: parent.map_or(0, |parent| parent.pid().as_u32()),
            started: process.start_time(),
        }
    };
    Ok(system.processes().values().filter(|process| process.status() != ProcessStatus::Zombie).map(describe).collect())
}
