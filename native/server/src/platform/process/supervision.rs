//! What a process needs to supervise a command for its parent, also after that parent was killed.

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::sys::signal::{SIGHUP, SIGINT, SIGQUIT, SIGTERM, SigSet};
use nix::sys::wait::{WaitStatus, wait};
use nix::unistd::{close, setsid};
use std::fs::File;
use std::io::{self, PipeReader};
use std::os::fd::AsRawFd as _;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

/// A command that starts this program under another name, even if an upgrade has replaced its file meanwhile. Its
/// first argument is for [`take_pipe`]. Drop `pipe` after the start, since every new process gets it.
pub fn this_program(name: &str, pipe: &PipeReader) -> io::Result<Command> {
    fcntl(pipe, FcntlArg::F_SETFD(FdFlag::empty()))?;
    let program = if cfg!(target_os = "linux") { "/proc/self/exe".into() } else { std::env::current_exe()? };

    let mut command = Command::new(program);
    command.arg0(name).arg(pipe.as_raw_fd().to_string());
    Ok(command)
}

/// Opens the pipe with this number, so that no child gets it.
pub fn take_pipe(number: i32) -> io::Result<File> {
    // A `File` can't be made from the number without unsafe code.
    let pipe = File::open(format!("/dev/fd/{number}"))?;
    close(number)?;
    Ok(pipe)
}

/// Keeps signals that are meant for the parent or for the command away from this process. Call it after the start of
/// the command, which then stays in the parent's process group and keeps its terminal, and before any thread starts.
pub fn step_aside(name: &str) -> io::Result<()> {
    // Linux would show the name `exe`.
    if cfg!(target_os = "linux") {
        std::fs::write("/proc/self/comm", name)?;
    }
    SigSet::from_iter([SIGHUP, SIGINT, SIGQUIT, SIGTERM]).thread_block()?;
    // A group of its own is not enough. As a parent in the same session, this process would make the system send SIGHUP
    // to the caller's whole group when it ends while a member of that group is stopped.
    setsid()?;
    Ok(())
}

/// Waits for all children, the adopted ones too. Calls `on_end` with the exit code of `command`, as a shell reports it.
pub fn await_children(command: u32, on_end: impl Fn(u8)) {
    let mut has_ended = false;
    loop {
        let (pid, code) = match wait() {
            Ok(WaitStatus::Exited(pid, code)) => (pid, code),
            Ok(WaitStatus::Signaled(pid, signal, _)) => (pid, 128 + signal as i32),
            Err(Errno::ECHILD) => break,
            // `nix` gives an error for a child that a real-time signal has ended.
            Ok(_) | Err(_) => continue,
        };
        if !has_ended && pid.as_raw().cast_unsigned() == command {
            has_ended = true;
            on_end(u8::try_from(code).unwrap_or(u8::MAX));
        }
    }
    if !has_ended {
        on_end(u8::MAX);
    }
}
