//! Collects the steps of running servers in a capture.

use super::capture::Capture;
use super::merge::Merger;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;
use zebu_server::support::clock::Clock;
use zebu_server::support::task;
use zebu_stream::{ExtendedStep, Item, ServerStep};

/// How long a step waits for earlier steps of other servers.
pub(super) const DELAY: Duration = Duration::from_millis(20);

/// The time between two additions to the capture.
const INTERVAL: Duration = Duration::from_millis(10);

/// The collector. Clones refer to the same one.
#[derive(Clone, Debug)]
pub struct Collector {
    clock: Clock,
    began: Instant,
    merger: Arc<Mutex<Merger>>,
    capture: watch::Sender<Capture>,
}

impl Collector {
    /// Starts a collector on the current tokio runtime.
    pub fn start() -> Collector {
        let clock = Clock::new();
        let now = clock.now();
        let capture = watch::Sender::new(Capture::new(now.wall_ms));
        let collector = Collector { clock, began: now.mono, merger: Arc::default(), capture };
        task::spawn(collector.clone().run());
        collector
    }

    async fn run(self) {
        loop {
            // Read before the pause: after a stall, the streams get that time to deliver their steps.
            let horizon = self.in_capture(self.now() + INTERVAL - DELAY);
            tokio::time::sleep(INTERVAL).await;
            let mut merger = self.merger.lock();
            while let Some(step) = merger.pop(horizon) {
                self.capture.send_modify(|capture| _ = capture.push(&step));
            }
        }
    }

    fn in_capture(&self, at: Instant) -> Instant {
        Instant::ZERO + at.since(self.began)
    }

    /// The time by this machine's clock.
    pub(super) fn now(&self) -> Instant {
        self.clock.now().mono
    }

    /// Adds a step whose time is by this machine's clock.
    pub(super) fn add(&self, step: ExtendedStep) {
        let at = self.in_capture(step.at);
        self.merger.lock().push(step.moved_to(at));
    }

    /// Adds something that happens now.
    pub fn report(&self, server: ServerId, items: Vec<Item>) {
        self.add(ServerStep { at: self.now(), server, items }.with(None));
    }

    /// Sets or clears the problem that the lab shows about a subject. Returns whether that is a change.
    pub fn set_warning(&self, subject: &str, problem: Option<&str>) -> bool {
        self.capture.send_if_modified(|capture| {
            let before = match problem {
                Some(problem) => capture.warnings.insert(subject.into(), problem.into()),
                None => capture.warnings.remove(subject),
            };
            before.as_deref() != problem
        })
    }

    /// The capture, which changes with every step.
    pub fn capture(&self) -> watch::Receiver<Capture> {
        self.capture.subscribe()
    }
}
