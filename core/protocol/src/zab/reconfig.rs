//! Reconfiguration: changes of the ensemble's members.
//!
//! The configuration is part of the history. A reconfiguration is a transaction like any other. The newest one in the
//! log is the *proposed* configuration until it is committed, and until then every decision needs a quorum of both
//! configurations. The configuration files only matter for servers without a log, and for Apache's server.
//!
//! There is one exception: the first configuration has version 0. The first leader gives it the start of its epoch as
//! version, so that it takes precedence over the member lists with which later servers start.
//!
//! An open reconfiguration has a cost: a leader needs a quorum of both configurations, and nobody in these quorums may
//! have a longer history. Suppose that the longest history is on a future member that the proposed configuration needs
//! for its quorum, and that no current member has that much. Then nobody can lead until a server comes back, as in
//! Apache's server. Ignoring that history is not safe: the future members may have committed it alone, if the
//! reconfiguration was committed and its leader died before the others heard of it. The future member itself can't be
//! elected either, because the current members may not know yet that it becomes a voter.

use crate::config::{Ensemble, Member, MemberKind};
use crate::effect::{Effects, Record};
use crate::id::{Epoch, ServerId, Zxid};
use crate::protocol_event::ProtocolEvent;
use crate::zab::state::{PeerState, StateMachine, StepContext, change_in};
use alloc::boxed::Box;
use alloc::vec::Vec;

impl PeerState {
    /// Sets the configuration at startup: the newer one of the configuration file and the history.
    pub(super) fn recover_config(&mut self, cx: &mut StepContext<'_>) {
        if !self.config.reconfig.is_enabled() {
            return;
        }
        let told = self.members.clone();
        self.review_config(cx.state_machine);
        if self.members != told {
            self.store_config(cx.fx);
        }
        self.notify_state_machine(cx);
    }

    /// Derives the configurations from the history again. The newest one that is not committed is the proposed one.
    /// That includes one inside the snapshot, until a leader says that the snapshot is committed. All older ones are
    /// committed, since no leader proposes a reconfiguration while another is open.
    pub(super) fn review_config(&mut self, state_machine: &dyn StateMachine) {
        let committed = self.members.committed.version();
        let open = self.history.after(self.history.committed());
        let open = open.filter_map(|e| change_in(self, state_machine, e.zxid, &e.txn).ok().flatten()).map(|e| *e);
        let held = state_machine.membership_held().and_then(|text| Ensemble::parse(&text).ok());
        let mut changes: Vec<_> = held.into_iter().chain(open).filter(|e| e.version() > committed).collect();
        changes.sort_by_key(Ensemble::version);
        let first = self.members.proposed.take().filter(|e| is_first(e) && committed == 0);
        self.members.proposed = changes.pop().or(first);
        let proposed = self.members.last_seen().version();
        if let Some(before) = changes.into_iter().rfind(|e| e.version() < proposed) {
            self.members.committed = before;
        }
    }

    /// The history was truncated or replaced.
    pub(super) fn on_history_changed(&mut self, cx: &mut StepContext<'_>) {
        if !self.config.reconfig.is_enabled() {
            return;
        }
        let before = self.members.clone();
        self.review_config(cx.state_machine);
        if before != self.members {
            self.store_config(cx.fx);
            self.notify_state_machine(cx);
        }
    }

    /// A reconfiguration is about to be logged. This must be stored before its transaction, so that no acknowledgement
    /// overtakes it. A reconfiguration that was open until now is committed: otherwise no leader would have proposed
    /// another.
    pub(super) fn propose_config(&mut self, next: Ensemble, cx: &mut StepContext<'_>) {
        if next.version() <= self.members.committed.version() || self.members.proposed.as_ref() == Some(&next) {
            return;
        }
        let open = self.members.proposed.take().filter(|e| !is_first(e) && e.version() < next.version());
        let open = open.filter(|e| self.holds(e, cx.state_machine));
        let (version, voters, observers) = sides(&next);
        cx.fx.report(|| ProtocolEvent::ConfigProposed { version, voters, observers });
        self.members.proposed = Some(next);
        if !open.is_some_and(|open| self.activate(open, cx)) {
            self.store_config(cx.fx);
        }
    }

    /// Whether the history or the state contains this reconfiguration. A learner that gets no proposals only knows it
    /// from the leader, and the leader may lose it again.
    fn holds(&self, change: &Ensemble, state_machine: &dyn StateMachine) -> bool {
        let version = change.version();
        let held = || state_machine.membership_held().and_then(|text| Ensemble::parse(&text).ok());
        self.history.get(Zxid(version)).is_some() || held().is_some_and(|e| e.version() == version)
    }

    /// Drops a reconfiguration that is only known from a former leader. If a server has it in its log, it will be
    /// proposed again.
    pub(super) fn discard_unconfirmed_config(&mut self, cx: &mut StepContext<'_>) {
        if self.members.proposed.as_ref().is_some_and(|e| !is_first(e) && !self.holds(e, cx.state_machine)) {
            self.members.proposed = None;
            self.store_config(cx.fx);
        }
    }

