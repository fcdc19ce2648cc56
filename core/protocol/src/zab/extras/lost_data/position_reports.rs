//! Voters tell each other how far they have come, for rule 25 (`rollback.rs`).
//!
//! A server's *position* is its current epoch and its last transaction that is both committed and synced. Neither a power
//! cut nor a leader takes that from a disk. Each notification carries the position. But followers only hear each other in
//! elections, so a server that serves also sends a notification while its position moves: a *report*.
//!
//! Only a server whose driver has asked for it sends reports, and only to voters that do so too. A report is never
//! answered. It is a complete notification, because it may take the place of another one that waits to be sent.

use crate::id::{ServerId, Zxid};
use crate::lineage::{Lineage, Position};
use crate::time::Instant;
use crate::wire::notification::Notification;
use crate::zab::state::contact::Contact;
use crate::zab::{Peer, PeerState, StepContext};
use core::time::Duration;

/// The state of a server that reports its position.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(in crate::zab) struct PositionReports {
    /// The position that its notifications show.
    pub(in crate::zab) told: Position,
    /// When it compares that with its present position.
    check_at: Instant,
    /// The last commit at the previous check.
    committed: Zxid,
    /// Whether it has heard a position that the driver may not have stored.
    has_unstored: bool,
}

/// Whether a notification was only sent to tell the position of a server that serves.
#[doc(hidden)]
pub fn is_position_report(notification: &Notification) -> bool {
    let (contact, _) = Contact::detach(Lineage::skip(&notification.config));
    contact.is_some_and(|contact| contact.is_report)
}

impl PeerState {
    /// The least time between two reports. A leader pings as often, so no timer is needed.
    fn report_interval(&self) -> Duration {
        (self.config.tick / 2).max(self.config.min_notification)
    }

    /// Whether `voter` wants reports. One that has stopped says so again when it starts.
    fn listens_to_reports(&self, voter: ServerId) -> bool {
        let Some(info) = self.peers.get(&voter) else { return false };
        info.lineage.position.is_some() && info.conflict().is_none() && info.heard_at.is_some()
    }
}

impl Peer {
    /// The driver wants this server to report its position.
    pub(crate) fn enable_position_reports(&mut self) {
        self.reports.get_or_insert_default();
    }

    /// This server has begun to serve. It may have just sent an inquiry, which a report must not replace.
    pub(in crate::zab) fn postpone_report(&mut self, now: Instant) {
        if let Some(reports) = &mut self.reports {
            reports.check_at = now + self.state.report_interval();
        }
    }

    /// Tells the other voters this server's position, if it has moved and a report is due.
    pub(in crate::zab) fn report_position(&mut self, cx: &mut StepContext<'_>) {
        let is_due = self.reports.as_ref().is_some_and(|reports| reports.check_at <= cx.now.mono);
        if !is_due || !self.is_established() {
            return;
        }
        self.postpone_report(cx.now.mono);
        self.store_positions_at_rest();

        // A server that runs alone may go back to an earlier epoch: see `Lineage::undo_time_alone`.
        let voters = self.state.members.voters();
        if !self.state.is_voter() || voters.len() == 1 {
            return;
        }

        let zxid = self.state.history.committed().min(self.state.durable());
        let position = Position { epoch: self.state.current, zxid };
        let Some(reports) = &mut self.reports else { return };
        if position <= reports.told {
            return;
        }
        reports.told = position;

        for voter in voters {
            if self.state.listens_to_reports(voter) {
                self.send_report(voter, cx);
            }
        }
    }

    /// A driver stores the lineage every few seconds while there are commits. The last reports come after those.
    fn store_positions_at_rest(&mut self) {
        let Some(reports) = &mut self.reports else { return };
        let committed = self.state.history.committed();
        if reports.has_unstored && reports.committed == committed {
            reports.has_unstored = false;
            self.state.lineage_version += 1;
        }
        reports.committed = committed;
    }

    /// Takes the position out of a report, if that is all that this server needs. Returns whether it is.
    ///
    /// To compare the lineages of two servers that serve would show nothing new, and delay their clients.
    pub(in crate::zab) fn take_report(&mut self, from: ServerId, notification: &Notification) -> bool {
        if !self.is_established() || !self.state.listens_to_reports(from) || !is_position_report(notification) {
            return false;
        }
        if let (Some(theirs), _) = Lineage::detach(&notification.config) {
            self.record_position(from, &theirs);
        }
        true
    }

    /// Remembers the position in the last notification of `server`.
    pub(in crate::zab) fn record_position_of(&mut self, server: ServerId) {
        let Some(info) = self.state.peers.get(&server) else { return };
        if info.lineage.position.is_some() && info.conflict().is_none() {
            self.record_position(server, &info.lineage.clone());
        }
    }

    fn record_position(&mut self, server: ServerId, theirs: &Lineage) {
        let (Some((_, disk)), Some(position)) = (theirs.identity.own, theirs.position) else { return };
        // It has not served since its start.
        if position == Position::default() || !self.state.members.is_voter(server) {
            return;
        }

        let is_news = self.state.lineage.identity.see(server, disk, position);
        if is_news && let Some(reports) = &mut self.reports {
            reports.has_unstored = true;
        }
    }
}
