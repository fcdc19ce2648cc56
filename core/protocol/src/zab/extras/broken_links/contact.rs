//! Rule 9: each notification says how its sender stands to its receiver.
//!
//! A vote alone doesn't show whether the candidate can lead. It may have been relayed, or come from a server that
//! receives nothing. So a line before the configuration adds what only the sender knows:
//!
//! ```text
//! #zebu.contact hears=1 backs=1 quorum=0 busy=1
//! ```
//!
//! Apache's server and older versions take the line for a comment, and send none. Their votes have to tell instead.
//! Safety depends on none of this.

use crate::collections::BTreeSet;
use crate::config::Config;
use crate::id::ServerId;
use crate::time::Instant;
use crate::wire::notification::{ServerState, Vote};
use crate::zab::election::Election;
use crate::zab::state::contact::Contact;
use crate::zab::state::peer_info::PeerInfo;
use crate::zab::{Peer, PeerState, Role, StepContext};
use alloc::vec::Vec;
use core::time::Duration;

/// What a server was last told, besides the vote. A change is worth a notification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(in crate::zab) struct Told {
    state: ServerState,
    is_established: bool,
    contact: Contact,
}

impl Config {
    /// The longest pause between two notifications of a server that waits for others. Apache's server begins its final
    /// wait again with each one, so they must leave it some gaps.
    pub(in crate::zab) fn heartbeat(&self) -> Duration {
        (self.sync_time() / 4).max(self.min_notification * 4)
    }

    /// After this much silence, a server no longer counts as heard. One more heartbeat still fits into `syncLimit`.
    pub(in crate::zab) fn silence_limit(&self) -> Duration {
        self.heartbeat() * 5 / 2
    }
}

impl PeerInfo {
    /// Whether it has sent a notification lately.
    pub(in crate::zab) fn is_recent(&self, config: &Config, now: Instant) -> bool {
        self.heard_at.is_some_and(|at| now.since(at) < config.silence_limit())
    }

    /// Whether it hears this server. A server that doesn't say gets the benefit of the doubt.
    pub(in crate::zab) fn hears_me(&self) -> bool {
        self.contact.is_none_or(|contact| contact.hears)
    }

    /// Whether a quorum backs it, if it says so.
    pub(in crate::zab) fn has_quorum(&self) -> Option<bool> {
        self.contact?.has_quorum
    }

    /// The vote with which it would be elected, if it is `server`.
    pub(in crate::zab) fn candidacy(&self, server: ServerId) -> Option<Vote> {
        if let Some(epoch) = self.lineage.current {
            return Some(Vote { epoch, zxid: self.lineage.last, leader: server });
        }
        // Apache's server only shows it while it votes for itself.
        self.vote.filter(|vote| vote.leader == server)
    }
}

impl PeerState {
    /// What `server` has said, if that was lately and its data is of this ensemble.
    pub(in crate::zab) fn heard(&self, server: ServerId, now: Instant) -> Option<&PeerInfo> {
        self.peers.get(&server).filter(|info| info.is_recent(&self.config, now) && info.conflict().is_none())
    }

    /// The servers that were heard lately.
    pub(in crate::zab) fn all_heard(&self, now: Instant) -> impl Iterator<Item = (ServerId, &PeerInfo)> {
        self.peers.keys().filter_map(move |server| Some((*server, self.heard(*server, now)?)))
    }

    /// The servers that were heard lately, and that hear this one.
    ///
    /// A connection that works one way passes a few notifications and then stalls. The last of them would count until
    /// the silence is noticed.
    pub(in crate::zab) fn all_in_contact(&self, now: Instant) -> impl Iterator<Item = (ServerId, &PeerInfo)> {
        self.all_heard(now).filter(|(_, info)| info.hears_me())
    }

    /// When the next server stops counting as heard.
    pub(in crate::zab) fn next_silence(&self) -> Option<Instant> {
        let oldest = self.peers.values().filter_map(|info| info.heard_at).min()?;
        Some(oldest + self.config.silence_limit())
    }

