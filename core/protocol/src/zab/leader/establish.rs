//! Discovery and synchronisation: an elected server gets an epoch of its own, and commits its history.

use super::learners::{LearnerConn, LearnerStep};
use super::{Leader, LeaderStep};
use crate::collections::BTreeSet;
use crate::config::{BrokenRule, MemberKind};
use crate::effect::DropReason;
use crate::error::Violation;
use crate::id::{ConnId, Epoch, ServerId, Zxid};
use crate::protocol_event::{ProtocolEvent, StandDown};
use crate::wire::peer::{LearnerInfo, PROTOCOL_VERSION, PeerMsg};
use crate::zab::state::{PeerEvent, PeerState, RoleOutcome, StepContext};
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

impl Leader {
    /// Moves through the stages as far as possible. Each one waits for a quorum or for the disk.
    pub(in crate::zab) fn advance(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) -> RoleOutcome {
        loop {
            match &mut self.stage {
                LeaderStep::Discovery { heard } => {
                    let servers: BTreeSet<_> = heard.keys().copied().collect();
                    if !state.members.has_quorum(&servers) {
                        return Ok(());
                    }
                    let highest = heard.values().copied().max().unwrap_or(state.accepted);
                    self.choose_epoch(state, highest, servers, cx)?;
                }
                LeaderStep::Promising { epoch, lsn } => {
                    if state.synced < *lsn {
                        return Ok(());
                    }
                    let epoch = *epoch;
                    self.announce_epoch(state, epoch, cx);
                }
                LeaderStep::Agreeing { epoch, promised } => {
                    if !state.members.has_quorum(promised) || !state.covers_shorter_lists(promised) {
                        return Ok(());
                    }
                    let epoch = *epoch;
                    cx.fx.report(|| ProtocolEvent::EpochAgreed { epoch, by: promised.iter().copied().collect() });
                    self.begin_synchronization(state, epoch, cx);
                }
                LeaderStep::Synchronization { epoch, lsn, synced_voters } => {
                    if state.synced >= *lsn && synced_voters.insert(state.config.id) {
                        if state.is_mixed() {
                            self.deadline = cx.now.mono + state.config.init_time();
                        }
                        self.synchronize_all(state, cx);
                        continue;
                    }
                    if !state.members.has_quorum(synced_voters) || !state.excludes_other_leaders(synced_voters) {
                        return Ok(());
                    }
                    let (epoch, by) = (*epoch, core::mem::take(synced_voters));
                    self.stage = LeaderStep::Broadcast { epoch };
                    self.establish(state, epoch, by, cx);
                    self.synchronize_all(state, cx);
                }
                LeaderStep::Broadcast { .. } => return Ok(()),
            }
        }
    }

