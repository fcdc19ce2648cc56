//! Keeps servers with different histories apart. Each notification carries the sender's [lineage](crate::lineage).
//!
//! Two servers whose lineages conflict don't count each other's votes, and neither leads the other. Nobody decides which
//! history is the right one: the one that has a quorum goes on, and the other servers keep their data and wait.
//!
//! Apache's server sends no lineage. Three more rules limit what its foreign data can do:
//!
//! * A learner never lets a leader remove a transaction that it knows to be committed.
//! * A server that has gone on alone neither follows nor leads those that it has left.
//! * A leader that hears of a later epoch asks its quorum before it believes that.

mod leader_copy;
mod own_lineage;

use crate::id::{Epoch, ServerId, Zxid};
use crate::lineage::{Conflict, Lineage, Relation};
use crate::protocol_event::PhaseName;
use crate::wire::notification::ServerState;
use crate::zab::election::ReceivedNotification;
use crate::zab::{Peer, PeerState, Role, StateMachine, StepContext};
use alloc::vec::Vec;

impl PeerState {
    pub(in crate::zab) fn is_foreign(&self, server: ServerId) -> bool {
        self.peers.get(&server).is_some_and(|info| info.conflict().is_some())
    }

    /// Whether data began differently from that of a voter. An empty server has none of its own to compare.
    pub(in crate::zab) fn is_unrelated_to_voters(&self, lineage: &Lineage) -> bool {
        self.known_voters()
            .any(|(_, voter)| matches!(voter.lineage.relation_to(lineage), Relation::Foreign(Conflict::Different(_))))
    }

    /// Whether `leader` has shown what it knows of its history, and that doesn't conflict. Its vote may have come through
    /// a server that can't tell.
    pub(in crate::zab) fn may_follow(&self, leader: ServerId) -> bool {
        self.peers.get(&leader).is_some_and(|info| info.conflict().is_none())
    }

    /// Whether a learner has another history, or an epoch that is about to be disproved.
    pub(in crate::zab) fn refuses_learner(&self, server: ServerId) -> bool {
        self.peers.get(&server).is_some_and(|info| info.conflict().is_some() || info.disproved_by.is_some())
    }

    /// Compares the lineages of all peers with this server's, which may have grown since the last time.
    pub(in crate::zab) fn compare_lineages(&mut self, state_machine: &dyn StateMachine) {
        // Znodes that may never be committed are no facts.
        if !self.is_tree_tentative && self.lineage.oldest.at < self.history.committed() {
            self.lineage.oldest = state_machine.oldest_znodes();
        }
        let own = self.present_lineage();

        for info in self.peers.values_mut() {
            let was_foreign = info.conflict().is_some();
            info.relation = match info.skipped {
                Some(zxid) => Relation::Foreign(Conflict::Skipped(zxid)),
                None => own.relation_to(&info.lineage),
            };

            // The proof must still be there after a restart, so the driver should store the lineage.
            if !was_foreign && info.conflict().is_some() {
                self.lineage_version += 1;
            }
        }
    }

    /// The transaction that forbids the leader of `epoch` to set this history back to `to`, if there is one.
    pub(in crate::zab) fn protected_after(&self, to: Zxid, leader: ServerId, epoch: Epoch) -> Option<Zxid> {
        if let Some(kept) = self.refused_in(leader, epoch) {
            return Some(kept);
        }

        let committed = self.lineage.known_commit();
        if committed != Zxid::ZERO {
            // The start of an epoch is no transaction.
            if to < committed && committed.counter() != 0 {
                return Some(committed);
            }
            return None;
        }

        // Data without a stored lineage doesn't show what is committed. But a leader has all proposals of its epoch.
        let last = self.known_end();
        let theirs = &self.peers.get(&leader)?.lineage;
        let is_unknown_to_leader = last.epoch() == epoch && theirs.current == Some(epoch) && theirs.last < last;
        if to < last && is_unknown_to_leader {
            return Some(last);
        }
        None
    }

