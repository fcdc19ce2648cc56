//! Drives a server: passes inputs to it and carries out its effects, exactly like the native driver.

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::disk::DiskDone;
use crate::sim::net::{ConnKind, Net};
use crate::sim::servers::Servers;
use crate::sim::typed::trace::TraceEvent;
use crate::sim::view::Place;
use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;
use zebu_protocol::effect::{CloseReason, Effect, Effects, Record, Serving, ToClient};
use zebu_protocol::id::{Lsn, ServerId};
use zebu_protocol::input::Input;
use zebu_protocol::server::{Server, Unshared};
use zebu_protocol::status::Deadline;
use zebu_protocol::wire::notification::ServerState;
use zebu_protocol::wire::peer::PeerMsg;

impl Servers {
    /// Passes an input to a server and carries out the effects.
    pub fn drive(&mut self, cx: &mut Context, net: &mut Net, clients: &mut Clients, index: usize, input: Input) {
        if !self.processes[index].is_running() {
            return;
        }
        if self.processes[index].paused {
            self.processes[index].deferred.push(input);
            return;
        }
        self.inputs.push_back(input);
        self.drive_all(cx, net, clients, index);
    }

    pub(super) fn drive_all(&mut self, cx: &mut Context, net: &mut Net, clients: &mut Clients, index: usize) {
        let has_served = self.processes[index].serves();
        let mut fx = core::mem::take(&mut self.fx);
        while let Some(input) = self.next_input(cx, index) {
            let process = &mut self.processes[index];
            let now = process.clock.now(cx.now);
            let Some(server) = &mut process.server else { break };
            server.step(now, input, &mut fx);
            self.carry_out(cx, net, clients, index, &mut fx);
            self.kill_if_out_of_memory(cx, net, clients, index);
        }
        // What a stopped server has not taken must not reach the next one.
        self.inputs.clear();
        self.fx = fx;

        self.be_busy_for_work(cx, index);
        let process = &mut self.processes[index];
        process.continue_snapshots();
        process.set_timer();
        process.begin_sync(cx.now, cx.options.spec.disk_sync, &mut cx.queue);

        cx.checks.check_server(index, &self.processes, has_served);
        cx.pass_commits_to_model();
        cx.report_violations();
    }

    fn next_input(&mut self, cx: &mut Context, index: usize) -> Option<Input> {
        if self.inputs.is_empty() { self.measure(cx, index) } else { self.inputs.pop_front() }
    }

    pub(super) fn carry_out(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        index: usize,
        fx: &mut Effects,
    ) {
        let server = self.processes[index].id;
        for effect in fx.drain() {
            match effect {
                Effect::Notify { to, notification } => {
                    cx.checks.on_vote(index, server, &self.processes[index].disk.media, &notification);
                    self.notify(cx, net, clients, index, to, notification);
                }
                Effect::Dial { to } => {
                    let (from, to) = (Place::Server(server), Place::Server(to));
                    net.dial(cx.now, ConnKind::Quorum, from, to, &mut cx.queue);
                }
                Effect::Send { conn, msg } => {
                    cx.checks.on_sent(index, &self.processes[index].disk.media, &msg);
                    if matches!(msg, PeerMsg::Snap { .. }) {
                        self.add_work(cx, index, 1);
                    }
                    self.send_packet(cx, net, clients, index, conn, msg);
                }
                Effect::SendHistory { conn, request } => {
                    self.processes[index].plan_history(conn, request, cx.now, cx.options.spec.disk_sync, &mut cx.queue)
                }
                Effect::Drop { conn, .. } => net.close(cx, conn.0, Place::Server(server), false),
                Effect::Store { lsn, record } => self.check_and_store(cx, net, clients, index, lsn, record),
                Effect::Compact { upto } => self.on_compact(cx, index, upto),
                Effect::ToClient { conn, msg } => self.pass_to_client_conn(cx, net, clients, index, conn, msg),
                Effect::Serving(serving) => self.on_serving(cx, net, clients, index, serving),
                Effect::Halt(why) => {
                    cx.checks.on_halt(index, &why);
                    cx.record(|| TraceEvent::Halted { server, why: why.to_string() });
                    self.kill(cx, net, clients, index, false);
                    self.processes[index].halted = true;
                    self.inputs.clear();
                }
                Effect::Report(what) => cx.record(|| TraceEvent::Note { server, what }),
            }
        }
        self.continue_bug(cx, index);
        self.answer_reads(cx, net, clients, index);
    }

