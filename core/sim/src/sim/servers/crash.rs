//! Kills a server, and decides what its disk and its connections lose.

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::disk::{Loss, Media};
use crate::sim::net::Net;
use crate::sim::rule::Rule;
use crate::sim::servers::Servers;
use crate::sim::spec::Fidelity;
use crate::sim::typed::trace::{LossReason, TraceEvent};
use crate::sim::view::Place;
use alloc::format;
use alloc::string::String;
use bytes::BytesMut;
use zebu_protocol::disk::txn_log::{self, LogEnd, LogScanner};
use zebu_protocol::rng::Rng;

impl Servers {
    /// Kills a server's process. With `silent`, its machine loses power, so the other ends of its connections notice
    /// nothing.
    pub fn kill(&mut self, cx: &mut Context, net: &mut Net, clients: &mut Clients, index: usize, silent: bool) {
        let bytes = cx.options.spec.fidelity == Fidelity::Bytes;
        self.processes[index].disk.lose_tail |= self.has_acknowledged_early(cx, index);
        let process = &mut self.processes[index];
        // Nothing of a write that finds no room is on the disk.
        process.disk.lose_tail |= !process.has_room_for_sync();
        let server = process.id;
        process.forget();
        let checks = &mut cx.checks;
        let mut written = |media: &Media, record: &_| checks.on_durable(index, media, record);
        let loss = match usize::try_from(cx.options.spec.hazards.sector) {
            Ok(sector) if silent && sector > 0 => process.disk.lose_power(sector, &mut process.rng, written),
            _ => Ok(process.disk.crash(&mut process.rng, &mut written)),
        };
        let loss = loss.unwrap_or_else(|why| {
            cx.checks.violate(Rule::CommittedStays, format!("server {server}: {why}"));
            Loss { unsynced: 0, kept: 0, torn: None }
        });
        if bytes {
            let scanned = scan_log(&process.disk.media, &loss, &mut process.rng);
            if let Err(why) = scanned {
                cx.checks.violate(Rule::CodecRoundTrip, format!("server {server}'s log: {why}"));
            }
        }
        cx.checks.on_stop(index);
        cx.checks.after_writing(&self.processes);
        let place = Place::Server(server);
        for (conn, end) in net.at(place) {
            let peer = net.conns.get(&conn).map_or(place, |c| c.ends[usize::from(1 - end)]);
            let mut unsent = net.forget_unsent(conn, end);
            if silent {
                unsent.extend(net.cut_short(conn, end));
            }
            for packet in unsent {
                net.record_loss(cx, &packet, place, peer, LossReason::ConnectionClosed);
            }
            net.close(cx, conn, place, silent);
        }
        let (unsynced, kept) = (loss.unsynced as u32, loss.kept as u32);
        cx.record(|| TraceEvent::Stopped { server, unsynced, kept });
        clients.measure_leader(cx, net, &self.processes, false);
        cx.report_violations();
    }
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
