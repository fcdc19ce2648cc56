//! A standby thread continues the work of a thread that is blocked for longer than expected.
//!
//! The owner thread does [inline syncs](crate::store::inline_sync) because they are usually quick. But any sync can hang. A
//! server must then still answer its peers and clients, and a leader must still commit with the disks of its followers.

use parking_lot::Mutex;
use std::io;
use std::sync::{self, MutexGuard};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

/// The standby thread takes over when the main thread has been blocked for this long.
const TAKE_OVER_AFTER: Duration = Duration::from_millis(10);

/// Work that either thread can do.
pub trait Work: Send {
    /// Waits for the next part of the work and does it. Returns false if the work has ended.
    fn advance(&mut self) -> bool;
}

/// What the main thread is doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Status {
    Working,
    BlockedSince(Instant),
    Ended,
}

struct Shared<W> {
    /// Unlike our other locks, this one is poisoned by a panic. No thread may continue with half of a change.
    work: sync::Mutex<W>,
    status: Mutex<Status>,
}

/// The main thread's access to the work.
pub struct Main<'a, W> {
    pub work: MutexGuard<'a, W>,
    standby: Standby<'a, W>,
}

/// Ends the standby thread when it is dropped, also in a panic.
struct Standby<'a, W> {
    shared: &'a Shared<W>,
    thread: Thread,
    wake: &'a dyn Fn(),
}

/// Calls `main` on this thread, with a standby thread. `wake` must end the current or next wait of [`Work::advance`].
///
/// # Errors
/// The thread can't be started.
pub fn run<W: Work, T>(work: W, wake: &dyn Fn(), main: impl FnOnce(Main<'_, W>) -> T) -> io::Result<T> {
    let shared = &Shared { work: sync::Mutex::new(work), status: Mutex::new(Status::Working) };
    thread::scope(|scope| {
        let handle = thread::Builder::new().name("zebu-standby".into()).spawn_scoped(scope, || shared.stand_by())?;
        Ok(main(Main { work: shared.lock(), standby: Standby { shared, thread: handle.thread().clone(), wake } }))
    })
}

impl<W> Main<'_, W> {
    /// Runs `call`. If it takes long, the standby thread does the work meanwhile.
    pub fn blocking(self, call: impl FnOnce()) -> Self {
        let Main { work, standby } = self;
        let shared = standby.shared;
        drop(work);
        *shared.status.lock() = Status::BlockedSince(Instant::now());
        standby.thread.unpark();
        call();
        *shared.status.lock() = Status::Working;
        let work = shared.work.try_lock().ok().unwrap_or_else(|| {
            (standby.wake)();
            shared.lock()
        });
        Main { work, standby }
    }
}

impl<W> Drop for Standby<'_, W> {
    fn drop(&mut self) {
        *self.shared.status.lock() = Status::Ended;
        (self.wake)();
        self.thread.unpark();
    }
}

impl<W> Shared<W> {
    fn lock(&self) -> MutexGuard<'_, W> {
        self.work.lock().expect("the other thread has not panicked")
    }

    fn status(&self) -> Status {
        *self.status.lock()
    }
}

impl<W: Work> Shared<W> {
    fn stand_by(&self) {
        loop {
            match self.status() {
                Status::Ended => return,
                Status::Working => {
                    thread::park();
                    // If the thread parked again at once, each of many quick calls would wake it.
                    if self.status() == Status::Working {
                        thread::sleep(TAKE_OVER_AFTER);
                    }
                }
                Status::BlockedSince(since) if since.elapsed() < TAKE_OVER_AFTER => {
                    thread::sleep(TAKE_OVER_AFTER.saturating_sub(since.elapsed()));
                }
                blocked @ Status::BlockedSince(_) => {
                    // If this fails, the call has just returned.
                    let Ok(mut work) = self.work.try_lock() else { continue };
                    while self.status() == blocked {
                        if !work.advance() {
                            return;
                        }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::panic::{AssertUnwindSafe, catch_unwind};
    use std::sync::mpsc::{Receiver, Sender, channel};

    type Job = Box<dyn FnOnce() -> bool + Send>;

    impl Work for Receiver<Job> {
        fn advance(&mut self) -> bool {
            self.recv().expect("a sender")()
        }
    }

    fn with_standby(test: impl FnOnce(Main<'_, Receiver<Job>>, &Sender<Job>)) {
        let (jobs, work) = channel::<Job>();
        run(work, &|| jobs.send(Box::new(|| true)).expect("sent"), |main| test(main, &jobs)).expect("a thread");
    }

    /// Blocks until another thread begins the job.
    fn await_job(jobs: &Sender<Job>, job: fn() -> bool) {
        let (begun, has_begun) = channel();
        jobs.send(Box::new(move || begun.send(()).is_ok() && job())).expect("sent");
        has_begun.recv_timeout(Duration::from_secs(60)).expect("the standby takes over");
    }

    #[test]
    fn the_standby_takes_over_during_each_long_call_and_hands_back() {
        with_standby(|mut main, jobs| {
            for quick_calls in [0, 1, 1000] {
                main = (0..quick_calls).fold(main, |main, _| main.blocking(|| ()));
                let begun = Instant::now();
                main = main.blocking(|| (0..3).for_each(|_| await_job(jobs, || true)));
                assert!(begun.elapsed() >= TAKE_OVER_AFTER);
            }
        });
    }

    #[test]
    fn the_standby_does_nothing_after_the_end_of_the_work() {
        with_standby(|main, jobs| {
            let mut main = main.blocking(|| {
                await_job(jobs, || false);
                jobs.send(Box::new(|| false)).expect("sent");
                thread::sleep(3 * TAKE_OVER_AFTER);
            });
            jobs.send(Box::new(|| true)).expect("sent");
            assert!(!main.work.advance(), "the second job was left");
        });
    }

    #[test]
    fn a_panic_of_either_thread_ends_both() {
        for in_standby in [false, true] {
            let mut has_continued = false;
            let test = || {
                with_standby(|main, jobs| {
                    let _main = main.blocking(|| {
                        await_job(jobs, if in_standby { || panic!("in the standby") } else { || true });
                        assert!(in_standby, "in the call");
                    });
                    has_continued = true;
                });
            };
            assert!(catch_unwind(AssertUnwindSafe(test)).is_err());
            assert!(!has_continued);
        }
    }
}
