//! Makes the snapshots of simulated servers. "Compact" in a name means a snapshot for the server's own disk.
//!
//! With `Options::snapshots_from_memory`, a server writes one znode after each of its steps, while its tree keeps
//! changing. The result must be equal to the tree as it was at the beginning. Without that option, the snapshot is
//! computed from the files on the disk.

use crate::sim::context::Handled;
use crate::sim::process::Process;
use crate::sim::queue::Due;
use crate::sim::rule::Rule;
use crate::sim::running_snapshot::{Destination, RunningSnapshot};
use crate::sim::servers::ServerDriver;
use crate::sim::trace::TraceEvent;
use alloc::format;
use alloc::string::{String, ToString};
use bytes::Bytes;
use core::time::Duration;
use zebu_protocol::id::Zxid;
use zebu_protocol::input::Input;
use zebu_protocol::tree::SnapshotStreamError;
use zebu_protocol::wire::txn::Txn;

/// A snapshot is only stored when the log on the disk has reached its zxid. Until then, that is checked at this
/// interval.
const WAIT_FOR_LOG: Duration = Duration::from_millis(100);

impl ServerDriver<'_> {
    /// Begins a snapshot for the server's own disk.
    pub(super) fn begin_compact(&mut self, upto: Zxid) {
        let process = &mut self.processes[self.index];
        if self.cx.options.snapshots_from_memory() {
            process.begin_snapshot(Destination::Disk);
        }
        process.begin_compact(upto, self.cx.now, self.cx.options.spec.disk_sync, &mut self.cx.queue);
    }

    /// Writes the rest of a snapshot and checks it. Returns its zxid and content. `None` if no snapshot for `to` is
    /// running, or if a leader's snapshot has replaced the tree meanwhile.
    pub(super) fn finish_snapshot(&mut self, to: Destination) -> Option<(Zxid, Bytes)> {
        let Process { id, server, snapshots, .. } = &mut self.processes[self.index];
        let position = snapshots.iter().position(|snapshot| snapshot.to == to)?;
        let mut snapshot = snapshots.remove(position);
        let tree = &mut server.as_mut()?.store_mut().0.tree;
        snapshot.write(tree, usize::MAX);
        snapshot.stream.end(tree);

        let RunningSnapshot { stream, body, expected, .. } = snapshot;
        let zxid = stream.zxid();
        match body {
            Ok(body) if body == expected && body.len() as u64 == stream.size() => {}
            Err(SnapshotStreamError::Replaced) => return None,
            Ok(_) | Err(_) => {
                let why = format!("the snapshot of server {id} at {zxid} differs from its tree at that zxid");
                self.cx.checks.violate(Rule::CommittedStays, why);
            }
        }
        if to == Destination::Disk {
            self.cx.checks.on_snapshot(self.index, zxid, stream.digest().tree);
        }
        Some((zxid, expected))
    }

    pub fn on_compact_done(&mut self, mut upto: Zxid) -> Option<Handled> {
        let Process { id: server, run, .. } = *self.process();
        if self.process().is_snapshot_ahead_of_log() {
            self.cx.queue.push(self.cx.now + WAIT_FOR_LOG, Due::CompactDone { server, run, upto });
            return None;
        }

        if self.cx.options.snapshots_from_memory() {
            upto = self.compact_from_memory(upto)?;
        } else if let Err(why) = self.compact_files(upto) {
            self.cx.violate(Rule::CommittedStays, format!("server {server} can't make a snapshot of {upto}: {why}"));
        }

        self.cx.record(|| TraceEvent::Compacted { server, upto });
        self.drive(Input::Compacted { upto });
        Some(Handled::quiet(self.place()))
    }

    /// Stores the running snapshot if it is newer than the one on the disk. Returns the zxid that the server is told,
    /// or `None` if the disk has no room.
    fn compact_from_memory(&mut self, requested: Zxid) -> Option<Zxid> {
        let Some((zxid, body)) = self.finish_snapshot(Destination::Disk) else { return Some(requested) };
        let process = self.process_mut();
        if zxid <= process.disk.media.base() {
            return Some(requested);
        }
        if body.len() as u64 > process.free_disk() {
            // A real server removes what it has written, and tries again when there is room.
            process.monitor.ask_for_snapshot();
            return None;
        }

        process.disk.compacted(zxid, body);
        process.monitor.measure_soon();
        Some(zxid)
    }

    /// Makes a new snapshot from the old one and the log up to `upto`, with the same code that applies transactions.
    fn compact_files(&mut self, upto: Zxid) -> Result<(), String> {
        let media = &self.process().disk.media;
        if upto <= media.base() {
            return Ok(());
        }
        if media.entry(upto).is_none() {
            return Err(format!("its log on disk only covers {} to {}", media.base(), media.last()));
        }

        let mut tree = self.cx.options.snapshot_tree(media)?;
        for (_, txn) in media.entries.iter().take_while(|(zxid, _)| *zxid <= upto) {
            tree.apply(&Txn::decode(txn.clone()).map_err(|e| e.to_string())?);
        }
        self.cx.checks.on_snapshot(self.index, upto, tree.digest());
        self.process_mut().disk.compacted(upto, tree.write_body());
        Ok(())
    }
}
