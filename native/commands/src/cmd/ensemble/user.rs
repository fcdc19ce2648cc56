//! Notices when nobody needs the servers any more.

use super::request::Request;
use crate::output::say_error;
use std::io::{self, BufRead as _, IsTerminal as _};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::{Duration, Instant};
use zebu_server::platform::process::{self, Parent, has_null_input};

/// How often to look whether the user's process still runs.
const USER_CHECK: Duration = Duration::from_millis(200);

/// How long an answer may take after the last request has arrived.
const MAX_LAST_ANSWER: Duration = Duration::from_secs(4);

/// The process with which the servers end. The input alone doesn't show that, since other children of that process may have
/// inherited the pipe.
pub enum User {
    Parent(Parent),
    Named(u32),
}

impl User {
    pub fn find(named: Option<u32>) -> io::Result<User> {
        named.map_or_else(|| Parent::find().map(User::Parent), |pid| Ok(User::Named(pid)))
    }

    pub fn is_running(&self) -> bool {
        match self {
            User::Parent(parent) => parent.is_running(),
            User::Named(pid) => process::is_running(*pid),
        }
    }
}

/// What the other threads tell the main thread.
pub enum News {
    Answered,
    /// No request will follow those that wait.
    LastRequest,
    End,
}

/// Returns when it is time to stop the servers. Requests that wait are answered first, unless that is stuck, as with a
/// pipe that nobody reads.
pub fn await_end(news: &Receiver<News>, is_needed: impl Fn() -> bool) {
    let (mut answered, mut has_last_request) = (None, false);
    while is_needed() {
        match news.recv_timeout(USER_CHECK) {
            Ok(News::Answered) => answered = Some(Instant::now()),
            Ok(News::LastRequest) => (answered, has_last_request) = (answered.map(|_| Instant::now()), true),
            Ok(News::End) | Err(RecvTimeoutError::Disconnected) => return,
            Err(RecvTimeoutError::Timeout) => {}
        }
        if has_last_request && answered.is_some_and(|at| at.elapsed() > MAX_LAST_ANSWER) {
            return;
        }
    }
}

/// Sends the lines of standard input, and `None` at its end.
pub fn forward_input(lines: Sender<Option<String>>, news: Sender<News>) -> io::Result<()> {
    // A script's `zebu ensemble &` reads from the null device, which would end it at once.
    if has_null_input() {
        return Ok(());
    }

    // Without a receiver, the program is ending anyway.
    let forward = move || {
        if let Err(error) = process::fail_background_reads() {
            say_error!("zebu ensemble: in the background, reading the terminal will stop the servers: {error}");
        }
        for line in io::stdin().lock().split(b'\n') {
            let line = match line {
                Ok(line) => line,
                // A job in the background gets its requests after `fg`.
                Err(_) if io::stdin().is_terminal() => {
                    thread::sleep(USER_CHECK);
                    continue;
                }
                Err(_) => break,
            };

            let line = String::from_utf8_lossy(&line).into_owned();
            if matches!(line.parse(), Ok(Request::Quit)) {
                break;
            }
            if !line.trim().is_empty() {
                let _ = lines.send(Some(line));
            }
        }
        let _ = (lines.send(None), news.send(News::LastRequest));
    };
    thread::Builder::new().name("zebu-input".into()).spawn(forward).map(drop)
}
