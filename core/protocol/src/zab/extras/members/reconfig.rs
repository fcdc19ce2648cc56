//! Reconfiguration: changes of the ensemble's members.
//!
//! The configuration is part of the history. A reconfiguration is a transaction like any other. The newest one in the
//! log is the *proposed* configuration until it is committed, and until then every decision needs a quorum of both
//! configurations. A server writes each one to its configuration files before it stores the transaction.
//!
//! So if the history has members that the files don't know of, an operator has written the files, and they count. That
//! may be a copy of the data, which must never contact the original's members. An operator's list has version 0. The first
//! leader gives it the start of its epoch as version, so that it takes precedence over everything in the history, and
//! over the member lists with which later servers start.
//!
//! An open reconfiguration has a cost: a leader needs a quorum of both configurations, and nobody in these quorums may
//! have a longer history. The longest history may be on a future member. Ignoring it is not safe: the future members may
//! have committed it alone, if the reconfiguration was committed and its leader died before the others heard of it. So
//! that member may be elected, which Apache's server doesn't allow. `future_member.rs` has how it gets the votes
//! of servers that lack the reconfiguration.

use crate::collections::BTreeSet;
use crate::config::{Ensemble, MemberKind, Membership, Reconfig, TextError};
use crate::effect::{Effects, Record};
use crate::error::ZkError;
use crate::id::{Epoch, Lsn, ServerId, Zxid};
use crate::lineage::{Lineage, Relation};
use crate::protocol_event::ProtocolEvent;
use crate::wire::client::Request;
use crate::zab::state::{PeerState, StateMachine, StepContext};
use crate::zab::{Peer, Role};
use alloc::boxed::Box;
use alloc::vec::Vec;
use bytes::Bytes;

/// A request with this version applies to whatever configuration there is.
const ANY_VERSION: i64 = -1;

impl PeerState {
    /// Sets the configuration at startup. The history shows how far the changes in the files have come.
    pub(in crate::zab) fn recover_config(&mut self, has_member_files: bool, cx: &mut StepContext<'_>) {
        if !self.config.reconfig.is_enabled() {
            return;
        }

        let in_files = self.members.clone();
        let newest = self.changes_in_history(cx.state_machine).max_by_key(Ensemble::version);
        self.overruled_members = None;

        match newest {
            // A server writes each change to its files first. So an operator has written these, and they count.
            Some(newest) if has_member_files && !in_files.announces(&newest) => {
                self.overruled_members = Some(newest);
                self.members.committed = in_files.committed.clone().with_version(0);
                self.members.proposed.take_if(|proposed| !is_initial(proposed));
            }
            // The operator has written the members of the newest change. Older changes are left out: their servers may be
            // gone, and a quorum of them could never be found.
            Some(newest)
                if has_member_files && in_files.committed.version() == 0 && in_files.committed.is_like(&newest) =>
            {
                self.derive_config(Vec::from([newest]));
            }
            Some(_) | None => self.derive_config(self.changes_in_history(cx.state_machine).collect()),
        }

        if self.members != in_files {
            self.store_config(cx.fx);
        }
        self.notify_state_machine(cx);
    }

    /// The configuration that a transaction sets, if it is a reconfiguration.
    ///
    /// # Errors
    /// If the text is not a valid configuration.
    pub(in crate::zab) fn change_in(
        &self,
        zxid: Zxid,
        txn: &Bytes,
        state_machine: &dyn StateMachine,
    ) -> Result<Option<Box<Ensemble>>, TextError> {
        if !self.config.reconfig.is_enabled() {
            return Ok(None);
        }
        let Some(text) = state_machine.membership_in(txn) else { return Ok(None) };

        let next = Ensemble::parse(&text)?.with_version(zxid.0);
        if self.is_overruled(&next) {
            return Ok(None);
        }
        Ok(Some(Box::new(next)))
    }

    /// The configuration in the state, and those in the transactions after it.
    fn changes_in_history<'a>(&'a self, state_machine: &'a dyn StateMachine) -> impl Iterator<Item = Ensemble> + 'a {
        let open = self.history.after(self.history.committed()).filter_map(|entry| {
            let text = state_machine.membership_in(&entry.txn)?;
            Some(Ensemble::parse(&text).ok()?.with_version(entry.zxid.0))
        });
        members_in_state(state_machine).into_iter().chain(open)
    }

