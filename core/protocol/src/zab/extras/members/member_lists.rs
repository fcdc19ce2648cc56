//! Servers whose member lists differ, while an ensemble grows or shrinks by rolling restart.
//!
//! Two of three voters and three of five need not have a server in common, so each list could have its own leader. Every
//! notification contains the sender's list. If that lacks some of this server's voters, it is a *shorter list*:
//!
//! * An election needs a server from each quorum of the shorter list. That server has what such a quorum committed.
//! * If the servers with the shorter list are a quorum of it, a commit needs one of them too.
//! * While a server with the shorter list looks for a leader, only voters of that list lead. It can't follow others.
//!   Apache's server may lead anyway, since it would not withdraw.
//!
//! A server may join a leader that is established by the leader's own list, since joining elects nobody.
//!
//! All this depends on having heard of the other list. Only a reconfiguration is safe in every partition.

use crate::collections::BTreeSet;
use crate::config::Ensemble;
use crate::id::{ServerId, Zxid};
use crate::lineage::Relation;
use crate::protocol_event::StandDown;
use crate::time::Instant;
use crate::zab::election::ReceivedNotification;
use crate::zab::state::peer_info::PeerInfo;
use crate::zab::{Peer, PeerState, Role, StepContext};

/// Whether each quorum of `list` contains one of `servers`.
fn overlaps_quorums(list: &Ensemble, servers: &BTreeSet<ServerId>) -> bool {
    let others = list.voters().filter(|voter| !servers.contains(voter)).collect();
    !list.has_quorum(&others)
}

impl PeerState {
    /// The configuration in a notification, if it has other voters. With reconfiguration, its version decides instead.
    pub(in crate::zab) fn other_list(&self, text: &str) -> Option<Ensemble> {
        if self.config.reconfig.is_enabled() {
            return None;
        }
        Ensemble::parse(text).ok().filter(|list| !list.voters().eq(self.members.committed.voters()))
    }

    /// The servers with a shorter list, each with that list.
    fn shorter_lists(&self) -> impl Iterator<Item = (ServerId, &PeerInfo, &Ensemble)> {
        let lists = self.peers.iter().filter_map(|(id, info)| Some((*id, info, info.list.as_ref()?)));
        lists.filter(|(id, info, list)| self.is_shorter_list(*id, info, list))
    }

    fn is_shorter_list(&self, server: ServerId, info: &PeerInfo, list: &Ensemble) -> bool {
        let voters = self.members.voters();
        if !voters.contains(&server) || !list.is_voter(server) {
            return false;
        }
        // The list of a server without data, or one with too few of these voters, is a mistake that must not stop the
        // ensemble.
        if !self.has_same_data(info) || !list.has_quorum(&voters) {
            return false;
        }
        // So is that of an old copy from before the growth, which elects nobody any more.
        if self.lineage.identity.has_outgrown(&info.lineage.identity) {
            return false;
        }
        voters.iter().any(|voter| !list.is_voter(*voter))
    }

    fn has_same_data(&self, info: &PeerInfo) -> bool {
        let own = self.history.last();
        let is_empty = info.lineage.current.is_some() && info.lineage.last == Zxid::ZERO && own != Zxid::ZERO;
        info.conflict().is_none() && !is_empty
    }

    /// The shorter lists whose servers could elect a leader among themselves.
    fn lists_with_quorum(&self) -> impl Iterator<Item = &Ensemble> {
        self.shorter_lists().map(|(_, _, list)| list).filter(|list| list.has_quorum(&self.servers_with_list(list)))
    }

    fn servers_with_list(&self, list: &Ensemble) -> BTreeSet<ServerId> {
        let has_it = |info: &PeerInfo| info.list.as_ref().is_some_and(|theirs| theirs.voters().eq(list.voters()));
        self.peers.iter().filter(|(_, info)| has_it(info)).map(|(id, _)| *id).collect()
    }

    /// Whether `servers` include one that knows the commits under each shorter list.
    pub(in crate::zab) fn covers_shorter_lists(&self, servers: &BTreeSet<ServerId>) -> bool {
        self.shorter_lists().all(|(_, _, list)| overlaps_quorums(list, servers))
    }

    /// Whether no leader with a shorter list can be elected without one of `servers`.
    pub(in crate::zab) fn excludes_other_leaders(&self, servers: &BTreeSet<ServerId>) -> bool {
        self.lists_with_quorum().all(|list| overlaps_quorums(list, servers))
    }

    /// Whether `server` has sent a notification, and has other voters or is not listed here.
    pub(in crate::zab) fn has_other_list(&self, server: ServerId) -> bool {
        self.peers.get(&server).is_some_and(|info| info.list.is_some() || self.members.member(server).is_none())
    }

    /// The voters that were last seen with other voters than this server has.
    pub(in crate::zab) fn voters_with_other_lists(&self) -> impl Iterator<Item = &PeerInfo> {
        self.known_voters().map(|(_, info)| info).filter(|info| info.list.is_some())
    }