    /// FOLLOWERINFO or OBSERVERINFO: admits a learner. Notes its last promise, or tells it the epoch if that is chosen.
    pub(super) fn on_learner_info(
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
            return learner.step.on_stray_packet("FOLLOWERINFO");
        }
        check_identity(state, server, follower)?;
        check_claims(state, accepted, info)?;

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
        let mut learner = LearnerConn::new(server, votes, step, heard);
        match &mut self.stage {
            LeaderStep::Discovery { heard } => {
                if counts {
                    heard.insert(server, accepted);
                }
            }
            LeaderStep::Promising { .. } => {}
            LeaderStep::Agreeing { epoch, .. }
            | LeaderStep::Synchronization { epoch, .. }
            | LeaderStep::Broadcast { epoch } => {
                cx.send(conn, PeerMsg::LeaderInfo { epoch: *epoch, protocol: PROTOCOL_VERSION });
                learner.step = LearnerStep::EpochSent;
            }
        }
        self.learners.insert(conn, learner);
        Ok(())
    }

    /// Chooses an epoch above the `highest` that a quorum has promised, and promises it first.
    ///
    /// Every earlier leader had the promises of a quorum, which shares a server with this one. So its epoch is lower.
    fn choose_epoch(
        &mut self,
        state: &mut PeerState,
        highest: Epoch,
        servers: BTreeSet<ServerId>,
        cx: &mut StepContext<'_>,
    ) -> RoleOutcome {
        debug_assert!(state.members.has_quorum(&servers), "only a quorum knows all earlier epochs");

        let highest = highest.max(state.promised_elsewhere).max(state.epoch_of_members());
        let highest = if state.breaks(BrokenRule::IgnoreEpoch) { state.current } else { highest };
        if highest >= Epoch::LAST {
            return Err(StandDown::CounterUsedUp);
        }

        let epoch = highest.next();
        cx.fx.report(|| ProtocolEvent::EpochProposed { epoch, heard: servers.into_iter().collect() });
        let lsn = state.accept_epoch(epoch, cx.fx);
        self.stage = LeaderStep::Promising { epoch, lsn };
        Ok(())
    }

    /// Sends LEADERINFO. The leader's own promise is durable, so it won't choose this epoch again after a crash.
    fn announce_epoch(&mut self, state: &PeerState, epoch: Epoch, cx: &mut StepContext<'_>) {
        debug_assert_eq!(state.accepted, epoch, "the leader promises its epoch first");

        for (conn, learner) in &mut self.learners {
            cx.send(*conn, PeerMsg::LeaderInfo { epoch, protocol: PROTOCOL_VERSION });
            learner.step = LearnerStep::EpochSent;
        }

        self.deadline = cx.now.mono + state.discovery_time();
        self.stage = LeaderStep::Agreeing { epoch, promised: BTreeSet::from([state.config.id]) };
    }

    /// ACKEPOCH: counts a promise, unless it is repeated (`current` is `None`) or the voter has a newer history.
    ///
    /// Each voter counts only once for an epoch, so an epoch has at most one leader. No voter of the quorum is ahead
    /// of that leader, so it has every committed transaction.
    pub(super) fn on_epoch_ack(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        last: Zxid,
        current: Option<Epoch>,
        cx: &mut StepContext<'_>,
    ) -> Result<(), DropReason> {
        let Some(learner) = self.learners.get_mut(&conn) else { return Ok(()) };
        debug_assert_eq!(learner.step, LearnerStep::EpochSent, "ACKEPOCH answers LEADERINFO");
        let (server, votes) = (learner.server, learner.votes);

        // A promise counts even if the server joins as an observer: it may not know yet that it is a voter.
        let counts = state.members.is_voter(server);
        if let LeaderStep::Agreeing { promised, .. } = &mut self.stage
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
            if counts && state.has_skipped_alone(server, current, last) {
                state.refused_leader = Some((server, last));
                return Err(DropReason::LearnerIsAhead);
            }
            promised.insert(server);
        }

        learner.step = LearnerStep::EpochAcked { last, promised_before: current.is_none() };
        if matches!(self.stage, LeaderStep::Synchronization { .. } | LeaderStep::Broadcast { .. }) {
            self.synchronize(state, conn, cx);
        }
        Ok(())
    }

    /// Makes this leader's history that of the new epoch, and sends it to the learners that have promised.
    ///
    /// The quorum that has promised refuses all earlier leaders, so none of them can add to that history.
    fn begin_synchronization(&mut self, state: &mut PeerState, epoch: Epoch, cx: &mut StepContext<'_>) {
        debug_assert!(
            matches!(&self.stage, LeaderStep::Agreeing { promised, .. } if state.members.has_quorum(promised)),
            "no history changes before a quorum has promised"
        );

        if state.members.voters().len() > 1 {
            state.record_company();
        }
        state.discard_unconfirmed_config(cx);
        state.propose_initial_config(epoch, cx);
        let lsn = state.begin_epoch(epoch, cx.fx);
        self.deadline = cx.now.mono + state.config.init_time();
        self.stage = LeaderStep::Synchronization { epoch, lsn, synced_voters: BTreeSet::new() };

        self.synchronize_all(state, cx);
    }

    /// Sends the history to the learners that have promised and still wait for it.
    fn synchronize_all(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) {
        let ready: Vec<_> = self.connections().collect();
        for conn in ready {
            self.synchronize(state, conn, cx);
        }
    }

    /// The ACK of NEWLEADER: the learner has history and epoch on its disk.
    ///
    /// It gets UPTODATE only once the leader is established. Until then its clients could read uncommitted data.
    ///
    /// Apache's followers may first acknowledge transactions of their history (ZOOKEEPER-4685). Those need no ACK.
    pub(super) fn on_new_leader_ack(&mut self, state: &PeerState, conn: ConnId, zxid: Zxid, cx: &mut StepContext<'_>) {
        let Some(learner) = self.learners.get_mut(&conn) else { return };
        debug_assert_eq!(learner.step, LearnerStep::Syncing, "NEWLEADER was not sent");
        let (server, votes) = (learner.server, learner.votes);

        match &mut self.stage {
            LeaderStep::Synchronization { epoch, synced_voters, .. } if zxid == epoch.start() => {
                learner.step = LearnerStep::NewLeaderAcked;
                // Zebu's observer rejoins as a voter for an open change. Apache's does so only after UPTODATE.
                let is_promoted = state.has_open_change() && state.members.is_voter(server);
                if votes || (is_promoted && state.shows_no_identity(server)) {
                    synced_voters.insert(server);
                }
            }
            LeaderStep::Broadcast { epoch } if zxid == epoch.start() => {
                learner.step = LearnerStep::Serving;
                // From now on the shorter timeout applies, so it starts now.
                learner.oldest_unacked = learner.oldest_unacked.map(|(zxid, _)| (zxid, cx.now.mono));
                cx.send(conn, PeerMsg::UpToDate);
                self.pings.join(conn, server, votes, cx.now.mono);
            }
            _ => {}
        }
    }

    /// A quorum has the initial history on disk, so it is committed, and clients may connect.
    fn establish(&mut self, state: &mut PeerState, epoch: Epoch, by: BTreeSet<ServerId>, cx: &mut StepContext<'_>) {
        debug_assert!(state.members.has_quorum(&by), "only a quorum commits the history");
        debug_assert!(self.outstanding.is_empty(), "nothing is proposed before the history is committed");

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

impl PeerState {
    /// The time limit for each half of the discovery. It moves no data, so `syncLimit` is enough unless disks are slow.
    /// It doubles for those. With all of `initLimit` at once, a disk that hangs would keep the others waiting.
    pub(super) fn discovery_time(&self) -> Duration {
        let config = &self.config;
        if !self.edition.has_contacts() {
            return config.init_time();
        }

        let first = config.sync_time().max(config.silence_limit());
        first.saturating_mul(2_u32.saturating_pow(self.slow_discoveries)).min(config.init_time())
    }
}

/// A learner must be another member of this ensemble. Quorums are counted by id, so a wrong id could fake one.
fn check_identity(state: &PeerState, server: ServerId, follower: bool) -> Result<(), DropReason> {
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
    Ok(())
}

/// A learner must not have a newer configuration than its leader, nor an epoch that can't be genuine.
fn check_claims(state: &PeerState, accepted: Epoch, info: &LearnerInfo) -> Result<(), DropReason> {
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
    Ok(())
}
