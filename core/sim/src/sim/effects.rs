//! Drives a server: passes inputs to it and carries out its effects, exactly like the native driver.

use crate::sim::World;
use crate::sim::disk::{DiskDone, Loss, Media};
use crate::sim::net::{ConnKind, Payload};
use crate::sim::rule::Rule;
use crate::sim::running_snapshot::Destination;
use crate::sim::spec::Fidelity;
use crate::sim::typed::trace::{LossReason, TraceEvent};
use crate::sim::view::{Place, ReadView};
use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use bytes::BytesMut;
use zebu_protocol::disk::txn_log::{self, LogEnd, LogScanner};
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::effect::{CloseReason, Effect, Record, ToClient};
use zebu_protocol::id::ServerId;
use zebu_protocol::input::Input;
use zebu_protocol::rng::Rng;
use zebu_protocol::server::{Recovered, Server, Unshared};
use zebu_protocol::tree::Tree;
use zebu_protocol::wire::peer::PeerMsg;
use zebu_protocol::zab::resume::Resumption;

impl World {
    /// Starts a server from its disk.
    pub(super) fn start(&mut self, index: usize) {
        self.start_or_resume(index, None);
    }

    /// With a `resumption`, the server continues in the role that a real one had.
    pub(super) fn start_or_resume(&mut self, index: usize, resumption: Option<&Resumption>) {
        let config = self.config_of(index);
        let recovered = match self.read_damaged_disk(index).and_then(|integrity| self.recover(index, integrity)) {
            Ok(recovered) => recovered,
            Err(why) => {
                let server = self.processes[index].id;
                self.checks.violate(Rule::CommittedStays, format!("server {server} can't start from its disk: {why}"));
                self.report_violations();
                return;
            }
        };
        let process = &mut self.processes[index];
        let server = process.id;
        process.run += 1;
        process.halted = false;
        let seed = process.rng.next_u64();
        let now = process.clock.now(self.now);
        self.checks.on_start(index, &recovered, &process.disk.media);
        process.read = Some(ReadView {
            snapshot: recovered.snapshot,
            last: recovered.entries.last().map_or(recovered.snapshot, |(zxid, _)| *zxid),
            replayed: recovered.entries.len(),
        });
        if resumption.is_none() {
            self.record(|| TraceEvent::Started { server });
        }
        self.net.topology.powered_off.remove(&server);
        self.net.refuse_old(self.now, Place::Server(server), &mut self.queue);
        let mut fx = core::mem::take(&mut self.fx);
        let snapshot = recovered.snapshot;
        let process = &self.processes[index];
        let lineage = self.has_lineages().then(|| process.disk.media.lineage.clone());
        let edition = process.edition.unwrap_or(self.edition);
        let mut started = match resumption {
            Some(from) => Server::resume(config, seed, recovered, from, Unshared::default(), now, &mut fx),
            None => Server::load(config, seed, recovered, Unshared::default(), now, edition)
                .begin(lineage, seed, now, &mut fx),
        };
        if self.spec.history_from_disk {
            started.offer_disk(snapshot);
            started.offer_snapshot_streams();
        }
        self.processes[index].server = Some(started);
        self.processes[index].lineage_due = self.stores_lineage_by_time().then_some(self.now);
        if edition.records_identity() {
            // The others must not learn the id of a new disk before it is stored.
            self.processes[index].store_changed_lineage(self.now);
        }
        let mut inputs = VecDeque::new();
        self.carry_out(index, &mut fx, &mut inputs);
        self.fx = fx;
        self.drive_all(index, inputs);
    }

    /// Recovers the state from a server's disk.
    fn recover(&self, index: usize, damage: Option<DiskIntegrity>) -> Result<Recovered, String> {
        let media = &self.processes[index].disk.media;
        let (accepted, current) = (media.accepted, media.current);
        if let Some(integrity) = damage {
            return Ok(Recovered { accepted, current, integrity, ..Recovered::empty() });
        }
        let tree = self.snapshot_tree(media)?;
        Ok(Recovered {
            accepted,
            current,
            tree,
            snapshot: media.base(),
            replayed: Default::default(),
            entries: media.entries.iter().cloned().collect(),
            integrity: DiskIntegrity::of_disk(current, media.last()),
        })
    }

    /// The tree in the newest snapshot.
    pub(super) fn snapshot_tree(&self, media: &Media) -> Result<Tree, String> {
        match &media.snapshot {
            Some((zxid, body)) => self.read_snapshot(*zxid, body).map_err(|e| e.to_string()),
            None => Ok(Tree::new()),
        }
    }

