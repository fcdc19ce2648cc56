//! What the other servers have said about their data and their member lists, in their last notifications.
//!
//! Zab assumes that all servers have one history and one configuration. Operators can break both. The rules for that
//! are in `foreign_data/`, `lost_data/` and `members/`.

use super::members::future_member::open_change_in;
use crate::id::ServerId;
use crate::lineage::{Lineage, Relation};
use crate::time::Instant;
use crate::wire::notification::{Notification, ServerState};
use crate::zab::election::ReceivedNotification;
use crate::zab::state::contact::Contact;
use crate::zab::state::peer_info::{PeerInfo, SeenRound};
use crate::zab::{Peer, PeerState, StepContext};
use alloc::boxed::Box;

impl PeerState {
    /// The other voters that have sent a notification.
    pub(in crate::zab) fn known_voters(&self) -> impl Iterator<Item = (ServerId, &PeerInfo)> {
        self.peers.iter().map(|(id, info)| (*id, info)).filter(|(id, _)| self.members.is_voter(*id))
    }

    /// Whether a voter can't read contacts, like Apache's server.
    pub(in crate::zab) fn is_mixed(&self) -> bool {
        self.known_voters().any(|(_, info)| info.contact.is_none())
    }

    /// What is known about the sender after this notification.
    pub(super) fn describe_peer(&self, received: &ReceivedNotification, now: Instant) -> PeerInfo {
        let ReceivedNotification { from, notification, is_fresh } = received;
        let before = self.peers.get(from);
        let (lineage, config) = Lineage::detach(&notification.config);
        let (contact, config) = Contact::detach(config);
        let lineage = lineage.unwrap_or_else(|| lineage_in_vote(*from, notification, before));

        let mut info = PeerInfo {
            state: notification.state,
            relation: before.map_or(Relation::Unknown, |before| before.relation),
            skipped: self.skipped_by_old_file(*from, config, &lineage),
            list: self.other_list(config),
            next: open_change_in(config).map(Box::new),
            is_fresh: *is_fresh,
            looking_until: self.looking_until(notification, contact, before, now),
            disproved_by: None,
            lineage,
            heard_at: Some(now),
            excused_at: before.and_then(|before| before.excused_at),
            contact,
            apache_round: None,
            vote: Some(notification.vote),
        };

        // An inquiry has no vote, and says "looking" in every state. So what was known before still holds.
        if notification.is_inquiry() {
            info.vote = before.and_then(|before| before.vote);
            info.state = before.map_or(notification.state, |before| before.state);
        }
        // The pings only disprove the lineage that they were sent for.
        if let Some(before) = before
            && before.lineage == info.lineage
        {
            info.disproved_by = before.disproved_by;
        }
        // A server that can't say whether it is busy gets the benefit of the doubt.
        if contact.is_none_or(|contact| contact.is_busy) {
            info.excused_at = info.heard_at;
        }

        let is_apache = contact.is_none() && !info.lineage.has_disk_id();
        if is_apache && is_voting(notification) {
            info.apache_round = match before.and_then(|before| before.apache_round) {
                Some(seen) if seen.number == notification.round => Some(seen),
                Some(_) | None => Some(SeenRound { number: notification.round, since: now }),
            };
        }
        info
    }

    /// Until when the sender of a notification counts as taking part in the election.
    fn looking_until(
        &self,
        notification: &Notification,
        contact: Option<Contact>,
        before: Option<&PeerInfo>,
        now: Instant,
    ) -> Option<Instant> {
        // A server with contacts repeats its vote often, so its silence means something sooner.
        let sends_contacts = contact.is_some();
        if is_voting(notification) {
            let limit = if sends_contacts { self.config.silence_limit() } else { self.config.init_time() };
            return Some(now + limit);
        }

        // An inquiry changes nothing. And a server that has just chosen a leader may be back in a moment, since that
        // leader may not have won the election yet.
        if notification.is_inquiry() || sends_contacts {
            return before?.looking_until;
        }
        None
    }
}

/// Whether a notification is the vote of a server that looks for a leader.
fn is_voting(notification: &Notification) -> bool {
    notification.state == ServerState::Looking && !notification.is_inquiry()
}

/// What a server without a lineage shows of its history.
fn lineage_in_vote(from: ServerId, notification: &Notification, before: Option<&PeerInfo>) -> Lineage {
    let vote = notification.vote;

    // Only its vote for itself is exact.
    if is_voting(notification) && vote.leader == from {
        return Lineage::of_vote(Some(vote.epoch), vote.zxid);
    }
    // It may try to follow a leader whose epoch is below its own.
    if !is_voting(notification)
        && let Some(before) = before
        && before.lineage.current >= Some(vote.epoch)
    {
        return before.lineage.clone();
    }
    // It has no more than the server that it votes for.
    Lineage::of_vote(None, vote.zxid)
}

impl Peer {
    /// Records what a notification says about its sender, and acts on it. This comes before its vote is counted.
    pub(in crate::zab) fn learn_about_peer(&mut self, received: &ReceivedNotification, cx: &mut StepContext<'_>) {
        let from = received.from;
        if from == self.state.config.id {
            return;
        }

        let was_foreign = self.state.is_foreign(from);
        let progress = self.progress_of(from, cx.now.mono);
        let info = self.state.describe_peer(received, cx.now.mono);
        self.state.peers.insert(from, info);

        self.support_only_copy(cx);
        self.state.compare_lineages(cx.state_machine);
        self.state.record_disk_of(from);
        self.record_position_of(from);
        self.on_lineage(received, was_foreign, cx);
        self.notice_growth(received, cx);
        self.on_member_list(received, cx);
        self.restart_outdated_election(cx);
        self.wait_for_newcomer(from, progress, cx.now.mono);
    }
}
