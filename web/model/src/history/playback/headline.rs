//! One sentence for each wave. It has no count that changes within its wave, so it is true as long as it is shown.

use crate::history::timeline::Timeline;
use crate::history::waves::{FailoverStep, Repair, Wave, WaveKind, WriteStep};
use crate::texts::{Caption, Key, Texts, captions, messages, seat};
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::typed::message::Transaction;
use zebu_core::typed::trace::TraceEvent;
use zebu_core::typed::view::Place;

/// What the waves are about that pass too quickly for sentences of their own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Themes {
    election: bool,
    recovery: bool,
    writes: bool,
}

impl Themes {
    pub(super) fn with(self, wave: &Wave) -> Themes {
        match wave.kind {
            WaveKind::Failover(step) if step <= FailoverStep::Elected => Themes { election: true, ..self },
            WaveKind::Failover(_) => Themes { recovery: true, ..self },
            WaveKind::Write(..) => Themes { writes: true, ..self },
            WaveKind::Intervention | WaveKind::Other => self,
        }
    }

    pub fn sentence(self, t: &Texts) -> String {
        let all = [
            (self.election, Key::WaveThemeElection),
            (self.recovery, Key::WaveThemeRecovery),
            (self.writes, Key::WaveThemeWrites),
        ];
        let names: Vec<String> = all.into_iter().filter(|(occurs, _)| *occurs).map(|(_, key)| t.t(key)).collect();
        if names.is_empty() || t.is_about_seat {
            return t.t(Key::WaveFast);
        }
        t.fill(Key::WaveFastThrough, &[("themes", &names.join(&t.t(Key::ListComma)))])
    }
}

/// The waves up to now that these texts have a sentence for, newest first.
pub fn told_waves<'a>(timeline: &'a Timeline, texts: &'a Texts) -> impl Iterator<Item = &'a Wave> {
    let waves = timeline.history().waves().upto(timeline.moment());
    waves.iter().rev().filter(|wave| seat::is_told(texts, &wave.event))
}

/// `need` is the size of a quorum.
pub fn caption(t: &Texts, wave: &Wave, need: usize) -> Caption {
    let of_event = captions::caption(t, &wave.event, need).unwrap_or_default();
    match &wave.kind {
        _ if t.is_about_seat => of_event,
        WaveKind::Write(step, _, transaction) => of_write(t, *step, transaction, &wave.event),
        WaveKind::Failover(step) => of_failover(t, *step, wave, of_event),
        WaveKind::Intervention | WaveKind::Other => of_event,
    }
}

fn of_write(t: &Texts, step: WriteStep, transaction: &Transaction, event: &TraceEvent) -> Caption {
    let lacks_acks =
        matches!(event, TraceEvent::Note { what: ProtocolEvent::Acked { have, need, .. }, .. } if have < need);
    let (text, why) = match step {
        WriteStep::Proposal => (Key::WaveProposal, Key::EventProposedWhy),
        WriteStep::Acks => (Key::WaveAcks, Key::RulesWrite3),
        WriteStep::Commit if lacks_acks && !t.is_weighted => (Key::WaveCommitEarly, Key::WaveCommitEarlyWhy),
        WriteStep::Commit => (Key::WaveCommit, Key::WaveCommitWhy),
        WriteStep::Application if transaction.is_refusal() => (Key::WaveRefusal, Key::WaveRefusalWhy),
        WriteStep::Application => (Key::WaveApplication, Key::RulesWrite4),
    };

    let write = if transaction.is_refusal() { t.t(Key::WaveTheRefusal) } else { messages::transaction(t, transaction) };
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
            // This one stays while the ensemble rests.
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
