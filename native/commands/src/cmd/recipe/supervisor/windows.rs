//! The supervisor as a thread of `zebu recipe`.

use super::{Event, JobCommand, JobEnd, Supervisor};
use std::io::{self, PipeReader};
use std::process::{Child, Command};
use std::sync::mpsc::Sender;
use zebu_server::platform::process::Descendants;

/// Starts the command, and waits for the end of the job.
pub fn supervise(job: JobCommand, orders: PipeReader) -> io::Result<JobEnd> {
    let [program, arguments @ ..] = &job.words[..] else { return Err(io::Error::other("no command given")) };
    let mut command = Command::new(program);
    command.args(arguments);

    let (descendants, leftovers) = (Descendants::track()?, job.leftovers);
    Supervisor::new(job.start(command)?, descendants, orders, report_end)?.run(leftovers)
}

fn report_end(mut command: Child, events: &Sender<Event>) {
    let code = command.wait().ok().and_then(|status| u8::try_from(status.code()?).ok());
    // The supervisor takes events until it has these.
    let _ = events.send(Event::CommandEnded(code.unwrap_or(u8::MAX)));
    let _ = events.send(Event::NoChildLeft);
}
