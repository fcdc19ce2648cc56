//! Fast leader election. Each server shows the best vote that it has received, until a quorum shows the same vote and
//! no better one comes for a moment.

use crate::collections::{BTreeMap, BTreeSet};
use crate::config::BrokenRule;
use crate::disk_integrity::DiskIntegrity;
use crate::effect::Effect;
use crate::id::ServerId;
use crate::protocol_event::{ProtocolEvent, VoteCriterion};
use crate::status::{Deadline, Timer, TimerKind};
use crate::time::Instant;
use crate::wire::notification::{Notification, ServerState, Vote};
use crate::zab::{Peer, PeerState, Role, StepContext};
use alloc::vec::Vec;
use core::time::Duration;

/// The most notifications kept while the log is still being written.
const EARLY_MAX: usize = 100;

/// The state of an election.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub enum Election {
    /// Not started. The vote contains the end of the log, so the log has to be durable first.
    Waiting {
        /// The election doesn't start before this time either.
        until: Option<Instant>,
        /// Notifications received in the meantime, oldest first.
        early: Vec<ReceivedNotification>,
    },
    /// In progress.
    Voting(Voting),
}

/// A notification from another server.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct ReceivedNotification {
    /// The sender.
    pub(super) from: ServerId,
    /// Its content.
    pub(super) notification: Notification,
    /// Whether it was certainly written after this server started.
    pub(super) is_fresh: bool,
}

/// An election in progress.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Voting {
    own: Vote,
    proposal: Vote,
    /// The votes of this round, by voter, with the state the voter was in.
    ballots: BTreeMap<ServerId, Ballot>,
    /// Votes of servers that already have a leader, of any round.
    established_votes: BTreeMap<ServerId, Ballot>,
    resend_interval: Duration,
    resend_at: Instant,
    finalize_at: Option<Instant>,
    /// The best vote received other than the proposal, to explain the outcome.
    runner_up: Option<Vote>,
    /// Voters that are looking and have no transactions. Only kept by a server that has lost its data.
    without_history: BTreeSet<ServerId>,
    /// Voters whose election port has refused a connection since their last notification in this election.
    unreachable_voters: BTreeSet<ServerId>,
}

/// A vote as another server has shown it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
struct Ballot {
    vote: Vote,
    round: i64,
    state: ServerState,
    version: i32,
}

impl Ballot {
    /// Whether two votes count as the same. Votes of looking servers must be equal. Servers that have a leader only
    /// have to agree on leader and epoch, since their zxids may be from different elections. With the oldest message
    /// format only the leader is compared.
    fn agrees(&self, other: &Ballot) -> bool {
        let looking = self.state == ServerState::Looking || other.state == ServerState::Looking;
        if looking {
            self.vote == other.vote && self.round == other.round
        } else if (self.version == 0) != (other.version == 0) {
            self.vote.leader == other.vote.leader
        } else {
            self.vote.leader == other.vote.leader && self.vote.epoch == other.vote.epoch
        }
    }
}

impl Election {
    /// An election that has not started, and won't before `until`.
    pub(super) fn waiting(until: Option<Instant>) -> Election {
        Election::Waiting { until, early: Vec::new() }
    }

    /// Whether the election has not started.
    pub fn is_waiting(&self) -> bool {
        matches!(self, Election::Waiting { .. })
    }

    /// The vote that this server currently shows.
    pub fn proposal(&self) -> Option<Vote> {
        match self {
            Election::Waiting { .. } => None,
            Election::Voting(v) => Some(v.proposal),
        }
    }

    /// The votes of this round by voter.
    pub fn ballots(&self) -> Vec<(ServerId, Vote)> {
        match self {
            Election::Waiting { .. } => Vec::new(),
            Election::Voting(v) => v.ballots.iter().map(|(s, b)| (*s, b.vote)).collect(),
        }
    }

    pub(super) fn timers(&self, state: &PeerState) -> Vec<Timer> {
        let Election::Voting(v) = self else { return Vec::new() };
        let finalize =
            v.finalize_at.map(|at| Timer { what: TimerKind::Finalize, at, whole: state.config.finalize_wait });
        let votes = Timer { what: TimerKind::Votes, at: v.resend_at, whole: v.resend_interval };
        finalize.into_iter().chain([votes]).collect()
    }

