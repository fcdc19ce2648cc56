//! Reads the form: the situation that it describes, or a message for each wrong field.

use super::form::{ExamField, Form};
use super::last_entries;
use super::logs::{self, Row};
use super::mistake::{Mistake, Mistakes};
use super::notation::{self, ProposalNumber};
use super::remark::{Remark, last_of_each_epoch};
use crate::settings::{free_setup, free_world};
use crate::texts::{Key, Texts};
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::scenario::Setup;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::initial_state::{InitialServer, InitialState, InitialStateError, StateField, Unreachable};
use zebu_core::sim::spec::{Protocol, StartMode};

const LOG: ExamField = ExamField::Disk(StateField::Log);
const EPOCH: ExamField = ExamField::Disk(StateField::Epoch);
const PROMISED: ExamField = ExamField::Disk(StateField::Promised);
const ACCEPTED: ExamField = ExamField::Disk(StateField::Accepted);
const NUMBER: ExamField = ExamField::Disk(StateField::Number);

/// Stopped servers with their disks.
#[derive(Clone, Debug, PartialEq)]
pub struct ExamSituation {
    pub(super) spec: WorldSpec,
    /// What the form says. It is valid.
    pub(super) given: InitialState,
    /// The same with a value for each blank field.
    pub(super) state: InitialState,
    /// Those that can start.
    pub running: Vec<ServerId>,
    /// The proposers of Paxos, with their values.
    pub(super) values: BTreeMap<ServerId, String>,
    /// Those that are down, and whose log or accepted proposal is blank.
    pub(super) unknown: Vec<ServerId>,
    remarks: Vec<Remark>,
}

impl Form {
    /// # Errors
    /// Every field that can't be read, or else the first that contradicts another.
    pub fn read(&self) -> Result<ExamSituation, Mistakes> {
        let mut mistakes = Mistakes::default();
        let situation = self.readable_part(&mut mistakes);
        if mistakes.is_empty() { Ok(situation) } else { Err(mistakes) }
    }

    /// What each blank field stands for.
    pub fn defaults(&self) -> BTreeMap<(ServerId, ExamField), String> {
        let ExamSituation { state, values, .. } = self.readable_part(&mut Mistakes::default());
        let mut defaults: BTreeMap<_, _> =
            values.into_iter().map(|(id, value)| ((id, ExamField::Value), value)).collect();

        for (id, disk) in state.servers() {
            let numbers = [(EPOCH, disk.epoch), (PROMISED, disk.promised), (NUMBER, disk.number)];
            defaults.extend(numbers.into_iter().filter_map(|(field, n)| Some(((id, field), n?.to_string()))));
            defaults.insert((id, LOG), last_of_each_epoch(self.protocol, disk));
        }
        defaults
    }

    fn readable_part(&self, mistakes: &mut Mistakes) -> ExamSituation {
        let usual = free_world(self.protocol);
        let spec = WorldSpec { servers: self.servers, start: StartMode::None, ..usual };
        let running = self.ids().filter(|id| !self.stopped.contains(id)).collect();
        let values = self.read_values(mistakes);

        let (disks, remarks) = match self.protocol {
            Protocol::Paxos { .. } => self.read_proposals(mistakes),
            _ => self.read_logs(mistakes),
        };
        let mut given = InitialState::new(disks);

        if let Err(InitialStateError::Field(server, field, mistake)) = given.validate(&spec) {
            // A field that couldn't be read may be the cause.
            if mistakes.is_empty() {
                mistakes.add(server, ExamField::Disk(field), Mistake::State(mistake));
            }
            given = InitialState::new(self.ids().map(|_| InitialServer::default()).collect());
        }
        ExamSituation {
            spec,
            state: given.completed(self.protocol),
            given,
            running,
            values,
            unknown: self.unknown(),
            remarks,
        }
    }

    /// Reads a field. One that this server doesn't have is blank.
    fn field<T: Default>(
        &self,
        (id, field): (ServerId, ExamField),
        read: fn(&str) -> Result<T, Mistake>,
        mistakes: &mut Mistakes,
    ) -> T {
        let text = if self.fields(id).contains(&field) { self.text(id, field) } else { "" };
        mistakes.or_blank(id, field, read(text))
    }

    fn unknown(&self) -> Vec<ServerId> {
        let is_blank = |id, field| self.fields(id).contains(&field) && self.text(id, field).trim().is_empty();
        self.ids().filter(|id| self.stopped.contains(id) && (is_blank(*id, LOG) || is_blank(*id, ACCEPTED))).collect()
    }

    fn read_values(&self, mistakes: &mut Mistakes) -> BTreeMap<ServerId, String> {
        let proposers = self.ids().zip('A'..).filter(|(id, _)| self.fields(*id).contains(&ExamField::Value));
        let value = |(id, letter): (ServerId, char)| {
            (id, self.field((id, ExamField::Value), notation::value, mistakes).unwrap_or_else(|| letter.into()))
        };
        proposers.map(value).collect()
    }

