//! Ends a process whose owner thread hangs, so that its supervisor starts it again.
//!
//! Other threads would go on answering probes and reads. Systemd and Compose only restart a process that has ended.

use crate::context::{OwnerRequest, ServerContext};
use crate::platform::usage::own_cpu_time;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;
use std::{io, process, thread};
use tracing::error;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The process ends after so many checks in a row. They are counted, so a pause of the whole process does no harm.
const MAX_MISSED_CHECKS: u32 = 30;

/// With this much CPU time between two checks, a server that doesn't serve may be loading a leader's snapshot.
const WORKING: Duration = Duration::from_millis(50);

/// How long the last message may take. A log that nobody reads may be why the server hangs.
const LAST_MESSAGE: Duration = Duration::from_secs(1);

/// Watches the server until the process ends.
pub(super) fn start(context: Arc<ServerContext>) -> io::Result<()> {
    let watchdog = Watchdog { context, has_answered: Arc::new(AtomicBool::new(true)) };
    thread::Builder::new().name("zebu-watchdog".into()).spawn(move || watchdog.run()).map(drop)
}

struct Watchdog {
    context: Arc<ServerContext>,
    has_answered: Arc<AtomicBool>,
}

impl Watchdog {
    fn run(self) {
        let (mut missed, mut cpu_time) = (0, Duration::ZERO);
        loop {
            thread::sleep(CHECK_INTERVAL);

            let before = std::mem::replace(&mut cpu_time, own_cpu_time().unwrap_or_default());
            let state = State::of(&self.context);
            let is_rescuing = self.context.has_rescued_more.swap(false, Relaxed);
            let is_alive = self.ask() || is_rescuing || state.may_take_long(cpu_time.saturating_sub(before));
            missed = if is_alive { 0 } else { missed + 1 };

            if missed >= MAX_MISSED_CHECKS {
                exit(state);
            }
        }
    }

    /// Whether the owner thread has answered the last question. If so, it gets the next one.
    fn ask(&self) -> bool {
        let has_answered = self.has_answered.swap(false, Relaxed);
        if has_answered {
            let answer = self.has_answered.clone();
            self.context.owner.request(OwnerRequest::Inspect(Box::new(move |_| answer.store(true, Relaxed))));
        }
        has_answered
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Serving,
    WithoutLeader,
    Stopping,
}

impl State {
    fn of(context: &ServerContext) -> State {
        match context.serving() {
            _ if context.is_stopping.load(Relaxed) => State::Stopping,
            Some(serving) if !serving.is_read_only() => State::Serving,
            Some(_) | None => State::WithoutLeader,
        }
    }

    fn may_take_long(self, cpu_time: Duration) -> bool {
        self == State::WithoutLeader && cpu_time >= WORKING
    }
}

/// As after a crash, all acknowledged writes are on disk.
fn exit(state: State) -> ! {
    let what = match state {
        State::Stopping => "the shutdown has not ended after",
        State::Serving | State::WithoutLeader => "the server has hung for",
    };
    let seconds = (CHECK_INTERVAL * MAX_MISSED_CHECKS).as_secs();

    // Without a thread there is no message, but the process must end anyway.
    let _ = thread::Builder::new().spawn(move || {
        error!("{what} {seconds} s; exiting. Check its disks and its memory, and the program that reads this log");
    });
    thread::sleep(LAST_MESSAGE);
    process::exit(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_server_that_works_on_joining_may_take_long() {
        assert!(State::WithoutLeader.may_take_long(WORKING));
        assert!(!State::WithoutLeader.may_take_long(WORKING / 2));
        assert!(!State::Serving.may_take_long(CHECK_INTERVAL) && !State::Stopping.may_take_long(CHECK_INTERVAL));
    }
}