    /// The commit of `epoch` that its `leader` has lacked before. If it has that zxid now, it is another transaction.
    pub(in crate::zab) fn refused_in(&self, leader: ServerId, epoch: Epoch) -> Option<Zxid> {
        let (refused, kept) = self.refused_server?;
        (refused == leader && kept.epoch() == epoch).then_some(kept)
    }

    /// Whether `server` has sent a notification without the id of a disk, as Apache's server does. Zebu before 0.2.0 did so
    /// too, and is treated alike. Such a server can't notice another history. A server that has sent nothing is neither
    /// this nor [known as Zebu](Peer::is_known_as_zebu).
    pub(in crate::zab) fn runs_apache(&self, server: ServerId) -> bool {
        self.peers.get(&server).is_some_and(|info| !info.lineage.has_disk_id())
    }

    /// Whether this server has led `epoch` or a later one alone, unknown to a `leader` of that epoch.
    pub(in crate::zab) fn has_left_alone(&self, leader: ServerId, epoch: Epoch) -> bool {
        let was_alone = self.lineage.led_alone >= Some(epoch);
        was_alone && self.history.last() > Zxid::ZERO && self.runs_apache(leader)
    }

    /// Whether this server has gone on alone without the end of a learner's history. Its promise is the first that shows it.
    pub(in crate::zab) fn has_skipped_alone(&self, learner: ServerId, current: Epoch, last: Zxid) -> bool {
        let theirs = Lineage::of_vote(Some(current), last);
        let skips_its_end = |own: Lineage| own.relation_to(&theirs) == Relation::Foreign(Conflict::Skipped(last));
        self.runs_apache(learner) && self.lineage_that_ends_alone().is_some_and(skips_its_end)
    }

    /// Whether servers with another history would adopt this one's vote for itself.
    pub(in crate::zab) fn would_mislead_voters(&self) -> bool {
        self.refused_server.is_some_and(|(server, _)| self.runs_apache(server))
            && self.lineage_that_ends_alone().is_some()
    }

    /// The epoch that this server has just promised to itself as a candidate doesn't count here.
    fn lineage_that_ends_alone(&self) -> Option<Lineage> {
        let mut own = self.present_lineage();
        own.led_alone = self.lineage.led_alone;
        own.ends_alone().then_some(own)
    }

    /// A voter that knows a transaction after `last` to be committed. A history that ends at `last` can then only get a
    /// quorum from old copies of disks, or from servers with other member lists.
    pub(in crate::zab) fn voter_with_commits_after(&self, last: Zxid) -> Option<ServerId> {
        for (voter, info) in self.known_voters() {
            if info.relation == Relation::Shared && info.last_commit().is_some_and(|committed| last < committed) {
                return Some(voter);
            }
        }
        None
    }
}

impl Peer {
    /// Whether `server` has shown in an election that it runs Zebu 0.2.0 or later.
    pub fn is_known_as_zebu(&self, server: ServerId) -> bool {
        self.state.peers.get(&server).is_some_and(|info| info.lineage.has_disk_id())
    }

