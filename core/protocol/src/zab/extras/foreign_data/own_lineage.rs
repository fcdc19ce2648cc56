//! Keeps this server's [`Lineage`] in step with its history.

use crate::disk_integrity::DiskIntegrity;
use crate::id::{Epoch, ServerId, Zxid};
use crate::lineage::{Departure, DiskId, EpochStart, Identity, Lineage, RESTORED_COUNTER, Relation};
use crate::zab::{Peer, PeerState, StateMachine};
use bytes::Bytes;

impl PeerState {
    /// Sets the lineage at the start: what the data shows, and what was stored if that is about the same data. `seed`
    /// gives a new disk its id.
    pub(in crate::zab) fn recover_lineage(&mut self, mut stored: Lineage, seed: u64, state_machine: &dyn StateMachine) {
        // The lineage is stored late. Suppose that a reconfiguration has added voters, and this server crashed before the
        // lineage said so. It must not claim that it was alone.
        if stored.led_alone.is_some_and(|epoch| self.has_other_voters_since(epoch, state_machine)) {
            stored.led_alone = None;
        }

        let mut own = self.lineage_in_data(state_machine);
        if self.integrity.is_incomplete() {
            // Damaged data still belongs to its history.
            own.learn_from(&stored);
            // Suppose that all other disks were emptied, and have elected a leader. Only these commits show that its
            // state must not replace the damaged files.
            own.before_loss = stored.position_before_loss();
            own.identity = stored.identity;
        } else if self.has_complete_history() {
            self.take_over_stored(&mut own, stored);
        }

        if own.led_alone.is_none() {
            self.record_departure(&mut own);
        }

        let me = self.config.id;
        if own.identity.own.is_none_or(|(server, _)| server != me) {
            own.identity.own = Some((me, DiskId::draw(seed)));
            self.lineage_version += 1;
        }
        self.lineage = own;
    }

    /// Notes where a former member stands if it is started alone. An earlier note ends with the next promise.
    fn record_departure(&self, own: &mut Lineage) {
        let is_alone = self.members.voters().len() == 1 && self.is_voter() && !self.config.reconfig.is_enabled();
        if is_alone && own.identity.was_replicated {
            let departure = Departure { accepted: self.accepted, current: self.current, committed: own.committed };
            own.identity.departure = Some(departure);
        } else if own.identity.departure.is_some_and(|departure| departure.accepted != self.accepted) {
            own.identity.departure = None;
        }
    }

    /// Adds what the stored lineage knows, unless it is about other data than what is on the disk now.
    fn take_over_stored(&self, own: &mut Lineage, mut stored: Lineage) {
        // The lineage may name a first epoch that never reached its file. An emptied disk would lack the promise too.
        let keeps_promise = stored.last == Zxid::ZERO && stored.current <= Some(self.accepted);
        let was_emptied = self.integrity == DiskIntegrity::Empty && !stored.is_blank() && !keeps_promise;

        // The missing files may have been put back.
        stored.committed = stored.known_commit();
        stored.before_loss = None;

        // Other programs don't update the stored lineage when they truncate or replace the data.
        stored.truncate(own.last);
        stored.current = None;
        if !matches!(own.relation_to(&stored), Relation::Foreign(_)) {
            own.learn_from(&stored);
            own.committed = stored.committed;
            own.led_alone = stored.led_alone.filter(|epoch| *epoch == self.accepted);
            own.oldest = core::cmp::max_by_key(stored.oldest, own.oldest.clone(), |oldest| oldest.at);
            own.identity = if was_emptied { Identity::default() } else { stored.identity };
        }

        // With reconfiguration, an epoch is only marked once it is over, as it is after a restart.
        if self.config.reconfig.is_enabled()
            && let Some(epoch) = own.led_alone
            && let Some(start) = own.epochs.get_mut(&epoch)
        {
            start.alone = true;
        }

        // The only voter has committed all that is on its disk. Epoch 0 is that of a standalone server.
        if own.led_alone.is_some() || own.last.epoch() == Epoch(0) {
            own.committed = own.last;
        }
    }

    fn lineage_in_data(&self, state_machine: &dyn StateMachine) -> Lineage {
        let mut lineage = Lineage::of_vote(Some(self.current), self.history.last());
        lineage.oldest = state_machine.oldest_znodes();

        let mut previous = self.history.base();
        for entry in self.history.entries() {
            let is_first_of_epoch = entry.zxid.counter() == 1;
            if is_first_of_epoch && let Some(stamp) = state_machine.stamp(&entry.txn) {
                lineage.add_epoch(entry.zxid.epoch(), EpochStart { stamp, previous, alone: false });
            }
            previous = entry.zxid;
        }
        lineage
    }

