//! Finds the processes that this one has started, and those that they have started.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(not(target_os = "linux"))]
mod other;

#[cfg(target_os = "linux")]
use linux as system;
#[cfg(not(target_os = "linux"))]
use other as system;

use std::collections::{HashMap, HashSet};
use std::io;

/// A running process.
#[derive(Clone, Debug)]
pub struct Descendant {
    /// Its id.
    pub pid: u32,
    /// The name of its program.
    pub name: String,
    parent: u32,
    /// When it has started, in a unit of the system. A later process may get the same id.
    started: u64,
}

impl Descendant {
    fn identity(&self) -> (u32, u64) {
        (self.pid, self.started)
    }
}

/// The descendants that this process gets from now on.
///
/// On Linux, this process adopts those whose parent ends, so none gets away. Elsewhere such a process is only known if
/// [`Descendants::running`] has seen it before.
#[derive(Debug)]
pub struct Descendants {
    /// Those from before, such as the `tee` of a shell that has executed this program.
    earlier: HashSet<(u32, u64)>,
    seen: HashSet<(u32, u64)>,
}

impl Descendants {
    /// Whether no descendant is left once this process has no child.
    pub const ARE_ADOPTED: bool = cfg!(target_os = "linux");

    /// Begins to track them.
    pub fn track() -> io::Result<Descendants> {
        let mut descendants = Descendants::track_all()?;
        descendants.running()?;
        descendants.earlier = std::mem::take(&mut descendants.seen);
        Ok(descendants)
    }

    /// Like [`Descendants::track`], but quicker, for a process that has no child yet.
    pub fn track_all() -> io::Result<Descendants> {
        system::adopt_orphans()?;
        Ok(Descendants { earlier: HashSet::new(), seen: HashSet::new() })
    }

    /// Those that have not ended, parents first.
    pub fn running(&mut self) -> io::Result<Vec<Descendant>> {
        let (mut found, mut children) = (Vec::new(), HashMap::<_, Vec<_>>::new());
        for process in system::processes()? {
            if self.earlier.contains(&process.identity()) {
                continue;
            }
            if process.parent == std::process::id() || self.seen.contains(&process.identity()) {
                found.push(process);
            } else {
                children.entry(process.parent).or_default().push(process);
            }
        }

        let mut next = 0;
        while let Some(parent) = found.get(next) {
            found.extend(children.remove(&parent.pid).unwrap_or_default());
            next += 1;
        }
        found.sort_by_key(|process| (process.started, process.pid));
        self.seen = found.iter().map(Descendant::identity).collect();
        Ok(found)
    }
}
