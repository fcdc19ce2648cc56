//! Faults of a server's process, power and timers.

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::fault::TimerAct;
use crate::sim::net::Net;
use crate::sim::process::Process;
use crate::sim::servers::Servers;
use crate::sim::typed::trace::TraceEvent;
use crate::sim::view::Place;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::id::ServerId;

impl Servers {
    pub fn on_process(&mut self, server: ServerId, change: impl FnOnce(&mut Process)) {
        if let Some(process) = self.processes.of_mut(server) {
            change(process);
        }
    }

    pub fn pause(&mut self, cx: &mut Context, index: usize) {
        let process = &mut self.processes[index];
        process.paused = true;
        let server = process.id;
        cx.record(|| TraceEvent::Paused { server });
    }

    pub fn resume(&mut self, cx: &mut Context, net: &mut Net, clients: &mut Clients, index: usize) {
        let process = &mut self.processes[index];
        process.paused = false;
        process.busy_until = None;
        process.resumed_at = cx.now;
        let server = process.id;
        let deferred = core::mem::take(&mut process.deferred);
        cx.record(|| TraceEvent::Resumed { server });
        net.unstall(cx.now, None, Place::Server(server), &mut cx.queue);
        for input in deferred {
            self.drive(cx, net, clients, index, input);
        }
    }

    /// Cuts the power of these servers at once. Servers that don't run are skipped.
    pub fn cut_power(&mut self, cx: &mut Context, net: &mut Net, clients: &mut Clients, ids: &[ServerId]) {
        let names: Vec<String> = ids.iter().map(ToString::to_string).collect();
        cx.record(|| TraceEvent::Failure { what: format!("power fails at servers {}", names.join(", ")) });
        for server in ids {
            if let Some(index) = self.processes.index_of(*server).filter(|index| self.processes[*index].is_running()) {
                self.kill(cx, net, clients, index, true);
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

    pub fn touch_timer(&mut self, cx: &Context, server: ServerId, act: TimerAct) {
        let now = cx.now;
        let other = match act {
            TimerAct::Align { with } => self.processes.index_of(with).and_then(|i| self.processes[i].timer()),
            _ => None,
        };
        let Some(index) = self.processes.index_of(server) else { return };
        let process = &mut self.processes[index];
        let Some(own) = process.timer() else { return };
        match (act, other) {
            (TimerAct::Fire, _) => process.bring_forward(now, now),
            (TimerAct::Stretch { millis }, _) => process.stretch(Duration::from_millis(millis.into())),
            (TimerAct::Align { .. }, Some(other)) if other > own => process.stretch(other.since(own)),
            (TimerAct::Align { .. }, Some(other)) => process.bring_forward(now, other.max(now)),
            (TimerAct::Align { .. }, None) => {}
        }
    }
}
