//! The decisions that a student makes in a server's place. The right choice is the one that the core has made.

use super::reaction::{Consequence, Facts, Reaction};
use crate::history::driver::Driver;
use crate::history::event_index::Activity;
use zebu_core::config::BrokenRule;
use zebu_core::protocol_event::SyncKind;
use zebu_core::sim::command::Command;
use zebu_core::typed::trace::TraceEvent;

/// What a server can do with a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Choice {
    AdoptVote,
    KeepVote,
    AckNow,
    AckAfterDisk,
    ApplyNow,
    Commit,
    Wait,
    AcceptEpoch,
    RefuseEpoch,
    Sync(SyncKind),
}

impl Choice {
    /// This choice and its alternatives, always in the same order.
    pub fn all_like(self) -> &'static [Choice] {
        match self {
            Choice::AdoptVote | Choice::KeepVote => &[Choice::AdoptVote, Choice::KeepVote],
            Choice::AckNow | Choice::AckAfterDisk | Choice::ApplyNow => {
                &[Choice::AckNow, Choice::AckAfterDisk, Choice::ApplyNow]
            }
            Choice::Commit | Choice::Wait => &[Choice::Commit, Choice::Wait],
            Choice::AcceptEpoch | Choice::RefuseEpoch => &[Choice::AcceptEpoch, Choice::RefuseEpoch],
            Choice::Sync(_) => {
                &[Choice::Sync(SyncKind::Diff), Choice::Sync(SyncKind::Trunc), Choice::Sync(SyncKind::Snap)]
            }
        }
    }
}

impl Consequence {
    /// What the core has chosen, if the picture has all that is needed to choose.
    pub fn choice(&self) -> Option<Choice> {
        Some(match *self {
            Consequence::AdoptsVote { .. } => Choice::AdoptVote,
            Consequence::KeepsVote { .. } => Choice::KeepVote,
            Consequence::Logs { is_acknowledged: true, .. } => Choice::AckNow,
            Consequence::Logs { is_acknowledged: false, .. } => Choice::AckAfterDisk,
            Consequence::CountsAck { commits: true, .. } => Choice::Commit,
            // With enough ACKs, it waits for something else, such as an earlier write.
            Consequence::CountsAck { have, need, .. } if have < need => Choice::Wait,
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
    let doing = if reaction.change.choice()?.all_like().contains(&Choice::KeepVote) {
        Activity::Looking
    } else {
        Activity::Broadcast
    };
    let facts = Facts {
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
