//! The learner's connection to its leader: how often it dials, and when it gives up.

use super::{Learner, LearnerStep, REDIAL_PAUSE};
use crate::config::Config;
use crate::effect::Effect;
use crate::id::{ConnId, ServerId};
use crate::protocol_event::StandDown;
use crate::status::{Deadline, Timer, TimerKind};
use crate::time::Instant;
use crate::zab::state::{PeerState, RoleOutcome, StepContext};
use alloc::vec::Vec;
use core::time::Duration;

/// How often a learner tries to connect to the leader.
const USUAL_TRIES: u32 = 5;

/// The most attempts, if the leader keeps saying that it is about to end its election.
const MAX_TRIES: u32 = 30;

/// How often a new learner may dial.
pub(super) fn initial_max_tries(config: &Config) -> u32 {
    if !config.skip_finalize_wait {
        return USUAL_TRIES;
    }

    // Suppose that this server has skipped the final wait of the election, and its leader runs Apache's server. That one
    // opens its quorum port only after the whole wait.
    let tries_during_wait = config.finalize_wait.as_millis() / REDIAL_PAUSE.as_millis();
    USUAL_TRIES.saturating_add(u32::try_from(tries_during_wait).unwrap_or(0))
}

impl Learner {
    /// Whether this learner waits for the result of dialling `server`. Otherwise that is left from an earlier role.
    pub(super) fn is_dialling(&self, server: ServerId) -> bool {
        server == self.leader && matches!(self.step, LearnerStep::Dialling)
    }

    pub(in crate::zab) fn on_dial_failed(&mut self, to: ServerId, cx: &mut StepContext<'_>) -> RoleOutcome {
        if !self.is_dialling(to) {
            return Ok(());
        }
        self.try_again(cx)
    }

    pub(super) fn try_again(&mut self, cx: &mut StepContext<'_>) -> RoleOutcome {
        if self.tries >= self.max_tries {
            return Err(StandDown::LeaderUnreachable);
        }
        self.step = LearnerStep::Pausing { until: cx.now.mono + REDIAL_PAUSE };
        Ok(())
    }

    /// Pauses as between two attempts, but then stands down. Without the pause, the election would find the same leader
    /// again at once.
    pub(super) fn give_up_after_pause(&mut self, now: Instant) {
        self.step = LearnerStep::Pausing { until: now + REDIAL_PAUSE };
        self.tries = self.max_tries.saturating_add(1);
    }

    /// Whether [`Learner::give_up_after_pause`] was called. Nothing else raises `tries` above its limit.
    fn has_given_up(&self) -> bool {
        self.tries > self.max_tries
    }

    /// The connection has ended. This is how a learner notices at once that its leader has crashed.
    pub(in crate::zab) fn on_closed(&mut self, conn: ConnId, cx: &mut StepContext<'_>) -> RoleOutcome {
        if self.connection() != Some(conn) {
            return Ok(());
        }
        match self.step {
            // Suppose that the other server still has an old role, and doesn't know yet that it was elected.
            LearnerStep::AwaitEpoch { .. } => self.try_again(cx),
            _ => Err(StandDown::LeaderGone),
        }
    }

    /// Stands down if the leader has been silent for too long, or dials again after a pause.
    pub(in crate::zab) fn on_tick(&mut self, cx: &mut StepContext<'_>) -> RoleOutcome {
        let now = cx.now.mono;
        if now >= self.deadline {
            return Err(match self.step {
                LearnerStep::Serving { .. } | LearnerStep::AwaitUpToDate { .. } => StandDown::LeaderSilent,
                LearnerStep::Dialling | LearnerStep::Pausing { .. } => StandDown::LeaderUnreachable,
                _ => StandDown::NoQuorumInTime,
            });
        }

        if let LearnerStep::Pausing { until } = self.step
            && now >= until
        {
            if self.has_given_up() {
                return Err(StandDown::LeaderNotEstablished);
            }
            self.tries += 1;
            self.dialled_at = now;
            self.step = LearnerStep::Dialling;
            cx.fx.push(Effect::Dial { to: self.leader });
        }
        Ok(())
    }

    /// Each step of the discovery gets all of `initLimit`, as with Apache's server. Each waits for another disk.
    pub(super) fn begin_step(&mut self, state: &PeerState, cx: &StepContext<'_>) {
        self.deadline = cx.now.mono + state.config.init_time();
    }

