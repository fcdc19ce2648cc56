//! How a server changes its role: from the election to leading or following, and back.

use crate::config::MemberKind;
use crate::effect::{DropReason, Effect, Effects, HaltReason};
use crate::id::ServerId;
use crate::protocol_event::{ProtocolEvent, StandDown};
use crate::rng::Rng;
use crate::time::Instant;
use crate::zab::election::Election;
use crate::zab::extras::broken_links::first_hand::Doubts;
use crate::zab::extras::broken_links::patience::Patience;
use crate::zab::extras::broken_links::unreachable::Unreachable;
use crate::zab::leader::Leader;
use crate::zab::learner::Learner;
use crate::zab::{Peer, PeerEvent, Role, RoleOutcome, StepContext};
use core::time::Duration;

impl Peer {
    /// The election is over: begins the discovery, as its leader or as a learner.
    pub(super) fn start_role(&mut self, leader: ServerId, cx: &mut StepContext<'_>) {
        let is_elected = leader == self.state.config.id;

        // Suppose that this server was elected, crashed, and has come back with a damaged disk. The others still name
        // it. If it led, they would have to cut their histories to its incomplete one.
        if is_elected && !self.state.has_complete_history() {
            self.role = Role::Looking(Election::waiting(None));
            self.report_phase(cx.fx);
            self.begin_election(cx);
            return;
        }

        self.patience = Some(Patience::start(&self.state, cx.now.mono));
        self.note_room_at_start();
        if is_elected {
            self.start_leading(cx);
        } else {
            self.start_learning(leader, cx);
        }
    }

    fn start_leading(&mut self, cx: &mut StepContext<'_>) {
        let mut leader = Leader::new(&self.state, cx.now.mono);
        // The only voter of an ensemble is a quorum, and waits for nobody.
        let mut outcome = leader.advance(&mut self.state, cx);

        // These learners have ended the election before this server.
        for (conn, greeting) in core::mem::take(&mut self.waiting) {
            match greeting {
                Some(msg) if outcome.is_ok() => outcome = leader.on_packet(&mut self.state, conn, msg, cx),
                Some(_) | None => {
                    self.waiting.insert(conn, greeting);
                }
            }
        }

        self.role = Role::Leading(leader);
        self.report_phase(cx.fx);
        self.apply_outcome(outcome, cx);
    }

    fn start_learning(&mut self, leader: ServerId, cx: &mut StepContext<'_>) {
        for (conn, greeting) in core::mem::take(&mut self.waiting) {
            if greeting.is_some() {
                // That server has taken this one for the leader.
                cx.drop_conn(conn, DropReason::RoleChanged);
            } else {
                self.waiting.insert(conn, None);
            }
        }

        let mut learner = Learner::new(&self.state, leader, self.final_vote.epoch, cx);
        if self.needs_room_of_old_data(leader) {
            learner.prefer_snapshot();
        }
        self.role = Role::Learning(learner);
        self.report_phase(cx.fx);
    }

    /// Handles the result of a role's handler: carries on, or stands down.
    pub(super) fn apply_outcome(&mut self, outcome: RoleOutcome, cx: &mut StepContext<'_>) {
        if let Err(why) = outcome {
            self.stand_down(why, cx);
            return;
        }

        let epoch = match &self.role {
            Role::Leading(leader) => leader.established(),
            Role::Learning(learner) => learner.established(),
            Role::Looking(_) => None,
        };
        // Suppose that a server starts later, and asks who leads. It joins when a quorum names the same leader and epoch.
        // The votes that they were elected with may differ, so all show the epoch that is established.
        if let Some(epoch) = epoch {
            self.final_vote.epoch = epoch;
        }
    }

    /// This server is established as the leader, or in sync with one.
    pub(super) fn on_broadcast_begun(&mut self, cx: &mut StepContext<'_>) {
        self.doubts = Doubts::default();
        self.patience = None;
        self.state.slow_discoveries = 0;
        self.shortages.aside = None;

        self.complete_lineage(cx);
        self.postpone_report(cx.now.mono);
        // Old transactions may have put members into the state that an operator has changed since.
        self.state.notify_state_machine(cx);
        self.state.forget_old_lists(self.final_vote.leader);
    }

