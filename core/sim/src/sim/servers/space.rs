//! Lets servers run out of disk space and memory: sets the sizes, schedules measurements, and kills a server that needs
//! too much memory. `process/space.rs` has the measurement itself.
//!
//! A server whose machine has no `Sizes` has unlimited room. It measures nothing, and has no events for that.

use crate::sim::context::{Context, Handled};
use crate::sim::process::Process;
use crate::sim::process::space::Sizes;
use crate::sim::queue::Due;
use crate::sim::servers::{Crash, ServerDriver, Servers};
use crate::sim::trace::{SpaceNotice, TraceEvent};
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::input::Input;

impl Servers {
    /// Sets or changes the sizes of a machine's disk and memory. Its server notices that at its next measurement.
    pub fn set_sizes(&mut self, cx: &mut Context, index: usize, sizes: Sizes) {
        let process = &mut self.processes[index];
        let is_first = process.sizes.is_none();
        process.sizes = Some(sizes);
        if is_first {
            process.plan_measurement(cx);
        }
    }

    /// Other programs fill a disk until `left` bytes are free. With 0, they also take what becomes free later.
    pub fn fill_disk(&mut self, cx: &mut Context, server: ServerId, left: u64) {
        // All machines get sizes, so that all servers measure. A server that is short of room needs to know how much
        // data the leader has, and only a leader that measures reports that.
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
}

impl Process {
    pub(super) fn plan_measurement(&self, cx: &mut Context) {
        if self.sizes.is_some() && self.is_running() {
            cx.queue.push(cx.now + self.measurement_interval(), Due::Measure { server: self.id, run: self.run });
        }
    }
}

impl ServerDriver<'_> {
    /// It is time for a measurement. A write that waits for room is tried again too.
    pub fn on_measure(&mut self) -> Handled {
        let process = &mut self.processes[self.index];
        process.monitor.measure_soon();

        if !process.paused {
            if process.monitor.is_sync_waiting && process.has_room_for_sync() {
                process.monitor.is_sync_waiting = false;
                self.cx.queue.push(self.cx.now, Due::DiskDone { server: process.id, run: process.run });
            }
            self.drive_all();
        }
        self.processes[self.index].plan_measurement(self.cx);
        Handled::quiet(self.place())
    }

    /// Measures disk and memory if that is due. Returns `Input::Tick` if the server has to act on the result.
    pub(super) fn measure(&mut self) -> Option<Input> {
        let process = &mut self.processes[self.index];
        let findings = process.measure_if_due(self.cx.now)?;

        // Only snapshots from memory wait for a measurement. One that is made from the files begins in `on_compact`.
        if findings.begins_snapshot && self.cx.options.snapshots_from_memory() {
            let committed = process.server.as_ref()?.peer().state().history.committed();
            let upto = committed.min(process.disk.media.last());
            self.begin_compact(upto);
        }
        findings.wakes_server.then_some(Input::Tick)
    }

    /// The protocol's code asks for a snapshot. On a disk with a size, a snapshot from memory waits until a measurement
    /// finds room for it.
    pub(super) fn on_compact(&mut self, upto: Zxid) {
        if self.cx.options.snapshots_from_memory() && self.process().sizes.is_some() {
            self.process_mut().monitor.ask_for_snapshot();
        } else {
            self.begin_compact(upto);
        }
    }

    pub(super) fn kill_if_out_of_memory(&mut self) {
        if !self.process().is_out_of_memory() {
            return;
        }
        let server = self.id();
        self.cx.record(|| TraceEvent::Space { server, what: SpaceNotice::OutOfMemory });
        self.kill(Crash::Process);
        self.process_mut().memory_kills += 1;
    }
}
