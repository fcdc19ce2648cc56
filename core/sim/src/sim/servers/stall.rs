//! Servers that are busy for a while, and disks that hang.
//!
//! A step of a server takes no simulated time. With `Hazards::work`, large snapshots and lists of children are imitated
//! by pausing the server after the step.

use crate::sim::context::{Context, Handled};
use crate::sim::queue::Due;
use crate::sim::servers::{ServerDriver, Servers};
use crate::sim::trace::TraceEvent;
use alloc::format;
use zebu_protocol::id::ServerId;

/// Listing the children of a znode takes the time of a whole snapshot divided by this number.
const LISTS_PER_SNAPSHOT: u32 = 32;

/// What keeps a server busy.
pub(super) enum Work {
    /// It sends or receives a whole snapshot.
    Snapshot,
    ListOfChildren,
}

impl ServerDriver<'_> {
    /// The server does some work that takes time, if work takes time in this world.
    pub(super) fn add_work(&mut self, work: Work) {
        let span = self.cx.options.spec.hazards.work;
        if span.max_us == 0 {
            return;
        }

        let process = self.process_mut();
        let snapshot_time = span.draw(&mut process.rng);
        process.work += match work {
            Work::Snapshot => snapshot_time,
            Work::ListOfChildren => snapshot_time / LISTS_PER_SNAPSHOT,
        };
    }

    /// The server has finished its step. Messages to it and its timers wait for as long as the work of the step takes.
    pub(super) fn be_busy_for_work(&mut self) {
        let process = &mut self.processes[self.index];
        let time = core::mem::take(&mut process.work);
        if process.paused || !process.is_running() || time.is_zero() {
            return;
        }

        let server = process.id;
        let until = self.cx.now + time;
        process.paused = true;
        process.busy_until = Some(until);
        self.cx.queue.push(until, Due::Ready { server, run: process.run });
        self.cx.record(|| TraceEvent::Failure { what: format!("server {server} is busy for {} ms", time.as_millis()) });
    }

    /// A busy server is ready again, unless it was resumed before.
    pub fn on_ready(&mut self) -> Option<Handled> {
        let until = self.process().busy_until?;
        if until > self.cx.now {
            // This event is outdated: a command has resumed the server early, and the server has become busy again. The
            // new work has a `Ready` event of its own.
            return None;
        }
        self.resume();
        Some(Handled::notable(self.place()))
    }
}

impl Servers {
    /// Makes a server's disk hang, or continue.
    pub fn hang_disk(&mut self, cx: &mut Context, server: ServerId, hangs: bool) {
        let Some(process) = self.processes.of_mut(server) else { return };
        if process.disk.hangs == hangs {
            return;
        }
        process.hang_disk(hangs, cx.now, &mut cx.queue);

        let what = if hangs { "hangs" } else { "works again" };
        cx.record(|| TraceEvent::Failure { what: format!("server {server}'s disk {what}") });
    }
}
