//! The leader's side of the protocol: discovery, synchronisation, broadcast.

mod learners;
mod pings;
mod supporters;

use crate::collections::{BTreeMap, BTreeSet, order};
use crate::config::{BrokenRule, MemberKind};
use crate::effect::DropReason;
use crate::error::Violation;
use crate::id::{ConnId, Epoch, Lsn, ServerId, Zxid};
use crate::protocol_event::{PhaseName, ProtocolEvent, StandDown};
use crate::status::{Deadline, Timer, TimerKind};
use crate::time::Instant;
use crate::wire::notification::Notification;
use crate::wire::peer::{LearnerInfo, PROTOCOL_VERSION, PeerMsg};
use crate::zab::state::{PeerEvent, PeerState, RoleOutcome, StepContext, change_in};
use alloc::format;
use alloc::vec::Vec;
use bytes::Bytes;
use core::ops::Bound;
use learners::{LearnerConn, LearnerStep, unexpected};
use pings::Pings;
use supporters::Supporters;

/// The role of a leader.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Leader {
    stage: Stage,
    learners: BTreeMap<ConnId, LearnerConn>,
    /// When the current stage times out (before broadcast).
    deadline: Instant,
    /// The voters that elected this leader (in discovery).
    supporters: Supporters,
    /// When the learners are pinged next (in broadcast).
    ping_at: Instant,
    /// Learners are pinged every half tick. The quorum is checked every full tick.
    half_tick: bool,
    /// How far the learners have answered the pings.
    pings: Pings,
    /// Proposals that are not committed yet, with the servers that have acknowledged them.
    outstanding: BTreeMap<Zxid, BTreeSet<ServerId>>,
    last_proposed: Zxid,
    /// The next leader after a reconfiguration. Once it is set, this leader commits nothing more, and only waits until
    /// its learners know about it.
    designated_leader: Option<ServerId>,
}

#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
enum Stage {
    /// Collecting the epochs that the other servers have accepted.
    Discovery { heard: BTreeMap<ServerId, Epoch> },
    /// The leader's own promise is being written to disk.
    Promising { epoch: Epoch, lsn: Lsn },
    /// LEADERINFO is sent.
    Agreeing { epoch: Epoch, promised: BTreeSet<ServerId> },
    /// A quorum has promised the epoch. The learners are copying the history.
    Synchronization { epoch: Epoch, lsn: Lsn, synced_voters: BTreeSet<ServerId> },
    /// The leader is established.
    Broadcast { epoch: Epoch },
}

impl Leader {
    pub(super) fn new(state: &PeerState, now: Instant) -> Leader {
        Leader {
            stage: Stage::Discovery { heard: BTreeMap::from([(state.config.id, state.accepted)]) },
            learners: BTreeMap::new(),
            deadline: now + state.config.init_time(),
            supporters: Supporters::new(state, now),
            ping_at: now,
            half_tick: false,
            pings: Pings::new(now),
            outstanding: BTreeMap::new(),
            last_proposed: Zxid::ZERO,
            designated_leader: None,
        }
    }

    /// The epoch, once the leader is established.
    pub fn established(&self) -> Option<Epoch> {
        match self.stage {
            Stage::Broadcast { epoch } => Some(epoch),
            _ => None,
        }
    }

    pub(super) fn phase(&self) -> PhaseName {
        match self.stage {
            Stage::Discovery { .. } | Stage::Promising { .. } | Stage::Agreeing { .. } => PhaseName::Discovery,
            Stage::Synchronization { .. } => PhaseName::Synchronization,
            Stage::Broadcast { .. } => PhaseName::Broadcast,
        }
    }

    pub(super) fn epoch(&self, state: &PeerState) -> Epoch {
        match self.stage {
            Stage::Discovery { .. } => state.current,
            Stage::Promising { epoch, .. }
            | Stage::Agreeing { epoch, .. }
            | Stage::Synchronization { epoch, .. }
            | Stage::Broadcast { epoch } => epoch,
        }
    }