    /// Kills a server's process. With `silent`, its machine loses power, so the other ends of its connections notice
    /// nothing.
    pub(super) fn kill(&mut self, index: usize, silent: bool) {
        let bytes = self.spec.fidelity == Fidelity::Bytes;
        self.processes[index].disk.lose_tail |= self.has_acknowledged_early(index);
        let process = &mut self.processes[index];
        let server = process.id;
        process.forget();
        let checks = &mut self.checks;
        let mut written = |media: &Media, record: &_| checks.on_durable(index, media, record);
        let loss = match usize::try_from(self.spec.hazards.sector) {
            Ok(sector) if silent && sector > 0 => process.disk.lose_power(sector, &mut process.rng, written),
            _ => Ok(process.disk.crash(&mut process.rng, &mut written)),
        };
        let loss = loss.unwrap_or_else(|why| {
            self.checks.violate(Rule::CommittedStays, format!("server {server}: {why}"));
            Loss { unsynced: 0, kept: 0, torn: None }
        });
        if bytes {
            let scanned = scan_log(&process.disk.media, &loss, &mut process.rng);
            if let Err(why) = scanned {
                self.checks.violate(Rule::CodecRoundTrip, format!("server {server}'s log: {why}"));
            }
        }
        self.checks.on_stop(index);
        self.checks.after_writing(&self.processes);
        let place = Place::Server(server);
        for (conn, end) in self.net.at(place) {
            let peer = self.net.conns.get(&conn).map_or(place, |c| c.ends[usize::from(1 - end)]);
            let mut unsent = self.net.forget_unsent(conn, end);
            if silent {
                unsent.extend(self.net.cut_short(conn, end));
            }
            for packet in unsent {
                self.record_loss(&packet, place, peer, LossReason::ConnectionClosed);
            }
            self.close(conn, place, silent);
        }
        let (unsynced, kept) = (loss.unsynced as u32, loss.kept as u32);
        self.record(|| TraceEvent::Stopped { server, unsynced, kept });
        self.measure_leader(false);
        self.report_violations();
    }

    /// Passes an input to a server and carries out the effects.
    pub(super) fn drive(&mut self, index: usize, input: Input) {
        if !self.processes[index].is_running() {
            return;
        }
        if self.processes[index].paused {
            self.processes[index].deferred.push(input);
            return;
        }
        self.drive_all(index, VecDeque::from([input]));
    }

    pub(super) fn drive_all(&mut self, index: usize, mut inputs: VecDeque<Input>) {
        let mut fx = core::mem::take(&mut self.fx);
        while let Some(input) = inputs.pop_front() {
            let process = &mut self.processes[index];
            let now = process.clock.now(self.now);
            let Some(server) = &mut process.server else { break };
            server.step(now, input, &mut fx);
            self.carry_out(index, &mut fx, &mut inputs);
        }
        self.fx = fx;
        self.be_busy_for_work(index);
        let process = &mut self.processes[index];
        process.continue_snapshots();
        process.set_timer();
        process.begin_sync(self.now, self.spec.disk_sync, &mut self.queue);

        self.checks.check_server(index, &self.processes);
        self.pass_commits_to_model();
        self.report_violations();
    }

    pub(super) fn report_violations(&mut self) {
        if self.checks.has_new_violations() {
            for (rule, detail) in self.checks.take_new_violations() {
                self.record(|| TraceEvent::Violation { rule, detail });
            }
        }
    }

    fn carry_out(&mut self, index: usize, fx: &mut zebu_protocol::effect::Effects, inputs: &mut VecDeque<Input>) {
        let server = self.processes[index].id;
        for effect in fx.drain() {
            match effect {
                Effect::Notify { to, notification } => {
                    self.checks.on_vote(index, server, &self.processes[index].disk.media, &notification);
                    self.notify(index, to, notification);
                }
                Effect::Dial { to } => {
                    let (from, to) = (Place::Server(server), Place::Server(to));
                    self.net.dial(self.now, ConnKind::Quorum, from, to, &mut self.queue);
                }
                Effect::Send { conn, msg } => {
                    self.checks.on_sent(index, &self.processes[index].disk.media, &msg);
                    if matches!(msg, PeerMsg::Snap { .. }) {
                        self.add_work(index, 1);
                    }
                    self.send(conn.0, Place::Server(server), Payload::Packet(msg));
                }
                Effect::SendHistory { conn, request } => {
                    self.processes[index].plan_history(conn, request, self.now, self.spec.disk_sync, &mut self.queue)
                }
                Effect::Drop { conn, .. } => self.close(conn.0, Place::Server(server), false),
                Effect::Store { lsn, record } => {
                    let leading = self.processes[index].server.as_ref().is_some_and(leads);
                    self.checks.check_foreign_write(&self.processes[index], &record);
                    self.checks.on_stored(index, leading, &record);
                    if leading {
                        self.check_session_expiry(index, &record);
                    }
                    if matches!(record, Record::Install { .. }) {
                        self.add_work(index, 1);
                    }
                    self.store(index, lsn, record, inputs);
                }
                Effect::Compact { upto } => {
                    if self.snapshots_from_memory() {
                        self.processes[index].begin_snapshot(Destination::Disk);
                    }
                    self.processes[index].begin_compact(upto, self.now, self.spec.disk_sync, &mut self.queue);
                }
                Effect::ToClient { conn, msg } => self.pass_to_client_conn(index, conn, msg, inputs),
                Effect::Serving(serving) => {
                    self.checks.on_serving(index, serving, &self.processes);
                    self.record(|| TraceEvent::Serving { server, epoch: serving.map(|s| s.epoch) });
                    self.measure_leader(serving.is_some() && self.processes[index].server.as_ref().is_some_and(leads));
                    if serving.is_some() {
                        self.measure_serving(server);
                    } else {
                        for link in self.processes[index].client_conns.keys().copied().collect::<Vec<_>>() {
                            self.pass_to_client_conn(index, link, ToClient::Close(CloseReason::NotServing), inputs);
                        }
                    }
                }
                Effect::Halt(why) => {
                    self.checks.on_halt(index, &why);
                    self.record(|| TraceEvent::Halted { server, why: why.to_string() });
                    self.kill(index, false);
                    self.processes[index].halted = true;
                    inputs.clear();
                }
                Effect::Report(what) => self.record(|| TraceEvent::Note { server, what }),
            }
        }
        self.continue_bug(index, inputs);
        self.answer_reads(index, inputs);
    }

