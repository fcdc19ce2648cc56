//! Reads the form: the situation that it describes, or a message for each wrong field.

use super::form::{Field, Form};
use super::notation::{self, Mistake};
use crate::settings::{free_setup, free_world};
use crate::texts::{Key, Texts};
use std::collections::BTreeMap;
use zebu_core::edition::Edition;
use zebu_core::id::ServerId;
use zebu_core::scenario::Setup;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::initial_state::{
    InitialServer, InitialState, InitialStateError, MAX_ENTRIES, MAX_NUMBER, MAX_VALUE_CHARS, StateField, StateMistake,
    Unreachable,
};
use zebu_core::sim::spec::{Protocol, StartMode};

/// Stopped servers with their disks.
#[derive(Clone, Debug, PartialEq)]
pub struct Situation {
    pub(super) spec: WorldSpec,
    /// It is valid.
    pub(super) state: InitialState,
    /// Those that can start.
    pub running: Vec<ServerId>,
    /// The proposers of Paxos, with their values.
    pub(super) values: BTreeMap<ServerId, String>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Mistakes(BTreeMap<(ServerId, Field), Mistake>);

impl Form {
    /// # Errors
    /// Every field that can't be read, or else the first that contradicts another.
    pub fn read(&self) -> Result<Situation, Mistakes> {
        let (situation, mut mistakes) = self.readable_part();

        if mistakes.0.is_empty()
            && let Err(InitialStateError::Field(server, field, mistake)) = situation.state.validate(&situation.spec)
        {
            mistakes.0.insert((server, Field::Disk(field)), Mistake::State(mistake));
        }
        if mistakes.0.is_empty() { Ok(situation) } else { Err(mistakes) }
    }

    /// What each blank field stands for.
    pub fn defaults(&self) -> BTreeMap<(ServerId, Field), String> {
        let Situation { state, values, .. } = self.readable_part().0;
        let numbers = state.servers().flat_map(|(id, own)| {
            [
                ((id, Field::Disk(StateField::Epoch)), state.epoch(self.protocol, own).to_string()),
                ((id, Field::Disk(StateField::Promised)), state.promised(self.protocol, own).to_string()),
                ((id, Field::Disk(StateField::Number)), id.to_string()),
            ]
        });
        numbers.chain(values.into_iter().map(|(id, value)| ((id, Field::Value), value))).collect()
    }

