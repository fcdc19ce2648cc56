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
use crate::id::{ConnId, ServerId, SessionId};
use crate::time::Instant;
use crate::wire::peer::PeerMsg;
use crate::zab::{Peer, PeerEvent, PeerState, Role, StepContext};
use alloc::collections::VecDeque;
use alloc::vec::Vec;

/// A learner with this many unanswered pings only gets the regular ones.
const MAX_UNANSWERED_PINGS: usize = 64;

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
        let learner = PingedLearner {
            server,
            follows,
            joined: false,
            unanswered: VecDeque::new(),
            answered: 0,
            reported_upto: now,
        };
        self.learners.insert(conn, learner);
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
    fn ask_all(&mut self, now: Instant) -> Vec<ConnId> {
        self.all_pinged = now;
        self.ask(now, |_| true)
    }

    /// Starts a round in which only servers are pinged whose answers count for a quorum. Returns their connections.
    fn ask_followers(&mut self, now: Instant) -> Vec<ConnId> {
        self.ask(now, |learner| learner.follows && learner.unanswered.len() < MAX_UNANSWERED_PINGS)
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
    fn answer(&mut self, conn: ConnId, members: &Membership, me: ServerId, now: Instant) -> Vec<ConnId> {
        let Some(learner) = self.learners.get_mut(&conn) else { return Vec::new() };
        // This answers a ping from before UPTODATE, which belongs to no round.
        if !learner.joined {
            return Vec::new();
        }
        let Some((round, sent_at)) = learner.unanswered.pop_front() else { return Vec::new() };
        learner.answered = round;
        learner.reported_upto = sent_at;

        self.confirm_latest_round(members, me);
        if self.next_wanted && self.confirmed == self.round { self.ask_followers(now) } else { Vec::new() }
    }

    /// Finds the latest round that a quorum has answered.
    fn confirm_latest_round(&mut self, members: &Membership, me: ServerId) {
        let rounds = self.learners.values().map(|learner| learner.answered);
        let unconfirmed: BTreeSet<u64> = rounds.filter(|round| *round > self.confirmed).collect();

        for round in unconfirmed.into_iter().rev() {
            let answered = self.learners.values().filter(|learner| learner.answered >= round);
            let servers = answered.map(|learner| learner.server).chain([me]).collect();
            if members.has_quorum(&servers) {
                self.confirmed = round;
                return;
            }
        }
    }
}

impl Leader {
    /// The latest time at which a quorum is known to have followed this leader. `None` if none is connected.
    pub(in crate::zab) fn followed_at(&self, state: &PeerState, now: Instant) -> Option<Instant> {
        let learners = || self.pings.learners.values();
        let was_followed = |at: &Instant| {
            let later = learners().filter(|learner| learner.reported_upto >= *at);
            state.members.has_quorum(&later.map(|learner| learner.server).chain([state.config.id]).collect())
        };
        let followed = learners().map(|learner| learner.reported_upto).chain([now]).filter(was_followed).max();
        followed.max(self.followed_before_transfer)
    }

    /// Sends the regular pings. Learners that are still joining get them too, as a sign of life.
    pub(super) fn ping_all(&mut self, cx: &mut StepContext<'_>) {
        self.pings.ask_all(cx.now.mono);
        let with_history = self.learners.iter().filter(|(_, learner)| learner.step.gets_proposals());
        self.ping(cx.fx, with_history.map(|(conn, _)| *conn).collect());
    }

    /// The answer to a ping, with the sessions that the learner has heard from.
    pub(super) fn on_pong(
        &mut self,
        state: &PeerState,
        conn: ConnId,
        touched: Vec<(SessionId, i32)>,
        cx: &mut StepContext<'_>,
    ) {
        if !touched.is_empty() {
            cx.events.push(PeerEvent::Touched { conn, sessions: touched });
        }
        let next_round = self.pings.answer(conn, &state.members, state.config.id, cx.now.mono);
        self.ping(cx.fx, next_round);
    }

    fn ping(&self, fx: &mut Effects, learners: Vec<ConnId>) {
        for conn in learners {
            fx.push(Effect::Send { conn, msg: PeerMsg::Ping { zxid: self.last_proposed } });
        }
    }
}

impl Peer {
    /// While leading: asks a quorum whether it still follows. It does once [`Peer::confirmed_round`] reaches the
    /// returned number. Requests that come while a round is in progress share the next one.
    pub fn ask_quorum(&mut self, now: Instant, fx: &mut Effects) -> u64 {
        // The only voter needs no answers, and every round counts as confirmed.
        if self.is_quorum_alone() {
            return 0;
        }
        let Role::Leading(leader) = &mut self.role else { return 0 };

        // The round in progress proves nothing for this request: its pings were sent before the request came.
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
        let Role::Leading(leader) = &self.role else { return now };
        let slowest = leader.pings.learners.values().map(|learner| learner.reported_upto).min().unwrap_or(now);
        slowest.max(now - self.state.config.sync_time())
    }

    /// While leading: the latest round of pings that a quorum has answered.
    pub fn confirmed_round(&self) -> u64 {
        match &self.role {
            // This server is a quorum by itself, so no answers are needed.
            Role::Leading(_) if self.is_quorum_alone() => u64::MAX,
            Role::Leading(leader) => leader.pings.confirmed,
            Role::Looking(_) | Role::Learning(_) => 0,
        }
    }

    fn is_quorum_alone(&self) -> bool {
        self.state.members.has_quorum(&BTreeSet::from([self.state.config.id]))
    }
}
