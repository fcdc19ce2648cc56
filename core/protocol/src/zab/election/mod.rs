//! Fast leader election: the servers look for the one with the newest history.
//!
//! A *vote* names a candidate, with the epoch and the last zxid of its history. The higher epoch wins, then the higher
//! zxid, then the higher server id. A server sends its vote to the others in a *notification*. The vote that it
//! currently sends is its *proposal*, and a vote that it has recorded is a *ballot*.
//!
//! The paper leaves this phase to an oracle, which may name any server.
//!
//! # Apache's rules
//!
//! While all links work, these decide who leads.
//!
//! | | Rule | Function | File |
//! |---|---|---|---|
//! | 1 | Begin a new round, and vote for yourself. | `begin_election` | this one |
//! | 2 | Count only votes of voters, for servers that may lead. | `admit` | `admission.rs` |
//! | 3 | Join a later round, and forget the ballots of yours. | `join_later_round` | `votes.rs` |
//! | 4 | Adopt a better vote, and tell everybody. | `on_looking_vote` | `votes.rs` |
//! | 5 | When a quorum agrees, wait a moment for a better vote. | `count_votes` | `votes.rs` |
//! | 6 | If none comes, lead or follow. | `finish_election` | `votes.rs` |
//! | 7 | If a quorum already has a leader, join it. | `on_leader_notification` | `joining.rs` |
//! | 8 | Until then, repeat your vote. | `repeat_vote` | `retry.rs` |
//!
//! `notifications.rs` sends and receives the votes. `../extras/mod.rs` lists rules 9 to 25, for broken links, lost data and changes of the members.
//!
//! # Why this is safe
//!
//! A committed transaction is on the disks of a quorum, and any two quorums share a server. That server votes for no
//! history that is older than its own. So the winner has every committed transaction.
//!
//! The election doesn't guarantee a single winner: votes are not stored, and may change after they were counted. The
//! [`leader`](super::leader) guarantees that. Before it changes any history, a quorum must promise it a new epoch on
//! disk, and it compares their histories with its own again. So a wrong outcome costs time, but no data.

mod admission;
mod joining;
mod notifications;
mod retry;
mod votes;

use crate::collections::{BTreeMap, BTreeSet};
use crate::config::BrokenRule;
use crate::config::MemberKind;
use crate::disk_integrity::DiskIntegrity;
use crate::id::{Epoch, ServerId, Zxid};
use crate::protocol_event::ProtocolEvent;
use crate::status::{Deadline, Timer, TimerKind};
use crate::time::Instant;
use crate::wire::notification::{Notification, ServerState, Vote};
use crate::zab::{Peer, PeerState, Role, StepContext};
use alloc::vec::Vec;
use core::time::Duration;

/// The version of the notifications that this server sends.
const NOTIFICATION_VERSION: i32 = 2;

/// The state of an election.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(target_pointer_width = "64", expect(clippy::large_enum_variant, reason = "public, and one for each server"))]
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
    /// The vote with which this server has begun the round.
    pub(super) own: Vote,
    /// The best vote that it knows of in this round.
    pub(super) proposal: Vote,
    /// The votes of this round, by voter, with the state the voter was in.
    pub(super) ballots: BTreeMap<ServerId, Ballot>,
    /// Votes of servers that already have a leader, of any round.
    pub(super) established_votes: BTreeMap<ServerId, Ballot>,
    /// The pause before the proposal is repeated, and its end.
    resend_interval: Duration,
    resend_at: Instant,
    /// The end of the final wait. Only set while a quorum supports the proposal.
    pub(super) finalize_at: Option<Instant>,
    /// When relayed votes have had their chance, unless that time has passed.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) stalls_at: Option<Instant>,
    /// The best vote received other than the proposal, to explain the outcome.
    runner_up: Option<Vote>,
    /// Voters that are looking and have no transactions. Only kept by a server that has lost its data.
    without_history: BTreeSet<ServerId>,
    /// Voters whose election port has refused a connection since their last notification in this election.
    unreachable_voters: BTreeSet<ServerId>,
    /// The servers that are no voters, and have had an answer since the proposal was last sent to the voters.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    answered: BTreeSet<ServerId>,
}

/// A vote as another server has shown it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Ballot {
    pub(super) vote: Vote,
    round: i64,
    pub(super) state: ServerState,
    version: i32,
}

impl Ballot {
    /// The ballot of a server that is still looking.
    pub(super) fn looking(vote: Vote, round: i64) -> Ballot {
        Ballot { vote, round, state: ServerState::Looking, version: NOTIFICATION_VERSION }
    }