    fn readable_part(&self) -> (Situation, Mistakes) {
        let (mut disks, mut values, mut mistakes) = (Vec::new(), BTreeMap::new(), Mistakes::default());

        for (id, letter) in self.ids().zip('A'..) {
            let mut disk = InitialServer::default();
            for field in self.fields(id) {
                let text = self.text(id, field);
                let result = match field {
                    Field::Disk(field) => read_into(&mut disk, field, text, self.protocol),
                    Field::Value => notation::value(text).map(|value| {
                        values.insert(id, value.unwrap_or_else(|| letter.into()));
                    }),
                };
                mistakes.0.extend(result.err().map(|mistake| ((id, field), mistake)));
            }
            disks.push(disk);
        }

        let usual = free_world(Edition::CURRENT, self.protocol);
        let spec = WorldSpec { servers: self.servers, start: StartMode::None, ..usual };
        let running = self.ids().filter(|id| !self.stopped.contains(id)).collect();
        (Situation { spec, state: InitialState::new(disks), running, values }, mistakes)
    }
}

fn read_into(disk: &mut InitialServer, field: StateField, text: &str, protocol: Protocol) -> Result<(), Mistake> {
    match field {
        StateField::Log => disk.log = notation::log(text, protocol.is_zookeeper())?,
        StateField::Epoch => disk.epoch = notation::number(text)?,
        StateField::Promised => disk.promised = notation::number(text)?,
        StateField::Accepted => disk.accepted = notation::proposal(text)?,
        StateField::Number => disk.number = notation::number(text)?,
        _ => return Err(Mistake::State(StateMistake::Unused)),
    }
    Ok(())
}

impl Mistakes {
    pub fn message(&self, texts: &Texts, server: ServerId, field: Field) -> Option<String> {
        let say = |key, value: &dyn std::fmt::Display| texts.fill(key, &[("value", value)]);

        Some(match self.0.get(&(server, field))? {
            Mistake::Unreadable(part) => match field {
                Field::Disk(StateField::Log) => say(Key::ExamWrongLog, part),
                Field::Disk(StateField::Accepted) => say(Key::ExamWrongProposal, part),
                Field::Disk(_) | Field::Value => say(Key::ExamWrongNumber, part),
            },
            Mistake::Mixed(part) => say(Key::ExamWrongMixed, part),
            Mistake::State(StateMistake::TooLong) => say(Key::ExamWrongLength, &MAX_ENTRIES),
            Mistake::State(StateMistake::OutOfRange) => say(Key::ExamWrongRange, &MAX_NUMBER),
            Mistake::State(StateMistake::Decreases) => texts.t(Key::ExamWrongOrder),
            Mistake::State(StateMistake::Below(least)) => say(Key::ExamWrongBelow, least),
            Mistake::State(StateMistake::Value) => say(Key::ExamWrongValue, &MAX_VALUE_CHARS),
            Mistake::State(StateMistake::Taken(other)) => say(Key::ExamWrongTaken, other),
            Mistake::State(other) => other.to_string(),
        })
    }
}

impl Situation {
    /// No server starts by itself. In Raft, `first` is the first to begin an election.
    pub fn setup(&self, first: Option<ServerId>) -> Setup {
        let disks = self.state.servers().map(|(id, disk)| {
            let mut disk = disk.clone();
            disk.times_out_first = Some(id) == first && self.is_raft();
            disk
        });

        let empty = free_setup(self.spec.clone());
        // `read` has validated the state.
        empty.clone().with_initial_state(InitialState::new(disks.collect())).unwrap_or(empty)
    }

    pub(super) fn is_raft(&self) -> bool {
        matches!(self.spec.protocol, Protocol::Raft { .. })
    }

    pub fn is_paxos(&self) -> bool {
        !self.values.is_empty()
    }

    /// Names the running servers whose blank field stands for a later epoch than their logs show. That can decide.
    pub fn assumption(&self, texts: &Texts) -> Option<String> {
        let is_assumed = |(id, own): &(ServerId, &InitialServer)| {
            let is_later = self.state.epoch(Protocol::ZooKeeper, own) > own.log.last().copied().unwrap_or(1);
            self.spec.protocol.is_zookeeper() && own.epoch.is_none() && is_later && self.running.contains(id)
        };

        let servers: Vec<ServerId> = self.state.servers().filter(is_assumed).map(|(id, _)| id).collect();
        (!servers.is_empty()).then(|| texts.fill(Key::ExamAssumed, &[("servers", &texts.servers(&servers).trim())]))
    }

    /// Why the protocol can't reach this state, if there is a sign of that.
    pub fn warning(&self, texts: &Texts) -> Option<String> {
        let why = match self.state.unreachable(self.spec.protocol)? {
            Unreachable::DifferentHistories(n, a, b) => {
                texts.fill(Key::ExamUnreachableHistories, &[("n", &n), ("a", &a), ("b", &b)])
            }
            Unreachable::NotPromised(n) => texts.fill(Key::ExamUnreachablePromise, &[("n", &n)]),
            Unreachable::NotFollowed(n) => texts.fill(Key::ExamUnreachableLeader, &[("n", &n)]),
            Unreachable::TwoValues(n) => texts.fill(Key::ExamUnreachableValues, &[("n", &n)]),
            Unreachable::ChoiceChanged(n, later) => {
                texts.fill(Key::ExamUnreachableChoice, &[("n", &n), ("later", &later)])
            }
            _ => String::new(),
        };
        Some(texts.fill(Key::ExamUnreachable, &[("why", &why)]))
    }
}
