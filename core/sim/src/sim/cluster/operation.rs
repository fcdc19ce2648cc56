//! Carries out what an operator does to configurations and data directories.

use crate::sim::CommandError;
use crate::sim::cluster::{Cluster, FollowUp};
use crate::sim::command::{MemberList, Operation, Port};
use crate::sim::disk::Media;
use crate::sim::net::{ChannelId, ConnKind};
use crate::sim::process::{Process, ServerSetup};
use crate::sim::view::Place;
use alloc::boxed::Box;
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::lineage::Lineage;

/// How many epochs a restored ensemble skips, as with `zebu restore`.
const SKIPPED_EPOCHS: i64 = 1000;

impl Cluster {
    pub(super) fn check_operation(&self, index: usize, what: &Operation) -> Result<(), CommandError> {
        let process = &self.servers.processes[index];
        let server = process.id;
        let media = &process.disk.media;
        let require = |holds: bool, why| if holds { Ok(()) } else { Err(CommandError::CantOperate { server, why }) };
        let all_stopped = || require(!self.servers.processes.iter().any(Process::is_running), "stop all servers first");

        match what {
            Operation::Backup => require(process.serves(), "it doesn't serve clients"),
            Operation::Reconfig(_) if !self.cx.options.spec.reconfig => Err(CommandError::FixedMembers),
            Operation::Reconfig(list) => {
                self.servers.processes.check_list(list)?;
                require(process.is_running(), "start it first")
            }
            Operation::Stepwise => Ok(()),
            Operation::Receive { from, port } => {
                require(self.waiting_message(index, *from, *port).is_some(), "no such message waits")
            }
            Operation::Sync => require(process.is_running() && process.disk.is_late, "no sync waits"),
            Operation::TakeClient(client) => self.clients.check_awake(*client),

            // All other operations need a stopped server.
            _ if process.is_running() => Err(CommandError::CantOperate { server, why: "stop it first" }),
            Operation::Configure(list) => {
                self.servers.processes.check_list(list)?;
                require(list.contains(server), "it isn't listed")
            }
            Operation::ForeignDirectory { epoch: 0, .. } => Err(CommandError::TooLittle { least: 1 }),
            Operation::Standalone
            | Operation::ForeignDirectory { .. }
            | Operation::DeleteLineage
            | Operation::KeepManifest
            | Operation::Accept
            | Operation::Misconfigured
            | Operation::CopyDirectory => Ok(()),
            Operation::LeaveBehind => all_stopped(),
            Operation::PutCopyBack | Operation::PutOldFilesBack => {
                require(process.copy.is_some(), "copy its directory first")
            }
            Operation::CutLog(count) => require(*count as usize <= media.entries.len(), "its log is shorter"),
            Operation::DeleteLog(epoch) => {
                require(media.entries.iter().any(|(zxid, _)| zxid.epoch() == *epoch), "it has no log of that epoch")
            }
            Operation::DeleteSnapshot => require(media.snapshot.is_some(), "it has no snapshot"),
            Operation::Restore => {
                all_stopped()?;
                require(self.backup.is_some(), "make a backup first")
            }
        }
    }

    fn waiting_message(&self, index: usize, from: ServerId, port: Port) -> Option<ChannelId> {
        let processes = &self.servers.processes;
        self.net.waiting_message(from, processes[index].id, |conn, kind| match port {
            Port::Election => kind == ConnKind::Election && processes.accepts_notification(index, from, conn),
            Port::Quorum => kind == ConnKind::Quorum,
        })
    }

    pub(super) fn operate(&mut self, index: usize, what: &Operation) -> Option<FollowUp> {
        if what.needs_operator() {
            self.cx.options.expect_operator();
        }

        let process = &mut self.servers.processes[index];
        let server = process.id;
        match what {
            Operation::Configure(list) => process.configure(ServerSetup::Listed, list.ensemble(&self.cx.options.spec)),
            Operation::Standalone => {
                let alone = MemberList { voters: Vec::from([server]), ..MemberList::default() };
                process.configure(ServerSetup::Standalone, alone.ensemble(&self.cx.options.spec));
            }
            Operation::Reconfig(list) => {
                let members = list.ensemble(&self.cx.options.spec);
                self.clients.request_members(&mut self.cx, &mut self.net, &self.servers.processes, server, &members)
            }
            Operation::ForeignDirectory { epoch, writes } => {
                return Some(FollowUp::ForeignDirectory { index, epoch: *epoch, writes: *writes });
            }
            Operation::Stepwise => self.net.stepwise.push(Place::Server(server)),
            Operation::Receive { from, port } => {
                if let Some(channel) = self.waiting_message(index, *from, *port) {
                    self.net.release_first(self.cx.now, channel, &mut self.cx.queue);
                }
            }
            Operation::Sync => self.servers.processes[index].release_sync(self.cx.now, &mut self.cx.queue),
            Operation::TakeClient(client) => self.client(*client).move_to(server),
            Operation::LeaveBehind => {
                process.disk.media.foreign = true;
                self.begin_history(Zxid::ZERO);
            }
            Operation::CopyDirectory => process.copy = Some(Box::new(process.disk.media.clone())),
            Operation::PutCopyBack => {
                if let Some(copy) = process.copy.clone() {
                    process.disk.replace(*copy);
                }
            }
            Operation::PutOldFilesBack => {
                if let Some(copy) = process.copy.clone() {
                    process.disk.replace_files(*copy);
                }
            }
            Operation::CutLog(count) => process.disk.cut_log(*count as usize),
            Operation::DeleteLog(epoch) => process.disk.delete_log(*epoch),
            Operation::DeleteSnapshot => process.disk.delete_snapshot(),
            Operation::DeleteLineage => {
                process.disk.media.lineage = Lineage::default();
                process.disk.media.manifest = None;
            }
            Operation::KeepManifest => {}
            Operation::Accept => process.accept_data(),
            Operation::Misconfigured => process.is_misconfigured = true,
            Operation::Backup => self.backup = restored_directory(process).map(Box::new),
            Operation::Restore => self.restore(index),
        }

        None
    }

    /// Gives a server the directory that `zebu restore` makes from the backup.
    fn restore(&mut self, index: usize) {
        let Some(backup) = self.backup.clone() else { return };
        let base = backup.base();
        let skipped = backup.accepted;

        let process = &mut self.servers.processes[index];
        process.disk.replace(*backup);
        process.disk.media.lineage = Lineage::of_restore(process.id, base, skipped, process.rng.next_u64());
        self.begin_history(base);
    }

    /// Tells the checks that a new history begins with the snapshot at `base`. All clients are killed, since they
    /// remember zxids and sessions of the old history.
    fn begin_history(&mut self, base: Zxid) {
        for client in self.clients.actors.keys().copied().collect::<Vec<_>>() {
            self.client(client).kill();
        }
        self.cx.checks.begin_again(self.cx.options.first_ensemble(), base);
    }
}

/// The directory that `zebu restore` makes from a backup of this server. The zxid of its snapshot has epoch 0, and a
/// counter that is derived from the tree's digest. `None` if the server doesn't run.
fn restored_directory(process: &Process) -> Option<Media> {
    let mut tree = process.server.as_ref()?.store().0.tree.clone();
    tree.install_config(Bytes::new(), 0, 0);

    let mut media = Media::default();
    media.accepted = Epoch(tree.applied().epoch().0 + SKIPPED_EPOCHS);
    media.snapshot = Some((Zxid::new(Epoch(0), (tree.digest() as u32).max(1)), tree.write_body()));
    Some(media)
}
