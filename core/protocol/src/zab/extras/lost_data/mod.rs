//! What a server may do when its disk has lost data. Quorums are only safe among servers that still have what they
//! promised and acknowledged. A server that has lost part of it must not vote as if that had never existed.
//!
//! ```text
//!  Empty ──learns that a history exists──► Lost ──in sync with a leader established without it──► Intact
//!    │                                      │
//!    └──elected among empty servers         └──no server has a history──► Damaged ──copies a leader's state──► Intact
//!                      └──► Intact
//! ```
//!
//! Why this is safe: every committed transaction is on a quorum of servers that still had their data then. A leader needs
//! a quorum of servers that still have their data, and the two quorums share a server. A server that has lost data counts
//! again once everything that the established leader has is durable on its disk. That includes everything that it can have
//! acknowledged before.
//!
//! The leader must be established *now*. A deposed leader that has not noticed it must not get this server's
//! acknowledgements: a later leader's quorum may have relied on promises that this server has lost. The proof is a quorum
//! S of the current members, including the leader. All of S say, after this server started, that they are established in
//! the leader's epoch e. If a later leader had been established before that, in epoch e' > e, a quorum of the members
//! would have promised e', and one server of S with it. But a server that has promised e' is no longer established in e.
//!
//! While a reconfiguration is open, S has to be a quorum of the committed configuration C alone:
//! * If the reconfiguration was not committed before a later leader was elected, that leader's quorum was one of C too. If
//!   it was committed, then by a leader of an epoch up to e, and a quorum of C has it in its logs.
//! * If this server's C is out of date, it learns that before it counts anything: notifications carry the sender's
//!   committed configuration, and a newer one restarts the election. The leader is in S, so C is not older than what the
//!   leader has committed. If another leader has committed a newer configuration since, a quorum of C had to promise that
//!   leader's epoch first, and it shares a server with S.
//!
//! None of this may rely on an old notification. What a server said before this one started may have changed since, with
//! this server's help. Only notifications that were certainly written later count (`freshness.rs`).
//!
//! A server that has lost everything gets its vote back at once if no other server has a transaction. That is the state of
//! an ensemble that was stopped during its first start.
//! It still can't be elected, so the leader is a server that knows its promises. If such servers are no quorum,
//! they are all servers that have promised the highest epoch ever agreed on, except the one that lost its disk. Otherwise
//! one of them is in the leader's quorum and reports that epoch. In both cases the leader's next epoch is a new one.

pub(in crate::zab) mod freshness;
mod growth;
mod needed_voter;
pub(in crate::zab) mod position_reports;
mod rollback;

use crate::config::BrokenRule;
use crate::disk_integrity::DiskIntegrity;
use crate::effect::{Effects, Record};
use crate::id::{Epoch, ServerId, Zxid};
use crate::protocol_event::ProtocolEvent;
use crate::wire::notification::{Notification, ServerState, Vote};
use crate::zab::election::{Election, ReceivedNotification};
use crate::zab::state::peer_info::PeerInfo;
use crate::zab::{Peer, PeerState, Role, StepContext};

/// The disk has no transaction, and other servers have a history to which it may have belonged.
const EMPTY_WITHOUT_VOTE: DiskIntegrity = DiskIntegrity::Lost { known: Zxid::ZERO };

/// The disk has no transaction, but this server knows that its vote can't lose a commit. Like a server with a damaged
/// log, it votes for others, and can't be elected. (`DiskIntegrity` is a stored format, and has no variant for this.)
const EMPTY_WITH_VOTE: DiskIntegrity = DiskIntegrity::Damaged { last: Zxid::ZERO };

impl PeerState {
    /// Whether a notification shows a history to which this empty server may have belonged.
    fn proves_history(&self, from: ServerId, notification: &Notification) -> bool {
        let Vote { epoch, zxid, .. } = notification.vote;
        if zxid > Zxid::ZERO {
            return true;
        }

        // An epoch without transactions is no history: the founders of a new ensemble have one before all have started.
        // But if the sender has known this server with another disk, that disk may have had what the sender lacks.
        if let Some(PeerInfo { lineage: theirs, .. }) = self.peers.get(&from)
            && theirs.identity.own.is_some()
        {
            let was_member = epoch > Epoch(0) && theirs.identity.knew_earlier_disk_of(&self.lineage.identity);
            return was_member || theirs.last > Zxid::ZERO;
        }

        // Apache's server doesn't say which disks it has known.
        epoch > Epoch(0)
    }

