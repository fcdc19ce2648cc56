//! Recognises a subshell. Only Linux tells enough for that; other systems seem to have none.

use nix::unistd::Pid;
use std::{fs, process};

/// The flag of a process that was forked and has not executed another program.
const PF_FORKNOEXEC: u32 = 0x40;

/// The parent of a process, if that process is a copy made by `fork`.
pub fn forked_from(pid: Pid) -> Option<Pid> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The name before these fields may contain anything.
    let fields: Vec<_> = stat.rsplit_once(')')?.1.split_whitespace().collect();
    let [_state, parent, _group, _session, _terminal, _foreground, flags, ..] = fields[..] else { return None };

    let is_copy = flags.parse::<u32>().ok()? & PF_FORKNOEXEC != 0;
    parent.parse().ok().filter(|_| is_copy).map(Pid::from_raw)
}

/// Whether a process has no other work than to wait until this one ends.
pub fn waits_only_for_this(pid: Pid) -> bool {
    let read = |file: &str| fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();
    let seems_so = || {
        read("wchan") == "do_wait"
            && read(&format!("task/{pid}/children")).trim() == process::id().to_string()
            && read("status").contains("\nThreads:\t1\n")
    };

    // Another child may end between two of these reads.
    seems_so() && seems_so()
}
