//! What a side counts: the votes or acknowledgements that have arrived, and how many are needed.

use super::holdings::find;
use super::news::has;
use super::{LOOK_BACK, StageCanvas};
use crate::follow::Presentation;
use crate::follow::reaction::{Consequence, Reaction};
use crate::history::outcomes::OutcomeKind;
use crate::history::waves::{FailoverStep, Wave, WaveKind, WriteStep};
use crate::islands::{Island, is_cut, is_established};
use crate::quorum_rule::QuorumRule;
use crate::texts::{Key, protocols};
use zebu_core::collections::order;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::command::Command;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::protocol::{Stage, StepKind};
use zebu_core::sim::view::{ConfigView, DisplayState, MembersView, Place, ServerView, WorldView};
use zebu_core::stream::message::Transaction;
use zebu_core::wire::notification::Vote;

pub(super) struct Tally {
    pub kind: Counted,
    /// The candidate or the write.
    pub about: String,
    pub names: Vec<String>,
    pub need: usize,

    /// The server that counts, and the entry that it counts for.
    pub counter: Option<ServerId>,
    pub zxid: Option<Zxid>,
}

/// What a tally counts, and how that stands.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Counted {
    Acks,
    Committed,
    HeldBack,
    Votes,
    /// At another server than the candidate.
    HeardVotes,
    EnoughVotes,
    Elected,
    Replies,
    OldVoters,
    NewVoters,
    EnoughReplies,
    Established,
    CommittedEarly,
    /// The servers that had a write when it was discarded.
    Discarded,
    /// The voters of a side without a majority.
    TooFew,
}

impl Counted {
    /// Its long and its short text.
    pub fn keys(self) -> [Key; 2] {
        match self {
            Counted::Acks => [Key::QuorumAcks, Key::QuorumAcksShort],
            Counted::Committed => [Key::QuorumCommitted, Key::QuorumCommittedShort],
            Counted::HeldBack => [Key::QuorumHeldBack, Key::QuorumHeldBackShort],
            Counted::Votes => [Key::QuorumVotes, Key::QuorumVotesShort],
            Counted::HeardVotes => [Key::QuorumHeardVotes, Key::QuorumEnoughVotesShort],
            Counted::EnoughVotes => [Key::QuorumEnoughVotes, Key::QuorumEnoughVotesShort],
            Counted::Elected => [Key::QuorumElected, Key::QuorumElectedShort],
            Counted::Replies => [Key::QuorumReplies, Key::QuorumRepliesShort],
            Counted::OldVoters => [Key::QuorumOldVoters, Key::QuorumOldVotersShort],
            Counted::NewVoters => [Key::QuorumNewVoters, Key::QuorumNewVotersShort],
            Counted::EnoughReplies => [Key::QuorumEnoughReplies, Key::QuorumEnoughRepliesShort],
            Counted::Established => [Key::QuorumEstablished, Key::QuorumEstablishedShort],
            Counted::CommittedEarly => [Key::QuorumCommittedEarly, Key::QuorumCommittedEarlyShort],
            Counted::Discarded => [Key::QuorumDiscarded, Key::QuorumDiscardedShort],
            Counted::TooFew => [Key::QuorumTooFew, Key::QuorumTooFewShort],
        }
    }
}

impl Tally {
    fn new(kind: Counted, about: String, by: &[ServerId], counter: &ServerView, island: &Island<'_>) -> Tally {
        let names = by.iter().filter(|id| island.voters.contains(id)).map(ToString::to_string).collect();
        Tally { kind, about, names, need: counter.quorum, counter: Some(counter.id), zxid: None }
    }

    /// Which counts come first if not all have room: those of an open write, and then those that are nearest to a quorum.
    pub fn rank(&self) -> (bool, usize) {
        let is_open = matches!(self.kind, Counted::Acks | Counted::HeldBack | Counted::OldVoters);
        (!is_open, self.need.saturating_sub(self.names.len()))
    }

    fn among(kind: Counted, by: &[ServerId], config: &ConfigView) -> Tally {
        let names = by.iter().filter(|id| config.voters.contains(id)).map(ToString::to_string).collect();
        Tally { kind, about: String::new(), names, need: config.quorum, counter: None, zxid: None }
    }
}

