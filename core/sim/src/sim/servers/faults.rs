//! Faults of a server's process, power and timers.

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::fault::TimerAct;
use crate::sim::net::Net;
use crate::sim::process::Process;
use crate::sim::servers::{Crash, ServerDriver, Servers};
use crate::sim::trace::TraceEvent;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::id::ServerId;

impl ServerDriver<'_> {
    pub fn pause(&mut self) {
        let server = self.id();
        self.process_mut().paused = true;
        self.cx.record(|| TraceEvent::Paused { server });
    }

    pub fn resume(&mut self) {
        let process = &mut self.processes[self.index];
        process.paused = false;
        process.busy_until = None;
        process.resumed_at = self.cx.now;
        self.cx.record(|| TraceEvent::Resumed { server: process.id });

        let deferred = core::mem::take(&mut process.deferred);
        self.net.unstall(self.cx.now, None, self.place(), &mut self.cx.queue);
        for input in deferred {
            self.drive(input);
        }
    }
}

impl Servers {
    pub fn on_process(&mut self, server: ServerId, change: impl FnOnce(&mut Process)) {
        if let Some(process) = self.processes.of_mut(server) {
            change(process);
        }
    }

    /// Cuts the power of these servers at once. Servers that don't run are skipped.
    pub fn cut_power(&mut self, cx: &mut Context, net: &mut Net, clients: &mut Clients, ids: &[ServerId]) {
        let names: Vec<String> = ids.iter().map(ToString::to_string).collect();
        cx.record(|| TraceEvent::Failure { what: format!("power fails at servers {}", names.join(", ")) });
        for server in ids {
            let Some(index) = self.processes.index_of(*server) else { continue };
            if self.processes[index].is_running() {
                self.driver(cx, net, clients, index).kill(Crash::PowerFailure);
            }
        }
    }

    /// Removes the faults of a server's disk.
    pub fn clear_disk_fault(&mut self, server: ServerId) {
        let Some(process) = self.processes.of_mut(server) else { return };
        process.disk.fail_next = false;
        process.disk.full = false;
        process.disk.lose_tail = false;
        self.free_disk(server);
    }

    /// Makes a server's next timer fire now, later, or together with that of another server.
    pub fn touch_timer(&mut self, cx: &Context, server: ServerId, act: TimerAct) {
        let Some(index) = self.processes.index_of(server) else { return };
        let Some(own) = self.processes[index].timer() else { return };
        match act {
            TimerAct::Fire => self.processes[index].bring_forward(cx.now, cx.now),
            TimerAct::Stretch { millis } => self.processes[index].stretch(Duration::from_millis(millis.into())),
            TimerAct::Align { with } => {
                let Some(other) = self.processes.of(with).and_then(Process::timer) else { return };
                if other > own {
                    self.processes[index].stretch(other.since(own));
                } else {
                    self.processes[index].bring_forward(cx.now, other.max(cx.now));
                }
            }
        }
    }
}