    /// Whether this server counts for a quorum.
    pub(in crate::zab) fn has_vote(&self) -> bool {
        self.is_voter() && !self.integrity.is_lost()
    }

    /// Whether other servers may take over this server's history.
    pub(in crate::zab) fn has_complete_history(&self) -> bool {
        matches!(self.integrity, DiskIntegrity::Intact | DiskIntegrity::Empty)
    }

    /// The end of the history, readable or not, as votes and promises give it.
    pub(in crate::zab) fn claimed_last(&self) -> Zxid {
        match self.integrity {
            DiskIntegrity::Damaged { last } => last.max(self.history.last()),
            DiskIntegrity::Intact | DiskIntegrity::Empty | DiskIntegrity::Lost { .. } => self.history.last(),
        }
    }

    /// Ends the recovery once the copied history and its epoch are durable. After a restart the server would find both on
    /// its disk, so nothing is lost any more, even if the role in which it copied them has ended since.
    pub(in crate::zab) fn check_recovery(&mut self, fx: &mut Effects) {
        if self.recovered_at.is_some_and(|lsn| self.synced >= lsn) {
            self.recovered_at = None;
            self.mark_intact(fx);
        }
    }

    /// Everything that the established leader has is durable here.
    pub(in crate::zab) fn mark_intact(&mut self, fx: &mut Effects) {
        self.only_copy = None;
        self.lost_history = None;
        self.lineage.before_loss = None;
        let was = self.integrity;
        self.integrity = DiskIntegrity::Intact;

        if self.recovering {
            self.recovering = false;
            fx.report(|| ProtocolEvent::IntegrityRestored { was });
        }
    }

    /// Removes the mark that the disk has lost data. To be stored after the epoch of the copied history.
    pub(in crate::zab) fn store_recovery(&mut self, fx: &mut Effects) {
        if self.recovering {
            self.recovered_at = Some(self.store(Record::DiskIntact, fx));
        }
    }
}

impl Peer {
    /// Whether this server knows that its disk lacks data: it has lost some, or it has none while others do.
    pub fn lacks_data(&self) -> bool {
        let others_have_data = self.state.peers.values().any(|info| info.lineage.last > Zxid::ZERO);
        !self.state.has_complete_history() || (self.state.history.last() == Zxid::ZERO && others_have_data)
    }

    /// An empty server learns from a notification that a history exists, or that no server has one. Returns true if the
    /// election was restarted.
    pub(in crate::zab) fn update_integrity(
        &mut self,
        received: &ReceivedNotification,
        cx: &mut StepContext<'_>,
    ) -> bool {
        let ReceivedNotification { from, notification, is_fresh } = received;
        let Role::Looking(Election::Voting(voting)) = &mut self.role else { return false };
        if self.state.breaks(BrokenRule::IgnoreEpoch) || !self.state.is_voter() {
            return false;
        }
        let me = self.state.config.id;

        // So this is not the first start of the ensemble, and this disk may have been emptied.
        if self.state.integrity == DiskIntegrity::Empty && self.state.proves_history(*from, notification) {
            self.state.integrity = EMPTY_WITHOUT_VOTE;
            voting.reset_vote(me, self.state.own_vote());
        }

        let has_lost_all = self.state.integrity == EMPTY_WITHOUT_VOTE && self.state.history.last() == Zxid::ZERO;
        if !has_lost_all || notification.is_inquiry() {
            return false;
        }

        // A vote for another server proves as much as a vote for itself, since nobody votes for a server that has less.
        let is_empty = *is_fresh && notification.state == ServerState::Looking && notification.vote.zxid <= Zxid::ZERO;
        voting.set_without_history(*from, is_empty && self.state.members.is_voter(*from));
        let knows_promises = notification.vote.leader != ServerId::NONE || notification.vote.epoch > Epoch(0);
        self.freshness.set_knows_promises(*from, knows_promises);

        // If one disk is lost, every commit is still on the disk of another voter. So all of them must have answered.
        let others = self.state.members.voters().into_iter().filter(|voter| *voter != me);
        if !voting.are_without_history(others) {
            return false;
        }

        // This server may have promised an epoch that it has forgotten. So it leaves the election to those that know their
        // promises, if they are a quorum. But with a promise on its disk, it was not emptied. Or it has since made that
        // promise to an established leader, which shows that no later epoch was agreed on before.
        let is_needed = !self.state.members.has_quorum(self.freshness.knowing_promises());
        if !is_needed && self.state.accepted == Epoch(0) {
            return false;
        }

        self.state.integrity = EMPTY_WITH_VOTE;
        self.restart_election(cx);
        true
    }
}