    pub(super) fn next_deadline(&self) -> Option<(Instant, Deadline)> {
        match self {
            Election::Waiting { until, .. } => until.map(|at| (at, Deadline::Notifications)),
            Election::Voting(v) => Some(match v.finalize_at {
                Some(at) if at <= v.resend_at => (at, Deadline::Finalize),
                _ => (v.resend_at, Deadline::Notifications),
            }),
        }
    }
}

impl Voting {
    /// Replaces this server's own vote and no longer counts the old one.
    pub(super) fn reset_vote(&mut self, me: ServerId, own: Vote) {
        self.own = own;
        self.proposal = own;
        self.ballots.remove(&me);
        self.finalize_at = None;
    }

    /// Sets when the final wait ends.
    pub(super) fn wait_until(&mut self, at: Instant) {
        self.finalize_at = Some(at);
    }

    /// Records whether a voter has no transactions.
    pub(super) fn set_without_history(&mut self, voter: ServerId, nothing: bool) {
        if nothing {
            self.without_history.insert(voter);
        } else {
            self.without_history.remove(&voter);
        }
    }

    /// Whether none of these voters has a transaction.
    pub(super) fn are_without_history(&self, mut voters: impl Iterator<Item = ServerId>) -> bool {
        voters.all(|voter| self.without_history.contains(&voter))
    }

    /// Whether this round has only begun, so that votes may still be on their way.
    pub(super) fn is_new(&self, state: &PeerState) -> bool {
        let config = &state.config;
        self.resend_interval <= config.min_notification && config.min_notification < config.max_notification
    }

    /// Servers that take part in this round, including `me`, without those that are not running any more.
    fn participants(&self, me: ServerId) -> BTreeSet<ServerId> {
        let looking = self.ballots.iter().filter(|(_, ballot)| ballot.state == ServerState::Looking).map(|(id, _)| *id);
        looking.chain([me]).filter(|id| !self.unreachable_voters.contains(id)).collect()
    }

    fn adopt(&mut self, vote: Vote) {
        if self.proposal != vote {
            self.consider_runner_up(self.proposal);
        }
        self.proposal = vote;
        self.finalize_at = None;
    }

    fn consider_runner_up(&mut self, other: Vote) {
        if other.leader != ServerId::NONE
            && other.leader != self.proposal.leader
            && self.runner_up.is_none_or(|r| other > r)
        {
            self.runner_up = Some(other);
        }
    }

    /// Voters in `of` whose ballot agrees with `like`.
    fn supporters(of: &BTreeMap<ServerId, Ballot>, like: &Ballot) -> BTreeSet<ServerId> {
        of.iter().filter(|(_, b)| b.agrees(like)).map(|(s, _)| *s).collect()
    }

    /// Whether `leader` may be joined: it says itself that it leads, or it is this server and the vote is of this
    /// round.
    fn is_leader_confirmed(
        &self,
        of: &BTreeMap<ServerId, Ballot>,
        leader: ServerId,
        me: ServerId,
        same_round: bool,
    ) -> bool {
        if leader == me {
            return same_round;
        }
        of.get(&leader).is_some_and(|b| b.state == ServerState::Leading && b.vote.leader == leader)
    }
}

impl PeerState {
    /// Whether the votes of `supporters` are enough to elect a candidate.
    fn elects(&self, vote: &Vote, supporters: &BTreeSet<ServerId>) -> bool {
        let voters = supporters.iter().copied().filter(|voter| !self.still_observes(*voter)).collect();
        let is_quorum = self.members.has_quorum(&voters) && self.covers_shorter_lists(&voters);
        is_quorum && vote.leader != ServerId::NONE && self.voter_with_commits_after(vote.zxid).is_none()
    }

    /// Whether this server may join a leader that `supporters` have chosen.
    fn shows_leader(&self, leader: ServerId, supporters: &BTreeSet<ServerId>) -> bool {
        let with_me = supporters.iter().copied().chain([self.config.id]).collect();
        let is_quorum = self.members.committed.has_quorum(supporters) && self.covers_shorter_lists(&with_me);
        is_quorum || self.is_quorum_of_leader(leader, supporters)
    }