    /// Whether a change in `epoch` or later has a voter besides this server.
    pub(in crate::zab) fn has_other_voters_since(&self, epoch: Epoch, state_machine: &dyn StateMachine) -> bool {
        self.changes_in_history(state_machine)
            .filter(|change| change.version() > epoch.start().0)
            .any(|change| change.voters().any(|voter| voter != self.config.id))
    }

    /// Whether a configuration in the history is from before the operator's list.
    pub(in crate::zab) fn is_overruled(&self, change: &Ensemble) -> bool {
        self.members.committed.version() == 0
            && Zxid(change.version()).epoch() < self.accepted
            && self.members.last_seen().version() != change.version()
    }

    /// Derives the configurations from the `changes` in the history again.
    fn derive_config(&mut self, mut changes: Vec<Ensemble>) {
        let committed = self.members.committed.version();
        changes.retain(|change| change.version() > committed);
        changes.sort_by_key(Ensemble::version);

        // The newest one counts as proposed. That includes one inside a snapshot, until a leader says that it is committed.
        let Some(newest) = changes.pop() else {
            // Only the first leader's proposal is in no transaction, and can still be open.
            self.members.proposed.take_if(|proposed| committed != 0 || !is_initial(proposed));
            return;
        };

        // All older ones are committed, since no leader proposes a reconfiguration while another is open.
        if let Some(before) = changes.into_iter().rfind(|change| change.version() < newest.version()) {
            self.members.committed = before;
        }
        self.members.proposed = Some(newest);
    }

    /// The history was truncated or replaced.
    pub(in crate::zab) fn on_history_changed(&mut self, cx: &mut StepContext<'_>) {
        if !self.config.reconfig.is_enabled() {
            return;
        }
        let before = self.members.clone();
        let changes = self.changes_in_history(cx.state_machine).filter(|change| !self.is_overruled(change));
        self.derive_config(changes.collect());
        if before != self.members {
            self.store_config(cx.fx);
            self.notify_state_machine(cx);
        }
    }

    /// A reconfiguration is about to be logged. This must be stored before its transaction, so that no acknowledgement
    /// overtakes it.
    pub(in crate::zab) fn propose_config(&mut self, next: Ensemble, cx: &mut StepContext<'_>) {
        if next.version() <= self.members.committed.version() || self.members.proposed.as_ref() == Some(&next) {
            return;
        }
        if next.voters().any(|voter| voter != self.config.id) {
            self.record_other_voters();
        }

        let version = Zxid(next.version());
        cx.fx.report(|| ProtocolEvent::ConfigProposed {
            version,
            voters: next.voters().collect(),
            observers: observers(&next),
        });

        // A change that was open until now is committed. Otherwise no leader would have proposed another.
        match self.members.proposed.replace(next) {
            Some(open) if self.is_committed_before(&open, version, cx.state_machine) => self.activate(open, cx),
            Some(_) | None => self.store_config(cx.fx),
        }

        if self.has_open_change() {
            self.record_proposed_voters(version.epoch());
        }
    }

    /// Whether `open` is a change in this history that precedes the one at `zxid`, and is not activated yet.
    fn is_committed_before(&self, open: &Ensemble, zxid: Zxid, state_machine: &dyn StateMachine) -> bool {
        let is_between = self.members.committed.version() < open.version() && open.version() < zxid.0;
        is_between && !is_initial(open) && self.holds(open, state_machine)
    }

    /// Whether the history or the state contains this reconfiguration. A learner that gets no proposals only knows it
    /// from the leader, and the leader may lose it again.
    fn holds(&self, change: &Ensemble, state_machine: &dyn StateMachine) -> bool {
        if self.history.get(Zxid(change.version())).is_some() {
            return true;
        }
        members_in_state(state_machine).is_some_and(|members| members.version() == change.version())
    }

    /// Drops a reconfiguration that is only known from a former leader. If a server has it in its log, it will be
    /// proposed again.
    pub(in crate::zab) fn discard_unconfirmed_config(&mut self, cx: &mut StepContext<'_>) {
        if self.open_change().is_some_and(|change| !self.holds(change, cx.state_machine)) {
            self.members.proposed = None;
            self.store_config(cx.fx);
        }
    }

    /// Activates a committed configuration, unless it is known already.
    pub(in crate::zab) fn activate(&mut self, next: Ensemble, cx: &mut StepContext<'_>) {
        if next.version() <= self.members.committed.version() {
            return;
        }
        cx.fx.report(|| ProtocolEvent::ConfigActivated {
            version: Zxid(next.version()),
            voters: next.voters().collect(),
            observers: observers(&next),
        });

        // Only a later change stays open.
        if self.open_change().is_none_or(|open| open.version() <= next.version()) {
            self.members.proposed = None;
        }
        self.members.committed = next;

        self.record_voters();
        self.record_last_voter();
        self.store_config(cx.fx);
        self.notify_state_machine(cx);
    }