    /// Whether a peer follows this server or is free to.
    pub(in crate::zab) fn is_backed_by(&self, info: &PeerInfo) -> bool {
        if let Some(contact) = info.contact {
            return contact.backs;
        }

        // It sends no contact, so its vote has to tell.
        let Some(vote) = info.vote else { return false };
        // A vote for nobody means that it can't vote. Only Apache's server begins that way as a future member.
        if vote.leader == ServerId::NONE && info.apache_round.is_none() {
            return false;
        }
        if vote.leader == self.config.id {
            return true;
        }
        // It would adopt a better vote.
        info.state == ServerState::Looking && self.is_better_vote(&self.own_vote(), &vote)
    }

    /// Whether this server may lead, and a quorum backs it.
    pub(in crate::zab) fn is_backed_by_quorum(&self, now: Instant) -> bool {
        let backers = self.all_in_contact(now).filter(|(_, info)| self.is_backed_by(info)).map(|(server, _)| server);
        let backers: BTreeSet<_> = backers.chain([self.config.id]).collect();
        self.elects(&self.own_vote(), &backers)
    }

    /// Whether this server could help to establish the candidate of `vote`: it must have no less, whatever its id.
    pub(in crate::zab) fn could_follow(&self, vote: &Vote) -> bool {
        let own = Vote { leader: vote.leader, ..self.own_vote() };
        !self.integrity.is_lost()
            && self.members.may_lead(vote.leader)
            && !self.is_better_vote(&own, vote)
            && !self.is_unlisted(vote.leader)
            && self.voter_with_commits_after(vote.zxid).is_none()
    }
}

impl Peer {
    /// How this server stands to `server`.
    pub(in crate::zab) fn contact_with(&self, server: ServerId, now: Instant) -> Contact {
        let mut contact = Contact {
            hears: self.state.heard(server, now).is_some(),
            backs: false,
            has_quorum: Some(false),
            is_busy: false,
            is_lost: self.state.integrity.is_lost(),
            data: self.room().map(|room| room.data),
            is_short: self.room().is_some_and(|room| room.shortage().is_some()),
            is_report: false,
            takes_claims: self.state.config.service.keep_clients,
        };

        match &self.role {
            Role::Looking(Election::Waiting { .. }) => {}
            Role::Looking(Election::Voting(_)) => {
                contact.backs = self.backs(server, now);
                contact.has_quorum = self.claimed_quorum(now);
            }
            Role::Learning(learner) => {
                contact.backs = learner.leader() == server;
                contact.is_busy = contact.backs && learner.connection().is_some();
            }
            Role::Leading(leader) => {
                contact.has_quorum = Some(true);
                contact.is_busy = leader.keeps_waiting(server);
            }
        }
        contact
    }

    /// What this server says about its backers while it looks for a leader.
    pub(in crate::zab) fn claimed_quorum(&self, now: Instant) -> Option<bool> {
        // At the start of an election, the others' notifications are still on their way. A "no" would be premature.
        if !self.doubts.has_waited && self.state.own_vote().leader != ServerId::NONE {
            return None;
        }
        Some(self.state.is_backed_by_quorum(now))
    }

    /// A vote is about to be sent to `server`. Only changes after this are news to it.
    pub(in crate::zab) fn note_what_is_told(&mut self, server: ServerId, now: Instant) {
        let told = self.news_for(server, now);
        self.doubts.told.insert(server, told);
    }

    fn news_for(&self, server: ServerId, now: Instant) -> Told {
        Told {
            state: self.server_state(),
            is_established: self.is_established(),
            // Another size of the data is no news.
            contact: Contact { data: None, ..self.contact_with(server, now) },
        }
    }

