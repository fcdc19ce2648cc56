//! Sends history from a simulated disk to a learner, like the native driver: a few transactions at a time, while
//! everything else continues.

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::disk::Disk;
use crate::sim::net::Net;
use crate::sim::queue::Due;
use crate::sim::running_snapshot::Destination;
use crate::sim::servers::Servers;
use crate::sim::view::Place;
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_protocol::id::{ConnId, ServerId, Zxid};
use zebu_protocol::input::Input;
use zebu_protocol::protocol_event::SyncKind;
use zebu_protocol::wire::peer::PeerMsg;
use zebu_protocol::zab::sync::{HistoryFault, HistoryRequest, joins_log};

/// The number of transactions that are sent at once.
const PIECE: usize = 8;

/// What one read from the disk gives.
struct Piece {
    kind: Option<SyncKind>,
    packets: Vec<PeerMsg>,
    /// The last transaction that the learner has after this.
    upto: Zxid,
    /// The last transaction that it will get.
    goal: Zxid,
}

impl Servers {
    pub fn on_send_history(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        (server, run): (ServerId, u32),
        conn: ConnId,
        request: HistoryRequest,
    ) -> Option<(Place, bool)> {
        let index = self.processes.current_run(server, run)?;
        let place = Place::Server(server);
        let state = self.finish_snapshot(cx, index, Destination::Learner(conn));
        if !net.conns.contains_key(&conn.0) {
            return None;
        }
        match read(&self.processes[index].disk, request, state, cx.options.data_size()) {
            Ok(piece) => {
                if let Some(kind) = piece.kind {
                    self.drive(cx, net, clients, index, Input::HistoryBegun { conn, kind });
                }
                for packet in piece.packets {
                    self.send_packet(cx, net, clients, index, conn, packet);
                }
                if piece.upto < piece.goal {
                    let request = HistoryRequest::Continue { after: piece.upto, upto: piece.goal };
                    self.processes[index].plan_history(conn, request, cx.now, cx.options.spec.disk_sync, &mut cx.queue);
                } else if piece.kind == Some(SyncKind::Snap) && !clients.transfer_time(cx).is_zero() {
                    // A real driver reports the end when it has written the last piece of the snapshot.
                    let request = HistoryRequest::Continue { after: piece.upto, upto: piece.upto };
                    let due = Due::SendHistory { server, run, conn: conn.0, request };
                    cx.queue.push(cx.now + clients.transfer_time(cx), due);
                } else {
                    self.drive(cx, net, clients, index, Input::HistorySent { conn, upto: piece.upto });
                }
            }
            Err(why) => self.drive(cx, net, clients, index, Input::HistoryFailed { conn, why }),
        }
        Some((place, false))
    }
}

/// All transactions in the log, oldest first, across snapshots.
fn log(disk: &Disk) -> impl Iterator<Item = &(Zxid, Bytes)> {
    disk.media.files().flat_map(|(_, entries)| entries)
}

/// The last transaction up to `zxid`, and the first one after it.
fn around(disk: &Disk, zxid: Zxid) -> (Option<Zxid>, Option<Zxid>) {
    let before = log(disk).map(|(z, _)| *z).take_while(|z| *z <= zxid).last();
    (before, log(disk).map(|(z, _)| *z).find(|z| *z > zxid))
}

fn read(
    disk: &Disk,
    request: HistoryRequest,
    state: Option<(Zxid, Bytes)>,
    data_size: u64,
) -> Result<Piece, HistoryFault> {
    match request {
        HistoryRequest::Begin { last, upto, .. } => {
            Ok(begin(disk, last, state.ok_or(HistoryFault::Interrupted)?, upto, data_size))
        }
        HistoryRequest::Continue { after, upto } => go_on(disk, after, upto),
    }
}

fn begin(disk: &Disk, last: Option<Zxid>, (zxid, body): (Zxid, Bytes), upto: Zxid, data_size: u64) -> Piece {
    let joins = |last: &Zxid| {
        let (before, next) = around(disk, *last);
        next.is_some_and(|next| joins_log(*last, before, next))
    };
    if let Some(from) = last.filter(joins) {
        let missing: usize = log(disk).filter(|(z, _)| *z > from && *z <= upto).map(|(_, txn)| txn.len()).sum();
        if missing as u64 <= body.len() as u64 + data_size && (data_size == 0 || from > Zxid::ZERO) {
            let packets = Vec::from([PeerMsg::Diff { target: upto }]);
            return Piece { kind: Some(SyncKind::Diff), packets, upto: from, goal: upto };
        }
    }

    let packets = Vec::from([PeerMsg::Snap { zxid, body }]);
    Piece { kind: Some(SyncKind::Snap), packets, upto: zxid, goal: zxid }
}

fn go_on(disk: &Disk, after: Zxid, upto: Zxid) -> Result<Piece, HistoryFault> {
    if after == upto {
        return Ok(Piece { kind: None, packets: Vec::new(), upto, goal: upto });
    }
    let (before, next) = around(disk, after);
    let is_snapshot = disk.media.files().any(|(snapshot, _)| snapshot.unwrap_or_default() == after);
    let joins = next.is_some_and(|next| (is_snapshot && next.follows(after)) || joins_log(after, before, next));
    if !joins {
        return Err(HistoryFault::Interrupted);
    }
    let mut piece = Piece { kind: None, packets: Vec::new(), upto: after, goal: upto };
    for (zxid, txn) in log(disk).filter(|(z, _)| *z > after && *z <= upto).take(PIECE) {
        if disk.is_corrupted(*zxid) || !zxid.follows(piece.upto) {
            return Err(HistoryFault::Interrupted);
        }
        piece.packets.push(PeerMsg::Proposal { zxid: *zxid, txn: txn.clone() });
        piece.packets.push(PeerMsg::Commit { zxid: *zxid });
        piece.upto = *zxid;
    }
    if piece.upto == after { Err(HistoryFault::Interrupted) } else { Ok(piece) }
}