    /// The servers that have shown another history than this server's.
    pub fn foreign_servers(&self) -> impl Iterator<Item = (ServerId, Conflict)> + '_ {
        let refused = self.state.refused_server.filter(|(leader, _)| !self.state.is_foreign(*leader));
        let shown = self.state.peers.iter().filter_map(|(id, info)| Some((*id, info.conflict()?)));
        shown.chain(refused.map(|(leader, zxid)| (leader, Conflict::Skipped(zxid))))
    }

    /// Whether the ensemble has another history than this server, which therefore serves no clients.
    pub fn has_foreign_data(&self) -> bool {
        if self.phase() == PhaseName::Broadcast {
            return false;
        }
        let foreign = self.state.known_voters().filter(|(_, info)| info.conflict().is_some());
        self.state.refused_server.is_some() || self.state.members.has_quorum(&foreign.map(|(id, _)| id).collect())
    }

    /// A voter that has committed more than the server that this one votes for.
    pub fn awaited_voter(&self) -> Option<ServerId> {
        if self.server_state() != ServerState::Looking {
            return None;
        }
        self.state.voter_with_commits_after(self.vote().zxid)
    }

    /// Acts on the lineage in a notification.
    pub(in crate::zab) fn on_lineage(
        &mut self,
        received: &ReceivedNotification,
        was_foreign: bool,
        cx: &mut StepContext<'_>,
    ) {
        let ReceivedNotification { from, notification, .. } = received;
        if self.state.is_foreign(*from) {
            // It needs this server's lineage to say why it stays out. Two servers that both look for a leader must not
            // keep answering each other.
            let is_asked = notification.state == ServerState::Looking && self.server_state() != ServerState::Looking;
            if is_asked || notification.is_inquiry() || !was_foreign {
                self.show_lineage(*from, cx);
            }
        } else if self.phase() == PhaseName::Broadcast && self.leader() == Some(*from) {
            self.state.learn_lineage_of(*from);
        } else {
            self.question_epoch_of(*from, cx);
        }
    }

    fn show_lineage(&mut self, to: ServerId, cx: &mut StepContext<'_>) {
        // An election that has not started has no vote to send.
        if !matches!(&self.role, Role::Looking(election) if election.is_waiting()) {
            self.send_vote(to, cx);
        }
    }

    /// While leading: asks the quorum, if nothing shows that the later epoch of `server` is of this history. An ensemble
    /// without transactions has nothing to protect.
    fn question_epoch_of(&mut self, server: ServerId, cx: &mut StepContext<'_>) {
        let Role::Leading(leader) = &self.role else { return };
        let Some(epoch) = leader.established() else { return };
        if self.state.history.last() == Zxid::ZERO {
            return;
        }
        let Some(info) = self.state.peers.get(&server) else { return };
        if info.relation != Relation::Unknown || info.lineage.current <= Some(epoch) || info.disproved_by.is_some() {
            return;
        }

        // A server has an epoch only after a quorum has promised it, and that quorum follows no earlier leader. So if a
        // quorum still answers a ping that is sent now, the later epoch is not of this history.
        let round = self.ask_quorum(cx.now.mono, cx.fx);
        if let Some(info) = self.state.peers.get_mut(&server) {
            info.disproved_by = Some(round);
        }
    }

    /// While leading: records the epochs that the quorum's answers have disproved, and tells the other voters.
    pub(in crate::zab) fn disprove_epochs(&mut self, cx: &mut StepContext<'_>) {
        let confirmed = self.confirmed_round();
        let mut claims = Vec::new();
        for info in self.state.peers.values_mut() {
            if info.disproved_by.is_none_or(|round| round > confirmed) {
                continue;
            }
            info.disproved_by = None;
            if let Some(epoch) = info.lineage.current {
                claims.push((epoch, info.lineage.last));
            }
        }
        if claims.is_empty() {
            return;
        }

        self.state.change_lineage(|lineage| {
            for claim in claims {
                lineage.disprove(claim);
            }
        });
        self.state.compare_lineages(cx.state_machine);
        self.broadcast_vote(cx);
    }

    /// This server has begun to serve. A snapshot doesn't show how its epochs began, so it may have to ask its leader.
    pub(in crate::zab) fn complete_lineage(&mut self, cx: &mut StepContext<'_>) {
        self.state.refused_server = None;
        let Role::Learning(learner) = &self.role else { return };
        let leader = learner.leader();
        self.state.learn_lineage_of(leader);

        let last = self.state.history.last();
        let is_missing = !self.state.lineage.epochs.contains_key(&last.epoch());
        if is_missing && last != Zxid::ZERO {
            self.request_notification(leader, cx);
        }
    }
}
