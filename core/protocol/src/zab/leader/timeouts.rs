//! The leader's timers: it pings its learners, drops those that are silent, and stands down without a quorum.
//!
//! Safety depends on none of this, since each commit needs a quorum anyway. A leader that can't commit stands down so that
//! its clients and followers look for another one.

use super::learners::{LOAD_TIME_FACTOR, LearnerConn, LearnerProgress};
use super::{Leader, LeaderStep};
use crate::collections::{BTreeSet, order};
use crate::effect::DropReason;
use crate::protocol_event::{PhaseName, StandDown};
use crate::status::{Deadline, Timer, TimerKind};
use crate::time::Instant;
use crate::zab::state::{PeerState, RoleOutcome, StepContext};
use alloc::vec::Vec;
use core::time::Duration;

impl Leader {
    /// Stands down if this leader can't make progress. Otherwise it pings, every half tick.
    pub(in crate::zab) fn on_tick(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) -> RoleOutcome {
        let now = cx.now.mono;
        if self.established().is_none() {
            return self.check_deadline(state, now);
        }
        if now < self.ping_at {
            return Ok(());
        }

        // A reconfiguration has named another leader, and its COMMIT is sent. This one stays only until the next ping.
        if self.designated_leader.is_some() {
            return Err(StandDown::Reconfigured);
        }
        // The followers could still commit without this disk, but all that they commit would stay in memory here.
        if state.is_disk_hung(now) && state.can_be_replaced() {
            return Err(StandDown::DiskHangs);
        }

        self.ping_at = now + state.config.tick / 2;
        self.half_tick = !self.half_tick;
        self.send_awaited_snapshots(state, cx);
        self.update_history_hold(state);

        self.drop_silent_learners(state, cx);
        let is_full_tick = !self.half_tick;
        if is_full_tick && !self.has_live_quorum(state, now) {
            return Err(StandDown::LostQuorum);
        }

        self.ping_all(cx);
        Ok(())
    }

    /// Gives up a discovery or a synchronisation that takes too long.
    fn check_deadline(&self, state: &mut PeerState, now: Instant) -> RoleOutcome {
        // Suppose that the quorum needs this disk, and it hangs. The others could elect a leader among themselves.
        if self.is_epoch_overdue(state, now) && state.can_be_replaced() {
            state.slow_discoveries = state.slow_discoveries.saturating_add(1);
            return Err(StandDown::DiskHangs);
        }
        if now < self.deadline {
            return Ok(());
        }

        // A quorum has connected, so it is the disks that were too slow. The next attempt gives them more time.
        if matches!(self.step, LeaderStep::Promising { .. } | LeaderStep::Agreeing { .. }) {
            state.slow_discoveries = state.slow_discoveries.saturating_add(1);
        }
        Err(StandDown::NoQuorumInTime)
    }

    /// Whether this leader's disk takes longer for the new epoch than it was allowed for the promise.
    fn is_epoch_overdue(&self, state: &PeerState, now: Instant) -> bool {
        let LeaderStep::Synchronization { lsn, .. } = self.step else { return false };

        // The deadline was set when the disk got the epoch, or when a learner last received data.
        let waiting_since = self.deadline - state.config.init_time();
        state.synced < lsn && waiting_since + state.discovery_time() < now
    }

    /// Drops learners that are silent or acknowledge nothing. Their packets would pile up in memory.
    fn drop_silent_learners(&mut self, state: &PeerState, cx: &mut StepContext<'_>) {
        let overdue = self.learners.iter().filter(|(_, learner)| learner.is_overdue(state, cx.now.mono));
        let overdue: Vec<_> = overdue.map(|(conn, _)| *conn).collect();
        for conn in overdue {
            self.drop_learner(conn, DropReason::Silent, cx);
        }
    }

