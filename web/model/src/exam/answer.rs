//! Finds out who can be elected, or what can be chosen, by running each way in which the servers can begin.

use super::situation::Situation;
use crate::texts::{Key, Texts, capital};
use crate::world::World;
use zebu_core::compare::AnyWorld;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::time::Instant;
use zebu_core::typed::view::WorldView;
use zebu_core::typed::view::protocol::Fact;

/// When a run has taken too long. An election takes a tenth of that.
pub(super) const TIME_LIMIT_MS: u32 = 5_000;

/// All that can follow from a situation.
#[derive(Clone, Debug, PartialEq)]
pub struct Answer {
    pub situation: Situation,
    /// One for each possible leader, or for each proposer and value.
    pub outcomes: Vec<Outcome>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Outcome {
    /// The leader, or the proposer that came first.
    pub(super) winner: ServerId,
    /// The servers that ran until then.
    pub(super) present: Vec<ServerId>,
    /// The entries of the leader.
    pub(super) log: Vec<Zxid>,
    /// The number and the value that were chosen.
    pub(super) chosen: Option<(i64, String)>,
}

impl Situation {
    pub fn answer(self) -> Answer {
        let mut outcomes: Vec<Outcome> = Vec::new();
        let value = |outcome: &Outcome| (outcome.winner, outcome.chosen.clone().map(|(_, value)| value));

        for outcome in self.beginnings().into_iter().filter_map(|(first, present)| self.run(first, present)) {
            if outcomes.iter().all(|known| value(known) != value(&outcome)) {
                outcomes.insert(outcomes.partition_point(|known| known.winner <= outcome.winner), outcome);
            }
        }
        Answer { situation: self, outcomes }
    }

    /// Who comes first, and who takes part. In Raft the first timeout decides, in ZooKeeper the majority that meets,
    /// and in Paxos the first proposer with the acceptors that it hears.
    fn beginnings(&self) -> Vec<(Option<ServerId>, Vec<ServerId>)> {
        if self.is_raft() {
            return self.running.iter().map(|first| (Some(*first), self.running.clone())).collect();
        }

        let (proposers, voters): (Vec<_>, Vec<_>) = self.running.iter().partition(|id| self.values.contains_key(id));
        let groups = majorities(&voters, (self.spec.servers as usize - self.values.len()) / 2 + 1);
        if !self.is_paxos() {
            return [voters].into_iter().chain(groups).map(|group| (None, group)).collect();
        }

        let with = |first: ServerId| groups.iter().map(move |group| (Some(first), [&[first], &group[..]].concat()));
        proposers.into_iter().flat_map(with).collect()
    }

    fn run(&self, first: Option<ServerId>, present: Vec<ServerId>) -> Option<Outcome> {
        let mut world = self.setup(first).world();
        let starts = present.iter().map(|server| Command::Restart { server: *server });
        for command in starts.chain(first.into_iter().flat_map(|first| self.proposal_of(first))) {
            world.command(&command).ok()?;
        }

        let limit = Some(Instant(u64::from(TIME_LIMIT_MS) * 1000));
        let has_result = |world: &AnyWorld| !self.is_paxos() && world.leader().is_some();
        while !has_result(&world) && world.step_within(limit).is_some() {}

        let (winner, view) = (if self.is_paxos() { first } else { world.leader() }?, World::view(&world));
        let server = view.servers.iter().find(|server| server.id == winner && first.is_none_or(|id| id == winner))?;
        let chosen = if self.is_paxos() { Some((server.epoch.0, chosen_at(&view, winner)?)) } else { None };
        Some(Outcome { winner, present, log: server.log.iter().map(|cell| cell.zxid).collect(), chosen })
    }

    /// Makes a proposer propose its value. Nothing for another server.
    pub(super) fn proposal_of(&self, server: ServerId) -> Vec<Command> {
        let Some(value) = self.values.get(&server) else { return Vec::new() };
        let client = client_of(server);
        vec![Command::Connect { client, server }, Command::Ask { client, line: format!("set /x {value}"), via: None }]
    }
}

pub(super) fn client_of(proposer: ServerId) -> ClientId {
    ClientId(u32::try_from(proposer.0 - 1).unwrap_or(0))
}

pub(super) fn chosen_at(view: &WorldView, id: ServerId) -> Option<String> {
    let facts = &view.servers.iter().find(|server| server.id == id)?.protocol.as_ref()?.facts;
    facts.iter().find(|(fact, _)| *fact == Fact::Chosen).map(|(_, value)| value.clone())
}

/// All groups of this size.
fn majorities(servers: &[ServerId], size: usize) -> Vec<Vec<ServerId>> {
    let group =
        |bits: u32| servers.iter().zip(0..).filter(|(_, bit)| bits >> bit & 1 == 1).map(|(id, _)| *id).collect();
    (0..1u32 << servers.len()).filter(|bits| bits.count_ones() as usize == size).map(group).collect()
}

impl Answer {
    pub fn headline(&self, texts: &Texts) -> String {
        let winners: Vec<ServerId> = self.outcomes.iter().map(|outcome| outcome.winner).collect();
        let mut values: Vec<&str> = Vec::new();
        for (_, value) in self.outcomes.iter().filter_map(|outcome| outcome.chosen.as_ref()) {
            values.extend(Some(value.as_str()).filter(|value| !values.contains(value)));
        }

        capital(&match values.as_slice() {
            _ if winners.is_empty() => texts.t(Key::ExamAnswerNothing),
            [] => texts.fill(Key::ExamAnswerLeaders, &[("servers", &texts.servers(&winners).trim())]),
            [value] => texts.fill(Key::ExamAnswerValue, &[("value", value)]),
            _ => texts.fill(Key::ExamAnswerValues, &[("values", &values.join(", "))]),
        })
    }

    /// How an outcome comes about.
    pub fn sentence(&self, texts: &Texts, outcome: &Outcome) -> String {
        let id = &outcome.winner;

        if let Some((number, value)) = &outcome.chosen {
            let servers = texts.servers(&outcome.present[1..]);
            texts.fill(Key::ExamOutcomeChosen, &[("id", id), ("servers", &servers), ("value", value), ("n", number)])
        } else if self.situation.is_raft() {
            texts.fill(Key::ExamOutcomeTimeout, &[("id", id)])
        } else if outcome.present == self.situation.running {
            texts.fill(Key::ExamOutcomeAll, &[("id", id)])
        } else {
            texts.fill(Key::ExamOutcomeMajority, &[("id", id), ("servers", &texts.servers(&outcome.present))])
        }
    }

    /// The entries that every possible leader has, that some have, and that none has. Empty groups are left out.
    pub fn fates(&self) -> Vec<(Key, Vec<Zxid>)> {
        let entries = self.situation.state.named_entries(self.situation.spec.protocol);
        let fate = |entry: &Zxid| match self.outcomes.iter().filter(|outcome| outcome.log.contains(entry)).count() {
            0 => Key::ExamFateLost,
            count if count == self.outcomes.len() => Key::ExamFateKept,
            _ => Key::ExamFateOpen,
        };

        let with = |key| (key, entries.iter().map(|(entry, _)| *entry).filter(|entry| fate(entry) == key).collect());
        let groups: [(Key, Vec<Zxid>); 3] = [Key::ExamFateKept, Key::ExamFateOpen, Key::ExamFateLost].map(with);
        groups.into_iter().filter(|(_, entries)| !entries.is_empty() && !self.outcomes.is_empty()).collect()
    }
}
