//! The decisions that a student makes in a server's place. The right choice is the one that the core has made.

use super::reaction::{Consequence, EventFacts, Reaction};
use crate::history::driver::Driver;
use crate::history::event_index::Activity;
use zebu_core::config::{BrokenRule, MemberKind};
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::protocol_event::SyncKind;
use zebu_core::sim::command::Command;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::{Place, ServerView, WorldView};
use zebu_core::stream::message::Subject;
use zebu_core::wire::notification::Vote;

/// What a server can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Choice {
    AdoptVote,
    KeepVote,
    SendAck,
    HoldAck,
    Commit,
    Wait,
    AcceptEpoch,
    RefuseEpoch,
    Sync(SyncKind),
}

/// What a decision is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Vote,
    Ack,
    Commit,
    Epoch,
    Sync,
}

impl Kind {
    /// Always in the same order.
    pub fn choices(self) -> &'static [Choice] {
        match self {
            Kind::Vote => &[Choice::AdoptVote, Choice::KeepVote],
            Kind::Ack => &[Choice::SendAck, Choice::HoldAck],
            Kind::Commit => &[Choice::Commit, Choice::Wait],
            Kind::Epoch => &[Choice::AcceptEpoch, Choice::RefuseEpoch],
            Kind::Sync => &[Choice::Sync(SyncKind::Diff), Choice::Sync(SyncKind::Trunc), Choice::Sync(SyncKind::Snap)],
        }
    }
}

/// The facts that decide. The question states all of them, because a small picture leaves some out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    Vote {
        own: Vote,
        received: Vote,
    },
    Ack {
        is_on_disk: bool,
    },
    Commit {
        have: usize,
        voters: usize,
    },
    Epoch {
        offered: Epoch,
        promised: Epoch,
    },
    Sync {
        learner: ServerId,
        /// The ends of the learner's log and of the leader's.
        last: Zxid,
        own: Zxid,
        /// The first and the last write in the leader's memory that have the epoch of `last`.
        remembered: Option<(Zxid, Zxid)>,
    },
}

impl Decision {
    /// `before` is the world just before the reaction. The core has more rules than those that are listed, for example
    /// for lost data. Where one of them has changed its choice, there is nothing to ask.
    pub fn of(reaction: &Reaction, before: &WorldView) -> Option<Decision> {
        let server = before.servers.iter().find(|server| Place::Server(server.id) == reaction.place)?;
        let decision = match reaction.change {
            // A later round of the election replaces the own vote first, and the picture would show the old one.
            Consequence::AdoptsVote { received, own } | Consequence::KeepsVote { received, own } => {
                (is_voter(server) && server.vote == Some(own)).then_some(Decision::Vote { own, received })?
            }
            Consequence::Logs { .. } => Decision::Ack { is_on_disk: false },
            Consequence::Acknowledges(_) => Decision::Ack { is_on_disk: true },
            Consequence::CountsAck { have, .. } => Decision::Commit { have, voters: voters(server, before)? },
            Consequence::StoresEpoch | Consequence::RefusesEpoch => {
                let Subject::Epoch(offered) = reaction.message()?.message.subject else { return None };
                Decision::Epoch { offered, promised: server.accepted }
            }
            Consequence::PlansSync { learner, last, .. } => {
                let of_epoch = || server.log.iter().map(|cell| cell.zxid).filter(|zxid| zxid.epoch() == last.epoch());
                Decision::Sync { learner, last, own: server.logged, remembered: of_epoch().min().zip(of_epoch().max()) }
            }
            _ => return None,
        };
        (reaction.change.choice() == Some(decision.answer())).then_some(decision)
    }

    pub fn kind(self) -> Kind {
        match self {
            Decision::Vote { .. } => Kind::Vote,
            Decision::Ack { .. } => Kind::Ack,
            Decision::Commit { .. } => Kind::Commit,
            Decision::Epoch { .. } => Kind::Epoch,
            Decision::Sync { .. } => Kind::Sync,
        }
    }

