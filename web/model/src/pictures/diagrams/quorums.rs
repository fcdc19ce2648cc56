//! The quorums that have decided something in a run.

use super::events::{self, MAX_EVENTS};
use crate::history::event_index::Entry;
use crate::texts::protocols;
use crate::texts::{Key, Texts};
use zebu_core::id::{ServerId, Zxid};
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::trace::step::ProtocolStep;
use zebu_core::sim::trace::step::{StepId, StepValue};
use zebu_core::sim::view::protocol::{RaftStep, StepKind};

/// What a quorum has done.
#[derive(Clone, Copy)]
pub enum QuorumResult<'a> {
    Elected(ServerId),
    Committed(Zxid),
    /// In Paxos: a number.
    Promised(StepId),
    /// In Paxos: a value.
    Accepted(&'a StepValue),
}

/// The servers that made a decision.
pub struct Quorum<'a> {
    pub decision: QuorumResult<'a>,
    pub members: Vec<ServerId>,
    pub earlier: &'a [Entry],
}

impl Quorum<'_> {
    pub fn title(&self, texts: &Texts) -> String {
        let (key, what) = match self.decision {
            QuorumResult::Elected(leader) => (Key::MajoritiesElected, leader.to_string()),
            QuorumResult::Committed(zxid) => (Key::MajoritiesCommitted, zxid.to_string()),
            QuorumResult::Promised(number) => (Key::MajoritiesPromised, number.to_string()),
            QuorumResult::Accepted(value) => (Key::MajoritiesAccepted, protocols::step_value(texts, value)),
        };
        texts.fill(key, &[("n", &self.members.len()), ("what", &what)])
    }
}

/// Each event with those before it, newest first.
fn backwards(events: &[Entry]) -> impl Iterator<Item = (&Entry, &[Entry])> {
    std::iter::successors(events.split_last(), |(_, earlier)| earlier.split_last()).take(MAX_EVENTS)
}

/// The last quorum that allowed a server to propose.
pub fn last_election(events: &[Entry]) -> Option<Quorum<'_>> {
    backwards(events).find_map(|(entry, earlier)| {
        let (decision, members) = match &*entry.what {
            TraceEvent::Note { server, what: ProtocolEvent::Elected { leader, voters, .. } } if server == leader => {
                (QuorumResult::Elected(*leader), voters)
            }
            TraceEvent::ProtocolStep { server, what } => match what.kind {
                StepKind::Established => (QuorumResult::Elected(*server), &what.by),
                StepKind::Adopts | StepKind::FreeToPropose => (QuorumResult::Promised(what.id), &what.by),
                _ => return None,
            },
            _ => return None,
        };
        Some(Quorum { decision, members: members.clone(), earlier })
    })
}

/// The last quorum that stored a value.
pub fn last_write(events: &[Entry], need: usize) -> Option<Quorum<'_>> {
    backwards(events).find_map(|(entry, earlier)| {
        let (decision, members) = match &*entry.what {
            TraceEvent::Note { server, what: ProtocolEvent::Committed { zxid } } => {
                // Only the leader commits right after an acknowledgement.
                let (_, previous) = events::notes(earlier).find(|(at, _)| at == server)?;
                let ProtocolEvent::Acked { .. } = previous else { return None };
                (QuorumResult::Committed(*zxid), acknowledged_by(earlier, *zxid)?)
            }
            TraceEvent::ProtocolStep { server, what } if what.kind == StepKind::Accepts => (
                QuorumResult::Accepted(&what.value),
                Some(acceptors(earlier, *server, what)).filter(|all| all.len() >= need)?,
            ),
            TraceEvent::ProtocolStep { what, .. } if what.raft == Some(RaftStep::Commits) => {
                (QuorumResult::Committed(what.zxid()?), what.by.clone())
            }
            _ => return None,
        };
        Some(Quorum { decision, members, earlier })
    })
}

/// Who has acknowledged a proposal; `None` if the events don't reach back to it.
pub fn acknowledged_by(events: &[Entry], proposal: Zxid) -> Option<Vec<ServerId>> {
    let mut members = Vec::new();
    for (_, note) in events::notes(events) {
        match note {
            ProtocolEvent::Acked { zxid, by, .. } if *zxid == proposal && !members.contains(by) => {
                members.insert(0, *by)
            }
            ProtocolEvent::Proposed { zxid } if *zxid == proposal => return Some(members),
            _ => {}
        }
    }
    None
}

/// Who has accepted the same proposal as `server`. A value is chosen whether its proposer learns of it or not.
fn acceptors(earlier: &[Entry], server: ServerId, accepted: &ProtocolStep) -> Vec<ServerId> {
    let same = events::steps(earlier).filter(|(_, step)| step.id == accepted.id);
    let since = same.take_while(|(_, step)| step.kind != StepKind::Prepares);
    since.filter(|(_, step)| step.kind == StepKind::Accepts).map(|(other, _)| other).chain([server]).collect()
}