    /// Whether the others should elect a successor for this leader, whose disk hangs or is full.
    ///
    /// Its followers need not be a quorum for that: a server that can't connect to it may help to elect the next one.
    pub(in crate::zab) fn can_be_replaced(&self) -> bool {
        if self.members.voters().len() <= 1 {
            return false;
        }

        // Apache's servers with another list may insist on a successor that the rest doesn't know. Then this leader stays
        // for as long as it can commit without its disk.
        let may_insist = |info: &PeerInfo| info.list.is_some() && info.contact.is_none();
        if self.peers.values().any(may_insist) {
            return self.is_disk_lagging();
        }
        true
    }

    /// Whether servers with other voters may have continued the history.
    fn may_be_left_behind(&self) -> bool {
        let is_ahead = |info: &PeerInfo| info.relation == Relation::Shared && info.lineage.current > Some(self.current);

        // An emptied server with a wrong list can commit nothing.
        self.voters_with_other_lists().any(|info| info.lineage.last > Zxid::ZERO)
            || self.peers.values().any(|info| info.list.is_some() && is_ahead(info))
    }

    /// Whether `server` is an observer in its own list. It would acknowledge nothing for a leader that it has elected.
    pub(in crate::zab) fn still_observes(&self, server: ServerId) -> bool {
        self.peers.get(&server).and_then(|info| info.list.as_ref()).is_some_and(|list| !list.is_voter(server))
    }

    /// Whether `followers` are a quorum by the list of `leader`, if it has another one.
    pub(in crate::zab) fn is_quorum_of_leader(&self, leader: ServerId, followers: &BTreeSet<ServerId>) -> bool {
        let Some(info) = self.peers.get(&leader) else { return false };
        let Some(list) = &info.list else { return false };
        self.has_same_data(info) && list.has_quorum(followers)
    }

    /// Whether a voter that looks for a leader could not follow `server`.
    ///
    /// One that has lost its data doesn't count. It can't form a quorum of its list, nor help to elect another server.
    pub(in crate::zab) fn is_unlisted(&self, server: ServerId) -> bool {
        if self.runs_apache(server) {
            // Apache's server doesn't withdraw. It would be elected and left again for ever.
            return false;
        }

        let has_vote = |info: &PeerInfo| !info.contact.is_some_and(|contact| contact.is_lost);
        self.shorter_lists()
            .any(|(_, info, list)| info.looking_until.is_some() && has_vote(info) && !list.is_voter(server))
    }

    /// Voters that have been silent for long no longer count as heard, and no longer limit who may lead.
    pub(in crate::zab) fn forget_silent_voters(&mut self, now: Instant) {
        for info in self.peers.values_mut() {
            info.looking_until.take_if(|until| *until <= now);
            info.heard_at.take_if(|at| *at + self.config.silence_limit() <= now);
        }
    }

    /// This server has begun to serve under `leader`. A leader with the same list has everything that was committed under
    /// other lists, so a server that never returns doesn't limit later elections.
    pub(in crate::zab) fn forget_old_lists(&mut self, leader: ServerId) {
        let has_same_list = self.peers.get(&leader).is_none_or(|info| info.list.is_none());
        let are_old = has_same_list && self.lists_with_quorum().next().is_none();
        for info in self.peers.values_mut() {
            info.looking_until = None;
            if are_old {
                info.list = None;
            }
        }
    }
}

impl Peer {
    /// The servers whose last notification listed other voters than this server has.
    pub fn servers_with_other_lists(&self) -> impl Iterator<Item = (ServerId, &Ensemble)> {
        self.state.peers.iter().filter_map(|(id, info)| Some((*id, info.list.as_ref()?)))
    }

    /// Acts on the member list in a notification.
    pub(in crate::zab) fn on_member_list(&mut self, received: &ReceivedNotification, cx: &mut StepContext<'_>) {
        if self.state.may_be_left_behind() {
            self.state.forget_voters();
        } else if self.is_established() && self.state.members.is_voter(received.from) {
            // This may be the last restart of a change, which needs no election.
            self.state.record_voters();
        }

        // Suppose that the sender can't follow this leader. It would fall behind, and could later form a quorum of its
        // shorter list without the last transactions.
        let has_shorter_list = self.state.shorter_lists().any(|(id, ..)| id == received.from);
        if has_shorter_list && self.leader().is_some_and(|leader| self.state.is_unlisted(leader)) {
            self.stand_down(StandDown::Reconfigured, cx);
        } else if let Role::Leading(leader) = &mut self.role {
            // The leader may have waited for a list that the sender no longer has.
            leader.commit_acknowledged(&mut self.state, cx);
            let outcome = leader.advance(&mut self.state, cx);
            self.apply_outcome(outcome, cx);
        }
    }
}