    /// Whether the connected learners can still commit.
    fn has_live_quorum(&self, state: &PeerState, now: Instant) -> bool {
        let alive = self.learners.values().filter(|learner| learner.can_acknowledge(state, now));
        let mut alive: BTreeSet<_> = alive.map(|learner| learner.server).collect();
        alive.insert(state.config.id);
        state.members.has_quorum(&alive) && state.excludes_other_leaders(&alive)
    }

    pub(in crate::zab) fn next_deadline(&self) -> (Instant, Deadline) {
        if self.established().is_some() {
            return (self.ping_at, Deadline::Tick);
        }
        (self.deadline, Deadline::Join)
    }

    /// The running timers, for display.
    pub(in crate::zab) fn timers(&self, state: &PeerState) -> Vec<Timer> {
        let config = &state.config;
        if self.established().is_none() {
            let whole = if self.phase() == PhaseName::Discovery { state.discovery_time() } else { config.init_time() };
            return alloc::vec![Timer { what: TimerKind::Join, at: self.deadline, whole }];
        }

        let mut timers = Vec::new();
        if let Some(at) = self.quorum_ends_at(state) {
            timers.push(Timer { what: TimerKind::QuorumSilent, at, whole: config.sync_time() });
        }
        timers.push(Timer { what: TimerKind::Tick, at: self.ping_at, whole: config.tick / 2 });
        timers
    }

    /// When the leader would have no quorum any more, if all voters were silent from now on. `None` if it needs none.
    fn quorum_ends_at(&self, state: &PeerState) -> Option<Instant> {
        let needed_followers = state.members.quorum_size().saturating_sub(1);
        if needed_followers == 0 {
            return None;
        }

        let mut timeouts = Vec::new();
        for learner in self.learners.values() {
            if learner.is_follower && learner.step.gets_proposals() && state.members.is_voter(learner.server) {
                timeouts.push(learner.silent_since() + state.config.sync_time());
            }
        }

        // The followers with the latest timeouts keep the quorum alive.
        order::sort_by(&mut timeouts, |a, b| b.cmp(a));
        Some(timeouts.get(needed_followers - 1).copied().unwrap_or(self.ping_at))
    }
}

impl LearnerConn {
    /// Since when the leader has waited for it.
    fn silent_since(&self) -> Instant {
        match self.oldest_unacked {
            // Suppose that its disk hangs. It still answers pings, but acknowledges nothing.
            Some((_, proposed_at)) => proposed_at.min(self.heard),
            None => self.heard,
        }
    }

    fn is_overdue(&self, state: &PeerState, now: Instant) -> bool {
        let is_joining = self.step != LearnerProgress::Serving || self.is_applying_history;
        let limit = if is_joining { state.config.init_time() } else { state.config.sync_time() };
        self.silent_since() + limit < now
    }

    /// Whether the leader can expect it to acknowledge the next proposal.
    fn can_acknowledge(&self, state: &PeerState, now: Instant) -> bool {
        if !self.step.gets_proposals() {
            return false;
        }
        // A new voter that has joined as an observer acknowledges nothing.
        if !self.is_follower {
            return false;
        }

        // One that joins may keep its connection for `initLimit`, but only data explains a long silence.
        if !self.is_loading() {
            return now <= self.heard + state.config.sync_time();
        }
        // A state from memory has no time of transfer. Its learner counts for as long as it is connected.
        self.transfer_time.is_none_or(|time| now <= self.heard + time.saturating_mul(LOAD_TIME_FACTOR))
    }
}

impl PeerState {
    /// The time limit for each half of the discovery. It moves no data, so `syncLimit` is enough unless disks are slow.
    /// It doubles for those. With all of `initLimit` at once, a disk that hangs would keep the others waiting.
    pub(super) fn discovery_time(&self) -> Duration {
        let config = &self.config;
        let first = config.sync_time().max(config.silence_limit());
        first.saturating_mul(2_u32.saturating_pow(self.slow_discoveries)).min(config.init_time())
    }
}
