//! Processes on Windows.

use super::Signal;
use std::ffi::OsString;
use std::io::IsTerminal as _;
use std::os::windows::process::CommandExt as _;
use std::process::{Command, ExitCode, ExitStatus};
use std::sync::LazyLock;
use std::time::{Duration, Instant};
use std::{io, panic, thread};
use sysinfo::{Pid, ProcessRefreshKind, ProcessesToUpdate, System};
use windows_sys::Win32::System::Threading::CREATE_NEW_PROCESS_GROUP;

/// Runs the program with 8 MiB of stack, as on other systems. The main thread has only 1 MiB.
pub fn run_main(main: impl FnOnce() -> ExitCode + Copy + Send + 'static) -> ExitCode {
    match thread::Builder::new().name("main".into()).stack_size(8 << 20).spawn(main) {
        Ok(thread) => thread.join().unwrap_or_else(|payload| panic::resume_unwind(payload)),
        // The small stack is enough for most commands.
        Err(_) => main(),
    }
}

/// The process that has started this one, if it is known.
pub struct Parent(Option<Pid>);

impl Parent {
    /// Call this early: a later process may get the same id.
    pub fn find() -> io::Result<Parent> {
        let own = Pid::from_u32(std::process::id());
        Ok(Parent(look_up(own)?.process(own).and_then(|process| process.parent())))
    }

    /// Whether it is not known to have ended.
    pub fn is_running(&self) -> bool {
        self.0.is_none_or(|pid| is_running(pid.as_u32()))
    }
}

/// Whether a process is not known to have ended.
pub fn is_running(pid: u32) -> bool {
    let pid = Pid::from_u32(pid);
    look_up(pid).ok().is_none_or(|system| system.process(pid).is_some())
}

fn look_up(pid: Pid) -> io::Result<System> {
    let mut system = System::new().map_err(io::Error::other)?;
    system.refresh_processes_specifics(ProcessesToUpdate::Some(&[pid]), false, ProcessRefreshKind::nothing());
    Ok(system)
}

/// Whether standard input is the null device.
pub fn has_null_input() -> bool {
    let kind = winapi_util::file::typ(winapi_util::HandleRef::stdin());
    kind.is_ok_and(|kind| kind.is_char()) && !io::stdin().is_terminal()
}

/// Does nothing: a console has no background jobs.
pub fn fail_background_reads() -> io::Result<()> {
    Ok(())
}

/// Kills a process. Every other signal fails with [`io::ErrorKind::Unsupported`].
pub fn send(pid: u32, signal: Signal) -> io::Result<()> {
    if signal != Signal::Kill {
        return Err(io::ErrorKind::Unsupported.into());
    }

    let output = Command::new("taskkill").args(["/F", "/PID", &pid.to_string()]).output()?;
    match output.status.success() {
        true => Ok(()),
        false => Err(io::Error::other(format!("taskkill failed: {}", String::from_utf8_lossy(&output.stderr).trim()))),
    }
}

/// Keeps a Ctrl-C in the console from reaching the new process.
pub fn use_own_group(command: &mut Command) {
    command.creation_flags(CREATE_NEW_PROCESS_GROUP);
}

/// Always `None`: even a killed process has an exit code.
pub fn fatal_signal(_status: ExitStatus) -> Option<(i32, String)> {
    None
}

/// Always fails: a process can't replace its program.
pub fn restart_with(_variables: Vec<(&str, OsString)>) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// The time of a clock that is never set. Only the threads of this process share it.
pub fn shared_time() -> io::Result<Duration> {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    Ok(START.elapsed())
}
