//! Lets empty servers vote for the only copy of the data: that of a former standalone server, or a restored backup.
//!
//! An empty server has no vote once it knows that a history exists, because it may have lost a part of that history
//! (`mod.rs`). Then one server could never grow to three. It gets its vote back if it can have lost nothing:
//!
//! * The other server has always been the only voter. So no quorum of this history has included the empty server, and
//!   the other server has everything that was committed.
//! * Or the other server's history ends in a time when it was alone, or with a restore, and every voter says that it has
//!   no more. If one disk is lost, a committed transaction is still on another one. This covers a growth that was
//!   interrupted, and a former member that was started alone while the others went on.

use super::{EMPTY_WITH_VOTE, EMPTY_WITHOUT_VOTE};
use crate::id::{Epoch, Zxid};
use crate::lineage::{Lineage, Relation};
use crate::protocol_event::StandDown;
use crate::wire::notification::ServerState;
use crate::zab::{Peer, PeerState, Role, StepContext};

impl PeerState {
    /// The epoch of the history, as votes and promises give it. Epochs without data don't count against the only copy.
    pub(in crate::zab) fn claimed_epoch(&self) -> Epoch {
        if self.only_copy.is_some() && self.history.last() == Zxid::ZERO { Epoch(0) } else { self.current }
    }

    /// Whether this server has no transaction, except for those of a first copy that was interrupted.
    fn is_new(&self) -> bool {
        let is_empty = self.history.last() == Zxid::ZERO || self.integrity.is_lost();
        is_empty && !self.recovering && self.lost_history.is_none() && self.is_voter()
    }

    /// The end of the only copy of the data, if a voter has one and waits for votes.
    fn find_only_copy(&self) -> Option<Zxid> {
        let have_all_answered = self.have_all_voters_answered();

        for (_, info) in self.known_voters() {
            let copy = &info.lineage;
            let waits_for_votes = info.is_fresh && info.state == ServerState::Looking && info.list.is_none();
            if !waits_for_votes || !copy.ends_alone() {
                continue;
            }

            // If it has ever had company, another voter may have gone on without it. Only that voter can say so.
            let was_always_alone = copy.led_alone.is_some() && !copy.identity.was_replicated;
            if (was_always_alone || have_all_answered) && self.contains_all(copy) {
                return Some(copy.last);
            }
        }
        None
    }

    /// Whether each other voter has shown how far its history goes. One with a leader and data may still add to it.
    fn have_all_voters_answered(&self) -> bool {
        let answered = self.known_voters().filter(|(_, info)| {
            info.is_fresh && (info.state == ServerState::Looking || info.lineage.last == Zxid::ZERO)
        });
        answered.count() + 1 == self.members.voters().len()
    }

    /// Whether the copy that ends at `last` is still there, and no voter has more.
    fn is_still_only_copy(&self, last: Zxid) -> bool {
        self.known_voters().any(|(_, info)| info.lineage.last == last && self.contains_all(&info.lineage))
    }

    /// Whether no voter is known to have a transaction that `copy` lacks.
    fn contains_all(&self, copy: &Lineage) -> bool {
        let mut with_data = self.known_voters().map(|(_, info)| &info.lineage).filter(|other| other.last > Zxid::ZERO);
        with_data.all(|other| other.last <= copy.last && !matches!(copy.relation_to(other), Relation::Foreign(_)))
    }
}

impl Peer {
    /// Whether this server would be elected if all other voters were empty.
    pub fn can_lead_empty_servers(&self) -> bool {
        self.lineage().ends_alone()
    }

    /// Gives a new server a vote for the only copy of the data, or takes it away if there is more data after all.
    pub(in crate::zab) fn support_only_copy(&mut self, cx: &mut StepContext<'_>) {
        let is_looking = matches!(self.role, Role::Looking(_));
        if let Some(last) = self.state.only_copy {
            if !is_looking || self.state.is_still_only_copy(last) {
                return;
            }
            self.state.only_copy = None;
            self.state.integrity = EMPTY_WITHOUT_VOTE;
        }

        if !self.state.is_new() {
            return;
        }
        let Some(last) = self.state.find_only_copy() else { return };
        self.state.only_copy = Some(last);
        self.state.integrity = EMPTY_WITH_VOTE;
        self.state.recovered_at = None;

        // Suppose that the empty servers were started first, and have elected one of themselves. They have no transaction
        // yet, so they lose nothing when they leave it.
        if !is_looking {
            self.stand_down(StandDown::OtherLeader, cx);
        }
    }
}
