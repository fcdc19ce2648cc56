//! Servers that are busy for a while, and disks that hang.

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::net::Net;
use crate::sim::queue::Due;
use crate::sim::servers::Servers;
use crate::sim::typed::trace::TraceEvent;
use crate::sim::view::Place;
use alloc::format;
use core::time::Duration;
use zebu_protocol::id::ServerId;

impl Servers {
    /// Keeps a server busy: messages to it and its timers wait.
    fn keep_busy(&mut self, cx: &mut Context, index: usize, time: Duration) {
        let process = &mut self.processes[index];
        if process.paused || !process.is_running() || time.is_zero() {
            return;
        }
        process.paused = true;
        let (server, run, until) = (process.id, process.run, cx.now + time);
        process.busy_until = Some(until);
        cx.queue.push(until, Due::Ready { server, run });
        cx.record(|| TraceEvent::Failure { what: format!("server {server} is busy for {} ms", time.as_millis()) });
    }

    /// A server does some work that takes time, if work takes time in this world: as much as a whole snapshot, or a
    /// fraction of it.
    pub(super) fn add_work(&mut self, cx: &Context, index: usize, part: u32) {
        let work = cx.options.spec.hazards.work;
        if work.max_us > 0 {
            let process = &mut self.processes[index];
            process.work += work.draw(&mut process.rng) / part;
        }
    }

    /// A server has finished its step. Now it is busy for as long as the work of the step takes.
    pub(super) fn be_busy_for_work(&mut self, cx: &mut Context, index: usize) {
        let work = core::mem::take(&mut self.processes[index].work);
        self.keep_busy(cx, index, work);
    }

    /// A busy server is ready again, unless it was resumed before.
    pub fn on_ready(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        server: ServerId,
        run: u32,
    ) -> Option<(Place, bool)> {
        let index = self.processes.index_of(server).filter(|index| self.is_ready(cx, *index, run))?;
        self.resume(cx, net, clients, index);
        Some((Place::Server(server), false))
    }

    fn is_ready(&self, cx: &Context, index: usize, run: u32) -> bool {
        let process = &self.processes[index];
        process.run == run && process.is_running() && process.busy_until.is_some_and(|until| until <= cx.now)
    }

    /// Makes a server's disk hang, or continue.
    pub fn hang_disk(&mut self, cx: &mut Context, server: ServerId, hangs: bool) {
        let Some(process) = self.processes.of_mut(server).filter(|process| process.disk.hangs != hangs) else { return };
        process.hang_disk(hangs, cx.now, &mut cx.queue);

        let what = if hangs { "hangs" } else { "works again" };
        cx.record(|| TraceEvent::Failure { what: format!("server {server}'s disk {what}") });
    }
}
