//! Kills a server, and decides what its disk and its connections lose.

use crate::sim::disk::{Loss, Media};
use crate::sim::rule::Rule;
use crate::sim::servers::ServerDriver;
use crate::sim::spec::Fidelity;
use crate::sim::trace::{LossReason, TraceEvent};
use alloc::format;
use alloc::string::String;
use bytes::BytesMut;
use zebu_protocol::disk::txn_log::{self, LogEnd, LogScanner};
use zebu_protocol::input::Input;
use zebu_protocol::rng::Rng;
use zebu_protocol::server::Server;

/// How a server stops.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::sim) enum Crash {
    /// Only its process ends. Its machine closes its connections.
    Process,
    /// Its machine loses power, so the other ends of its connections notice nothing.
    PowerFailure,
}

impl ServerDriver<'_> {
    /// Kills the server's process.
    pub fn kill(&mut self, crash: Crash) {
        let server = self.id();
        // In two cases no unsynced record survives: a planted bug has kept the records in memory, or the disk had no
        // room for them.
        if self.has_acknowledged_early() || !self.process().has_room_for_sync() {
            self.process_mut().disk.lose_tail = true;
        }
        if self.cx.options.is_sweep() {
            self.process_mut().store_lineage_by_chance();
        }
        self.process_mut().forget();

        let loss = self.crash_disk(crash);
        if self.cx.options.spec.fidelity == Fidelity::Bytes {
            self.check_log(&loss);
        }
        self.cx.checks.on_stop(self.index);
        self.cx.checks.after_writing(self.processes);

        self.end_connections(crash);
        self.cx.record(|| TraceEvent::Stopped { server, unsynced: loss.unsynced as u32, kept: loss.kept as u32 });
        self.clients.measure_leader(self.cx, self.net, self.processes);
        self.cx.report_violations();
    }

    /// Asks the server to finish the requests in progress. Its process ends after that.
    pub fn begin_to_stop(&mut self) {
        let server = self.id();
        self.cx.record(|| TraceEvent::Failure { what: format!("server {server} is asked to stop") });
        self.process_mut().is_stopping = true;
        self.drive(Input::Stop);
    }

    pub(super) fn stop_if_finished(&mut self) {
        if self.process().server.as_ref().is_some_and(Server::may_stop) {
            self.kill(Crash::Process);
        }
    }

    /// Decides which of the records that were not synced are on the disk.
    fn crash_disk(&mut self, crash: Crash) -> Loss {
        let process = &mut self.processes[self.index];
        let sector = usize::try_from(self.cx.options.spec.hazards.sector).unwrap_or(0);
        let written = |media: &Media, record: &_| self.cx.checks.on_durable(self.index, media, record);
        if crash == Crash::Process || sector == 0 {
            return process.disk.crash(&mut process.rng, written);
        }

        match process.disk.lose_power(sector, &mut process.rng, written) {
            Ok(loss) => loss,
            Err(why) => {
                self.cx.checks.violate(Rule::CommittedStays, format!("server {}: {why}", process.id));
                Loss { unsynced: 0, kept: 0, torn: None }
            }
        }
    }

    fn check_log(&mut self, loss: &Loss) {
        let process = &mut self.processes[self.index];
        if let Err(why) = scan_log(&process.disk.media, loss, &mut process.rng) {
            self.cx.checks.violate(Rule::CodecRoundTrip, format!("server {}'s log: {why}", process.id));
        }
    }

    fn end_connections(&mut self, crash: Crash) {
        let place = self.place();
        let silent = crash == Crash::PowerFailure;
        for channel in self.net.channels_from(place) {
            let Some(direction) = self.net.direction(channel) else { continue };
            let mut unsent = self.net.forget_unsent(channel);
            if silent {
                unsent.extend(self.net.cut_short(channel));
            }
            for packet in unsent {
                packet.record_loss(self.cx, direction, LossReason::ConnectionClosed);
            }
            self.net.close(self.cx, channel.conn, place, silent);
        }
    }
}

/// Writes the log in Apache's format and checks that it is read back unchanged. If the crash has left a torn (partly
/// written) record, that is at the end of the file, and must not be read as a record.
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