    /// The lineage with the present end of the history.
    pub(in crate::zab) fn present_lineage(&self) -> Lineage {
        let mut lineage = self.lineage.clone();
        lineage.current = self.has_complete_history().then_some(self.current);
        lineage.led_alone = lineage.led_alone.filter(|epoch| *epoch == self.accepted);
        lineage.last = self.known_end();
        lineage
    }

    /// The last transaction that this disk is known to have had, readable or not.
    pub(super) fn known_end(&self) -> Zxid {
        match self.integrity {
            DiskIntegrity::Lost { known } => known.max(self.history.last()),
            DiskIntegrity::Intact | DiskIntegrity::Empty | DiskIntegrity::Damaged { .. } => self.claimed_last(),
        }
    }

    /// Makes a change that the driver should store soon.
    pub(in crate::zab) fn change_lineage(&mut self, change: impl FnOnce(&mut Lineage)) {
        change(&mut self.lineage);
        self.lineage_version += 1;
    }

    /// The first transaction of an epoch is about to be appended.
    pub(in crate::zab) fn record_epoch_start(&mut self, epoch: Epoch, txn: &Bytes, state_machine: &dyn StateMachine) {
        let Some(stamp) = state_machine.stamp(txn) else { return };
        let previous = self.history.last();

        // With reconfiguration, other voters may join within the epoch. So it is only marked once it is over.
        let keeps_members = !self.config.reconfig.is_enabled();
        self.change_lineage(|lineage| {
            let alone = keeps_members && lineage.led_alone == Some(epoch);
            lineage.add_epoch(epoch, EpochStart { stamp, previous, alone });
        });
    }

    /// An established leader has committed everything up to `zxid`.
    pub(in crate::zab) fn record_commit(&mut self, zxid: Zxid, state_machine: &dyn StateMachine) {
        let lineage = &mut self.lineage;
        let before = lineage.committed;
        if zxid <= before {
            return;
        }

        lineage.committed = zxid;
        if before.epoch() != zxid.epoch() {
            self.lineage_version += 1;
        }

        // After a crash the tree is that of the last snapshot, which may be empty. Then only these znodes can be compared
        // with a server that has nothing but a snapshot. They seldom change, so look each time the counter doubles.
        let has_doubled = before.counter().leading_zeros() != zxid.counter().leading_zeros();
        if has_doubled {
            lineage.oldest = state_machine.oldest_znodes();
        }
    }

    /// This server is established as the leader.
    pub(in crate::zab) fn record_leadership(&mut self, epoch: Epoch) {
        if self.members.voters().len() > 1 {
            return;
        }

        // With reconfiguration, the versions of the members show whether a former member may go on alone.
        if !self.config.reconfig.is_enabled() {
            self.change_lineage(|lineage| lineage.led_alone = Some(epoch));
        } else if !self.was_replicated() {
            self.change_lineage(|lineage| {
                lineage.led_alone = Some(epoch);
                for earlier in lineage.epochs.values_mut() {
                    earlier.alone = true;
                }
            });
        } else {
            self.record_last_voter();
        }
    }

    /// With reconfiguration, a former member may become the only voter at any time.
    pub(in crate::zab) fn record_last_voter(&mut self) {
        let is_alone = self.members.voters().len() == 1 && self.is_voter();
        if !is_alone || !self.config.reconfig.is_enabled() || !self.was_replicated() {
            return;
        }

        let PeerState { accepted, current, .. } = *self;
        self.change_lineage(|lineage| {
            lineage.identity.departure = Some(Departure { accepted, current, committed: lineage.committed });
        });
    }

    fn was_replicated(&self) -> bool {
        self.lineage.identity.was_replicated
    }

    /// This server takes part in the epoch of another leader, or of several voters. It is not the only voter any more.
    pub(in crate::zab) fn record_other_voters(&mut self) {
        let own = &self.lineage;
        if own.led_alone.is_some() || own.identity.departure.is_some() || !own.identity.was_replicated {
            self.change_lineage(|lineage| {
                lineage.led_alone = None;
                lineage.identity.departure = None;
                lineage.identity.was_replicated = true;
            });
        }
    }

