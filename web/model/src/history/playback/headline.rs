//! What the headline tells, and one sentence for each wave. That has no count that changes within its wave, so it is
//! true as long as it is shown.

use crate::history::outcomes::OutcomeKind;
use crate::history::playback::outcome_captions::{self, on_side};
use crate::history::playback::topic_counts::TopicCounts;
use crate::history::timeline::Timeline;
use crate::history::waves::{FailoverStep, Repair, Wave, WaveKind, WriteStep};
use crate::texts::{Caption, Key, Texts, captions, seat};
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::Place;
use zebu_core::stream::message::Transaction;

/// How many further outcomes of one move get their sentences in the second line. More are summarised.
const MAX_FURTHER_OUTCOMES: usize = 2;

/// What the headline says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HeadlineSubject {
    /// The current wave.
    Wave,
    /// The current wave, with its reason.
    Explained,
    /// The wave of this moment. Those after it are minor ones.
    Held(u64),
    FastForward(TopicCounts),
    Situation,
    /// A passage has just begun, and nothing has happened in it.
    Nothing,
}

impl HeadlineSubject {
    /// The wave that it is about.
    pub fn wave<'a>(self, timeline: &'a Timeline, texts: &'a Texts) -> Option<&'a Wave> {
        let mut waves = told_waves(timeline, texts);
        match self {
            HeadlineSubject::Wave | HeadlineSubject::Explained => waves.next(),
            HeadlineSubject::Held(moment) => waves.find(|wave| wave.moment <= moment),
            HeadlineSubject::FastForward(_) | HeadlineSubject::Situation | HeadlineSubject::Nothing => None,
        }
    }
}

/// How much playback tells.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum HeadlineDetail {
    /// Each step of a write or an election.
    #[default]
    Steps,
    /// The same, and each action and its outcome have their sentence, however long that takes. The lessons of the course
    /// are timed instead, and some of them make dozens of requests.
    Actions,
    /// Only faults and their outcomes. The first screen writes all the time, so its commits are no news.
    Outcomes,
}

impl HeadlineDetail {
    pub(super) fn leaves_out(self, wave: &Wave) -> bool {
        let is_news = wave.kind == WaveKind::Intervention
            || is_violation(wave)
            || wave.outcomes.iter().any(|outcome| !matches!(outcome, OutcomeKind::Committed { .. }));
        self == HeadlineDetail::Outcomes && !is_news
    }
}

/// Whether a wave is only a step of a write or failover, or a follower's loss of its leader.
pub(super) fn is_step(wave: &Wave) -> bool {
    let is_stand_down = matches!(*wave.event, TraceEvent::Note { what: ProtocolEvent::StoodDown { .. }, .. });
    wave.outcomes.is_empty() && (is_stand_down || matches!(wave.kind, WaveKind::Write(..) | WaveKind::Failover(_)))
}

/// Whether its second line tells an outcome, and not only a reason.
pub fn needs_second_line(wave: &Wave) -> bool {
    wave.outcomes.len() > usize::from(!is_violation(wave))
}

fn is_violation(wave: &Wave) -> bool {
    matches!(*wave.event, TraceEvent::Violation { .. } | TraceEvent::ProtocolViolation { .. })
}

/// The waves up to now that these texts have a sentence for, newest first.
pub fn told_waves<'a>(timeline: &'a Timeline, texts: &'a Texts) -> impl Iterator<Item = &'a Wave> {
    let waves = timeline.history().waves().upto(timeline.moment());
    waves.iter().rev().filter(|wave| seat::is_told(texts, &wave.event))
}

/// `need` is the size of a quorum.
pub fn caption(t: &Texts, wave: &Wave, need: usize) -> Caption {
    if t.is_about_seat {
        return captions::caption(t, &wave.event, need).unwrap_or_default();
    }

    let (mut caption, further) = match wave.outcomes.split_first() {
        Some((first, further)) if !is_violation(wave) => (of_outcome(t, wave, first, need), further),
        _ => (of_wave(t, wave, need), &wave.outcomes[..]),
    };
    if names_side(wave) {
        caption.text = on_side(t, &wave.side, &caption.text);
    }
    if !further.is_empty() {
        caption.why = sentences(t, wave, further, need);
    }
    caption
}

/// One line for some outcomes of a wave. If they are many, it counts all that the wave has.
pub fn sentences(t: &Texts, wave: &Wave, outcomes: &[OutcomeKind], need: usize) -> String {
    if outcomes.len() > MAX_FURTHER_OUTCOMES {
        return TopicCounts::of(&wave.outcomes).line(t);
    }
    outcomes.iter().map(|outcome| of_outcome(t, wave, outcome, need).text).collect::<Vec<_>>().join(" ")
}