    fn store_config(&mut self, fx: &mut Effects) {
        let members = Box::new(self.members.clone());
        self.store(Record::Membership(members), fx);
    }

    /// Completes a logged change that leaves only this server, if the old members are no quorum without it. Nobody can
    /// have decided otherwise then, and the removed voter may be gone.
    pub(in crate::zab) fn complete_change_alone(&mut self, cx: &mut StepContext<'_>) {
        if !self.has_open_change() || !self.has_complete_history() {
            return;
        }

        let me = self.config.id;
        let old = &self.members.committed;
        let next = self.members.last_seen();
        let others = old.voters().filter(|voter| *voter != me).collect();
        if next.voters().eq([me]) && !old.has_quorum(&others) && self.holds(next, cx.state_machine) {
            self.activate(next.clone(), cx);
        }
    }

    /// Makes the state show the committed members.
    pub(in crate::zab) fn notify_state_machine(&self, cx: &mut StepContext<'_>) {
        let committed = &self.members.committed;
        if self.config.reconfig.is_enabled() {
            // The state may be the only place that has this open change, so it must stay there.
            if committed.version() == 0 && self.has_open_change() {
                return;
            }
            cx.state_machine.members_changed(committed);
            return;
        }

        // Even without reconfiguration, the log may have a change from the ensemble that it was copied from.
        if cx.state_machine.membership_held() != Some(committed.text()) {
            cx.state_machine.members_changed(committed);
        }
    }

    /// The epoch in the version of the members. A change only takes effect with a later zxid, and the configuration files
    /// may have outlived the data.
    pub(in crate::zab) fn epoch_of_members(&self) -> Epoch {
        let epoch = Zxid(self.members.committed.version()).epoch();
        if self.config.reconfig.is_enabled() && epoch < self.epoch_limit() { epoch } else { Epoch(0) }
    }

    /// The first leader gives the initial configuration the start of its epoch as version.
    pub(in crate::zab) fn propose_initial_config(&mut self, epoch: Epoch, cx: &mut StepContext<'_>) {
        if self.config.reconfig.is_enabled() && self.members.committed.version() == 0 && !self.has_open_change() {
            let first = self.members.committed.clone().with_version(epoch.start().0);
            self.propose_config(first, cx);
        }
    }

    /// The configuration in a notification, if it is newer than this server's and can be a successor of it.
    pub(in crate::zab) fn newer_config(&self, from: ServerId, text: &str, fx: &mut Effects) -> Option<Ensemble> {
        if !self.config.reconfig.is_enabled() {
            return None;
        }
        let newer = Ensemble::parse(text).ok()?;
        if newer.version() <= self.members.committed.version() {
            return None;
        }

        let version = Zxid(newer.version());
        if version.epoch() >= self.epoch_limit() || !self.is_of_this_ensemble(&newer, from) {
            fx.report(|| ProtocolEvent::ConfigRejected { from, version });
            return None;
        }
        Some(newer)
    }

    /// Suppose that another ensemble has one of our addresses in its list by mistake. Its configuration keeps none of our
    /// members, and this server must not take it over.
    fn is_of_this_ensemble(&self, newer: &Ensemble, from: ServerId) -> bool {
        let committed = &self.members.committed;
        for (id, member) in newer.members() {
            if committed.member(id).is_some_and(|known| known.address == member.address) {
                return true;
            }
        }
        if committed.member(from).is_none() {
            return false;
        }

        // One of our members tells how it was removed.
        if newer.member(from).is_none() {
            return true;
        }
        // Two lists may spell all hosts differently: by name, by address or as 0.0.0.0. Then the data has to tell.
        let has_same_history = self.peers.get(&from).is_some_and(|info| info.relation == Relation::Shared);
        has_same_history || self.history.last() == Zxid::ZERO
    }

