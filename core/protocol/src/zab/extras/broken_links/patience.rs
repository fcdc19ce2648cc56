//! Rule 12: an elected server and its learners watch each other until they are in sync.
//!
//! `initLimit` has to be long enough for the largest transfer of data. It is far too long to wait for a server that is
//! deaf, has vanished or has changed its mind. So each side asks the other for a notification whenever it is silent,
//! and looks for a leader again as soon as waiting is useless. `split_election.rs` has what an answer shows at once.

use crate::collections::BTreeSet;
use crate::id::ServerId;
use crate::protocol_event::StandDown;
use crate::time::Instant;
use crate::wire::notification::ServerState;
use crate::zab::leader::{Leader, Presence};
use crate::zab::learner::Learner;
use crate::zab::{Peer, PeerState, Role, RoleOutcome, StepContext};
use alloc::vec::Vec;
use core::time::Duration;

/// The times of a role that is not established yet.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(in crate::zab) struct Patience {
    /// When the election ended.
    began: Instant,
    /// Silence before this time doesn't count: the leader has sent a packet, or this server was too busy to ask.
    excused_until: Instant,
    /// The next check, and the pause before it.
    check_at: Instant,
    interval: Duration,
}

impl Patience {
    /// A role begins.
    pub(in crate::zab) fn start(state: &PeerState, now: Instant) -> Patience {
        let interval = state.config.min_notification;
        Patience { began: now, excused_until: now, check_at: now + interval, interval }
    }

    pub(in crate::zab) fn next_check(&self) -> Instant {
        self.check_at
    }

    /// The leader has sent something on the quorum connection.
    pub(in crate::zab) fn on_sign_of_life(&mut self, now: Instant) {
        self.excused_until = now;
    }

    /// Until then, a server may take to connect or to say that it hears this one.
    fn grace_end(&self, state: &PeerState) -> Instant {
        self.began + (state.config.tick / 2).max(state.config.min_notification * 2)
    }

    /// Plans the next check. The pauses grow, so that Apache's server can end its final wait.
    fn plan_next(&mut self, state: &PeerState, now: Instant) {
        // Suppose that this process was paused. The others were not silent; this server has not listened.
        if now.since(self.check_at) > state.config.heartbeat() {
            self.excused_until = now;
        }

        self.interval = self.interval.saturating_mul(2).min(state.config.heartbeat());
        self.check_at = now + self.interval;

        let grace_end = self.grace_end(state);
        if now < grace_end {
            self.check_at = self.check_at.min(grace_end);
        }
    }

    /// For how long `server` has been silent. `packet_at` is the time of its last packet.
    fn silence(&self, state: &PeerState, server: ServerId, packet_at: Instant, now: Instant) -> Duration {
        let notified_at = state.peers.get(&server).and_then(|info| info.excused_at).unwrap_or(packet_at);
        now.since(self.excused_until.max(packet_at).max(notified_at))
    }

    /// The voters that follow this elected server, or still may.
    fn possible_followers(&self, state: &PeerState, leader: &Leader, now: Instant) -> BTreeSet<ServerId> {
        let may_follow = |voter: &ServerId| match leader.presence(*voter) {
            // It may be too busy to answer.
            Presence::Loading => true,
            Presence::Connected { heard } => self.silence(state, *voter, heard, now) < state.config.silence_limit(),
            Presence::PromisedElsewhere => false,
            Presence::Absent => self.may_still_connect(state, *voter, now),
        };
        state.members.voters().into_iter().filter(may_follow).chain([state.config.id]).collect()
    }

    /// Whether it is worth waiting for a voter that has not connected to this elected server.
    fn may_still_connect(&self, state: &PeerState, voter: ServerId, now: Instant) -> bool {
        let is_within_grace = now < self.grace_end(state);
        let Some(info) = state.heard(voter, now) else { return is_within_grace };

        if state.is_backed_by(info) {
            // One that follows and doesn't arrive can't reach the quorum port.
            return info.state == ServerState::Looking || now.since(self.began) < state.config.silence_limit();
        }
        // It has heard of this election, and has decided otherwise.
        if info.hears_me() && info.is_fresh && info.heard_at > Some(self.began) {
            return false;
        }
        is_within_grace
    }

    /// Whether `leader` has said since its election that no quorum backs it.
    pub(in crate::zab) fn is_without_quorum(&self, state: &PeerState, leader: ServerId, now: Instant) -> bool {
        let Some(info) = state.heard(leader, now) else { return false };
        info.hears_me() && info.heard_at > Some(self.began) && info.has_quorum() == Some(false)
    }

