//! Sends a learner committed transactions that are no longer in the leader's memory.
//!
//! A separate thread reads the files piece by piece, as fast as the learner receives them. So even a large sync needs
//! little memory and does not slow down clients.

use super::log_stream::{LogStream, LogStreamError};
use super::snapshot_body;
use crate::files::{self, FileError};
use crate::store::snapshot_process::lower_priority;
use bytes::{Bytes, BytesMut};
use std::io;
use std::path::{Path, PathBuf};
use tokio::sync::mpsc::Sender;
use tracing::{info, warn};
use zebu_core::disk::names::Compression;
use zebu_core::id::{ConnId, Zxid};
use zebu_core::input::Input;
use zebu_core::protocol_event::SyncKind;
use zebu_core::wire::peer::{PeerMsg, SnapFrame};
use zebu_core::zab::sync::{HistoryFault, HistoryRequest, joins_log};

/// The size of a piece in bytes.
const PIECE: usize = 256 << 10;

/// How many pieces may wait to be sent.
pub const PIECES: usize = 4;

/// The learner keeps all transactions after a snapshot in memory until it is synced. So a snapshot is not sent if the log
/// after it is larger than this plus twice the snapshot.
const LOG_MAX: u64 = 64 << 20;

/// The files of the history.
#[derive(Clone, Debug)]
pub struct HistoryFiles {
    /// The folder of the snapshots.
    pub snapshots: PathBuf,
    /// The folder of the log.
    pub logs: PathBuf,
    /// `snapshotSizeFactor`: how large the log to send may be, relative to the snapshot, before a snapshot is sent instead.
    pub size_factor: f64,
}

/// Why sending stops early.
enum Stop {
    /// The connection has ended.
    Gone,
    /// The files don't contain the requested transactions.
    NotThere,
    /// The files are damaged or can't be read.
    Fault(String),
}

impl From<FileError> for Stop {
    fn from(error: FileError) -> Stop {
        Stop::Fault(error.to_string())
    }
}

impl From<LogStreamError> for Stop {
    fn from(error: LogStreamError) -> Stop {
        Stop::Fault(error.to_string())
    }
}

/// Reads the requested transactions, passes them to the connection's writer and reports the result to the core.
pub fn send(files: &HistoryFiles, conn: ConnId, request: HistoryRequest, pieces: &Sender<Bytes>, tell: &dyn Fn(Input)) {
    lower_priority();
    let mut out = Out { pieces, buf: BytesMut::new(), begun: matches!(request, HistoryRequest::Continue { .. }) };
    let began = |kind| tell(Input::HistoryBegun { conn, kind });
    let done = match request {
        HistoryRequest::Begin { last, snapshot, upto } => files.begin(&mut out, last, snapshot, upto, &began),
        HistoryRequest::Continue { after, upto } => files.go_on(&mut out, after, upto),
    };
    let failed = match done.and_then(|upto| out.flush().map(|()| upto)) {
        Ok(upto) => return tell(Input::HistorySent { conn, upto }),
        // The connection itself reports that to the core.
        Err(Stop::Gone) => return,
        Err(Stop::NotThere) => HistoryFault::NotThere,
        Err(Stop::Fault(why)) => {
            let then = if out.begun { "closing the connection" } else { "sending a snapshot from memory instead" };
            warn!("quorum connection {conn}: can't read transactions for a learner: {why}; {then}");
            if out.begun { HistoryFault::Interrupted } else { HistoryFault::Unreadable }
        }
    };
    tell(Input::HistoryFailed { conn, why: failed });
}

/// The position in the log from which a learner continues.
struct Found {
    /// The first transaction that it is missing.
    first: (Zxid, Bytes),
    log: LogStream,
}

/// Collects packets and passes them to the connection's writer.
struct Out<'a> {
    pieces: &'a Sender<Bytes>,
    buf: BytesMut,
    /// Whether something has been sent to the learner.
    begun: bool,
}

impl Out<'_> {
    fn packet(&mut self, packet: &PeerMsg) -> Result<(), Stop> {
        packet.encode(&mut self.buf);
        self.hand_over_pieces()
    }

    fn hand_over_pieces(&mut self) -> Result<(), Stop> {
        if self.buf.len() < PIECE { Ok(()) } else { self.flush() }
    }

    fn flush(&mut self) -> Result<(), Stop> {
        if self.buf.is_empty() {
            return Ok(());
        }
        self.begun = true;
        let piece = std::mem::take(&mut self.buf).freeze();
        self.pieces.blocking_send(piece).map_err(|_| Stop::Gone)
    }
}