    /// Ends the role of a leader or learner, in whatever phase. This is Zab's answer to every failure: go back to the
    /// election, and begin a new epoch.
    pub(super) fn stand_down(&mut self, why: StandDown, cx: &mut StepContext<'_>) {
        cx.fx.report(|| ProtocolEvent::StoodDown { why });
        self.remember_failure(why, cx.now.mono);
        self.stop_serving(why, cx);

        let designated = self.designated_leader(why);
        self.role = Role::Looking(Election::waiting(self.pause_before_election(cx.now.mono)));

        // A reconfiguration has named the next leader, so no election is needed.
        if let Some(leader) = designated {
            self.final_vote.leader = leader;
            self.start_role(leader, cx);
            if let Role::Learning(learner) = &mut self.role {
                learner.set_designated();
            }
            return;
        }

        self.report_phase(cx.fx);
        self.begin_election(cx);
    }

    /// Notes what the next election should know about the role that ends. Apache's rules use none of it.
    fn remember_failure(&mut self, why: StandDown, now: Instant) {
        self.patience = None;
        self.doubts.stood_down_at = Some(now);

        // Suppose that this leader can send, but receives nothing. It has the best vote, and would be elected again and
        // again. So a leader that has found no quorum stands again only when it hears one.
        let lacks_quorum = matches!(why, StandDown::LostQuorum | StandDown::NoQuorumInTime | StandDown::OtherLeader);
        if lacks_quorum && matches!(self.role, Role::Leading(_)) {
            self.doubts.has_waited = true;
        }

        if self.is_established() {
            // The ensemble has worked since those connections failed.
            self.unreachable = Unreachable::default();
            // The pings that these wait for belong to the role that ends.
            for info in self.state.peers.values_mut() {
                info.disproved_by = None;
            }
            // The next leader must have what was committed until now, also if this server is killed. So ask the driver
            // to store the lineage, which says how far that is.
            self.state.lineage_version += 1;
        }

        if why == StandDown::LeaderUnreachable
            && let Role::Learning(learner) = &self.role
        {
            self.unreachable.add(learner.leader(), now, self.state.config.sync_time());
        }
    }

    /// Closes the quorum connections of the role, and tells the service that it has ended.
    fn stop_serving(&mut self, why: StandDown, cx: &mut StepContext<'_>) {
        if why == StandDown::LostQuorum {
            self.announce_lost_quorum(cx);
        }
        match &self.role {
            Role::Leading(leader) => {
                for conn in leader.connections() {
                    cx.drop_conn(conn, DropReason::RoleChanged);
                }
            }
            Role::Learning(learner) => {
                if let Some(conn) = learner.connection() {
                    cx.drop_conn(conn, DropReason::RoleChanged);
                }
            }
            Role::Looking(_) => {}
        }

        cx.events.push(self.end_of_role(why, cx.now.mono));
        self.state.touched.clear();
        self.state.history.hold(None);
    }

    /// The next leader, if the role ends for a reconfiguration that has named one.
    fn designated_leader(&self, why: StandDown) -> Option<ServerId> {
        if why != StandDown::Reconfigured {
            return None;
        }
        match &self.role {
            Role::Leading(leader) => leader.designated_leader(),
            Role::Learning(learner) => learner.next_leader(),
            Role::Looking(_) => None,
        }
    }

    /// Until when a server whose role ends waits before it looks for a leader. A voter normally doesn't wait.
    fn pause_before_election(&self, now: Instant) -> Option<Instant> {
        let config = &self.state.config;
        if self.state.refused_server.is_some() {
            // The election will probably find the same leader again.
            return Some(now + config.tick);
        }
        if let Some(until) = self.head_start_for_others(now) {
            return Some(until);
        }

        // Observers wait for different times, so that not all of them connect at once. No number can be drawn below 0.
        if self.state.joins_as() == MemberKind::Participant || config.observer_wait.is_zero() {
            return None;
        }

        // The core has no source of randomness. Server id and round are a sufficient seed.
        let mut rng = Rng::new(config.id.0.unsigned_abs()).fork(self.round.unsigned_abs());
        let longest_ms = u64::try_from(config.observer_wait.as_millis()).unwrap_or(u64::MAX);
        Some(now + Duration::from_millis(rng.below(longest_ms)))
    }

    pub(super) fn halt(&mut self, reason: HaltReason, cx: &mut StepContext<'_>) {
        self.halted = true;
        cx.events.push(PeerEvent::Stopped);
        cx.fx.push(Effect::Halt(reason));
    }

    pub(super) fn report_phase(&self, fx: &mut Effects) {
        fx.report(|| ProtocolEvent::Phase { state: self.server_state(), phase: self.phase(), epoch: self.epoch() });
    }
}
