//! Measures whether the owner thread has time to spare. That decides whether it may serve
//! [inline connections](crate::client_port::inline).

use nix::time::{ClockId, clock_gettime};
use parking_lot::Mutex;
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};

/// The shortest time over which the load is measured.
const WINDOW: Duration = Duration::from_millis(100);

/// The thread is busy if it uses more than this percentage of a core.
const BUSY_PERCENT: u32 = 80;

/// How long it counts as busy then.
const BUSY_FOR: Duration = Duration::from_secs(10);

/// The load of the owner thread.
#[derive(Debug, Default)]
pub struct OwnerLoad(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// When the current window began, and the thread's CPU time then.
    begun: Option<(Instant, Duration)>,
    /// The thread of that CPU time.
    thread: Option<ThreadId>,
    /// The time of busy polling in this window. It uses the core, but is not work.
    polled: Duration,
    busy_until: Option<Instant>,
}

impl OwnerLoad {
    /// Whether the thread was busy lately.
    pub fn is_busy(&self, now: Instant) -> bool {
        self.0.lock().busy_until.is_some_and(|until| now < until)
    }

    /// Makes the thread count as busy, because it is about to block or to end.
    pub fn set_busy(&self, now: Instant) {
        self.0.lock().busy_until = Some(now + BUSY_FOR);
    }

    /// Records a time of busy polling.
    pub fn polled(&self, time: Duration) {
        self.0.lock().polled += time;
    }

    /// Measures the load if that is due. Only the owner thread or its standby may call this.
    pub fn measure(&self, now: Instant) {
        self.measure_with(now, || clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).ok().map(Duration::from));
    }

    fn measure_with(&self, now: Instant, cpu_time: impl FnOnce() -> Option<Duration>) {
        let mut state = self.0.lock();
        if state.begun.is_some_and(|(begun, _)| now < begun + WINDOW) {
            return;
        }
        let thread = thread::current().id();
        if state.thread.replace(thread) != Some(thread) {
            state.begun = None;
        }
        let (cpu, polled) = (cpu_time(), std::mem::take(&mut state.polled));
        let is_busy = match (state.begun, cpu) {
            (Some((begun, before)), Some(cpu)) => {
                100 * cpu.saturating_sub(before + polled) > BUSY_PERCENT * (now - begun)
            }
            (None, Some(_)) => false,
            // A thread whose load is unknown gets no more work.
            (_, None) => true,
        };
        state.begun = cpu.map(|cpu| (now, cpu));
        if is_busy {
            state.busy_until = Some(now + BUSY_FOR);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_times_of_different_threads_are_not_compared() {
        let (load, begun) = (OwnerLoad::default(), Instant::now());
        thread::scope(|scope| drop(scope.spawn(|| load.measure_with(begun, || Some(Duration::ZERO)))));
        load.measure_with(begun + WINDOW, || Some(100 * WINDOW));
        assert!(!load.is_busy(begun + WINDOW));
    }

    #[test]
    fn only_work_makes_the_thread_busy_and_only_for_a_while() {
        let ms = Duration::from_millis;
        for (passed, cpu, polled, is_busy) in
            [(100, 81, 0, true), (100, 80, 0, false), (99, 99, 0, false), (100, 100, 50, false), (100, 10, 90, false)]
        {
            let (load, begun) = (OwnerLoad::default(), Instant::now());
            load.measure_with(begun, || Some(ms(5000)));
            load.polled(ms(polled));
            let now = begun + ms(passed);
            load.measure_with(now, || Some(ms(5000 + cpu)));
            assert_eq!(load.is_busy(now), is_busy, "{cpu} of {passed} ms, {polled} ms of polling");
            assert!(!load.is_busy(now + BUSY_FOR));
        }
    }

    #[test]
    fn a_thread_without_a_clock_counts_as_busy() {
        let (load, now) = (OwnerLoad::default(), Instant::now());
        load.measure_with(now, || None);
        assert!(load.is_busy(now));
    }
}
