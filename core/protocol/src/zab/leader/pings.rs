//! The leader uses pings as questions. A learner answers them in order, so an answer proves what was true after its
//! ping was sent.
//!
//! * If a quorum has answered a ping, it still followed this leader when it received that ping. Another leader would
//!   need a quorum of servers that have promised a later epoch, and such servers no longer follow this one. So no other
//!   leader was established when the ping was sent. A `sync` depends on this.
//! * If a learner has answered a ping, it has reported all clients that it had heard from when the ping arrived. A
//!   session has expired only if its timeout had passed when the ping was sent and no learner has reported it since.
//!   Silence alone is no proof: the network may be slow, or the leader itself may have been paused.

use super::Leader;
use crate::collections::{BTreeMap, BTreeSet};
use crate::config::Membership;
use crate::effect::{Effect, Effects};
use crate::id::{ConnId, ServerId};
use crate::time::Instant;
use crate::wire::peer::PeerMsg;
use crate::zab::{Peer, Role};
use alloc::collections::VecDeque;
use alloc::vec::Vec;

/// A learner with this many unanswered pings only gets the regular ones.
const MAX_UNANSWERED: usize = 64;

/// The rounds of pings that an established leader has sent, and how far each learner has answered them.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Pings {
    /// The number of the latest round.
    round: u64,
    /// The latest round that a quorum has answered.
    confirmed: u64,
    /// A sync is waiting for the next round.
    next_wanted: bool,
    /// When all learners were last pinged.
    all_pinged: Instant,
    learners: BTreeMap<ConnId, PingedLearner>,
}

/// A learner that serves clients.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
struct PingedLearner {
    server: ServerId,
    follows: bool,
    /// It has acknowledged UPTODATE. Before that it may ignore pings.
    joined: bool,
    /// The rounds that it has not answered, and when their pings were sent.
    unanswered: VecDeque<(u64, Instant)>,
    /// The latest round that it has answered.
    answered: u64,
    /// When the latest ping that it has answered was sent.
    reported_upto: Instant,
}

impl Pings {
    pub(super) fn new(now: Instant) -> Pings {
        Pings { round: 0, confirmed: 0, next_wanted: false, all_pinged: now, learners: BTreeMap::new() }
    }

    /// UPTODATE was sent, so the learner may have clients from now on.
    pub(super) fn join(&mut self, conn: ConnId, server: ServerId, follows: bool, now: Instant) {
        let (unanswered, answered) = (VecDeque::new(), 0);
        self.learners
            .insert(conn, PingedLearner { server, follows, joined: false, unanswered, answered, reported_upto: now });
    }

    /// The learner has acknowledged UPTODATE.
    pub(super) fn joined(&mut self, conn: ConnId) {
        if let Some(learner) = self.learners.get_mut(&conn) {
            learner.joined = true;
        }
    }

    /// The connection to the learner ended.
    pub(super) fn leave(&mut self, conn: ConnId) {
        self.learners.remove(&conn);
    }

    /// Starts a round in which all learners are pinged. Returns their connections.
    pub(super) fn ask_all(&mut self, now: Instant) -> Vec<ConnId> {
        self.all_pinged = now;
        self.ask(now, |_| true)
    }

    /// Starts a round in which only servers are pinged whose answers count for a quorum. Returns their connections.
    fn ask_followers(&mut self, now: Instant) -> Vec<ConnId> {
        self.ask(now, |learner| learner.follows && learner.unanswered.len() < MAX_UNANSWERED)
    }

    fn ask(&mut self, now: Instant, whom: impl Fn(&PingedLearner) -> bool) -> Vec<ConnId> {
        self.round += 1;
        self.next_wanted = false;
        let mut asked = Vec::new();
        for (conn, learner) in self.learners.iter_mut().filter(|(_, learner)| whom(learner)) {
            learner.unanswered.push_back((self.round, now));
            asked.push(*conn);
        }
        asked
    }

    /// A learner has answered its oldest ping. Returns whom to ping in the next round, if a sync was waiting for one.
    pub(super) fn answer(&mut self, conn: ConnId, members: &Membership, me: ServerId, now: Instant) -> Vec<ConnId> {
        let learner = self.learners.get_mut(&conn).filter(|learner| learner.joined);
        let Some((learner, (round, sent))) = learner.and_then(|l| l.unanswered.pop_front().map(|ping| (l, ping)))
        else {
            return Vec::new();
        };
        (learner.answered, learner.reported_upto) = (round, sent);
        let rounds: BTreeSet<u64> =
            self.learners.values().map(|l| l.answered).filter(|r| *r > self.confirmed).collect();
        let by = |round: u64| -> BTreeSet<ServerId> {
            let answered = self.learners.values().filter(|l| l.answered >= round).map(|l| l.server);
            answered.chain([me]).collect()
        };
        if let Some(round) = rounds.into_iter().rev().find(|round| members.has_quorum(&by(*round))) {
            self.confirmed = round;
        }
        if self.next_wanted && self.confirmed == self.round { self.ask_followers(now) } else { Vec::new() }
    }
}

impl Leader {
    pub(super) fn ping(&self, fx: &mut Effects, learners: Vec<ConnId>) {
        for conn in learners {
            fx.push(Effect::Send { conn, msg: PeerMsg::Ping { zxid: self.last_proposed } });
        }
    }
}

impl Peer {
    /// While leading: asks a quorum whether it still follows. It does once [`Peer::confirmed_round`] reaches the
    /// returned number. Requests that come while a round is in progress share the next one.
    pub fn ask_quorum(&mut self, now: Instant, fx: &mut Effects) -> u64 {
        if self.is_quorum_alone() {
            return 0;
        }
        let Role::Leading(leader) = &mut self.role else { return 0 };
        if leader.pings.confirmed < leader.pings.round {
            leader.pings.next_wanted = true;
            return leader.pings.round + 1;
        }
        let followers = leader.pings.ask_followers(now);
        leader.ping(fx, followers);
        leader.pings.round
    }

    /// While leading: when all learners were last asked which clients they have heard from.
    pub fn learners_asked_at(&self) -> Instant {
        if let Role::Leading(leader) = &self.role { leader.pings.all_pinged } else { Instant::ZERO }
    }

    /// While leading: asks all learners which clients they have heard from.
    pub fn ask_learners(&mut self, now: Instant, fx: &mut Effects) {
        if let Role::Leading(leader) = &mut self.role {
            let learners = leader.pings.ask_all(now);
            leader.ping(fx, learners);
        }
    }

    /// While leading: the time up to which all learners have reported their clients. A learner that answers late delays
    /// this no longer than one that doesn't answer.
    pub fn reported_upto(&self, now: Instant) -> Instant {
        match &self.role {
            Role::Leading(leader) => {
                let told = leader.pings.learners.values().map(|learner| learner.reported_upto).min().unwrap_or(now);
                told.max(now - self.state.config.sync_time())
            }
            _ => now,
        }
    }

    /// While leading: the latest round of pings that a quorum has answered.
    pub fn confirmed_round(&self) -> u64 {
        match &self.role {
            // This server is a quorum by itself, so no answers are needed.
            Role::Leading(_) if self.is_quorum_alone() => u64::MAX,
            Role::Leading(leader) => leader.pings.confirmed,
            _ => 0,
        }
    }

    fn is_quorum_alone(&self) -> bool {
        self.state.members.has_quorum(&BTreeSet::from([self.state.config.id]))
    }
}