    /// The leader was heard from, so its timeout of `sync_limit` ticks restarts. Joining as a whole has its own limit.
    pub(super) fn restart_timeout(&mut self, state: &PeerState, cx: &StepContext<'_>) {
        let watches_silence = state.config.service.keep_clients && matches!(self.step, LearnerStep::Serving { .. });
        if watches_silence && cx.now.mono.since(self.last_packet_at(state)) > state.config.tick {
            self.silence_ended_at = Some(cx.now.mono);
        }

        if matches!(self.step, LearnerStep::AwaitUpToDate { .. } | LearnerStep::Serving { .. }) {
            self.deadline = cx.now.mono + state.config.sync_time();
        } else if let Some(conn) = self.connection() {
            self.on_progress(state, conn, cx);
        }
    }

    /// When the last packet of its leader came to this learner, which serves.
    fn last_packet_at(&self, state: &PeerState) -> Instant {
        self.deadline - state.config.sync_time()
    }

    /// When this learner has last heard from a working leader. `None` if the last packet doesn't prove that there was one.
    pub(in crate::zab) fn leader_heard_at(&self, state: &PeerState) -> Option<Instant> {
        let heard_at = self.last_packet_at(state);
        // A leader pings twice in a tick. After a longer silence, the link was cut or this server was paused, and the
        // packets that come next may be as old as that silence.
        let may_be_old = self.silence_ended_at.is_some_and(|at| heard_at.since(at) < state.config.tick);
        if self.has_leader_lost_quorum || may_be_old { None } else { Some(heard_at) }
    }

    /// More of the leader's history has arrived. A long history may take as long as it needs.
    pub(in crate::zab) fn on_progress(&mut self, state: &PeerState, conn: ConnId, cx: &StepContext<'_>) {
        if self.connection() == Some(conn)
            && matches!(self.step, LearnerStep::AwaitSync { .. } | LearnerStep::Receiving { .. })
        {
            self.deadline = self.deadline.max(cx.now.mono + state.config.init_time());
        }
    }

    /// Whether it waits between two attempts to connect.
    pub(in crate::zab) fn is_pausing(&self) -> bool {
        matches!(self.step, LearnerStep::Pausing { .. })
    }

    /// Whether an attempt to connect to the leader has failed, or has been without an answer for `patience`.
    pub(in crate::zab) fn has_failed(&self, now: Instant, patience: Duration) -> bool {
        let is_silent = matches!(self.step, LearnerStep::Dialling) && self.dialled_at + patience <= now;
        self.tries > 1 || self.is_pausing() || is_silent
    }

    /// Whether to ask the leader if it leads: an attempt to connect has failed just now, and another will follow.
    pub(in crate::zab) fn is_time_to_ask(&self, now: Instant) -> bool {
        // A pause that ends a whole `REDIAL_PAUSE` from now has begun in this step.
        let has_just_failed = matches!(self.step, LearnerStep::Pausing { until } if until == now + REDIAL_PAUSE);
        has_just_failed && self.tries >= self.ask_from
    }

    /// The leader still waits for a better vote. Apache's server restarts that wait with every notification, so it would
    /// never lead if it were asked after each attempt.
    pub(in crate::zab) fn let_leader_finish(&mut self) {
        if self.has_given_up() {
            return;
        }

        // The pauses grow, because the questions of several learners add up. After the first attempt, the next question
        // follows attempt 6, and the learner dials up to 16 times. After attempt 6, these numbers are 16 and 26.
        self.ask_from = self.tries.saturating_mul(2).saturating_add(USUAL_TRIES - 1);
        let until_answer = self.ask_from.saturating_add(2 * USUAL_TRIES);
        self.max_tries = self.max_tries.max(until_answer.min(MAX_TRIES));
    }

    pub(in crate::zab) fn next_deadline(&self) -> (Instant, Deadline) {
        match self.step {
            LearnerStep::Pausing { until } if until < self.deadline => (until, Deadline::Redial),
            LearnerStep::Serving { .. } | LearnerStep::AwaitUpToDate { .. } => (self.deadline, Deadline::LeaderSilent),
            _ => (self.deadline, Deadline::Join),
        }
    }

    pub(in crate::zab) fn timers(&self, state: &PeerState) -> Vec<Timer> {
        let config = &state.config;
        let join = Timer { what: TimerKind::Join, at: self.deadline, whole: config.init_time() };
        match self.step {
            LearnerStep::Serving { .. } => {
                alloc::vec![Timer { what: TimerKind::LeaderSilent, at: self.deadline, whole: config.sync_time() }]
            }
            LearnerStep::Pausing { until } => {
                alloc::vec![join, Timer { what: TimerKind::Redial, at: until, whole: REDIAL_PAUSE }]
            }
            _ => alloc::vec![join],
        }
    }
}
