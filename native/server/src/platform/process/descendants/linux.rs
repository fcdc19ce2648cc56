//! Reads the processes from `/proc`.

use super::Descendant;
use std::{fs, io, process};

pub fn adopt_orphans() -> io::Result<()> {
    // With the ids of another namespace, signals would reach the wrong processes.
    if !fs::read_link("/proc/self").is_ok_and(|own| own.as_os_str() == process::id().to_string().as_str()) {
        return Err(io::Error::other("/proc doesn't show the processes of this namespace; mount it"));
    }
    Ok(nix::sys::prctl::set_child_subreaper(true)?)
}

pub fn processes() -> io::Result<Vec<Descendant>> {
    let mut found = Vec::new();
    for entry in fs::read_dir("/proc")? {
        let Some(pid) = entry?.file_name().to_str().and_then(|name| name.parse().ok()) else { continue };
        // It may have ended meanwhile.
        let Ok(stat) = fs::read(format!("/proc/{pid}/stat")) else { continue };
        found.extend(parse(pid, &String::from_utf8_lossy(&stat)));
    }
    Ok(found)
}

/// `None` if the process has ended. The name is in parentheses, and may contain any character.
fn parse(pid: u32, stat: &str) -> Option<Descendant> {
    let (name, fields) = stat.split_once('(')?.1.rsplit_once(") ")?;
    let fields: Vec<&str> = fields.split(' ').collect();
    let [state, parent, threads, started] = [0, 1, 17, 19].map(|at| fields.get(at).copied());

    // A process also has this state if only its first thread has ended.
    if state == Some("Z") && threads == Some("1") {
        return None;
    }
    Some(Descendant { pid, name: name.into(), parent: parent?.parse().ok()?, started: started?.parse().ok()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_runs_while_it_has_a_thread() {
        let stat = |state, threads| format!("7 (a) b) {state} 5 7 7 0 -1 0 0 0 0 0 0 0 0 0 20 0 {threads} 0 900 0");
        let process = parse(7, &stat('S', 1)).unwrap();
        assert_eq!((process.name.as_str(), process.parent, process.started), ("a) b", 5, 900));
        assert!(parse(7, &stat('Z', 2)).is_some());
        assert!(parse(7, &stat('Z', 1)).is_none());
    }
}