    /// The end of this history, if `server` with the configuration `text` has gone on without it, and with fewer voters
    /// from its own files. No quorum of the present members has agreed to that, so the end may be committed.
    pub(in crate::zab) fn skipped_by_old_file(&self, server: ServerId, text: &str, theirs: &Lineage) -> Option<Zxid> {
        let committed = &self.members.committed;
        let last = self.history.last();
        if !self.config.reconfig.is_enabled() || committed.version() == 0 {
            return None;
        }

        let lacks_end = theirs.end_of(last.epoch()) < last;
        if !lacks_end && theirs.has_disk_id() {
            return None;
        }

        let others = committed.voters().filter(|voter| *voter != server).collect();
        if !committed.has_quorum(&others) && !self.has_open_change() {
            // Nothing was committed without it.
            return None;
        }

        let list = Ensemble::parse(text).ok()?;
        // Without a lineage, the version has to show it: this history has got as far, but never had that list.
        if !lacks_end && Zxid(list.version()) > last {
            return None;
        }

        let is_from_files = is_initial(&list) && list.version() > self.members.last_seen().version();
        let drops_voters = committed.voters().any(|voter| !list.is_voter(voter));
        if is_from_files && drops_voters { Some(last) } else { None }
    }

    /// Takes over the newest configuration of the leader, from NEWLEADER. Returns its version if it is valid.
    pub(in crate::zab) fn learn_config(&mut self, text: &str, cx: &mut StepContext<'_>) -> Option<i64> {
        if !self.config.reconfig.is_enabled() {
            return None;
        }
        let heard = Ensemble::parse(text).ok()?;
        let version = heard.version();

        // Suppose that the first leader failed before it was established. The version that it proposed is void.
        if self.members.proposed.as_ref().is_some_and(|proposed| is_initial(proposed) && proposed.version() != version)
        {
            self.members.proposed = None;
            self.store_config(cx.fx);
        }

        if version > self.members.last_seen().version() {
            self.propose_config(heard, cx);
        } else if version < self.members.last_seen().version() {
            self.discard_unconfirmed_config(cx);
        }
        Some(version)
    }

    /// The leader is established: commits configurations up to `committed`, and the initial one if the leader announced
    /// it.
    pub(in crate::zab) fn commit_config(
        &mut self,
        committed: Zxid,
        announced_config: Option<i64>,
        cx: &mut StepContext<'_>,
    ) {
        self.discard_unconfirmed_config(cx);
        let Some(next) = &self.members.proposed else { return };

        let is_committed =
            if is_initial(next) { announced_config == Some(next.version()) } else { next.version() <= committed.0 };
        if is_committed {
            self.activate(next.clone(), cx);
        }
    }

    /// The role in which this server joins a leader.
    pub(in crate::zab) fn joins_as(&self) -> MemberKind {
        self.members.joins_as(self.config.id)
    }

    /// Whether this server is a voter in a configuration that is in force.
    pub(in crate::zab) fn is_voter(&self) -> bool {
        self.members.is_voter(self.config.id)
    }

    /// Whether the members allow this server to lead.
    pub fn is_eligible(&self) -> bool {
        let me = self.config.id;
        if self.members.committed.may_lead(me) {
            return true;
        }

        // Apache's server follows no future member, so votes for one would only keep the others from winning.
        if self.is_mixed() {
            return false;
        }

        // A future member may have the longest history. It must have logged the change that adds it.
        let next = self.members.last_seen();
        let is_joining = self.members.committed.member(me).is_none() && next.may_lead(me);
        is_joining && self.history.get(Zxid(next.version())).is_some()
    }

    /// The reconfiguration that is proposed, and not known to be committed.
    fn open_change(&self) -> Option<&Ensemble> {
        self.members.proposed.as_ref().filter(|next| !is_initial(next))
    }

    /// Whether a reconfiguration is proposed, and not known to be committed.
    pub(in crate::zab) fn has_open_change(&self) -> bool {
        self.open_change().is_some()
    }

    /// Whether `zxid` is the open reconfiguration.
    pub(in crate::zab) fn is_open_change(&self, zxid: Zxid) -> bool {
        self.open_change().is_some_and(|change| change.version() == zxid.0)
    }

    /// Whether `zxid` is the open reconfiguration, keeps this leader, and removes another voter.
    pub(in crate::zab) fn removes_follower(&self, zxid: Zxid) -> bool {
        let next = self.members.last_seen();
        self.is_open_change(zxid)
            && self.keeps_leader()
            && self.members.committed.voters().any(|voter| next.member(voter).is_none())
    }

    /// Stores the new members before anybody hears of their commit, as Apache's leader does.
    pub(in crate::zab) fn store_open_change_as_committed(&mut self, fx: &mut Effects) -> Lsn {
        let members = Membership { committed: self.members.last_seen().clone(), proposed: None };
        self.store(Record::Membership(Box::new(members)), fx)
    }

