//! Drives a server: passes inputs to it and carries out its effects, exactly like the native driver.

use crate::sim::clients::Clients;
use crate::sim::context::{Context, Handled};
use crate::sim::disk::DiskDone;
use crate::sim::net::{ConnKind, Net};
use crate::sim::servers::stall::Work;
use crate::sim::servers::{Crash, ServerDriver, Servers};
use crate::sim::trace::TraceEvent;
use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;
use zebu_protocol::effect::{CloseReason, Effect, Effects, Record, Serving, ToClient};
use zebu_protocol::id::Lsn;
use zebu_protocol::input::Input;
use zebu_protocol::status::Deadline;
use zebu_protocol::wire::notification::ServerState;
use zebu_protocol::wire::peer::PeerMsg;

impl Servers {
    /// Like [`ServerDriver::drive`], for the server at `index`.
    pub fn drive(&mut self, cx: &mut Context, net: &mut Net, clients: &mut Clients, index: usize, input: Input) {
        self.driver(cx, net, clients, index).drive(input);
    }
}

impl ServerDriver<'_> {
    /// Passes an input to the server and carries out the effects.
    pub fn drive(&mut self, input: Input) {
        let process = self.process_mut();
        if !process.is_running() {
            return;
        }
        if process.paused {
            process.deferred.push(input);
            return;
        }
        self.inputs.push_back(input);
        self.drive_all();
    }

    /// Passes all waiting inputs to the server, including the inputs that arise while its effects are carried out.
    pub(super) fn drive_all(&mut self) {
        let has_served = self.process().serves();
        let mut fx = core::mem::take(self.fx);
        while let Some(input) = self.next_input() {
            let process = &mut self.processes[self.index];
            let now = process.clock.now(self.cx.now);
            if process.serves() && matches!(input, Input::Packet { .. }) {
                process.served_packet_at = now.mono;
            }
            let Some(server) = &mut process.server else { break };
            match &mut process.apache_election {
                Some(election) => election.step(server, now, input, &mut fx),
                None => server.step(now, input, &mut fx),
            }
            self.carry_out(&mut fx);
            self.kill_if_out_of_memory();
        }
        // All servers share the queue of inputs. If this server has stopped, its remaining inputs must not reach the
        // next server that is driven.
        self.inputs.clear();
        *self.fx = fx;

        self.be_busy_for_work();
        let process = self.process_mut();
        process.continue_snapshots();
        process.set_timer();
        self.begin_sync();

        self.cx.checks.check_server(self.index, self.processes, has_served);
        self.check_hold();
        self.cx.pass_commits_to_model();
        self.cx.report_violations();
        self.deliver_position_reports();
        self.stop_if_finished();
    }

    /// The next waiting input. When none is left, a measurement of disk and memory may give one more.
    fn next_input(&mut self) -> Option<Input> {
        if self.inputs.is_empty() { self.measure() } else { self.inputs.pop_front() }
    }

    fn begin_sync(&mut self) {
        self.processes[self.index].begin_sync(self.cx.now, self.cx.options.spec.disk_sync, &mut self.cx.queue);
    }

    #[warn(clippy::wildcard_enum_match_arm)]
    pub(super) fn carry_out(&mut self, fx: &mut Effects) {
        let server = self.id();
        for effect in fx.drain() {
            // The server has halted in this step. Its clients notice that, but a process that has ended does nothing more.
            if !self.process().is_running() && !matches!(effect, Effect::Serving(None)) {
                continue;
            }
            match effect {
                Effect::Notify { to, notification } => {
                    self.cx.checks.on_vote(self.index, server, &self.processes[self.index].disk.media, &notification);
                    self.notify(to, notification);
                }
                Effect::Dial { to } => self.dial(ConnKind::Quorum, to),
                Effect::Send { conn, msg } => {
                    self.cx.checks.on_sent(self.index, &self.processes[self.index].disk.media, &msg);
                    if matches!(msg, PeerMsg::Snap { .. }) {
                        self.add_work(Work::Snapshot);
                    }
                    self.send_packet(conn, msg);
                }
                Effect::SendHistory { conn, request } => self.plan_history(conn, request),
                Effect::Drop { conn, .. } => self.close(conn.0),
                Effect::Store { lsn, record } => self.check_and_store(lsn, record),
                Effect::Compact { upto } => self.on_compact(upto),
                Effect::ToClient { conn, msg } => self.pass_to_client_conn(conn, msg),
                Effect::Serving(serving) => self.on_serving(serving),
                Effect::Hold => self.on_hold(),
                Effect::Halt(why) => {
                    self.cx.checks.on_halt(self.index, &why);
                    self.cx.record(|| TraceEvent::Halted { server, why: why.to_string() });
                    self.kill(Crash::Process);
                    self.process_mut().halted = true;
                    self.inputs.clear();
                }
                Effect::Report(what) => self.cx.record(|| TraceEvent::Note { server, what }),
                _ => unreachable!("clippy refuses a variant without an arm"),
            }
        }
        self.continue_bug();
        self.answer_reads();
    }

    /// The server's deadline has passed.
    pub fn on_timer(&mut self) -> Handled {
        let quiet = matches!(
            self.process().deadline_reason(),
            Some(
                Deadline::Tick
                    | Deadline::Session
                    | Deadline::Containers
                    | Deadline::QuotaCount
                    | Deadline::Notifications
                    | Deadline::Hold
            ) | None
        );

        self.processes[self.index].store_changed_lineage(self.cx.now);
        self.touch_inherited_sessions();
        self.drive(Input::Tick);
        self.check_stuck_peers();
        Handled { place: self.place(), quiet }
    }

    /// The time of the running sync is over. `None` if the sync can't end yet: it is held back, or the disk has no
    /// room.
    pub fn on_disk_done(&mut self) -> Option<Handled> {
        let place = self.place();
        let process = &mut self.processes[self.index];
        let is_stepwise = self.net.stepwise.contains(&place);
        if process.holds_sync(is_stepwise) {
            return None;
        }
        if !process.has_room_for_sync() {
            process.monitor.is_sync_waiting = true;
            return None;
        }

        match process.disk.finish_sync(|media, record| self.cx.checks.on_durable(self.index, media, record)) {
            DiskDone::Synced { upto, records } => self.on_synced(upto, records),
            DiskDone::Failed { .. } if self.hides_disk_error() => {}
            DiskDone::Failed { full } => {
                self.cx.checks.disk_failed(self.index);
                let what = if full { "no space left on device" } else { "input/output error" };
                self.drive(Input::StorageFailed { what: format!("the disk says: {what}") });
            }
        }
        Some(Handled::notable(place))
    }

    fn on_synced(&mut self, upto: Lsn, records: usize) {
        let process = &mut self.processes[self.index];
        process.store_changed_lineage(self.cx.now);
        self.cx.record(|| TraceEvent::Synced {
            server: process.id,
            upto: process.disk.media.last(),
            records: records as u32,
        });
        self.cx.checks.after_writing(self.processes);

        self.drive(Input::Synced { upto });
        self.begin_sync();
    }

    /// Tells the server which sessions' clients were heard from since the last report. `None` if there are none.
    pub fn on_report_touched(&mut self) -> Option<Handled> {
        let sessions: Vec<_> = core::mem::take(&mut self.process_mut().touched).into_iter().collect();
        if sessions.is_empty() {
            return None;
        }
        self.drive(Input::Touched { sessions });
        Some(Handled::quiet(self.place()))
    }

    /// A world that starts from a real ensemble inherits its sessions, but has no clients for them. This tells the
    /// leader that those clients were heard from, so that the sessions don't expire.
    fn touch_inherited_sessions(&mut self) {
        let sessions = self.cx.checks.inherited_sessions();
        if !sessions.is_empty() && self.process().leader() == Some(self.id()) {
            self.drive(Input::Touched { sessions: sessions.to_vec() });
        }
    }

    fn check_and_store(&mut self, lsn: Lsn, record: Record) {
        let leading = self.leads();
        self.cx.checks.check_foreign_write(&self.processes[self.index], &record);
        self.cx.checks.on_stored(self.index, leading, &record);
        if leading {
            self.check_session_expiry(&record);
        }

        if matches!(record, Record::Install { .. }) {
            self.add_work(Work::Snapshot);
        }
        self.process_mut().monitor.count(&record);
        self.store(lsn, record);
    }

    /// The server has begun or ceased to serve clients.
    fn on_serving(&mut self, serving: Option<Serving>) {
        self.note_serving(serving);
        if serving.is_some() {
            let process = &mut self.processes[self.index];
            process.served_packet_at = process.clock.local(self.cx.now);

            if self.leads() {
                self.clients.measure_election(self.cx);
            }
            let server = self.id();
            self.clients.measure_serving(self.cx, server);
            self.resume_client_conns();
        } else {
            for link in self.process().client_conns.keys().copied().collect::<Vec<_>>() {
                self.pass_to_client_conn(link, ToClient::Close(CloseReason::NotServing));
            }
        }
    }

    /// The server has ceased to serve, but keeps its clients.
    fn on_hold(&mut self) {
        self.note_serving(None);
        self.pause_client_conns();
    }

    fn note_serving(&mut self, serving: Option<Serving>) {
        let server = self.id();
        self.cx.checks.on_serving(self.index, serving, self.processes);
        self.cx.record(|| TraceEvent::Serving { server, epoch: serving.map(|serving| serving.epoch) });
        self.clients.measure_leader(self.cx, self.net, self.processes);
    }

    fn leads(&self) -> bool {
        self.process().server.as_ref().is_some_and(|server| server.peer().server_state() == ServerState::Leading)
    }
}
