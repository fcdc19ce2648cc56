//! Servers whose disk and memory have a size. Those without one measure nothing, and have no events for it.

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::net::Net;
use crate::sim::process::space::Sizes;
use crate::sim::queue::Due;
use crate::sim::running_snapshot::Destination;
use crate::sim::servers::Servers;
use crate::sim::typed::trace::{SpaceNotice, TraceEvent};
use crate::sim::view::Place;
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::input::Input;

impl Servers {
    /// Gives a machine its sizes, or other ones. Its server notices that at its next measurement.
    pub fn set_sizes(&mut self, cx: &mut Context, index: usize, sizes: Sizes) {
        let is_first = self.processes[index].sizes.replace(sizes).is_none();
        if is_first {
            self.plan_measurement(cx, index);
        }
    }

    /// Other programs fill a disk until `left` bytes are free. With 0, they also take what becomes free later.
    pub fn fill_disk(&mut self, cx: &mut Context, server: ServerId, left: u64) {
        // A leader only says how much data it has if it measures, and a short server needs to know that.
        for index in 0..self.processes.len() {
            self.set_sizes(cx, index, self.processes[index].sizes.unwrap_or(Sizes::AMPLE));
        }

        let Some(process) = self.processes.of_mut(server) else { return };
        let kept = if left == 0 { 0 } else { process.own_files() + left };
        if let Some(sizes) = &mut process.sizes {
            sizes.other_files = sizes.disk.saturating_sub(kept);
        }
        cx.record(|| TraceEvent::Space { server, what: SpaceNotice::DiskFilled { left } });
    }

    /// Removes the files of other programs.
    pub fn free_disk(&mut self, server: ServerId) {
        if let Some(sizes) = self.processes.of_mut(server).and_then(|process| process.sizes.as_mut()) {
            sizes.other_files = 0;
        }
    }

    pub(super) fn plan_measurement(&self, cx: &mut Context, index: usize) {
        let process = &self.processes[index];
        if process.sizes.is_some() && process.is_running() {
            cx.queue
                .push(cx.now + process.measurement_interval(), Due::Measure { server: process.id, run: process.run });
        }
    }

    /// It is time for a measurement. A write that waits for room is tried again too.
    pub fn on_measure(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        server: ServerId,
        run: u32,
    ) -> Option<(Place, bool)> {
        let index = self.processes.current_run(server, run)?;
        let process = &mut self.processes[index];
        process.monitor.measure_soon();

        if !process.paused {
            if process.monitor.is_sync_waiting && process.has_room_for_sync() {
                process.monitor.is_sync_waiting = false;
                cx.queue.push(cx.now, Due::DiskDone { server, run });
            }
            self.drive_all(cx, net, clients, index);
        }
        self.plan_measurement(cx, index);
        Some((Place::Server(server), true))
    }

    /// Measures if that is due. Returns the input with which the server acts on news.
    pub(super) fn measure(&mut self, cx: &mut Context, index: usize) -> Option<Input> {
        let process = &mut self.processes[index];
        let findings = process.measure_if_due(cx.now)?;

        // A snapshot that is made from the files always begins when the core asks for it.
        if findings.begins_snapshot && cx.options.snapshots_from_memory() {
            let upto = process.server.as_ref()?.peer().state().history.committed().min(process.disk.media.last());
            process.begin_snapshot(Destination::Disk);
            process.begin_compact(upto, cx.now, cx.options.spec.disk_sync, &mut cx.queue);
        }
        findings.wakes_server.then_some(Input::Tick)
    }

    /// The core asks for a snapshot.
    pub(super) fn on_compact(&mut self, cx: &mut Context, index: usize, upto: Zxid) {
        let process = &mut self.processes[index];
        if cx.options.snapshots_from_memory() {
            if process.sizes.is_some() {
                return process.monitor.ask_for_snapshot();
            }
            process.begin_snapshot(Destination::Disk);
        }
        process.begin_compact(upto, cx.now, cx.options.spec.disk_sync, &mut cx.queue);
    }

    pub(super) fn kill_if_out_of_memory(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        index: usize,
    ) {
        if !self.processes[index].is_out_of_memory() {
            return;
        }
        let server = self.processes[index].id;
        cx.record(|| TraceEvent::Space { server, what: SpaceNotice::OutOfMemory });
        self.kill(cx, net, clients, index, false);
        self.processes[index].memory_kills += 1;
    }
}