    /// Whether two ballots count as the same.
    fn agrees(&self, other: &Ballot) -> bool {
        if self.state == ServerState::Looking || other.state == ServerState::Looking {
            return self.vote == other.vote && self.round == other.round;
        }

        // Both servers have a leader. They may have joined it in different elections, so their zxids and rounds say
        // nothing. An epoch in the oldest format of notifications can't be compared with one in a newer format.
        let has_same_format = (self.version == 0) == (other.version == 0);
        if !has_same_format {
            return self.vote.leader == other.vote.leader;
        }
        self.vote.leader == other.vote.leader && self.vote.epoch == other.vote.epoch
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
            Election::Voting(voting) => Some(voting.proposal),
        }
    }

    /// The votes of this round by voter.
    pub fn ballots(&self) -> Vec<(ServerId, Vote)> {
        match self {
            Election::Waiting { .. } => Vec::new(),
            Election::Voting(voting) => voting.ballots.iter().map(|(voter, ballot)| (*voter, ballot.vote)).collect(),
        }
    }

    pub(super) fn timers(&self, state: &PeerState) -> Vec<Timer> {
        let Election::Voting(voting) = self else { return Vec::new() };

        let mut timers = Vec::new();
        if let Some(at) = voting.finalize_at {
            timers.push(Timer { what: TimerKind::Finalize, at, whole: state.config.finalize_wait });
        }
        timers.push(Timer { what: TimerKind::Votes, at: voting.resend_at, whole: voting.resend_interval });
        timers
    }

    /// `silence`: when the contacts change if nothing arrives.
    pub(super) fn next_deadline(&self, silence: Option<Instant>) -> Option<(Instant, Deadline)> {
        match self {
            Election::Waiting { until, .. } => until.map(|at| (at, Deadline::Notifications)),
            Election::Voting(voting) => Some(voting.next_deadline(silence)),
        }
    }
}

impl Voting {
    fn new(state: &PeerState, own: Vote, proposal: Vote, now: Instant) -> Voting {
        let resend_interval = state.config.min_notification;
        Voting {
            own,
            proposal,
            ballots: BTreeMap::new(),
            established_votes: BTreeMap::new(),
            resend_interval,
            resend_at: now + resend_interval,
            finalize_at: None,
            stalls_at: Some(now + resend_interval),
            runner_up: None,
            without_history: BTreeSet::new(),
            unreachable_voters: BTreeSet::new(),
            answered: BTreeSet::new(),
        }
    }

    fn next_deadline(&self, silence: Option<Instant>) -> (Instant, Deadline) {
        if let Some(at) = self.finalize_at {
            if at <= self.resend_at {
                return (at, Deadline::Finalize);
            }
            return (self.resend_at, Deadline::Notifications);
        }

        match self.stalls_at.or(silence) {
            Some(review_at) => (review_at.min(self.resend_at), Deadline::Notifications),
            None => (self.resend_at, Deadline::Notifications),
        }
    }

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
    pub(super) fn set_without_history(&mut self, voter: ServerId, is_without: bool) {
        if is_without {
            self.without_history.insert(voter);
        } else {
            self.without_history.remove(&voter);
        }
    }

    /// Whether none of these voters has a transaction.
    pub(super) fn are_without_history(&self, mut voters: impl Iterator<Item = ServerId>) -> bool {
        voters.all(|voter| self.without_history.contains(&voter))
    }

    /// Changes the proposal. The final wait was for the old one, so it ends.
    pub(super) fn adopt(&mut self, vote: Vote) {
        if self.proposal != vote {
            self.consider_runner_up(self.proposal);
        }
        self.proposal = vote;
        self.finalize_at = None;
    }

    fn consider_runner_up(&mut self, other: Vote) {
        let is_rival = other.leader != ServerId::NONE && other.leader != self.proposal.leader;
        if is_rival && self.runner_up.is_none_or(|runner_up| other > runner_up) {
            self.runner_up = Some(other);
        }
    }

    /// The voters in `ballots` that agree with `like`.
    pub(super) fn supporters(ballots: &BTreeMap<ServerId, Ballot>, like: &Ballot) -> BTreeSet<ServerId> {
        ballots.iter().filter(|(_, ballot)| ballot.agrees(like)).map(|(voter, _)| *voter).collect()
    }
}

impl Role {
    /// The election in progress, for the steps that have it as their precondition.
    pub(super) fn voting(&mut self) -> Option<&mut Voting> {
        debug_assert!(matches!(self, Role::Looking(Election::Voting(_))), "no election is in progress");
        if let Role::Looking(Election::Voting(voting)) = self { Some(voting) } else { None }
    }
}