    /// Whether this server could have elected a leader together with `supporters`. That leader may be waiting for a
    /// voter that was restarted after its vote.
    fn completes_quorum(&self, vote: &Vote, supporters: &BTreeSet<ServerId>) -> bool {
        let own = self.own_vote();
        let may_vote = self.has_vote() && self.integrity != DiskIntegrity::Empty && vote.leader != self.config.id;
        let with_me = supporters.iter().copied().chain([self.config.id]).collect();
        self.knows_peers()
            && may_vote
            && (vote.epoch, vote.zxid) >= (own.epoch, own.zxid)
            && self.elects(vote, &with_me)
    }
}

impl Peer {
    /// Starts a new round once all storage effects are durable.
    pub(super) fn begin_election(&mut self, cx: &mut StepContext<'_>) {
        let Role::Looking(Election::Waiting { until, early }) = &mut self.role else { return };
        if until.is_some_and(|at| cx.now.mono < at) || !self.state.is_all_synced() {
            return;
        }
        let early = core::mem::take(early);
        // Other servers can raise the round to any number. The last possible number is used again.
        self.round = self.round.saturating_add(1);
        self.state.compare_lineages(cx.state_machine);
        let own = self.state.own_vote();
        let me = self.state.config.id;
        let mut ballots = BTreeMap::new();
        if self.state.has_vote() {
            ballots.insert(me, Ballot { vote: own, round: self.round, state: ServerState::Looking, version: 2 });
        }
        let resend_interval = self.state.config.min_notification;
        self.role = Role::Looking(Election::Voting(Voting {
            own,
            proposal: own,
            ballots,
            established_votes: BTreeMap::new(),
            resend_interval,
            resend_at: cx.now.mono + resend_interval,
            finalize_at: None,
            runner_up: None,
            without_history: BTreeSet::new(),
            unreachable_voters: BTreeSet::new(),
        }));
        cx.fx.report(|| ProtocolEvent::ElectionStarted { round: self.round, vote: own });
        self.broadcast_vote(cx);
        self.count_votes(cx);
        for received in early {
            self.process_notification(received, cx);
        }
    }

    /// Starts a new round if what is known about the other servers has changed this server's own vote, or has made a
    /// counted vote invalid.
    pub(super) fn restart_outdated_election(&mut self, cx: &mut StepContext<'_>) {
        let Role::Looking(Election::Voting(voting)) = &self.role else { return };
        let is_foreign =
            |(from, b): (&_, &Ballot)| self.state.is_foreign(*from) || self.state.is_foreign(b.vote.leader);
        let is_invalid = voting.ballots.iter().chain(&voting.established_votes).any(is_foreign);
        if is_invalid || (self.state.knows_peers() && voting.own != self.state.own_vote()) {
            self.role = Role::Looking(Election::waiting(None));
            self.begin_election(cx);
        }
    }

    pub(super) fn broadcast_vote(&self, cx: &mut StepContext<'_>) {
        let notification = self.notification();
        for to in self.state.members.voters().into_iter().filter(|s| *s != self.state.config.id) {
            cx.fx.push(Effect::Notify { to, notification: notification.clone() });
        }
    }

    pub(super) fn on_notification(&mut self, from: ServerId, notification: Notification, cx: &mut StepContext<'_>) {
        let is_fresh = self.freshness.on_notification(from);
        let received = ReceivedNotification { from, notification, is_fresh };
        self.learn_about_peer(&received, cx);
        self.process_notification(received, cx);
    }