    /// Remembers the disk of a member.
    pub(in crate::zab) fn record_disk_of(&mut self, server: ServerId) {
        if self.members.member(server).is_none() || self.is_foreign(server) {
            return;
        }
        let Some(info) = self.peers.get(&server) else { return };
        let own = &mut self.lineage;

        // Suppose that the member comes back empty. Its earlier disk may have acknowledged something, so that one must
        // stay on record until the new one has data.
        if info.lineage.is_blank() && self.current > Epoch(0) && own.identity.knows(server) {
            return;
        }

        let disk = info.lineage.identity.own.map_or(DiskId::UNKNOWN, |(_, disk)| disk);
        let is_news = own.identity.remember(server, disk);
        if is_news {
            self.lineage_version += 1;
        }
    }

    /// The lineage of `server`, if it is known to be of this history.
    fn shared_lineage_of(&self, server: ServerId) -> Option<&Lineage> {
        let info = self.peers.get(&server)?;
        if info.relation == Relation::Shared { Some(&info.lineage) } else { None }
    }

    /// Whether the state of `leader` at `zxid` certainly contains this server's whole history.
    pub(in crate::zab) fn is_only_behind(&self, leader: ServerId, zxid: Zxid) -> bool {
        let Some(theirs) = self.shared_lineage_of(leader) else { return false };
        let own = self.present_lineage();
        own.last <= zxid && !is_of_restore(zxid) && theirs.continues(&own)
    }

    /// Whether the history is what an interrupted sync with the leader of `epoch` has left, and that leader's state at
    /// `zxid` continues it. This needs no lineage, so it also holds for a new disk, and for a leader that runs Apache's server.
    pub(in crate::zab) fn repeats_sync(&self, epoch: Epoch, zxid: Zxid) -> bool {
        let last = self.history.last();
        self.current < epoch && last.epoch() == epoch && last <= zxid && !is_of_restore(zxid)
    }

    /// `leader` is about to change this history by a TRUNC or a SNAP with this zxid.
    pub(in crate::zab) fn record_shared_history(&mut self, leader: ServerId, zxid: Zxid) {
        self.shared_before = None;
        let Some(theirs) = self.shared_lineage_of(leader) else { return };
        let own = self.present_lineage();
        let Some(shared) = theirs.has_commits_of(own) else { return };

        if shared <= zxid && !is_of_restore(zxid) {
            self.shared_before = Some((zxid, shared));
        }
    }

    /// The state of `leader` has replaced the data. The old facts hold only if both had the same history.
    ///
    /// The leader's facts hold from now on. If the sync is interrupted, they show that the next state contains this one.
    pub(in crate::zab) fn record_snapshot(&mut self, leader: ServerId) {
        let info = self.peers.get(&leader);
        let is_shared = info.is_some_and(|info| info.relation == Relation::Shared);
        let theirs = info.map_or_default(|info| info.lineage.clone());
        let last = self.history.last();

        if !is_shared {
            self.change_lineage(Lineage::forget_history);
        }
        self.learn_lineage_of(leader);
        self.change_lineage(|lineage| {
            lineage.learn_restore_from(&theirs);
            lineage.truncate(last);
        });
    }

    /// This server has the history of `leader`, so the leader's facts hold here too.
    pub(in crate::zab) fn learn_lineage_of(&mut self, leader: ServerId) {
        let Some(info) = self.peers.get(&leader) else { return };
        if info.conflict().is_some() {
            return;
        }
        let theirs = info.lineage.clone();
        self.change_lineage(|lineage| lineage.learn_from(&theirs));
    }
}

/// Whether `zxid` may be that of a restored backup, which continues no history.
fn is_of_restore(zxid: Zxid) -> bool {
    zxid.counter() >= RESTORED_COUNTER
}

impl Peer {
    /// What to pass to [`crate::server::Server::start_with_lineage`] at the next start.
    pub fn lineage(&self) -> Lineage {
        self.state.present_lineage()
    }

    /// Whether the leader's state in a [`Record::Install`](crate::effect::Record::Install) with this zxid certainly
    /// contains all data that it replaces. Otherwise a driver may want to keep the old files.
    pub fn is_contained_in_state(&self, zxid: Zxid) -> bool {
        self.state.contained_in == Some(zxid)
    }

    /// For a [`Record::Truncate`](crate::effect::Record::Truncate) or an `Install` with this zxid: a transaction up to which
    /// the leader certainly has the old history. No later one is known to be committed.
    pub fn shared_history_before(&self, zxid: Zxid) -> Option<Zxid> {
        let (changed_at, shared) = self.state.shared_before?;
        if changed_at == zxid { Some(shared) } else { None }
    }

    /// Changes when the lineage should be stored soon. Nothing waits for that. Between these changes only the end of the
    /// history moves, which a driver should store every few seconds and when it stops.
    pub fn lineage_version(&self) -> u64 {
        self.state.lineage_version
    }
}
