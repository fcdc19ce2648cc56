//! Carries out what an operator does to configurations and data directories.

use crate::sim::command::{Command, MemberList, OPERATOR, Operation, Port};
use crate::sim::disk::Media;
use crate::sim::fault::bound;
use crate::sim::net::ConnKind;
use crate::sim::process::{Process, Setup};
use crate::sim::rule::Rule;
use crate::sim::spec::{StartMode, WorldSpec};
use crate::sim::view::Place;
use crate::sim::{CommandError, World};
use alloc::boxed::Box;
use alloc::format;
use alloc::vec::Vec;
use bytes::Bytes;
use core::iter;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::lineage::Lineage;
use zebu_protocol::wire::client::Request;

/// How many epochs a restored ensemble skips, as with `zebu restore`.
const SKIPPED_EPOCHS: i64 = 1000;

/// How much earlier another ensemble may have run.
const DAY_MS: u64 = 86_400_000;

impl World {
    /// From now on files may be missing. In an earlier edition, servers also get their lineage.
    pub(crate) fn expect_operator(&mut self) {
        self.has_operator = true;
    }

    pub(super) fn check_operation(&self, index: usize, what: &Operation) -> Result<(), CommandError> {
        let process = &self.processes[index];
        let (server, media) = (process.id, &process.disk.media);
        let require = |holds: bool, why| if holds { Ok(()) } else { Err(CommandError::CantOperate { server, why }) };
        let all_stopped = || require(!self.processes.iter().any(Process::is_running), "stop all servers first");

        match what {
            Operation::Backup => require(process.serves(), "it doesn't serve clients"),
            Operation::Reconfig(_) if !self.spec.reconfig => Err(CommandError::FixedMembers),
            Operation::Reconfig(list) => {
                self.processes.check_list(list).and(require(process.is_running(), "start it first"))
            }
            Operation::Stepwise => Ok(()),
            Operation::Receive { from, port } => {
                require(self.waiting_message(index, *from, *port).is_some(), "no such message waits")
            }
            Operation::Sync => require(process.is_running() && process.disk.is_late, "no sync waits"),
            _ if process.is_running() => require(false, "stop it first"),
            Operation::Configure(list) => {
                self.processes.check_list(list).and(require(list.contains(server), "it isn't listed"))
            }
            Operation::ForeignDirectory { epoch: 0, .. } => Err(CommandError::TooLittle { least: 1 }),
            Operation::Standalone
            | Operation::ForeignDirectory { .. }
            | Operation::DeleteLineage
            | Operation::CopyDirectory => Ok(()),
            Operation::LeaveBehind => all_stopped(),
            Operation::PutCopyBack => require(process.copy.is_some(), "copy its directory first"),
            Operation::DeleteLog(epoch) => {
                require(media.entries.iter().any(|(zxid, _)| zxid.epoch() == *epoch), "it has no log of that epoch")
            }
            Operation::DeleteSnapshot => require(media.snapshot.is_some(), "it has no snapshot"),
            Operation::Restore => all_stopped().and(require(self.backup.is_some(), "make a backup first")),
        }
    }

    fn waiting_message(&self, index: usize, from: ServerId, port: Port) -> Option<(u64, u8)> {
        self.net.waiting_message(from, self.processes[index].id, |conn, kind| match port {
            Port::Election => kind == ConnKind::Election && self.accepts_notification(index, from, conn),
            Port::Quorum => kind == ConnKind::Quorum,
        })
    }

    pub(super) fn operate(&mut self, index: usize, what: &Operation) {
        self.expect_operator();
        let process = &mut self.processes[index];
        let server = process.id;
        match what {
            Operation::Configure(list) => process.configure(Setup::Listed, list.ensemble(&self.spec)),
            Operation::Standalone => {
                let alone = MemberList { voters: Vec::from([server]), ..MemberList::default() };
                process.configure(Setup::Standalone, alone.ensemble(&self.spec));
            }
            Operation::Reconfig(list) => self.request_members(server, list),
            Operation::ForeignDirectory { epoch, writes } => match self.foreign_directory(index, *epoch, *writes) {
                Some(media) => self.processes[index].disk.replace(media),
                None => self.violate(Rule::Progress, "another ensemble, without faults, answers no writes".into()),
            },
            Operation::Stepwise => self.net.stepwise.push(Place::Server(server)),
            Operation::Receive { from, port } => {
                if let Some((conn, end)) = self.waiting_message(index, *from, *port) {
                    self.net.release_first(self.now, conn, end, &mut self.queue);
                }
            }
            Operation::Sync => self.processes[index].release_sync(self.now, &mut self.queue),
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
            Operation::DeleteLog(epoch) => process.disk.delete_log(*epoch),
            Operation::DeleteSnapshot => process.disk.delete_snapshot(),
            Operation::DeleteLineage => process.disk.media.lineage = Lineage::default(),
            Operation::Backup => self.backup = restored_directory(process).map(Box::new),
            Operation::Restore => {
                let Some(backup) = self.backup.clone() else { return };
                let (base, skipped) = (backup.base(), backup.accepted);
                process.disk.replace(*backup);
                if self.edition.records_identity() {
                    process.disk.media.lineage = Lineage::of_restore(server, base, skipped, process.rng.next_u64());
                }
                self.begin_history(base);
            }
        }
    }