    /// Whether this server remains a voter at the same address.
    fn keeps_leader(&self) -> bool {
        let me = self.config.id;
        let next = self.members.last_seen();
        let old_address = self.members.committed.member(me).map(|member| &member.address);
        let new_address = next.member(me).map(|member| &member.address);
        next.is_voter(me) && new_address == old_address
    }

    /// The leader after the open reconfiguration is committed. This leader, if it remains a voter at the same address.
    /// Otherwise one of `acked` that has acknowledged as much as possible of the transactions after it.
    pub(in crate::zab) fn designated_leader<'a>(
        &self,
        acked: impl IntoIterator<Item = ServerId>,
        later_acks: impl IntoIterator<Item = &'a BTreeSet<ServerId>>,
    ) -> ServerId {
        let me = self.config.id;
        if self.keeps_leader() {
            return me;
        }

        let next = self.members.last_seen();
        let mut candidates: Vec<ServerId> =
            acked.into_iter().filter(|server| *server != me && next.may_lead(*server)).collect();
        for acks in later_acks {
            if !candidates.iter().any(|server| acks.contains(server)) {
                break;
            }
            candidates.retain(|server| acks.contains(server));
        }
        candidates.last().copied().unwrap_or(me)
    }
}

impl Membership {
    /// Whether files with these members can be those that a server wrote for a history with this change.
    fn announces(&self, change: &Ensemble) -> bool {
        let version = change.version();
        let is_proposed =
            |next: &Ensemble| next.version() == version || (next.version() > version && !is_initial(next));
        self.committed.version() >= version
            || self.proposed.as_ref().is_some_and(is_proposed)
            || self.committed.is_like(change)
    }
}

impl Peer {
    /// The configuration that a client's request asks for. Its version will be the zxid of the transaction, which is
    /// not known yet. The checks are in the same order as in Apache's server.
    ///
    /// # Errors
    /// The error for the client.
    pub fn plan_reconfig(&self, request: &Request) -> Result<Ensemble, ZkError> {
        let min_voters = match self.state.config.reconfig {
            Reconfig::Disabled => return Err(ZkError::ReconfigDisabled),
            Reconfig::Alone => return Err(ZkError::Unimplemented),
            Reconfig::Enabled { least } => least,
        };
        let Request::Reconfig { joining, leaving, members, config: expected_version } = request else {
            return Err(ZkError::MarshallingError);
        };
        let Role::Leading(leader) = &self.role else { return Err(ZkError::Unimplemented) };
        let Membership { committed, proposed: None } = &self.state.members else {
            return Err(ZkError::ReconfigInProgress);
        };

        // A change only takes effect with a higher version than the present one.
        if leader.last_proposed().0 < committed.version() {
            return Err(ZkError::BadVersion);
        }
        if *expected_version != ANY_VERSION && *expected_version != committed.version() {
            return Err(ZkError::BadVersion);
        }

        let next = match members {
            Some(list) => Ensemble::parse(&list.replace(',', "\n")),
            None => committed.changed(joining.as_deref(), leaving.as_deref()),
        };
        let Ok(next) = next else { return Err(ZkError::BadArguments) };
        if next.voters().count() < min_voters || !next.has_unique_addresses() {
            return Err(ZkError::BadArguments);
        }

        // The other servers would have no address for a member with such a host.
        if !next.has_valid_new_hosts(committed) {
            return Err(ZkError::BadArguments);
        }

        // From its proposal on, every commit needs a quorum of the new members too. Without one, all writes would stop.
        let mut in_sync = leader.followers_in_sync();
        in_sync.insert(self.state.config.id);
        if !next.has_quorum(&in_sync) {
            return Err(ZkError::NewConfigNoQuorum);
        }
        Ok(next)
    }

    /// The members in the data, if the server has started with other ones from its configuration files.
    pub fn overruled_members(&self) -> Option<&Ensemble> {
        self.state.overruled_members.as_ref()
    }
}

/// Whether these are the members from the files, with version 0 or with that of the first leader. No transaction has such a zxid.
fn is_initial(ensemble: &Ensemble) -> bool {
    Zxid(ensemble.version()).counter() == 0
}

/// The configuration in the replicated state, if it has a valid one.
fn members_in_state(state_machine: &dyn StateMachine) -> Option<Ensemble> {
    Ensemble::parse(&state_machine.membership_held()?).ok()
}

fn observers(ensemble: &Ensemble) -> Vec<ServerId> {
    ensemble.members().filter(|(_, member)| member.kind == MemberKind::Observer).map(|(id, _)| id).collect()
}
