//! Processes on Linux and macOS.

use super::{Signal, wrapper};
use nix::errno::Errno;
use nix::sys::signal::{self, SIGCONT, SIGKILL, SIGSTOP, SIGTERM, SIGTTIN, SigSet};
use nix::sys::stat::{SFlag, fstat, stat};
use nix::unistd::{Pid, dup2_stderr, getpgid, getppid, getsid};
use std::ffi::OsString;
use std::fs::File;
use std::os::fd::AsFd;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{Command, ExitCode, ExitStatus};
use std::time::Duration;
use std::{env, io};

/// Runs the program on the main thread, whose stack is large enough.
pub fn run_main(main: impl FnOnce() -> ExitCode) -> ExitCode {
    main()
}

/// The process that has started this one.
pub struct Parent {
    /// `None` if it had ended before it was looked for.
    pid: Option<Pid>,
    /// The parent's parent. `None` if it had ended too, or is unknown.
    caller: Option<Pid>,
}

impl Parent {
    /// Call this early: an orphan gets another parent.
    pub fn find() -> io::Result<Parent> {
        let parent = getppid();
        let caller = wrapper::caller_of(parent).filter(|caller| !has_adopted(*caller, parent));
        let pid = if has_adopted(parent, Pid::this()) { None } else { Some(parent) };
        Ok(Parent { pid, caller })
    }

    /// Whether the process that started this one is still running.
    ///
    /// The direct parent may be a shell that only waits for this process, as in `sh -c "zebu ensemble"` or `cd folder
    /// && zebu ensemble &`. Such a shell never ends first. So the shell's own parent counts instead.
    pub fn is_running(&self) -> bool {
        let parent = getppid();
        if Some(parent) != self.pid {
            return false;
        }

        let is_left_behind = wrapper::caller_of(parent).is_some_and(|caller| Some(caller) != self.caller);
        !is_left_behind || !wrapper::waits_only_for_this(parent)
    }
}

/// Guesses whether `parent` has adopted `child` after the process that started `child` had ended. `child` is this
/// process or its parent.
///
/// The system doesn't record who started a process. But a child inherits the session and the process group of the
/// process that started it, unless the child leads its own. So a difference suggests an adoption.
fn has_adopted(parent: Pid, child: Pid) -> bool {
    let differs = |id: fn(Option<Pid>) -> nix::Result<Pid>| match (id(Some(child)), id(Some(parent))) {
        (Ok(ours), Ok(theirs)) => ours != child && ours != theirs,
        _ => false,
    };
    // The group only counts if the input is the null device. In a pipeline, the later commands are in the group of the
    // first, and not in that of their parent.
    if differs(getsid) || (has_null_input() && differs(getpgid)) {
        return true;
    }

    // Process 1 adopts orphans, but may also have started `child` in another group itself. It is then a service
    // manager, which reads the output, or the shell of a container, which has a terminal. Without either sign, `child`
    // is adopted.
    parent.as_raw() == 1 && getpgid(Some(child)) != getpgid(Some(parent)) && !is_output_read() && !has_terminal()
}

fn is_output_read() -> bool {
    let kind = fstat(io::stdout()).map(|file| SFlag::from_bits_truncate(file.st_mode) & SFlag::S_IFMT);
    matches!(kind, Ok(SFlag::S_IFIFO | SFlag::S_IFSOCK))
}

fn has_terminal() -> bool {
    File::open("/dev/tty").is_ok()
}

/// Whether a process exists and has not ended.
pub fn is_running(pid: u32) -> bool {
    // A process that has ended exists until its parent asks for its exit code. Only Linux tells that.
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let exists = |pid| signal::kill(Pid::from_raw(pid), None) != Err(Errno::ESRCH);
    i32::try_from(pid).is_ok_and(exists) && !status.contains("\nState:\tZ")
}

/// Whether standard input is the null device.
pub fn has_null_input() -> bool {
    is_null_device(io::stdin())
}

/// Whether standard error is the null device.
pub fn discards_errors() -> bool {
    is_null_device(io::stderr())
}

fn is_null_device(stream: impl AsFd) -> bool {
    let Ok(stream) = fstat(stream) else { return false };
    let Ok(null) = stat("/dev/null") else { return false };
    stream.st_rdev == null.st_rdev
}

/// Makes `file` the standard error of this process.
pub fn send_errors_to(file: &File) -> io::Result<()> {
    Ok(dup2_stderr(file)?)
}

/// Lets this thread's reads from the terminal fail in a background job. Otherwise they stop the whole process.
pub fn fail_background_reads() -> io::Result<()> {
    Ok(SigSet::from(SIGTTIN).thread_block()?)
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

/// The time of a clock that all processes of this machine share, and that is never set.
pub fn shared_time() -> io::Result<Duration> {
    Ok(nix::time::ClockId::CLOCK_MONOTONIC.now()?.into())
}