    fn process_notification(&mut self, received: ReceivedNotification, cx: &mut StepContext<'_>) {
        if self.state.is_foreign(received.from) || self.update_integrity(&received, cx) {
            return;
        }
        if self.leave_split_election(&received, cx) {
            // The new election needs this notification too.
            self.process_notification(received, cx);
            return;
        }
        let ReceivedNotification { from, notification, is_fresh } = received;
        let Role::Looking(election) = &mut self.role else {
            // Only answer servers that are looking. Two servers that answer every notification would never stop.
            if notification.state == ServerState::Looking {
                cx.fx.push(Effect::Notify { to: from, notification: self.notification() });
            }
            return;
        };
        match election {
            Election::Waiting { early, .. } => {
                // Keep only the newest notification of each server, and the newest inquiry.
                early
                    .retain(|other| other.from != from || other.notification.is_inquiry() != notification.is_inquiry());
                if early.len() >= EARLY_MAX {
                    early.remove(0);
                }
                early.push(ReceivedNotification { from, notification, is_fresh });
                return;
            }
            Election::Voting(_) => {}
        }
        if !is_fresh && self.needs_fresh_notifications() {
            self.request_notification(from, cx);
            // An old configuration may list only servers that are gone, so that there is nobody left to ask.
            let may_set_members = self.state.knows_peers() && self.state.config.reconfig.is_enabled();
            if self.state.integrity.is_lost() || (may_set_members && !notification.is_inquiry()) {
                return;
            }
        }
        if notification.is_inquiry() {
            cx.fx.push(Effect::Notify { to: from, notification: self.notification() });
            return;
        }
        if let Some(newer) = self.state.newer_config(from, &notification.config, cx.fx) {
            let like = newer.is_like(&self.state.members.committed);
            self.state.activate(newer, cx);
            if !like {
                // The set of voters may have changed, so restart the election.
                self.role = Role::Looking(Election::Waiting {
                    until: None,
                    early: alloc::vec![ReceivedNotification { from, notification, is_fresh }],
                });
                self.begin_election(cx);
                return;
            }
        }
        let Role::Looking(Election::Voting(voting)) = &mut self.role else { return };
        voting.unreachable_voters.remove(&from);
        if notification.state == ServerState::Following {
            self.unreachable.remove(from);
        }
        let members = &self.state.members;
        if !members.is_voter(from) {
            if self.state.is_voter() {
                cx.fx.push(Effect::Notify { to: from, notification: self.notification() });
            }
            return;
        }
        if notification.state == ServerState::Looking {
            // The sender is looking now, so its former votes for a leader are out of date.
            voting.established_votes.remove(&from);
            voting.ballots.retain(|server, ballot| *server != from || ballot.state == ServerState::Looking);
        }
        let (me, in_older_round) =
            (self.state.config.id, notification.state == ServerState::Looking && notification.round < self.round);
        // With reconfiguration, this server may be a voter in the configuration of the others without knowing it.
        let votes = self.state.has_vote() || (!self.state.is_voter() && self.state.config.reconfig.is_enabled());
        let follows = voting.proposal.leader == ServerId::NONE && votes && notification.vote.leader != me;
        if in_older_round && follows && members.may_lead(notification.vote.leader) {
            // A server without a candidate joins the lower round of servers that have one. They would never join its
            // higher round, since its vote is empty.
            self.round = notification.round;
            voting.ballots.clear();
        } else if in_older_round {
            // Voters always answer an observer, so an observer must not answer back, or the two would never stop. An
            // observer's round doesn't matter to others.
            if self.state.is_voter() {
                cx.fx.push(Effect::Notify { to: from, notification: self.notification() });
            }
            return;
        }
        if notification.state == ServerState::Looking
            && (notification.round, from) == (self.round, voting.proposal.leader)
            && (notification.vote.leader == ServerId::NONE
                || self.state.is_better_vote(&voting.proposal, &notification.vote))
        {
            // The proposed leader no longer has what it would be elected for, so this round can't succeed.
            self.role = Role::Looking(Election::Waiting {
                until: None,
                early: alloc::vec![ReceivedNotification { from, notification, is_fresh }],
            });
            self.begin_election(cx);
            return;
        }
        // A server that has lost data doesn't elect anybody. It waits for a leader elected by the others.
        let elects = self.state.has_vote() || !self.state.is_voter();
        if !members.may_lead(notification.vote.leader) || (notification.state == ServerState::Looking && !elects) {
            return;
        }
        if self.state.is_foreign(notification.vote.leader) {
            return;
        }
        let later = notification.state == ServerState::Looking && notification.round > self.round;
        if later {
            self.round = notification.round;
            voting.ballots.clear();
            voting.adopt(voting.own);
            cx.fx.report(|| ProtocolEvent::RoundJoined { from, round: notification.round });
        }
        if notification.vote.leader == self.state.config.id && voting.own.leader != self.state.config.id {
            // The others still show this server's vote from before it lost data. Tell them that this vote is no longer
            // valid, and don't count it.
            if later {
                voting.resend_at = cx.now.mono + voting.resend_interval;
                self.broadcast_vote(cx);
            }
            return;
        }
        let ballot = Ballot {
            vote: notification.vote,
            round: notification.round,
            state: notification.state,
            version: notification.version,
        };
        let is_unreachable = self.unreachable.contains(notification.vote.leader, cx.now.mono);
        match notification.state {
            ServerState::Looking => {
                let better = self.state.is_better_vote(&notification.vote, &voting.proposal) && !is_unreachable;
                if better {
                    let over = voting.proposal;
                    voting.adopt(notification.vote);
                    cx.fx.report(|| ProtocolEvent::VoteAdopted {
                        from,
                        vote: notification.vote,
                        over,
                        by: VoteCriterion::between(&notification.vote, &over),
                    });
                } else {
                    voting.consider_runner_up(notification.vote);
                }
                let is_repeated = voting.ballots.insert(from, ballot) == Some(ballot);
                if is_repeated && voting.finalize_at.is_some() && self.state.knows_peers() {
                    // A server that repeats its vote every tick would never let the final wait end.
                    return;
                }
                if self.state.is_voter() {
                    let vote = voting.proposal;
                    let own = Ballot { vote, round: self.round, state: ServerState::Looking, version: 2 };
                    voting.ballots.insert(self.state.config.id, own);
                }
                if later || better {
                    // As in Apache's server, only sending a vote postpones the next one, not receiving one. Otherwise
                    // two servers that keep sending a worse vote would keep this server from ever sending the better
                    // one.
                    voting.resend_at = cx.now.mono + voting.resend_interval;
                    self.broadcast_vote(cx);
                }
                self.count_votes(cx);
            }
            ServerState::Following | ServerState::Leading => self.on_leader_notification(from, ballot, cx),
            ServerState::Observing => {}
        }
    }

