//! Carries out restores for operators, on the owner thread between two batches.
//!
//! A restore is the last write of a leader's epoch. The leader stores the new state at a zxid of that epoch above all
//! its proposals, and starts its core again as after a crash. It has the longest history, so it wins the election and
//! sends the state to the others. If they elect another leader without it, the restore is discarded like any write that
//! was not committed. In both cases all servers end with the same data.

use crate::context::{OwnerRequest, ServerContext};
use crate::store::shared_tree::SharedTree;
use crate::store::thread::Storage;
use crate::store::thread::request::{RestoreRefusal, RestoreReply, StagedBackup, is_empty};
use crate::support::entropy;
use crate::support::mailbox::OwnerMessage;
use zebu_protocol::config::Config;
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::effect::{DropReason, Effect, Effects};
use zebu_protocol::id::ServerId;
use zebu_protocol::input::Input;
use zebu_protocol::server::{ReadStore as _, Recovered, Server};
use zebu_protocol::zab::Role;

/// The parts of the owner thread that a restore needs. All earlier effects must have been carried out.
pub struct Maintenance<'a> {
    /// The core's server. A restore replaces it.
    pub server: &'a mut Server<SharedTree>,
    /// Takes new effects.
    pub fx: &'a mut Effects,
    /// Takes messages that belong to the next batch.
    pub messages: &'a mut Vec<OwnerMessage<OwnerRequest>>,
    /// The shared state.
    pub context: &'a ServerContext,
    /// The storage thread.
    pub storage: &'a Storage,
}

impl Maintenance<'_> {
    /// Carries out a restore. It gets no reply if the disk fails, which stops the server.
    pub fn run(mut self, staged: StagedBackup, reply: RestoreReply) {
        let allowed = self.check(&staged);
        if allowed.is_ok() {
            let is_stored = self.restore(staged);
            if !is_stored {
                return;
            }
        }
        // The sender may have stopped waiting.
        let _ = reply.send(allowed);
    }

    fn check(&self, staged: &StagedBackup) -> Result<(), RestoreRefusal> {
        let peer = self.server.peer();
        let members = peer.members();
        let zxid = staged.tree.applied();

        let leads = matches!(peer.role(), Role::Leading(leader) if leader.established() == Some(zxid.epoch()));
        // At least one zxid must stay unused between the leader's last transaction and the restored state. Then no
        // server can mistake the restored state for the next transaction of its log.
        let has_gap = peer.state().history.last().0 < zxid.0 - 1;
        let has_same_members = members.proposed.is_none() && members.committed.version() == staged.config_version;
        if !leads || !has_gap || !has_same_members {
            return Err(RestoreRefusal::EnsembleChanged);
        }

        // Every member must be in sync. Apache's server keeps its old log after a SNAP. Suppose that it leads later,
        // and a member has missed the restore. It could then send that member only the transactions after the restore.
        let synced = self.server.status().learners;
        let is_missing = |id: &ServerId| *id != self.context.cfg.id && !synced.contains(id);
        if let Some(id) = members.committed.members().map(|(id, _)| id).find(is_missing) {
            return Err(RestoreRefusal::MemberMissing(id));
        }

        if !staged.overwrite && !self.context.tree.read(|state| is_empty(&state.tree)) {
            return Err(RestoreRefusal::NotEmpty);
        }
        Ok(())
    }

    /// Stores the backup, and starts a new core with it. Returns false if the disk has failed.
    fn restore(&mut self, staged: StagedBackup) -> bool {
        let StagedBackup { tree, file, accepted, .. } = staged;
        let context = self.context;
        let zxid = tree.applied();
        // The accepted epoch is always set above the current epoch. That keeps read-only mode from showing the restored
        // state before it is committed.
        let accepted = accepted.max(zxid.epoch().next());

        context.stop_serving();
        // The learners stay connected meanwhile, so that their election doesn't begin without this server.
        if !self.storage.restore(file, zxid, accepted) {
            return false;
        }
        self.forget_old_files();

        self.fx.push(Effect::Serving(None));
        if let Role::Leading(leader) = self.server.peer().role() {
            for conn in leader.connections() {
                self.fx.push(Effect::Drop { conn, why: DropReason::RoleChanged });
            }
        }

        self.restart_core(Recovered {
            accepted,
            current: zxid.epoch(),
            tree,
            snapshot: zxid,
            integrity: DiskIntegrity::Intact,
            ..Recovered::empty()
        });
        context.last_snapshot.written(zxid);
        true
    }

    /// Replaces the core by one with this data, and with the same members and lineage.
    fn restart_core(&mut self, recovered: Recovered) {
        let ensemble = self.server.peer().members().committed.clone();
        let config = Config { ensemble, proposed: None, ..self.context.cfg.core() };
        let lineage = Some(self.server.peer().lineage());
        let snapshot = recovered.snapshot;
        let tree = self.context.tree.clone();
        let now = self.context.clock.now();

        *self.server = Server::start_with_lineage(config, entropy::seed(), recovered, lineage, tree, now, self.fx);
        super::offer_abilities(self.server, &self.context.cfg, snapshot);
    }

    /// Drops waiting reports of the storage thread. The new core would take them for reports about its own writes.
    fn forget_old_files(&mut self) {
        self.context.owner.take_all(self.messages);
        self.messages
            .retain(|message| !matches!(message, OwnerMessage::Input(Input::Synced { .. } | Input::Compacted { .. })));
        // The remaining messages are no longer in the mailbox. A tick wakes the owner thread, so that they don't have
        // to wait for the next message.
        self.context.owner.push(Input::Tick);
    }
}