impl StageCanvas<'_> {
    /// Row by row, and first what the headline speaks of. An old leader may still count ACKs while others count votes.
    pub(super) fn tallies(&self, island: &Island<'_>) -> Vec<Vec<Tally>> {
        if !self.is_counting(island) {
            return Vec::from_iter(self.too_few(island).map(|tally| vec![tally]));
        }

        let waiting = island.servers.iter().filter(|server| self.waits_for_acks(server) && !self.keeps_count(server));
        let mut rows: Vec<Vec<Tally>> = waiting.map(|leader| self.acknowledgements(leader, island)).collect();
        let is_about_votes = self.told_wave().is_some_and(|wave| matches!(wave.kind, WaveKind::Failover(_)));

        if let Some(told) = self.told_tally(island) {
            rows.insert(0, vec![told]);
        } else if let Some(other) = self.election_or_decision(island) {
            rows.insert(if is_about_votes { 0 } else { rows.len() }, vec![other]);
        } else if rows.is_empty() {
            rows.extend(self.too_few(island).map(|tally| vec![tally]));
        }
        rows
    }

    fn waits_for_acks(&self, server: &ServerView) -> bool {
        let has_decided =
            server.protocol.as_ref().is_some_and(|own| matches!(own.stage, Stage::Committed | Stage::Aborted));
        server.state == DisplayState::Leading
            && !has_decided
            && !self.is_outdated(server)
            && server.outstanding.iter().any(|(zxid, _)| self.is_in_focus(*zxid))
    }

    /// Whether a later leader has decided the open writes of this one. Its count only matters while it is told.
    fn is_outdated(&self, leader: &ServerView) -> bool {
        let is_told = self.scene.options.follows || self.scene.wave.and_then(Wave::server) == Some(leader.id);
        let has_successor = self.scene.view.servers.iter().any(|other| other.epoch > leader.epoch);
        leader.protocol.is_none() && has_successor && !is_told
    }

    /// Whether a student has to find out if this leader has enough ACKs.
    fn keeps_count(&self, leader: &ServerView) -> bool {
        let decides = self.scene.focus.shown.is_some_and(|(followed, progress)| {
            progress != Presentation::Done && matches!(followed.reaction.change, Consequence::CountsAck { .. })
        });
        self.scene.is_asking || (decides && self.scene.focus.you == Some(leader.id))
    }

    /// While a write is followed, no other one is counted.
    fn is_in_focus(&self, zxid: Zxid) -> bool {
        self.reaction().and_then(Reaction::zxid).is_none_or(|followed| followed == zxid)
    }

    fn told_zxid(&self) -> Option<Zxid> {
        let wave = self.told_wave()?;
        match (wave.outcomes.first().and_then(OutcomeKind::write), &wave.kind) {
            (Some(write), _) => Some(write.zxid),
            (None, WaveKind::Write(_, zxid, _)) => Some(*zxid),
            (None, WaveKind::Failover(_) | WaveKind::Intervention | WaveKind::Other) => None,
        }
    }

    /// The count that the headline speaks of, if that is over or isn't the leader's.
    fn told_tally(&self, island: &Island<'_>) -> Option<Tally> {
        let wave = self.told_wave().filter(|wave| wave.server().is_some_and(|server| has(island, server)))?;
        match (wave.outcomes.first(), &wave.kind, &*wave.event) {
            (Some(outcome), ..) => self.of_write(outcome, island),
            (None, WaveKind::Write(WriteStep::Commit | WriteStep::Application, zxid, _), _) => {
                let mut outcomes = self.outcomes_since(island, 0).map(|outcome| &outcome.kind);
                self.of_write(outcomes.find(|kind| kind.write().is_some_and(|write| write.zxid == *zxid))?, island)
            }
            (
                None,
                WaveKind::Failover(FailoverStep::Majority),
                TraceEvent::Note { server, what: ProtocolEvent::QuorumOfVotes { vote, voters } },
            ) => {
                let counter = island.servers.iter().find(|counter| counter.id == *server)?;
                // More votes may have arrived since. A server that has decided has forgotten them all.
                let present = ballots_for(counter, *vote);
                let by = if present.len() > voters.len() { &present } else { voters };
                Some(count_of_votes(counter, *vote, by, island, &self.rule))
            }
            _ => None,
        }
    }

    /// Why a write was committed or discarded.
    fn of_write(&self, outcome: &OutcomeKind, island: &Island<'_>) -> Option<Tally> {
        let write = outcome.write()?;
        let leader = island.servers.iter().find(|server| Some(server.id) == outcome.server())?;
        let is_quorum = |servers: &[ServerId]| self.rule.is_met(servers, leader.quorum);
        let (kind, mut by) = match outcome {
            OutcomeKind::Committed { acks, .. } if is_quorum(acks) => (Counted::Committed, acks.clone()),
            OutcomeKind::Committed { acks, .. } => (Counted::CommittedEarly, acks.clone()),
            OutcomeKind::Discarded { holders, .. } if !is_quorum(holders) => (Counted::Discarded, holders.clone()),
            _ => return None,
        };

        order::sort(&mut by);
        by.dedup();
        let about = self.transaction(&write.transaction);
        Some(Tally { zxid: Some(write.zxid), ..Tally::new(kind, about, &by, leader, island) })
    }

    /// Of the write that the headline is about, or else of the oldest open one.
    /// During a reconfiguration the old and the new voters are counted separately.
    fn acknowledgements(&self, leader: &ServerView, island: &Island<'_>) -> Vec<Tally> {
        let mut open = leader.outstanding.iter().filter(|(zxid, _)| self.is_in_focus(*zxid));
        let told = open.clone().find(|(zxid, _)| Some(*zxid) == self.told_zxid());
        let write =
            open.clone().find(|(zxid, _)| find(leader, *zxid).is_some_and(|cell| !cell.transaction.is_session()));
        let Some((zxid, by)) = told.or(write).or(open.next()) else { return Vec::new() };
        if let Some(MembersView { committed, proposed: Some(proposed) }) = &leader.details.members {
            return vec![
                Tally::among(Counted::OldVoters, by, committed),
                Tally::among(Counted::NewVoters, by, proposed),
            ];
        }

        let about = match find(leader, *zxid).map(|cell| &*cell.transaction) {
            Some(Transaction::CloseSession) => self.scene.texts.t(Key::QuorumSessionEnd),
            Some(transaction) => self.transaction(transaction),
            None => zxid.to_string(),
        };
        let (kind, about) = match self.epoch_word() {
            None if by.len() >= leader.quorum => (Counted::EnoughReplies, leader.id.to_string()),
            None => (Counted::Replies, leader.id.to_string()),
            Some(_) if self.rule.is_met(by, leader.quorum) || zxid.epoch() < leader.epoch => (Counted::HeldBack, about),
            Some(_) => (Counted::Acks, about),
        };
        let tally = Tally::new(kind, about, by, leader, island);

        vec![Tally { zxid: Some(*zxid), ..tally }]
    }

    /// Why a side can neither elect nor commit.
    fn too_few(&self, island: &Island<'_>) -> Option<Tally> {
        let running = island.running_voters();
        if running.is_empty() || !self.lacks_majority(island) || self.is_standalone(island) {
            return None;
        }

        Some(Tally {
            kind: Counted::TooFew,
            about: String::new(),
            names: running.iter().map(ToString::to_string).collect(),
            need: island.voters.len() / 2 + 1,
            counter: None,
            zxid: None,
        })
    }

    fn election_or_decision(&self, island: &Island<'_>) -> Option<Tally> {
        if island.is_electing(&self.rule) {
            let followed = self.reaction().map(|reaction| reaction.place);
            return votes(self.scene.view, island, &self.rule, followed).or_else(|| raft_votes(island));
        }

        let leader = island.leader.filter(|leader| !self.waits_for_acks(leader))?;
        let decision = self.last_decision(leader, island)?;
        // Beside "no majority", a full meter would say the opposite.
        (decision.kind == Counted::CommittedEarly || island.has_quorum(&self.rule)).then_some(decision)
    }

    /// What has become of the last write, or else the election of this leader, as long as that is the news.
    fn last_decision(&self, leader: &ServerView, island: &Island<'_>) -> Option<Tally> {
        // An election is news until its leader is established.
        if !is_established(leader) {
            return self.election_or_choice(leader, island, 0);
        }

        let start = self.story_start();
        for outcome in self.outcomes_since(island, start) {
            match &outcome.kind {
                OutcomeKind::Elected { .. } => return self.election_or_choice(leader, island, 0),
                OutcomeKind::Committed { write, .. } | OutcomeKind::Discarded { write, .. }
                    if self.is_in_focus(write.zxid) =>
                {
                    return self.of_write(&outcome.kind, island);
                }
                _ => {}
            }
        }

        // The other protocols have no outcomes of writes and leaders.
        if leader.protocol.is_some() { self.election_or_choice(leader, island, start) } else { None }
    }

    /// The last quorum since a moment that has elected this leader, or chosen its value. It would look like an answer
    /// from servers that can't answer, so it is only shown while all of them are there.
    fn election_or_choice(&self, leader: &ServerView, island: &Island<'_>, start: u64) -> Option<Tally> {
        let entries = self.scene.events.iter().rev().take(LOOK_BACK).take_while(|entry| entry.event >= start);
        let mut events = entries.map(|entry| &*entry.what).take_while(|event| !cuts_off(event, leader.id));
        let (kind, about, by) = events.find_map(|event| match event {
            TraceEvent::Note { server, what: ProtocolEvent::Elected { voters, .. } } if *server == leader.id => {
                Some((Counted::Elected, leader.id.to_string(), voters))
            }
            TraceEvent::ProtocolStep { server, what } if *server == leader.id && self.epoch_word().is_some() => {
                match what.kind {
                    StepKind::Established if what.raft.is_none() => {
                        Some((Counted::Established, leader.id.to_string(), &what.by))
                    }
                    StepKind::Established => Some((Counted::Elected, leader.id.to_string(), &what.by)),
                    StepKind::IsChosen => {
                        Some((Counted::Committed, protocols::step_value(self.scene.texts, &what.value), &what.by))
                    }
                    _ => None,
                }
            }
            _ => None,
        })?;

        let is_there = |id: &ServerId| {
            island.voters.contains(id)
                && island.servers.iter().any(|server| server.id == *id && server.state != DisplayState::Down)
        };
        if by.is_empty() || !by.iter().all(is_there) {
            return None;
        }

        let is_short = kind == Counted::Committed && !self.rule.is_met(by, leader.quorum);
        Some(Tally::new(if is_short { Counted::CommittedEarly } else { kind }, about, by, leader, island))
    }
}

