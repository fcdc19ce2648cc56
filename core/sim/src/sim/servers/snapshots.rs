//! Snapshots of simulated servers. A server writes one znode after each of its steps, and the result is compared with
//! the tree as it was at the beginning.

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::net::Net;
use crate::sim::process::Process;
use crate::sim::queue::Due;
use crate::sim::rule::Rule;
use crate::sim::running_snapshot::{Destination, RunningSnapshot};
use crate::sim::servers::Servers;
use crate::sim::typed::trace::TraceEvent;
use crate::sim::view::Place;
use alloc::format;
use alloc::string::{String, ToString};
use bytes::Bytes;
use core::time::Duration;
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::input::Input;
use zebu_protocol::tree::SnapshotStreamError;
use zebu_protocol::wire::txn::Txn;

/// How often a snapshot checks whether the log has caught up with it.
const WAIT_FOR_LOG: Duration = Duration::from_millis(100);

impl Servers {
    /// Writes the rest of a snapshot and checks it. `None` if a leader's state has replaced the tree.
    pub(super) fn finish_snapshot(&mut self, cx: &mut Context, index: usize, to: Destination) -> Option<(Zxid, Bytes)> {
        let Process { id, server, snapshots, .. } = &mut self.processes[index];
        let mut snapshot = snapshots.remove(snapshots.iter().position(|snapshot| snapshot.to == to)?);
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
                cx.checks.violate(Rule::CommittedStays, why);
            }
        }
        if to == Destination::Disk {
            cx.checks.on_snapshot(index, zxid, stream.digest().tree);
        }
        Some((zxid, expected))
    }

    pub fn on_compact_done(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        server: ServerId,
        run: u32,
        mut upto: Zxid,
    ) -> Option<(Place, bool)> {
        let index = self.processes.current_run(server, run)?;
        if self.processes[index].is_snapshot_ahead_of_log() {
            cx.queue.push(cx.now + WAIT_FOR_LOG, Due::CompactDone { server, run, upto });
            return None;
        }

        if cx.options.snapshots_from_memory() {
            let base = self.processes[index].disk.media.base();
            if let Some((zxid, body)) =
                self.finish_snapshot(cx, index, Destination::Disk).filter(|(zxid, _)| *zxid > base)
            {
                let process = &mut self.processes[index];
                if body.len() as u64 > process.free_disk() {
                    // A real server removes what it has written, and tries again when there is room.
                    process.monitor.ask_for_snapshot();
                    return None;
                }
                process.disk.compacted(zxid, body);
                process.monitor.measure_soon();
                upto = zxid;
            }
        } else if let Err(why) = self.compact_files(cx, index, upto) {
            let why = format!("server {server} can't make a snapshot of {upto}: {why}");
            cx.checks.violate(Rule::CommittedStays, why);
            cx.report_violations();
        }

        cx.record(|| TraceEvent::Compacted { server, upto });
        self.drive(cx, net, clients, index, Input::Compacted { upto });
        Some((Place::Server(server), true))
    }

    /// Makes a new snapshot from the old one and the log up to `upto`, with the same code that applies transactions.
    fn compact_files(&mut self, cx: &mut Context, index: usize, upto: Zxid) -> Result<(), String> {
        let media = &self.processes[index].disk.media;
        if upto <= media.base() {
            return Ok(());
        }
        if media.entry(upto).is_none() {
            return Err(format!("its log on disk only covers {} to {}", media.base(), media.last()));
        }
        let mut tree = cx.options.snapshot_tree(media)?;
        for (_, txn) in media.entries.iter().take_while(|(zxid, _)| *zxid <= upto) {
            tree.apply(&Txn::decode(txn.clone()).map_err(|e| e.to_string())?);
        }
        cx.checks.on_snapshot(index, upto, tree.digest());
        self.processes[index].disk.compacted(upto, tree.write_body());
        Ok(())
    }
}