    /// A server's deadline has passed. Returns whether it is of little interest.
    pub(super) fn on_server_timer(&mut self, index: usize) -> bool {
        use zebu_protocol::status::Deadline;
        let reason = self.processes[index].server.as_ref().and_then(Server::next_deadline).map(|(_, reason)| reason);
        self.processes[index].store_changed_lineage(self.now);
        self.touch_inherited_sessions(index);
        self.drive(index, Input::Tick);
        self.check_stuck_peers(index);
        matches!(
            reason,
            Some(Deadline::Tick | Deadline::Session | Deadline::Containers | Deadline::Notifications) | None
        )
    }

    pub(super) fn on_disk_done(&mut self, server: ServerId, run: u32) -> Option<(Place, bool)> {
        let index = self.processes.current_run(server, run)?;
        let process = &mut self.processes[index];
        if process.holds_sync(self.net.stepwise.contains(&Place::Server(server))) {
            return None;
        }

        let checks = &mut self.checks;
        match process.disk.finish_sync(|media, record| checks.on_durable(index, media, record)) {
            DiskDone::Synced { upto, records } => {
                process.store_changed_lineage(self.now);
                let (last, records) = (process.disk.media.last(), records as u32);
                self.record(|| TraceEvent::Synced { server, upto: last, records });
                self.checks.after_writing(&self.processes);
                self.drive(index, Input::Synced { upto });
                self.processes[index].begin_sync(self.now, self.spec.disk_sync, &mut self.queue);
            }
            DiskDone::Failed { .. } if self.hides_disk_error(index) => {}
            DiskDone::Failed { full } => {
                self.checks.disk_failed(index);
                let what = if full { "no space left on device" } else { "input/output error" };
                self.drive(index, Input::StorageFailed { what: format!("the disk says: {what}") });
            }
        }
        Some((Place::Server(server), false))
    }

    pub(super) fn on_report_touched(&mut self, server: ServerId, run: u32) -> Option<(Place, bool)> {
        let index = self.processes.current_run(server, run)?;
        let sessions: Vec<_> = core::mem::take(&mut self.processes[index].touched).into_iter().collect();
        if sessions.is_empty() {
            return None;
        }
        self.drive(index, Input::Touched { sessions });
        Some((Place::Server(server), true))
    }
}

fn leads(server: &Server<Unshared>) -> bool {
    server.peer().server_state() == zebu_protocol::wire::notification::ServerState::Leading
}

/// Writes the log in Apache's format, with the torn record at its end, and reads it again.
fn scan_log(media: &Media, loss: &Loss, rng: &mut Rng) -> Result<(), String> {
    let mut file = BytesMut::new();
    txn_log::put_header(&mut file);
    for (_, txn) in &media.entries {
        txn_log::put_record(&mut file, txn);
    }
    let whole = file.len();
    if let Some((_, txn)) = &loss.torn {
        let mut record = BytesMut::new();
        txn_log::put_record(&mut record, txn);
        // Cut inside the record: at least one byte is missing.
        file.extend_from_slice(&record[..rng.below(record.len() as u64) as usize]);
    }
    let mut scanner = LogScanner::new(file.freeze());
    let mut wanted = media.entries.iter();
    for record in scanner.by_ref() {
        match wanted.next() {
            Some((zxid, txn)) if *zxid == record.zxid && *txn == record.entry => {}
            Some((zxid, _)) => return Err(format!("record {} differs from the record written as {zxid}", record.zxid)),
            None => return Err(format!("record {} was read, but never written", record.zxid)),
        }
    }
    if let Some((zxid, _)) = wanted.next() {
        return Err(format!("record {zxid} was written, but not read back"));
    }
    match scanner.end() {
        Some(LogEnd::Clean { at } | LogEnd::Torn { at, .. }) if *at == whole => Ok(()),
        Some(end) => Err(format!("expected the log to end at byte {whole}, but the scan reports: {end}")),
        None => Err(format!("expected the log to end at byte {whole}, but the scan found no end")),
    }
}