/// Whether a leader has lost a link. Who made its quorum before may still be on its island, through others.
fn cuts_off(event: &TraceEvent, leader: ServerId) -> bool {
    matches!(event, TraceEvent::Command { command: Command::Cut { from, to, .. } } if [*from, *to].contains(&leader))
}

/// The votes for the best candidate, as they have arrived at one server: the followed one, else one that has counted
/// a quorum which reaches the candidate, else the candidate.
fn votes(view: &WorldView, island: &Island<'_>, rule: &QuorumRule, followed: Option<Place>) -> Option<Tally> {
    let counts = island.servers.iter().filter_map(|server| {
        let vote = server.vote.filter(|vote| server.state == DisplayState::Looking && vote.leader != ServerId::NONE)?;
        let by = ballots_for(server, vote);
        (!by.is_empty()).then_some((*server, vote, by))
    });
    let (counter, vote, by) = counts.max_by_key(|(server, vote, by)| {
        let is_followed = Some(Place::Server(server.id)) == followed;
        let heard: Vec<ServerId> = by.iter().copied().filter(|voter| !is_cut(view, *voter, vote.leader)).collect();
        (is_followed, rule.is_met(&heard, server.quorum), server.round, *vote, server.id == vote.leader)
    })?;
    Some(count_of_votes(counter, vote, &by, island, rule))
}

fn ballots_for(counter: &ServerView, vote: Vote) -> Vec<ServerId> {
    counter.ballots.iter().filter(|(_, ballot)| *ballot == vote).map(|(voter, _)| *voter).collect()
}

fn count_of_votes(counter: &ServerView, vote: Vote, by: &[ServerId], island: &Island<'_>, rule: &QuorumRule) -> Tally {
    let kind = match rule.is_met(by, counter.quorum) {
        _ if counter.id != vote.leader => Counted::HeardVotes,
        true => Counted::EnoughVotes,
        false => Counted::Votes,
    };
    Tally::new(kind, vote.leader.to_string(), by, counter, island)
}

/// A candidate of Raft reports only how many votes it has.
fn raft_votes(island: &Island<'_>) -> Option<Tally> {
    let candidates = island
        .servers
        .iter()
        .filter(|server| server.state == DisplayState::Looking)
        .filter_map(|server| Some((*server, server.figures.votes?)));
    let (candidate, votes) = candidates.max_by_key(|(server, votes)| (server.epoch, *votes))?;
    Some(Tally {
        names: vec![String::new(); votes],
        ..Tally::new(Counted::Votes, candidate.id.to_string(), &[], candidate, island)
    })
}