impl HistoryFiles {
    /// Sends a learner the log after `last` if possible, otherwise the newest snapshot and the log after it. Returns the
    /// last transaction that was sent.
    fn begin(
        &self,
        out: &mut Out<'_>,
        last: Option<Zxid>,
        snapshot: Option<Zxid>,
        upto: Zxid,
        begun: &dyn Fn(SyncKind),
    ) -> Result<Zxid, Stop> {
        let newest = files::snapshots(&self.snapshots)?.pop();
        if let Some(last) = last.filter(|_| self.size_factor >= 0.0) {
            let size = newest.as_ref().and_then(|(.., path)| path.metadata().ok()).map_or(0, |file| file.len());
            // Without a snapshot the size of the log does not matter.
            let limit = if snapshot.is_some() { size as f64 * self.size_factor } else { f64::INFINITY };
            match self.find(last, limit) {
                Ok(Some(Found { first, log })) => {
                    begun(SyncKind::Diff);
                    out.packet(&PeerMsg::Diff { target: upto })?;
                    return send_log(out, log, Some(first), last, upto);
                }
                Ok(None) => {}
                Err(error) if snapshot.is_some() => {
                    warn!("can't read the log after zxid {last}: {error}; sending the learner a snapshot instead");
                }
                Err(error) => return Err(error.into()),
            }
        }
        let wanted = snapshot.ok_or(Stop::NotThere)?;
        let Some((zxid, compression, path)) = newest.filter(|(zxid, ..)| *zxid >= wanted) else {
            return Err(Stop::Fault(format!(
                "{}: there is no snapshot at zxid {wanted} or later",
                self.snapshots.display()
            )));
        };
        let size = path.metadata().map_err(FileError::new("can't get the size of", &path))?.len();
        let log = LogStream::open(&self.logs, zxid)?;
        if log.further_files() > size.saturating_mul(2).saturating_add(LOG_MAX) {
            return Err(Stop::NotThere);
        }
        begun(SyncKind::Snap);
        info!("sending {} to a learner", path.display());
        send_snapshot(out, &path, compression, zxid)?;
        if zxid < upto { self.log_after(out, log, zxid, upto, true) } else { Ok(zxid) }
    }

    /// Finds the position for a learner whose log ends at `last`. `None` if its log does not match, or if the files after
    /// that are larger than `limit`.
    fn find(&self, last: Zxid, limit: f64) -> Result<Option<Found>, LogStreamError> {
        let mut log = LogStream::open(&self.logs, last)?;
        if log.further_files() as f64 > limit {
            return Ok(None);
        }
        let Some(first) = log.next_entry()? else { return Ok(None) };
        Ok(joins_log(last, log.before(), first.0).then_some(Found { first, log }))
    }

    fn go_on(&self, out: &mut Out<'_>, after: Zxid, upto: Zxid) -> Result<Zxid, Stop> {
        let is_snapshot = files::snapshots(&self.snapshots)?.iter().any(|(zxid, ..)| *zxid == after);
        self.log_after(out, LogStream::open(&self.logs, after)?, after, upto, is_snapshot)
    }

    /// Sends the log after a transaction that the learner has. After a snapshot all log files are kept; otherwise the log
    /// has to prove that no transaction is missing.
    fn log_after(
        &self,
        out: &mut Out<'_>,
        mut log: LogStream,
        after: Zxid,
        upto: Zxid,
        is_snapshot: bool,
    ) -> Result<Zxid, Stop> {
        let first = log.next_entry()?;
        let joins = first
            .as_ref()
            .is_some_and(|(next, _)| (is_snapshot && next.follows(after)) || joins_log(after, log.before(), *next));
        if !joins {
            let next = first.map_or("nothing".into(), |(next, _)| next.to_string());
            return Err(Stop::Fault(format!(
                "{}: the log does not continue from transaction {after} (next in the log: {next})",
                self.logs.display()
            )));
        }
        send_log(out, log, first, after, upto)
    }
}

/// Sends the transactions after `from` up to `upto`, each with its COMMIT.
fn send_log(
    out: &mut Out<'_>,
    mut log: LogStream,
    first: Option<(Zxid, Bytes)>,
    from: Zxid,
    upto: Zxid,
) -> Result<Zxid, Stop> {
    let (mut sent, mut next) = (from, first);
    while let Some((zxid, txn)) = next.take_if(|(zxid, _)| *zxid <= upto) {
        out.packet(&PeerMsg::Proposal { zxid, txn })?;
        out.packet(&PeerMsg::Commit { zxid })?;
        sent = zxid;
        if sent < upto {
            next = log.next_entry()?;
        }
    }
    if sent == upto {
        Ok(sent)
    } else {
        Err(Stop::Fault(format!("the log ends at {sent}, although transactions up to {upto} had been written to disk")))
    }
}

/// Sends a SNAP. Its end, without which the learner does not use it, is sent only after the whole file was found valid.
fn send_snapshot(out: &mut Out<'_>, path: &Path, compression: Compression, zxid: Zxid) -> Result<(), Stop> {
    let frame = SnapFrame::new(zxid);
    out.buf.extend_from_slice(&frame.before);
    let mut gone = false;
    let read = snapshot_body::read(path, compression, &mut |piece| {
        out.buf.extend_from_slice(piece);
        out.hand_over_pieces().map_err(|_| {
            gone = true;
            io::ErrorKind::BrokenPipe.into()
        })
    });
    match read {
        Err(_) if gone => return Err(Stop::Gone),
        Err(error) => return Err(Stop::Fault(format!("{}: {error}", path.display()))),
        Ok(()) => {}
    }
    out.buf.extend_from_slice(frame.after);
    out.hand_over_pieces()
}

#[cfg(test)]
mod tests;