    /// A server's deadline has passed. Returns whether it is of little interest.
    pub fn on_timer(&mut self, cx: &mut Context, net: &mut Net, clients: &mut Clients, index: usize) -> bool {
        let reason = self.processes[index].server.as_ref().and_then(Server::next_deadline).map(|(_, reason)| reason);
        self.processes[index].store_changed_lineage(cx.now);
        self.touch_inherited_sessions(cx, net, clients, index);
        self.drive(cx, net, clients, index, Input::Tick);
        self.check_stuck_peers(cx, net, index);
        matches!(
            reason,
            Some(Deadline::Tick | Deadline::Session | Deadline::Containers | Deadline::Notifications) | None
        )
    }

    pub fn on_disk_done(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        server: ServerId,
        run: u32,
    ) -> Option<(Place, bool)> {
        let index = self.processes.current_run(server, run)?;
        let process = &mut self.processes[index];
        if process.holds_sync(net.stepwise.contains(&Place::Server(server))) {
            return None;
        }

        if !process.has_room_for_sync() {
            process.monitor.is_sync_waiting = true;
            return None;
        }

        let checks = &mut cx.checks;
        match process.disk.finish_sync(|media, record| checks.on_durable(index, media, record)) {
            DiskDone::Synced { upto, records } => {
                process.store_changed_lineage(cx.now);
                let (last, records) = (process.disk.media.last(), records as u32);
                cx.record(|| TraceEvent::Synced { server, upto: last, records });
                cx.checks.after_writing(&self.processes);
                self.drive(cx, net, clients, index, Input::Synced { upto });
                self.processes[index].begin_sync(cx.now, cx.options.spec.disk_sync, &mut cx.queue);
            }
            DiskDone::Failed { .. } if self.hides_disk_error(cx, index) => {}
            DiskDone::Failed { full } => {
                cx.checks.disk_failed(index);
                let what = if full { "no space left on device" } else { "input/output error" };
                self.drive(cx, net, clients, index, Input::StorageFailed { what: format!("the disk says: {what}") });
            }
        }
        Some((Place::Server(server), false))
    }

    pub fn on_report_touched(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        server: ServerId,
        run: u32,
    ) -> Option<(Place, bool)> {
        let index = self.processes.current_run(server, run)?;
        let sessions: Vec<_> = core::mem::take(&mut self.processes[index].touched).into_iter().collect();
        if sessions.is_empty() {
            return None;
        }
        self.drive(cx, net, clients, index, Input::Touched { sessions });
        Some((Place::Server(server), true))
    }

    /// Tells a leader that the clients of the real ensemble are alive.
    fn touch_inherited_sessions(&mut self, cx: &mut Context, net: &mut Net, clients: &mut Clients, index: usize) {
        let sessions = cx.checks.inherited_sessions();
        let process = &self.processes[index];
        if !sessions.is_empty() && process.server.as_ref().is_some_and(|s| s.peer().leader() == Some(process.id)) {
            self.drive(cx, net, clients, index, Input::Touched { sessions: sessions.to_vec() });
        }
    }

    fn check_and_store(
        &mut self,
        cx: &mut Context,
        net: &Net,
        clients: &Clients,
        index: usize,
        lsn: Lsn,
        record: Record,
    ) {
        let leading = self.processes[index].server.as_ref().is_some_and(leads);
        cx.checks.check_foreign_write(&self.processes[index], &record);
        cx.checks.on_stored(index, leading, &record);
        if leading {
            self.check_session_expiry(cx, net, clients, index, &record);
        }

        if matches!(record, Record::Install { .. }) {
            self.add_work(cx, index, 1);
        }
        self.processes[index].monitor.count(&record);
        self.store(cx, index, lsn, record);
    }

    /// A server has begun or ceased to serve clients.
    fn on_serving(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        index: usize,
        serving: Option<Serving>,
    ) {
        let server = self.processes[index].id;
        cx.checks.on_serving(index, serving, &self.processes);
        cx.record(|| TraceEvent::Serving { server, epoch: serving.map(|s| s.epoch) });

        let is_new_leader = serving.is_some() && self.processes[index].server.as_ref().is_some_and(leads);
        clients.measure_leader(cx, net, &self.processes, is_new_leader);

        if serving.is_some() {
            clients.measure_serving(cx, server);
        } else {
            for link in self.processes[index].client_conns.keys().copied().collect::<Vec<_>>() {
                self.pass_to_client_conn(cx, net, clients, index, link, ToClient::Close(CloseReason::NotServing));
            }
        }
    }
}

fn leads(server: &Server<Unshared>) -> bool {
    server.peer().server_state() == ServerState::Leading
}