    /// Rule 16: the round that Apache's server should begin. It only learns of one from a vote that names a voter.
    pub(in crate::zab) fn next_round_for_apache(&self, server: ServerId, now: Instant) -> Option<i64> {
        let Role::Looking(Election::Voting(voting)) = &self.role else { return None };
        let info = self.state.heard(server, now)?;
        let round = info.apache_round?;
        if !self.state.is_voter() || !self.state.members.is_voter(server) {
            return None;
        }
        // The proposal has the same effect.
        if self.round > round.number && voting.proposal.leader != ServerId::NONE {
            return None;
        }
        let next_round = round.number.saturating_add(1);

        // Suppose that it has adopted this server's vote, which is withdrawn now. Only a new round makes it give that up.
        if voting.own.leader == ServerId::NONE && info.vote?.leader == self.state.config.id {
            return Some(next_round);
        }

        // Suppose that it has lost its connections to other peers. It calls them again in a new round, or after a
        // silence. This server's repeated votes prevent that silence.
        let is_stalled = voting.stalls_at.is_none() && voting.finalize_at.is_none();
        if is_stalled && now.since(round.since) >= self.state.config.init_time() {
            return Some(next_round);
        }
        None
    }

    /// Sends what has changed to the servers that wait for it. In an election that goes well, nobody does.
    pub(in crate::zab) fn send_news(&mut self, cx: &mut StepContext<'_>) {
        if matches!(self.role, Role::Looking(Election::Waiting { .. })) {
            self.withdraw_if_disk_hangs(cx);
            return;
        }

        let now = cx.now.mono;
        let mut outdated = Vec::new();
        for (server, info) in self.state.all_heard(now) {
            if self.waits_for_news(info) && self.doubts.told.get(&server) != Some(&self.news_for(server, now)) {
                outdated.push(server);
            }
        }

        for server in outdated {
            self.send_vote(server, cx);
        }
    }

    /// Whether a peer may act on this server's contact.
    fn waits_for_news(&self, info: &PeerInfo) -> bool {
        // It can't read one.
        if info.contact.is_none() {
            return false;
        }

        let is_stalled_here = self.doubts.has_waited && matches!(self.role, Role::Looking(_));
        match info.state {
            // A server only speaks about its quorum when it has waited too.
            ServerState::Looking => self.doubts.has_waited || info.has_quorum().is_some(),
            ServerState::Leading => is_stalled_here,
            ServerState::Following => is_stalled_here && self.state.is_backed_by(info),
            ServerState::Observing => false,
        }
    }

    /// Sends a vote for nobody if this server has stood down, and has waited long for its disk.
    fn withdraw_if_disk_hangs(&mut self, cx: &mut StepContext<'_>) {
        let Some(stood_down_at) = self.doubts.stood_down_at else { return };
        if self.state.is_all_synced() || cx.now.mono < stood_down_at + self.state.config.min_notification {
            return;
        }
        self.doubts.stood_down_at = None;

        // It has no vote to send before its disk is done. But each new connection repeats its last notification, which
        // may say that it leads.
        self.final_vote = Vote { leader: ServerId::NONE, zxid: self.state.history.last(), epoch: self.state.current };

        // A server that is no voter here may wait for this one too.
        let mut others = self.state.members.voters();
        others.extend(self.state.peers.keys());
        others.remove(&self.state.config.id);
        for server in others {
            self.send_vote(server, cx);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_contact_is_read_as_it_was_written() {
        for has_quorum in [None, Some(false), Some(true)] {
            let (is_busy, is_lost) = (has_quorum.is_some(), has_quorum == Some(false));
            let data = has_quorum.map(|_| crate::space::DataSize::new(5000, 7));
            let contact = Contact {
                hears: true,
                backs: has_quorum.is_none(),
                has_quorum,
                is_busy,
                is_lost,
                data,
                is_short: is_lost,
                is_report: is_busy,
                takes_claims: is_lost,
            };
            assert_eq!(Contact::detach(&contact.attach("version=0")), (Some(contact), "version=0"));
        }
        assert_eq!(Contact::detach("version=0"), (None, "version=0"));

        let later = Contact::detach("#zebu.contact more=7 backs=1\n").0;
        assert_eq!(later, Some(Contact { backs: true, ..Contact::default() }));
    }
}