/// In a partition, each side has its own leader, followers and votes.
fn names_side(wave: &Wave) -> bool {
    let is_about_roles = match wave.outcomes.first() {
        Some(
            OutcomeKind::NoMajority { .. }
            | OutcomeKind::NotCarriedOut { .. }
            | OutcomeKind::Answered { .. }
            | OutcomeKind::WatchFired { .. },
        ) => false,
        Some(_) => true,
        None => is_step(wave),
    };
    is_about_roles && !wave.side.is_empty()
}

fn of_outcome(t: &Texts, wave: &Wave, outcome: &OutcomeKind, need: usize) -> Caption {
    outcome_captions::caption(t, outcome, need, !wave.side.is_empty())
}

fn of_wave(t: &Texts, wave: &Wave, need: usize) -> Caption {
    let of_event = captions::caption(t, &wave.event, need).unwrap_or_default();
    match &wave.kind {
        WaveKind::Write(step, _, transaction) => of_write(t, *step, transaction, &wave.event),
        WaveKind::Failover(step) => of_failover(t, *step, wave, of_event),
        WaveKind::Intervention | WaveKind::Other => of_event,
    }
}

fn of_write(t: &Texts, step: WriteStep, transaction: &Transaction, event: &TraceEvent) -> Caption {
    let write =
        if transaction.is_refusal() { t.t(Key::WaveTheRefusal) } else { outcome_captions::content(t, transaction) };
    let (text, why) = match step {
        WriteStep::Proposal => (Key::WaveProposal, Key::EventProposedWhy),
        WriteStep::Acks => (Key::WaveAcks, Key::RulesWrite3),
        WriteStep::Commit => {
            let lacks_acks =
                matches!(event, TraceEvent::Note { what: ProtocolEvent::Acked { have, need, .. }, .. } if have < need);
            return outcome_captions::commit(t, &write, !lacks_acks);
        }
        WriteStep::Application if transaction.is_refusal() => (Key::WaveRefusal, Key::WaveRefusalWhy),
        WriteStep::Application => (Key::WaveApplication, Key::RulesWrite4),
    };
    Caption { text: t.fill(text, &[("write", &write)]), why: t.t(why) }
}

fn of_failover(t: &Texts, step: FailoverStep, wave: &Wave, of_event: Caption) -> Caption {
    let all_or_one = |all, one| if wave.new_epoch.is_some() { all } else { one };
    let (text, why) = match step {
        FailoverStep::FirstVotes => (Key::WaveFirstVotes, of_event.text),
        FailoverStep::BetterVotes => (Key::WaveBetterVotes, t.t(Key::RulesElection2)),
        FailoverStep::Majority => (Key::WaveMajority, t.t(Key::RulesElection3)),
        FailoverStep::Promises => {
            (all_or_one(Key::WavePromises, Key::WavePromisesOne), t.t(Key::EventEpochAcceptedWhy))
        }
        FailoverStep::Sync(Repair::Append) => (all_or_one(Key::WaveAppend, Key::WaveAppendOne), of_event.why),
        FailoverStep::Sync(Repair::Truncate) => (Key::WaveTruncate, of_event.why),
        FailoverStep::Sync(Repair::Replace) => (Key::WaveReplace, of_event.why),
        FailoverStep::Stored => (all_or_one(Key::WaveStored, Key::WaveStoredOne), t.t(Key::RulesRecovery4)),
        FailoverStep::Serving => match wave.new_epoch {
            Some((epoch, leader)) => {
                let text = t.fill(Key::WaveServing, &[("s", &leader), ("epoch", &epoch)]);
                return Caption { text, why: String::new() };
            }
            None => (Key::WaveServingOne, String::new()),
        },
        FailoverStep::Elected | FailoverStep::NewEpoch | FailoverStep::Established => return of_event,
    };

    let text = match &*wave.event {
        TraceEvent::Sent { from: Place::Server(server), .. }
        | TraceEvent::Delivered { to: Place::Server(server), .. } => t.fill(text, &[("s", server)]),
        TraceEvent::Note { server, what: ProtocolEvent::QuorumOfVotes { vote, .. } } => {
            t.fill(text, &[("s", server), ("leader", &vote.leader)])
        }
        TraceEvent::Note {
            what: ProtocolEvent::SyncPlanned { learner, .. } | ProtocolEvent::SyncsFromDisk { learner, .. },
            ..
        } => t.fill(text, &[("s", learner)]),
        _ => t.t(text),
    };
    Caption { text, why }
}
