//! The supervisor as a process: how `zebu recipe` starts it, and its `main`.

use super::{Event, JobCommand, JobEnd, KILL_INTERVAL, Leftovers, Supervisor};
use crate::output::say_error;
use std::env;
use std::io::{self, PipeReader};
use std::path::Path;
use std::process::{Child, Command, ExitCode};
use std::sync::mpsc::Sender;
use std::thread;
use tokio::signal::unix::{SignalKind, signal};
use zebu_server::platform::process::{self, Descendants, Signal, supervision};

/// The supervisor's name among the processes. It lacks the word "zebu", so that `pkill -9 zebu` spares it.
const NAME: &str = "job-supervisor";

/// Its argument for [`Leftovers::Await`].
const AWAIT: &str = "await";

/// Starts a supervisor with the command, and waits for the end of the job.
pub fn supervise(job: JobCommand, orders: PipeReader) -> io::Result<JobEnd> {
    // If our caller ignores SIGCHLD, the system would discard all exit codes. A handler undoes that.
    drop(signal(SignalKind::child())?);
    let awaits = job.leftovers == Leftovers::Await;
    // If the supervisor is killed, its job falls to this process.
    let descendants = awaits.then(Descendants::track).transpose()?;

    let mut supervisor = supervision::this_program(NAME, &orders)?;
    supervisor.arg(if awaits { AWAIT } else { "leave" }).args(&job.words);
    let mut supervisor = job.start(supervisor)?;
    drop(orders);

    if let Some(code) = supervisor.wait()?.code() {
        return Ok(JobEnd::Exited(u8::try_from(code).unwrap_or(u8::MAX)));
    }
    descendants.map_or(Ok(()), |mut descendants| kill_all(&mut descendants))?;
    Ok(JobEnd::Stopped)
}

/// Whether this program was started as a supervisor.
pub fn is_called() -> bool {
    env::args_os().next().is_some_and(|name| name == NAME)
}

/// The supervisor's `main`. All exit codes belong to the command, so it ends by a signal in any other case.
pub fn run() -> ExitCode {
    let (started, leftovers) = match start() {
        Ok(started) => started,
        Err(error) => {
            say_error!("{error}");
            return ExitCode::FAILURE;
        }
    };

    match started.and_then(|supervisor| supervisor.run(leftovers)) {
        Ok(JobEnd::Exited(code)) => return ExitCode::from(code),
        Ok(JobEnd::Stopped) => {}
        Err(error) => say_error!("can't supervise the command: {error}"),
    }
    if let Err(error) = process::send(std::process::id(), Signal::Kill) {
        say_error!("can't end the supervisor: {error}");
    }
    ExitCode::FAILURE
}

/// The outer error comes before the start of the command, and the inner one after it.
fn start() -> io::Result<(io::Result<Supervisor>, Leftovers)> {
    let arguments: Vec<_> = env::args_os().skip(1).collect();
    let [pipe, leftovers, program, arguments @ ..] = &arguments[..] else {
        return Err(io::Error::other("only `zebu recipe` starts a supervisor"));
    };
    let leftovers = if leftovers == AWAIT { Leftovers::Await } else { Leftovers::Leave };
    let orders = supervision::take_pipe(pipe.to_string_lossy().parse().map_err(io::Error::other)?)?;
    let descendants = Descendants::track_all()?;

    let command = Command::new(program).args(arguments).spawn();
    let command = command.map_err(|error| explain_start(Path::new(program), &error))?;
    let started =
        supervision::step_aside(NAME).and_then(|()| Supervisor::new(command, descendants, orders, report_ends));
    Ok((started, leftovers))
}

fn explain_start(program: &Path, error: &io::Error) -> io::Error {
    // The system reports a missing interpreter like a missing file.
    let is_file = program.components().count() > 1 && program.is_file();
    let advice = if is_file && error.kind() != io::ErrorKind::PermissionDenied {
        "; a script needs a first line such as #!/bin/sh that names an installed program, and line ends without CR"
    } else {
        ""
    };
    io::Error::other(format!("can't start {}: {error}{advice}", program.display()))
}

fn report_ends(command: Child, events: &Sender<Event>) {
    // The supervisor takes events until this process ends.
    supervision::await_children(command.id(), |code| drop(events.send(Event::CommandEnded(code))));
    let _ = events.send(Event::NoChildLeft);
}

/// Kills all that is left of a job whose supervisor has failed, and waits until it is gone.
fn kill_all(descendants: &mut Descendants) -> io::Result<()> {
    loop {
        let running = descendants.running()?;
        if running.is_empty() {
            return Ok(());
        }
        for process in running {
            // It may have ended meanwhile, or belong to another user. It is waited for in any case.
            let _ = process::send(process.pid, Signal::Kill);
        }
        thread::sleep(KILL_INTERVAL);
    }
}
