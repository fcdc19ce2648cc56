//! Processes on Linux and macOS.

use super::Signal;
use nix::sys::signal::{self, SIGCONT, SIGKILL, SIGSTOP, SIGTERM};
use nix::sys::stat::{fstat, stat};
use nix::unistd::{Pid, getppid};
use std::ffi::OsString;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{Command, ExitCode, ExitStatus};
use std::{env, io};

/// Runs the program on the main thread, whose stack is large enough.
pub fn run_main(main: impl FnOnce() -> ExitCode) -> ExitCode {
    main()
}

/// The process that has started this one.
pub struct Parent(Pid);

impl Parent {
    /// Call this early: an orphan gets another parent.
    pub fn find() -> io::Result<Parent> {
        Ok(Parent(getppid()))
    }

    /// Whether it has not ended.
    pub fn is_running(&self) -> bool {
        getppid() == self.0
    }
}

/// Whether standard input is the null device.
pub fn has_null_input() -> bool {
    let files = fstat(io::stdin()).ok().zip(stat("/dev/null").ok());
    files.is_some_and(|(input, null)| input.st_rdev == null.st_rdev)
}

/// Sends a signal.
pub fn send(pid: u32, signal: Signal) -> io::Result<()> {
    let signal = match signal {
        Signal::Terminate => SIGTERM,
        Signal::Kill => SIGKILL,
        Signal::Pause => SIGSTOP,
        Signal::Resume => SIGCONT,
    };
    Ok(signal::kill(Pid::from_raw(pid.try_into().map_err(io::Error::other)?), signal)?)
}

/// Keeps a Ctrl-C in the terminal from reaching the new process.
pub fn use_own_group(command: &mut Command) {
    command.process_group(0);
}

/// The number and the name of the signal that has ended a process.
pub fn fatal_signal(status: ExitStatus) -> Option<(i32, String)> {
    let number = status.signal()?;
    Some((number, signal::Signal::try_from(number).map_or(format!("signal {number}"), |name| name.to_string())))
}

/// Executes this program again with more environment variables. Only returns if that fails.
pub fn restart_with(variables: Vec<(&str, OsString)>) -> io::Result<()> {
    let mut command = Command::new(env::current_exe()?);
    let mut args = env::args_os();
    if let Some(name) = args.next() {
        command.arg0(name);
    }
    Err(command.args(args).envs(variables).exec())
}