    fn request_members(&mut self, server: ServerId, list: &MemberList) {
        if self.client_is_over(OPERATOR) {
            self.connect(OPERATOR, server);
        }
        let members = Some(list.ensemble(&self.spec).lines().trim_end().replace('\n', ","));
        self.ask_as_superuser(OPERATOR, Request::Reconfig { joining: None, leaving: None, members, config: -1 });
    }

    /// A new history begins with the snapshot at `base`. Clients end, since they remember the old one.
    fn begin_history(&mut self, base: Zxid) {
        for client in self.clients.keys().copied().collect::<Vec<_>>() {
            self.kill_client(client);
        }
        self.checks.begin_again(self.first_ensemble(), base);
    }

    /// Runs another ensemble with the member list of this server, and returns the directory of its counterpart.
    fn foreign_directory(&mut self, index: usize, epoch: u16, writes: u8) -> Option<Media> {
        let (seed, servers) = (self.rng.next_u64(), self.processes.len() as u32);
        let WorldSpec { reconfig, snap_count, first_vote, .. } = self.spec;
        let usual = WorldSpec { start: StartMode::None, trace: false, ..WorldSpec::default() };
        let mut other =
            World::in_edition(WorldSpec { seed, servers, reconfig, snap_count, first_vote, ..usual }, self.edition);

        other.expect_operator();
        let began =
            self.processes[index].clock.now(self.now).wall_ms - self.rng.between(DAY_MS / 2, DAY_MS).cast_signed();
        let members = self.config_of(index).ensemble.with_version(0);
        for process in other.processes.iter_mut() {
            process.configure(Setup::Listed, members.clone());
            process.clock.begin_after(began);
        }
        other.serve_once(&members, index, if epoch == 1 { writes } else { 0 })?;

        if epoch > 1 {
            for process in other.processes.iter_mut() {
                process.disk.media.accepted = process.disk.media.accepted.max(Epoch(i64::from(epoch) - 1));
            }
            other.serve_once(&members, index, writes)?;
        }

        let mut media = core::mem::take(&mut other.processes[index].disk.media);
        media.foreign = true;
        Some(media)
    }

    /// Starts the members, writes through one of them, and stops them.
    fn serve_once(&mut self, members: &Ensemble, index: usize, writes: u8) -> Option<()> {
        let end = self.now + bound(&self.spec);
        for (server, _) in members.members() {
            self.command(&Command::Restart { server }).ok()?;
        }
        while self.processes.iter().any(|process| process.is_running() && !process.serves()) {
            self.step_within(Some(end))?;
        }

        self.connect(OPERATOR, self.processes[index].id);
        for line in iter::once("create /foreign".into()).chain((0..writes).map(|n| format!("set /foreign {n}"))) {
            self.command(&Command::Ask { client: OPERATOR, line, via: None }).ok()?;
        }
        while self.open_requests(OPERATOR) > 0 || self.processes[index].disk.waiting().1 > 0 {
            self.step_within(Some(end))?;
        }

        // A real server stores its lineage every few seconds, and when it is stopped.
        if self.edition.records_identity() {
            self.processes[index].store_lineage();
        }

        self.kill_client(OPERATOR);
        members.members().try_for_each(|(server, _)| self.command(&Command::Kill { server }).ok())
    }
}

/// The directory that `zebu restore` makes from a backup of this server: epoch 0, and a zxid from the content.
fn restored_directory(process: &Process) -> Option<Media> {
    let mut tree = process.server.as_ref()?.store().0.tree.clone();
    tree.install_config(Bytes::new(), 0, 0);

    let mut media = Media::default();
    media.accepted = Epoch(tree.applied().epoch().0 + SKIPPED_EPOCHS);
    media.snapshot = Some((Zxid::new(Epoch(0), (tree.digest() as u32).max(1)), tree.write_body()));
    Some(media)
}