impl Peer {
    /// Rule 1: begins a new round with this server's own vote.
    pub(super) fn begin_election(&mut self, cx: &mut StepContext<'_>) {
        let now = cx.now.mono;
        let Role::Looking(Election::Waiting { until, early }) = &mut self.role else { return };
        self.state.complete_change_alone(cx);

        // The tick at the end of the pause calls this again.
        if until.is_some_and(|until| now < until) {
            return;
        }
        // Suppose that this server voted with a log that is not on its disk yet, and then lost power. The others would
        // elect it for a history that it no longer has. `on_synced` calls this again.
        if !self.state.is_all_synced() {
            return;
        }
        let early = core::mem::take(early);

        // Other servers can raise the round to any number. The last possible number is used again.
        self.round = self.round.saturating_add(1);
        self.state.compare_lineages(cx.state_machine);

        let own = self.opening_vote(now);
        let proposal = self.first_hand_vote(now).unwrap_or(own);
        let mut voting = Voting::new(&self.state, own, proposal, now);
        if self.state.has_vote() {
            voting.ballots.insert(self.state.config.id, Ballot::looking(proposal, self.round));
        }
        self.role = Role::Looking(Election::Voting(voting));

        cx.fx.report(|| ProtocolEvent::ElectionStarted { round: self.round, vote: proposal });
        self.broadcast_vote(cx);
        // A single voter is a quorum by itself.
        self.count_votes(cx);

        for received in early {
            self.process_notification(received, cx);
        }
    }

    /// Gives up the present round, and begins the next one.
    pub(super) fn restart_election(&mut self, cx: &mut StepContext<'_>) {
        self.role = Role::Looking(Election::waiting(None));
        self.begin_election(cx);
    }

    /// Rule 16: whether news about the other servers has changed this server's own vote, or made a ballot invalid.
    pub(super) fn is_election_outdated(&self, now: Instant) -> bool {
        let Role::Looking(Election::Voting(voting)) = &self.role else { return false };

        for (voter, ballot) in voting.ballots.iter().chain(&voting.established_votes) {
            if self.state.is_foreign(*voter) || self.state.is_foreign(ballot.vote.leader) {
                return true;
            }
        }
        self.has_outdated_vote(voting, now)
    }

    /// The others may have adopted the old vote. Only a new round makes them forget it.
    pub(super) fn restart_outdated_election(&mut self, cx: &mut StepContext<'_>) {
        if self.is_election_outdated(cx.now.mono) {
            self.restart_election(cx);
        }
    }

    /// Begins the election, finishes it or repeats the vote, whichever is due.
    pub(super) fn on_election_tick(&mut self, cx: &mut StepContext<'_>) {
        let now = cx.now.mono;
        if let Role::Looking(Election::Waiting { until, .. }) = &mut self.role
            && until.is_some_and(|at| at <= now)
        {
            *until = None;
            self.begin_election(cx);
            return;
        }

        self.state.forget_silent_voters(now);
        self.restart_outdated_election(cx);
        self.review_election(cx);

        let Role::Looking(Election::Voting(voting)) = &mut self.role else { return };
        let is_time_to_repeat = voting.resend_at <= now;
        match voting.finalize_at {
            Some(at) if at <= now => self.finish_election(cx),
            // Only the final wait is left. Sending the same vote again would only make the others wait longer.
            Some(_) if is_time_to_repeat => voting.resend_at = now + voting.resend_interval,
            None if is_time_to_repeat => self.repeat_vote(cx),
            Some(_) | None => {}
        }
    }

    /// Whether the simulator makes this server ignore epochs when it compares votes.
    pub fn ignores_epoch(&self) -> bool {
        self.state.breaks(BrokenRule::IgnoreEpoch)
    }
}

impl PeerState {
    /// The vote with which this server starts an election: for itself, unless it must not lead.
    ///
    /// A vote for nobody still has an epoch and a zxid. This server only adopts votes that are at least as good.
    pub(super) fn own_vote(&self) -> Vote {
        let me = self.config.id;
        if !self.is_eligible() {
            // A future or former member may have acknowledged transactions. An observer takes any leader.
            let is_stranger = !self.members.committed.is_voter(me) && self.joins_as() == MemberKind::Participant;
            if is_stranger {
                return vote_for_nobody(self.current, self.claimed_last());
            }
            return vote_for_nobody(Epoch(i64::MIN), Zxid(i64::MIN));
        }

        match self.integrity {
            DiskIntegrity::Intact | DiskIntegrity::Empty => {
                // Some voters could not follow this server: see `member_lists.rs` and `foreign_data/` in `extras/`.
                if self.is_unlisted(me) || self.would_mislead_voters() {
                    return vote_for_nobody(self.current, self.history.last());
                }
                Vote { leader: me, epoch: self.current, zxid: self.history.last() }
            }
            // It knows how good a history it has lost, and asks as much of a candidate.
            DiskIntegrity::Damaged { .. } => match self.lost_history {
                Some((epoch, last)) => vote_for_nobody(epoch, last),
                None => vote_for_nobody(self.claimed_epoch(), self.only_copy.unwrap_or(self.claimed_last())),
            },
            // The vote tells the others at least that there was something: a promise, if nothing else.
            DiskIntegrity::Lost { known: Zxid::ZERO } => vote_for_nobody(self.accepted, Zxid::ZERO),
            DiskIntegrity::Lost { known } => vote_for_nobody(self.current, known),
        }
    }
}

fn vote_for_nobody(epoch: Epoch, zxid: Zxid) -> Vote {
    Vote { leader: ServerId::NONE, epoch, zxid }
}
