//! All that can follow from a situation, in words.

pub use super::runs::RunOutcome;

use super::situation::ExamSituation;
use crate::texts::{Key, Texts, capital};
use zebu_core::id::ServerId;
use zebu_core::sim::initial_state::InitialServer;

#[derive(Clone, Debug, PartialEq)]
pub struct ExamAnswer {
    pub situation: ExamSituation,
    /// One for each possible leader, or for each proposer and value.
    pub outcomes: Vec<RunOutcome>,
    /// The further leaders or values that are possible if the servers that are down return first.
    pub after_return: Vec<RunOutcome>,
}

/// What the disks of Paxos's acceptors tell about the past.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum PaxosPast<'a> {
    /// A majority has accepted this proposal.
    Made(u32, &'a str),
    /// A majority may have accepted one proposal with this value, before some of them accepted a later one.
    Possible(&'a str),
    Open,
}

impl ExamSituation {
    pub fn answer(self) -> ExamAnswer {
        let outcomes = self.outcomes(&self.running);

        let all: Vec<ServerId> = self.state.servers().map(|(id, _)| id).collect();
        let mut after_return = if all == self.running { Vec::new() } else { self.outcomes(&all) };
        after_return.retain(|later| match later.value() {
            Some(value) => outcomes.iter().all(|known| known.value() != Some(value)),
            None => !outcomes.iter().any(|known| known.is_like(later)),
        });

        ExamAnswer { situation: self, outcomes, after_return }
    }

    fn acceptors(&self) -> impl Iterator<Item = (ServerId, &InitialServer)> + Clone {
        self.given.servers().filter(|(id, _)| !self.values.contains_key(id))
    }

    /// Whether a value may be chosen with the acceptors about which nothing is known.
    fn may_hide_choice(&self) -> bool {
        let accepted = || self.acceptors().filter_map(|(_, disk)| disk.accepted.as_ref());
        let rival = accepted().max().and_then(|(_, latest)| accepted().filter(|(_, value)| value != latest).max());
        let later = accepted().filter(|proposal| Some(*proposal) > rival).count();
        later + self.unknown.len() > self.acceptors().count() / 2
    }

    pub(super) fn choice(&self) -> PaxosPast<'_> {
        let accepted = || self.acceptors().filter_map(|(_, disk)| disk.accepted.as_ref());
        let is_majority = |count: usize| count > self.acceptors().count() / 2;

        let chosen = accepted().find(|proposal| is_majority(accepted().filter(|other| other == proposal).count()));
        if let Some((number, value)) = chosen {
            return PaxosPast::Made(*number, value);
        }

        // After a choice, every proposal has the chosen value.
        let Some((_, latest)) = accepted().max() else { return PaxosPast::Open };
        let rival = accepted().filter(|(_, value)| value != latest).map(|(number, _)| *number).max();
        let later = accepted().filter(|(number, _)| Some(*number) > rival);
        if is_majority(later.count()) { PaxosPast::Possible(latest) } else { PaxosPast::Open }
    }
}

impl ExamAnswer {
    /// The outcomes with the running servers, and then the others.
    pub fn all_outcomes(&self) -> impl Iterator<Item = &RunOutcome> + Clone {
        self.outcomes.iter().chain(&self.after_return)
    }

    pub fn headline(&self, texts: &Texts) -> String {
        let winners: Vec<ServerId> = self.outcomes.iter().map(|outcome| outcome.winner).collect();
        let mut values: Vec<&str> = Vec::new();
        for value in self.outcomes.iter().filter_map(RunOutcome::value) {
            if !values.contains(&value) {
                values.push(value);
            }
        }

        let is_certain = self.after_return.is_empty();
        match (self.situation.choice(), values.as_slice()) {
            (PaxosPast::Made(_, value), _) => texts.fill(Key::ExamAnswerChosen, &[("value", &value)]),
            _ if winners.is_empty() => texts.t(Key::ExamAnswerNothing),
            (_, []) => capital(&texts.fill(Key::ExamAnswerLeaders, &[("servers", &texts.servers(&winners).trim())])),
            (_, [value]) if is_certain => texts.fill(Key::ExamAnswerValue, &[("value", value)]),
            (_, [value]) => texts.fill(Key::ExamAnswerValueNow, &[("value", value)]),
            _ if is_certain => texts.fill(Key::ExamAnswerValues, &[("values", &values.join(", "))]),
            _ => texts.fill(Key::ExamAnswerValuesNow, &[("values", &values.join(", "))]),
        }
    }

    /// In Paxos, whether a value is chosen already, and what acceptors can still do then.
    pub fn past(&self, texts: &Texts) -> Option<String> {
        if !self.situation.is_paxos() {
            return None;
        }

        Some(match self.situation.choice() {
            PaxosPast::Open if self.situation.may_hide_choice() => {
                texts.fill(Key::ExamChoiceUnknown, &[("servers", &texts.servers(&self.situation.unknown))])
            }
            PaxosPast::Open => texts.t(Key::ExamChoiceOpen),
            PaxosPast::Possible(value) => texts.fill(Key::ExamChoicePossible, &[("value", &value)]),
            PaxosPast::Made(number, value) => {
                let made = texts.fill(Key::ExamChoiceMade, &[("n", &number), ("value", &value)]);
                [made].into_iter().chain(self.late_acceptance(texts, number)).collect::<Vec<_>>().join(" ")
            }
        })
    }

    /// A proposal from before the choice may still be on its way.
    fn late_acceptance(&self, texts: &Texts, chosen: u32) -> Option<String> {
        let (given, protocol) = (&self.situation.given, self.situation.spec.protocol);
        let open = self.situation.acceptors().filter(|(_, disk)| given.promised(protocol, disk).max(1) < chosen);
        let ids: Vec<ServerId> = open.map(|(id, _)| id).collect();

        let values = [("servers", &texts.servers(&ids) as _), ("n", &chosen as _)];
        (!ids.is_empty()).then(|| capital(&texts.fill(Key::ExamChoiceLate, &values)))
    }

    /// How an outcome comes about.
    pub fn sentence(&self, texts: &Texts, outcome: &RunOutcome) -> String {
        let id = &outcome.winner;
        let has_all = outcome.present == self.situation.running || outcome.present.len() == self.servers();
        let servers = &texts.servers(&outcome.present);

        match &outcome.chosen {
            Some((number, value)) => {
                let servers = texts.servers(&outcome.present[1..]);
                let values = [("id", id as _), ("servers", &servers as _), ("value", value as _), ("n", number as _)];
                texts.fill(Key::ExamOutcomeChosen, &values)
            }
            None if self.situation.is_raft() => texts.fill(Key::ExamOutcomeTimeout, &[("id", id)]),
            None if has_all => texts.fill(Key::ExamOutcomeAll, &[("id", id)]),
            None => texts.fill(Key::ExamOutcomeMajority, &[("id", id), ("servers", servers)]),
        }
    }

    /// The condition of the outcomes in [`ExamAnswer::after_return`].
    pub fn if_they_return(&self, texts: &Texts) -> String {
        let down: Vec<ServerId> = self.down().collect();
        texts.fill(Key::ExamIfReturn, &[("servers", &texts.servers(&down)), ("n", &down.len())])
    }

    pub(super) fn down(&self) -> impl Iterator<Item = ServerId> {
        self.situation.state.servers().map(|(id, _)| id).filter(|id| !self.situation.running.contains(id))
    }

    fn servers(&self) -> usize {
        self.situation.spec.servers as usize
    }
}