    /// The connections of all learners.
    pub fn connections(&self) -> impl Iterator<Item = ConnId> + '_ {
        self.learners.keys().copied()
    }

    pub(super) fn has(&self, conn: ConnId) -> bool {
        self.learners.contains_key(&conn)
    }

    /// The connections of its learners.
    pub fn learner_connections(&self) -> impl Iterator<Item = (ConnId, ServerId)> + '_ {
        self.learners.iter().map(|(conn, learner)| (*conn, learner.server))
    }

    /// Proposals that are not committed yet, with the servers that have acknowledged them.
    pub fn outstanding(&self) -> impl DoubleEndedIterator<Item = (Zxid, &BTreeSet<ServerId>)> {
        self.outstanding.iter().map(|(z, s)| (*z, s))
    }

    /// The last zxid proposed in this epoch, or the start of the epoch.
    pub fn last_proposed(&self) -> Zxid {
        self.last_proposed
    }

    /// The next leader, if a reconfiguration has named one.
    pub(super) fn designated_leader(&self) -> Option<ServerId> {
        self.designated_leader
    }

    /// Followers that have the initial history on their disks.
    pub(super) fn followers_in_sync(&self) -> BTreeSet<ServerId> {
        let holds = |step| matches!(step, LearnerStep::NewLeaderAcked | LearnerStep::Serving);
        self.learners.values().filter(|l| l.votes && holds(l.step)).map(|l| l.server).collect()
    }

    /// Learners that have the history and get every proposal.
    pub fn synced_learners(&self) -> impl Iterator<Item = ServerId> + '_ {
        self.learners.values().filter(|l| matches!(l.step, LearnerStep::Serving)).map(|l| l.server)
    }

    pub(super) fn timers(&self, state: &PeerState) -> Vec<Timer> {
        let config = &state.config;
        if !matches!(self.stage, Stage::Broadcast { .. }) {
            return alloc::vec![Timer { what: TimerKind::Join, at: self.deadline, whole: config.init_time() }];
        }
        let whole = config.sync_time();
        let tick = Timer { what: TimerKind::Tick, at: self.ping_at, whole: config.tick / 2 };
        // The leader stands down when silent voters leave it without a quorum.
        let mut silent: Vec<Instant> = self
            .learners
            .values()
            .filter(|l| l.votes && l.step.gets_proposals() && state.members.is_voter(l.server))
            .map(|l| l.oldest_unacked.map_or(l.heard, |(_, since)| since.min(l.heard)) + whole)
            .collect();
        order::sort_by(&mut silent, |a, b| b.cmp(a));
        let others = state.members.quorum_size().saturating_sub(1);
        let quorum = others.checked_sub(1).map(|last| {
            let at = silent.get(last).copied().unwrap_or(self.ping_at);
            Timer { what: TimerKind::QuorumSilent, at, whole }
        });
        quorum.into_iter().chain([tick]).collect()
    }

    pub(super) fn next_deadline(&self) -> (Instant, Deadline) {
        match self.stage {
            Stage::Broadcast { .. } => (self.ping_at, Deadline::Tick),
            Stage::Discovery { .. } if self.supporters.next_question() < self.deadline => {
                (self.supporters.next_question(), Deadline::Notifications)
            }
            _ => (self.deadline, Deadline::Join),
        }
    }

    /// The voters to ask now whether they still want to follow this leader: those that have not connected in time.
    pub(super) fn voters_to_ask(&mut self, state: &PeerState, now: Instant) -> Vec<ServerId> {
        let Stage::Discovery { heard } = &self.stage else { return Vec::new() };
        if !self.supporters.is_time_to_ask(state, now) {
            return Vec::new();
        }
        state.members.voters().into_iter().filter(|voter| !heard.contains_key(voter)).collect()
    }

    /// A voter tells what it does now. Stands down if too few voters can still follow this leader.
    pub(super) fn on_notification(
        &mut self,
        state: &PeerState,
        from: ServerId,
        notification: &Notification,
    ) -> RoleOutcome {
        let is_waiting = matches!(self.stage, Stage::Discovery { .. });
        if is_waiting && !self.supporters.on_notification(state, from, notification) {
            return Err(StandDown::OtherLeader);
        }
        Ok(())
    }

    /// `None` unless in broadcast. `Some(None)` if the counter is used up.
    pub(super) fn next_zxid(&self) -> Option<Option<Zxid>> {
        match self.stage {
            // Nothing that this leader proposes now could be committed.
            _ if self.designated_leader.is_some() => None,
            // The last counter value is never proposed.
            Stage::Broadcast { .. } => Some(self.last_proposed.next().filter(|z| z.counter() != u32::MAX)),
            _ => None,
        }
    }

    pub(super) fn propose(
        &mut self,
        state: &mut PeerState,
        zxid: Zxid,
        txn: Bytes,
        cx: &mut StepContext<'_>,
    ) -> RoleOutcome {
        self.last_proposed = zxid;
        self.outstanding.insert(zxid, BTreeSet::new());
        cx.fx.report(|| ProtocolEvent::Proposed { zxid });
        for (conn, learner) in &mut self.learners {
            if learner.votes && learner.step.gets_proposals() {
                cx.send(*conn, PeerMsg::Proposal { zxid, txn: txn.clone() });
                learner.oldest_unacked.get_or_insert((zxid, cx.now.mono));
            }
        }
        let change = change_in(state, cx.state_machine, zxid, &txn).ok().flatten();
        state.append(zxid, txn, change, cx);
        if state.breaks(BrokenRule::AckBeforeSync) {
            self.acknowledge(state, state.config.id, zxid, cx);
        }
        Ok(())
    }

    pub(super) fn on_packet(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        msg: PeerMsg,
        cx: &mut StepContext<'_>,
    ) -> RoleOutcome {
        let promised = match &msg {
            PeerMsg::FollowerInfo { accepted, info } if state.members.member(info.server).is_some() => Some(*accepted),
            PeerMsg::ObserverInfo { accepted, info } if state.members.member(info.server).is_some() => Some(*accepted),
            _ => None,
        };
        let outcome = match msg {
            PeerMsg::FollowerInfo { accepted, info } => self.on_learner_info(state, conn, accepted, &info, true, cx),
            PeerMsg::ObserverInfo { accepted, info } => self.on_learner_info(state, conn, accepted, &info, false, cx),
            PeerMsg::Unknown { .. } => Ok(()),
            msg => self.on_learner_packet(state, conn, msg, cx),
        };
        match outcome {
            Ok(()) if promised.is_some_and(|promised| self.is_superseded_by(promised)) => {
                // The next leader must know this epoch, even if it hears of it too late from the member itself.
                state.promised_elsewhere = state.promised_elsewhere.max(promised.unwrap_or(Epoch(0)));
                if !state.breaks(BrokenRule::IgnoreEpoch) {
                    return Err(StandDown::StaleLeader);
                }
            }
            Ok(()) => {}
            Err(why) => {
                cx.drop_conn(conn, why);
                self.remove_learner(conn, cx);
            }
        }
        self.advance(state, cx)
    }

    /// Whether a member has promised a later epoch than this leader's, to a leader that was never established. That
    /// member can't follow this leader. A new election gives all servers an epoch above that promise. (With Apache's
    /// server, the member can't join until the leader changes for another reason.)
    fn is_superseded_by(&self, promised: Epoch) -> bool {
        match &self.stage {
            Stage::Discovery { .. } | Stage::Promising { .. } => false,
            Stage::Agreeing { epoch, .. } | Stage::Synchronization { epoch, .. } | Stage::Broadcast { epoch } => {
                promised > *epoch
            }
        }
    }

    fn on_learner_info(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        accepted: Epoch,
        info: &LearnerInfo,
        follower: bool,
        cx: &mut StepContext<'_>,
    ) -> Result<(), DropReason> {
        let server = info.server;
        if let Some(learner) = self.learners.get(&conn) {
            return Err(unexpected("FOLLOWERINFO", learner.step));
        }
        let foreign = |what| Err(DropReason::Violation(Violation::ForeignId(what)));
        if server == state.config.id {
            return foreign(format!(
                "a learner uses id {server}, which is the id of this server; do two servers have the same myid?"
            ));
        }
        if state.refuses_learner(server) {
            return foreign(format!("server {server} has the data of another ensemble"));
        }
        // With reconfiguration, a server's role may be out of date on either side. During a rolling restart it may be
        // too, and the server has then shown its own list on the election port. Its vote doesn't count.
        if !state.config.reconfig.is_enabled() && !state.has_other_list(server) {
            let Some(member) = state.members.member(server) else {
                return foreign(format!("a learner claims server id {server}, which is not in the configuration"));
            };
            if follower != (member.kind == MemberKind::Participant) {
                let (joins, is) = if follower { ("follower", "observer") } else { ("observer", "participant") };
                return foreign(format!("server {server} joins as {joins}, but the configuration has it as {is}"));
            }
        }
        if info.config_version > state.members.last_seen().version() {
            return Err(DropReason::NewerConfig);
        }
        let end = state.epoch_limit();
        if accepted >= end {
            // No epoch could follow this one. A single wrong claim must not keep the ensemble without a leader.
            let got = format!("FOLLOWERINFO with accepted epoch {accepted}");
            let expected = format!("an epoch below {end}");
            return Err(DropReason::Violation(Violation::Unexpected { got, expected }));
        }
        // The server has reconnected, so its old connection is dead, even if TCP has not noticed yet.
        let older: Vec<_> = self.learners.iter().filter(|(_, l)| l.server == server).map(|(c, _)| *c).collect();
        for old in older {
            cx.drop_conn(old, DropReason::Replaced);
            self.remove_learner(old, cx);
        }
        let votes = follower;
        // Promises of servers outside the configuration don't count.
        let counts = state.members.member(server).is_some();
        let (step, heard) = (LearnerStep::InfoReceived, cx.now.mono);
        let mut learner = LearnerConn { server, votes, step, heard, oldest_unacked: None, is_applying_history: false };
        match &mut self.stage {
            Stage::Discovery { heard } => {
                if counts {
                    heard.insert(server, accepted);
                }
            }
            Stage::Promising { .. } => {}
            Stage::Agreeing { epoch, .. } | Stage::Synchronization { epoch, .. } | Stage::Broadcast { epoch } => {
                cx.send(conn, PeerMsg::LeaderInfo { epoch: *epoch, protocol: PROTOCOL_VERSION });
                learner.step = LearnerStep::EpochSent;
            }
        }
        self.learners.insert(conn, learner);
        Ok(())
    }

    fn on_learner_packet(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        msg: PeerMsg,
        cx: &mut StepContext<'_>,
    ) -> Result<(), DropReason> {
        let Some(learner) = self.learners.get_mut(&conn) else { return Ok(()) };
        learner.heard = cx.now.mono;
        let (server, votes) = (learner.server, learner.votes);
        match (learner.step, msg) {
            (LearnerStep::EpochSent, PeerMsg::AckEpoch { last, current }) => {
                // A promise counts even if the server joins as an observer: it may not know yet that it is a voter.
                let counts = state.members.is_voter(server);
                if let Stage::Agreeing { promised, .. } = &mut self.stage
                    && let Some(current) = current
                    && (votes || counts)
                {
                    let ours = (state.current, state.claimed_last());
                    if counts && (current, last) > ours && !state.breaks(BrokenRule::IgnoreEpoch) {
                        // The others may still form a quorum without this server. If they don't soon, a new election
                        // will find the better leader sooner than waiting for the whole `initLimit`, as Apache's server
                        // does.
                        if state.members.committed.may_lead(server) {
                            self.deadline = self.deadline.min(cx.now.mono + state.config.tick);
                        }
                        return Err(DropReason::LearnerIsAhead);
                    }
                    promised.insert(server);
                }
                learner.step = LearnerStep::EpochAcked { last, promised_before: current.is_none() };
                if matches!(self.stage, Stage::Synchronization { .. } | Stage::Broadcast { .. }) {
                    self.synchronize(state, conn, cx);
                }
                Ok(())
            }
            (LearnerStep::Syncing, PeerMsg::Ack { zxid }) => {
                match &mut self.stage {
                    Stage::Synchronization { epoch, synced_voters, .. } if zxid == epoch.start() => {
                        learner.step = LearnerStep::NewLeaderAcked;
                        if votes {
                            synced_voters.insert(server);
                        }
                    }
                    Stage::Broadcast { epoch } if zxid == epoch.start() => {
                        learner.step = LearnerStep::Serving;
                        // From now on the shorter timeout applies, so it starts now.
                        learner.oldest_unacked = learner.oldest_unacked.map(|(zxid, _)| (zxid, cx.now.mono));
                        cx.send(conn, PeerMsg::UpToDate);
                        self.pings.join(conn, server, votes, cx.now.mono);
                    }
                    _ => return Err(unexpected("ACK with another zxid than NEWLEADER", learner.step)),
                }
                Ok(())
            }
            (LearnerStep::NewLeaderAcked | LearnerStep::Serving, PeerMsg::Ack { zxid }) => {
                let last = self.last_proposed.max(state.history.last());
                if zxid > last && zxid.counter() != 0 {
                    return Err(DropReason::Violation(Violation::Unexpected {
                        got: format!("ACK of {zxid}"),
                        expected: format!("an ACK up to {last}, the last proposal"),
                    }));
                }
                if learner.step == LearnerStep::Serving && zxid.counter() == 0 {
                    self.pings.joined(conn);
                    learner.is_applying_history = false;
                }
                if votes && zxid.counter() != 0 {
                    if learner.oldest_unacked.is_some_and(|(owed, _)| owed <= zxid) {
                        let next = self.outstanding.range((Bound::Excluded(zxid), Bound::Unbounded)).next();
                        learner.oldest_unacked = next.map(|(z, _)| (*z, cx.now.mono));
                    }
                    self.acknowledge(state, server, zxid, cx);
                }
                Ok(())
            }
            (
                LearnerStep::Syncing | LearnerStep::NewLeaderAcked | LearnerStep::Serving,
                PeerMsg::Pong { touched, .. },
            ) => {
                if !touched.is_empty() {
                    cx.events.push(PeerEvent::Touched { conn, sessions: touched });
                }
                let next = self.pings.answer(conn, &state.members, state.config.id, cx.now.mono);
                self.ping(cx.fx, next);
                Ok(())
            }
            (LearnerStep::Serving, PeerMsg::Request(request)) => {
                cx.events.push(PeerEvent::Request { conn, request });
                Ok(())
            }
            (LearnerStep::Serving, PeerMsg::Revalidate { session, timeout_ms }) => {
                cx.events.push(PeerEvent::Revalidate { conn, session, timeout_ms });
                Ok(())
            }
            (step, msg) => Err(unexpected(msg.name(), step)),
        }
    }

    /// Counts an acknowledgement and commits what now has a quorum.
    fn acknowledge(&mut self, state: &mut PeerState, by: ServerId, zxid: Zxid, cx: &mut StepContext<'_>) {
        let Some(acks) = self.outstanding.get_mut(&zxid) else { return };
        if !acks.insert(by) {
            return;
        }
        let have = acks.iter().filter(|s| state.members.is_voter(**s)).count();
        let need = state.members.quorum_size();
        cx.fx.report(|| ProtocolEvent::Acked { zxid, by, have, need });
        self.commit_acknowledged(state, cx);
    }

    /// Commits, strictly in order, every proposal that has a quorum.
    pub(super) fn commit_acknowledged(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) {
        while let Some((next, acks)) = self.outstanding.first_key_value() {
            let enough = (state.members.commits(*next, acks) && state.excludes_other_leaders(acks))
                || (state.breaks(BrokenRule::OldQuorumOnly) && state.members.committed.has_quorum(acks))
                || (state.breaks(BrokenRule::CommitWithoutQuorum) && !acks.is_empty());
            if !enough || self.designated_leader.is_some() || state.is_disk_lagging() {
                break;
            }
            let Some((next, acks)) = self.outstanding.pop_first() else { break };
            self.commit(state, next, &acks, cx);
        }
    }

    fn commit(&mut self, state: &mut PeerState, zxid: Zxid, acks: &BTreeSet<ServerId>, cx: &mut StepContext<'_>) {
        cx.state_machine.confirm_before(zxid, cx.fx);
        let designated = state
            .is_open_change(zxid)
            .then(|| state.designated_leader(acks.iter().copied(), self.outstanding.values()));
        let txn = state.history.get(zxid).map(|e| &e.txn);
        for (conn, learner) in &self.learners {
            if !learner.step.gets_proposals() {
                continue;
            }
            match (designated, txn) {
                (None, _) if learner.votes => cx.send(*conn, PeerMsg::Commit { zxid }),
                (None, Some(txn)) => cx.send(*conn, PeerMsg::Inform { zxid, txn: txn.clone() }),
                (Some(designated), _) if learner.votes => {
                    cx.send(*conn, PeerMsg::CommitAndActivate { zxid, designated });
                }
                (Some(designated), Some(txn)) => {
                    cx.send(*conn, PeerMsg::InformAndActivate { zxid, designated, txn: txn.clone() });
                }
                (_, None) => {}
            }
        }
        state.commit_upto(zxid, cx);
        if let Some(to) = designated.filter(|to| *to != state.config.id) {
            self.transfer_leadership(to, cx);
        }
    }

    /// Stops leading, but keeps the connections until the learners know the next leader and clients have their answers.
    fn transfer_leadership(&mut self, to: ServerId, cx: &mut StepContext<'_>) {
        cx.fx.report(|| ProtocolEvent::LeadershipTransferred { to });
        self.designated_leader = Some(to);
    }

    pub(super) fn on_synced(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) -> RoleOutcome {
        let durable = state.durable();
        let me = state.config.id;
        let ready: Vec<_> =
            self.outstanding.range(..=durable).filter(|(_, acks)| !acks.contains(&me)).map(|(z, _)| *z).collect();
        for zxid in ready {
            self.acknowledge(state, me, zxid, cx);
        }
        // This includes commits that were held back because the disk was lagging.
        self.commit_acknowledged(state, cx);
        self.advance(state, cx)
    }

    pub(super) fn on_closed(&mut self, conn: ConnId, cx: &mut StepContext<'_>) -> RoleOutcome {
        let server = self.learners.get(&conn).map(|l| l.server);
        self.remove_learner(conn, cx);
        // The designated leader knows its role, so the others can join it.
        if self.designated_leader.is_some() && server == self.designated_leader {
            Err(StandDown::Reconfigured)
        } else {
            Ok(())
        }
    }

    /// Removes a learner whose connection ended. Its acknowledgements of uncommitted transactions no longer count,
    /// because its log may be truncated when it comes back.
    fn remove_learner(&mut self, conn: ConnId, cx: &mut StepContext<'_>) {
        let Some(learner) = self.learners.remove(&conn) else { return };
        self.pings.leave(conn);
        for acks in self.outstanding.values_mut() {
            acks.remove(&learner.server);
        }
        cx.events.push(PeerEvent::LearnerGone { conn });
    }

    pub(super) fn on_tick(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) -> RoleOutcome {
        let now = cx.now.mono;
        if !matches!(self.stage, Stage::Broadcast { .. }) {
            return if now >= self.deadline { Err(StandDown::NoQuorumInTime) } else { Ok(()) };
        }
        if now < self.ping_at {
            return Ok(());
        }
        if self.designated_leader.is_some() {
            return Err(StandDown::Reconfigured);
        }
        // Another server can lead instead, even if the others could still commit without this disk: all that they
        // commit would stay in memory here. The followers need not be a quorum for that: a server that can't connect
        // to this leader may help to elect the next one. A server with a hung disk takes no part in the election.
        if state.is_disk_hung(now) && state.members.voters().len() > 1 {
            return Err(StandDown::DiskHangs);
        }
        self.ping_at = now + state.config.tick / 2;
        self.half_tick = !self.half_tick;
        self.send_awaited_snapshots(state, cx);
        self.update_history_hold(state);
        let patience = state.config.sync_time();
        let silent: Vec<_> = self
            .learners
            .iter()
            .filter(|(_, l)| {
                let is_busy = l.step != LearnerStep::Serving || l.is_applying_history;
                let limit = if is_busy { state.config.init_time() } else { patience };
                l.heard + limit < now || l.oldest_unacked.is_some_and(|(_, since)| since + limit < now)
            })
            .map(|(c, _)| *c)
            .collect();
        for conn in silent {
            cx.drop_conn(conn, DropReason::Silent);
            self.remove_learner(conn, cx);
        }
        if !self.half_tick {
            // A new voter that has joined as an observer acknowledges nothing.
            let counts = |l: &&LearnerConn| l.step.gets_proposals() && (l.votes || !state.knows_peers());
            let mut alive: BTreeSet<_> = self.learners.values().filter(counts).map(|l| l.server).collect();
            alive.insert(state.config.id);
            if !state.members.has_quorum(&alive) || !state.excludes_other_leaders(&alive) {
                return Err(StandDown::LostQuorum);
            }
        }
        self.pings.ask_all(now);
        // Learners that are still joining take the ping as a sign of life.
        let all = self.learners.iter().filter(|(_, l)| l.step.gets_proposals()).map(|(conn, _)| *conn).collect();
        self.ping(cx.fx, all);
        Ok(())
    }

    /// Moves through the stages as far as possible.
    pub(super) fn advance(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) -> RoleOutcome {
        let me = state.config.id;
        loop {
            match &mut self.stage {
                Stage::Discovery { heard } => {
                    let servers: BTreeSet<_> = heard.keys().copied().collect();
                    if !state.members.has_quorum(&servers) {
                        return Ok(());
                    }
                    let highest = heard.values().copied().max().unwrap_or(state.accepted).max(state.promised_elsewhere);
                    let highest = if state.breaks(BrokenRule::IgnoreEpoch) { state.current } else { highest };
                    if highest >= Epoch::LAST {
                        return Err(StandDown::CounterUsedUp);
                    }
                    let epoch = highest.next();
                    cx.fx.report(|| ProtocolEvent::EpochProposed { epoch, heard: servers.into_iter().collect() });
                    let lsn = state.accept_epoch(epoch, cx.fx);
                    self.stage = Stage::Promising { epoch, lsn };
                }
                Stage::Promising { epoch, lsn } => {
                    if state.synced < *lsn {
                        return Ok(());
                    }
                    let epoch = *epoch;
                    for (conn, learner) in &mut self.learners {
                        cx.send(*conn, PeerMsg::LeaderInfo { epoch, protocol: PROTOCOL_VERSION });
                        learner.step = LearnerStep::EpochSent;
                    }
                    self.deadline = cx.now.mono + state.config.init_time();
                    self.stage = Stage::Agreeing { epoch, promised: BTreeSet::from([me]) };
                }
                Stage::Agreeing { epoch, promised } => {
                    if !state.members.has_quorum(promised) || !state.covers_shorter_lists(promised) {
                        return Ok(());
                    }
                    let epoch = *epoch;
                    cx.fx.report(|| ProtocolEvent::EpochAgreed { epoch, by: promised.iter().copied().collect() });
                    state.discard_unconfirmed_config(cx);
                    state.propose_initial_config(epoch, cx);
                    let lsn = state.begin_epoch(epoch, cx.fx);
                    self.deadline = cx.now.mono + state.config.init_time();
                    self.stage = Stage::Synchronization { epoch, lsn, synced_voters: BTreeSet::new() };
                    let ready: Vec<_> = self.connections().collect();
                    for conn in ready {
                        self.synchronize(state, conn, cx);
                    }
                }
                Stage::Synchronization { epoch, lsn, synced_voters } => {
                    if state.synced >= *lsn {
                        synced_voters.insert(me);
                    }
                    if !state.members.has_quorum(synced_voters) || !state.excludes_other_leaders(synced_voters) {
                        return Ok(());
                    }
                    let (epoch, by) = (*epoch, core::mem::take(synced_voters));
                    self.stage = Stage::Broadcast { epoch };
                    self.establish(state, epoch, by, cx);
                }
                Stage::Broadcast { .. } => return Ok(()),
            }
        }
    }

    /// A quorum has the initial history on disk, so it is committed, and clients may connect.
    fn establish(&mut self, state: &mut PeerState, epoch: Epoch, by: BTreeSet<ServerId>, cx: &mut StepContext<'_>) {
        self.last_proposed = epoch.start();
        self.ping_at = cx.now.mono + state.config.tick / 2;
        let holders: Vec<ServerId> = by.into_iter().collect();
        cx.fx.report(|| ProtocolEvent::Established { epoch, by: holders.clone() });
        state.mark_intact(cx.fx);
        state.record_leadership(epoch);
        state.commit_upto(state.history.last(), cx);
        state.commit_config(state.history.last(), Some(epoch.start().0), cx);
        let designated_leader = state.designated_leader(holders, []);
        for (conn, learner) in &mut self.learners {
            learner.heard = cx.now.mono;
            if learner.step == LearnerStep::NewLeaderAcked {
                learner.step = LearnerStep::Serving;
                cx.send(*conn, PeerMsg::UpToDate);
                self.pings.join(*conn, learner.server, learner.votes, cx.now.mono);
            }
        }
        cx.events.push(PeerEvent::Established);
        if designated_leader != state.config.id {
            self.transfer_leadership(designated_leader, cx);
        }
    }
}