    /// Checks whether a quorum supports the proposal. If so, each new vote restarts the final wait for a better one.
    fn count_votes(&mut self, cx: &mut StepContext<'_>) {
        let round = self.round;
        let Role::Looking(Election::Voting(voting)) = &mut self.role else { return };
        let like = Ballot { vote: voting.proposal, round, state: ServerState::Looking, version: 2 };
        let supporters = Voting::supporters(&voting.ballots, &like);
        if !self.state.elects(&like.vote, &supporters) {
            voting.finalize_at = None;
            return;
        }
        if voting.finalize_at.is_none() {
            let vote = voting.proposal;
            cx.fx.report(|| ProtocolEvent::QuorumOfVotes { vote, voters: supporters.iter().copied().collect() });
        }
        voting.finalize_at = Some(cx.now.mono + self.state.config.finalize_wait);
        self.end_wait_early(cx);
    }

    /// A voter's host refused the connection, so the voter is not running.
    pub(super) fn on_refused(&mut self, by: ServerId, cx: &mut StepContext<'_>) {
        if let Role::Looking(Election::Voting(voting)) = &mut self.role {
            voting.unreachable_voters.insert(by);
            self.end_wait_early(cx);
            self.state.peers.entry(by).and_modify(|info| info.looking_until = None);
            self.restart_outdated_election(cx);
        }
    }

    /// Ends the final wait at once if no other voter could still send a better vote. Safety doesn't depend on the wait:
    /// a leader needs a quorum of servers whose histories are no longer than its own ([`crate::zab::leader`]). The wait
    /// only makes it likely that one round is enough. A voter that starts now would have missed the end of the wait
    /// anyway.
    fn end_wait_early(&mut self, cx: &StepContext<'_>) {
        let Role::Looking(Election::Voting(voting)) = &mut self.role else { return };
        if !self.state.config.skip_finalize_wait || voting.finalize_at.is_none() {
            return;
        }
        let agrees = |voter: &ServerId| {
            voting.ballots.get(voter).is_some_and(|b| b.vote == voting.proposal && b.state == ServerState::Looking)
        };
        if self.state.members.voters().iter().all(|voter| agrees(voter) || voting.unreachable_voters.contains(voter)) {
            voting.finalize_at = Some(cx.now.mono);
        }
    }