    /// Why a learner that has no epoch from its leader yet should stop waiting for one.
    fn check_connection(&self, state: &PeerState, learner: &Learner, now: Instant) -> RoleOutcome {
        let info = state.heard(learner.leader(), now);
        let hears_me = info.is_some_and(|info| info.hears_me());
        let is_connected = learner.connection().is_some();

        if self.is_without_quorum(state, learner.leader(), now) {
            return Err(StandDown::NotLeading);
        }
        if is_connected && info.is_some_and(|info| info.state == ServerState::Leading) {
            return Ok(());
        }

        let limit = self.began + state.config.silence_limit();
        let end = if is_connected || hears_me { limit } else { self.grace_end(state) };
        if now < end { Ok(()) } else { Err(StandDown::LeaderUnreachable) }
    }
}

impl Peer {
    /// If it is time: stands down if waiting is useless, or else asks the servers that are silent.
    pub(in crate::zab) fn check_patience(&mut self, cx: &mut StepContext<'_>) {
        let now = cx.now.mono;
        let Some(patience) = &mut self.patience else { return };
        if now < patience.check_at {
            return;
        }

        patience.plan_next(&self.state, now);
        if matches!(self.role, Role::Learning(_)) && !self.state.is_all_synced() {
            // The leader is silent because it waits for this disk.
            patience.excused_until = now;
        }
        let patience = *patience;

        let outcome = match self.role {
            Role::Leading(_) => self.check_voters(now),
            Role::Learning(_) => self.check_leader(patience, now),
            Role::Looking(_) => Ok(()),
        };
        if let Err(why) = outcome {
            self.stand_down(why, cx);
            return;
        }

        for server in self.silent_partners(patience, now) {
            self.request_notification(server, cx);
        }
    }

    /// An elected server stands down if too few voters can still follow it.
    pub(in crate::zab) fn check_voters(&self, now: Instant) -> RoleOutcome {
        let Role::Leading(leader) = &self.role else { return Ok(()) };
        let Some(patience) = &self.patience else { return Ok(()) };

        let followers = patience.possible_followers(&self.state, leader, now);
        if self.state.members.has_quorum(&followers) {
            return Ok(());
        }

        let mut others = self.state.all_heard(now).filter(|(server, _)| !followers.contains(server));
        let has_rival = others.any(|(_, info)| matches!(info.state, ServerState::Following | ServerState::Leading));
        Err(if has_rival { StandDown::OtherLeader } else { StandDown::NoQuorumInTime })
    }

    /// A learner stands down if its leader can't be reached, doesn't lead, or is silent.
    fn check_leader(&mut self, patience: Patience, now: Instant) -> RoleOutcome {
        let Role::Learning(learner) = &self.role else { return Ok(()) };
        // A leader that a reconfiguration has named needs a moment until it knows that.
        if learner.awaits_answer() || (learner.awaits_epoch() && now >= patience.grace_end(&self.state)) {
            patience.check_connection(&self.state, learner, now)?;
        }

        let leader = learner.leader();
        if patience.silence(&self.state, leader, patience.began, now) < self.state.config.silence_limit() {
            return Ok(());
        }

        // A leader that encodes a large state is silent too. If it is elected again, it gets all of `initLimit`.
        if learner.awaits_history() && self.doubts.silent_leader == Some(leader) {
            return Ok(());
        }
        self.doubts.silent_leader = if learner.awaits_history() { Some(leader) } else { None };
        Err(StandDown::LeaderSilent)
    }

    /// The servers to ask for a notification.
    fn silent_partners(&self, patience: Patience, now: Instant) -> Vec<ServerId> {
        let is_silent = |server, packet_at| {
            patience.silence(&self.state, server, packet_at, now) >= self.state.config.min_notification
        };
        match &self.role {
            Role::Leading(leader) => {
                let others = self.state.members.voters().into_iter().filter(|voter| *voter != self.state.config.id);
                let is_awaited = |voter: &ServerId| match leader.presence(*voter) {
                    Presence::Connected { heard } => is_silent(*voter, heard),
                    Presence::Absent => is_silent(*voter, patience.began),
                    Presence::Loading | Presence::PromisedElsewhere => false,
                };
                others.filter(is_awaited).collect()
            }
            // Between two attempts to connect, the learner asks by itself.
            Role::Learning(learner) if !learner.is_pausing() && is_silent(learner.leader(), patience.began) => {
                Vec::from([learner.leader()])
            }
            Role::Learning(_) | Role::Looking(_) => Vec::new(),
        }
    }
}