    /// Activates a committed configuration. Returns false if it was already known.
    pub(super) fn activate(&mut self, next: Ensemble, cx: &mut StepContext<'_>) -> bool {
        if next.version() <= self.members.committed.version() {
            return false;
        }
        let (version, voters, observers) = sides(&next);
        cx.fx.report(|| ProtocolEvent::ConfigActivated { version, voters, observers });
        self.members.proposed = self.members.proposed.take().filter(|e| !is_first(e) && e.version() > next.version());
        self.members.committed = next;
        self.store_config(cx.fx);
        self.notify_state_machine(cx);
        true
    }

    fn store_config(&mut self, fx: &mut Effects) {
        let members = Box::new(self.members.clone());
        self.store(Record::Membership(members), fx);
    }

    fn notify_state_machine(&self, cx: &mut StepContext<'_>) {
        cx.state_machine.members_changed(&self.members.committed);
    }

    /// The first leader gives the initial configuration the start of its epoch as version.
    pub(super) fn propose_initial_config(&mut self, epoch: Epoch, cx: &mut StepContext<'_>) {
        let known = self.members.proposed.as_ref().is_some_and(|e| !is_first(e));
        if self.config.reconfig.is_enabled() && self.members.committed.version() == 0 && !known {
            let first = self.members.committed.clone().with_version(epoch.start().0);
            self.propose_config(first, cx);
        }
    }

    /// The configuration in a notification, if it is newer than this server's and can be a successor of it. It is
    /// rejected if its epoch is not plausible. It is also rejected if it keeps none of our members at their addresses,
    /// unless the sender is one of our members that this configuration removed. Such a configuration belongs to another
    /// ensemble that uses one of our addresses.
    pub(super) fn newer_config(&self, from: ServerId, text: &str, fx: &mut Effects) -> Option<Ensemble> {
        if !self.config.reconfig.is_enabled() {
            return None;
        }
        let committed = &self.members.committed;
        let newer = Ensemble::parse(text).ok().filter(|e| e.version() > committed.version())?;
        let version = Zxid(newer.version());
        let stays =
            |(id, member): (ServerId, &Member)| committed.member(id).is_some_and(|m| m.address == member.address);
        let was_removed = || committed.member(from).is_some() && newer.member(from).is_none();
        if version.epoch() < self.epoch_limit() && (newer.members().any(stays) || was_removed()) {
            return Some(newer);
        }
        fx.report(|| ProtocolEvent::ConfigRejected { from, version });
        None
    }

    /// Takes over the newest configuration of the leader, from NEWLEADER. Returns its version if it is valid.
    pub(super) fn learn_config(&mut self, text: &str, cx: &mut StepContext<'_>) -> Option<i64> {
        if !self.config.reconfig.is_enabled() {
            return None;
        }
        let heard = Ensemble::parse(text).ok()?;
        let version = heard.version();
        if self.members.proposed.as_ref().is_some_and(|e| is_first(e) && e.version() != version) {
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
    pub(super) fn commit_config(&mut self, committed: Zxid, announced_config: Option<i64>, cx: &mut StepContext<'_>) {
        self.discard_unconfirmed_config(cx);
        let is_committed = |e: &Ensemble| {
            let version = e.version();
            if is_first(e) { announced_config == Some(version) } else { version <= committed.0 }
        };
        if let Some(next) = self.members.proposed.clone().filter(is_committed) {
            self.activate(next, cx);
        }
    }

    /// The role in which this server joins a leader.
    pub(super) fn joins_as(&self) -> MemberKind {
        self.members.joins_as(self.config.id)
    }

    /// Whether this server is a voter in a configuration that is in force.
    pub(super) fn is_voter(&self) -> bool {
        self.members.is_voter(self.config.id)
    }

    /// Whether `zxid` is the open reconfiguration.
    pub(super) fn is_open_change(&self, zxid: Zxid) -> bool {
        self.members.proposed.as_ref().is_some_and(|e| !is_first(e) && e.version() == zxid.0)
    }

    /// The leader after the open reconfiguration is committed. This leader, if it remains a voter at the same address.
    /// Otherwise one of `acked` that has acknowledged as much as possible of the transactions after it.
    pub(super) fn designated_leader<'a>(
        &self,
        acked: impl IntoIterator<Item = ServerId>,
        later_acks: impl IntoIterator<Item = &'a crate::collections::BTreeSet<ServerId>>,
    ) -> ServerId {
        let (me, next) = (self.config.id, self.members.last_seen());
        let place = |ensemble: &Ensemble| ensemble.member(me).map(|m: &Member| m.address.clone());
        if next.is_voter(me) && place(next) == place(&self.members.committed) {
            return me;
        }
        let mut able: Vec<ServerId> = acked.into_iter().filter(|s| *s != me && next.may_lead(*s)).collect();
        for acks in later_acks {
            let still: Vec<ServerId> = able.iter().copied().filter(|s| acks.contains(s)).collect();
            if still.is_empty() {
                break;
            }
            able = still;
        }
        able.last().copied().unwrap_or(me)
    }
}

/// Whether the first leader set this version. No transaction has such a zxid.
fn is_first(ensemble: &Ensemble) -> bool {
    Zxid(ensemble.version()).counter() == 0
}

fn sides(ensemble: &Ensemble) -> (Zxid, Vec<ServerId>, Vec<ServerId>) {
    let observers = ensemble.members().filter(|(_, m)| m.kind == MemberKind::Observer).map(|(id, _)| id);
    (Zxid(ensemble.version()), ensemble.voters().collect(), observers.collect())
}