    /// Handles the vote of a server that already has a leader. Joins that leader if a quorum names it and it says
    /// itself that it leads.
    ///
    /// A quorum of the committed configuration is enough, even while a reconfiguration is open, because joining a
    /// leader elects nobody. The proposed configuration could not always show a quorum: new voters are still observers
    /// and don't report that they follow, and the looking server doesn't count itself. Yet the change may need that
    /// server's acknowledgement.
    fn on_leader_notification(&mut self, from: ServerId, ballot: Ballot, cx: &mut StepContext<'_>) {
        let me = self.state.config.id;
        let round = self.round;
        let Role::Looking(Election::Voting(voting)) = &mut self.role else { return };
        // `zab/data_loss.rs` explains why the leader itself has to confirm this epoch.
        let witness = self.state.integrity.is_lost().then_some(ballot.vote.leader);
        let is_reachable = !self.unreachable.contains(ballot.vote.leader, cx.now.mono);
        let enough = |supporters: &BTreeSet<ServerId>| {
            let is_needed = is_reachable && self.state.completes_quorum(&ballot.vote, supporters);
            (is_needed || self.state.shows_leader(ballot.vote.leader, supporters))
                && witness.is_none_or(|leader| supporters.contains(&leader))
        };
        let leader = ballot.vote.leader;
        let mut joined = None;
        if ballot.round == round {
            voting.ballots.insert(from, ballot);
            let supporters = Voting::supporters(&voting.ballots, &ballot);
            if enough(&supporters) && voting.is_leader_confirmed(&voting.ballots, leader, me, true) {
                joined = Some(supporters);
            }
        }
        voting.established_votes.insert(from, ballot);
        if joined.is_none() {
            let supporters = Voting::supporters(&voting.established_votes, &ballot);
            let same_round = ballot.round == round;
            if enough(&supporters) && voting.is_leader_confirmed(&voting.established_votes, leader, me, same_round) {
                joined = Some(supporters);
            }
        }
        let waits_for_leader = joined.is_none() && enough(&Voting::supporters(&voting.ballots, &ballot));
        if waits_for_leader && self.state.config.skip_finalize_wait {
            // A quorum follows this leader, but the leader's own notification is missing. It may have ended its
            // election before it knew of this server. Ask it again soon, however long this election has lasted.
            voting.resend_interval = self.state.config.min_notification;
            voting.resend_at = voting.resend_at.min(cx.now.mono + voting.resend_interval);
        }
        if let Some(supporters) = joined
            && self.is_confirmed(leader, Some(&supporters).filter(|_| leader == me), cx)
        {
            self.round = ballot.round;
            self.final_vote = ballot.vote;
            cx.fx.report(|| ProtocolEvent::JoinsLeader { leader, voters: supporters.into_iter().collect() });
            self.start_role(leader, cx);
        }
    }

    pub(super) fn on_election_tick(&mut self, cx: &mut StepContext<'_>) {
        if let Role::Looking(Election::Waiting { until, .. }) = &mut self.role
            && until.is_some_and(|at| at <= cx.now.mono)
        {
            // If storage is still busy, the election waits for it.
            *until = None;
            self.begin_election(cx);
            return;
        }
        self.state.forget_silent_voters(cx.now.mono);
        self.restart_outdated_election(cx);
        let Role::Looking(Election::Voting(voting)) = &mut self.role else { return };
        let now = cx.now.mono;
        if voting.finalize_at.is_some_and(|at| at <= now) {
            let vote = voting.proposal;
            let like = Ballot { vote, round: self.round, state: ServerState::Looking, version: 2 };
            let voters = Voting::supporters(&voting.ballots, &like);
            if self.state.knows_peers() && !self.state.elects(&vote, &voters) {
                // A notification during the final wait has shown another member list or later commits.
                voting.finalize_at = None;
                return;
            }
            let runner_up = voting.runner_up.filter(|r| r.leader != vote.leader);
            if !self.is_confirmed(vote.leader, Some(&voters), cx) {
                self.wait_for_answers(cx);
                return;
            }
            let voters = voters.into_iter().collect();
            self.final_vote = vote;
            cx.fx.report(|| ProtocolEvent::Elected {
                leader: vote.leader,
                vote,
                voters,
                runner_up: runner_up.map(|r| (r, VoteCriterion::between(&vote, &r))),
            });
            self.start_role(vote.leader, cx);
        } else if voting.resend_at <= now && voting.finalize_at.is_some() {
            // Only the final wait is left. Sending the same vote again would only make the others wait longer.
            voting.resend_at = now + voting.resend_interval;
        } else if voting.resend_at <= now {
            let has_changed = self.stop_avoiding_needed_leader(cx) || self.leave_hopeless_candidate(cx);
            let Role::Looking(Election::Voting(voting)) = &mut self.role else { return };
            let doubled = voting.resend_interval.saturating_mul(2);
            // No server waits for the vote of one that has lost data, or has other data or members. So none tells it that
            // a leader has been found. It has to ask.
            let differs = self.state.peers.values().any(|info| info.list.is_some() || info.conflict().is_some());
            let most = if differs || self.state.integrity.is_lost() {
                self.state.config.tick
            } else {
                self.state.config.max_notification
            };
            voting.resend_interval = doubled.min(most).min(self.state.config.max_notification);
            voting.resend_at = now + voting.resend_interval;
            self.broadcast_vote(cx);
            if has_changed {
                self.count_votes(cx);
            }
        }
    }

