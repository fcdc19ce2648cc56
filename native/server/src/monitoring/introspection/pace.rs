//! Makes a long job of the monitoring share its core with the threads that serve clients.
//!
//! The kernel often wakes a thread on the core where a job runs, even if another core is idle. The thread then waits for
//! the rest of the job's time slice, which is up to 4 ms. So a job works in short *turns*, and yields after each.

use std::cell::Cell;
use std::time::{Duration, Instant};

/// The length of a turn while other threads need little time.
const SHORTEST_TURN: Duration = Duration::from_micros(100);

thread_local! {
    /// `None` while this thread runs no job.
    static TURN_ENDS: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// Runs `job`, in which [`give_way`] has its effect.
pub(super) fn run<T>(job: impl FnOnce() -> T) -> T {
    TURN_ENDS.set(Some(Instant::now() + SHORTEST_TURN));
    let result = job();
    TURN_ENDS.set(None);
    result
}

/// Lets waiting threads run if the job's turn is over. A job calls this for each item of a long loop, while it holds no
/// lock. Outside of a job it does nothing.
pub fn give_way() {
    let Some(turn_ends) = TURN_ENDS.get() else { return };
    let yielded = Instant::now();
    if yielded < turn_ends {
        return;
    }

    std::thread::yield_now();
    let resumed = Instant::now();
    TURN_ENDS.set(Some(resumed + next_turn(resumed - yielded)));
}

/// On a busy machine, each yield gives another thread a whole time slice. The job then gets as much time as it was
/// `away`, since it would hardly advance in short turns.
fn next_turn(away: Duration) -> Duration {
    away.max(SHORTEST_TURN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_job_works_at_least_as_long_as_it_was_away() {
        let turn = |micros| next_turn(Duration::from_micros(micros)).as_micros();
        assert_eq!([0, 40, 3000].map(turn), [100, 100, 3000]);
    }

    #[test]
    fn only_a_job_takes_turns() {
        run(|| {
            let first = TURN_ENDS.get().expect("a turn");
            std::thread::sleep(2 * SHORTEST_TURN);
            give_way();
            assert!(TURN_ENDS.get() > Some(first + SHORTEST_TURN));
        });

        give_way();
        assert_eq!(TURN_ENDS.get(), None);
    }
}
