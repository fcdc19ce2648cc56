//! Sends this server's vote, and passes the votes of others to the rules of the election.

use super::{Election, NOTIFICATION_VERSION, ReceivedNotification};
use crate::effect::Effect;
use crate::id::{Epoch, ServerId};
use crate::time::Instant;
use crate::wire::notification::{Notification, ServerState, Vote};
use crate::zab::state::contact::Contact;
use crate::zab::{Peer, Role, StepContext};
use alloc::vec::Vec;

/// The most notifications kept while the log is still being written.
const MAX_EARLY_NOTIFICATIONS: usize = 100;

impl Peer {
    /// A notification has arrived, in whatever role.
    pub(in crate::zab) fn on_notification(
        &mut self,
        from: ServerId,
        notification: Notification,
        cx: &mut StepContext<'_>,
    ) {
        let is_fresh = self.freshness.on_notification(from);
        let is_taken = self.take_report(from, &notification);
        if is_taken {
            return;
        }

        let received = ReceivedNotification { from, notification, is_fresh };
        self.learn_about_peer(&received, cx);
        self.process_notification(received, cx);
        self.review_election(cx);
    }

    /// Counts a notification, keeps it for later or answers it, depending on this server's role.
    pub(super) fn process_notification(&mut self, received: ReceivedNotification, cx: &mut StepContext<'_>) {
        if self.state.is_foreign(received.from) {
            return;
        }
        let has_restarted = self.update_integrity(&received, cx);
        if has_restarted {
            return;
        }
        let has_stood_down = self.leave_split_election(&received, cx);
        if has_stood_down {
            // The new election needs this notification too.
            self.process_notification(received, cx);
            return;
        }

        match &mut self.role {
            Role::Looking(Election::Voting(_)) => {
                if self.admit(&received, cx).is_continue() {
                    self.on_vote(received.from, &received.notification, cx);
                }
            }
            Role::Looking(Election::Waiting { early, .. }) => keep_for_later(early, received),
            Role::Leading(_) | Role::Learning(_) => {
                // The answer tells a late server who leads. Only servers that are looking get one: two servers that
                // answer every notification would never stop.
                if received.notification.state == ServerState::Looking {
                    self.send_vote(received.from, cx);
                }
            }
        }
    }

    /// Sends the vote to all other voters.
    pub(in crate::zab) fn broadcast_vote(&mut self, cx: &mut StepContext<'_>) {
        for voter in self.state.members.voters() {
            if voter != self.state.config.id {
                self.send_vote(voter, cx);
            }
        }
    }

    /// Tells one server the vote, round and state of this one.
    pub(in crate::zab) fn send_vote(&mut self, to: ServerId, cx: &mut StepContext<'_>) {
        let now = cx.now.mono;
        self.note_what_is_told(to, now);

        let mut notification = self.notification(to, now);
        if let Some(round) = self.next_round_for_apache(to, now) {
            // No history has this epoch, so the receiver begins that round with its own vote.
            notification.vote = Vote { leader: self.state.config.id, epoch: Epoch(-1), ..self.state.own_vote() };
            notification.round = round;
        }
        cx.fx.push(Effect::Notify { to, notification });
    }

    /// Tells one server the position of this one.
    pub(in crate::zab) fn send_report(&self, to: ServerId, cx: &mut StepContext<'_>) {
        let contact = Contact { is_report: true, ..self.contact_with(to, cx.now.mono) };
        cx.fx.push(Effect::Notify { to, notification: self.notification_with(contact, to, cx.now.mono) });
    }

    /// Asks `to` for its current notification.
    pub(in crate::zab) fn request_notification(&self, to: ServerId, cx: &mut StepContext<'_>) {
        cx.fx.push(Effect::Notify { to, notification: self.notification(to, cx.now.mono).inquiry() });
    }

    fn notification(&self, to: ServerId, now: Instant) -> Notification {
        self.notification_with(self.contact_with(to, now), to, now)
    }

    fn notification_with(&self, contact: Contact, to: ServerId, now: Instant) -> Notification {
        // Zebu says more than Apache's server, in lines before the members. That server takes them for comments.
        let mut config = self.state.members.committed.text();
        if let Some(line) = self.open_change_line(to, now) {
            config.insert_str(0, &line);
        }
        config = contact.attach(&config);
        let mut lineage = self.lineage();
        lineage.position = self.reports.as_ref().map(|reports| reports.told);
        config = lineage.attach(&config);

        Notification {
            state: self.server_state(),
            vote: self.vote(),
            round: self.round,
            version: NOTIFICATION_VERSION,
            config,
        }
    }
}

/// Keeps a notification until the election begins: of each server only the newest one, and the newest inquiry.
fn keep_for_later(early: &mut Vec<ReceivedNotification>, received: ReceivedNotification) {
    let is_inquiry = received.notification.is_inquiry();
    early.retain(|other| other.from != received.from || other.notification.is_inquiry() != is_inquiry);
    if early.len() >= MAX_EARLY_NOTIFICATIONS {
        early.remove(0);
    }
    early.push(received);
}
