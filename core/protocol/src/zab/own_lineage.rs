//! Keeps this server's [`Lineage`] in step with its history.

use crate::disk_integrity::DiskIntegrity;
use crate::id::{Epoch, ServerId, Zxid};
use crate::lineage::{EpochStart, Lineage, Relation};
use crate::zab::{Peer, PeerState, StateMachine};
use bytes::Bytes;

impl PeerState {
    /// Sets the lineage at the start: what the data shows, and what was stored if that is about the same data.
    pub(super) fn recover_lineage(&mut self, mut stored: Lineage, state_machine: &dyn StateMachine) {
        let mut own = self.lineage_in_data(state_machine);
        if self.integrity.is_incomplete() {
            // Damaged data still belongs to its history.
            own.learn_from(&stored);
        } else if self.has_complete_history() {
            // Other programs don't update the stored lineage when they truncate or replace the data.
            stored.truncate(own.last);
            stored.current = None;
            if !matches!(own.relation_to(&stored), Relation::Foreign(_)) {
                own.learn_from(&stored);
                own.committed = stored.committed;
                own.led_alone = stored.led_alone.filter(|epoch| *epoch == self.accepted);
                own.oldest = core::cmp::max_by_key(stored.oldest, own.oldest, |oldest| oldest.at);
            }
            if own.led_alone.is_some() || own.last.epoch() == Epoch(0) {
                own.committed = own.last;
            }
        }
        self.lineage = Some(own);
    }

    fn lineage_in_data(&self, state_machine: &dyn StateMachine) -> Lineage {
        let mut lineage = Lineage::of_vote(Some(self.current), self.history.last());
        lineage.oldest = state_machine.oldest_znodes();

        let mut previous = self.history.base();
        for entry in self.history.entries() {
            if let Some(stamp) = state_machine.stamp(&entry.txn).filter(|_| entry.zxid.counter() == 1) {
                lineage.add_epoch(entry.zxid.epoch(), EpochStart { stamp, previous, alone: false });
            }
            previous = entry.zxid;
        }
        lineage
    }

    /// The lineage with the present end of the history.
    pub(super) fn present_lineage(&self) -> Option<Lineage> {
        let mut lineage = self.lineage.clone()?;
        lineage.current = self.has_complete_history().then_some(self.current);
        lineage.led_alone = lineage.led_alone.filter(|epoch| *epoch == self.accepted);
        lineage.last = match self.integrity {
            DiskIntegrity::Lost { known } => known.max(self.history.last()),
            DiskIntegrity::Intact | DiskIntegrity::Empty | DiskIntegrity::Damaged { .. } => self.claimed_last(),
        };
        Some(lineage)
    }

    /// Makes a change that the driver should store soon.
    pub(super) fn change_lineage(&mut self, change: impl FnOnce(&mut Lineage)) {
        if let Some(lineage) = &mut self.lineage {
            change(lineage);
            self.lineage_version += 1;
        }
    }

    /// The first transaction of an epoch is about to be appended.
    pub(super) fn record_epoch_start(&mut self, epoch: Epoch, txn: &Bytes, state_machine: &dyn StateMachine) {
        let Some(stamp) = state_machine.stamp(txn) else { return };
        let previous = self.history.last();
        self.change_lineage(|lineage| {
            lineage.add_epoch(epoch, EpochStart { stamp, previous, alone: lineage.led_alone == Some(epoch) });
        });
    }

    /// An established leader has committed everything up to `zxid`.
    pub(super) fn record_commit(&mut self, zxid: Zxid) {
        if let Some(lineage) = self.lineage.as_mut().filter(|lineage| lineage.committed < zxid) {
            self.lineage_version += u64::from(lineage.committed.epoch() != zxid.epoch());
            lineage.committed = zxid;
        }
    }

    /// This server is established as the leader. With reconfiguration, other voters may join within the epoch.
    pub(super) fn record_leadership(&mut self, epoch: Epoch) {
        if !self.config.reconfig.is_enabled() && self.members.voters().len() == 1 {
            self.change_lineage(|lineage| lineage.led_alone = Some(epoch));
        }
    }

    /// The state of `leader` has replaced the data. The old facts hold only if both had the same history.
    pub(super) fn record_snapshot(&mut self, leader: ServerId) {
        let is_shared = self.peers.get(&leader).is_some_and(|info| info.relation == Relation::Shared);
        let last = self.history.last();
        self.change_lineage(|lineage| if is_shared { lineage.truncate(last) } else { *lineage = Lineage::default() });
    }

    /// This server has the history of `leader`, so the leader's facts hold here too.
    pub(super) fn learn_lineage_of(&mut self, leader: ServerId) {
        let known = self.peers.get(&leader).filter(|info| info.conflict().is_none());
        if let Some(theirs) = known.map(|info| info.lineage.clone()) {
            self.change_lineage(|lineage| lineage.learn_from(&theirs));
        }
    }
}

impl Peer {
    /// What to pass to [`crate::server::Server::start_with_lineage`] at the next start. `None` if the server was started
    /// without a lineage.
    pub fn lineage(&self) -> Option<Lineage> {
        self.state.present_lineage()
    }

    /// Changes when the lineage should be stored soon. Nothing waits for that. Between these changes only the end of the
    /// history moves, which a driver should store every few seconds and when it stops.
    pub fn lineage_version(&self) -> u64 {
        self.state.lineage_version
    }
}