    /// Votes for a server that it could not connect to if the voters that take part are no quorum without that server.
    /// It has the better vote, so it votes for nobody else. Returns whether the vote has changed.
    fn stop_avoiding_needed_leader(&mut self, cx: &mut StepContext<'_>) -> bool {
        let now = cx.now.mono;
        let me = self.state.config.id;
        let Role::Looking(Election::Voting(voting)) = &mut self.role else { return false };
        if voting.is_new(&self.state) || !self.state.has_vote() {
            return false;
        }
        let participants = voting.participants(me);
        let is_needed = |server: &ServerId| {
            let others = participants.iter().copied().filter(|id| id != server).collect();
            participants.contains(server) && !self.state.members.has_quorum(&others)
        };
        let avoided = voting.ballots.iter().filter(|(server, ballot)| {
            ballot.vote.leader == **server
                && self.unreachable.contains(**server, now)
                && is_needed(server)
                && self.state.is_better_vote(&ballot.vote, &voting.proposal)
        });
        let Some((leader, vote)) = avoided.map(|(server, ballot)| (*server, ballot.vote)).max_by_key(|(_, vote)| *vote)
        else {
            return false;
        };
        self.unreachable.remove(leader);
        let over = voting.proposal;
        voting.adopt(vote);
        cx.fx.report(|| ProtocolEvent::VoteAdopted {
            from: leader,
            vote,
            over,
            by: VoteCriterion::between(&vote, &over),
        });
        voting.ballots.insert(me, Ballot { vote, round: self.round, state: ServerState::Looking, version: 2 });
        true
    }

    /// Votes for another candidate if that one needs only this vote to be elected, while the proposal has had no quorum for
    /// a while. The others can't connect to the proposed server then, or they would have adopted the better vote. The new
    /// candidate still has to beat the own vote, as always. Returns whether the vote has changed.
    fn leave_hopeless_candidate(&mut self, cx: &mut StepContext<'_>) -> bool {
        let now = cx.now.mono;
        let Role::Looking(Election::Voting(voting)) = &mut self.role else { return false };
        if voting.is_new(&self.state) || voting.proposal.leader == voting.own.leader || !self.state.has_vote() {
            return false;
        }
        let me = self.state.config.id;
        let is_electable = |vote: &Vote| {
            let like = Ballot { vote: *vote, round: self.round, state: ServerState::Looking, version: 2 };
            let mut supporters = Voting::supporters(&voting.ballots, &like);
            supporters.insert(me);
            supporters.retain(|voter| !voting.unreachable_voters.contains(voter));
            let is_allowed = *vote == voting.own || self.state.is_better_vote(vote, &voting.own);
            is_allowed && !self.unreachable.contains(vote.leader, now) && self.state.members.has_quorum(&supporters)
        };
        let votes = voting.ballots.values().filter(|ballot| ballot.state == ServerState::Looking).map(|b| b.vote);
        let electable = votes.filter(|v| *v != voting.proposal).find(is_electable);
        // Or a quorum keeps worse votes than this server's own. It would have adopted that one, but has only been shown
        // the proposal.
        let mut keep_worse = voting.participants(me);
        keep_worse.retain(|voter| {
            *voter == me || voting.ballots.get(voter).is_some_and(|b| self.state.is_better_vote(&voting.own, &b.vote))
        });
        let own = Some(voting.own).filter(|own| own.leader == me && self.state.members.has_quorum(&keep_worse));
        let Some(vote) = electable.or(own) else { return false };
        let over = voting.proposal;
        self.unreachable.add(over.leader, now, self.state.config.sync_time());
        voting.adopt(vote);
        cx.fx.report(|| ProtocolEvent::CandidateGivenUp { over, vote });
        voting.ballots.insert(me, Ballot { vote, round: self.round, state: ServerState::Looking, version: 2 });
        true
    }

    /// Whether the simulator makes this server ignore epochs when it compares votes.
    pub fn ignores_epoch(&self) -> bool {
        self.state.breaks(BrokenRule::IgnoreEpoch)
    }
}