    fn read_logs(&self, mistakes: &mut Mistakes) -> (Vec<InitialServer>, Vec<Remark>) {
        let row = |id| {
            let mut disk = InitialServer::default();
            // Books give a new server the epoch 0. The lab's first is 1, which makes no difference to an empty log.
            disk.epoch = self.field((id, EPOCH), notation::number, mistakes).map(|epoch| epoch.max(1));
            disk.promised = self.field((id, PROMISED), notation::number, mistakes).map(|epoch| epoch.max(1));
            Row { id, items: self.field((id, LOG), notation::items, mistakes), disk }
        };
        let mut rows: Vec<Row> = self.ids().map(row).collect();

        let unknown = self.unknown();

        let read = if self.protocol.is_zookeeper() { logs::read_zookeeper } else { logs::read_raft };
        let mut remarks = read(&mut rows, mistakes);
        let (disks, additions) = last_entries::complete(self.protocol, &rows, &unknown);
        remarks.extend(additions);

        let empty = self.ids().zip(&disks).filter(|(id, disk)| unknown.contains(id) && disk.log.is_empty());
        remarks.extend(Remark::about(Key::ExamAssumedEmpty, empty.map(|(id, _)| id)));
        (disks, remarks)
    }

    fn read_proposals(&self, mistakes: &mut Mistakes) -> (Vec<InitialServer>, Vec<Remark>) {
        let fields = |id| {
            let accepted = self.field((id, ACCEPTED), notation::proposal, mistakes);
            let [number, promised] =
                [NUMBER, PROMISED].map(|of| self.field((id, of), notation::proposal_number, mistakes));
            ([number, promised, accepted.as_ref().map(|(number, _)| *number)], accepted.map(|(_, value)| value))
        };
        let rows: Vec<([Option<ProposalNumber>; 3], Option<String>)> = self.ids().map(fields).collect();

        // The proposer's id becomes the last digits, which keeps the order.
        let numbers = || rows.iter().flat_map(|(numbers, _)| numbers).flatten();
        let dotted = numbers().filter_map(|number| Some((*number, number.proposer?))).max_by_key(|(_, id)| *id);
        let scale = dotted.map_or(1, |(_, id)| 10_u32.saturating_pow(id.max(1).ilog10() + 1));
        let whole = |n: ProposalNumber| n.round.saturating_mul(scale).saturating_add(n.proposer.unwrap_or(0));

        let remark = dotted.map(|(number, id)| {
            Remark::new(Key::ExamReadDotted).with_value(format!("{}.{id} → {}", number.round, whole(number)))
        });
        let disk = |(numbers, value): &([Option<ProposalNumber>; 3], Option<String>)| {
            let [number, promised, accepted] = numbers.map(|number| number.map(whole));
            let mut disk = InitialServer::default();
            disk.number = number;
            disk.promised = promised;
            disk.accepted = accepted.zip(value.clone());
            disk
        };
        let assumed = Remark::about(Key::ExamAssumedEmpty, self.unknown());
        (rows.iter().map(disk).collect(), remark.into_iter().chain(assumed).collect())
    }
}

impl ExamSituation {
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

    /// How ambiguous fields were read, and what blank ones stand for where that can decide.
    pub fn remarks(&self, texts: &Texts) -> Vec<String> {
        self.remarks.iter().chain(&self.assumption()).map(|remark| remark.text(texts)).collect()
    }

    /// Whether a log that was read as a whole one may be only its last entry.
    pub(super) fn may_lack_history(&self) -> bool {
        self.remarks.iter().any(|remark| remark.key == Key::ExamReadWholeLog)
    }

    /// Names the servers whose blank field stands for more than the disks show.
    fn assumption(&self) -> Option<Remark> {
        let last_epoch = |disk: &InitialServer| disk.log.last().copied().unwrap_or(1);
        let protocol = self.spec.protocol;

        let is_assumed = |given: &InitialServer, completed: &InitialServer| match protocol {
            Protocol::Paxos { .. } => completed.promised > Some(self.given.promised(protocol, given)),
            Protocol::Raft { .. } => completed.epoch > Some(self.given.epoch(protocol, given)),
            _ => given.epoch.is_none() && completed.epoch > Some(last_epoch(completed)),
        };
        let servers = self.given.servers().zip(self.state.servers());
        let assumed = servers.filter(|((_, given), (_, completed))| is_assumed(given, completed));
        Remark::about(Key::ExamAssumed, assumed.map(|((id, _), _)| id))
    }

    /// Why the protocol can't reach this state, if there is a sign of that.
    pub fn warning(&self, texts: &Texts) -> Option<String> {
        let say = |key, n: u32| texts.fill(key, &[("n", &n)]);

        let why = match self.given.unreachable(self.spec.protocol)? {
            Unreachable::DifferentHistories(n, a, b) => {
                texts.fill(Key::ExamUnreachableHistories, &[("n", &n), ("a", &a), ("b", &b)])
            }
            Unreachable::HistoryChanged(n, id) => texts.fill(Key::ExamUnreachableChanged, &[("n", &n), ("id", &id)]),
            Unreachable::NotPromised(n) => say(Key::ExamUnreachablePromise, n),
            Unreachable::NotFollowed(n) => say(Key::ExamUnreachableLeader, n),
            Unreachable::TwoValues(n) => say(Key::ExamUnreachableValues, n),
            Unreachable::NotAdopted(n) => say(Key::ExamUnreachableAdoption, n),
            Unreachable::ChoiceChanged(n, later) => {
                texts.fill(Key::ExamUnreachableChoice, &[("n", &n), ("later", &later)])
            }
            _ => String::new(),
        };
        Some(texts.fill(Key::ExamUnreachable, &[("why", &why)]))
    }
}