    /// Whether exactly half of the voters have a write. That is no majority, but every majority includes one of them, so
    /// an early commit would lose nothing.
    pub fn is_half(self) -> bool {
        matches!(self, Decision::Commit { have, voters } if have * 2 == voters)
    }

    /// What the listed rule says.
    pub fn answer(self) -> Choice {
        match self {
            Decision::Vote { own, received } if received > own => Choice::AdoptVote,
            Decision::Vote { .. } => Choice::KeepVote,
            Decision::Ack { is_on_disk: true } => Choice::SendAck,
            Decision::Ack { is_on_disk: false } => Choice::HoldAck,
            Decision::Commit { have, voters } if have * 2 > voters => Choice::Commit,
            Decision::Commit { .. } => Choice::Wait,
            Decision::Epoch { offered, promised } if offered < promised => Choice::RefuseEpoch,
            Decision::Epoch { .. } => Choice::AcceptEpoch,
            Decision::Sync { last, own, remembered, .. } => Choice::Sync(match remembered {
                _ if last > own => SyncKind::Trunc,
                Some((oldest, newest)) if (oldest..=newest).contains(&last) => SyncKind::Diff,
                Some(_) | None => SyncKind::Snap,
            }),
        }
    }
}

fn is_voter(server: &ServerView) -> bool {
    server.kind == MemberKind::Participant
}

/// How many voters a leader has. `None` while they change, because it needs two majorities then.
fn voters(leader: &ServerView, view: &WorldView) -> Option<usize> {
    match &leader.details.members {
        Some(members) => members.proposed.is_none().then_some(members.committed.voters.len()),
        None => Some(view.servers.iter().filter(|server| is_voter(server)).count()),
    }
}

impl Consequence {
    /// What the core has chosen.
    pub fn choice(&self) -> Option<Choice> {
        Some(match *self {
            Consequence::AdoptsVote { .. } => Choice::AdoptVote,
            Consequence::KeepsVote { .. } => Choice::KeepVote,
            Consequence::Logs { is_acknowledged: true, .. } | Consequence::Acknowledges(_) => Choice::SendAck,
            Consequence::Logs { is_acknowledged: false, .. } => Choice::HoldAck,
            Consequence::CountsAck { commits: true, .. } => Choice::Commit,
            Consequence::CountsAck { commits: false, .. } => Choice::Wait,
            Consequence::StoresEpoch => Choice::AcceptEpoch,
            Consequence::RefusesEpoch => Choice::RefuseEpoch,
            Consequence::PlansSync { kind, .. } => Choice::Sync(kind),
            _ => return None,
        })
    }
}

/// The broken rule with which the core makes this wrong choice. `before` is the run just before the reaction.
pub fn rule_behind(wrong: Choice, reaction: &Reaction, before: &Driver) -> Option<BrokenRule> {
    let rules = [BrokenRule::CommitWithoutQuorum, BrokenRule::AckBeforeSync, BrokenRule::IgnoreEpoch];
    rules.into_iter().find(|rule| choice_with(*rule, reaction, before.clone()) == Some(wrong))
}

fn choice_with(rule: BrokenRule, reaction: &Reaction, mut trial: Driver) -> Option<Choice> {
    trial.command(&Command::Break { rule: Some(rule) }).ok()?;
    trial.advance()?;

    let records = trial.trace();
    let events: Vec<&TraceEvent> = records.iter().map(|record| &record.event).collect();
    let sent = events
        .iter()
        .filter_map(|event| if let TraceEvent::Sent { message, .. } = event { Some(message.kind) } else { None });
    let doing =
        if Kind::Vote.choices().contains(&reaction.change.choice()?) { Activity::Looking } else { Activity::Broadcast };
    let facts = EventFacts {
        sent: sent.collect(),
        events,
        arrived: reaction.message().map(|sent| sent.meaning()),
        doing: Some(doing),
    };

    match facts.change()? {
        Consequence::HearsVote => Some(Choice::KeepVote),
        change => change.choice(),
    }
}
